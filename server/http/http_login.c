/* http_login.c: each request says whose it is: by Basic (RFC 7617) with the account's password or
 * an application password, or by Bearer (RFC 6750) with an access token. Programs that know Bearer
 * alone show NAME:PASSWORD as the token; no access token has a colon.
 *
 * A proxy on this machine, or in a network that the operator trusts, speaks for its clients:
 * limits, delays and TLS are theirs. */
#include "server/config/config.h"
#include "server/http/http_logins.h"
#include "server/http/http_private.h"
#include "storage/base/base64.h"
#include "storage/base/err.h"
#include "storage/base/wipe.h"

#include <assert.h>
#include <stdio.h>

static struct http_logins *logins_of(const struct http_session *s)
{
	return ((const struct http_service *)s->dialog.service)->logins;
}

static uint64_t now_ms(const struct http_session *s)
{
	return loop_now_ms(s->dialog.loop);
}

/* ---- refusals ---- */

static bool takes_tokens(const struct http_session *s)
{
	struct buf names = { 0 };

	dialog_put_mechanisms(&s->dialog, " ", &names);
	bool takes = names.bytes > 0 && memmem(names.at, names.bytes, " OAUTHBEARER", 12) != NULL;
	buf_free(&names);
	return takes;
}

void http_ask_for_login(struct http_session *s, const char *detail)
{
	if (dialog_takes_passwords(&s->dialog))
		http_add_field(s, "WWW-Authenticate: Basic realm=\"Tidemark\", charset=\"UTF-8\"");
	if (takes_tokens(s))
		http_add_field(s, "WWW-Authenticate: Bearer realm=\"Tidemark\"");
	http_refuse(s, 401, detail);
}

static unsigned status_of(enum auth_outcome how)
{
	switch (how) {
	case AUTH_BLOCKED:
	case AUTH_EXPIRED:
	case AUTH_NOT_ALLOWED:
	case AUTH_NEEDS_TLS: return 403;
	case AUTH_UNAVAILABLE: return 503;
	case AUTH_TOO_MANY: return 429;
	case AUTH_DONE:
	case AUTH_FAILED:
	case AUTH_MALFORMED:
	case AUTH_CANCELLED:
	case AUTH_UNSUPPORTED: break;
	}
	return 401;
}

static void refuse(struct http_session *s, enum auth_outcome how, const char *text)
{
	if (status_of(how) == 401)
		http_ask_for_login(s, text);
	else
		http_refuse(s, status_of(how), text);
}

/* ---- the client ---- */

/* What the proxy itself has seen stands last, behind what the client has sent. */
static struct span last_value(const struct http_head *h, const char *name)
{
	struct span list = { "", 0 };

	for (size_t i = 0; i < h->field_count; i++)
		if (span_is(h->fields[i].name, name))
			list = h->fields[i].value;
	for (size_t i = list.bytes; i > 0; i--)
		if (list.at[i - 1] == ',' || list.at[i - 1] == ' ' || list.at[i - 1] == '\t')
			return span_of(list.at + i, list.bytes - i);
	return list;
}

static void find_client(struct http_session *s)
{
	const struct http_head *h = http_head_of(s);
	const struct config *c = front_config(s->dialog.client.front);

	conn_speak_for(s->dialog.conn, c == NULL ? NULL : &c->proxy.ingress,
		       last_value(h, "X-Forwarded-For"),
		       span_is(last_value(h, "X-Forwarded-Proto"), "https"));
}

/* What stands behind "Basic " or "Bearer "; .at NULL: it is another scheme. */
static struct span take_scheme(struct span words, const char *scheme)
{
	size_t n = strlen(scheme);

	if (words.bytes <= n || !span_is(span_of(words.at, n), scheme))
		return (struct span){ 0 };
	return span_of(words.at + n, words.bytes - n);
}

/* False: it is no name with a password. */
static bool log_in_plain(struct http_session *s, struct span text)
{
	const char *colon = text.bytes == 0 ? NULL : memchr(text.at, ':', text.bytes);

	if (colon == NULL)
		return false;
	size_t n = (size_t)(colon - text.at);

	dialog_log_in(&s->dialog, span_of(text.at, n), span_of(colon + 1, text.bytes - n - 1));
	return true;
}

/* Likewise. */
static bool log_in_basic(struct http_session *s, struct span base64)
{
	struct buf text = { 0 };
	bool is_login = base64_take(base64, &text) == OK && log_in_plain(s, buf_span(&text));

	buf_wipe(&text);
	return is_login;
}

static void log_in_bearer(struct http_session *s, struct span token)
{
	struct buf message = { 0 }, base64 = { 0 };

	if (log_in_plain(s, token))
		return;
	buf_puts(&message, "n,,\x01"
			   "auth=Bearer ");
	buf_put_span(&message, token);
	buf_puts(&message, "\x01\x01");
	base64_put(&base64, buf_span(&message));
	dialog_authenticate(&s->dialog, span_str("OAUTHBEARER"), buf_span(&base64));
	buf_wipe(&message);
	buf_wipe(&base64);
}

static void begin_login(struct http_session *s, struct span words)
{
	struct dialog *d = &s->dialog;
	struct span basic = take_scheme(words, "Basic "), bearer = take_scheme(words, "Bearer ");

	visitor_name(&d->who, d->client.front, http_field(http_head_of(s), "User-Agent"));
	if (bearer.at != NULL)
		log_in_bearer(s, bearer);
	else if (basic.at == NULL || !log_in_basic(s, basic))
		http_ask_for_login(s, "The Authorization header does not contain valid Basic or "
				      "Bearer credentials");
}

/* False: the account has too many sessions. */
static bool enter(struct http_session *s, const struct auth_account *who)
{
	struct dialog *d = &s->dialog;

	visitor_name(&d->who, d->client.front, http_field(http_head_of(s), "User-Agent"));
	s->limits = who->limits;
	return dialog_enter_again(d, who);
}

static bool find_remembered(struct http_session *s, struct auth_account *ret)
{
	return http_logins_find(logins_of(s), s->shown, now_ms(s), dialog_arena(&s->dialog), ret,
				&s->shown_until_ms) &&
	       (ret->master == NULL ||
		auth_is_master(front_options(s->dialog.client.front)->auth, ret->master));
}

/* If the leader does not answer, the request proceeds and reports that in its own way. One that
 * streams its body is refused instead, because its ops have deadlines of their own (O11). */
static void on_confirmation(struct dialog *d, const Tm__ReadFrame *f)
{
	struct http_session *s = http_session_of(d);
	struct auth_account who;

	assert(f->end && d->who.account == NULL);
	if (f->outcome == TM__OUTCOME__UNAVAILABLE && s->request->route->take_body != NULL) {
		refuse(s, AUTH_UNAVAILABLE,
		       "The account is unavailable right now; try again later");
		return;
	}
	if (f->outcome == TM__OUTCOME__SIGNED_OUT || f->outcome == TM__OUTCOME__NO_ACCOUNT)
		http_forget_login(s);
	else if (f->account != NULL)
		http_logins_confirm(logins_of(s), s->shown, now_ms(s));
	if (find_remembered(s, &who) && enter(s, &who))
		http_go_on(s);
	else
		begin_login(s, http_field(http_head_of(s), "Authorization"));
}

/* Shows a remembered login to the account's leader. The dialog has not entered the account, so a
 * refusal does not end it. */
static void request_confirmation(struct dialog *d, const struct auth_account *who)
{
	struct arena *a = dialog_arena(d);
	Tm__Asker *asker = arena_alloc(a, sizeof(*asker));
	Tm__Read *read = dialog_read_of(d, arena_strdup(a, who->key), asker);

	tm__asker__init(asker);
	asker->account = who->id.v;
	asker->credentials = who->credentials;
	read->what_case = TM__READ__WHAT_ACCOUNT_ROW;
	arena_add_member(a, &read->base, read->what_case);
	dialog_send_read(d, on_confirmation);
}

/* Without an Authorization field. */
static void log_in_by_url(struct http_session *s)
{
	const struct http_route *r = s->request->route;
	struct dialog *d = &s->dialog;
	struct auth_account ticket;

	dialog_log_out(d);
	s->shown_until_ms = 0;
	if (r->knows == NULL || !dialog_takes_passwords(d) || !r->knows(s, &ticket)) {
		http_ask_for_login(s, "Authentication is required");
		return;
	}
	visitor_name(&d->who, d->client.front, http_field(http_head_of(s), "User-Agent"));
	dialog_ticket_login(d, &ticket);
}

/* A cached login must not admit a client whose connection is too insecure for a new login. */
static void mac_of(struct http_session *s, struct span words,
		   uint8_t ret[static HTTP_LOGIN_MAC_BYTES])
{
	char address[CONN_ADDRESS_BYTES], origin[CONN_ADDRESS_BYTES + 2];
	bool is_secure = conn_is_tls(s->dialog.conn) || dialog_takes_passwords(&s->dialog);

	(void)snprintf(origin, sizeof(origin), "%d %s", is_secure,
		       conn_peer_address(s->dialog.conn, address));
	http_logins_mac(logins_of(s), words, origin, ret);
}

bool http_log_in(struct http_session *s)
{
	struct dialog *d = &s->dialog;
	struct span words = http_field(http_head_of(s), "Authorization");
	uint8_t mac[HTTP_LOGIN_MAC_BYTES];
	struct auth_account who;

	find_client(s);
	if (words.at == NULL) {
		log_in_by_url(s);
		return false;
	}
	mac_of(s, words, mac);
	if (d->who.account != NULL && now_ms(s) < s->shown_until_ms &&
	    memcmp(mac, s->shown, sizeof(mac)) == 0)
		return true;
	dialog_log_out(d);
	memcpy(s->shown, mac, sizeof(mac));
	bool is_remembered = find_remembered(s, &who);

	if (is_remembered && now_ms(s) >= s->shown_until_ms) {
		request_confirmation(d, &who);
		return false;
	}
	if (is_remembered && enter(s, &who))
		return true; /* else also if it has too many sessions, which the login says */
	begin_login(s, words);
	return false;
}

/* A token that is refused is answered once more (RFC 7628 3.2.3). */
void http_challenge(struct dialog *d, struct span base64)
{
	char response[] = "AQ=="; /* It is wiped, so it must be writable. */

	(void)base64;
	dialog_respond(d, span_str(response));
}

void http_login_done(struct dialog *d, enum auth_outcome how, const char *text,
		     const struct auth_account *who)
{
	struct http_session *s = http_session_of(d);

	if (how == AUTH_DONE) {
		partition_id p = router_partition(front_router(d->client.front), d->who.account);

		/* After a ticket, `shown` belongs to an earlier request and must not be cached. */
		if (http_field(http_head_of(s), "Authorization").at != NULL)
			s->shown_until_ms =
				http_logins_keep(logins_of(s), s->shown, p, who, now_ms(s));
		s->limits = who->limits;
		http_go_on(s);
	} else {
		refuse(s, how, text);
	}
}

void http_forget_login(struct http_session *s)
{
	s->shown_until_ms = 0;
	http_logins_forget(logins_of(s), s->shown);
}
