#include "server/admin/routes/sending_routes.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/sending_report.h"
#include "server/directory/directory_ask.h"
#include "server/directory/domain_find.h"
#include "server/front/limited.h"
#include "server/sending/send_limit.h"

struct sending_call {
	struct pending *pending;
	char *domain;                /* NULL: the request is about an account */
	Tm__CountRecipients *change; /* NULL: it only reads */
	enum send_scope scope;       /* of the counter that is being read or changed */
};

static void on_sending_report(void *pending, Tm__Outcome outcome, json_t *report)
{
	if (report != NULL)
		pending_json(pending, HTTP_OK, report);
	else
		pending_failed(pending, outcome);
}

static void change_counter_of(struct sending_call *c, enum send_scope scope);

static void finish_counter_change(struct sending_call *c)
{
	struct limited *limited = front_options(c->pending->accounts->front)->limited;

	if (c->domain == NULL)
		limited_note(limited, LIMITED_ACCOUNT_RESET, c->pending->name);
	else
		limited_note(limited, LIMITED_DOMAIN_RESET, c->domain);
	sending_report_read(c->pending, c->domain, on_sending_report, c->pending);
}

/* A domain's limits and resets also apply to the counter of its aliases. */
static void on_counter_changed(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct sending_call *c = data;

	(void)a;
	if (r->outcome == TM__OUTCOME__DONE && c->scope == SEND_DOMAIN)
		change_counter_of(c, SEND_ALIASES);
	else if (r->outcome == TM__OUTCOME__DONE)
		finish_counter_change(c);
	else
		pending_failed(c->pending, r->outcome);
}

static void change_counter_of(struct sending_call *c, enum send_scope scope)
{
	struct pending *p = c->pending;
	Tm__Op *op = send_limit_ask_change(p->ask, scope, c->domain == NULL ? p->key : c->domain);

	c->scope = scope;
	c->change->domain = op->count_recipients->domain;
	op->count_recipients = c->change;
	ask_send_op(p->ask, on_counter_changed, c);
}

static void run_sending_call(struct sending_call *c)
{
	if (c->change == NULL)
		sending_report_read(c->pending, c->domain, on_sending_report, c->pending);
	else
		change_counter_of(c, c->domain == NULL ? SEND_ACCOUNT : SEND_DOMAIN);
}

static void on_existing_counter(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct sending_call *c = data;

	if (f->outcome != TM__OUTCOME__DONE) {
		pending_failed(c->pending, f->outcome);
	} else if (directory_row_of(f) != NULL) {
		run_sending_call(c);
	} else if (c->scope == SEND_ALIASES) {
		pending_error(c->pending, HTTP_NOT_FOUND, "no such domain");
	} else {
		c->scope = SEND_ALIASES;
		send_limit_ask_counter(a, c->scope, c->domain);
		ask_send_read(a, on_existing_counter, c);
	}
}

/* A domain that has not been added also has a counter, once it has sent or forwarded mail. */
static void on_sending_domain(void *data, struct ask *a, Tm__Outcome outcome,
			      const Tm__DomainRow *row)
{
	struct sending_call *c = data;

	if (outcome != TM__OUTCOME__DONE) {
		pending_failed(c->pending, outcome);
	} else if (domain_is_added(row)) {
		run_sending_call(c);
	} else {
		c->scope = SEND_DOMAIN;
		send_limit_ask_counter(a, c->scope, c->domain);
		ask_send_read(a, on_existing_counter, c);
	}
}

static void start_sending_call(struct account_routes *a, struct request *r,
			       const Tm__CountRecipients *change)
{
	const char *domain = r->domain[0] == '\0' ? NULL : r->domain;
	struct pending *p = domain == NULL ? pending_about(a, r, r->name) : pending_about_all(a, r);

	if (p == NULL)
		return;
	struct arena *arena = ask_arena(p->ask);
	struct sending_call *c = arena_zalloc(arena, sizeof(*c));

	c->pending = p;
	c->change = change == NULL ? NULL : arena_copy_message(arena, &change->base);
	if (domain == NULL) {
		run_sending_call(c);
		return;
	}
	c->domain = arena_strdup(arena, span_str(domain));
	domain_find(p->ask, c->domain, on_sending_domain, c);
}

void sending_route_get(struct account_routes *a, struct request *r)
{
	start_sending_call(a, r, NULL);
}

void sending_route_put(struct account_routes *a, struct request *r)
{
	Tm__CountRecipients change = TM__COUNT_RECIPIENTS__INIT;
	json_t *j = request_body(r);
	size_t keys = json_object_size(j);

	change.set_hour_max =
		admin_json_limit(json_object_get(j, "hour"), SEND_LIMIT_DEFAULT, &change.hour_max);
	change.set_day_max =
		admin_json_limit(json_object_get(j, "day"), SEND_LIMIT_DEFAULT, &change.day_max);
	json_decref(j);
	if (keys > 0 && keys == (size_t)change.set_hour_max + (size_t)change.set_day_max)
		start_sending_call(a, r, &change);
	else
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"hour\":N,\"day\":N} or one of these "
			      "keys, with N above 0; null means no limit, and \"default\" uses the "
			      "configured limit");
}

void sending_route_reset(struct account_routes *a, struct request *r)
{
	Tm__CountRecipients change = TM__COUNT_RECIPIENTS__INIT;

	change.reset = true;
	start_sending_call(a, r, &change);
}
