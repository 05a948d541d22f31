/* http.c: the course of a request:
 *
 *	head --> begin_request() --> login --> http_go_on() --> body --> run() --> http_done()
 *
 * A request that is refused goes to http_done() at once. If some of its body is left, the
 * connection ends (HT4). */
#include "server/http/http_logins.h"
#include "server/http/http_private.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- the request ---- */

const struct http_head *http_head_of(const struct http_session *s)
{
	return &s->request->head;
}

struct span http_path_rest(const struct http_session *s)
{
	size_t n = strlen(s->request->route->path);
	struct span path = s->request->head.path;

	return span_of(path.at + n, path.bytes - n);
}

struct buf http_take_body(struct http_session *s)
{
	struct buf body = s->request->body;

	s->request->body = (struct buf){ 0 };
	return body;
}

bool http_is_secure(const struct http_session *s)
{
	return conn_is_tls(s->dialog.conn);
}

static void free_request(struct http_session *s)
{
	struct http_request *r = s->request;

	if (r == NULL)
		return;
	buf_free(&r->body);
	buf_free(&r->text);
	buf_free(&r->fields);
	free(r);
	s->request = NULL;
}

/* ---- routes ---- */

static bool leads_to(const struct http_route *r, struct span path)
{
	size_t n = strlen(r->path);

	return r->path[n - 1] == '/' ? path.bytes >= n && memcmp(path.at, r->path, n) == 0
				     : span_eq(path, span_str(r->path));
}

static const struct http_route *find_route(const struct http_session *s)
{
	const struct http_route *r = http_site_of(s)->routes;

	while (r->path != NULL && !leads_to(r, s->request->head.path))
		r++;
	return r->path == NULL ? NULL : r;
}

static void add_methods(struct http_session *s, const char *field)
{
	unsigned methods = s->request->route == NULL ? 0 : s->request->route->methods;

	http_add_field(s, "%s: %s%sOPTIONS", field, (methods & HTTP_GET) != 0 ? "GET, HEAD, " : "",
		       (methods & HTTP_POST) != 0 ? "POST, " : "");
}

/* What a browser asks before it lets a page of another site speak to us. */
static void answer_options(struct http_session *s)
{
	add_methods(s, "Allow");
	add_methods(s, "Access-Control-Allow-Methods");
	http_add_field(s, "Access-Control-Allow-Headers: Authorization, Content-Type, "
			  "Last-Event-ID, Range, If-Range");
	http_add_field(s, "Access-Control-Max-Age: 86400");
	http_answer(s, 204, NULL, span_str(""));
}

static bool takes_method(const struct http_route *r, enum http_method m)
{
	return (r->methods & (m == HTTP_HEAD ? HTTP_GET : m)) != 0;
}

static void begin_request(struct http_session *s)
{
	struct http_request *r = s->request;

	r->route = find_route(s);
	if (r->head.method == HTTP_OPTIONS &&
	    (r->route == NULL || !takes_method(r->route, HTTP_OPTIONS))) {
		answer_options(s);
	} else if (r->route == NULL) {
		http_refuse(s, 404, "No resource exists at this URL");
	} else if (!takes_method(r->route, r->head.method)) {
		add_methods(s, "Allow");
		http_refuse(s, 405,
			    "This URL does not support the request's HTTP method; see the Allow "
			    "header");
	} else if (r->route->is_public || http_log_in(s)) {
		http_go_on(s);
	}
}

/* ---- the body ---- */

static uint64_t body_limit(const struct http_session *s)
{
	const struct http_route *r = s->request->route;

	return r->body_limit != NULL ? r->body_limit(s->dialog.client.front) : r->body_max_bytes;
}

static void refuse_large(struct http_session *s)
{
	const char *own = s->request->route->too_large;

	if (own == NULL)
		http_refuse(s, 413, "The request body is too large");
	else
		http_answer(s, 413, "application/problem+json", span_str(own));
}

uint64_t http_body_bytes(const struct http_session *s)
{
	return s->request->reading.left;
}

void http_stream_body(struct http_session *s)
{
	struct http_request *r = s->request;

	if (r->head.expects && !r->reading.is_complete && dialog_is_heard(&s->dialog))
		buf_puts(conn_out(s->dialog.conn), "HTTP/1.1 100 Continue\r\n\r\n");
	s->dialog.partial = true;
}

void http_go_on(struct http_session *s)
{
	struct http_request *r = s->request;

	if (r->reading.left > body_limit(s))
		refuse_large(s);
	else if (r->reading.is_complete || r->route->take_body != NULL)
		r->route->run(s);
	else
		http_stream_body(s);
}

static void keep_body(struct http_session *s, struct span part)
{
	struct http_request *r = s->request;

	if (!dialog_charge(&s->dialog, r->body_bytes)) {
		http_refuse_for_memory(s);
		return;
	}
	buf_put_span(&r->body, part);
	if (r->reading.is_complete)
		r->route->run(s);
}

static bool take_body(struct http_session *s, struct span in)
{
	struct http_request *r = s->request;
	struct span part = { "", 0 };
	ssize_t used = r->reading.is_complete ? 0 : http_body_take(&r->reading, in, &part);
	bool is_complete = r->reading.is_complete;

	if (used < 0) {
		s->must_close = true;
		http_refuse(s, 400, "The chunked encoding of the request body is malformed");
		return true;
	}
	if (used == 0 && !is_complete)
		return false;
	conn_consume(s->dialog.conn, (size_t)used);
	s->dialog.partial = !is_complete;
	r->body_bytes += part.bytes;
	if (r->body_bytes > body_limit(s))
		refuse_large(s);
	else if (r->route->take_body != NULL)
		r->route->take_body(s, part, is_complete);
	else
		keep_body(s, part);
	return true;
}

/* ---- taking ---- */

static void refuse_head(struct http_session *s, int status)
{
	s->must_close = true;
	http_refuse(s, (unsigned)-status,
		    status == -400   ? "The request is not a valid HTTP request"
		    : status == -431 ? "The request header is too large"
				     : "The request uses an HTTP version or feature that this "
				       "server does not support");
}

static bool take_head(struct http_session *s, struct span in)
{
	bool is_lenient = http_site_of(s)->is_lenient;
	struct buf text = { 0 };
	int n = is_lenient ? http_copy_lenient_head(in, &text) : http_head_end(in);

	if (n == 0)
		return false;
	struct http_request *r = s->request = mem_zalloc(1, sizeof(*r));

	r->text = text;
	if (n > 0) {
		size_t sent_bytes = (size_t)n;

		if (!is_lenient)
			buf_put(&r->text, in.at, sent_bytes);
		conn_consume(s->dialog.conn, sent_bytes);
		n = is_lenient ? http_parse_lenient_head(buf_span(&r->text), &r->head)
			       : http_parse_head(buf_span(&r->text), &r->head);
		r->head.stays = r->head.stays && r->text.bytes == sent_bytes; /* HT6 */
	}
	s->must_close = false;
	http_body_begin(&r->reading, &r->head);
	if (n < 0)
		refuse_head(s, n);
	else
		begin_request(s);
	return true;
}

static bool take(struct dialog *d, struct span in)
{
	struct http_session *s = http_session_of(d);

	return s->request == NULL ? take_head(s, in) : take_body(s, in);
}

bool http_ends_connection(const struct http_session *s)
{
	const struct http_request *r = s->request;

	return s->must_close || !r->head.stays || !r->reading.is_complete; /* HT4 */
}

/* Web servers in front open a connection for each request: the account's limits count for it. */
static void close_after_answer(struct dialog *d)
{
	if (dialog_is_heard(d) && !front_is_stopping(d->client.front)) {
		conn_count_command(d->conn);
		conn_pace_to_the_end(d->conn);
	}
	dialog_close(d);
}

/* The last request stays until the session ends: after bye() its route may still be at work. */
void http_done(struct http_session *s)
{
	struct http_request *r = s->request;

	r->is_done = true;
	buf_free(&r->body);
	dialog_lower_charge(&s->dialog, 0);
	s->must_close = http_ends_connection(s);
	s->dialog.partial = false;
	if (!r->reading.is_complete && dialog_is_heard(&s->dialog))
		conn_drain_at_close(s->dialog.conn);
	if (s->must_close)
		close_after_answer(&s->dialog);
	else
		free_request(s);
}

/* ---- the dialog ---- */

static void bye(struct dialog *d, enum dialog_end why, const char *text)
{
	struct http_session *s = http_session_of(d);

	if (why == DIALOG_SIGNED_OUT)
		http_forget_login(s);
	if (s->request == NULL || s->request->has_begun)
		return; /* the client takes the end of the connection for what it is */
	s->must_close = true;
	if (why == DIALOG_SIGNED_OUT)
		http_ask_for_login(s, text);
	else
		http_refuse(s, why == DIALOG_SILENT ? 408 : 503, text);
}

static void closed(struct dialog *d, enum conn_end why)
{
	struct http_session *s = http_session_of(d);

	if (d->who.account != NULL && !d->who.resumed)
		log_info("logged out", LOG_SESSION(d->id), LOG_STR("service", d->who.service),
			 LOG_STR("account", d->who.name), LOG_STR("why", conn_end_name(why)));
	if (http_site_of(s)->closed != NULL)
		http_site_of(s)->closed(s);
}

static void end(struct dialog *d)
{
	struct http_session *s = http_session_of(d);

	if (http_site_of(s)->end != NULL)
		http_site_of(s)->end(s);
	if (dialog_is_waiting(d))
		return;
	free_request(s);
}

static void prove(struct dialog *d)
{
	struct http_session *s = http_session_of(d);

	if (http_site_of(s)->prove != NULL)
		http_site_of(s)->prove(s);
}

static struct gauge *sessions_gauge(struct metrics *m, const char *name)
{
	char metric[64];

	(void)snprintf(metric, sizeof(metric), "tidemark_%s_sessions", name);
	return metrics_gauge(m, metric, NULL, "Open HTTP connections of this service.");
}

void http_service_begin(struct http_service *h, const struct http_site *site,
			struct account_sessions *accounts, struct metrics *m)
{
	h->site = site;
	h->protocol = (struct dialog_protocol){
		.name = site->name,
		.session_bytes = site->session_bytes,
		.idle_seconds = site->idle_seconds > 0 ? site->idle_seconds : HTTP_IDLE_MAX_SECONDS,
		.take = take,
		.challenge = http_challenge,
		.login_done = accounts != NULL ? http_login_done : NULL,
		.bye = bye,
		.closed = closed,
		.end = end,
		.prove = prove,
	};
	h->logins = accounts != NULL ? http_logins_new() : NULL;
	dialog_service_init(&h->dialog, &h->protocol, accounts, sessions_gauge(m, site->name));
	dialog_service_measure(&h->dialog, m);
}

void http_service_end(struct http_service *h)
{
	http_logins_free(&h->logins);
}
