#include "server/users/openid.h"

#include "server/users/users_private.h"
#include "storage/base/base64.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/first_line.h"
#include "storage/base/wipe.h"

#include <assert.h>
#include <openssl/sha.h>

enum {
	STATUS_OK = 200,
	AUTH_TIME_TOLERANCE_SECONDS = 5,
	/* Only a request with max_age obliges the provider to send auth_time. */
	ANY_AGE_SECONDS = 365 * 86400,
};

/* One call of openid.h. */
struct conversation {
	const struct openid_request *request;
	const struct openid_options *options;
	struct token_rules rules;
	struct token_fault *fault;
	json_t *metadata; /* the provider's configuration */
};

/* ---- HTTP ---- */

static int check_canceled(void *conversation, curl_off_t a, curl_off_t b, curl_off_t c,
			  curl_off_t d)
{
	(void)a, (void)b, (void)c, (void)d;
	return atomic_load(((const struct conversation *)conversation)->request->is_canceled);
}

static CURL *new_transfer(void)
{
	CURL *easy = curl_easy_init();

	assert(easy != NULL);
	return easy;
}

/* Performs and frees the transfer. Returns the status, or 0 with a fault if none arrives. */
static long perform_transfer(struct conversation *c, CURL *easy, const char *url,
			     struct buf *answer)
{
	long status = 0;

	http_prepare(easy, url, c->options->ca, c->options->timeout_ms, answer);
	curl_easy_setopt(easy, CURLOPT_USERAGENT, "Tidemark");
	curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, check_canceled);
	curl_easy_setopt(easy, CURLOPT_XFERINFODATA, c);
	curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
	CURLcode rc = curl_easy_perform(easy);

	if (rc == CURLE_OK)
		curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
	else
		(void)token_refuse(c->fault, "no answer from %s: %s", url, http_why(easy, rc));
	curl_easy_cleanup(easy);
	return status;
}

/* Like perform_transfer(), but returns the JSON object of a response with status 200. Otherwise it
 * returns NULL, and *ret_error has the JSON of the response, if any. `ret_error` may be NULL. */
static json_t *fetch_object(struct conversation *c, CURL *easy, const char *url, json_t **ret_error)
{
	struct buf answer = { 0 };
	long status = perform_transfer(c, easy, url, &answer);
	json_t *j = status == 0 || answer.bytes == 0
			    ? NULL
			    : json_loadb(answer.at, answer.bytes, JSON_REJECT_DUPLICATES, NULL);

	buf_wipe(&answer);
	if (status == STATUS_OK && json_is_object(j))
		return j;
	if (status != 0)
		(void)token_refuse(c->fault, "%s answers with status %ld%s", url, status,
				   status == STATUS_OK ? ", but without a JSON object" : "");
	if (ret_error != NULL)
		*ret_error = j;
	else
		json_decref(j);
	return NULL;
}

static void put_parameter(struct buf *out, const char *name, const char *value)
{
	char *escaped = g_uri_escape_string(value, NULL, FALSE);

	buf_printf(out, "&%s=%s", name, escaped);
	explicit_bzero(escaped, strlen(escaped));
	g_free(escaped);
}

static const char *text_in(const json_t *object, const char *key)
{
	return json_string_value(json_object_get(object, key));
}

/* ---- discovery ---- */

/* Only a provider on this machine can have an issuer with http://. */
static const char *endpoint_of(struct conversation *c, const char *key)
{
	const char *url = text_in(c->metadata, key);

	if (url != NULL && g_regex_match_simple("^https?://[!\"$-~]+\\z", url, 0, 0) &&
	    (g_str_has_prefix(url, "https:") || g_str_has_prefix(c->options->issuer, "http:")))
		return url;
	(void)token_refuse(c->fault, "the provider's configuration has no HTTPS URL as its %s",
			   key);
	return NULL;
}

/* The caller releases c->metadata, also after a failure. */
static bool discover(struct conversation *c, const struct openid_request *q, struct token_fault *f)
{
	const struct openid_options *o = q->options;
	char *url = g_strconcat(o->issuer, g_str_has_suffix(o->issuer, "/") ? "" : "/",
				".well-known/openid-configuration", NULL);

	*c = (struct conversation){ .request = q,
				    .options = o,
				    .rules = { "openid", o->issuer, o->client, NULL, o->claim },
				    .fault = f };
	c->metadata = fetch_object(c, new_transfer(), url, NULL);
	g_free(url);
	return c->metadata != NULL &&
	       token_check_issuer(json_object_get(c->metadata, "issuer"), &c->rules, f);
}

/* ---- the authorization request ---- */

static void put_authorization_query(const struct openid_request *q, struct buf *url)
{
	char *scope = g_strchomp(g_strconcat("openid ", q->options->scope, NULL));
	uint8_t hash[SHA256_DIGEST_LENGTH];

	buf_puts(url, "response_type=code");
	put_parameter(url, "client_id", q->options->client);
	put_parameter(url, "redirect_uri", q->redirect_uri);
	put_parameter(url, "scope", scope);
	put_parameter(url, "state", q->state);
	put_parameter(url, "nonce", q->nonce);
	buf_puts(url, "&code_challenge_method=S256&code_challenge=");
	(void)SHA256((const uint8_t *)q->verifier, strlen(q->verifier), hash);
	base64url_put(url, span_of(hash, sizeof(hash)));
	if (q->fresh_since != 0)
		buf_puts(url, "&prompt=login&max_age=0");
	else
		buf_printf(url, "&max_age=%d", ANY_AGE_SECONDS);
	g_free(scope);
}

int openid_authorization_url(const struct openid_request *q, struct arena *a, char **ret,
			     struct token_fault *fault)
{
	struct conversation c;
	const char *endpoint =
		discover(&c, q, fault) ? endpoint_of(&c, "authorization_endpoint") : NULL;
	struct buf url = { 0 };

	if (endpoint != NULL) {
		buf_printf(&url, "%s%c", endpoint, strchr(endpoint, '?') == NULL ? '?' : '&');
		put_authorization_query(q, &url);
		*ret = arena_strdup(a, buf_span(&url));
	}
	buf_free(&url);
	json_decref(c.metadata);
	return endpoint != NULL ? OK : ERR_IO;
}

/* ---- the token request ---- */

static bool offers_method(const struct conversation *c, const char *method)
{
	const json_t *one;
	size_t i;

	json_array_foreach (json_object_get(c->metadata, "token_endpoint_auth_methods_supported"),
			    i, one)
		if (g_strcmp0(json_string_value(one), method) == 0)
			return true;
	return false;
}

static bool authenticate_client(struct conversation *c, CURL *easy, struct buf *form)
{
	const struct openid_options *o = c->options;
	struct buf why = { 0 };
	char *secret = NULL;

	if (o->secret_file == NULL) {
		put_parameter(form, "client_id", o->client);
		return true;
	}
	if (first_line_read(o->secret_file, &secret, &why) != OK) {
		buf_free(&why);
		return token_refuse(c->fault, "cannot read openid.client-secret-file");
	}
	if (offers_method(c, "client_secret_post") && !offers_method(c, "client_secret_basic")) {
		put_parameter(form, "client_id", o->client);
		put_parameter(form, "client_secret", secret);
	} else {
		http_set_client(easy, o->client, secret);
	}
	explicit_bzero(secret, strlen(secret));
	g_free(secret);
	return true;
}

/* RFC 6749 5.2. Some providers answer a bad code with other errors than invalid_grant. */
static int explain_token_error(struct conversation *c, const json_t *answer)
{
	const json_t *error = json_object_get(answer, "error");
	char shown[TOKEN_SHOWN_BYTES];

	if (!json_is_string(error))
		return ERR_IO;
	if (strstr(json_string_value(error), "_client") != NULL) {
		(void)token_refuse(c->fault,
				   "the provider refuses this client (%s); check "
				   "openid.client-id and openid.client-secret-file",
				   token_shown(error, shown));
		return ERR_IO;
	}
	(void)token_refuse(c->fault, "the provider refuses the code (%s); sign in again",
			   token_shown(error, shown));
	return ERR_DENIED;
}

static int request_tokens(struct conversation *c, const char *code, json_t **ret)
{
	const char *url = endpoint_of(c, "token_endpoint");
	CURL *easy = new_transfer();
	struct buf form = { 0 };
	json_t *error = NULL;

	buf_puts(&form, "grant_type=authorization_code");
	put_parameter(&form, "code", code);
	put_parameter(&form, "redirect_uri", c->request->redirect_uri);
	put_parameter(&form, "code_verifier", c->request->verifier);
	if (url != NULL && authenticate_client(c, easy, &form)) {
		buf_putc(&form, '\0');
		curl_easy_setopt(easy, CURLOPT_POSTFIELDS, form.at);
		*ret = fetch_object(c, easy, url, &error);
	} else {
		curl_easy_cleanup(easy);
	}
	int rc = *ret != NULL ? OK : explain_token_error(c, error);

	json_decref(error);
	buf_wipe(&form);
	return rc;
}

/* ---- the ID token ---- */

/* Without a usable key, the token's header still explains the failure. */
static int verify_id_token(struct conversation *c, const char *token, json_t **ret)
{
	const char *url = endpoint_of(c, "jwks_uri");
	json_t *published = url == NULL ? NULL : fetch_object(c, new_transfer(), url, NULL);

	if (published == NULL)
		return ERR_IO;
	char *text = json_dumps(published, JSON_COMPACT);
	struct token_keys *keys = token_keys_take(span_str(text), true);

	if (token == NULL)
		(void)token_refuse(c->fault, "the provider has sent no ID token");
	else
		*ret = token_verify(keys, token, c->fault);
	token_keys_free(&keys);
	free(text);
	json_decref(published);
	return *ret != NULL ? OK : ERR_DENIED;
}

static int64_t time_in(const json_t *claims, const char *name)
{
	double seconds = json_number_value(json_object_get(claims, name));

	return (int64_t)CLAMP(seconds, 0, UINT32_MAX);
}

/* Core 3.1.3.7 */
static bool check_id_claims(struct conversation *c, const json_t *claims)
{
	const struct openid_request *q = c->request;
	bool names_party = json_object_get(claims, "azp") != NULL ||
			   json_array_size(json_object_get(claims, "aud")) > 1;
	int64_t authenticated = time_in(claims, "auth_time");

	if (!token_check_claims(claims, &c->rules, c->fault))
		return false;
	if (names_party && g_strcmp0(text_in(claims, "azp"), c->options->client) != 0)
		return token_refuse(c->fault, "the token was issued to another client (azp)");
	if (g_strcmp0(text_in(claims, "nonce"), q->nonce) != 0)
		return token_refuse(c->fault, "the token belongs to another sign-in (nonce)");
	if (text_in(claims, "sub") == NULL)
		return token_refuse(c->fault, "the token has no subject (sub)");
	if (q->fresh_since != 0 && authenticated == 0)
		return token_refuse(c->fault,
				    "the token does not state when the user signed in; have "
				    "the provider add the claim auth_time");
	if (authenticated > clock_real_seconds() + TOKEN_CLOCKS_DIFFER_SECONDS)
		return token_refuse(c->fault, "the user's sign-in is in the future (auth_time); "
					      "compare the clocks");
	if (authenticated < q->fresh_since - AUTH_TIME_TOLERANCE_SECONDS)
		return token_refuse(c->fault,
				    "the provider has not asked the user to sign in again "
				    "(auth_time), or its clock is behind");
	return true;
}

/* Core 5.4 lets a provider send the claims of the scopes only from its UserInfo endpoint. */
static int fetch_user_info(struct conversation *c, const char *access_token, const char *subject,
			   json_t **ret)
{
	const char *url = endpoint_of(c, "userinfo_endpoint");

	if (url == NULL)
		return ERR_IO;
	if (!g_regex_match_simple("^[!-~]+\\z", access_token, 0, 0)) {
		(void)token_refuse(c->fault, "the provider's access token is malformed");
		return ERR_IO;
	}
	CURL *easy = new_transfer();

	curl_easy_setopt(easy, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
	curl_easy_setopt(easy, CURLOPT_XOAUTH2_BEARER, access_token);
	*ret = fetch_object(c, easy, url, NULL);
	if (*ret == NULL)
		return ERR_IO;
	if (g_strcmp0(text_in(*ret, "sub"), subject) == 0)
		return OK;
	(void)token_refuse(c->fault, "the UserInfo endpoint describes another user (sub)");
	return ERR_DENIED;
}

static int find_account_name(struct conversation *c, const json_t *tokens, const json_t *claims,
			     struct arena *a, char **ret)
{
	const char *access_token = text_in(tokens, "access_token");
	json_t *info = NULL;
	int rc = OK;

	if (text_in(claims, c->rules.name) == NULL && access_token != NULL &&
	    text_in(c->metadata, "userinfo_endpoint") != NULL)
		rc = fetch_user_info(c, access_token, text_in(claims, "sub"), &info);
	const char *name =
		rc == OK ? token_account(info != NULL ? info : claims, &c->rules, c->fault) : NULL;

	if (name != NULL)
		*ret = arena_strdup(a, span_str(name));
	json_decref(info);
	return rc == OK && name == NULL ? ERR_DENIED : rc;
}

int openid_redeem(const struct openid_request *q, const char *code, struct arena *a,
		  struct openid_user *ret, struct token_fault *fault)
{
	struct conversation c;
	json_t *tokens = NULL, *claims = NULL;
	int rc = discover(&c, q, fault) ? request_tokens(&c, code, &tokens) : ERR_IO;

	if (rc == OK)
		rc = verify_id_token(&c, text_in(tokens, "id_token"), &claims);
	if (rc == OK && !check_id_claims(&c, claims))
		rc = ERR_DENIED;
	if (rc == OK) {
		int64_t authenticated = time_in(claims, "auth_time");

		*ret = (struct openid_user){
			.subject = arena_strdup(a, span_str(text_in(claims, "sub"))),
			.authenticated =
				authenticated != 0 ? authenticated : time_in(claims, "iat"),
		};
	}
	if (rc == OK && q->needs_name)
		rc = find_account_name(&c, tokens, claims, a, &ret->name);
	json_decref(claims);
	json_decref(tokens);
	json_decref(c.metadata);
	return rc;
}
