#include "server/admin/reports/sending_report.h"

#include "server/admin/reports/admin_json.h"
#include "server/config/config.h"
#include "server/directory/domain_find.h"
#include "server/front/account_entry.h"
#include "server/sending/send_limit.h"
#include "storage/base/entry_name.h"
#include "storage/base/time_units.h"

struct sending_report {
	struct pending *pending;
	const char *domain; /* NULL: the report is about an account */
	json_t *json;       /* NULL until a counter has been read */
	sending_report_then *then;
	void *data;
};

static json_t *period_json(const struct send_counter *c, enum send_period p,
			   struct send_limits defaults)
{
	return json_pack("{s:I, s:o, s:b}", "used", (json_int_t)send_counter_used(c, p), "limit",
			 admin_json_or_null((json_int_t)send_counter_limit(c, p, defaults)), "own",
			 c->own[p] != SEND_LIMIT_DEFAULT);
}

static void add_counter(struct sending_report *r, const char *key, const struct send_counter *c,
			struct send_limits defaults)
{
	const struct front *f = r->pending->accounts->front;
	bool is_recent = c->now - c->refused < DAY_SECONDS;

	if (r->json == NULL)
		r->json = json_pack("{s:b}", "smtp",
				    front_config(f)->sending.limits_smtp &&
					    router_knows(front_router(f), FEATURE_SEND_LIMITS));
	(void)json_object_set_new(r->json, key,
				  json_pack("{s:o, s:o, s:b, s:o}", "hour",
					    period_json(c, SEND_HOUR, defaults), "day",
					    period_json(c, SEND_DAY, defaults), "reached",
					    !send_counter_allows(c, 1, defaults), "last_refused",
					    admin_json_or_null(is_recent ? c->refused : 0)));
}

static void add_domain_counter(struct sending_report *r, const char *key, const Tm__ReadFrame *f)
{
	const struct config *c = front_config(r->pending->accounts->front);
	const struct send_counter counter = send_limit_counter_of(f);

	if (f->outcome == TM__OUTCOME__DONE)
		add_counter(r, key, &counter, send_limit_defaults(c, SEND_DOMAIN));
}

static void on_alias_counter(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct sending_report *r = data;

	(void)a;
	add_domain_counter(r, "aliases", f);
	r->then(r->data, TM__OUTCOME__DONE, r->json);
}

static void on_domain_counter(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct sending_report *r = data;

	add_domain_counter(r, "domain", f);
	if (r->domain != NULL && r->json != NULL) {
		send_limit_ask_counter(a, SEND_ALIASES, r->domain);
		ask_send_read(a, on_alias_counter, r);
		return;
	}
	r->then(r->data, r->json != NULL ? TM__OUTCOME__DONE : f->outcome, r->json);
}

static void on_account_counters(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct sending_report *r = data;
	const struct pending *p = r->pending;

	if (f->outcome != TM__OUTCOME__DONE || f->metadata == NULL) {
		r->then(r->data, f->outcome, NULL);
		return;
	}
	const struct config *c = front_config(p->accounts->front);
	const char *domain = domain_of_address(ask_arena(a), p->name);
	struct send_counter counter = send_limit_counter_of(f);

	add_counter(r, "account", &counter, send_limit_defaults(c, SEND_ACCOUNT));
	send_counter_parse(account_entry(f->metadata, ENTRY_SIEVE_SENT), counter.now, &counter);
	add_counter(r, "forwards", &counter,
		    (struct send_limits){ { c->sieve.hour_max, c->sieve.day_max } });
	if (domain == NULL || p->right == ADMIN_SELF) {
		r->then(r->data, TM__OUTCOME__DONE, r->json);
		return;
	}
	send_limit_ask_counter(a, SEND_DOMAIN, domain);
	ask_within(a, (uint32_t)c->sending.counter_timeout_ms);
	ask_send_read(a, on_domain_counter, r);
}

void sending_report_read(struct pending *p, const char *domain, sending_report_then *then,
			 void *data)
{
	struct sending_report *r = arena_alloc(ask_arena(p->ask), sizeof(*r));

	*r = (struct sending_report){ .pending = p, .then = then, .data = data };
	if (domain == NULL) {
		send_limit_ask_counter(p->ask, SEND_ACCOUNT, p->key);
		ask_send_read(p->ask, on_account_counters, r);
	} else {
		r->domain = arena_strdup(ask_arena(p->ask), span_str(domain));
		send_limit_ask_counter(p->ask, SEND_DOMAIN, domain);
		ask_send_read(p->ask, on_domain_counter, r);
	}
}
