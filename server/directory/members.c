#include "server/directory/members.h"

#include "server/directory/domain_find.h"
#include "server/directory/member_names.h"
#include "server/directory/name_change.h"
#include "server/front/name_read.h"
#include "storage/base/account_binding.h"
#include "storage/base/account_key.h"
#include "storage/base/account_row.h"
#include "storage/base/crash_point.h"
#include "storage/base/mistakes.h"
#include "storage/base/quota.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

enum { RESERVE_ATTEMPTS_MAX = 5 };

/* One change or refresh of a member; in the arena of its ask. */
struct member_task {
	char *address;
	char *domain; /* NULL: the address has none that could be added */
	ask_op_then *then;
	void *data;
	unsigned attempts;

	client_id ticket;
	Tm__DomainRow *row;    /* of the domain, as of the reservation */
	Tm__MemberRow *member; /* likewise */
	Tm__OpResult *result;  /* for the caller */
	/* Before a SetQuota or a DeleteAccount. */
	Tm__AccountRow *account;

	/* Of a change. */
	Tm__Op *op;
	Tm__MemberShare *share;
	char *replaces;

	/* Of a refresh. */
	char *key;
	ProtobufCBinaryData withdrawn;
};

static char *copy_text(struct ask *a, const char *text)
{
	return arena_strdup(ask_arena(a), span_str(text));
}

static void set_address(struct member_task *t, struct ask *a, const char *address)
{
	t->address = copy_text(a, address);
	t->domain = domain_of_address(ask_arena(a), address);
}

static struct member_task *task_new(struct ask *a, const char *address, ask_op_then *then,
				    void *data)
{
	struct member_task *t = arena_zalloc(ask_arena(a), sizeof(*t));

	set_address(t, a, address);
	t->then = then;
	t->data = data;
	return t;
}

static void end_with(const struct member_task *t, struct ask *a, Tm__Outcome outcome)
{
	Tm__OpResult result = TM__OP_RESULT__INIT;

	result.outcome = outcome;
	t->then(t->data, a, &result);
}

static Tm__Op *domain_op(const struct member_task *t, struct ask *a, Tm__Op__WhatCase what)
{
	Tm__Op *op = ask_op(a, domain_home(ask_arena(a), t->domain), what);

	ask_needs(a, FEATURE_DOMAINS);
	return op;
}

static Tm__ReserveMember *reservation(struct member_task *t, struct ask *a, char *target)
{
	Tm__ReserveMember *op = domain_op(t, a, TM__OP__WHAT_RESERVE_MEMBER)->reserve_member;

	t->ticket = client_id_draw();
	op->domain = t->domain;
	op->address = t->address;
	op->ticket = (ProtobufCBinaryData){ sizeof(t->ticket.b), t->ticket.b };
	op->target = target;
	return op;
}

static void take_reservation(struct member_task *t, struct ask *a, const Tm__OpResult *r)
{
	assert(r->what_case == TM__OP_RESULT__WHAT_DOMAIN);
	t->row = arena_copy_message(ask_arena(a), &r->domain->domain->base);
	t->member = arena_copy_message(ask_arena(a), &r->domain->member->base);
}

static void send_with_ticket(struct member_task *t, struct ask *a, Tm__Op *op, ask_op_then *then)
{
	op->reserved = true;
	ask_as_client(a, t->ticket);
	ask_send_op(a, then, t);
}

/* `share` NULL: the member is as before. */
static void confirm(struct member_task *t, struct ask *a, Tm__MemberShare *share,
		    Tm__Suspension suspended, ask_op_then *then)
{
	Tm__ConfirmMember *op = domain_op(t, a, TM__OP__WHAT_CONFIRM_MEMBER)->confirm_member;

	op->domain = t->domain;
	op->address = t->address;
	op->ticket = (ProtobufCBinaryData){ sizeof(t->ticket.b), t->ticket.b };
	op->share = share;
	op->suspended = suspended;
	ask_send_op(a, then, t);
}

/* ---- refreshing a member ---- */

static bool has_read_account_with_name_rows(const struct member_task *t)
{
	return t->account != NULL &&
	       (t->account->current_name[0] != '\0' || account_is_bound(t->account));
}

static void on_refreshed(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct member_task *t = data;

	if (r->outcome == TM__OUTCOME__DONE && has_read_account_with_name_rows(t))
		name_vacate_all(a, t->account, t->then, t->data);
	else
		end_with(t, a, r->outcome);
}

static void confirm_kind(struct member_task *t, struct ask *a, Tm__MemberKind kind)
{
	confirm(t, a, member_share_new(ask_arena(a), kind, QUOTA_PRESET),
		TM__SUSPENSION__NOT_SUSPENDED, on_refreshed);
}

static void on_removed(void *data, struct ask *a, const Tm__OpResult *r)
{
	if (r->outcome == TM__OUTCOME__DONE || r->outcome == TM__OUTCOME__NO_ACCOUNT)
		confirm_kind(data, a, TM__MEMBER_KIND__MEMBER_NONE);
	else
		end_with(data, a, r->outcome);
}

static void on_domain_applied(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct member_task *t = data;

	if (r->outcome != TM__OUTCOME__DONE) {
		on_removed(t, a, r);
		return;
	}
	Tm__MemberShare *share =
		arena_copy_message(ask_arena(a), &r->domain->member->confirmed->base);

	if (strcmp(t->key, t->address) != 0)
		share->key = t->key;
	confirm(t, a, share, t->row->suspension, on_refreshed);
}

static void apply_domain(struct member_task *t, struct ask *a)
{
	Tm__Op *op = ask_op(a, t->key, TM__OP__WHAT_APPLY_DOMAIN);

	op->apply_domain->suspended = t->row->suspension;
	if (t->row->limits->storage != NULL)
		op->apply_domain->quota = t->row->limits->default_quota;
	send_with_ticket(t, a, op, on_domain_applied);
}

/* The row lists the names that must be removed after the account. */
static void on_account_to_delete(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct member_task *t = data;

	if (f->account == NULL && f->outcome != TM__OUTCOME__NO_ACCOUNT) {
		end_with(t, a, f->outcome);
		return;
	}
	if (f->account != NULL)
		t->account = arena_copy_message(ask_arena(a), &f->account->base);
	send_with_ticket(t, a, ask_op(a, t->key, TM__OP__WHAT_DELETE_ACCOUNT), on_removed);
}

static void reserve_for_refresh(struct member_task *t, struct ask *a);

/* The ticket names the account that the op goes to. If that turns out to be another one, the member
 * is reserved again; no op has been sent with the first ticket. */
static void on_identified(void *data, struct ask *a, Tm__Outcome outcome, Tm__MemberKind kind,
			  const char *key)
{
	struct member_task *t = data;
	bool is_deleting = t->row->state == TM__DOMAIN_STATE__DOMAIN_DELETING;

	if (outcome != TM__OUTCOME__DONE) {
		end_with(t, a, outcome);
	} else if (kind == TM__MEMBER_KIND__MEMBER_ALIAS && is_deleting) {
		member_remove_alias(a, t->address, on_removed, t);
	} else if (kind != TM__MEMBER_KIND__MEMBER_ACCOUNT) {
		confirm_kind(t, a, kind);
	} else if (strcmp(key, t->key) != 0) {
		t->key = copy_text(a, key);
		t->withdrawn = t->member->ticket;
		reserve_for_refresh(t, a);
	} else if (is_deleting) {
		(void)ask_read(a, t->key, TM__READ__WHAT_ACCOUNT_ROW);
		ask_send_read(a, on_account_to_delete, t);
	} else {
		apply_domain(t, a);
	}
}

/* DONE is the stored result of an op that has taken effect. */
static void on_withdrawn(void *data, struct ask *a, const Tm__OpResult *r)
{
	if (r->outcome == TM__OUTCOME__WITHDRAWN || r->outcome == TM__OUTCOME__DONE)
		reserve_for_refresh(data, a);
	else
		end_with(data, a, TM__OUTCOME__UNAVAILABLE);
}

static void withdraw_abandoned(struct member_task *t, struct ask *a)
{
	client_id abandoned;

	t->withdrawn = t->member->ticket;
	assert(t->withdrawn.len == sizeof(abandoned.b));
	if (mistake_active("reservation-not-withdrawn")) {
		reserve_for_refresh(t, a);
		return;
	}
	Tm__Withdraw *op = ask_op(a, t->member->target, TM__OP__WHAT_WITHDRAW)->withdraw;

	op->number = 1;
	op->lasting = true;
	memcpy(abandoned.b, t->withdrawn.data, sizeof(abandoned.b));
	ask_as_client(a, abandoned);
	ask_send_op(a, on_withdrawn, t);
}

static void on_refresh_reserved(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct member_task *t = data;

	if (r->outcome != TM__OUTCOME__DONE && r->outcome != TM__OUTCOME__CHANGED) {
		end_with(t, a,
			 r->outcome == TM__OUTCOME__NO_ACCOUNT ? TM__OUTCOME__DONE : r->outcome);
		return;
	}
	take_reservation(t, a, r);
	if (r->outcome == TM__OUTCOME__DONE)
		member_identify(a, t->address, on_identified, t);
	else
		withdraw_abandoned(t, a);
}

static void reserve_for_refresh(struct member_task *t, struct ask *a)
{
	if (t->attempts++ == RESERVE_ATTEMPTS_MAX) {
		end_with(t, a, TM__OUTCOME__UNAVAILABLE);
		return;
	}
	reservation(t, a, t->key)->withdrawn = t->withdrawn;
	ask_send_op(a, on_refresh_reserved, t);
}

static void on_refresh_domain(void *data, struct ask *a, Tm__Outcome outcome,
			      const Tm__DomainRow *row)
{
	if (outcome == TM__OUTCOME__DONE && domain_is_added(row))
		reserve_for_refresh(data, a);
	else
		end_with(data, a, outcome);
}

void member_refresh(struct ask *a, const char *address, ask_op_then *then, void *data)
{
	struct member_task *t = task_new(a, address, then, data);

	t->key = t->address;
	domain_find(a, t->domain == NULL ? "" : t->domain, on_refresh_domain, t);
}

/* ---- changing a member ---- */

/* The sweep makes up for a confirmation or a refresh that has failed. */
static void on_change_ended(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct member_task *t = data;

	(void)r;
	if (t->result->outcome == TM__OUTCOME__DONE &&
	    t->op->what_case == TM__OP__WHAT_DELETE_ACCOUNT && has_read_account_with_name_rows(t))
		name_vacate_all(a, t->account, t->then, t->data);
	else
		t->then(t->data, a, t->result);
}

/* The domain may have been added since it was looked up, and its scan may have missed the
 * change. */
static void on_unreserved_result(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct member_task *t = data;

	t->result = arena_copy_message(ask_arena(a), &r->base);
	if (r->outcome != TM__OUTCOME__DONE || t->domain == NULL)
		on_change_ended(t, a, r);
	else
		member_refresh(a, t->address, on_change_ended, t);
}

static void send_unreserved(struct member_task *t, struct ask *a)
{
	(void)ask_restore_op(a, t->op);
	ask_send_op(a, on_unreserved_result, t);
}

static void on_reserved_result(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct member_task *t = data;
	Tm__MemberShare *share = t->member->reserved == NULL ? t->share : t->member->reserved;

	CRASH_POINT("member.changed");
	share->key = t->share->key; /* the result of a reservation has no names */
	t->result = arena_copy_message(ask_arena(a), &r->base);
	if (r->outcome == TM__OUTCOME__WITHDRAWN)
		t->result->outcome = TM__OUTCOME__UNAVAILABLE;
	if (r->outcome == TM__OUTCOME__UNKNOWN_FATE || r->outcome == TM__OUTCOME__WITHDRAWN)
		on_change_ended(t, a, r);
	else
		confirm(t, a, r->outcome == TM__OUTCOME__DONE ? share : NULL, t->member->suspended,
			on_change_ended);
}

/* Gives the account the quota that was reserved, which may be the default of its domain. */
static void set_reserved_quota(const struct member_task *t, struct ask *a, Tm__Op *op)
{
	Tm__QuotaRow **limits = op->what_case == TM__OP__WHAT_CREATE_ACCOUNT
					? &op->create_account->limits
				: op->what_case == TM__OP__WHAT_SET_QUOTA ? &op->set_quota->limits
									  : NULL;

	if (limits == NULL || t->member->reserved == NULL)
		return;
	struct quota q = quota_of_row(*limits);

	q.limit[QUOTA_BYTES] = quota_of_limit(t->member->reserved->quota);
	*limits = quota_to_row(&q, ask_arena(a));
}

static void reserve_for_change(struct member_task *t, struct ask *a);

static void on_abandoned_ended(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct member_task *t = data;

	if (r->outcome == TM__OUTCOME__DONE && ++t->attempts < RESERVE_ATTEMPTS_MAX)
		reserve_for_change(t, a);
	else
		end_with(t, a, TM__OUTCOME__UNAVAILABLE);
}

static void on_change_reserved(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct member_task *t = data;

	if (r->outcome == TM__OUTCOME__DONE) {
		Tm__Op *op = ask_restore_op(a, t->op);

		CRASH_POINT("member.reserved");
		take_reservation(t, a, r);
		set_reserved_quota(t, a, op);
		send_with_ticket(t, a, op, on_reserved_result);
	} else if (r->outcome == TM__OUTCOME__NO_ACCOUNT) {
		send_unreserved(t, a);
	} else if (r->outcome == TM__OUTCOME__CHANGED) {
		member_refresh(a, t->address, on_abandoned_ended, t);
	} else if (r->outcome == TM__OUTCOME__UNKNOWN_FATE) {
		end_with(t, a, TM__OUTCOME__UNAVAILABLE); /* the op itself was not sent */
	} else {
		t->then(t->data, a, r);
	}
}

static void reserve_for_change(struct member_task *t, struct ask *a)
{
	Tm__ReserveMember *op = reservation(t, a, t->op->account);

	if (t->share->kind != TM__MEMBER_KIND__MEMBER_NONE)
		op->share = t->share;
	op->replaces = t->replaces;
	ask_send_op(a, on_change_reserved, t);
}

static void on_change_domain(void *data, struct ask *a, Tm__Outcome outcome,
			     const Tm__DomainRow *row)
{
	if (outcome != TM__OUTCOME__DONE)
		end_with(data, a, outcome);
	else if (domain_is_added(row))
		reserve_for_change(data, a);
	else
		send_unreserved(data, a);
}

static void begin_change(struct member_task *t, struct ask *a)
{
	if (t->share->kind == TM__MEMBER_KIND__MEMBER_ACCOUNT &&
	    strcmp(t->op->account, t->address) != 0)
		t->share->key = t->op->account;
	if (t->domain == NULL)
		send_unreserved(t, a);
	else
		domain_find(a, t->domain, on_change_domain, t);
}

static struct member_task *change_new(struct ask *a, Tm__Op *saved, const struct member_change *c,
				      ask_op_then *then, void *data)
{
	struct member_task *t = task_new(a, c->address, then, data);

	t->op = saved;
	t->share = member_share_new(ask_arena(a), c->kind, c->quota);
	t->replaces = copy_text(a, c->replaces == NULL ? "" : c->replaces);
	return t;
}

/* An account that left a suspended domain would escape the suspension, or never be resumed. */
static void on_former_domain(void *data, struct ask *a, Tm__Outcome outcome,
			     const Tm__DomainRow *row)
{
	static char suspended[] = "The domain is suspended";
	struct member_task *t = data;
	Tm__OpResult refusal = TM__OP_RESULT__INIT;

	refusal.outcome = TM__OUTCOME__DOMAIN_REFUSES;
	refusal.text = suspended;
	if (outcome != TM__OUTCOME__DONE)
		end_with(t, a, outcome);
	else if (row != NULL && row->suspension != TM__SUSPENSION__NOT_SUSPENDED)
		t->then(t->data, a, &refusal);
	else
		begin_change(t, a);
}

void member_send_change(struct ask *a, const struct member_change *c, ask_op_then *then, void *data)
{
	struct member_task *t = change_new(a, ask_save_op(a), c, then, data);
	const char *former_domain = domain_of_address(ask_arena(a), t->replaces);

	if (former_domain == NULL)
		begin_change(t, a);
	else
		domain_find(a, former_domain, on_former_domain, t);
}

/* An account is a member under its current name. */
static void on_account_name(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct member_task *t = data;

	if (f->outcome == TM__OUTCOME__CANNOT) { /* no domain can exist yet */
		send_unreserved(t, a);
	} else if (f->outcome != TM__OUTCOME__DONE || f->account == NULL) {
		end_with(t, a, f->outcome);
	} else {
		t->account = arena_copy_message(ask_arena(a), &f->account->base);
		set_address(t, a, account_current_name(t->account));
		begin_change(t, a);
	}
}

/* A released name is still the key of a renamed account, so the new account needs another key. It
 * is in the same partition, so that one log entry can create the account and its name row. */
static void choose_key(struct member_task *t, struct ask *a)
{
	partition_id home = ask_partition_of(a, t->address);
	uint32_t number = (uint32_t)g_random_int_range(1, INT32_MAX);
	struct arena tried;

	arena_init(&tried);
	while (ask_partition_of(a, account_key_numbered(t->address, number, &tried)).v != home.v)
		number++;
	arena_free(&tried);
	t->op->account = account_key_numbered(t->address, number, ask_arena(a));
	t->op->create_account->name = t->address;
}

static void on_name_vacated(void *data, struct ask *a, const Tm__OpResult *r)
{
	if (r->outcome == TM__OUTCOME__DONE)
		begin_change(data, a);
	else
		end_with(data, a, r->outcome);
}

static void on_new_name(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct member_task *t = data;

	if (f->outcome != TM__OUTCOME__NO_ACCOUNT) {
		end_with(t, a, f->account != NULL ? TM__OUTCOME__NAME_EXISTS : f->outcome);
		return;
	}
	if (f->key_taken)
		choose_key(t, a);
	if (f->name_row != NULL)
		name_vacate(a, t->address, on_name_vacated, t);
	else
		begin_change(t, a);
}

void member_send_op(struct ask *a, ask_op_then *then, void *data)
{
	Tm__Op *op = ask_save_op(a);
	struct member_change c = { .address = op->account,
				   .kind = TM__MEMBER_KIND__MEMBER_ACCOUNT };

	if (op->what_case == TM__OP__WHAT_CREATE_ACCOUNT) {
		c.quota = quota_of_row(op->create_account->limits).limit[QUOTA_BYTES];
		name_read(a, &(struct name_query){ .name = op->account }, on_new_name,
			  change_new(a, op, &c, then, data));
		return;
	}
	if (op->what_case == TM__OP__WHAT_DELETE_ACCOUNT) {
		c.kind = TM__MEMBER_KIND__MEMBER_NONE;
	} else if (op->what_case == TM__OP__WHAT_SET_QUOTA &&
		   (op->set_quota->about & 1u << QUOTA_BYTES) != 0) {
		c.quota = quota_of_row(op->set_quota->limits).limit[QUOTA_BYTES];
	} else {
		ask_send_op(a, then, data);
		return;
	}
	(void)ask_read(a, op->account, TM__READ__WHAT_ACCOUNT_ROW);
	ask_needs(a, FEATURE_DOMAINS);
	ask_send_read(a, on_account_name, change_new(a, op, &c, then, data));
}
