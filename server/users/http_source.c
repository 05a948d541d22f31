/* http_source.c: services that are asked by HTTP:
 *
 *	passwords  POST {"username":..,"password":..,"real_rip":..,"service":..} -> {"success":true}
 *	           (mailcow's form; 200, 401 and 403 are answers, everything else is none)
 *	tokens     POST token=..  (RFC 7662)  -> {"active":true, "username":..}
 *
 * Nothing but the configured URL is ever asked: no redirect is followed, no proxy of the
 * environment used. */
#include "server/users/users_private.h"
#include "storage/base/clock.h"
#include "storage/base/curl_why.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <glib.h>
#include <jansson.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>

enum { LINE_MILLISECONDS = 1000 }; /* between two lines in the log */

/* All lanes together also stay within OUTSIDE_AT_ONCE_MAX. */
static const struct fair_limits connection_limits = {
	.lanes[FAIR_RESERVED] = { .capacity = OUTSIDE_AT_ONCE_MAX },
	.lanes[FAIR_UNVERIFIED] = { .capacity = OUTSIDE_AT_ONCE_MAX },
	.lanes[FAIR_FAILING] = { .capacity = OUTSIDE_AT_ONCE_MAX * 3 / 4 },
};

struct http_source {
	struct users *users;
	CURLM *multi;
	const struct users_options *options;
	struct curl_slist *json_header, *form_header;
	struct fair_pool *calls, *connections;
	GHashTable *running; /* a set of easy handles */
	uint64_t told_ms;    /* when the log last had a line */
};

/* One transfer. */
struct call {
	struct ask *question;
	struct buf answer;
	char *body;
	CURL *easy;
	struct fair_item item;
	struct fair_share *connection;
};

struct http_source *http_source_new(struct users *u, CURLM *multi, const struct users_options *o)
{
	struct http_source *h = g_new0(struct http_source, 1);

	*h = (struct http_source){ .users = u, .multi = multi, .options = o };
	h->calls = fair_new(NULL);
	h->connections = fair_new(&connection_limits);
	h->running = g_hash_table_new(NULL, NULL);
	h->json_header = curl_slist_append(NULL, "Content-Type: application/json");
	h->form_header = curl_slist_append(NULL, "Accept: application/json");
	return h;
}

void http_source_free(struct http_source **h)
{
	if (*h == NULL)
		return;
	fair_free(&(*h)->calls);
	fair_free(&(*h)->connections);
	g_hash_table_destroy((*h)->running);
	curl_slist_free_all((*h)->json_header);
	curl_slist_free_all((*h)->form_header);
	g_free(*h);
	*h = NULL;
}

static void call_free(struct call *c)
{
	if (c->body != NULL)
		OPENSSL_cleanse(c->body, strlen(c->body));
	free(c->body);
	buf_free(&c->answer);
	g_free(c);
}

/* ---- what is sent ---- */

static char *password_body(const struct ask *q)
{
	json_t *j =
		json_pack("{s:s, s:s%, s:s, s:s}", "username", q->account, "password", q->secret.at,
			  ask_secret(q).bytes, "real_rip", q->address, "service", q->service);
	char *text = j == NULL ? NULL : json_dumps(j, JSON_COMPACT); /* NULL: it is not UTF-8 */

	json_decref(j);
	return text;
}

static char *token_body(const struct ask *q)
{
	struct buf text = { 0 };
	char *escaped = curl_easy_escape(NULL, q->secret.at, (int)ask_secret(q).bytes);

	assert(escaped != NULL);
	buf_printf(&text, "token=%s&token_type_hint=access_token", escaped);
	buf_putc(&text, '\0');
	curl_free(escaped);
	return text.at;
}

static size_t take_answer(char *at, size_t one, size_t count, void *data)
{
	struct buf *answer = data;

	if (answer->bytes + count > OUTSIDE_ANSWER_MAX_BYTES)
		return 0;
	buf_put(answer, at, one * count);
	return one * count;
}

void http_prepare(CURL *easy, const char *url, const char *ca, uint64_t timeout_ms,
		  struct buf *answer)
{
	curl_easy_setopt(easy, CURLOPT_URL, url);
	if (ca != NULL)
		curl_easy_setopt(easy, CURLOPT_CAINFO, ca);
	curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, take_answer);
	curl_easy_setopt(easy, CURLOPT_WRITEDATA, answer);
	curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)timeout_ms);
	curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(easy, CURLOPT_PROXY, "");
	curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
}

const char *http_why(CURL *easy, CURLcode rc)
{
	return rc == CURLE_WRITE_ERROR ? "the response is too large" : curl_why(easy, rc);
}

/* As in a form (RFC 6749 2.3.1): a colon in the name would end it else. */
static char *form_encoded(const char *text)
{
	char *escaped = curl_easy_escape(NULL, text, 0);

	assert(escaped != NULL);
	GString *form = g_string_new(escaped);
	(void)g_string_replace(form, "%20", "+", 0);
	curl_free(escaped);
	return g_string_free(form, FALSE);
}

void http_set_client(CURL *easy, const char *client, const char *secret)
{
	char *name = form_encoded(client);
	char *password = form_encoded(secret == NULL ? "" : secret);
	curl_easy_setopt(easy, CURLOPT_HTTPAUTH, CURLAUTH_BASIC);
	curl_easy_setopt(easy, CURLOPT_USERNAME, name);
	curl_easy_setopt(easy, CURLOPT_PASSWORD, password);
	OPENSSL_cleanse(password, strlen(password));
	g_free(password);
	g_free(name);
}

void http_source_start(struct http_source *h, struct ask *q)
{
	bool token = q->about == USERS_TOKEN;
	struct call *c = g_new0(struct call, 1);
	CURL *easy = curl_easy_init();

	c->question = q;
	c->body = token ? token_body(q) : password_body(q);
	if (easy == NULL || c->body == NULL) {
		bool unable = easy == NULL;
		curl_easy_cleanup(easy);
		call_free(c);
		if (unable)
			users_unanswered(h->users, q, false);
		else
			users_answer(h->users, q, USERS_NO, NULL);
		return;
	}
	const struct users_options *o = h->options;
	http_prepare(easy, token ? o->token_url : o->http, token ? o->token_ca : o->http_ca,
		     users_patience_ms(o->timeout_ms), &c->answer);
	if (token && o->token_client != NULL)
		http_set_client(easy, o->token_client, o->token_secret);
	curl_easy_setopt(easy, CURLOPT_HTTPHEADER, token ? h->form_header : h->json_header);
	curl_easy_setopt(easy, CURLOPT_PRIVATE, c);
	curl_easy_setopt(easy, CURLOPT_POSTFIELDS, c->body);
	c->easy = easy;
	q->until_ms = clock_boot_ms() + users_patience_ms(o->timeout_ms);
	fair_enqueue(&c->item, fair_force(h->calls, q->client, 1), c);
}

/* The time in the queue counts toward the timeout. */
static void start_call(struct http_source *h, struct call *c)
{
	uint64_t now = clock_boot_ms();

	fair_dequeue(&c->item);
	if (now >= c->question->until_ms) {
		http_source_ended(h, c->easy, CURLE_OPERATION_TIMEDOUT);
		return;
	}
	c->connection = fair_force(h->connections, c->question->client, 1);
	curl_easy_setopt(c->easy, CURLOPT_TIMEOUT_MS, (long)(c->question->until_ms - now));
	g_hash_table_add(h->running, c->easy);
	curl_multi_add_handle(h->multi, c->easy);
}

void http_source_run(struct http_source *h)
{
	struct call *c;

	while (g_hash_table_size(h->running) < OUTSIDE_AT_ONCE_MAX &&
	       (c = fair_next(h->calls, fair_least_busy, h->connections)) != NULL)
		start_call(h, c);
}

/* ---- what comes back ---- */

static bool is_answer(long status)
{
	return (status >= 200 && status < 300) || status == 401 || status == 403;
}

static enum users_said password_said(long status, json_t *j)
{
	json_t *success = json_object_get(j, "success");

	if (!is_answer(status) || !json_is_boolean(success))
		return USERS_UNAVAILABLE;
	return json_is_true(success) && status < 300 ? USERS_YES : USERS_NO;
}

/* RFC 7662 2.2: who asks may not (401) says nothing about the token. */
static enum users_said token_said(const struct http_source *h, long status, json_t *j,
				  const char **name, struct token_fault *f)
{
	json_t *active = json_object_get(j, "active");

	if (status < 200 || status > 299 || !json_is_boolean(active))
		return USERS_UNAVAILABLE;
	if (json_is_true(active))
		*name = token_name(j, h->options, f);
	else
		(void)token_refuse(
			f, "the introspection service reports that the token is not active");
	return *name != NULL ? USERS_YES : USERS_NO;
}

/* Everybody who logs in comes here while it is down. */
static void tell(struct http_source *h, bool token, const char *why, long status)
{
	uint64_t now = clock_boot_ms();

	if (now - h->told_ms < LINE_MILLISECONDS)
		return;
	h->told_ms = now;
	log_warn("no answer from the service that knows the accounts",
		 LOG_STR("url", token ? h->options->token_url : h->options->http),
		 LOG_STR("why", why), LOG_I64("status", status));
}

/* Did it not even get as far as a question? (A transfer may time out while it waits for others.) */
static bool is_down(CURL *easy, CURLcode rc)
{
	curl_off_t began = 0;

	curl_easy_getinfo(easy, CURLINFO_PRETRANSFER_TIME_T, &began);
	return rc != CURLE_OK && rc != CURLE_OPERATION_TIMEDOUT &&
	       rc != CURLE_ABORTED_BY_CALLBACK && began == 0;
}

void http_source_ended(struct http_source *h, CURL *easy, CURLcode rc)
{
	struct call *c = NULL;
	const char *name = NULL;
	long status = 0;

	curl_easy_getinfo(easy, CURLINFO_PRIVATE, (char **)(void *)&c);
	curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
	json_t *j = json_loadb(c->answer.at == NULL ? "" : c->answer.at, c->answer.bytes, 0, NULL);
	bool token = c->question->about == USERS_TOKEN;
	enum users_said said = rc != CURLE_OK ? USERS_UNAVAILABLE
			       : token ? token_said(h, status, j, &name, &c->question->answer.fault)
				       : password_said(status, j);

	if (token && said == USERS_YES)
		c->question->answer.grant = token_grant_of(j);
	if (said == USERS_UNAVAILABLE)
		tell(h, token,
		     rc != CURLE_OK ? http_why(easy, rc) : "it is not the JSON that was expected",
		     status);
	bool down = is_down(easy, rc);
	fair_release(h->calls, &c->item.share, 1);
	fair_release(h->connections, &c->connection, 1);
	if (g_hash_table_remove(h->running, easy))
		curl_multi_remove_handle(h->multi, easy);
	curl_easy_cleanup(easy);
	if (said == USERS_UNAVAILABLE)
		users_unanswered(h->users, c->question, down);
	else
		users_answer(h->users, c->question, said, name);
	json_decref(j);
	call_free(c);
}

void http_source_stop(struct http_source *h)
{
	GList *all = g_hash_table_get_keys(h->running);

	for (GList *one = all; one != NULL; one = one->next)
		http_source_ended(h, one->data, CURLE_ABORTED_BY_CALLBACK);
	g_list_free(all);
	for (struct call *c; (c = fair_next(h->calls, fair_least_busy, NULL)) != NULL;) {
		fair_dequeue(&c->item);
		http_source_ended(h, c->easy, CURLE_ABORTED_BY_CALLBACK);
	}
}
