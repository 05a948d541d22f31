#include "server/sending/send_limit.h"

#include "server/config/config.h"
#include "server/directory/directory_ask.h"
#include "server/directory/domain_find.h"
#include "server/front/account_entry.h"
#include "server/front/limited.h"
#include "storage/base/alias_counters.h"
#include "storage/base/clock.h"
#include "storage/base/entry_name.h"
#include "storage/base/logfmt.h"
#include "storage/base/metrics.h"

#include <glib.h>
#include <inttypes.h>
#include <string.h>
#include <xxhash.h>

/* In the arena of its ask, which it holds. */
struct send_limit {
	struct front *front;
	struct ask *ask;
	struct send_request request;
	const char *domain;    /* NULL: the account's name has none */
	uint64_t alias;        /* the hash of its name; 0: the request is for an account */
	enum send_scope scope; /* of the current question */
	enum send_verdict verdict;
	bool must_refund; /* the account, if the domain refuses */
	struct loop_timer *deadline;
	struct loop_deferred start;
	send_limit_then *then; /* NULL: the caller has its answer, or has left */
	void *data;
};

struct send_limits send_limit_defaults(const struct config *c, enum send_scope scope)
{
	if (scope == SEND_ACCOUNT)
		return (struct send_limits){ { c->sending.hour_max, c->sending.day_max } };
	return (struct send_limits){ { c->sending.domain_hour_max, c->sending.domain_day_max } };
}

/* ---- metrics ---- */

static struct counter *verdict_metric(struct metrics *m, enum send_verdict verdict)
{
	if (verdict == SEND_ALLOWED)
		return NULL;
	if (verdict == SEND_UNCOUNTED)
		return metrics_counter(m, "tidemark_sending_unchecked_total", NULL,
				       "Checks of the sending limits that let mail pass because a "
				       "counter was unavailable.");
	const char *labels =
		verdict == SEND_ACCOUNT_LIMITED ? "limit=\"account\"" : "limit=\"domain\"";

	return metrics_counter(
		m, "tidemark_sending_limited_total", labels,
		"Attempts to send by SMTP or JMAP that were deferred, by the `limit` "
		"that they exceeded: account or domain.");
}

void send_limit_register_metrics(struct metrics *m)
{
	for (enum send_verdict v = SEND_UNCOUNTED; v <= SEND_DOMAIN_LIMITED; v++)
		(void)verdict_metric(m, v);
}

void send_limit_count(struct front *f, const char *name, enum send_verdict verdict)
{
	counter_add(verdict_metric(front_options(f)->metrics, verdict), 1);
	if (verdict == SEND_ACCOUNT_LIMITED)
		limited_note(front_options(f)->limited, LIMITED_ACCOUNT, name);
}

/* ---- questions ---- */

static char *counter_name(struct ask *a, enum send_scope scope, const char *domain)
{
	char *name = g_strconcat(domain, scope == SEND_ALIASES ? SEND_COUNTER_ALIASES : "", NULL);
	char *copy = arena_strdup(ask_arena(a), span_str(name));

	g_free(name);
	return copy;
}

Tm__Op *send_limit_ask_change(struct ask *a, enum send_scope scope, const char *owner)
{
	Tm__Op *op = ask_op(a, scope != SEND_ACCOUNT ? domain_home(ask_arena(a), owner) : owner,
			    TM__OP__WHAT_COUNT_RECIPIENTS);

	if (scope != SEND_ACCOUNT)
		op->count_recipients->domain = counter_name(a, scope, owner);
	ask_needs(a, FEATURE_SEND_LIMITS);
	return op;
}

void send_limit_ask_counter(struct ask *a, enum send_scope scope, const char *owner)
{
	static char submitted[] = ENTRY_SUBMITTED, forwarded[] = ENTRY_SIEVE_SENT;
	static char *entries[] = { submitted, forwarded };

	if (scope != SEND_ACCOUNT) {
		directory_ask_row(a, domain_home(ask_arena(a), owner),
				  domain_counter_key(ask_arena(a), counter_name(a, scope, owner)));
		return;
	}
	Tm__ReadMetadata *what = ask_read(a, owner, TM__READ__WHAT_METADATA)->metadata;

	what->entries = entries;
	what->n_entries = G_N_ELEMENTS(entries);
	ask_needs(a, FEATURE_METADATA);
}

static void parse_counters(const Tm__ReadFrame *f, struct alias_counters *ret)
{
	const Tm__DirectoryRow *row = directory_row_of(f);
	struct span text = { 0 };

	if (row != NULL)
		text = span_of(row->send_counter.data, row->send_counter.len);
	else if (f->metadata != NULL)
		text = account_entry(f->metadata, ENTRY_SUBMITTED);
	alias_counters_parse(text, (int64_t)clock_real_seconds(), ret);
}

struct send_counter send_limit_counter_of(const Tm__ReadFrame *f)
{
	struct alias_counters c;

	parse_counters(f, &c);
	return c.total;
}

void send_limit_refund_domain(struct front *f, const char *name, uint32_t recipients)
{
	struct ask *a = ask_new(front_loop(f));
	const char *domain = domain_of_address(ask_arena(a), name);

	if (domain == NULL) {
		ask_drop(&a);
		return;
	}
	send_limit_ask_change(a, SEND_DOMAIN, domain)->count_recipients->refund = recipients;
	ask_send_op(a, NULL, NULL);
}

/* ---- a request ---- */

static const char *counter_owner(const struct send_limit *l)
{
	return l->scope == SEND_ACCOUNT ? l->request.key : l->domain;
}

static Tm__CountRecipients *prepare_change(struct send_limit *l)
{
	Tm__Op *op = send_limit_ask_change(l->ask, l->scope, counter_owner(l));

	op->account_id = l->scope == SEND_ACCOUNT ? l->request.id.v : 0;
	return op->count_recipients;
}

static void report_verdict(struct send_limit *l)
{
	send_limit_then *then = l->then;

	l->then = NULL;
	loop_timer_free(&l->deadline);
	if (then == NULL)
		return;
	send_limit_count(l->front, l->request.name, l->verdict);
	then(l->data, l->verdict);
}

static void end_request(struct send_limit *l)
{
	report_verdict(l);
	ask_release(l->ask);
}

static void on_counter_late(void *data)
{
	struct send_limit *l = data;

	if (l->verdict == SEND_ALLOWED) {
		l->verdict = SEND_UNCOUNTED;
		l->must_refund = false;
	}
	report_verdict(l);
}

static void on_refusal_written(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct send_limit *l = data;

	(void)r;
	if (!l->must_refund) {
		end_request(l);
		return;
	}
	l->must_refund = false;
	l->scope = SEND_ACCOUNT;
	prepare_change(l)->refund = l->request.recipients;
	ask_send_op(a, on_refusal_written, l);
}

static void refuse_request(struct send_limit *l, bool must_record)
{
	l->verdict = l->scope == SEND_ACCOUNT ? SEND_ACCOUNT_LIMITED : SEND_DOMAIN_LIMITED;
	if (l->scope == SEND_ALIASES)
		limited_note(front_options(l->front)->limited, LIMITED_ALIAS, l->request.name);
	else if (l->scope == SEND_DOMAIN)
		limited_note(front_options(l->front)->limited, LIMITED_DOMAIN, l->domain);
	if (!must_record) {
		end_request(l);
		return;
	}
	log_warn("sending limit reached",
		 LOG_STR(l->scope == SEND_ALIASES ? "alias" : "account", l->request.name),
		 LOG_STR("limit", l->scope == SEND_ACCOUNT ? "account" : "domain"));
	prepare_change(l)->refuse = true;
	ask_send_op(l->ask, on_refusal_written, l);
}

static void consult_counter(struct send_limit *l);

static void pass_counter(struct send_limit *l, Tm__Outcome outcome)
{
	if (outcome != TM__OUTCOME__DONE)
		l->verdict = SEND_UNCOUNTED;
	if (l->scope != SEND_ACCOUNT) {
		end_request(l);
		return;
	}
	l->must_refund = l->request.action == SEND_TAKE && l->verdict == SEND_ALLOWED;
	l->scope = SEND_DOMAIN;
	consult_counter(l);
}

static void take_recipients(struct send_limit *l);

static void on_counter_read(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct send_limit *l = data;
	struct alias_counters c;
	struct send_limits defaults = send_limit_defaults(front_config(l->front), l->scope);

	(void)a;
	if (f->outcome != TM__OUTCOME__DONE) {
		pass_counter(l, f->outcome);
		return;
	}
	parse_counters(f, &c);
	alias_counters_add(&c, l->alias, l->request.uncounted.own);
	send_counter_add(&c.total, l->request.uncounted.others);
	if (!alias_counters_allow(&c, l->alias, l->request.recipients, defaults))
		refuse_request(l, send_counter_refuse(&c.total));
	else if (l->request.action == SEND_TAKE_ALIASES)
		take_recipients(l);
	else
		pass_counter(l, f->outcome);
}

static void on_counter_taken(void *data, struct ask *a, const Tm__OpResult *r)
{
	(void)a;
	if (r->outcome == TM__OUTCOME__TOO_MANY)
		refuse_request(data, true);
	else
		pass_counter(data, r->outcome);
}

static void take_recipients(struct send_limit *l)
{
	struct send_limits defaults = send_limit_defaults(front_config(l->front), l->scope);
	Tm__CountRecipients *op = prepare_change(l);

	if (router_knows(front_router(l->front), FEATURE_ALIAS_FIELD)) {
		op->alias = l->alias;
	} else if (l->scope == SEND_ALIASES) {
		char *name = g_strdup_printf("%s" ALIAS_COUNTERS_SEPARATOR "%" PRIx64, op->domain,
					     l->alias);

		op->domain = arena_strdup(ask_arena(l->ask), span_str(name));
		g_free(name);
	}
	op->take = l->request.recipients;
	op->hour_max = defaults.max[SEND_HOUR];
	op->day_max = defaults.max[SEND_DAY];
	ask_send_op(l->ask, on_counter_taken, l);
}

/* The aliases' counter is read first, so that a stranger's flood causes no write per refusal. */
static void consult_counter(struct send_limit *l)
{
	const struct config *c = front_config(l->front);

	if (counter_owner(l) == NULL ||
	    !router_knows(front_router(l->front), FEATURE_SEND_LIMITS)) {
		end_request(l);
	} else if (l->request.action == SEND_CHECK || l->scope == SEND_ALIASES) {
		send_limit_ask_counter(l->ask, l->scope, counter_owner(l));
		ask_within(l->ask, (uint32_t)c->sending.counter_timeout_ms);
		ask_send_read(l->ask, on_counter_read, l);
	} else {
		take_recipients(l);
	}
}

static void on_request_started(struct loop_deferred *d)
{
	consult_counter((struct send_limit *)((char *)d - offsetof(struct send_limit, start)));
}

struct send_limit *send_limit_start(struct front *f, const struct send_request *r,
				    send_limit_then *then, void *data)
{
	struct ask *a = ask_new(front_loop(f));
	struct send_limit *l = arena_alloc(ask_arena(a), sizeof(*l));

	*l = (struct send_limit){ .front = f, .ask = a, .request = *r, .then = then, .data = data };
	l->request.key = arena_strdup(ask_arena(a), span_str(r->key));
	l->request.name = arena_strdup(ask_arena(a), span_str(r->name));
	l->domain = domain_of_address(ask_arena(a), r->name);
	l->scope = r->action == SEND_TAKE_DOMAIN ? SEND_DOMAIN : SEND_ACCOUNT;
	if (r->action == SEND_TAKE_ALIASES || r->action == SEND_CHECK_ALIASES) {
		l->scope = SEND_ALIASES;
		l->alias = XXH64(r->name, strlen(r->name), 0);
	}
	l->deadline = loop_timer_new(front_loop(f), on_counter_late, l);
	loop_timer_start(l->deadline, front_config(f)->sending.counter_timeout_ms, 0);
	ask_for_command(a, front_command(f));
	ask_hold(a);
	loop_defer(front_loop(f), &l->start, on_request_started);
	return l;
}

void send_limit_drop(struct send_limit **l)
{
	if (*l != NULL)
		(*l)->then = NULL;
	*l = NULL;
}
