/* domain_work.c: one pass collects the addresses that need a refresh, refreshes several at a time,
 * and then tells the domain's leader which revision it has applied. If the domain has changed
 * meanwhile, another pass follows. */
#include "server/directory/domain_work.h"

#include "server/directory/account_scan.h"
#include "server/directory/assigned_addresses.h"
#include "server/directory/directory_ask.h"
#include "server/directory/domain_find.h"
#include "server/directory/key_announce.h"
#include "server/directory/members.h"
#include "storage/base/account_filter.h"
#include "storage/base/clock.h"
#include "storage/base/logfmt.h"

#include <assert.h>

enum { CONCURRENT_REFRESHES = 16, PASSES_MAX = 5 };

struct domain_work {
	struct front *front;
	char *name;
	domain_work_then *then; /* NULL: it has been called */
	void *data;
	uint64_t answer_by_ms;
	unsigned passes;

	/* Of the pass. */
	struct arena arena;
	Tm__DomainRow *row;
	GHashTable *seen;      /* addresses, in the arena */
	GPtrArray *addresses;  /* those that need a refresh */
	GPtrArray *dependents; /* Tm__DirectoryEntry: the tokens and alias domains to remove */
	guint next;
	unsigned in_flight;
	bool has_failed;
};

static bool is_deleting(const Tm__DomainRow *d)
{
	return d->state == TM__DOMAIN_STATE__DOMAIN_DELETING;
}

bool member_is_behind(const Tm__MemberRow *m, const Tm__DomainRow *d)
{
	if (is_deleting(d) || m->ticket.len > 0)
		return true;
	return member_kind(m) == TM__MEMBER_KIND__MEMBER_ACCOUNT &&
	       (m->suspended != d->suspension ||
		(d->limits->storage != NULL && d->limits->default_quota != NULL &&
		 member_totals(m).unbounded > 0));
}

static void answer(struct domain_work *w, const Tm__DomainRow *row)
{
	domain_work_then *then = w->then;

	w->then = NULL;
	if (then != NULL)
		then(w->data, row);
}

static void end_work(struct domain_work *w, const Tm__DomainRow *row)
{
	answer(w, row);
	g_hash_table_destroy(w->seen);
	g_ptr_array_free(w->addresses, TRUE);
	g_ptr_array_free(w->dependents, TRUE);
	arena_free(&w->arena);
	g_free(w->name);
	g_free(w);
}

static Tm__ChangeDomain *domain_change(struct ask *a, char *name)
{
	Tm__ChangeDomain *op =
		ask_op(a, domain_home(ask_arena(a), name), TM__OP__WHAT_CHANGE_DOMAIN)
			->change_domain;

	op->name = arena_strdup(ask_arena(a), span_str(name));
	return op;
}

/* ---- the end of a pass ---- */

static void on_domain(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row);

static void on_finished(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct domain_work *w = data;

	if (r->outcome == TM__OUTCOME__DONE && is_deleting(w->row))
		log_info("domain deleted", LOG_STR("domain", w->name));
	if (r->what_case == TM__OP_RESULT__WHAT_DOMAIN)
		on_domain(w, a, TM__OUTCOME__DONE, r->domain->domain);
	else if (r->outcome ==
		 TM__OUTCOME__NO_ACCOUNT) /* another node has completed the deletion */
		domain_find(a, w->name, on_domain, w);
	else
		end_work(w, w->row);
}

static void on_dependent_removed(void *data, struct ask *a, const Tm__OpResult *r);

/* Mail for an alias domain must not reach a later customer who adds the deleted name. */
static void remove_dependent(struct domain_work *w, struct ask *a)
{
	const Tm__DirectoryEntry *entry =
		g_ptr_array_remove_index(w->dependents, w->dependents->len - 1);
	char *token_home = g_strconcat("/", entry->key, NULL);

	if (entry->row->domain != NULL)
		domain_change(a, entry->row->domain->name)->set_alias_of = true;
	else
		directory_ask_change(a, token_home, entry->key, entry->row->version, NULL);
	g_free(token_home);
	ask_send_op(a, on_dependent_removed, w);
}

static void finish_pass(struct domain_work *w, struct ask *a)
{
	if (w->dependents->len > 0) {
		remove_dependent(w, a);
		return;
	}
	Tm__ChangeDomain *op = domain_change(a, w->name);

	op->action = TM__CHANGE_DOMAIN__ACTION__FINISH;
	op->revision = w->row->revision;
	ask_send_op(a, on_finished, w);
}

static void on_dependent_removed(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct domain_work *w = data;

	if (r->outcome == TM__OUTCOME__DONE || r->outcome == TM__OUTCOME__NO_ACCOUNT ||
	    r->outcome == TM__OUTCOME__DOMAIN_REFUSES || r->outcome == TM__OUTCOME__CHANGED)
		finish_pass(w, a);
	else
		end_work(w, w->row);
}

static void on_revoked(void *data, bool is_complete)
{
	struct domain_work *w = data;

	if (is_complete)
		finish_pass(w, ask_new(front_loop(w->front)));
	else
		end_work(w, w->row);
}

/* A domain that is added again may belong to another customer. */
static bool changes_owner(const Tm__DomainRow *d)
{
	return is_deleting(d) || (!d->adopted && d->deleted != 0);
}

/* ---- refreshing ---- */

static void on_refreshed(void *data, struct ask *a, const Tm__OpResult *r);

/* Each address gets an ask of its own, whose memory is freed afterwards. */
static void refresh_more(struct domain_work *w)
{
	while (w->in_flight < CONCURRENT_REFRESHES && w->next < w->addresses->len &&
	       !front_is_stopping(w->front)) {
		w->in_flight++;
		member_refresh(ask_new(front_loop(w->front)), w->addresses->pdata[w->next++],
			       on_refreshed, w);
	}
	if (w->in_flight > 0)
		return;
	if (w->has_failed || front_is_stopping(w->front))
		end_work(w, w->row);
	else if (changes_owner(w->row))
		assigned_addresses_revoke(w->front, w->name, on_revoked, w);
	else
		finish_pass(w, ask_new(front_loop(w->front)));
}

/* An unavailable partition does not keep the change from the members in other partitions. */
static void on_refreshed(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct domain_work *w = data;

	(void)a;
	w->in_flight--;
	w->has_failed = w->has_failed || r->outcome != TM__OUTCOME__DONE;
	if (clock_boot_ms() >= w->answer_by_ms)
		answer(w, w->row);
	refresh_more(w);
}

/* ---- collecting the addresses ---- */

static void note_address(struct domain_work *w, const char *address, bool needs_refresh)
{
	if (g_hash_table_contains(w->seen, address))
		return;
	char *copy = arena_strdup(&w->arena, span_str(address));

	(void)g_hash_table_add(w->seen, copy);
	if (needs_refresh)
		g_ptr_array_add(w->addresses, copy);
}

static void note_if_ours(struct domain_work *w, const char *address)
{
	const char *domain = domain_of_address(&w->arena, address);

	if (domain != NULL && strcmp(domain, w->name) == 0)
		note_address(w, address, true);
}

static void note_dependent(void *data, const Tm__DirectoryEntry *entry)
{
	struct domain_work *w = data;
	const Tm__DirectoryRow *row = entry->row;

	if (strcmp(row->domain != NULL ? row->domain->alias_of : row->token->domain, w->name) == 0)
		g_ptr_array_add(w->dependents, arena_copy_message(&w->arena, &entry->base));
}

static void on_collected(void *data, struct ask *a, Tm__Outcome outcome)
{
	struct domain_work *w = data;

	(void)a;
	w->has_failed = w->has_failed || outcome != TM__OUTCOME__DONE;
	refresh_more(w);
}

static unsigned partition_count(const struct domain_work *w)
{
	return router_partitions(front_router(w->front));
}

static void scan_dependents(struct domain_work *w, struct ask *a, Tm__Outcome outcome, char *prefix,
			    directory_done *done)
{
	Tm__ReadDirectory query = TM__READ_DIRECTORY__INIT;

	query.prefix = prefix;
	if (outcome == TM__OUTCOME__DONE && is_deleting(w->row))
		directory_scan(a, partition_count(w), &query, note_dependent, done, w);
	else
		on_collected(w, a, outcome);
}

static void on_domains_scanned(void *data, struct ask *a, Tm__Outcome outcome)
{
	scan_dependents(data, a, outcome, (char[]){ TOKEN_PREFIX }, on_collected);
}

static void on_names_scanned(void *data, struct ask *a, Tm__Outcome outcome)
{
	scan_dependents(data, a, outcome, (char[]){ DOMAIN_PREFIX }, on_domains_scanned);
}

static void note_name_row(void *data, const Tm__DirectoryEntry *entry)
{
	note_if_ours(data, strchr(entry->key, '/') + 1);
}

static void on_accounts_scanned(void *data, bool is_complete)
{
	static char prefix[] = NAME_PREFIX;
	struct domain_work *w = data;
	Tm__ReadDirectory query = TM__READ_DIRECTORY__INIT;
	Tm__ListAccounts spellings = TM__LIST_ACCOUNTS__INIT;

	if (!is_complete) {
		on_collected(w, NULL, TM__OUTCOME__UNAVAILABLE);
		return;
	}
	account_filter_set_domain(&spellings, &w->arena, w->name);
	query.prefix = prefix;
	if (spellings.n_suffixes == 1)
		query.contains = spellings.suffixes[0];
	directory_scan(ask_new(front_loop(w->front)), partition_count(w), &query, note_name_row,
		       on_names_scanned, w);
}

static void note_account(void *data, const Tm__ListedAccount *account)
{
	note_if_ours(data, listed_account_name(account));
	for (size_t i = 0; i < account->n_former_names; i++)
		note_if_ours(data, account->former_names[i]);
}

/* Finds the accounts and aliases that have no member row. */
static void scan_names(struct domain_work *w)
{
	Tm__ListAccounts filter = TM__LIST_ACCOUNTS__INIT;

	filter.names_only = filter.by_former_names = true;
	account_filter_set_domain(&filter, &w->arena, w->name);
	account_scan(&(struct account_scan_options){ .loop = front_loop(w->front),
						     .partitions = partition_count(w),
						     .filter = &filter,
						     .each = note_account,
						     .done = on_accounts_scanned,
						     .data = w });
}

static void on_members(void *data, struct ask *a, const Tm__ReadFrame *f);

static void read_members(struct domain_work *w, struct ask *a, const char *after)
{
	(void)directory_ask_page(a, domain_home(&w->arena, w->name),
				 member_prefix(&w->arena, w->name), after);
	ask_send_read(a, on_members, w);
}

static void on_members(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct domain_work *w = data;
	const Tm__DirectoryPage *page = f->directory;

	if (f->outcome != TM__OUTCOME__DONE || page == NULL) {
		end_work(w, w->row);
		return;
	}
	for (size_t i = 0; i < page->n_entries; i++)
		note_address(w, member_address(page->entries[i]->key),
			     member_is_behind(page->entries[i]->row->member, w->row));
	if (page->more)
		read_members(w, a, page->entries[page->n_entries - 1]->key);
	else if (!w->row->adopted || is_deleting(w->row))
		scan_names(w);
	else
		refresh_more(w);
}

/* ---- a deletion begins with the DKIM keys and certificates ---- */

static void on_key_row(void *data, struct ask *a, const Tm__ReadFrame *f);

static void read_key_row(struct domain_work *w)
{
	struct ask *a = ask_new(front_loop(w->front));
	struct arena *arena = ask_arena(a);

	directory_ask_page(a, domain_home(arena, w->name), key_rows_prefix(arena, w->name), "")
		->limit = 1;
	ask_send_read(a, on_key_row, w);
}

static void on_key_row_deleted(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct domain_work *w = data;

	if ((r->outcome != TM__OUTCOME__DONE && r->outcome != TM__OUTCOME__CHANGED) ||
	    front_is_stopping(w->front)) {
		end_work(w, w->row);
		return;
	}
	key_announce(ask_loop(a));
	read_key_row(w);
}

static void on_key_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct domain_work *w = data;

	if (f->outcome != TM__OUTCOME__DONE) {
		end_work(w, w->row);
	} else if (directory_row_of(f) == NULL) {
		read_members(w, a, "");
	} else {
		Tm__ChangeDirectory *op =
			ask_op(a, domain_home(ask_arena(a), w->name), TM__OP__WHAT_CHANGE_DIRECTORY)
				->change_directory;

		op->key = arena_strdup(ask_arena(a), span_str(f->directory->entries[0]->key));
		op->expected = directory_row_of(f)->version;
		op->domain = arena_strdup(ask_arena(a), span_str(w->name));
		op->domain_number = w->row->number; /* The name may have been added again. */
		if (clock_boot_ms() >= w->answer_by_ms)
			answer(w, w->row);
		ask_send_op(a, on_key_row_deleted, w);
	}
}

static void on_domain(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row)
{
	struct domain_work *w = data;

	if (outcome != TM__OUTCOME__DONE || !domain_is_added(row) || !domain_has_work(row) ||
	    w->passes++ == PASSES_MAX) {
		end_work(w, row);
		return;
	}
	assert(w->in_flight == 0);
	g_hash_table_remove_all(w->seen);
	g_ptr_array_set_size(w->addresses, 0);
	arena_reset(&w->arena);
	w->next = 0;
	w->row = arena_copy_message(&w->arena, &row->base);
	if (is_deleting(row))
		read_key_row(w);
	else
		read_members(w, a, "");
}

void domain_work_start(struct front *f, const char *domain, uint64_t patience_ms,
		       domain_work_then *then, void *data)
{
	struct domain_work *w = g_new0(struct domain_work, 1);

	w->front = f;
	w->name = g_strdup(domain);
	w->then = then;
	w->data = data;
	w->answer_by_ms = clock_boot_ms() + patience_ms;
	arena_init(&w->arena);
	w->seen = g_hash_table_new(g_str_hash, g_str_equal);
	w->addresses = g_ptr_array_new();
	w->dependents = g_ptr_array_new();
	domain_find(ask_new(front_loop(f)), domain, on_domain, w);
}
