/* me_factor.c: the routes below /me/second-factor. A node stores nothing during an enrollment: the
 * browser returns the secret with the first code. Each handler runs again after the password and
 * after the code have been checked. */
#include "server/config/brand.h"
#include "server/console/console_private.h"
#include "server/console/console_routes.h"
#include "storage/base/wipe.h"

#include <liboath/oath.h>
#include <openssl/rand.h>
#include <qrencode.h>
#include <stdlib.h>

enum { SECRET_CHARACTERS = TOTP_SECRET_BYTES * 8 / 5, CODE_GROUP_CHARACTERS = 4 };

#define SECRET_ALPHABET "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567" /* base32 */
#define CODE_ALPHABET   "abcdefghijkmnpqrstuvwxyz23456789" /* without lookalikes */

/* Writes `count` characters and a NUL. */
static void generate_text(char *text, int count, const char alphabet[static 32])
{
	if (RAND_bytes((uint8_t *)text, count) != 1)
		abort();
	for (int i = 0; i < count; i++)
		text[i] = alphabet[(uint8_t)text[i] % 32];
	text[count] = '\0';
}

/* Returns false if the request is answered or suspended. */
static bool may_change_factor(struct account_routes *a, struct request *r, const char *password,
			      bool needs_factor)
{
	const struct visit *v = r->gate_state;

	if (v->session.by_app_password)
		access_refuse(v->access, r, HTTP_FORBIDDEN,
			      "an application password cannot set up a second factor");
	else if (!console_knows(v->console, FEATURE_SECOND_FACTOR))
		request_error(
			r, HTTP_CONFLICT,
			"not available until all nodes are upgraded and the cluster is finalized");
	else if (v->login.has_second_factor != needs_factor)
		request_error(r, HTTP_CONFLICT,
			      needs_factor ? "the account has no second factor"
					   : "the account already has a second factor");
	else
		return console_confirm_password(a, r, password, WRONG_PASSWORD);
	return false;
}

/* ---- a new secret ---- */

static json_t *qr_code_json(const char *uri)
{
	QRcode *qr = QRcode_encodeString(uri, 0, QR_ECLEVEL_M, QR_MODE_8, 1);
	size_t width = qr == NULL ? 0 : (size_t)qr->width;
	json_t *rows = json_array();

	for (size_t y = 0; y < width; y++) {
		unsigned char *row = qr->data + y * width;

		for (size_t x = 0; x < width; x++)
			row[x] = (row[x] & 1) != 0 ? '1' : '0';
		(void)json_array_append_new(rows, json_stringn((const char *)row, width));
	}
	QRcode_free(qr);
	return rows;
}

/* Returns the name for g_free(). Apps take a colon for its end, even if it is encoded. */
static char *escaped_issuer(const struct request *r)
{
	const struct visit *v = r->gate_state;
	char *name = g_strdelimit(g_strdup(brand_name(console_config(v->console))), ":", ' ');
	char *escaped = g_uri_escape_string(name, NULL, FALSE);

	g_free(name);
	return escaped;
}

static void answer_new_secret(struct request *r)
{
	char *issuer = escaped_issuer(r);
	char secret[SECRET_CHARACTERS + 1],
		*label = g_uri_escape_string(r->account_name, "@", FALSE);
	struct buf uri = { 0 };

	generate_text(secret, SECRET_CHARACTERS, SECRET_ALPHABET);
	buf_printf(&uri, "otpauth://totp/%s:%s?secret=%s&issuer=%s", issuer, label, secret, issuer);
	buf_putc(&uri, '\0');
	request_json(r, HTTP_OK,
		     json_pack("{s:s, s:s, s:o}", "secret", secret, "uri", uri.at, "qr_code",
			       qr_code_json(uri.at)));
	explicit_bzero(secret, sizeof(secret));
	buf_wipe(&uri);
	g_free(label);
	g_free(issuer);
}

void me_begin_factor(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r);
	const char *password = NULL;

	if (json_unpack(body, "{s:s !}", "password", &password) != 0)
		request_error(r, HTTP_BAD_REQUEST, "invalid request body: send {\"password\":..}");
	else if (may_change_factor(a, r, password, false))
		answer_new_secret(r);
	json_decref(body);
}

/* ---- changes ---- */

static json_t *recovery_codes_json(const struct visit *v)
{
	json_t *codes = json_array();

	for (size_t i = 0; i < RECOVERY_CODES; i++) {
		struct buf text = { 0 };

		for (size_t at = 0; at < RECOVERY_CODE_CHARACTERS; at += CODE_GROUP_CHARACTERS)
			buf_printf(&text, "%s%.*s", at == 0 ? "" : "-", CODE_GROUP_CHARACTERS,
				   v->recovery_codes[i] + at);
		(void)json_array_append_new(codes, json_stringn(text.at, text.bytes));
		buf_wipe(&text);
	}
	return json_pack("{s:o}", "recovery_codes", codes);
}

/* Enabling and removing end all sessions. This one continues with a new cookie. */
static void change_own_factor(struct account_routes *a, struct request *r,
			      Tm__ChangeFactor__Action action, ProtobufCBinaryData secret,
			      const char *code)
{
	struct visit *v = r->gate_state;
	uint8_t hashes[RECOVERY_CODES][RECOVERY_HASH_BYTES];
	Tm__SecondFactor factor = TM__SECOND_FACTOR__INIT;
	Tm__ChangeFactor change = TM__CHANGE_FACTOR__INIT;

	for (size_t i = 0; i < RECOVERY_CODES; i++) {
		if (!v->checks_code)
			generate_text(v->recovery_codes[i], RECOVERY_CODE_CHARACTERS,
				      CODE_ALPHABET);
		second_factor_hash_code(v->recovery_codes[i], hashes[i]);
	}
	factor.secret = secret;
	factor.recovery_hashes = (ProtobufCBinaryData){ sizeof(hashes), (uint8_t *)hashes };
	change.action = action;
	change.factor = &factor;
	if (!console_check_code(a, r, &change, code))
		return;
	r->renewed = v->factor_result.credentials;
	v->session.access_version = v->factor_result.access_version;
	if (action == TM__CHANGE_FACTOR__ACTION__REMOVE)
		r->status = HTTP_NO_CONTENT;
	else
		request_json(r, HTTP_OK, recovery_codes_json(v));
}

static bool decode_secret(const char *text, uint8_t ret[static TOTP_SECRET_BYTES])
{
	char *decoded = NULL;
	size_t bytes = 0;

	if (strlen(text) != SECRET_CHARACTERS ||
	    strspn(text, SECRET_ALPHABET) != SECRET_CHARACTERS ||
	    oath_base32_decode(text, SECRET_CHARACTERS, &decoded, &bytes) != OATH_OK)
		return false;
	memcpy(ret, decoded, TOTP_SECRET_BYTES);
	explicit_bzero(decoded, bytes);
	free(decoded);
	return true;
}

void me_enable_factor(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r);
	const char *password = NULL, *text = NULL, *code = NULL;
	uint8_t secret[TOTP_SECRET_BYTES];

	if (json_unpack(body, "{s:s, s:s, s:s !}", "password", &password, "secret", &text, "code",
			&code) != 0 ||
	    !decode_secret(text, secret))
		request_error(
			r, HTTP_BAD_REQUEST,
			"invalid request body: send {\"password\":..,\"secret\":..,\"code\":..} "
			"with the secret that POST has returned");
	else if (may_change_factor(a, r, password, false))
		change_own_factor(a, r, TM__CHANGE_FACTOR__ACTION__ENABLE,
				  (ProtobufCBinaryData){ sizeof(secret), secret }, code);
	explicit_bzero(secret, sizeof(secret));
	json_decref(body);
}

static void change_enabled_factor(struct account_routes *a, struct request *r,
				  Tm__ChangeFactor__Action action)
{
	json_t *body = request_body(r);
	const char *password = NULL, *code = NULL;

	if (json_unpack(body, "{s:s, s:s !}", "password", &password, "code", &code) != 0)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"password\":..,\"code\":..}");
	else if (may_change_factor(a, r, password, true))
		change_own_factor(a, r, action, (ProtobufCBinaryData){ 0, NULL }, code);
	json_decref(body);
}

void me_remove_factor(struct account_routes *a, struct request *r)
{
	change_enabled_factor(a, r, TM__CHANGE_FACTOR__ACTION__REMOVE);
}

void me_renew_recovery_codes(struct account_routes *a, struct request *r)
{
	change_enabled_factor(a, r, TM__CHANGE_FACTOR__ACTION__RENEW);
}
