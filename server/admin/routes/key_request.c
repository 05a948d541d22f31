#include "server/admin/routes/key_request.h"

#include "server/admin/exchange.h"
#include "storage/base/err.h"

static void end_key_request(struct key_request *q, Tm__Outcome outcome)
{
	struct ask *unsent = q->pending->ask;

	if (outcome == TM__OUTCOME__NO_ACCOUNT)
		pending_error(q->pending, HTTP_NOT_FOUND, "no such domain");
	else if (outcome == TM__OUTCOME__CHANGED)
		pending_error(q->pending, HTTP_CONFLICT,
			      "another request has just changed this; try again");
	else if (outcome != TM__OUTCOME__DONE)
		pending_failed(q->pending, outcome);
	json_decref(q->body);
	ask_drop(&unsent);
}

static void run_key_request(struct job *job, unsigned worker)
{
	struct key_request *q = (struct key_request *)job;

	(void)worker;
	end_key_request(q, q->handler(q));
}

static void drop_key_request(struct job *job)
{
	end_key_request((struct key_request *)job, TM__OUTCOME__UNAVAILABLE);
}

void key_request_start(struct account_routes *a, struct request *r, struct workpool *pool,
		       key_request_handler *handler)
{
	struct pending *p = pending_about_all(a, r);

	if (p == NULL)
		return;
	struct arena *arena = ask_arena(p->ask);
	struct key_request *q = arena_alloc(arena, sizeof(*q));

	*q = (struct key_request){
		.job = { .run = run_key_request, .drop = drop_key_request },
		.pending = p,
		.keys = r->options->keys,
		.arena = arena,
		.domain = arena_strdup(arena, span_str(r->domain)),
		.item = arena_strdup(arena, span_str(r->item == NULL ? "" : r->item)),
		.body = r->body.bytes == 0 ? NULL : request_body(r),
		.handler = handler,
	};
	if (workpool_offer_for(pool, &q->job, exchange_client(r)) != OK)
		drop_key_request(&q->job);
}

Tm__Outcome key_request_answer(struct key_request *q, json_t *answer)
{
	pending_json(q->pending, HTTP_OK, answer);
	return TM__OUTCOME__DONE;
}

Tm__Outcome key_request_refuse(struct key_request *q, int status, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	char *why = g_strdup_vprintf(format, args);

	va_end(args);
	pending_error(q->pending, status, why);
	g_free(why);
	return TM__OUTCOME__DONE;
}
