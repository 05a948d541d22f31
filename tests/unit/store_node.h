/* store_node.h: what a node has of storage/state, over a real RocksDB: flusher, store, young. */
#ifndef TESTS_UNIT_STORE_NODE_H
#define TESTS_UNIT_STORE_NODE_H

#include "tests/unit/storage_fixture.h"
#include "tests/unit/storage_records.h"

#include "storage/state/flusher.h"
#include "storage/state/gone_rows.h"
#include "storage/state/store.h"
#include "storage/state/young.h"

enum { PARTITIONS = 2, INBOX = 1, OTHER = 2 };

struct node {
	struct fixture_dir dir;
	struct kv *kv;
	struct young *young;
	struct gone_rows *gone;
	struct store *store;
	struct flusher *flusher;
	struct flush_partition f;
	struct entry_maker maker;
};

static inline void node_open(struct node *n)
{
	n->kv = kv_make(&n->dir, false);
	n->young = young_new();
	n->gone = gone_rows_new();
	ck_assert_int_eq(store_open(n->kv, n->young, PARTITIONS, &n->store), OK);
	ck_assert_int_eq(flusher_open(&(struct flusher_options){ .state = n->kv,
								 .young = n->young,
								 .gone = n->gone },
				      &n->flusher),
			 OK);
	n->f = (struct flush_partition){ .p = store_pgen(n->store, (partition_id){ 0 }) };
	ck_assert_int_eq(flusher_register(n->flusher, &n->f), OK);
}

static inline void node_close(struct node *n)
{
	flusher_unregister(n->flusher, &n->f);
	flusher_close(&n->flusher);
	store_close(&n->store);
	young_free(&n->young);
	gone_rows_free(&n->gone);
	kv_close(&n->kv);
}

static inline void node_make(struct node *n)
{
	*n = (struct node){ .dir = dir_make() };
	maker_init(&n->maker);
	node_open(n);
}

static inline void node_free(struct node *n)
{
	node_close(n);
	arena_free(&n->maker.a);
	dir_remove(&n->dir);
}

/* What apply does on a loop: young, then pending. */
static inline void node_apply(struct node *n)
{
	struct log_entry *e = maker_end(&n->maker);
	struct arena a;
	Tm__LogEntry *decoded;

	arena_init(&a);
	ck_assert_int_eq(log_entry_decode(e, &a, &decoded), OK);
	ck_assert_int_eq(young_add(n->young, e, decoded), OK);
	flusher_add(n->flusher, &n->f, &e, 1);
	log_entry_unref(&e);
	arena_free(&a);
}

static inline void node_flush(struct node *n)
{
	ck_assert_int_eq(flusher_flush_now(n->flusher, false), OK);
	ck_assert_int_eq(atomic_load(&n->f.error), OK);
}

static inline void two_mailboxes(struct node *n)
{
	node_make(n);
	maker_begin(&n->maker, 100);
	put_account(&n->maker, 1, "ann");
	put_mailbox(&n->maker, 1, INBOX, "INBOX");
	put_mailbox(&n->maker, 1, OTHER, "Other");
	node_apply(n);
}

static inline int message(struct node *n, uint64_t m, uint32_t uid, struct message_info *ret)
{
	return store_message(n->store, (partition_id){ 0 }, (mailbox_id){ m }, (msg_uid){ uid },
			     ret);
}

static inline void body_is(struct node *n, guid g, const char *text)
{
	struct buf b = { 0 };

	ck_assert_int_eq(store_body(n->store, (partition_id){ 0 }, g, 0, strlen(text), &b), OK);
	ck_assert(span_eq(buf_span(&b), span_str(text)));
	buf_free(&b);
}

static inline struct store_snapshot *snapshot(struct node *n)
{
	struct store_snapshot *s;

	ck_assert_int_eq(store_snapshot_open(n->store, &s), OK);
	return s;
}

static inline uint64_t applied(struct node *n)
{
	struct store_snapshot *s = snapshot(n);
	struct log_pos c;

	ck_assert_int_eq(store_applied(s, (partition_id){ 0 }, &c), OK);
	store_snapshot_close(&s);
	return c.seq.v;
}

struct flags_seen {
	size_t count;
	struct flags_row last;
	uint32_t uids[64];
};

static inline int see_flags(void *data, const struct flags_row *row)
{
	struct flags_seen *s = data;

	if (s->count < 64)
		s->uids[s->count] = row->uid;
	s->count++;
	s->last = *row;
	return OK;
}

static inline struct flags_seen flags_of(struct node *n, uint64_t m)
{
	static struct flags_seen seen;
	struct store_snapshot *s = snapshot(n);

	memset(&seen, 0, sizeof(seen));
	ck_assert_int_eq(store_flags(s, (partition_id){ 0 }, (mailbox_id){ m }, see_flags, &seen),
			 OK);
	store_snapshot_close(&s);
	return seen;
}

static inline int count_candidate(void *data, guid g, const struct candidate_row *row)
{
	(void)g;
	ck_assert_uint_ge(row->chunks, 1);
	(*(size_t *)data)++;
	return OK;
}

static inline size_t candidates(struct node *n)
{
	struct store_snapshot *s = snapshot(n);
	size_t count = 0;

	ck_assert_int_eq(store_candidates(s, (partition_id){ 0 }, NULL, count_candidate, &count),
			 OK);
	store_snapshot_close(&s);
	return count;
}

#endif
