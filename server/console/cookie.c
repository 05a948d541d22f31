/* cookie.c: a session as a cookie (WC1). Its value is, in base64:
 *
 *	nonce (12) | the session as JSON, encrypted with AES-256-GCM | tag (16)
 *
 * The key is derived from the cluster's secret. Flow tokens and confirmations have the same form,
 * and keys of their own. */
#include "server/admin/reports/admin_json.h"
#include "server/console/console_private.h"
#include "storage/base/aes_gcm.h"
#include "storage/base/base64.h"
#include "storage/base/err.h"
#include "storage/base/hex.h"
#include "storage/base/wipe.h"

#include <openssl/rand.h>
#include <stdlib.h>

enum { KEY_BYTES = 32, SEALED_MAX_BYTES = 2048, NAME_HASH_BYTES = 4 };

#define COOKIE_SEAL "console cookie key"

/* Browsers do not separate cookies by port, so each cluster has its own name. The prefix keeps
 * sibling domains from setting the cookie. */
static void put_cookie_name(const struct visit *v, struct buf *out)
{
	uint8_t hash[KEY_BYTES];

	auth_sign(v->console->options.auth, "console cookie name", span_str(""), hash);
	buf_puts(out, v->is_https ? "__Host-tidemark-" : "tidemark-");
	hex_put(out, hash, NAME_HASH_BYTES);
}

/* Encrypts or decrypts the text between the nonce and the tag in place. Returns false if the tag
 * does not match. */
static bool apply_cipher(const struct visit *v, const char *purpose, struct buf *sealed,
			 bool encrypts)
{
	uint8_t key[KEY_BYTES], *nonce = (uint8_t *)sealed->at;

	auth_sign_session(v->console->options.auth, purpose, span_str(""), key);
	bool is_done =
		aes_gcm(span_of(key, sizeof(key)), nonce, span_str(""), nonce + GCM_NONCE_BYTES,
			sealed->bytes - GCM_NONCE_BYTES - GCM_TAG_BYTES, encrypts);

	explicit_bzero(key, sizeof(key));
	return is_done;
}

json_t *console_seal_json(const struct visit *v, const char *purpose, json_t *j)
{
	size_t bytes = json_dumpb(j, NULL, 0, JSON_COMPACT);
	struct buf sealed = { 0 }, text = { 0 };

	buf_reserve(&sealed, GCM_NONCE_BYTES + bytes + GCM_TAG_BYTES);
	sealed.bytes = GCM_NONCE_BYTES + bytes + GCM_TAG_BYTES;
	(void)json_dumpb(j, sealed.at + GCM_NONCE_BYTES, bytes, JSON_COMPACT);
	if (RAND_bytes((uint8_t *)sealed.at, GCM_NONCE_BYTES) == 1 &&
	    apply_cipher(v, purpose, &sealed, true))
		base64_put(&text, buf_span(&sealed));
	buf_putc(&text, '\0');
	json_t *result = json_string(text.at);

	buf_wipe(&text);
	buf_wipe(&sealed);
	json_decref(j);
	return result;
}

json_t *console_unseal(const struct visit *v, const char *purpose, struct span text)
{
	struct buf sealed = { 0 };
	json_t *j = NULL;

	if (base64_take(text, &sealed) == OK && sealed.bytes > GCM_NONCE_BYTES + GCM_TAG_BYTES &&
	    sealed.bytes <= SEALED_MAX_BYTES && apply_cipher(v, purpose, &sealed, false))
		j = json_loadb(sealed.at + GCM_NONCE_BYTES,
			       sealed.bytes - GCM_NONCE_BYTES - GCM_TAG_BYTES, 0, NULL);
	buf_wipe(&sealed);
	return j;
}

static void put_sealed_session(const struct visit *v, struct buf *out)
{
	const struct console_session *s = &v->session;
	json_t *j = json_pack(
		"{s:I, s:I, s:I, s:b, s:s, s:s, s:I, s:I, s:I, s:b, s:b, s:b, s:s, s:b, s:b}", "id",
		(json_int_t)s->id, "issued", (json_int_t)s->issued_ms, "expires",
		(json_int_t)s->expires, "staff", s->is_staff, "name", s->name, "token", s->token,
		"account", (json_int_t)s->account, "credentials", (json_int_t)s->credentials,
		"access", (json_int_t)s->access_version, "app", s->by_app_password, "local",
		s->is_local, "replicated", s->is_replicated, "key", s->key, "no_send",
		s->cannot_send, "provider", s->by_provider);
	json_t *sealed = console_seal_json(v, COOKIE_SEAL, j);

	buf_puts(out, json_string_value(sealed));
	json_decref(sealed);
}

void cookie_write(struct request *r)
{
	const struct visit *v = r->gate_state;
	struct buf header = { 0 };

	if (v->cookie == COOKIE_KEEP)
		return;
	put_cookie_name(v, &header);
	buf_putc(&header, '=');
	if (v->cookie == COOKIE_SET)
		put_sealed_session(v, &header);
	else
		buf_puts(&header, "; Max-Age=0");
	buf_printf(&header, "; Path=/; HttpOnly; SameSite=Strict%s", v->is_https ? "; Secure" : "");
	buf_putc(&header, '\0');
	request_add_header(r, "Set-Cookie", header.at);
	buf_wipe(&header);
}

static void take_session(const json_t *j, struct console_session *s)
{
	*s = (struct console_session){
		.id = (uint64_t)admin_json_number(j, "id"),
		.issued_ms = admin_json_number(j, "issued"),
		.expires = admin_json_number(j, "expires"),
		.is_staff = json_is_true(json_object_get(j, "staff")),
		.is_local = json_is_true(json_object_get(j, "local")),
		.is_replicated = json_is_true(json_object_get(j, "replicated")),
		.account = (uint64_t)admin_json_number(j, "account"),
		.credentials = (uint64_t)admin_json_number(j, "credentials"),
		.access_version = (uint64_t)admin_json_number(j, "access"),
		.by_app_password = json_is_true(json_object_get(j, "app")),
		.by_provider = json_is_true(json_object_get(j, "provider")),
		.cannot_send = json_is_true(json_object_get(j, "no_send")),
	};
	(void)g_strlcpy(s->name, admin_json_text(j, "name"), sizeof(s->name));
	(void)g_strlcpy(s->key, admin_json_text(j, "key"), sizeof(s->key));
	(void)g_strlcpy(s->token, admin_json_text(j, "token"), sizeof(s->token));
}

/* Returns the value that follows `prefix`, "NAME=", in the Cookie header, or an empty span. */
static struct span find_cookie(const struct request *r, const char *prefix)
{
	for (const char *p = request_header(r, "Cookie"); p != NULL; p = strchr(p, ';')) {
		p += strspn(p, "; \t");
		if (g_str_has_prefix(p, prefix))
			return span_of(p + strlen(prefix), strcspn(p + strlen(prefix), "; \t"));
	}
	return span_str("");
}

bool cookie_read(struct request *r)
{
	struct visit *v = r->gate_state;
	struct buf name = { 0 };

	put_cookie_name(v, &name);
	buf_put(&name, "=", sizeof("="));
	json_t *j = console_unseal(v, COOKIE_SEAL, find_cookie(r, name.at));

	take_session(j, &v->session);
	v->identity = console_session_identity(&v->session);
	r->console_session = &v->identity;
	json_decref(j);
	buf_free(&name);
	return v->session.id != 0 && !console_has_ended(v->console, &v->session);
}
