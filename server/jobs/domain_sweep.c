/* domain_sweep.c: a partition is read in pages, first its directory and then, in an audit, its
 * accounts. The items of a page are checked one after the other. The checks only read. They may
 * see a change in progress, so they only decide whether to call member_refresh(). */
#include "server/jobs/domain_sweep.h"

#include "server/directory/directory_ask.h"
#include "server/directory/domain_find.h"
#include "server/directory/domain_work.h"
#include "server/directory/member_names.h"
#include "server/directory/members.h"
#include "storage/base/account_filter.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/quota.h"

struct domain_sweep {
	struct sweep *sweep;
	unsigned round_seconds, audit_seconds;
	uint64_t *audit_due_ms; /* of each partition */

	/* Of the partition. */
	unsigned partition;
	bool is_audit, has_failed;

	/* Of the page, in `arena`. One of the two is set. */
	struct arena arena;
	const Tm__DirectoryPage *rows;
	const Tm__AccountList *accounts;
	size_t next;

	/* Of the item. */
	const char *address;
	const Tm__MemberRow *member;
	const Tm__ListedAccount *account;
	const Tm__DomainRow *domain;
};

static void next_item(struct domain_sweep *d);

static struct ask *new_ask(const struct domain_sweep *d)
{
	return ask_new(front_loop(sweep_front(d->sweep)));
}

static void end_partition(struct domain_sweep *d)
{
	if (d->is_audit && !d->has_failed)
		d->audit_due_ms[d->partition] = clock_boot_ms() + d->audit_seconds * 1000ull;
	arena_reset(&d->arena);
	sweep_next(d->sweep, NULL);
}

/* The rest of the partition waits for the next round, since each failure takes a timeout. */
static void give_up(struct domain_sweep *d)
{
	d->has_failed = true;
	end_partition(d);
}

static void on_repaired(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct domain_sweep *d = data;

	(void)a;
	if (r->outcome != TM__OUTCOME__DONE && r->outcome != TM__OUTCOME__NO_ACCOUNT) {
		give_up(d);
		return;
	}
	sweep_count(d->sweep, 1);
	next_item(d);
}

static void refresh_if(struct domain_sweep *d, struct ask *a, bool differs)
{
	if (differs)
		member_refresh(a, d->address, on_repaired, d);
	else
		next_item(d);
}

/* ---- an account or a name row: does it have the right member row? ---- */

static bool account_differs(const Tm__ListedAccount *account, const Tm__MemberRow *m,
			    const Tm__DomainRow *domain)
{
	if (m->ticket.len > 0)
		return false; /* the check of the member row ends it if it is abandoned */
	const char *key =
		m->confirmed->key[0] != '\0' ? m->confirmed->key : listed_account_name(account);

	return m->confirmed->kind != TM__MEMBER_KIND__MEMBER_ACCOUNT ||
	       strcmp(key, account->name) != 0 ||
	       quota_of_limit(m->confirmed->quota) != quota_of_limit(account->own_storage) ||
	       account->suspended != domain->suspension || member_is_behind(m, domain);
}

static void on_member_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct domain_sweep *d = data;
	const Tm__DirectoryRow *row = directory_row_of(f);

	if (f->outcome != TM__OUTCOME__DONE)
		give_up(d);
	else
		refresh_if(d, a,
			   row == NULL || (d->account != NULL &&
					   account_differs(d->account, row->member, d->domain)));
}

static void on_domain(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row)
{
	struct domain_sweep *d = data;
	struct arena *arena = ask_arena(a);

	if (outcome != TM__OUTCOME__DONE) {
		give_up(d);
	} else if (domain_is_added(row)) {
		d->domain = arena_copy_message(arena, &row->base);
		directory_ask_row(a, domain_home(arena, row->name),
				  member_key(arena, row->name, d->address));
		ask_send_read(a, on_member_row, d);
	} else if (d->account != NULL && d->account->suspended != TM__SUSPENSION__NOT_SUSPENDED) {
		(void)ask_op(a, d->account->name,
			     TM__OP__WHAT_APPLY_DOMAIN); /* no domain could resume it */
		ask_send_op(a, on_repaired, d);
	} else {
		next_item(d);
	}
}

/* This and the following checks return false if the item needs no question. */
static bool check_name(struct domain_sweep *d, const char *address,
		       const Tm__ListedAccount *account)
{
	const char *at = strrchr(address, '@');
	const char *domain = at == NULL ? "" : at + 1;
	bool is_suspended = account != NULL && account->suspended != TM__SUSPENSION__NOT_SUSPENDED;
	const Tm__DomainRow *row = NULL;

	if (!is_suspended && (at == NULL || (domain_cached(sweep_front(d->sweep), domain, &row) &&
					     !domain_is_added(row))))
		return false;
	d->address = address;
	d->account = account;
	domain_find(new_ask(d), domain, on_domain, d);
	return true;
}

/* ---- a member row: does its account or alias exist? ---- */

static void on_member_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct domain_sweep *d = data;

	if (f->outcome != TM__OUTCOME__DONE)
		give_up(d);
	else
		refresh_if(d, a,
			   f->accounts->n_accounts == 0 ||
				   strcmp(listed_account_name(f->accounts->accounts[0]),
					  d->address) != 0);
}

static void on_member_alias(void *data, struct ask *a, Tm__Outcome outcome, Tm__MemberKind kind,
			    const char *key)
{
	(void)key;
	if (outcome != TM__OUTCOME__DONE)
		give_up(data);
	else
		refresh_if(data, a, kind != TM__MEMBER_KIND__MEMBER_ALIAS);
}

static void read_member_account(struct domain_sweep *d, struct ask *a)
{
	const char *stored = d->member->confirmed->key;
	char **key = arena_alloc(ask_arena(a), sizeof(*key));
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_ACCOUNTS);

	*key = arena_strdup(ask_arena(a), span_str(stored[0] != '\0' ? stored : d->address));
	read->partition = router_partition(front_router(sweep_front(d->sweep)), *key).v;
	read->accounts->keys = key;
	read->accounts->n_keys = 1;
	read->accounts->names_only = read->accounts->may_lag = true;
}

static bool check_member(struct domain_sweep *d, const Tm__DirectoryEntry *entry)
{
	d->address = member_address(entry->key);
	d->member = entry->row->member;
	if (d->member->ticket.len > 0) {
		if (llabs(clock_real_seconds() - d->member->since) < d->round_seconds)
			return false; /* its sender may only be waiting for a failover */
		member_refresh(new_ask(d), d->address, on_repaired, d);
		return true;
	}
	struct ask *a = new_ask(d);

	if (member_kind(d->member) == TM__MEMBER_KIND__MEMBER_ACCOUNT) {
		read_member_account(d, a);
		ask_send_read(a, on_member_account, d);
	} else {
		member_identify(a, d->address, on_member_alias, d);
	}
	return true;
}

/* ---- pages ---- */

static void on_worked(void *data, const Tm__DomainRow *row)
{
	(void)row;
	next_item(data);
}

static bool check_row(struct domain_sweep *d, const Tm__DirectoryEntry *entry)
{
	const Tm__DirectoryRow *row = entry->row;

	if (row->member != NULL)
		return check_member(d, entry);
	if (g_str_has_prefix(entry->key, NAME_PREFIX))
		return check_name(d, entry->key + strlen(NAME_PREFIX), NULL);
	if (row->domain == NULL || !domain_has_work(row->domain))
		return false;
	domain_work_start(sweep_front(d->sweep), row->domain->name, UINT32_MAX, on_worked, d);
	return true;
}

static void on_page(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct domain_sweep *d = data;

	(void)a;
	if (f->outcome != TM__OUTCOME__DONE) {
		give_up(d);
		return;
	}
	arena_reset(&d->arena);
	const Tm__ReadFrame *copy = arena_copy_message(&d->arena, &f->base);

	d->rows = copy->directory;
	d->accounts = copy->accounts;
	d->next = 0;
	next_item(d);
}

static void read_page(struct domain_sweep *d, Tm__Read__WhatCase what, const char *after)
{
	struct ask *a = new_ask(d);
	Tm__Read *read = ask_read(a, NULL, what);
	char *copy = arena_strdup(ask_arena(a), span_str(after));

	read->partition = d->partition;
	if (what == TM__READ__WHAT_ACCOUNTS) {
		read->accounts->after = copy;
		read->accounts->may_lag = true;
	} else {
		read->directory_scan->after = copy;
		read->directory_scan->unfinished = !d->is_audit;
	}
	ask_send_read(a, on_page, d);
}

static void next_item(struct domain_sweep *d)
{
	const Tm__DirectoryPage *rows = d->rows;
	const Tm__AccountList *accounts = d->accounts;

	if (front_is_stopping(sweep_front(d->sweep))) {
		give_up(d);
		return;
	}
	while (rows != NULL && d->next < rows->n_entries)
		if (check_row(d, rows->entries[d->next++]))
			return;
	while (accounts != NULL && d->next < accounts->n_accounts) {
		const Tm__ListedAccount *account = accounts->accounts[d->next++];

		if (check_name(d, listed_account_name(account), account))
			return;
	}
	if (rows != NULL && rows->more)
		read_page(d, TM__READ__WHAT_DIRECTORY_SCAN,
			  rows->entries[rows->n_entries - 1]->key);
	else if (rows != NULL && d->is_audit)
		read_page(d, TM__READ__WHAT_ACCOUNTS, "");
	else if (accounts != NULL && accounts->more)
		read_page(d, TM__READ__WHAT_ACCOUNTS,
			  accounts->accounts[accounts->n_accounts - 1]->name);
	else
		end_partition(d);
}

static void begin_partition(void *data, struct sweep *s, unsigned partition)
{
	struct domain_sweep *d = data;

	d->sweep = s;
	d->partition = partition;
	d->is_audit = clock_boot_ms() >= d->audit_due_ms[partition];
	d->has_failed = false;
	read_page(d, TM__READ__WHAT_DIRECTORY_SCAN, "");
}

static void domain_sweep_free(void *data)
{
	struct domain_sweep *d = data;

	arena_free(&d->arena);
	g_free(d->audit_due_ms);
	g_free(d);
}

static const struct sweep_kind kind = {
	.seconds = DOMAIN_SWEEP_SECONDS,
	.needs = FEATURE_DOMAINS,
	.said = "members of domains reconciled",
	.counted = "members",
	.partition = begin_partition,
	.free = domain_sweep_free,
};

struct sweep *domain_sweep_new(struct front *f, unsigned seconds)
{
	struct domain_sweep *d = g_new0(struct domain_sweep, 1);

	d->round_seconds = seconds == 0 ? DOMAIN_SWEEP_SECONDS : seconds;
	d->audit_seconds = seconds == 0 ? DOMAIN_AUDIT_SECONDS : seconds;
	d->audit_due_ms = g_new0(uint64_t, router_partitions(front_router(f)));
	arena_init(&d->arena);
	return sweep_new(f, &kind, seconds, d);
}
