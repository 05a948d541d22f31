#include "server/admin/routes/domain_change.h"

#include "server/admin/reports/domain_json.h"
#include "server/directory/account_scan.h"
#include "server/directory/domain_find.h"
#include "server/directory/domain_work.h"
#include "server/keys/dkim.h"
#include "storage/base/logfmt.h"
#include "storage/base/quota.h"

#include <inttypes.h>

enum { WORK_PATIENCE_MILLISECONDS = 3000 };

/* In the arena of the pending request, whose own ask is never sent. */
struct domain_change {
	struct pending *pending;
	Tm__ChangeDomain *op;
	const Tm__DomainRow *row; /* after the op */
	Tm__DomainTotals adopted; /* of the accounts that a new domain would adopt */
};

static void end_change(struct domain_change *c)
{
	struct ask *a = c->pending->ask;

	ask_drop(&a);
}

/* Takes over `why`. */
static void refuse_change(struct domain_change *c, int status, char *why)
{
	pending_error(c->pending, status, why);
	g_free(why);
	end_change(c);
}

static void fail_change(struct domain_change *c, Tm__Outcome outcome)
{
	pending_failed(c->pending, outcome);
	end_change(c);
}

/* ---- the op ---- */

/* While a request exists, the server has not stopped the threads for keys. */
static void answer_added(struct request *r, void *data)
{
	const struct domain_change *c = data;

	if (!c->row->restoring)
		dkim_prepare(r->options->keys, c->row->name);
	request_json(r, HTTP_CREATED, domain_json(c->row));
}

static void on_worked(void *data, const Tm__DomainRow *row)
{
	struct domain_change *c = data;
	int status = c->op->action == TM__CHANGE_DOMAIN__ACTION__DELETE ? HTTP_ACCEPTED : HTTP_OK;

	if (row != NULL)
		c->row = row;
	if (c->op->action == TM__CHANGE_DOMAIN__ACTION__ADD)
		pending_resume(c->pending, answer_added, c);
	else
		pending_json(c->pending, status, domain_json(c->row));
	end_change(c);
}

static void on_changed(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct domain_change *c = data;

	if (r->outcome == TM__OUTCOME__NO_ACCOUNT) {
		refuse_change(c, HTTP_NOT_FOUND, g_strdup("no such domain"));
	} else if (r->outcome == TM__OUTCOME__NAME_EXISTS) {
		refuse_change(c, HTTP_CONFLICT, g_strdup("the domain already exists"));
	} else if (r->outcome != TM__OUTCOME__DONE) {
		pending_op_failed(c->pending, r);
		end_change(c);
	} else {
		c->row = arena_copy_message(ask_arena(c->pending->ask), &r->domain->domain->base);
		log_info(c->op->action == TM__CHANGE_DOMAIN__ACTION__ADD ? "domain added"
									 : "domain changed",
			 LOG_STR("domain", c->row->name),
			 LOG_STR("state", domain_state_name(c->row)));
		domain_work_start(front_of(ask_loop(a)), c->row->name, WORK_PATIENCE_MILLISECONDS,
				  on_worked, c);
	}
}

static void send_change(struct domain_change *c)
{
	struct ask *a = pending_new_ask(c->pending);
	Tm__Op *op = ask_op(a, domain_home(ask_arena(a), c->op->name), TM__OP__WHAT_CHANGE_DOMAIN);

	op->change_domain = arena_copy_message(ask_arena(a), &c->op->base);
	ask_needs(a, c->op->restored != NULL ? FEATURE_RESTORE_SETTINGS : FEATURE_DOMAINS);
	ask_send_op(a, on_changed, c);
}

/* ---- do the existing accounts fit the limits of a new domain? ---- */

static void count_account(void *data, const Tm__ListedAccount *account)
{
	struct domain_change *c = data;
	uint64_t quota = quota_of_limit(account->own_storage);

	if (quota > QUOTA_MAX)
		quota = domain_limit(c->op->limits->default_quota);
	c->adopted.accounts++;
	if (quota > QUOTA_MAX)
		c->adopted.unbounded++;
	else
		c->adopted.allocated = MIN(c->adopted.allocated + quota, QUOTA_MAX + 1);
}

static void on_counted(void *data, bool is_complete)
{
	struct domain_change *c = data;
	const Tm__DomainTotals *t = &c->adopted;
	uint64_t total = domain_limit(c->op->limits->storage);

	if (!is_complete)
		fail_change(c, TM__OUTCOME__UNAVAILABLE);
	else if (t->accounts > domain_limit(c->op->limits->accounts))
		refuse_change(c, HTTP_CONFLICT,
			      g_strdup_printf("the domain already has %" PRIu64 " accounts",
					      t->accounts));
	else if (total != QUOTA_NONE && t->unbounded > 0)
		refuse_change(c, HTTP_CONFLICT,
			      g_strdup_printf("%" PRIu64
					      " accounts have no storage quota: set theirs, "
					      "or a default quota for the domain",
					      t->unbounded));
	else if (t->allocated > total)
		refuse_change(c, HTTP_CONFLICT,
			      g_strdup_printf("the quotas of the accounts add up to %" PRIu64
					      " bytes",
					      t->allocated));
	else
		send_change(c);
}

static void on_existing(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row)
{
	struct domain_change *c = data;
	Tm__ListAccounts filter = TM__LIST_ACCOUNTS__INIT;

	if (outcome != TM__OUTCOME__DONE) {
		fail_change(c, outcome);
	} else if (domain_is_added(row)) {
		send_change(c); /* its leader refuses it */
	} else {
		account_filter_set_domain(&filter, ask_arena(a), c->op->name);
		account_scan(&(struct account_scan_options){
			.loop = ask_loop(a),
			.partitions = c->pending->accounts->partitions,
			.filter = &filter,
			.each = count_account,
			.done = on_counted,
			.data = c });
	}
}

static void check_limits(struct domain_change *c)
{
	const Tm__DomainLimits *limits = c->op->limits;

	if (c->op->action == TM__CHANGE_DOMAIN__ACTION__ADD &&
	    (domain_limit(limits->accounts) != QUOTA_NONE ||
	     domain_limit(limits->storage) != QUOTA_NONE))
		domain_find(pending_new_ask(c->pending), c->op->name, on_existing, c);
	else
		send_change(c);
}

/* ---- the target of an alias domain ---- */

/* A loop of alias domains would need a last step whose target is an alias already. */
static void on_target(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row)
{
	struct domain_change *c = data;

	(void)a;
	if (outcome != TM__OUTCOME__DONE)
		fail_change(c, outcome);
	else if (!domain_is_added(row) || row->state == TM__DOMAIN_STATE__DOMAIN_DELETING)
		refuse_change(
			c, HTTP_CONFLICT,
			g_strdup_printf("%s has not been added as a domain", c->op->alias_of));
	else if (row->alias_of[0] != '\0')
		refuse_change(
			c, HTTP_CONFLICT,
			g_strdup_printf("%s is itself an alias of %s", row->name, row->alias_of));
	else
		check_limits(c);
}

void domain_change_start(struct pending *p, const Tm__ChangeDomain *op)
{
	struct domain_change *c = arena_zalloc(ask_arena(p->ask), sizeof(*c));

	c->pending = p;
	c->op = arena_copy_message(ask_arena(p->ask), &op->base);
	if (op->alias_of[0] != '\0')
		domain_find(pending_new_ask(p), op->alias_of, on_target, c);
	else
		check_limits(c);
}
