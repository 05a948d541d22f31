#include "server/jobs/name_sweep.h"

#include "server/directory/directory_ask.h"
#include "server/directory/domain_find.h"
#include "server/directory/members.h"
#include "server/directory/name_change.h"
#include "server/front/name_read.h"
#include "storage/base/account_binding.h"
#include "storage/base/crash_point.h"
#include "storage/base/expiry_clock.h"

enum {
	NAME_SWEEP_SECONDS = 300,
	RESERVATION_SECONDS = 120, /* a younger row may belong to a rename in progress */
};

/* ---- from the accounts to the rows ---- */

/* Allocated in the arena of the sweep's ask. */
struct account_check {
	struct sweep *sweep;
	const Tm__ListedAccount *account;
	size_t checked;
	const char *name;
};

static void check_next_name(struct account_check *c, struct ask *a);

static void on_repaired(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct account_check *c = data;

	sweep_count(c->sweep, r->outcome == TM__OUTCOME__DONE ? 1 : 0);
	check_next_name(c, a);
}

static void on_current_refreshed(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct account_check *c = data;

	(void)r;
	member_refresh(a, c->name, on_repaired, c);
}

static void on_former_member(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct account_check *c = data;
	const Tm__DirectoryRow *row = directory_row_of(f);

	if (row != NULL && member_kind(row->member) == TM__MEMBER_KIND__MEMBER_ACCOUNT)
		member_refresh(a, c->account->current_name, on_current_refreshed, c);
	else
		check_next_name(c, a);
}

static void on_name(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct account_check *c = data;
	struct arena *arena = ask_arena(a);
	const char *domain = domain_of_address(arena, c->name);
	Tm__NameRow row = TM__NAME_ROW__INIT;

	if (f->outcome == TM__OUTCOME__NO_ACCOUNT && f->name_row == NULL) {
		row.key = c->account->name;
		name_ask_put(a, c->name, &row, 0);
		ask_send_op(a, on_repaired, c);
	} else if (f->account != NULL && domain != NULL && c->name != c->account->current_name) {
		directory_ask_row(a, domain_home(arena, domain),
				  member_key(arena, domain, c->name));
		ask_send_read(a, on_former_member, c);
	} else {
		check_next_name(c, a);
	}
}

static void check_next_name(struct account_check *c, struct ask *a)
{
	size_t at = c->checked++;

	if (at > c->account->n_former_names || c->account->current_name[0] == '\0') {
		sweep_next(c->sweep, a);
		return;
	}
	c->name = at == 0 ? c->account->current_name : c->account->former_names[at - 1];
	name_read(a, &(struct name_query){ .name = c->name }, on_name, c);
}

static void on_entry_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct account_check *c = data;
	Tm__NameRow row = TM__NAME_ROW__INIT;

	if (f->outcome != TM__OUTCOME__DONE || directory_row_of(f) != NULL) {
		check_next_name(c, a);
		return;
	}
	row.key = c->account->name;
	name_ask_put(a, c->account->binding->entry, &row, 0);
	ask_send_op(a, on_repaired, c);
}

static void check_account(void *data, struct sweep *s, struct ask *a, const Tm__ListedAccount *one)
{
	struct account_check *c = arena_alloc(ask_arena(a), sizeof(*c));
	const char *entry = binding_or_empty(one->binding)->entry;

	(void)data;
	*c = (struct account_check){ .sweep = s, .account = one };
	if (entry[0] == '\0') {
		check_next_name(c, a);
		return;
	}
	directory_ask_row(a, entry, name_row_key(ask_arena(a), entry));
	ask_send_read(a, on_entry_row, c);
}

static void list_renamed(const struct front *f, Tm__ListAccounts *l)
{
	(void)f;
	l->renamed = true;
}

struct sweep *name_sweep_new(struct front *f, unsigned seconds)
{
	static const struct sweep_kind kind = { .seconds = NAME_SWEEP_SECONDS,
						.needs = FEATURE_ALIASES,
						.said = "names of renamed accounts repaired",
						.counted = "names",
						.list = list_renamed,
						.account = check_account };

	return sweep_new(f, &kind, seconds, NULL);
}

/* ---- from the rows to the accounts ---- */

/* Allocated in the arena of its ask. */
struct row_check {
	struct sweep *sweep;
	unsigned partition;
	const Tm__DirectoryPage *page;
	size_t checked;
	const char *name;
};

static void check_next_row(struct row_check *c, struct ask *a);

static void on_stale_refreshed(void *data, struct ask *a, const Tm__OpResult *r)
{
	(void)r;
	check_next_row(data, a);
}

static void on_vacated(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct row_check *c = data;

	sweep_count(c->sweep, r->outcome == TM__OUTCOME__DONE ? 1 : 0);
	member_refresh(a, c->name, on_stale_refreshed, c);
}

static void on_pointed_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct row_check *c = data;

	if (f->outcome == TM__OUTCOME__NO_ACCOUNT)
		name_vacate(a, c->name, on_vacated, c);
	else
		check_next_row(c, a);
}

static void on_bound_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct row_check *c = data;
	const Tm__AccountList *list = f->accounts;

	if (list == NULL ||
	    (list->n_accounts == 1 &&
	     strcmp(binding_or_empty(list->accounts[0]->binding)->entry, c->name) == 0))
		check_next_row(c, a);
	else
		name_vacate(a, c->name, on_vacated, c);
}

/* Every user of a directory has such a row, so the check must not load the account. */
static void check_entry_row(struct row_check *c, struct ask *a, Tm__NameRow *row)
{
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_ACCOUNTS);

	read->partition = router_partition(front_router(sweep_front(c->sweep)), row->key).v;
	read->accounts->keys = &row->key;
	read->accounts->n_keys = 1;
	read->accounts->may_lag = true;
	ask_send_read(a, on_bound_account, c);
}

static void on_rows(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct row_check *c = data;

	if (f->directory == NULL) {
		sweep_next(c->sweep, NULL);
		return;
	}
	c->page = arena_copy_message(ask_arena(a), &f->directory->base);
	c->checked = 0;
	check_next_row(c, a);
}

static void read_rows(struct row_check *c, struct ask *a, char *after)
{
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_DIRECTORY_SCAN);

	read->partition = c->partition;
	read->directory_scan->prefix = name_row_key(ask_arena(a), "");
	read->directory_scan->after = after;
	ask_send_read(a, on_rows, c);
}

static void check_next_row(struct row_check *c, struct ask *a)
{
	int64_t before =
		expiry_cutoff(TEST_BOUND("TIDEMARK_RESERVATION_SECONDS", RESERVATION_SECONDS));

	while (c->checked < c->page->n_entries) {
		const Tm__DirectoryEntry *entry = c->page->entries[c->checked++];
		Tm__NameRow *row = entry->row->name;

		if (row == NULL || name_row_is_alias(row) || row->created > before)
			continue;
		c->name = entry->key + strlen(NAME_PREFIX);
		if (binding_is_entry_id(c->name))
			check_entry_row(c, a, row);
		else
			name_read(a, &(struct name_query){ .name = c->name }, on_pointed_account,
				  c);
		return;
	}
	if (c->page->more)
		read_rows(c, a, c->page->entries[c->page->n_entries - 1]->key);
	else
		sweep_next(c->sweep, NULL);
}

static void check_partition(void *data, struct sweep *s, unsigned partition)
{
	struct ask *a = ask_new(front_loop(sweep_front(s)));
	struct row_check *c = arena_alloc(ask_arena(a), sizeof(*c));

	(void)data;
	*c = (struct row_check){ .sweep = s, .partition = partition };
	read_rows(c, a, name_row_key(ask_arena(a), ""));
}

struct sweep *stale_name_sweep_new(struct front *f, unsigned seconds)
{
	static const struct sweep_kind kind = { .seconds = NAME_SWEEP_SECONDS,
						.needs = FEATURE_ALIASES,
						.said = "outdated names removed",
						.counted = "names",
						.partition = check_partition };

	return sweep_new(f, &kind, seconds, NULL);
}
