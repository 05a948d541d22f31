/* evaluate_domain.c: the ops that change a domain and its members. A domain and its members are in
 * one partition, so its leader alone decides whether a limit is reached.
 *
 *   DM1  The totals of a domain are the sum of member_totals() over its member rows. One log entry
 *        changes both.
 *   DM2  A member has at most one change in progress. Its ticket is replaced only after the op with
 *        that ticket was withdrawn, so no op takes effect after its reservation has ended.
 *   DM3  A reservation never raises a total above its limit. A confirmation records a fact, and is
 *        never refused. */
#include "storage/base/clock.h"
#include "storage/change/directory.h"
#include "storage/change/domain_rows.h"
#include "storage/change/evaluate_directory.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/evaluate_restore.h"
#include "storage/change/evaluate_sending.h"

#include <assert.h>
#include <inttypes.h>
#include <stdckdint.h>
#include <string.h>

enum {
	/* A change that takes longer is considered abandoned when the next one arrives. */
	MEMBER_PATIENCE_SECONDS = 2,
	/* An op records and returns a domain row, whose catch-all came in an admin request. */
	DOMAIN_OP_MAX_BYTES = 2 * ADMIN_BODY_MAX_BYTES + 8 * 1024,
};

__attribute__((format(printf, 2, 3))) static enum evaluated refuse_op(struct evaluation *e,
								      const char *format, ...)
{
	char text[200];
	va_list args;

	va_start(args, format);
	(void)g_vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	return evaluated(e, TM__OUTCOME__DOMAIN_REFUSES, text);
}

/* Returns false if the op has been answered or has to wait, as *rc tells. */
static bool can_evaluate(struct evaluation *e, const char *domain, const char *address,
			 enum evaluated *rc)
{
	if (!eval_knows(e, FEATURE_DOMAINS) || strlen(domain) > ACCOUNT_NAME_MAX_BYTES ||
	    strlen(address) > ACCOUNT_NAME_MAX_BYTES) {
		*rc = evaluated(e, TM__OUTCOME__CANNOT, NULL);
		return false;
	}
	*rc = NEXT_BATCH;
	return batch_room(e->batch) >= DOMAIN_OP_MAX_BYTES;
}

static Tm__DomainRow *find_domain(struct evaluation *e, const char *name)
{
	Tm__DirectoryRow *row = eval_directory_row(e, domain_key(e->arena, name));

	return row == NULL ? NULL : row->domain;
}

static Tm__MemberRow *find_member(struct evaluation *e, const char *domain, const char *address)
{
	Tm__DirectoryRow *row = eval_directory_row(e, member_key(e->arena, domain, address));

	return row == NULL ? NULL : row->member;
}

static enum evaluated put_domain(struct evaluation *e, Tm__DomainRow *d, Tm__MemberRow *member)
{
	Tm__DirectoryRow row = TM__DIRECTORY_ROW__INIT;

	row.domain = d;
	eval_directory_put(e, domain_key(e->arena, d->name), &row);
	return eval_domain_result(e, TM__OUTCOME__DONE, d, member);
}

/* Returns a * b + c, or UINT64_MAX if that overflows. */
static uint64_t multiply_add(uint64_t a, uint64_t b, uint64_t c)
{
	uint64_t sum;

	return ckd_mul(&sum, a, b) || ckd_add(&sum, sum, c) ? UINT64_MAX : sum;
}

/* Returns the storage that is spoken for. Accounts without a quota are about to get the default. */
static uint64_t committed_storage(const Tm__DomainRow *d, const Tm__DomainTotals *t)
{
	uint64_t quota = domain_limit(d->limits->default_quota);

	return multiply_add(t->unbounded, quota == QUOTA_NONE ? 0 : quota, t->allocated);
}

/* ---- domains ---- */

static Tm__DomainRow *new_domain(struct evaluation *e, const char *name,
				 const Tm__DomainRow *former)
{
	Tm__DomainRow *d = arena_alloc(e->arena, sizeof(*d));

	tm__domain_row__init(d);
	d->name = eval_strdup(e, name);
	d->limits = arena_alloc(e->arena, sizeof(*d->limits));
	d->totals = arena_alloc(e->arena, sizeof(*d->totals));
	tm__domain_limits__init(d->limits);
	tm__domain_totals__init(d->totals);
	if (former != NULL) {
		d->number = former->number;
		d->deleted = former->deleted;
		d->revision = d->applied = former->revision;
	}
	return d;
}

static void set_limit(Tm__QuotaLimit **limit, Tm__QuotaLimit *given)
{
	if (given != NULL)
		*limit = given->none ? NULL : given;
}

static enum evaluated set_domain(struct evaluation *e, Tm__DomainRow *d, const Tm__ChangeDomain *op)
{
	static const Tm__DomainLimits unchanged = TM__DOMAIN_LIMITS__INIT;
	const Tm__DomainLimits *given = op->limits == NULL ? &unchanged : op->limits;
	const Tm__DomainTotals *t = d->totals;
	/* A domain can exceed a limit, and a control panel sends unchanged limits again. */
	uint64_t fewest_accounts = MIN(t->accounts, domain_limit(d->limits->accounts));
	uint64_t fewest_aliases = MIN(t->aliases, domain_limit(d->limits->aliases));

	set_limit(&d->limits->accounts, given->accounts);
	set_limit(&d->limits->aliases, given->aliases);
	set_limit(&d->limits->storage, given->storage);
	set_limit(&d->limits->default_quota, given->default_quota);
	if (op->set_catch_all) {
		d->n_catch_all = op->n_catch_all;
		d->catch_all = op->catch_all;
	}
	if (op->set_alias_of)
		d->alias_of = op->alias_of;
	uint64_t total = domain_limit(d->limits->storage);
	uint64_t quota = domain_limit(d->limits->default_quota);

	if (fewest_accounts > domain_limit(given->accounts))
		return refuse_op(e, "The domain already has %" PRIu64 " accounts", t->accounts);
	if (fewest_aliases > domain_limit(given->aliases))
		return refuse_op(e, "The domain already has %" PRIu64 " aliases", t->aliases);
	if (total == QUOTA_NONE || (given->storage == NULL && given->default_quota == NULL))
		return put_domain(e, d, NULL);
	if (quota != QUOTA_NONE && quota > total)
		return refuse_op(e, "The default quota exceeds the total storage");
	if (t->unbounded > 0 && quota == QUOTA_NONE)
		return refuse_op(e,
				 "%" PRIu64 " accounts have no storage quota: set theirs, or a "
				 "default quota for the domain",
				 t->unbounded);
	if (committed_storage(d, t) > total)
		return refuse_op(e, "The quotas of the accounts add up to %" PRIu64 " bytes",
				 committed_storage(d, t));
	d->revision += t->unbounded > 0;
	return put_domain(e, d, NULL);
}

static enum evaluated add_domain(struct evaluation *e, const Tm__DomainRow *former,
				 const Tm__ChangeDomain *op)
{
	if (domain_is_added(former))
		return evaluated(e, TM__OUTCOME__NAME_EXISTS, NULL);
	Tm__DomainRow *d = new_domain(e, op->name, former);

	d->number++;
	d->revision++;
	d->restoring = op->restored != NULL;
	d->created = d->restoring ? op->restored->created : e->now;
	return set_domain(e, d, op);
}

static enum evaluated suspend_domain(struct evaluation *e, Tm__DomainRow *d, Tm__Suspension how)
{
	d->state = how == TM__SUSPENSION__NOT_SUSPENDED ? TM__DOMAIN_STATE__DOMAIN_ACTIVE
							: TM__DOMAIN_STATE__DOMAIN_SUSPENDED;
	d->suspension = how;
	d->revision++;
	return put_domain(e, d, NULL);
}

static enum evaluated begin_deletion(struct evaluation *e, Tm__DomainRow *d)
{
	if (d->state == TM__DOMAIN_STATE__DOMAIN_DELETING)
		return eval_domain_result(e, TM__OUTCOME__DONE, d, NULL);
	d->state = TM__DOMAIN_STATE__DOMAIN_DELETING;
	d->suspension = TM__SUSPENSION__MAIL_REJECTED;
	d->deleted = (int64_t)(clock_real_us() / 1000);
	d->members_to_delete = d->totals->accounts + d->totals->aliases;
	d->revision++;
	return put_domain(e, d, NULL);
}

/* A member that is only being refreshed is not in the totals. */
static bool has_own_rows(struct evaluation *e, const Tm__DomainRow *d)
{
	const struct directory *rows = e->accounts->directory;

	assert(e->batch->entry.n_changes == 0); /* the directory has only committed rows */
	return directory_count(rows, member_prefix(e->arena, d->name)) > 0 ||
	       directory_count(rows, key_rows_prefix(e->arena, d->name)) > 0;
}

static enum evaluated finish_work(struct evaluation *e, Tm__DomainRow *d, uint64_t revision)
{
	bool is_deleting = d->state == TM__DOMAIN_STATE__DOMAIN_DELETING;

	if (is_deleting && e->batch->entry.n_changes > 0)
		return NEXT_BATCH;
	if (revision != d->revision || (is_deleting && has_own_rows(e, d)))
		return eval_domain_result(e, TM__OUTCOME__CHANGED, d, NULL);
	if (is_deleting) {
		d = new_domain(e, d->name, d);
		d->state = TM__DOMAIN_STATE__DOMAIN_DELETED;
		eval_delete_domain_counter(e, d->name);
	}
	d->applied = revision;
	d->adopted = true;
	return put_domain(e, d, NULL);
}

enum evaluated evaluate_change_domain(struct evaluation *e, const Tm__ChangeDomain *op)
{
	enum evaluated rc;

	if (!can_evaluate(e, op->name, "", &rc))
		return rc;
	Tm__DomainRow *d = find_domain(e, op->name);

	if (op->restored != NULL && !eval_knows(e, FEATURE_RESTORE_SETTINGS))
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	op = arena_copy_message(e->arena, &op->base); /* the result points into it */
	if (op->action == TM__CHANGE_DOMAIN__ACTION__ADD)
		return add_domain(e, d, op);
	if (!domain_is_added(d))
		return evaluated(e, TM__OUTCOME__NO_ACCOUNT, NULL);
	if (op->action == TM__CHANGE_DOMAIN__ACTION__FINISH)
		return finish_work(e, d, op->revision);
	if (op->action == TM__CHANGE_DOMAIN__ACTION__DELETE)
		return begin_deletion(e, d);
	if (d->state == TM__DOMAIN_STATE__DOMAIN_DELETING)
		return refuse_op(e, "The domain is being deleted");
	if (op->action == TM__CHANGE_DOMAIN__ACTION__RESTORE)
		return restore_domain_row(d, op->restored)
			       ? put_domain(e, d, NULL)
			       : refuse_op(e, "The domain is not being restored from this backup");
	if (op->action == TM__CHANGE_DOMAIN__ACTION__SUSPEND)
		return suspend_domain(e, d, op->suspension);
	return set_domain(e, d, op);
}

/* ---- members ---- */

/* The sums wrap around if quotas are absurdly large, and are exact again when these are removed. */
static void replace_share(Tm__DomainTotals *t, const Tm__MemberRow *before,
			  const Tm__MemberRow *after)
{
	Tm__DomainTotals from = member_totals(before), to = member_totals(after);

	t->accounts += to.accounts - from.accounts;
	t->aliases += to.aliases - from.aliases;
	t->allocated += to.allocated - from.allocated;
	t->unbounded += to.unbounded - from.unbounded;
}

/* DM1. `after` is NULL if the member is removed. */
static enum evaluated put_member(struct evaluation *e, Tm__DomainRow *d, const char *address,
				 const Tm__MemberRow *before, Tm__MemberRow *after)
{
	Tm__DirectoryRow row = TM__DIRECTORY_ROW__INIT;

	row.member = after;
	replace_share(d->totals, before, after);
	eval_directory_put(e, member_key(e->arena, d->name, address), after == NULL ? NULL : &row);
	enum evaluated rc = put_domain(e, d, after);

	/* The result is stored for retries, and must not keep addresses beyond an erasure. */
	d->n_catch_all = 0;
	if (after != NULL)
		after->target = eval_strdup(e, "");
	if (after != NULL && after->confirmed != NULL)
		after->confirmed->key = after->target;
	if (after != NULL && after->reserved != NULL)
		after->reserved->key = after->target;
	return rc;
}

/* Replaces an account's missing quota with the default of the domain. Under a total, the
 * configured quota is the last resort, because the account must have a finite one. */
static void apply_default_quota(struct evaluation *e, const Tm__DomainRow *d,
				Tm__MemberShare *share)
{
	struct quota presets = quota_all(QUOTA_PRESET);

	if (share->kind != TM__MEMBER_KIND__MEMBER_ACCOUNT || share->quota != NULL)
		return;
	share->quota = d->limits->default_quota;
	if (share->quota == NULL && d->limits->storage != NULL)
		share->quota = quota_to_limit(
			quota_in_force(&presets, e->presets).limit[QUOTA_BYTES], e->arena);
}

/* DM3. Returns false if the op has been refused. */
static bool may_reserve(struct evaluation *e, const Tm__DomainRow *d, const Tm__MemberRow *before,
			const Tm__MemberRow *after, const Tm__MemberRow *replaced)
{
	const Tm__DomainLimits *limits = d->limits;
	uint64_t total = domain_limit(limits->storage);
	Tm__DomainTotals t = *d->totals;
	bool is_new = before == NULL || before->confirmed == NULL;

	replace_share(&t, before, after);
	replace_share(&t, replaced, NULL);
	uint64_t storage = committed_storage(d, &t);

	if (d->state == TM__DOMAIN_STATE__DOMAIN_DELETING)
		(void)refuse_op(e, "The domain is being deleted");
	else if (d->state == TM__DOMAIN_STATE__DOMAIN_SUSPENDED && is_new)
		(void)refuse_op(e, "The domain is suspended");
	else if (t.accounts > d->totals->accounts && t.accounts > domain_limit(limits->accounts))
		(void)refuse_op(e, "The domain has reached its limit of %" PRIu64 " accounts",
				limits->accounts->limit);
	else if (t.aliases > d->totals->aliases && t.aliases > domain_limit(limits->aliases))
		(void)refuse_op(e, "The domain has reached its limit of %" PRIu64 " aliases",
				limits->aliases->limit);
	else if (replaced != NULL && is_new && d->totals->aliases > domain_limit(limits->aliases))
		(void)refuse_op(e,
				"The domain exceeds its limit of %" PRIu64
				" aliases; release a former name first",
				limits->aliases->limit);
	else if (total != QUOTA_NONE && after->reserved->kind == TM__MEMBER_KIND__MEMBER_ACCOUNT &&
		 quota_of_limit(after->reserved->quota) > QUOTA_MAX)
		(void)refuse_op(e, "The domain has a storage limit, so the account needs a quota");
	else if (t.allocated > d->totals->allocated && storage > total)
		(void)refuse_op(e,
				"The quotas would exceed the domain's storage limit of %" PRIu64
				" bytes by %" PRIu64 " bytes",
				total, storage - total);
	else
		return true;
	return false;
}

static bool is_same_ticket(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
	return a.len > 0 && a.len == b.len && memcmp(a.data, b.data, a.len) == 0;
}

enum evaluated evaluate_reserve_member(struct evaluation *e, const Tm__ReserveMember *op)
{
	enum evaluated rc;

	if (!can_evaluate(e, op->domain, op->address, &rc))
		return rc;
	Tm__DomainRow *d = find_domain(e, op->domain);

	if (!domain_is_added(d))
		return evaluated(e, TM__OUTCOME__NO_ACCOUNT, NULL);
	Tm__MemberRow *before = find_member(e, op->domain, op->address);

	if (before != NULL && before->ticket.len > 0 &&
	    !is_same_ticket(before->ticket, op->withdrawn)) {
		if (e->now >= before->since && e->now - before->since <= MEMBER_PATIENCE_SECONDS)
			return AFTER_MEMBER;
		return eval_domain_result(e, TM__OUTCOME__CHANGED, d, before); /* DM2 */
	}
	Tm__MemberRow *after = arena_alloc(e->arena, sizeof(*after));

	/* The share of a withdrawn change stays reserved, because its op may have taken effect. */
	*after = before == NULL ? (Tm__MemberRow)TM__MEMBER_ROW__INIT : *before;
	op = arena_copy_message(e->arena, &op->base); /* the result points into it */
	after->ticket = op->ticket;
	after->target = op->target;
	after->since = e->now;
	if (op->share != NULL) {
		if (after->reserved != NULL)
			return eval_domain_result(e, TM__OUTCOME__CHANGED, d, before);
		after->reserved = op->share;
		apply_default_quota(e, d, after->reserved);
		if (!may_reserve(e, d, before, after, find_member(e, op->domain, op->replaces)))
			return EVALUATED;
	}
	return put_member(e, d, op->address, before, after);
}

enum evaluated evaluate_confirm_member(struct evaluation *e, const Tm__ConfirmMember *op)
{
	enum evaluated rc;

	if (!can_evaluate(e, op->domain, op->address, &rc))
		return rc;
	Tm__DomainRow *d = find_domain(e, op->domain);
	const Tm__MemberRow *before = find_member(e, op->domain, op->address);

	if (d == NULL || before == NULL || !is_same_ticket(before->ticket, op->ticket))
		return evaluated(e, TM__OUTCOME__CHANGED, NULL);
	Tm__MemberRow *after = arena_alloc(e->arena, sizeof(*after));

	tm__member_row__init(after);
	after->confirmed = op->share == NULL ? before->confirmed
					     : arena_copy_message(e->arena, &op->share->base);
	after->suspended = op->suspended;
	if (member_kind(after) == TM__MEMBER_KIND__MEMBER_NONE)
		after = NULL;
	return put_member(e, d, op->address, before, after);
}
