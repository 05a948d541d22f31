#include "server/admin/routes/vacation_routes.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/restrictions.h"
#include "server/admin/routes/forwarding_routes.h"
#include "server/front/account_entry.h"
#include "server/jmap/send/vacation.h"
#include "storage/base/pause.h"

enum { VACATION_TRIES_MAX = 5 };

/* In the arena of the pending request. */
struct vacation_request {
	struct pending *pending;
	bool is_available, cannot_send;
	json_t *changes; /* NULL for GET */
	struct objects objects;
	unsigned tries;
};

static void release_vacation(struct vacation_request *q)
{
	json_decref(q->changes);
	objects_free(&q->objects);
}

static void answer_vacation(struct vacation_request *q, Tm__Outcome outcome)
{
	json_t *j = outcome == TM__OUTCOME__DONE ? json_deep_copy(vacation_of(&q->objects)) : NULL;

	release_vacation(q);
	if (j != NULL) {
		(void)json_object_del(j, "id");
		(void)json_object_set_new(j, "available", json_boolean(q->is_available));
		pending_json(q->pending, HTTP_OK, j);
	} else if (outcome == TM__OUTCOME__OVER_QUOTA || outcome == TM__OUTCOME__TOO_BIG ||
		   outcome == TM__OUTCOME__TOO_MANY_ENTRIES) {
		pending_error(q->pending, HTTP_CONFLICT, "the account has no space for this text");
	} else {
		pending_failed(q->pending, outcome);
	}
}

static void read_vacation(struct vacation_request *q);

static void on_vacation_written(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct vacation_request *q = data;

	(void)a;
	if (r->outcome == TM__OUTCOME__CHANGED && ++q->tries < VACATION_TRIES_MAX)
		read_vacation(q);
	else
		answer_vacation(q, r->outcome);
}

static void on_vacation_read(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct vacation_request *q = data;
	struct pending *p = q->pending;
	Tm__SetMetadata set = TM__SET_METADATA__INIT;

	if (f->outcome != TM__OUTCOME__DONE || f->metadata == NULL) {
		answer_vacation(q, f->outcome == TM__OUTCOME__DONE ? TM__OUTCOME__UNAVAILABLE
								   : f->outcome);
		return;
	}
	objects_take(&q->objects, &vacation_type, f->metadata, NULL);
	if (q->changes == NULL) {
		answer_vacation(q, TM__OUTCOME__DONE);
		return;
	}
	json_t *error =
		vacation_change(&q->objects, q->changes, q->cannot_send, ask_arena(a), &set);

	if (error != NULL) {
		bool is_forbidden = strcmp(admin_json_text(error, "type"), "forbidden") == 0;

		release_vacation(q);
		pending_error(p, is_forbidden ? HTTP_FORBIDDEN : HTTP_BAD_REQUEST,
			      admin_json_text(error, "description"));
		json_decref(error);
		return;
	}
	Tm__Op *op = ask_op(a, p->key, TM__OP__WHAT_SET_METADATA);

	*op->set_metadata = set;
	op->asker = p->self;
	account_entry_by_server(p->accounts->front, op);
	op->account_id = p->self != NULL ? p->self->account : 0;
	ask_send_op(a, on_vacation_written, q);
}

static void read_vacation(struct vacation_request *q)
{
	struct pending *p = q->pending;
	Tm__Read *read = ask_read(p->ask, p->key, TM__READ__WHAT_METADATA);

	read->asker = p->self;
	objects_ask(ask_arena(p->ask), read->metadata, &vacation_type, true);
	ask_needs(p->ask, FEATURE_EMAILS);
	ask_send_read(p->ask, on_vacation_read, q);
}

/* Any change ends a pause (PA2). */
static void on_vacation_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct vacation_request *q = data;

	(void)a;
	if (f->outcome != TM__OUTCOME__DONE || f->account == NULL) {
		release_vacation(q);
		pending_failed(q->pending, f->outcome);
	} else if ((f->account->paused & PAUSE_VACATION) != 0 &&
		   restrictions_has_operator_block(f->account)) {
		release_vacation(q);
		pending_error(q->pending, HTTP_FORBIDDEN,
			      "the operator has blocked this account, so its reply stays paused");
	} else {
		read_vacation(q);
	}
}

/* Steals `changes`, which is NULL if the reply is only read. */
static void start_vacation(struct account_routes *a, struct request *r, json_t *changes)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p == NULL) {
		json_decref(changes);
		return;
	}
	struct vacation_request *q = arena_alloc(ask_arena(p->ask), sizeof(*q));

	*q = (struct vacation_request){ .pending = p,
					.is_available = forwarding_obstacle(a) == NULL,
					.cannot_send = r->cannot_send,
					.changes = changes };
	if (changes == NULL || p->right != ADMIN_DOMAIN) {
		read_vacation(q);
		return;
	}
	(void)ask_read(p->ask, p->key, TM__READ__WHAT_ACCOUNT_ROW);
	ask_send_read(p->ask, on_vacation_account, q);
}

void vacation_route_get(struct account_routes *a, struct request *r)
{
	start_vacation(a, r, NULL);
}

void vacation_route_put(struct account_routes *a, struct request *r)
{
	json_t *changes = request_body(r);

	(void)json_object_del(changes, "available");
	if (json_object_size(changes) > 0) {
		start_vacation(a, r, changes);
		return;
	}
	request_error(r, HTTP_BAD_REQUEST,
		      "invalid request body: send some of isEnabled, fromDate, toDate, subject, "
		      "textBody and htmlBody");
	json_decref(changes);
}
