/* store_account.c: accounts with all that is in them, names that are gone, threads, and results of
 * ops. */
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/state/store_private.h"

#include <assert.h>

/* What an account's walks find. */
struct account_walk {
	struct arena *a;
	struct stored_account *to;
	size_t counters; /* how many have theirs */
	size_t rights;   /* how many were looked at for theirs */
};

static int mailbox_row(void *data, struct span key, struct span value)
{
	struct account_walk *w = data;
	struct key_parts parts;
	Tm__MailboxRow *row = row_mailbox(value, w->a);

	if (row == NULL || !key_get(key, &parts) || parts.mailbox.v != row->id)
		return ERR_CORRUPT;
	w->to->mailboxes = arena_more(w->a, w->to->mailboxes, w->to->mailbox_count,
				      sizeof(w->to->mailboxes[0]));
	w->to->mailboxes[w->to->mailbox_count++] = (struct stored_mailbox){ row, NULL, NULL };
	return OK;
}

/* In the same order as the mailboxes, one for each. */
static int counters_row(void *data, struct span key, struct span value)
{
	struct account_walk *w = data;
	struct key_parts parts;
	Tm__CountersRow *row = row_counters(value, w->a);

	if (row == NULL || !key_get(key, &parts) || w->counters == w->to->mailbox_count ||
	    w->to->mailboxes[w->counters].row->id != parts.mailbox.v)
		return ERR_CORRUPT;
	w->to->mailboxes[w->counters++].counters = row;
	return OK;
}

/* In the same order, but only some have them. */
static int rights_row(void *data, struct span key, struct span value)
{
	struct account_walk *w = data;
	struct stored_account *to = w->to;
	struct key_parts parts;
	Tm__RightsRow *row = row_rights(value, w->a);

	if (row == NULL || !key_get(key, &parts))
		return ERR_CORRUPT;
	while (w->rights < to->mailbox_count && to->mailboxes[w->rights].row->id < parts.mailbox.v)
		w->rights++;
	if (w->rights == to->mailbox_count || to->mailboxes[w->rights].row->id != parts.mailbox.v)
		return ERR_CORRUPT;
	to->mailboxes[w->rights].rights = row;
	return OK;
}

static int share_row(void *data, struct span key, struct span value)
{
	struct account_walk *w = data;
	struct stored_account *to = w->to;
	struct key_parts parts;
	Tm__ShareRow *row = row_share(value, w->a);

	if (row == NULL || !key_get(key, &parts))
		return ERR_CORRUPT;
	to->shares = arena_more(w->a, to->shares, to->share_count, sizeof(to->shares[0]));
	to->shares[to->share_count++] = (struct stored_share){ arena_copy(w->a, parts.name), row };
	return OK;
}

static int subscription_row(void *data, struct span key, struct span value)
{
	struct account_walk *w = data;
	struct stored_account *to = w->to;
	bool declined = span_is(value, SUBSCRIPTION_DECLINED);
	struct span **names = declined ? &to->declined : &to->subscriptions;
	size_t *count = declined ? &to->declined_count : &to->subscription_count;
	struct key_parts parts;

	if (!key_get(key, &parts))
		return ERR_CORRUPT;
	*names = arena_more(w->a, *names, *count, sizeof(**names));
	(*names)[(*count)++] = arena_copy(w->a, parts.name);
	return OK;
}

static int tombstone_row(void *data, struct span key, struct span value)
{
	struct account_walk *w = data;
	struct stored_account *to = w->to;
	struct key_parts parts;
	const Tm__TombstoneRow *row = row_tombstone(value, w->a);

	if (row == NULL || !key_get(key, &parts))
		return ERR_CORRUPT;
	to->tombstones =
		arena_more(w->a, to->tombstones, to->tombstone_count, sizeof(to->tombstones[0]));
	to->tombstones[to->tombstone_count++] =
		(struct stored_tombstone){ arena_copy(w->a, parts.name), row->uidvalidity };
	return OK;
}

static int metadata_row(void *data, struct span key, struct span value)
{
	struct account_walk *w = data;
	struct stored_account *to = w->to;
	struct key_parts parts;
	Tm__MetadataRow *row = row_metadata(value, w->a);

	if (row == NULL || !key_get(key, &parts))
		return ERR_CORRUPT;
	to->metadata = arena_more(w->a, to->metadata, to->metadata_count, sizeof(to->metadata[0]));
	to->metadata[to->metadata_count++] =
		(struct stored_entry){ parts.mailbox, parts.reader, arena_copy(w->a, parts.name),
				       row };
	return OK;
}

static int account_walks(struct store_snapshot *s, struct pgen p, struct arena *a,
			 struct stored_account *to)
{
	static const struct {
		enum table table;
		kv_row_fn fn;
	} walks[] = { { TABLE_MAILBOX, mailbox_row },
		      { TABLE_COUNTERS, counters_row },
		      { TABLE_SUBSCRIPTION, subscription_row },
		      { TABLE_TOMBSTONE, tombstone_row },
		      { TABLE_METADATA, metadata_row },
		      { TABLE_RIGHTS, rights_row },
		      { TABLE_SHARE, share_row } };
	struct key_parts parts = { .p = p, .account = { to->row->id } };
	struct account_walk w = { .a = a, .to = to };
	int rc = OK;

	for (size_t i = 0; rc == OK && i < sizeof(walks) / sizeof(walks[0]); i++) {
		parts.table = walks[i].table;
		rc = store_walk(s, &parts, 1, walks[i].fn, &w);
	}
	return rc == OK && w.counters != to->mailbox_count ? ERR_CORRUPT : rc;
}

int store_usage(struct store_snapshot *s, partition_id partition, account_id a, struct arena *arena,
		Tm__UsageRow **usage, Tm__QuotaRow **quota)
{
	struct pgen p = store_pgen(s->store, partition);
	struct key k;

	int rc = store_lookup(s, TABLE_USAGE, key_usage(&k, p, a));
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? ERR_CORRUPT : rc;
	*usage = row_usage(buf_span(&s->value), arena);
	*quota = NULL;
	rc = store_lookup(s, TABLE_QUOTA, key_quota(&k, p, a));
	if (rc == OK)
		*quota = row_quota(buf_span(&s->value), arena);
	bool corrupt = *usage == NULL || (rc == OK && *quota == NULL);
	if (corrupt)
		return ERR_CORRUPT;
	return rc == ERR_NOT_FOUND ? OK : rc;
}

int store_find_entry(struct store_snapshot *s, partition_id p, account_id a, struct span name)
{
	struct key k;

	if (name.bytes > METADATA_NAME_MAX_BYTES)
		return ERR_NOT_FOUND;
	return store_lookup(
		s, TABLE_METADATA,
		key_metadata(&k, store_pgen(s->store, p), a, (mailbox_id){ 0 }, 0, name));
}

/* Rows of two tables, both in the order of accounts. */
struct usages_walk {
	struct arena a; /* of one row */
	struct arena kept;
	struct own_quota {
		account_id account;
		struct quota quota;
	} * own;
	size_t count;
	size_t at; /* the first whose account has not come */
	int (*fn)(void *data, const Tm__UsageRow *usage, const struct quota *own);
	void *data;
};

static int keep_quota(void *data, struct span key, struct span value)
{
	struct usages_walk *w = data;
	struct key_parts parts;

	arena_reset(&w->a);
	const Tm__QuotaRow *row = row_quota(value, &w->a);
	if (row == NULL || !key_get(key, &parts))
		return ERR_CORRUPT;
	w->own = arena_more(&w->kept, w->own, w->count, sizeof(w->own[0]));
	w->own[w->count++] = (struct own_quota){ parts.account, quota_of_row(row) };
	return OK;
}

static int tell_usage(void *data, struct span key, struct span value)
{
	struct usages_walk *w = data;
	struct quota own = quota_all(QUOTA_PRESET);
	struct key_parts parts;

	arena_reset(&w->a);
	const Tm__UsageRow *row = row_usage(value, &w->a);
	if (row == NULL || !key_get(key, &parts))
		return ERR_CORRUPT;
	while (w->at < w->count && w->own[w->at].account.v < parts.account.v)
		w->at++;
	if (w->at < w->count && w->own[w->at].account.v == parts.account.v)
		own = w->own[w->at].quota;
	return w->fn(w->data, row, &own);
}

int store_usages(struct store_snapshot *s, partition_id p,
		 int (*fn)(void *data, const Tm__UsageRow *usage, const struct quota *own),
		 void *data)
{
	struct usages_walk w = { .fn = fn, .data = data };
	struct key_parts parts = { .p = store_pgen(s->store, p), .table = TABLE_QUOTA };

	arena_init(&w.a);
	arena_init(&w.kept);
	int rc = store_walk(s, &parts, 0, keep_quota, &w);
	parts.table = TABLE_USAGE;
	if (rc == OK)
		rc = store_walk(s, &parts, 0, tell_usage, &w);
	arena_free(&w.a);
	arena_free(&w.kept);
	return rc;
}

int store_account(struct store_snapshot *s, partition_id partition, struct span name,
		  struct arena *a, struct stored_account *ret)
{
	struct pgen p = store_pgen(s->store, partition);
	struct stored_account to = { 0 };
	struct key k;

	if (name.bytes > ACCOUNT_NAME_MAX_BYTES)
		return ERR_NOT_FOUND;
	int rc = store_lookup(s, TABLE_ACCOUNT, key_account(&k, p, name));
	if (rc < 0)
		return rc;
	to.row = row_account(buf_span(&s->value), a);
	if (to.row == NULL)
		return ERR_CORRUPT;
	rc = store_usage(s, partition, (account_id){ to.row->id }, a, &to.usage, &to.quota);
	if (rc == OK)
		rc = account_walks(s, p, a, &to);
	if (rc == OK)
		*ret = to;
	return rc;
}

struct accounts_walk {
	struct arena *a;
	int (*fn)(void *data, const Tm__AccountRow *row);
	void *data;
	struct span needle;
};

static int account_row(void *data, struct span key, struct span value)
{
	struct accounts_walk *w = data;

	(void)key;
	if (w->needle.bytes > 0 &&
	    memmem(value.at, value.bytes, w->needle.at, w->needle.bytes) == NULL)
		return OK;
	arena_reset(w->a);
	const Tm__AccountRow *row = row_account(value, w->a);
	return row == NULL ? ERR_CORRUPT : w->fn(w->data, row);
}

int store_accounts(struct store_snapshot *s, partition_id p, struct arena *a,
		   int (*fn)(void *data, const Tm__AccountRow *row), void *data)
{
	return store_some_accounts(s, p, &(struct account_range){ "", "" }, a, fn, data);
}

int store_some_accounts(struct store_snapshot *s, partition_id p, const struct account_range *which,
			struct arena *a, int (*fn)(void *data, const Tm__AccountRow *row),
			void *data)
{
	struct accounts_walk w = { a, fn, data, span_str(which->needle) };
	struct key_parts parts = { .p = store_pgen(s->store, p), .table = TABLE_ACCOUNT };
	struct store_range r;

	store_walk_init(&r, s, &parts, 0);
	r.range.lo = key_account(&r.lo, parts.p, span_str(which->from));
	return store_walk_run(&r, TABLE_ACCOUNT, account_row, &w);
}

int store_account_row(struct store_snapshot *s, partition_id p, struct span name, struct arena *a,
		      Tm__AccountRow **ret)
{
	struct key k;
	int rc = store_lookup(s, TABLE_ACCOUNT, key_account(&k, store_pgen(s->store, p), name));

	if (rc != OK)
		return rc;
	*ret = row_account(buf_span(&s->value), a);
	return *ret == NULL ? ERR_CORRUPT : OK;
}

struct shares_walk {
	struct arena *a;
	int (*fn)(void *data, struct span owner, const Tm__ShareRow *row);
	void *data;
};

static int one_share(void *data, struct span key, struct span value)
{
	const struct shares_walk *w = data;
	struct key_parts parts;
	const Tm__ShareRow *row = row_share(value, w->a);

	if (row == NULL || !key_get(key, &parts))
		return ERR_CORRUPT;
	return w->fn(w->data, parts.name, row);
}

int store_shares(struct store_snapshot *s, partition_id p, account_id account, struct arena *a,
		 int (*fn)(void *data, struct span owner, const Tm__ShareRow *row), void *data)
{
	struct shares_walk w = { a, fn, data };
	struct key_parts parts = { .p = store_pgen(s->store, p),
				   .table = TABLE_SHARE,
				   .account = account };

	return store_walk(s, &parts, 1, one_share, &w);
}

int store_tombstone(struct store_snapshot *s, partition_id p, account_id account, struct span name,
		    uint32_t *uidvalidity)
{
	struct key k;
	struct arena a;

	if (name.bytes > MAILBOX_NAME_MAX_BYTES)
		return ERR_NOT_FOUND;
	int rc = store_lookup(s, TABLE_TOMBSTONE,
			      key_tombstone(&k, store_pgen(s->store, p), account, name));
	if (rc < 0)
		return rc;
	arena_init(&a);
	const Tm__TombstoneRow *row = row_tombstone(buf_span(&s->value), &a);
	if (row == NULL)
		rc = ERR_CORRUPT;
	else
		*uidvalidity = row->uidvalidity;
	arena_free(&a);
	return rc;
}

static int thread_of(const struct buf *value, uint64_t *thread)
{
	if (value->bytes != 8)
		return ERR_CORRUPT;
	*thread = be64_get((const uint8_t *)value->at);
	return OK;
}

int store_threadref(struct store_snapshot *s, partition_id p, account_id a, uint64_t hash,
		    uint64_t *thread)
{
	struct key k;
	int rc = store_lookup(s, TABLE_THREADREF,
			      key_threadref(&k, store_pgen(s->store, p), a, hash));

	return rc < 0 ? rc : thread_of(&s->value, thread);
}

int store_threadref_in_memory(struct store *s, partition_id p, account_id a, uint64_t hash,
			      uint64_t *thread)
{
	struct buf value = { 0 };
	struct key k;
	int rc = kv_get_tier(s->state, KV_MEMORY, table_family(TABLE_THREADREF),
			     key_threadref(&k, store_pgen(s, p), a, hash), &value);

	if (rc == OK)
		rc = thread_of(&value, thread);
	buf_free(&value);
	return rc;
}

/* ---- results of ops ---- */

int store_dedup(struct store_snapshot *s, partition_id p, client_id c, struct arena *a,
		Tm__DedupRow *ret)
{
	struct key k;
	int rc = store_lookup(s, TABLE_DEDUP, key_dedup(&k, store_pgen(s->store, p), c));
	const Tm__DedupRow *row = rc < 0 ? NULL : row_dedup(buf_span(&s->value), a);

	if (rc == OK && row == NULL)
		rc = ERR_CORRUPT;
	if (rc == OK)
		*ret = *row;
	return rc;
}

bool store_may_have_dedup(struct store *s, partition_id p, client_id c)
{
	struct buf value = { 0 };
	struct key k;
	int rc = kv_get_tier(s->state, KV_MEMORY, table_family(TABLE_DEDUP),
			     key_dedup(&k, store_pgen(s, p), c), &value);

	buf_free(&value);
	return rc != ERR_NOT_FOUND;
}

struct dedups_walk {
	struct arena *a;
	int (*fn)(void *data, client_id c, const Tm__DedupRow *row);
	void *data;
};

static int dedup_row(void *data, struct span key, struct span value)
{
	struct dedups_walk *w = data;
	struct key_parts parts;

	arena_reset(w->a);
	const Tm__DedupRow *row = row_dedup(value, w->a);
	if (row == NULL || !key_get(key, &parts))
		return ERR_CORRUPT;
	return w->fn(w->data, parts.client, row);
}

int store_dedups(struct store_snapshot *s, partition_id p, struct arena *a,
		 int (*fn)(void *data, client_id c, const Tm__DedupRow *row), void *data)
{
	struct dedups_walk w = { a, fn, data };
	struct key_parts parts = { .p = store_pgen(s->store, p), .table = TABLE_DEDUP };

	return store_walk(s, &parts, 0, dedup_row, &w);
}

struct outbox_walk {
	struct arena *a;
	int (*fn)(void *data, client_id move, const Tm__OutboxRow *row);
	void *data;
};

static int outbox_row(void *data, struct span key, struct span value)
{
	struct outbox_walk *w = data;
	struct key_parts parts;

	arena_reset(w->a);
	const Tm__OutboxRow *row = row_outbox(value, w->a);
	if (row == NULL || !key_get(key, &parts))
		return ERR_CORRUPT;
	return w->fn(w->data, parts.client, row);
}

int store_outbox(struct store_snapshot *s, partition_id p, struct arena *a,
		 int (*fn)(void *data, client_id move, const Tm__OutboxRow *row), void *data)
{
	struct outbox_walk w = { a, fn, data };
	struct key_parts parts = { .p = store_pgen(s->store, p), .table = TABLE_OUTBOX };

	return store_walk(s, &parts, 0, outbox_row, &w);
}

struct directory_walk {
	struct arena *a;
	int (*fn)(void *data, const char *key, const Tm__DirectoryRow *row);
	void *data;
};

static int directory_row(void *data, struct span key, struct span value)
{
	struct directory_walk *w = data;
	struct key_parts parts;

	arena_reset(w->a);
	const Tm__DirectoryRow *row = row_directory(value, w->a);
	if (row == NULL || !key_get(key, &parts))
		return ERR_CORRUPT;
	return w->fn(w->data, arena_strdup(w->a, parts.name), row);
}

int store_directory(struct store_snapshot *s, partition_id p, struct arena *a,
		    int (*fn)(void *data, const char *key, const Tm__DirectoryRow *row), void *data)
{
	struct directory_walk w = { a, fn, data };
	struct key_parts parts = { .p = store_pgen(s->store, p), .table = TABLE_DIRECTORY };

	return store_walk(s, &parts, 0, directory_row, &w);
}
