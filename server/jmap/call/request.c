/* request.c: the course of a request.
 *
 *	jmap_request_run() --> next_calls() --> begin_call() --> run() ... end_call()
 *	                            ^------------------------------------------|
 *
 * A method that answers at once returns to next_calls(); one that answers later calls it. */
#include "server/jmap/call/request.h"

#include "replication/router/router.h"
#include "server/config/config.h"
#include "server/jmap/call/account_open.h"
#include "server/jmap/call/arguments.h"
#include "server/jmap/call/service.h"
#include "server/jmap/call/share_search.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/json_nul.h"
#include "server/jmap/form/json_text.h"
#include "server/jmap/form/reference.h"
#include "storage/base/clock.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

struct jmap_end {
	struct jmap_end *next;
	void (*drop)(void *data);
	void *data;
};

/* Outlives the call if that ends within a step. */
struct jmap_steps {
	jmap_step *next; /* NULL: none yet */
	bool ended;      /* the call, and maybe the request */
};

struct jmap_request {
	struct jmap_session *session;
	jmap_request_done *done;
	json_t *object;
	json_t *responses;
	json_t *created;       /* ids by what the client calls them */
	unsigned using;        /* enum jmap_capability */
	size_t next;           /* of the calls */
	size_t references;     /* so much may they still bring */
	size_t charged_bytes;  /* for the Request object and the calls that have ended */
	size_t calls_bytes;    /* of these, for the part of the Request that the response omits */
	bool is_next_implicit; /* jmap_answer_and_call() has inserted the next call */

	struct jmap_call call;
	json_t *call_id;
	json_t *arguments; /* its own, with references resolved */
	bool is_running;   /* next_calls() is on the stack */
	bool is_pending;   /* the call has not ended */
	bool is_refused;   /* it ends with an error */

	struct loop_timer
		*timer;          /* resumes the request after yield(); NULL: it has never yielded */
	jmap_step *resumed_step; /* NULL: the next call follows */
};

static struct jmap_session *session_of(struct dialog *d)
{
	return (struct jmap_session *)d;
}

static struct jmap_request *request_of(struct jmap_call *c)
{
	return session_of(c->dialog)->request;
}

/* ---- a call ---- */

struct arena *jmap_arena(struct jmap_call *c)
{
	return dialog_arena(c->dialog);
}

void jmap_at_end(struct jmap_call *c, void (*drop)(void *data), void *data)
{
	struct jmap_end *e = arena_alloc(jmap_arena(c), sizeof(*e));

	*e = (struct jmap_end){ c->ends, drop, data };
	c->ends = e;
}

static void drop_json(void *json)
{
	json_decref(json);
}

json_t *jmap_keep(struct jmap_call *c, json_t *json)
{
	jmap_at_end(c, drop_json, json);
	return json;
}

bool jmap_uses(const struct jmap_call *c, enum jmap_capability what)
{
	return (session_of(c->dialog)->request->using & what) != 0;
}

bool jmap_has_workarounds(const struct jmap_call *c)
{
	const struct config *config = front_config(c->dialog->client.front);

	return config != NULL && config->jmap_workarounds;
}

static void drop_call(struct jmap_request *r)
{
	if (r->call.steps != NULL)
		r->call.steps->ended = true;
	for (struct jmap_end *e = r->call.ends; e != NULL; e = e->next)
		e->drop(e->data);
	r->charged_bytes += r->call.charged_bytes;
	json_decref(r->call.result);
	json_decref(r->arguments);
	r->call = (struct jmap_call){ 0 };
	r->session->shared = NULL;
	r->arguments = NULL;
	r->is_pending = r->is_refused = false;
}

/* ---- its accounts ---- */

void jmap_turn_to_source(struct jmap_call *c, bool source)
{
	struct jmap_shared *at = source ? c->shared_from : c->shared;

	session_of(c->dialog)->shared = at;
	c->account = at == NULL ? c->dialog->who.account : at->name;
}

static void refuse_account(struct jmap_call *c, Tm__Outcome outcome, bool is_source)
{
	if (outcome != TM__OUTCOME__NO_MAILBOX)
		jmap_refuse_outcome(c, outcome);
	else
		jmap_refuse(c, is_source ? "fromAccountNotFound" : "accountNotFound",
			    "The account in '%s' does not exist or is not shared with you",
			    is_source ? "fromAccountId" : "accountId");
}

static void on_source(struct jmap_session *s, Tm__Outcome outcome, struct jmap_shared *account)
{
	struct jmap_call *c = jmap_call_of(s);

	c->waits = false;
	c->shared_from = account;
	if (outcome != TM__OUTCOME__DONE)
		refuse_account(c, outcome, true);
	else
		c->method->run(c);
}

/* Its id stands in the response. */
static void open_account(struct jmap_call *c, const char *argument, account_then *then)
{
	json_t *id = json_object_get(c->arguments, argument);

	(void)json_object_set(c->result, argument, id);
	c->waits = true;
	account_open(session_of(c->dialog), json_string_value(id), then);
}

static void on_account(struct jmap_session *s, Tm__Outcome outcome, struct jmap_shared *account)
{
	struct jmap_call *c = jmap_call_of(s);
	const json_t *source = json_object_get(c->arguments, "fromAccountId");

	c->waits = false;
	c->shared = account;
	jmap_turn_to_source(c, false);
	if (outcome != TM__OUTCOME__DONE)
		refuse_account(c, outcome, false);
	else if (account != NULL && (c->method->needs & ~(unsigned)JMAP_OF_GUESTS) != 0)
		jmap_refuse(c, "accountNotSupportedByMethod",
			    "Shared accounts support only JMAP Mail methods");
	else if (source == NULL)
		c->method->run(c);
	else if (json_equal(source, json_object_get(c->arguments, "accountId")))
		jmap_refuse(c, "invalidArguments",
			    "'fromAccountId' must be different from 'accountId'");
	else
		open_account(c, "fromAccountId", on_source);
}

/* ---- its beginning ---- */

/* Is all well with it? Else the type of an error, and why. */
static const char *prepare(struct jmap_request *r, const json_t *call, struct buf *why)
{
	const char *name = json_string_value(json_array_get(call, 0));
	const struct jmap_references references = { r->responses, &r->references };
	struct jmap_call *c = &r->call;
	const char *fault;

	c->method = json_c_string(json_array_get(call, 0)) == NULL
			    ? NULL
			    : jmap_method_find(r->session, name);
	if (c->method == NULL || (c->method->needs & ~r->using) != 0) {
		buf_printf(why,
			   "Method '%.100s' is unknown, or its capability is not listed in 'using'",
			   name);
		return "unknownMethod";
	}
	fault = jmap_references_resolve(json_array_get(call, 1), &references, r->arguments, why);
	if (fault != NULL || c->method->arguments == NULL)
		return fault;
	bool has_nul = json_invalidate_nul(r->arguments);

	fault = jmap_arguments_check(c->method->arguments, r->arguments, why);
	if (fault != NULL && has_nul)
		buf_puts(why, "; strings must not contain NUL");
	return fault;
}

/* A request that is out of memory starts no further call, except for an implicit call, which
 * completes a change that has already been made. */
static void begin_call(struct jmap_request *r, const json_t *call)
{
	struct dialog *d = &r->session->http.dialog;
	struct jmap_call *c = &r->call;
	struct buf why = { 0 };
	bool is_implicit = r->is_next_implicit;

	r->is_next_implicit = false;
	if (r->next > 1) /* the first call counts as the request */
		conn_count_command(d->conn);
	arena_reset(dialog_arena(d));
	r->call_id = json_array_get(call, 2);
	r->arguments = json_object();
	*c = (struct jmap_call){ .dialog = d, .arguments = r->arguments, .result = json_object() };
	r->is_pending = true;
	const char *fault = prepare(r, call, &why);

	if (fault != NULL)
		jmap_refuse(c, fault, "%.*s", (int)why.bytes, why.at);
	else if (!is_implicit && !jmap_charge(c, 0))
		jmap_refuse_large(c);
	else if (c->method->arguments != NULL && json_object_get(c->arguments, "accountId") != NULL)
		open_account(c, "accountId", on_account);
	else
		c->method->run(c);
	buf_free(&why);
}

/* ---- all calls ---- */

static void drop_request(struct jmap_request *r)
{
	drop_call(r);
	loop_timer_free(&r->timer);
	json_decref(r->object);
	json_decref(r->responses);
	json_decref(r->created);
	r->session->request = NULL;
	free(r);
}

static json_t *response_of(struct jmap_request *r)
{
	json_t *response = json_pack("{s:O}", "methodResponses", r->responses);

	if (json_is_object(json_object_get(r->object, "createdIds")))
		(void)json_object_set(response, "createdIds", r->created);
	return response;
}

static void finish(struct jmap_request *r)
{
	struct jmap_session *s = r->session;
	jmap_request_done *done = r->done;
	bool is_heard = dialog_is_heard(&s->http.dialog);
	json_t *response = is_heard ? response_of(r) : NULL;

	dialog_lower_charge(&s->http.dialog, r->charged_bytes - r->calls_bytes);
	drop_request(r);
	if (is_heard)
		done(s, response);
	json_decref(response);
	dialog_go_on(&s->http.dialog);
}

static void next_calls(struct jmap_request *r);

static void resume(void *data)
{
	struct jmap_request *r = data;

	if (r->resumed_step == NULL)
		next_calls(r);
	else
		jmap_go_on(&r->call, r->resumed_step);
}

/* If the work that began at `began_ms` has used up its time slice, schedules `step` for a later
 * turn of the loop and returns true. */
static bool yield(struct jmap_request *r, uint64_t began_ms, jmap_step *step)
{
	struct dialog *d = &r->session->http.dialog;

	if (clock_boot_ms() - began_ms < JMAP_SLICE_MILLISECONDS || !dialog_is_heard(d))
		return false;
	if (r->timer == NULL)
		r->timer = loop_timer_new(d->loop, resume, r);
	r->resumed_step = step;
	loop_timer_start(r->timer, 1, 0);
	return true;
}

/* When the client has gone nothing more is begun. */
static void next_calls(struct jmap_request *r)
{
	const json_t *calls = json_object_get(r->object, "methodCalls");
	uint64_t began_ms = clock_boot_ms();
	bool has_yielded = false;

	r->is_running = true;
	while (!r->is_pending && !has_yielded && r->next < json_array_size(calls) &&
	       dialog_is_heard(&r->session->http.dialog)) {
		begin_call(r, json_array_get(calls, r->next++));
		has_yielded = !r->is_pending && r->next < json_array_size(calls) &&
			      yield(r, began_ms, NULL);
	}
	r->is_running = false;
	if (!r->is_pending && !has_yielded)
		finish(r);
}

void jmap_request_run(struct jmap_session *s, json_t *object, unsigned using,
		      jmap_request_done *done)
{
	struct jmap_request *r = mem_zalloc(1, sizeof(*r));
	json_t *created = json_object_get(object, "createdIds");

	assert(s->request == NULL);
	*r = (struct jmap_request){ .session = s,
				    .done = done,
				    .object = object,
				    .using = using,
				    .responses = json_array(),
				    .created = json_is_object(created) ? json_incref(created)
								       : json_object(),
				    .references = JMAP_REFERENCES_MAX_BYTES,
				    .charged_bytes = json_cost_bytes(object) };
	r->calls_bytes = r->charged_bytes - json_cost_bytes(created);
	s->request = r;
	dialog_wait(&s->http.dialog);
	share_search_if_due(jmap_of(s)->shares, &s->http.dialog);
	next_calls(r);
}

/* An op that is under way is waited for all the same. Its answer may not come here: the account may
 * have another password by then. */
void jmap_request_closed(struct jmap_session *s)
{
	if (s->request != NULL)
		dialog_go_on(&s->http.dialog);
}

void jmap_request_drop(struct jmap_session *s)
{
	if (s->request != NULL)
		drop_request(s->request);
}

/* ---- answers ---- */

/* Takes the reference. */
static void respond(struct jmap_call *c, const char *name, json_t *arguments)
{
	struct jmap_request *r = request_of(c);

	r->charged_bytes += json_string_length(r->call_id);
	(void)json_array_append_new(r->responses,
				    json_pack("[s,o,O]", name, arguments, r->call_id));
}

static void end_call(struct jmap_call *c)
{
	struct jmap_request *r = request_of(c);

	assert(r->is_pending && c->dialog->read_then == NULL && c->dialog->op_then == NULL);
	jmap_count_call(r->session, c->method, r->is_refused);
	drop_call(r);
	if (!r->is_running)
		next_calls(r);
}

static size_t charged_total(struct jmap_call *c)
{
	return request_of(c)->charged_bytes + c->charged_bytes;
}

/* Returns true if the request would fail even without the account's other requests. */
static bool is_too_large(struct jmap_call *c)
{
	/* The account's limit leaves room for a small response beside the largest blob. */
	return charged_total(c) > 16 * (size_t)MEMORY_SMALL_BYTES &&
	       charged_total(c) + c->blob_bytes > JMAP_MEMORY_MAX_BYTES;
}

bool jmap_charge(struct jmap_call *c, size_t bytes)
{
	if (c->is_out_of_memory)
		return false;
	c->charged_bytes += bytes;
	c->is_out_of_memory = is_too_large(c) || !dialog_charge(c->dialog, charged_total(c));
	return !c->is_out_of_memory;
}

void jmap_append(struct jmap_call *c, json_t *array, json_t *value)
{
	if (jmap_charge(c, json_member_cost_bytes(NULL, value)))
		(void)json_array_append_new(array, value);
	else
		json_decref(value);
}

void jmap_refuse_large(struct jmap_call *c)
{
	assert(c->is_out_of_memory);
	if (c->has_changed)
		jmap_refuse_outcome(c, TM__OUTCOME__TOO_BIG); /* serverPartialFail */
	else if (is_too_large(c))
		jmap_refuse(c, "requestTooLarge",
			    "The response would be too large; request fewer objects or properties");
	else
		jmap_refuse(c, "serverUnavailable", MEMORY_REFUSAL);
}

/* Charges the part of the result that the method has not charged. A change is reported even if
 * that charge fails. */
void jmap_answer(struct jmap_call *c)
{
	size_t bytes = c->is_out_of_memory ? 0 : json_cost_bytes(c->result);

	if (!jmap_charge(c, bytes - MIN(bytes, c->charged_bytes)) && !c->has_changed) {
		jmap_refuse_large(c);
		return;
	}
	respond(c, c->method->name, json_incref(c->result));
	end_call(c);
}

void jmap_answer_and_call(struct jmap_call *c, const char *name, json_t *arguments)
{
	struct jmap_request *r = request_of(c);

	r->using |= jmap_method_find(r->session, name)->needs;
	(void)json_array_insert_new(json_object_get(r->object, "methodCalls"), r->next,
				    json_pack("[s,o,O]", name, arguments, r->call_id));
	r->is_next_implicit = true;
	c->has_changed = true;
	jmap_answer(c);
}

/* What it says may be a part of what the client has said, which can end within a character. */
void jmap_refuse(struct jmap_call *c, const char *type, const char *why, ...)
{
	va_list args;

	va_start(args, why);
	char *text = g_strdup_vprintf(why, args), *valid = g_utf8_make_valid(text, -1);
	va_end(args);
	request_of(c)->charged_bytes += strlen(valid);
	respond(c, "error", json_pack("{s:s,s:s}", "type", type, "description", valid));
	g_free(valid);
	g_free(text);
	request_of(c)->is_refused = true;
	end_call(c);
}

void jmap_refuse_outcome(struct jmap_call *c, Tm__Outcome outcome)
{
	struct jmap_session *s = session_of(c->dialog);
	bool is_unshared = s->shared != NULL && outcome == TM__OUTCOME__NO_MAILBOX;

	if (is_unshared)
		share_lists_expire(jmap_of(s)->shares, share_key_of(c->dialog));
	if (c->has_changed)
		jmap_refuse(
			c, "serverPartialFail",
			"Only some of the changes were applied; resynchronize to find out which");
	else if (is_unshared)
		refuse_account(c, outcome, s->shared == c->shared_from);
	else if (s->shared != NULL && outcome == TM__OUTCOME__NO_PERMISSION)
		jmap_refuse(c, "accountReadOnly",
			    "You have read-only access to this shared account");
	else if (outcome == TM__OUTCOME__NO_PERMISSION)
		jmap_refuse(c, "forbidden", "Permission denied");
	else
		jmap_refuse(c, "serverUnavailable",
			    "The account is temporarily unavailable; try again later");
}

/* ---- the leader ---- */

/* Once an answer is there it ends the call, or something else is waited for. */
static void check_waits(struct dialog *d)
{
	const struct jmap_request *r = session_of(d)->request;

	assert(r == NULL || !r->is_pending || r->call.waits || d->read_then != NULL ||
	       d->op_then != NULL || d->more != NULL);
}

static void on_frame(struct dialog *d, const Tm__ReadFrame *f)
{
	struct jmap_call *c = &session_of(d)->request->call;

	if (!c->is_out_of_memory)
		c->read_then(c, f);
	else if (f->end)
		jmap_refuse_large(c);
	else
		dialog_cancel_read(d);
	check_waits(d);
}

Tm__Read *jmap_read(struct jmap_call *c, Tm__Read__WhatCase what)
{
	return account_read(session_of(c->dialog), what);
}

void jmap_send_read(struct jmap_call *c, jmap_read_then *then)
{
	if (!dialog_is_heard(c->dialog)) { /* no answer would come */
		end_call(c);
		return;
	}
	if (c->is_out_of_memory) {
		jmap_refuse_large(c);
		return;
	}
	c->read_then = then;
	dialog_send_read(c->dialog, on_frame);
}

static void on_result(struct dialog *d, const Tm__OpResult *result)
{
	struct jmap_call *c = &session_of(d)->request->call;

	c->op_then(c, result);
	check_waits(d);
}

Tm__Op *jmap_op(struct jmap_call *c, Tm__Op__WhatCase what)
{
	struct jmap_shared *shared = session_of(c->dialog)->shared;
	Tm__Op *op = dialog_op(c->dialog, what);

	if (shared != NULL) {
		op->account = (char *)(uintptr_t)shared->name;
		op->asker = &shared->asker;
	}
	return op;
}

void jmap_send_op(struct jmap_call *c, jmap_op_then *then)
{
	c->op_then = then;
	dialog_send_op(c->dialog, on_result);
}

void jmap_wait(struct jmap_call *c)
{
	c->waits = true;
}

void jmap_go_on(struct jmap_call *c, jmap_step *next)
{
	if (c->steps != NULL) {
		c->steps->next = next;
		return;
	}
	struct jmap_steps *steps = c->steps = mem_zalloc(1, sizeof(*steps));
	uint64_t began_ms = clock_boot_ms();

	for (; next != NULL && !steps->ended; next = steps->next) {
		steps->next = NULL;
		next(c);
		if (!steps->ended && steps->next != NULL &&
		    yield(request_of(c), began_ms, steps->next)) {
			jmap_wait(c);
			break;
		}
	}
	if (!steps->ended)
		c->steps = NULL;
	free(steps);
}

struct jmap_call *jmap_call_of(struct jmap_session *s)
{
	return &s->request->call;
}

struct jmap_session *jmap_session_of_call(struct jmap_call *c)
{
	return session_of(c->dialog);
}

/* ---- what was created ---- */

const char *jmap_created_id(const struct jmap_call *c, const char *name)
{
	return json_string_value(json_object_get(session_of(c->dialog)->request->created, name));
}

void jmap_set_created_id(struct jmap_call *c, const char *name, const char *id)
{
	(void)json_object_set_new(request_of(c)->created, name, json_string(id));
}
