#include "storage/index/index_numbers.h"

#include "storage/base/bisect.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/index/index_sorted.h"

enum {
	CHUNK_BYTES = 8 * 1024, /* of a row, about: the last one is written again with each batch */
	CHUNKS_FEW = 4,
};

void index_numbers_free(struct index_numbers *n)
{
	free(n->at);
	*n = (struct index_numbers){ 0 };
}

static void add_run(struct index_numbers *n, struct number_run r)
{
	struct number_run *last = n->count == 0 ? NULL : &n->at[n->count - 1];

	if (last != NULL && last->uid + last->count == r.uid &&
	    last->number + last->count == r.number) {
		last->count += r.count;
		return;
	}
	if (n->count == n->capacity) {
		n->capacity = n->capacity == 0 ? 64 : n->capacity * 2;
		n->at = mem_resize(n->at, n->capacity, sizeof(*n->at));
	}
	n->at[n->count++] = r;
}

void index_numbers_add(struct index_numbers *n, uint32_t uid, uint32_t number)
{
	add_run(n, (struct number_run){ uid, number, 1 });
}

bool index_numbers_meet(const struct index_numbers *n, uint32_t lo, uint32_t hi)
{
	for (uint32_t i = 0; i < n->count; i++)
		if (n->at[i].number <= hi && n->at[i].number + (n->at[i].count - 1) >= lo)
			return true;
	return false;
}

/* The first range that does not end before `number`. */
static uint32_t range_at(const struct uidset *s, uint32_t number)
{
	struct bisect b = bisect_all(s->count);

	while (bisect_next(&b))
		bisect_go(&b, s->at[b.at].hi < number);
	return (uint32_t)b.lo;
}

void index_numbers_uids(const struct index_numbers *n, const struct uidset *numbers,
			struct uidset *uids)
{
	for (uint32_t i = 0; i < n->count; i++) {
		struct number_run r = n->at[i];
		uint32_t last = r.number + (r.count - 1);

		for (uint32_t j = range_at(numbers, r.number);
		     j < numbers->count && numbers->at[j].lo <= last; j++) {
			uint32_t lo = numbers->at[j].lo, hi = numbers->at[j].hi;

			lo = lo < r.number ? r.number : lo;
			hi = hi > last ? last : hi;
			uidset_add_range(uids, r.uid + (lo - r.number), r.uid + (hi - r.number));
		}
	}
}

/* ---- rows ---- */

/* Of each run: how far its UID is from the end of the one before, its count, and its number. */
static void runs_put(const struct index_numbers *n, struct buf *out)
{
	uint32_t behind = 0;

	for (uint32_t i = 0; i < n->count; i++) {
		buf_put_varint(out, n->at[i].uid - behind);
		buf_put_varint(out, n->at[i].count);
		buf_put_varint(out, n->at[i].number);
		behind = n->at[i].uid + n->at[i].count;
	}
}

static int runs_get(void *data, struct span key, struct span row)
{
	const uint8_t *at = (const uint8_t *)row.at, *end = at + row.bytes;
	uint64_t behind = 0, gap, count, number;

	(void)key;
	while (at < end) {
		if (!varint_get(&at, end, &gap) || !varint_get(&at, end, &count) ||
		    !varint_get(&at, end, &number) || gap > UINT32_MAX || count == 0 ||
		    count > UINT32_MAX || number == 0 || number + count - 1 > UINT32_MAX ||
		    behind + gap + count - 1 > UINT32_MAX)
			return ERR_CORRUPT;
		add_run(data, (struct number_run){ (uint32_t)(behind + gap), (uint32_t)number,
						   (uint32_t)count });
		behind += gap + count;
	}
	return OK;
}

bool index_known_get(struct span row, struct index_known *ret)
{
	const uint8_t *at = (const uint8_t *)row.at, *end = at + row.bytes;
	uint64_t account, known, chunks, kept;

	if (row.bytes == 0 || !varint_get(&at, end, &account) || !varint_get(&at, end, &known) ||
	    !varint_get(&at, end, &chunks) || !varint_get(&at, end, &kept) || at != end ||
	    known > UINT32_MAX || chunks > UINT32_MAX || kept > UINT32_MAX)
		return false;
	*ret = (struct index_known){
		{ account }, (uint32_t)known, (uint32_t)chunks, (uint32_t)kept
	};
	return true;
}

int index_known_read(struct kv *kv, const struct kv_snapshot *s, struct indexed_mailbox m,
		     struct index_known *ret)
{
	struct buf row = { 0 };
	struct index_key k;
	int rc = kv_get(kv, s, KV_SMALL, index_key_owner(&k, INDEX_MAILBOXES, owner_mailbox(m)),
			&row);

	if (rc == ERR_NOT_FOUND) {
		*ret = (struct index_known){ 0 };
		rc = OK;
	} else if (rc == OK && !index_known_get(buf_span(&row), ret)) {
		rc = ERR_CORRUPT;
	}
	buf_free(&row);
	return rc;
}

static void known_put(struct kv_batch *b, struct indexed_mailbox m, const struct index_known *k)
{
	struct buf row = { 0 };
	struct index_key key;

	buf_put_varint(&row, k->account.v);
	buf_put_varint(&row, k->known);
	buf_put_varint(&row, k->chunks);
	buf_put_varint(&row, k->kept);
	kv_batch_put(b, KV_SMALL, index_key_owner(&key, INDEX_MAILBOXES, owner_mailbox(m)),
		     buf_span(&row));
	buf_free(&row);
}

int index_numbers_read(struct kv *kv, const struct kv_snapshot *s, struct indexed_mailbox m,
		       struct index_numbers *ret)
{
	struct index_key lo, hi;
	struct kv_range range = {
		index_key_segment(&lo, INDEX_NUMBERS, owner_mailbox(m), 0),
		index_key_segment(&hi, INDEX_NUMBERS, owner_mailbox(m), UINT32_MAX),
	};

	return kv_iterate(kv, s, KV_SMALL, range, runs_get, ret);
}

/* The chunk must exist. Unlike an iteration, a lookup skips the levels that lack it. */
static int read_chunk(struct kv *kv, struct indexed_mailbox m, uint32_t chunk,
		      struct index_numbers *ret)
{
	struct buf row = { 0 };
	struct index_key k;
	struct span key = index_key_segment(&k, INDEX_NUMBERS, owner_mailbox(m), chunk);
	int rc = kv_get(kv, NULL, KV_SMALL, key, &row);

	if (rc == OK)
		rc = runs_get(ret, key, buf_span(&row));
	buf_free(&row);
	return rc == ERR_NOT_FOUND ? ERR_CORRUPT : rc;
}

/* In rows from chunk `at` on. */
static void put_chunks(struct kv_batch *b, struct indexed_mailbox m, uint32_t at,
		       const struct index_numbers *n, struct index_known *k)
{
	const uint32_t most = CHUNK_BYTES / 8;
	struct buf row = { 0 };
	struct index_key key;

	for (uint32_t from = 0; from < n->count; from += most) {
		struct index_numbers part = { .at = n->at + from,
					      .count = n->count - from < most ? n->count - from
									      : most };

		buf_reset(&row);
		runs_put(&part, &row);
		kv_batch_put(b, KV_SMALL,
			     index_key_segment(&key, INDEX_NUMBERS, owner_mailbox(m), at++),
			     buf_span(&row));
	}
	k->chunks = at;
	known_put(b, m, k);
	buf_free(&row);
}

int index_numbers_append(struct kv *kv, struct kv_batch *b, struct indexed_mailbox m,
			 struct index_known *k, const struct index_numbers *more)
{
	uint32_t last = k->chunks == 0 ? 0 : k->chunks - 1;
	struct index_numbers n = { 0 };
	int rc = k->chunks == 0 ? OK : read_chunk(kv, m, last, &n);

	for (uint32_t i = 0; rc == OK && i < more->count; i++)
		add_run(&n, more->at[i]);
	if (rc == OK)
		put_chunks(b, m, last, &n, k);
	index_numbers_free(&n);
	return rc;
}

void index_numbers_delete(struct kv_batch *b, struct indexed_mailbox m)
{
	struct index_key lo, hi;

	index_sorted_delete(b, m);
	kv_batch_delete(b, KV_SMALL, index_key_owner(&lo, INDEX_MAILBOXES, owner_mailbox(m)));
	kv_batch_delete_range(
		b, KV_SMALL,
		(struct kv_range){
			index_key_segment(&lo, INDEX_NUMBERS, owner_mailbox(m), 0),
			index_key_segment(&hi, INDEX_NUMBERS, owner_mailbox(m), UINT32_MAX) });
}

void index_numbers_reset(struct kv_batch *b, struct indexed_mailbox m)
{
	index_numbers_delete(b, m);
	known_put(b, m, &(struct index_known){ .account = m.account });
}

/* ---- what is expunged ---- */

bool index_numbers_are_many(const struct index_known *k)
{
	return k->chunks > CHUNKS_FEW + 2 * k->kept;
}

int index_numbers_drop(struct kv *kv, struct kv_batch *b, struct indexed_mailbox m,
		       struct index_known *k, const struct uidset *exist)
{
	struct index_numbers all = { 0 }, left = { 0 };
	int rc = index_numbers_read(kv, NULL, m, &all);

	for (uint32_t i = 0; rc == OK && i < all.count; i++) {
		struct number_run r = all.at[i];
		uint32_t last = r.uid + (r.count - 1);

		for (uint32_t j = range_at(exist, r.uid);
		     j < exist->count && exist->at[j].lo <= last; j++) {
			uint32_t lo = exist->at[j].lo < r.uid ? r.uid : exist->at[j].lo;
			uint32_t hi = exist->at[j].hi > last ? last : exist->at[j].hi;

			add_run(&left,
				(struct number_run){ lo, r.number + (lo - r.uid), hi - lo + 1 });
		}
	}
	if (rc == OK) {
		index_numbers_delete(b, m);
		put_chunks(b, m, 0, &left, k);
		k->kept = k->chunks;
		known_put(b, m, k);
	}
	index_numbers_free(&all);
	index_numbers_free(&left);
	return rc;
}
