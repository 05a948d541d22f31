/* read_accounts.c: the names of a partition's accounts, a page at a time. Each page is a read of
 * its own, from a snapshot of its own: an account that comes or goes meanwhile is in the list or
 * not. Or one account that is in a group, those with whom something may be shared, those that are
 * not settled. */
#include "storage/base/account_binding.h"
#include "storage/base/account_filter.h"
#include "storage/base/account_row.h"
#include "storage/base/clock.h"
#include "storage/base/domain_filter.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/read/reader_kinds.h"
#include "storage/state/flusher.h"
#include "storage/state/rows.h"
#include "storage/state/store_queue.h"

#include <glib.h>
#include <string.h>

enum { LISTED_FIXED_BYTES = 112 }; /* of an account, beside its name */
static_assert(ACCOUNTS_PAGE_MAX * (ACCOUNT_NAME_MAX_BYTES + LISTED_FIXED_BYTES) <=
		      READ_FRAME_MAX_BYTES,
	      "a page is one frame");

struct accounts_reader {
	struct reader r;
	struct flusher *flusher;
	const struct quota_presets *presets;
	struct domain_filter *domains;
	struct store_snapshot *snapshot; /* while the page is made */
	struct arena arena;              /* the page */
	size_t more_bytes;               /* of all names of groups and owners in the page */
	char after[ACCOUNT_NAME_MAX_BYTES + 1];
	const char *group; /* NULL: all accounts */
	bool shares, unsettled, renamed;
	uint32_t keep_deleted;           /* only those that do not follow it yet; 0: all */
	const Tm__ListAccounts *request; /* a copy */
	Tm__AccountList list;
};

static int take_share(void *data, struct span owner, const Tm__ShareRow *row)
{
	struct accounts_reader *r = data;
	Tm__ListedAccount *a = r->list.accounts[r->list.n_accounts];
	Tm__ListedShare *s;

	a->shares = arena_more(&r->arena, a->shares, a->n_shares, sizeof(*a->shares));
	s = arena_alloc(&r->arena, sizeof(*s));
	tm__listed_share__init(s);
	s->owner = arena_strdup(&r->arena, owner);
	s->account = row->account;
	s->listseq = row->listseq;
	a->shares[a->n_shares++] = s;
	r->more_bytes += owner.bytes + sizeof(*s);
	return OK;
}

/* Into the page only if there are any. */
static int take_shares(struct accounts_reader *r, const Tm__AccountRow *row)
{
	Tm__ListedAccount *a = arena_alloc(&r->arena, sizeof(*a));

	tm__listed_account__init(a);
	a->id = row->id;
	r->list.accounts[r->list.n_accounts] = a;
	int rc = store_shares(r->snapshot, r->r.partition, (account_id){ row->id }, &r->arena,
			      take_share, r);
	if (a->n_shares > 0) {
		a->name = arena_strdup(&r->arena, span_str(row->name));
		r->list.n_accounts++;
	}
	return rc;
}

static int take_usage(struct accounts_reader *r, account_id id, Tm__ListedAccount *a)
{
	Tm__QuotaRow *own = NULL;
	int rc = store_usage(r->snapshot, r->r.partition, id, &r->arena, &a->usage, &own);

	a->own_storage = own == NULL ? NULL : own->bytes;
	if (rc == OK && r->presets != NULL) {
		struct quota q = quota_of_row(own);

		q = quota_in_force(&q, r->presets);
		a->limits = quota_to_row(&q, &r->arena);
	}
	return rc;
}

/* Has it the mailbox for deleted mail that it should have, or none? */
static bool is_keeping_right(const struct accounts_reader *r, const Tm__AccountRow *row)
{
	uint32_t days = row->keep_deleted != 0 ? row->keep_deleted : r->keep_deleted;

	if (days <= 1 && row->kept_until != 0)
		return row->kept_until > clock_real_seconds();
	return (days > 1) == (row->has_kept != 0);
}

/* What is not the system's own (storage/change/evaluate_rights.c), and was not on a page before. */
static bool is_wanted(const struct accounts_reader *r, const Tm__AccountRow *row)
{
	return (row->name[0] != '/' || r->shares) && strcmp(row->name, r->after) > 0 &&
	       !(r->unsettled && row->settled) &&
	       !(r->renamed && row->current_name[0] == '\0' && !account_is_bound(row)) &&
	       (!r->request->external || account_is_external(row)) &&
	       (r->keep_deleted == 0 || !is_keeping_right(r, row)) &&
	       account_filter_selects_role(r->request, row->role) &&
	       (r->group == NULL || row_in_group(row, r->group)) &&
	       account_filter_selects(r->request, account_current_name(row), row->former_names,
				      row->n_former_names);
}

static void take_names(struct accounts_reader *r, const Tm__AccountRow *row, Tm__ListedAccount *a)
{
	a->name = arena_strdup(&r->arena, span_str(row->name));
	a->current_name = arena_strdup(&r->arena, span_str(row->current_name));
	r->more_bytes += strlen(row->current_name);
	a->former_names = arena_alloc(&r->arena, (row->n_former_names + 1) * sizeof(char *));
	for (size_t i = 0; i < row->n_former_names; i++) {
		a->former_names[a->n_former_names++] =
			arena_strdup(&r->arena, span_str(row->former_names[i]));
		r->more_bytes += strlen(row->former_names[i]);
	}
}

static int take_account(void *data, const Tm__AccountRow *row)
{
	struct accounts_reader *r = data;

	if (!is_wanted(r, row))
		return OK;
	if (r->request->with_entry[0] != '\0') {
		int rc = store_find_entry(r->snapshot, r->r.partition, (account_id){ row->id },
					  span_str(r->request->with_entry));

		if (rc != OK)
			return rc == ERR_NOT_FOUND ? OK : rc;
	}
	if (r->list.n_accounts == ACCOUNTS_PAGE_MAX || r->more_bytes > READ_FRAME_MAX_BYTES ||
	    (r->group != NULL && r->list.n_accounts > 0)) {
		r->list.more = true;
		return ERR_TOO_BIG; /* ends the walk */
	}
	if (r->shares)
		return take_shares(r, row);
	Tm__ListedAccount *a = arena_alloc(&r->arena, sizeof(*a));

	tm__listed_account__init(a);
	take_names(r, row, a);
	a->role = row->role;
	if (r->request->names_only) {
		r->list.accounts[r->list.n_accounts++] = a;
		return OK;
	}
	a->id = row->id;
	a->created = row->created;
	a->suspended = row->suspended;
	a->groups = arena_alloc(&r->arena, (row->n_groups + 1) * sizeof(*a->groups));
	for (size_t i = 0; i < row->n_groups; i++) {
		a->groups[a->n_groups++] = arena_strdup(&r->arena, span_str(row->groups[i]));
		r->more_bytes += strlen(row->groups[i]);
	}
	a->scope = row->scope;
	a->names = row->names;
	a->keep_deleted = row->keep_deleted;
	a->has_kept = row->has_kept;
	a->last_login = row->last_login;
	if (row->binding != NULL) {
		a->binding = arena_copy_message(&r->arena, &row->binding->base);
		r->more_bytes += tm__binding__get_packed_size(row->binding);
	}
	a->blocked = arena_strdup(&r->arena, span_str(row->blocked));
	a->networks = arena_alloc(&r->arena, (row->n_networks + 1) * sizeof(*a->networks));
	for (size_t i = 0; i < row->n_networks; i++)
		a->networks[a->n_networks++] = arena_strdup(&r->arena, span_str(row->networks[i]));
	r->list.accounts[r->list.n_accounts++] = a;
	int rc = take_usage(r, (account_id){ row->id }, a);

	if (rc == OK && r->request->queue_folders && r->request->n_keys == 1 && row->queue != NULL)
		rc = store_queue_folders(r->snapshot, r->r.partition, (account_id){ row->id },
					 &r->arena, a);
	return rc;
}

static int note_domains(void *data, const Tm__AccountRow *row)
{
	domain_filter_add(data, row);
	return OK;
}

static int take_accounts(struct accounts_reader *r, struct arena *rows)
{
	const Tm__ListAccounts *q = r->request;
	const struct account_range range = { r->after,
					     q->n_suffixes == 1 ? q->suffixes[0] : q->contains };

	if (q->n_keys == 0 && q->n_suffixes > 0 && !domain_filter_is_complete(r->domains) &&
	    store_accounts(r->snapshot, r->r.partition, rows, note_domains, r->domains) == OK)
		domain_filter_set_complete(r->domains);
	if (q->n_keys == 0)
		return store_some_accounts(r->snapshot, r->r.partition, &range, rows, take_account,
					   r);
	for (size_t i = 0; i < q->n_keys; i++) {
		struct span key =
			span_of(q->keys[i], strnlen(q->keys[i], ACCOUNT_NAME_MAX_BYTES + 1));
		Tm__AccountRow *row;
		int rc = store_account_row(r->snapshot, r->r.partition, key, rows, &row);

		if (rc == OK)
			rc = take_account(r, row);
		if (rc != OK && rc != ERR_NOT_FOUND)
			return rc;
	}
	return OK;
}

/* Rows are written a second behind what was answered: that has to be in the list. (Who asks for a
 * group has looked at what is in memory, where that is, too; and anybody may ask for any group.) */
static int read_page_rows(struct accounts_reader *r)
{
	struct arena rows;
	int rc = r->group != NULL || r->shares || r->unsettled || r->renamed ||
				 r->keep_deleted != 0 || r->request->may_lag
			 ? OK
			 : flusher_flush_partition(r->flusher, r->r.partition);

	if (rc == OK)
		rc = store_snapshot_open(r->r.store, &r->snapshot);
	r->list.accounts = arena_alloc(&r->arena, ACCOUNTS_PAGE_MAX * sizeof(*r->list.accounts));
	arena_init(&rows);
	if (rc == OK)
		rc = take_accounts(r, &rows);
	arena_free(&rows);
	store_snapshot_close(&r->snapshot);
	return rc;
}

static int accounts_next(struct reader *reader, Tm__ReadFrame *frame)
{
	struct accounts_reader *r = (struct accounts_reader *)reader;
	int rc = domain_filter_excludes(r->domains, r->request->suffixes, r->request->n_suffixes)
			 ? OK
			 : read_page_rows(r);

	if (rc != OK && !r->list.more)
		return rc;
	frame->accounts = &r->list;
	frame->end = true;
	return 0;
}

static void accounts_free(struct reader *reader)
{
	struct accounts_reader *r = (struct accounts_reader *)reader;

	domain_filter_unref(&r->domains);
	arena_free(&r->arena);
	g_free(r);
}

struct reader *accounts_reader_new(const Tm__ListAccounts *request, struct store *store,
				   struct flusher *flusher, const struct quota_presets *presets,
				   struct domain_filter *domains, partition_id p)
{
	struct accounts_reader *r = g_new0(struct accounts_reader, 1);

	r->r = (struct reader){
		.next = accounts_next, .free = accounts_free, .store = store, .partition = p
	};
	r->flusher = flusher;
	r->domains = domain_filter_ref(domains);
	r->shares = request->shares;
	r->unsettled = request->unsettled;
	r->renamed = request->renamed;
	r->keep_deleted = request->keep_deleted;
	r->presets = presets;
	arena_init(&r->arena);
	r->request = arena_copy_message(&r->arena, &request->base);
	g_strlcpy(r->after, request->after, sizeof(r->after));
	if (request->group[0] != '\0')
		r->group = arena_strdup(&r->arena, span_str(request->group));
	tm__account_list__init(&r->list);
	return &r->r;
}
