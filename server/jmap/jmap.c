/* jmap.c: what there is by which URL, and requests as they come and go by HTTP. */
#include "server/jmap/jmap.h"

#include "server/http/http_logins.h"
#include "server/jmap/account_open.h"
#include "server/jmap/blob_load.h"
#include "server/jmap/jmap_limits.h"
#include "server/jmap/jmap_private.h"
#include "server/jmap/methods.h"
#include "server/jmap/parse.h"
#include "server/jmap/request.h"
#include "server/jmap/sending.h"
#include "server/jmap/share_list.h"
#include "server/jmap/ticket.h"

#include <glib.h>
#include <stdlib.h>

#define PROBLEM "urn:ietf:params:jmap:error:"

/* ---- requests ---- */

/* RFC 8620 3.6.1 */
static void refuse(struct http_session *s, unsigned status, const struct jmap_problem *p)
{
	char *type = g_strconcat(PROBLEM, p->type, NULL);
	char *why = g_utf8_make_valid(p->why.at, (gssize)p->why.bytes);
	json_t *problem =
		json_pack("{s:s,s:i,s:s}", "type", type, "status", (int)status, "detail", why);

	if (p->limit != NULL)
		(void)json_object_set_new(problem, "limit", json_string(p->limit));
	char *text = json_dumps(problem, JSON_COMPACT);
	http_answer(s, status, "application/problem+json", span_str(text));
	free(text);
	json_decref(problem);
	g_free(why);
	g_free(type);
}

static int put_text(const char *text, size_t bytes, void *to)
{
	buf_put(to, text, bytes);
	return 0;
}

static void answer(struct jmap_session *s, json_t *response)
{
	struct buf text = { 0 };

	(void)json_dump_callback(response, put_text, &text, JSON_COMPACT);
	http_answer(&s->http, 200, "application/json", buf_span(&text));
	buf_free(&text);
}

/* "application/json; charset=utf-8", too. */
static bool is_json(const struct http_head *h)
{
	static const char json[] = "application/json";
	struct span type = http_field(h, "Content-Type");
	size_t n = sizeof(json) - 1;

	return type.bytes >= n && span_is(span_of(type.at, n), json) &&
	       (type.bytes == n || type.at[n] == ';' || type.at[n] == ' ');
}

bool jmap_is_here(struct http_session *s)
{
	if (router_knows(front_router(s->dialog.client.front), FEATURE_EMAILS))
		return true;
	http_refuse(s, 503, "The cluster is being upgraded; JMAP is there after that");
	return false;
}

/* Some webmails name mail alone, send with it, and take unknownMethod for success (rule B3). */
static unsigned meant(struct http_session *s, unsigned using)
{
	if ((using & JMAP_MAIL) == 0)
		return using;
	return using | (jmap_offer_of(jmap_session_of(s)).capabilities & JMAP_SUBMISSION);
}

/* Pages of other sites can send forms with a browser's passwords, but no JSON. */
static void post(struct http_session *s)
{
	struct jmap_problem problem = { .type = "notJSON" };
	unsigned using = 0, status = 415;
	json_t *request = NULL;

	if (!jmap_is_here(s))
		return;
	if (is_json(http_head_of(s))) {
		struct buf text = http_take_body(s);

		status = 400;
		request = jmap_parse(buf_span(&text), &using, &problem);
		buf_free(&text);
	} else {
		buf_puts(&problem.why, "the type of a request is application/json");
	}
	if (request != NULL && (using & ~jmap_offer_of(jmap_session_of(s)).capabilities) != 0) {
		json_decref(request);
		request = NULL;
		problem.type = "unknownCapability";
		buf_puts(&problem.why, "this server is not set up for all that the request uses");
	}
	if (request == NULL)
		refuse(s, status, &problem);
	else
		jmap_request_run(jmap_session_of(s), request, meant(s, using), answer);
	buf_free(&problem.why);
}

static void on_moved(struct dialog *d)
{
	post((struct http_session *)d);
}

/* As IMAP does at SELECT. */
static void move_and_post(struct http_session *s)
{
	struct loop *to = dialog_better_loop(&s->dialog, s->dialog.who.account);

	if (to == NULL || !dialog_is_heard(&s->dialog))
		post(s);
	else
		dialog_move(&s->dialog, to, on_moved);
}

/* ---- how many ---- */

struct call_counters {
	struct counter *ok, *error;
};

static struct counter *counter_of(struct metrics *m, const char *method, const char *outcome)
{
	char label[128];

	(void)g_snprintf(label, sizeof(label), "method=\"%s\",outcome=\"%s\"", method, outcome);
	return metrics_counter(m, "tidemark_jmap_calls_total", label,
			       "Method calls answered by JMAP, by outcome.");
}

static void count_method(struct jmap *j, struct metrics *m, const char *name)
{
	struct call_counters *c = g_new(struct call_counters, 1);

	*c = (struct call_counters){ counter_of(m, name, "ok"), counter_of(m, name, "error") };
	(void)g_hash_table_insert(j->calls, (char *)(uintptr_t)name, c);
}

static void register_metrics(struct jmap *j, struct metrics *m)
{
	const struct jmap_method *one;

	count_method(j, m, "unknown");
	for (size_t i = 0; (one = jmap_method_at(i)) != NULL; i++)
		count_method(j, m, one->name);
}

void jmap_count_call(const struct jmap_session *s, const struct jmap_method *m, bool is_error)
{
	const struct call_counters *c =
		g_hash_table_lookup(jmap_of(s)->calls, m == NULL ? "unknown" : m->name);

	counter_add(is_error ? c->error : c->ok, 1);
}

/* ---- the service ---- */

static const struct http_route routes[] = {
	{ .path = "/.well-known/jmap", .methods = HTTP_GET, .run = jmap_session_get },
	{ .path = "/jmap/api",
	  .methods = HTTP_POST,
	  .body_max_bytes = JMAP_REQUEST_MAX_BYTES,
	  .too_large = "{\"type\":\"" PROBLEM "limit\",\"limit\":\"maxSizeRequest\",\"status\":413,"
		       "\"detail\":\"the request is too large\"}",
	  .run = move_and_post },
	{ .path = "/jmap/download/", .methods = HTTP_GET, .run = jmap_download_get },
	{ .path = "/jmap/events",
	  .methods = HTTP_GET,
	  .knows = jmap_ticket_read,
	  .run = jmap_events_get },
	{ .path = "/jmap/upload/",
	  .methods = HTTP_POST,
	  .body_max_bytes = MESSAGE_MAX_BYTES,
	  .run = jmap_upload_post },
	{ .path = NULL },
};

static void closed(struct http_session *s)
{
	account_open_closed(jmap_session_of(s));
	jmap_request_closed(jmap_session_of(s));
	jmap_events_closed(jmap_session_of(s));
	jmap_upload_closed(jmap_session_of(s));
}

static void end(struct http_session *s)
{
	jmap_request_drop(jmap_session_of(s));
	jmap_download_drop(jmap_session_of(s));
	jmap_events_drop(jmap_session_of(s));
	jmap_upload_drop(jmap_session_of(s));
	blob_load_drop(jmap_session_of(s));
}

/* Web pages of all sites may ask, and have to bring the password themselves. What is sent is data:
 * no browser shall take it for a page, whatever a mail holds. */
static const struct http_site site = {
	.name = "jmap",
	.session_bytes = sizeof(struct jmap_session),
	.routes = routes,
	.fields =
		"Access-Control-Allow-Origin: *\r\n"
		"X-Content-Type-Options: nosniff\r\n"
		"Content-Security-Policy: sandbox; default-src 'none'; frame-ancestors 'none'\r\n",
	.closed = closed,
	.end = end,
	.prove = jmap_events_prove,
};

struct jmap *jmap_create(const struct jmap_options *o)
{
	struct jmap *j = g_new0(struct jmap, 1);

	http_service_begin(&j->http, &site, o->accounts, o->metrics);
	j->sieve = o->sieve;
	if (o->relay != NULL)
		j->sending = sending_service_new(o->relay, o->metrics);
	j->shares = share_lists_new();
	j->calls = g_hash_table_new_full(g_str_hash, g_str_equal, NULL, g_free);
	register_metrics(j, o->metrics);
	return j;
}

void jmap_sign_out(struct jmap *j, account_id a, uint64_t credentials)
{
	http_logins_sign_out(j->http.logins, a, credentials);
}

void jmap_free(struct jmap **j)
{
	if (*j == NULL)
		return;
	http_service_end(&(*j)->http);
	share_lists_free(&(*j)->shares);
	g_hash_table_destroy((*j)->calls);
	g_free((*j)->sending);
	g_free(*j);
	*j = NULL;
}
