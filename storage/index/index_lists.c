/* index_lists.c: what there is of accounts and mailboxes, and what is no longer needed. */
#include "storage/base/err.h"
#include "storage/index/index_merge.h"

#include <stdatomic.h>
#include <stdlib.h>

/* ---- what there is ---- */

int index_list_read(struct kv *kv, const struct kv_snapshot *s, struct index_owner o,
		    struct index_list *ret)
{
	struct buf row = { 0 };
	struct index_key k;
	int rc = kv_get(kv, s, KV_SMALL, index_key_owner(&k, INDEX_LISTS, o), &row);

	if (rc == ERR_NOT_FOUND) {
		*ret = (struct index_list){ .next_id = 1 };
		rc = OK;
	} else if (rc == OK && !index_list_get(buf_span(&row), ret)) {
		rc = ERR_CORRUPT;
	}
	buf_free(&row);
	return rc;
}

void index_list_write(struct kv_batch *b, struct index_owner o, const struct index_list *l)
{
	struct buf row = { 0 };
	struct index_key k;

	index_list_put(l, &row);
	kv_batch_put(b, KV_SMALL, index_key_owner(&k, INDEX_LISTS, o), buf_span(&row));
	buf_free(&row);
}

uint32_t text_index_known(struct text_index *x, struct indexed_mailbox m)
{
	struct index_known k = { 0 };

	pthread_rwlock_rdlock(&x->lock);
	if (index_is_readable(x, m.partition) &&
	    index_known_read(x->kv, NULL, m, &k) == ERR_CORRUPT)
		atomic_store(&x->damaged, true);
	pthread_rwlock_unlock(&x->lock);
	return k.known;
}

int text_index_count_bodies(struct text_index *x, partition_id p, account_id a, uint64_t *ret)
{
	struct index_list l = { 0 };
	int rc = index_mend(x);

	if (rc == OK)
		rc = index_list_read(x->kv, NULL, owner_account(p, a), &l);
	if (rc == ERR_CORRUPT)
		atomic_store(&x->damaged, true);
	if (rc < 0)
		return rc;
	*ret = 0;
	for (uint32_t i = 0; i < l.count; i++)
		*ret += l.at[i].mails;
	index_list_free(&l);
	return OK;
}

void text_index_want(struct text_index *x, struct indexed_mailbox m)
{
	index_wanted_add(&index_shard_of(x, m.partition)->wanted, m);
}

bool text_index_is_wanted(const struct text_index *x, unsigned shard)
{
	return atomic_load(&x->shards[shard].wanted.count) > 0;
}

bool text_index_take_wanted(struct text_index *x, unsigned shard, struct indexed_mailbox *ret)
{
	return index_wanted_take(&x->shards[shard].wanted, ret);
}

void index_segment_delete(struct kv_batch *b, struct index_owner o, uint32_t segment)
{
	static const enum index_table tables[] = { INDEX_WORDS, INDEX_POSTS };
	struct index_key lo, hi;

	kv_batch_delete(b, KV_SMALL, index_key_segment(&lo, INDEX_HEADS, o, segment));
	for (int i = 0; i < 2; i++)
		kv_batch_delete_range(
			b, KV_MESSAGE,
			(struct kv_range){ index_key_segment(&lo, tables[i], o, segment),
					   index_key_segment(&hi, tables[i], o, segment + 1) });
}

/* ---- expunged mails ---- */

int text_index_must_drop(struct text_index *x, struct indexed_mailbox m)
{
	struct index_known k;
	int rc = index_mend(x);

	if (rc == OK)
		rc = index_known_read(x->kv, NULL, m, &k);
	return rc < 0 ? rc : index_numbers_are_many(&k);
}

int text_index_drop(struct text_index *x, struct indexed_mailbox m, const struct uidset *exist)
{
	struct kv_batch *b = kv_batch_new(x->kv);
	struct index_known k;
	int rc = index_known_read(x->kv, NULL, m, &k);

	if (rc == OK)
		rc = index_numbers_drop(x->kv, b, m, &k, exist);
	if (rc == OK)
		rc = index_write(x, b);
	kv_batch_free(&b);
	return rc;
}

/* ---- what is gone ---- */

/* The segments, and the bodies' numbers. */
static int forget_owner(struct text_index *x, struct kv *kv, struct index_owner o)
{
	struct index_list l = { 0 };
	struct index_key lo, hi;
	struct kv_batch *b = kv_batch_new(kv);
	int rc = index_list_read(kv, NULL, o, &l);

	for (uint32_t i = 0; i < l.count; i++)
		index_segment_delete(b, o, l.at[i].id);
	if (l.unfinished != 0)
		index_segment_delete(b, o, l.unfinished);
	static const guid first = { { 0 } };
	guid last;
	memset(&last, 0xff, sizeof(last));
	kv_batch_delete_range(
		b, KV_SMALL,
		(struct kv_range){ index_key_body(&lo, o, first), index_key_body(&hi, o, last) });
	kv_batch_delete_range(
		b, KV_SMALL,
		(struct kv_range){ index_key_segment(&lo, INDEX_IDS, o, 0),
				   index_key_segment(&hi, INDEX_IDS, o, UINT32_MAX) });
	kv_batch_delete(b, KV_SMALL, index_key_owner(&lo, INDEX_LISTS, o));
	if (rc == OK)
		rc = kv_write(kv, b, false);
	for (uint32_t i = 0; rc == OK && kv == x->kv && i < l.count; i++) {
		atomic_fetch_sub(&x->segments, 1);
		atomic_fetch_sub(&x->mails, l.at[i].mails);
	}
	index_recent_clear(&x->recent);
	kv_batch_free(&b);
	index_list_free(&l);
	return rc;
}

static int is_there(void *data, struct span key, struct span value)
{
	(void)key;
	(void)value;
	*(bool *)data = true;
	return 1;
}

/* When nothing is left of the old index, it goes as a whole; also if it can't be read. */
static void old_forget(struct text_index *x, struct indexed_mailbox m)
{
	const struct kv_range lists = { span_str("M"), span_str("N") };
	bool any = false;
	int rc = forget_owner(x, x->old, owner_mailbox(m));

	if (rc == OK)
		rc = kv_iterate(x->old, NULL, KV_SMALL, lists, is_there, &any);
	if (rc == ERR_CORRUPT || (rc == OK && !any))
		index_old_close(x); /* after other errors it is tidied later */
}

void index_old_done(struct text_index *x, struct indexed_mailbox m, uint32_t known)
{
	struct index_list l = { 0 };

	pthread_mutex_lock(&x->old_writer);
	if (x->old != NULL &&
	    (index_list_read(x->old, NULL, owner_mailbox(m), &l) < 0 || known >= l.known))
		old_forget(x, m);
	pthread_mutex_unlock(&x->old_writer);
	index_list_free(&l);
}

int text_index_forget(struct text_index *x, struct indexed_mailbox m)
{
	int rc = index_mend(x);

	if (rc < 0)
		return rc;
	struct kv_batch *b = kv_batch_new(x->kv);
	index_numbers_delete(b, m);
	rc = index_write(x, b);
	kv_batch_free(&b);
	pthread_mutex_lock(&x->old_writer);
	if (x->old != NULL)
		old_forget(x, m);
	pthread_mutex_unlock(&x->old_writer);
	return rc;
}

struct unstored {
	bool (*is_stored)(void *data, struct indexed_mailbox m, uint32_t uid);
	void *data;
	struct kv_batch *batch;
	bool has_any;
};

static int forget_if_unstored(void *data, struct span key, struct span value)
{
	struct unstored *u = data;
	struct index_known k;
	struct index_owner o;

	if (!index_key_get(key, &o) || !index_known_get(value, &k))
		return ERR_CORRUPT;
	const struct indexed_mailbox m = { o.partition, { o.id }, o.uidvalidity, k.account };

	if (k.known == 0 || u->is_stored(u->data, m, k.known))
		return OK;
	u->has_any = true;
	index_numbers_reset(u->batch, m);
	return OK;
}

int text_index_forget_unstored(struct text_index *x, partition_id p,
			       bool (*is_stored)(void *data, struct indexed_mailbox m,
						 uint32_t uid),
			       void *data)
{
	struct index_key k[2];
	const struct kv_range mailboxes = index_key_range(k, INDEX_MAILBOXES, p);
	int rc = index_mend(x);

	if (rc < 0)
		return rc;
	struct unstored u = { is_stored, data, kv_batch_new(x->kv), false };

	rc = kv_iterate(x->kv, NULL, KV_SMALL, mailboxes, forget_if_unstored, &u);
	if (rc == ERR_CORRUPT)
		atomic_store(&x->damaged, true);
	if (rc == OK && u.has_any)
		rc = index_write(x, u.batch);
	kv_batch_free(&u.batch);
	/* Otherwise the messages would return if the store were reopened. */
	return rc == OK && u.has_any ? kv_flush(x->kv) : rc;
}

/* ---- all mailboxes ---- */

struct all_lists {
	struct buf owners;   /* struct index_owner */
	struct buf accounts; /* of mailboxes, alike */
	uint64_t segments, mails;
};

static int note_list(void *data, struct span key, struct span value)
{
	struct all_lists *all = data;
	struct index_owner o;
	struct index_list l;

	if (!index_key_get(key, &o) || !index_list_get(value, &l))
		return ERR_CORRUPT;
	buf_put(&all->owners, &o, sizeof(o));
	all->segments += l.count;
	for (uint32_t i = 0; i < l.count; i++)
		all->mails += l.at[i].mails;
	index_list_free(&l);
	return OK;
}

static int note_mailbox(void *data, struct span key, struct span value)
{
	struct all_lists *all = data;
	struct index_known k;
	struct index_owner o;

	if (!index_key_get(key, &o) || !index_known_get(value, &k))
		return ERR_CORRUPT;
	buf_put(&all->owners, &o, sizeof(o));
	o = owner_account(o.partition, k.account);
	buf_put(&all->accounts, &o, sizeof(o));
	return OK;
}

static int read_lists(struct kv *kv, partition_id p, struct all_lists *ret)
{
	struct index_key k[2];

	return kv_iterate(kv, NULL, KV_SMALL, index_key_range(k, INDEX_LISTS, p), note_list, ret);
}

static int read_mailboxes(struct text_index *x, partition_id p, struct all_lists *ret)
{
	struct index_key k[2];

	return kv_iterate(x->kv, NULL, KV_SMALL, index_key_range(k, INDEX_MAILBOXES, p),
			  note_mailbox, ret);
}

/* The lists of the old index belong to mailboxes. It is deleted if it cannot be read. */
static void read_old_mailboxes(struct text_index *x, partition_id p, struct all_lists *ret)
{
	pthread_mutex_lock(&x->old_writer);
	if (x->old != NULL && read_lists(x->old, p, ret) < 0)
		index_old_close(x);
	pthread_mutex_unlock(&x->old_writer);
}

static void lists_free(struct all_lists *all)
{
	buf_free(&all->owners);
	buf_free(&all->accounts);
}

/* What is damaged is mended by the indexer. */
int index_count(struct text_index *x)
{
	struct all_lists all = { 0 };
	const struct kv_range lists = { span_str("M"), span_str("N") };
	int rc = kv_iterate(x->kv, NULL, KV_SMALL, lists, note_list, &all);

	if (rc == ERR_CORRUPT)
		atomic_store(&x->damaged, true);
	atomic_store(&x->segments, all.segments);
	atomic_store(&x->mails, all.mails);
	lists_free(&all);
	return rc == ERR_CORRUPT ? OK : rc;
}

/* fn may forget them. */
int text_index_each(struct text_index *x, partition_id p,
		    int (*fn)(void *data, struct indexed_mailbox m), void *data)
{
	struct all_lists all = { 0 };
	int rc = index_mend(x);

	if (rc == OK)
		rc = read_mailboxes(x, p, &all);
	if (rc == ERR_CORRUPT)
		atomic_store(&x->damaged, true);
	if (rc == OK)
		read_old_mailboxes(x, p, &all);
	for (size_t at = 0; rc == OK && at < all.owners.bytes; at += sizeof(struct index_owner)) {
		struct index_owner o;

		memcpy(&o, all.owners.at + at, sizeof(o));
		rc = fn(data,
			(struct indexed_mailbox){ o.partition, { o.id }, o.uidvalidity, { 0 } });
	}
	lists_free(&all);
	return rc;
}

static int by_owner(const void *va, const void *vb)
{
	const struct index_owner *a = va, *b = vb;

	if (a->partition.v != b->partition.v)
		return a->partition.v < b->partition.v ? -1 : 1;
	return (a->id > b->id) - (a->id < b->id);
}

/* The old index may be older than what was said to be done. */
static void tidy_old(struct text_index *x, partition_id p)
{
	struct all_lists old = { 0 };

	read_old_mailboxes(x, p, &old);
	for (size_t at = 0; at < old.owners.bytes; at += sizeof(struct index_owner)) {
		struct index_owner o;

		memcpy(&o, old.owners.at + at, sizeof(o));
		struct indexed_mailbox m = { o.partition, { o.id }, o.uidvalidity, { 0 } };
		index_old_done(x, m, text_index_known(x, m));
	}
	lists_free(&old);
}

int text_index_tidy(struct text_index *x, partition_id p)
{
	struct all_lists lists = { 0 }, mailboxes = { 0 };
	int rc = index_mend(x);

	tidy_old(x, p);
	if (rc == OK)
		rc = read_lists(x->kv, p, &lists);
	if (rc == OK)
		rc = read_mailboxes(x, p, &mailboxes);
	size_t size = sizeof(struct index_owner), count = mailboxes.accounts.bytes / size;
	if (count > 0)
		qsort(mailboxes.accounts.at, count, size, by_owner);
	for (size_t at = 0; rc == OK && at < lists.owners.bytes; at += size) {
		struct index_owner o;

		memcpy(&o, lists.owners.at + at, size);
		bool has_mailbox = count > 0 && bsearch(&o, mailboxes.accounts.at, count, size,
							by_owner) != NULL;

		if (has_mailbox)
			continue;
		index_merge_free(&index_shard_of(x, p)->merge); /* it may be this account's */
		rc = forget_owner(x, x->kv, o);
	}
	if (rc == ERR_CORRUPT)
		atomic_store(&x->damaged, true);
	lists_free(&lists);
	lists_free(&mailboxes);
	return rc;
}
