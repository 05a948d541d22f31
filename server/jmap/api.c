/* api.c: requests as they come and go by HTTP (RFC 8620 3.1). */
#include "server/jmap/call/request.h"
#include "server/jmap/form/json_text.h"
#include "server/jmap/parse_job.h"
#include "server/jmap/routes.h"

#include <glib.h>
#include <stdlib.h>

/* RFC 8620 3.6.1 */
static void refuse(struct http_session *s, unsigned status, const struct jmap_problem *p)
{
	char *type = g_strconcat(JMAP_PROBLEM, p->type, NULL);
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

void jmap_api_drop(struct jmap_session *s)
{
	json_writer_free(&s->response);
}

static bool send_more(struct dialog *d)
{
	struct jmap_session *s = (struct jmap_session *)d;
	struct buf text = { 0 };
	bool has_more = json_writer_put(s->response, &text, SESSION_OUTPUT_LOW_BYTES);

	http_put(&s->http, buf_span(&text));
	buf_free(&text);
	if (!has_more) {
		jmap_api_drop(s);
		http_end(&s->http);
	}
	return has_more;
}

/* A large response is converted to text only as fast as the client reads it. */
static void answer(struct jmap_session *s, json_t *response)
{
	struct buf text = { 0 };

	(void)json_object_set_new(response, "sessionState", jmap_session_state(s));
	s->response = json_writer_new(response);
	if (json_writer_put(s->response, &text, SESSION_OUTPUT_HIGH_BYTES)) {
		http_begin(&s->http, 200, "application/json");
		http_put(&s->http, buf_span(&text));
		dialog_say_more(&s->http.dialog, send_more);
	} else {
		jmap_api_drop(s);
		http_answer(&s->http, 200, "application/json", buf_span(&text));
	}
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

/* Some webmails name mail alone, send with it, and take unknownMethod for success (rule B3). */
static unsigned meant(struct http_session *s, unsigned using)
{
	if ((using & JMAP_MAIL) == 0)
		return using;
	return using | (jmap_offer_of(jmap_session_of(s)).capabilities & JMAP_SUBMISSION);
}

static void on_parsed(struct jmap_session *s, json_t *request, unsigned using,
		      struct jmap_problem *problem)
{
	if (request != NULL && (using & ~jmap_offer_of(s).capabilities) == 0) {
		jmap_request_run(s, request, meant(&s->http, using), answer);
		return;
	}
	if (request != NULL) {
		json_decref(request);
		problem->type = "unknownCapability";
		buf_puts(&problem->why,
			 "'using' lists a capability that is not enabled on this server");
	}
	refuse(&s->http, 400, problem);
	dialog_go_on(&s->http.dialog);
}

void jmap_api_closed(struct jmap_session *s)
{
	if (parse_job_cancel(s))
		dialog_go_on(&s->http.dialog);
}

/* Pages of other sites can send forms with a browser's passwords, but no JSON. */
static void post(struct http_session *s)
{
	if (!jmap_is_here(s))
		return;
	if (!is_json(http_head_of(s))) {
		struct jmap_problem problem = { .type = "notJSON" };

		buf_puts(&problem.why, "The request's Content-Type must be application/json");
		refuse(s, 415, &problem);
		buf_free(&problem.why);
		return;
	}
	struct buf text = http_take_body(s);

	if (dialog_charge(&s->dialog, jmap_parse_cost_bytes(buf_span(&text)))) {
		dialog_wait(&s->dialog);
		parse_job_begin(jmap_session_of(s), text, on_parsed);
	} else {
		buf_free(&text);
		http_refuse_for_memory(s);
	}
}

static void on_moved(struct dialog *d)
{
	post((struct http_session *)d);
}

/* The connection moves to the loop of its account, as one of IMAP does at SELECT. */
void jmap_api_post(struct http_session *s)
{
	struct loop *to = dialog_better_loop(&s->dialog, s->dialog.who.account);

	if (to == NULL || !dialog_is_heard(&s->dialog))
		post(s);
	else
		dialog_move(&s->dialog, to, on_moved);
}
