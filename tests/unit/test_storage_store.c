/* Records become rows, and rows are read: cut, overlay, young, flusher and store over a real
 * RocksDB. */
#include "tests/unit/store_node.h"

#include "storage/state/cut.h"

#include <time.h>

START_TEST(young_then_stored)
{
	struct node n;
	struct message_info info;

	two_mailboxes(&n);
	maker_begin(&n.maker, 100);
	put_message(&n.maker, INBOX, 1, 2, make_guid(1), "hello world", 0);
	node_apply(&n);
	for (int i = 0; i < 2; i++) { /* pending first, then stored */
		ck_assert_uint_eq(applied(&n), i == 0 ? 0 : 2);
		ck_assert_int_eq(message(&n, INBOX, 1, &info), OK);
		ck_assert_uint_eq(info.size, 11);
		body_is(&n, make_guid(1), "hello world");
		struct buf b = { 0 };
		ck_assert_int_eq(store_shape(n.store, (partition_id){ 0 }, &info, &b), OK);
		ck_assert(span_eq(buf_span(&b), span_str("shape")));
		buf_reset(&b);
		ck_assert_int_eq(store_body(n.store, (partition_id){ 0 }, make_guid(1), 6, 5, &b),
				 OK);
		ck_assert(span_eq(buf_span(&b), span_str("world")));
		buf_free(&b);
		ck_assert_int_eq(message(&n, INBOX, 2, &info), ERR_NOT_FOUND);
		node_flush(&n);
		ck_assert_uint_eq(young_bytes(n.young), 0);
	}
	node_free(&n);
}
END_TEST

/* Lookups pass few items however often one mail comes, and the text is there until the last copy of
 * it is dropped. */
START_TEST(young_copies_of_one_mail)
{
	enum { ENTRIES = 50, COPIES = RECORDS_MAX };
	const partition_id p = { 0 };
	struct node n;
	struct buf b = { 0 };

	two_mailboxes(&n);
	for (uint32_t e = 0, uid = 1; e < ENTRIES; e++) {
		maker_begin(&n.maker, 100);
		for (int i = 0; i < COPIES; i++, uid++)
			put_message(&n.maker, INBOX, uid, uid + 1, make_guid(1), "hello", 0);
		node_apply(&n);
	}
	ck_assert_uint_lt(young_longest(n.young), 20);
	young_drop(n.young, p, (log_seq){ ENTRIES }); /* all but one */
	ck_assert(young_chunk(n.young, p, make_guid(1), false, 0, 0, 5, &b));
	ck_assert(span_eq(buf_span(&b), span_str("hello")));
	buf_free(&b);
	node_flush(&n);
	ck_assert_uint_eq(young_bytes(n.young), 0);
	ck_assert_uint_eq(young_longest(n.young), 0);
	body_is(&n, make_guid(1), "hello");
	node_free(&n);
}
END_TEST

/* The flusher writes its rows first, and drops the entries later. Here, it has written `_i` of the
 * three moves and dropped none, so the chain of copies leads to a row that is already deleted. */
START_TEST(a_moved_message_is_found_during_a_flush)
{
	enum { MOVES = 3 };
	uint64_t mailbox = INBOX;
	struct message_info info;
	struct node n;

	two_mailboxes(&n);
	maker_begin(&n.maker, 100);
	put_message(&n.maker, INBOX, 1, 2, make_guid(1), "hello", 0);
	node_apply(&n);
	node_flush(&n);
	struct young *of_flusher = n.young;

	n.young = young_new();
	store_close(&n.store);
	ck_assert_int_eq(store_open(n.kv, n.young, PARTITIONS, &n.store), OK);
	for (uint32_t uid = 1; uid <= MOVES; uid++) {
		uint64_t target = mailbox == INBOX ? OTHER : INBOX;

		maker_begin(&n.maker, 100);
		put_copy(&n.maker, mailbox, uid, uid, target, uid + 1, 2 * uid + 1);
		put_expunge(&n.maker, mailbox, uid, uid, 2 * uid + 2);
		node_apply(&n);
		if (uid == (uint32_t)_i)
			node_flush(&n);
		mailbox = target;
	}
	ck_assert_int_eq(message(&n, mailbox, MOVES + 1, &info), OK);
	ck_assert(guid_eq(info.guid, make_guid(1)));
	ck_assert_int_eq(info.savedate, 77);
	node_free(&n);
	young_free(&of_flusher);
}
END_TEST

/* Two entries stay; one is set and removed again. */
static void annotate(struct entry_maker *m)
{
	static const uint64_t mailboxes[] = { INBOX, 0, INBOX, INBOX };
	static const char *const names[] = { "/private/x", "/private/x", "/private/y",
					     "/private/y" };
	Tm__MetadataChanged *r = MAKE(m, MetadataChanged, metadata_changed, METADATA_CHANGED);

	r->account = 1;
	r->entries = arena_alloc(&m->a, 4 * sizeof(*r->entries));
	for (size_t i = 0; i < 4; i++) {
		Tm__MetadataEntry *e = arena_alloc(&m->a, sizeof(*e));

		tm__metadata_entry__init(e);
		e->mailbox = mailboxes[i];
		e->name = arena_strdup(&m->a, span_str(names[i]));
		if (i < 3) {
			e->row = arena_alloc(&m->a, sizeof(*e->row));
			tm__metadata_row__init(e->row);
			e->row->value.len = 3;
			e->row->value.data = (uint8_t *)arena_strdup(&m->a, span_str("abc"));
		}
		r->entries[r->n_entries++] = e;
	}
}

START_TEST(account_with_all_of_it)
{
	struct node n;
	struct arena a;
	struct stored_account acc;
	struct store_snapshot *s;

	two_mailboxes(&n);
	maker_begin(&n.maker, 100);
	Tm__Subscribed *sub = MAKE(&n.maker, Subscribed, subscribed, SUBSCRIBED);
	sub->account = 1;
	sub->name = arena_strdup(&n.maker.a, span_str("Gone/Too"));
	sub->on = true;
	Tm__MailboxDeleted *del = MAKE(&n.maker, MailboxDeleted, mailbox_deleted, MAILBOX_DELETED);
	del->account = 1;
	del->mailbox = OTHER;
	del->name = arena_strdup(&n.maker.a, span_str("Other"));
	Tm__TombstoneRow stone = TM__TOMBSTONE_ROW__INIT;
	stone.uidvalidity = 1002;
	del->tombstone = &stone;
	annotate(&n.maker);
	node_apply(&n);
	node_flush(&n);
	arena_init(&a);
	s = snapshot(&n);
	ck_assert_int_eq(store_account(s, (partition_id){ 0 }, span_str("ann"), &a, &acc), OK);
	ck_assert_uint_eq(acc.row->id, 1);
	ck_assert_uint_eq(acc.mailbox_count, 1);
	ck_assert_str_eq(acc.mailboxes[0].row->name, "INBOX");
	ck_assert_uint_eq(acc.mailboxes[0].counters->uidnext, 1);
	ck_assert_uint_eq(acc.subscription_count, 1);
	ck_assert_str_eq(acc.subscriptions[0].at, "Gone/Too");
	ck_assert_uint_eq(acc.tombstone_count, 1);
	ck_assert_uint_eq(acc.tombstones[0].uidvalidity, 1002);
	ck_assert_uint_eq(acc.metadata_count, 2);
	ck_assert_uint_eq(acc.metadata[0].mailbox.v, 0);
	ck_assert_uint_eq(acc.metadata[1].mailbox.v, INBOX);
	ck_assert_str_eq(acc.metadata[1].name.at, "/private/x");
	ck_assert_uint_eq(acc.metadata[1].row->value.len, 3);
	ck_assert_int_eq(store_account(s, (partition_id){ 0 }, span_str("bob"), &a, &acc),
			 ERR_NOT_FOUND);
	uint32_t v;
	ck_assert_int_eq(
		store_tombstone(s, (partition_id){ 0 }, (account_id){ 1 }, span_str("Other"), &v),
		OK);
	ck_assert_uint_eq(v, 1002);
	store_snapshot_close(&s);
	arena_free(&a);
	node_free(&n);
}
END_TEST

START_TEST(newest_flags_of_a_cut)
{
	struct node n;

	two_mailboxes(&n);
	for (uint32_t uid = 1; uid <= 3; uid++) {
		maker_begin(&n.maker, 100);
		put_message(&n.maker, INBOX, uid, uid + 1, make_guid((uint8_t)uid), "abc", 0);
		node_apply(&n);
	}
	maker_begin(&n.maker, 100);
	put_flags(&n.maker, INBOX, 1, 2, 5, 1, 3, 3);
	node_apply(&n);
	maker_begin(&n.maker, 100);
	put_flags(&n.maker, INBOX, 2, 3, 6, 2, 1, 3);
	node_apply(&n);
	node_flush(&n);
	struct flags_seen seen = flags_of(&n, INBOX);
	ck_assert_uint_eq(seen.count, 3);
	ck_assert_uint_eq(seen.uids[0], 1);
	ck_assert_uint_eq(seen.last.uid, 3);
	ck_assert_uint_eq(seen.last.modseq, 6);
	ck_assert_uint_eq(seen.last.size, 3);
	ck_assert_uint_eq(seen.last.system, 2);
	ck_assert_uint_eq(seen.last.count, 1);
	node_free(&n);
}
END_TEST

/* A move and what follows, all in one cut or with a cut after each entry: the same rows. */
static void copy_and_expunge(bool each)
{
	struct node n;
	struct message_info info;

	two_mailboxes(&n);
	maker_begin(&n.maker, 100);
	put_message(&n.maker, INBOX, 1, 2, make_guid(9), "body", 0);
	node_apply(&n);
	if (each)
		node_flush(&n);
	maker_begin(&n.maker, 200);
	put_copy(&n.maker, INBOX, 1, 1, OTHER, 7, 2);
	put_expunge(&n.maker, INBOX, 1, 1, 3);
	node_apply(&n);
	ck_assert_int_eq(message(&n, OTHER, 7, &info), OK); /* followed to its source */
	ck_assert_int_eq(info.savedate, 77);
	if (each)
		node_flush(&n);
	maker_begin(&n.maker, 300);
	put_copy(&n.maker, OTHER, 7, 7, OTHER, 8, 3); /* a copy of the copy */
	node_apply(&n);
	ck_assert_int_eq(message(&n, OTHER, 8, &info), OK);
	node_flush(&n);
	ck_assert_int_eq(message(&n, INBOX, 1, &info), ERR_NOT_FOUND);
	ck_assert_int_eq(message(&n, OTHER, 7, &info), OK);
	ck_assert_uint_eq(info.size, 4);
	ck_assert_uint_eq(flags_of(&n, INBOX).count, 0);
	ck_assert_uint_eq(flags_of(&n, OTHER).count, 2);
	ck_assert_uint_eq(flags_of(&n, OTHER).last.size, 4);
	ck_assert_uint_eq(candidates(&n), 0);
	body_is(&n, make_guid(9), "body");
	maker_begin(&n.maker, 400);
	put_expunge(&n.maker, OTHER, 7, 8, 4);
	node_apply(&n);
	node_flush(&n);
	ck_assert_uint_eq(candidates(&n), 1);
	node_free(&n);
}

START_TEST(copy_and_expunge_in_one_cut)
{
	copy_and_expunge(false);
}
END_TEST

START_TEST(copy_and_expunge_in_three_cuts)
{
	copy_and_expunge(true);
}
END_TEST

START_TEST(chunks_become_a_message_or_are_collected)
{
	struct node n;
	guid used = make_guid(1), unused = make_guid(2);
	bool present[3];
	struct buf b = { 0 };

	two_mailboxes(&n);
	for (uint32_t i = 0; i < 2; i++) {
		maker_begin(&n.maker, 500);
		put_chunk(&n.maker, used, i,
			  i == 0 ? MESSAGE_CHUNK_BYTES : 200000 - MESSAGE_CHUNK_BYTES, 500);
		put_chunk(&n.maker, unused, i, 10, 500);
		node_apply(&n);
	}
	ck_assert_int_eq(store_chunks(n.store, (partition_id){ 0 }, used, false, 3, present), OK);
	ck_assert(present[0] && present[1] && !present[2]);
	node_flush(&n);
	ck_assert_uint_eq(candidates(&n), 2);
	maker_begin(&n.maker, 600);
	put_message(&n.maker, INBOX, 1, 2, used, NULL, 2);
	node_apply(&n);
	node_flush(&n);
	ck_assert_uint_eq(candidates(&n), 1);
	ck_assert_int_eq(store_body(n.store, (partition_id){ 0 }, used, 131000, 1000, &b), OK);
	ck_assert(b.at[0] == 'a' && b.at[999] == 'b');
	maker_begin(&n.maker, 9000);
	Tm__BodiesCollected *r =
		MAKE(&n.maker, BodiesCollected, bodies_collected, BODIES_COLLECTED);
	ProtobufCBinaryData guids[2] = { make_bytes(&n.maker, used.b, 16),
					 make_bytes(&n.maker, unused.b, 16) };
	r->guids = guids; /* `used` stays: it is no candidate any more */
	r->n_guids = 2;
	node_apply(&n);
	node_flush(&n);
	ck_assert_int_eq(store_chunks(n.store, (partition_id){ 0 }, used, false, 2, present), OK);
	ck_assert(present[0] && present[1]);
	ck_assert_int_eq(store_chunks(n.store, (partition_id){ 0 }, unused, false, 2, present), OK);
	ck_assert(!present[0] && !present[1]);
	ck_assert_uint_eq(candidates(&n), 0);
	buf_free(&b);
	node_free(&n);
}
END_TEST

START_TEST(chunks_of_a_message_that_is_expunged_in_the_same_cut_become_a_candidate)
{
	struct node n;

	two_mailboxes(&n);
	maker_begin(&n.maker, 500);
	put_chunk(&n.maker, make_guid(1), 0, 10, 500);
	node_apply(&n);
	maker_begin(&n.maker, 600);
	put_message(&n.maker, INBOX, 1, 2, make_guid(1), NULL, 1);
	put_expunge(&n.maker, INBOX, 1, 1, 3);
	node_apply(&n);
	node_flush(&n);
	ck_assert_uint_eq(candidates(&n), 1);
	node_free(&n);
}
END_TEST

static int count_vanished(void *data, modseq q, struct span uids)
{
	(void)q;
	ck_assert_uint_gt(uids.bytes, 0);
	(*(size_t *)data)++;
	return OK;
}

static size_t vanished(struct node *n, uint64_t since)
{
	struct store_snapshot *s = snapshot(n);
	size_t count = 0;

	ck_assert_int_eq(store_vanished(s, (partition_id){ 0 }, (mailbox_id){ INBOX },
					(modseq){ since }, count_vanished, &count),
			 OK);
	store_snapshot_close(&s);
	return count;
}

START_TEST(vanished_rows_are_pruned)
{
	struct node n;

	two_mailboxes(&n);
	for (uint32_t uid = 1; uid <= 6; uid++) {
		maker_begin(&n.maker, 100);
		put_message(&n.maker, INBOX, uid, 2 * uid, make_guid((uint8_t)uid), "abc", 0);
		Tm__MessagesExpunged *r = put_expunge(&n.maker, INBOX, uid, uid, 2 * uid + 1);
		if (uid >= 4) { /* three rows are kept */
			r->prune_to = 2 * (uid - 3) + 1;
			r->counters->horizon = r->prune_to;
		}
		node_apply(&n);
		if (uid % 2 == 0)
			node_flush(&n);
	}
	ck_assert_uint_eq(vanished(&n, 0), 3);
	ck_assert_uint_eq(vanished(&n, 9), 2);
	ck_assert_uint_eq(vanished(&n, 13), 0);
	node_free(&n);
}
END_TEST

static int count_purge(void *data, account_id a, mailbox_id m)
{
	(void)a;
	(void)m;
	(*(size_t *)data)++;
	return OK;
}

START_TEST(deleted_account_is_purged)
{
	struct node n;
	struct message_info info;
	size_t count = 0;
	msg_uid uid;

	two_mailboxes(&n);
	for (uint32_t u = 1; u <= 5; u++) {
		maker_begin(&n.maker, 100);
		put_message(&n.maker, INBOX, u, 2 * u, make_guid((uint8_t)u), "abc", 0);
		node_apply(&n);
	}
	node_flush(&n);
	maker_begin(&n.maker, 200);
	put_account_deleted(&n.maker, 1, "ann");
	node_apply(&n);
	node_flush(&n);
	struct store_snapshot *s = snapshot(&n);
	ck_assert_int_eq(store_purges(s, (partition_id){ 0 }, count_purge, &count), OK);
	ck_assert_uint_eq(count, 2);
	ck_assert_int_eq(store_nth_uid(s, (partition_id){ 0 }, (mailbox_id){ INBOX }, 3, &uid), OK);
	ck_assert_uint_eq(uid.v, 3);
	store_snapshot_close(&s);
	for (uint32_t up_to = 3;; up_to = 0) { /* a slice, then the rest */
		maker_begin(&n.maker, 300);
		Tm__MailboxPurged *r =
			MAKE(&n.maker, MailboxPurged, mailbox_purged, MAILBOX_PURGED);
		r->account = 1;
		r->mailbox = INBOX;
		r->up_to = up_to;
		node_apply(&n);
		node_flush(&n);
		ck_assert_int_eq(message(&n, INBOX, 2, &info), ERR_NOT_FOUND);
		ck_assert_uint_eq(flags_of(&n, INBOX).count, up_to == 0 ? 0 : 3);
		ck_assert_uint_eq(candidates(&n), up_to == 0 ? 5 : 2);
		if (up_to == 0)
			break;
	}
	s = snapshot(&n);
	count = 0;
	ck_assert_int_eq(store_purges(s, (partition_id){ 0 }, count_purge, &count), OK);
	ck_assert_uint_eq(count, 1);
	store_snapshot_close(&s);
	node_free(&n);
}
END_TEST

START_TEST(newest_dedup_of_a_client)
{
	struct node n;
	struct arena a;
	Tm__DedupRow row;
	client_id c = { { 42 } };

	two_mailboxes(&n);
	arena_init(&a);
	for (uint64_t i = 1; i <= 3; i++) {
		maker_begin(&n.maker, (int64_t)(100 + i));
		maker_dedup(&n.maker, 42, i, i == 3 ? "third" : "other");
		node_apply(&n);
	}
	node_flush(&n);
	struct store_snapshot *s = snapshot(&n);
	ck_assert_int_eq(store_dedup(s, (partition_id){ 0 }, c, &a, &row), OK);
	ck_assert_uint_eq(row.number, 3);
	ck_assert_int_eq(row.when, 103);
	ck_assert(span_eq(span_of(row.result.data, row.result.len), span_str("third")));
	store_snapshot_close(&s);
	for (uint64_t number = 2; number <= 3; number++) { /* 2: it has moved on, stays */
		maker_begin(&n.maker, 200);
		Tm__DedupExpired *r = MAKE(&n.maker, DedupExpired, dedup_expired, DEDUP_EXPIRED);
		ProtobufCBinaryData clients[1] = { make_bytes(&n.maker, c.b, 16) };
		r->clients = clients;
		r->n_clients = 1;
		r->numbers = &number;
		r->n_numbers = 1;
		node_apply(&n);
		node_flush(&n);
		s = snapshot(&n);
		ck_assert_int_eq(store_dedup(s, (partition_id){ 0 }, c, &a, &row),
				 number == 2 ? OK : ERR_NOT_FOUND);
		store_snapshot_close(&s);
	}
	arena_free(&a);
	node_free(&n);
}
END_TEST

static int see_in_order(void *data, msg_uid uid, const struct message_info *info)
{
	ck_assert_uint_eq(uid.v, ++(*(size_t *)data));
	ck_assert_uint_eq(info->thread, uid.v);
	return OK;
}

START_TEST(many_messages_at_once)
{
	struct node n;
	msg_uid uids[200];
	size_t count = 0;

	two_mailboxes(&n);
	for (uint32_t u = 1; u <= 150; u++) {
		maker_begin(&n.maker, 100);
		put_message(&n.maker, INBOX, u, u + 1, make_guid((uint8_t)u), "abc", 0);
		node_apply(&n);
		if (u == 100)
			node_flush(&n); /* the rest is young */
	}
	for (uint32_t i = 0; i < 200; i++)
		uids[i].v = i + 1;
	ck_assert_int_eq(store_messages(n.store, (partition_id){ 0 }, (mailbox_id){ INBOX }, uids,
					200, see_in_order, &count),
			 OK);
	ck_assert_uint_eq(count, 150);
	node_free(&n);
}
END_TEST

static bool left(struct gone_reader *r, uint32_t uid)
{
	struct message_info info;
	bool found = gone_rows_find(r, (msg_uid){ uid }, &info);

	ck_assert(!found || info.guid.b[0] == uid);
	return found;
}

/* Two readers, of whom the second begins when some are gone already. */
START_TEST(who_reads_is_left_the_rows_that_go)
{
	struct node n;
	struct gone_reader *first, *second;
	partition_id p = { 0 };

	two_mailboxes(&n);
	for (uint32_t u = 1; u <= 6; u++) {
		maker_begin(&n.maker, 100);
		put_message(&n.maker, INBOX, u, u + 1, make_guid((uint8_t)u), "abc", 0);
		node_apply(&n);
		if (u == 5)
			node_flush(&n);
	}
	first = gone_rows_enter(n.gone, p, (mailbox_id){ INBOX });
	maker_begin(&n.maker, 100);
	put_expunge(&n.maker, INBOX, 3, 6, 8); /* the last was never in state/ */
	node_apply(&n);
	node_flush(&n);
	second = gone_rows_enter(n.gone, p, (mailbox_id){ INBOX });
	maker_begin(&n.maker, 100);
	put_expunge(&n.maker, INBOX, 1, 1, 9);
	node_apply(&n);
	node_flush(&n);
	ck_assert(left(first, 1) && !left(first, 2) && left(first, 3) && left(first, 6));
	ck_assert(left(second, 1) && !left(second, 3) && !left(second, 7));
	ck_assert_uint_eq(gone_rows_count(n.gone), 5);
	gone_rows_leave(&first);
	ck_assert_uint_eq(gone_rows_count(n.gone), 1);
	gone_rows_leave(&second);
	ck_assert_uint_eq(gone_rows_count(n.gone), 0);
	maker_begin(&n.maker, 100);
	put_expunge(&n.maker, INBOX, 2, 2, 10);
	node_apply(&n);
	node_flush(&n);
	ck_assert_uint_eq(gone_rows_count(n.gone), 0);
	node_free(&n);
}
END_TEST

START_TEST(persisted_and_reopened)
{
	struct node n;

	two_mailboxes(&n);
	node_flush(&n);
	ck_assert_uint_eq(atomic_load(&n.f.persisted_seq), 0);
	ck_assert_int_eq(flusher_flush_now(n.flusher, true), OK);
	ck_assert_uint_eq(atomic_load(&n.f.persisted_seq), 1);
	node_close(&n);
	node_open(&n);
	ck_assert_uint_eq(atomic_load(&n.f.flushed_seq), 1);
	node_free(&n);
}
END_TEST

static double seconds(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* Not an assert of speed, which depends on the machine; but it is printed. A tenth of a million,
 * unless TIDEMARK_TEST_LONG is set. */
START_TEST(a_million_flags_rows)
{
	const uint32_t rows = getenv("TIDEMARK_TEST_LONG") != NULL ? 1000000 : 100000;
	struct node n;
	struct key k;
	uint8_t bytes[FLAGS_ROW_MAX_BYTES];
	struct flags_row row = { .modseq = 123456, .size = 4321, .count = 2, .slots = { 1, 5 } };

	node_make(&n);
	struct kv_batch *b = kv_batch_new(n.kv);
	for (uint32_t u = 1; u <= rows; u++) {
		row.system = u % 8;
		row.modseq++;
		kv_batch_put(b, KV_FLAGS,
			     key_flags(&k, n.f.p, (mailbox_id){ INBOX }, (msg_uid){ u }),
			     span_of(bytes, flags_row_put(bytes, &row)));
		if (u % 10000 == 0) {
			ck_assert_int_eq(kv_write(n.kv, b, false), OK);
			kv_batch_clear(b);
		}
	}
	kv_batch_free(&b);
	ck_assert_int_eq(kv_flush(n.kv), OK);
	node_close(&n);
	double t0 = seconds();
	node_open(&n);
	double t1 = seconds();
	ck_assert_uint_eq(flags_of(&n, INBOX).count, rows);
	double t2 = seconds();
	printf("opened in %.3f s, %u flags rows in %.3f s\n", t1 - t0, rows, t2 - t1);
	node_free(&n);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("storage_store");
	TCase *t = tcase_create("store");

	tcase_set_timeout(t, 120);
	tcase_add_test(t, young_then_stored);
	tcase_add_test(t, young_copies_of_one_mail);
	tcase_add_loop_test(t, a_moved_message_is_found_during_a_flush, 0, 4);
	tcase_add_test(t, account_with_all_of_it);
	tcase_add_test(t, newest_flags_of_a_cut);
	tcase_add_test(t, copy_and_expunge_in_one_cut);
	tcase_add_test(t, copy_and_expunge_in_three_cuts);
	tcase_add_test(t, chunks_become_a_message_or_are_collected);
	tcase_add_test(t, chunks_of_a_message_that_is_expunged_in_the_same_cut_become_a_candidate);
	tcase_add_test(t, vanished_rows_are_pruned);
	tcase_add_test(t, deleted_account_is_purged);
	tcase_add_test(t, newest_dedup_of_a_client);
	tcase_add_test(t, many_messages_at_once);
	tcase_add_test(t, who_reads_is_left_the_rows_that_go);
	tcase_add_test(t, persisted_and_reopened);
	tcase_add_test(t, a_million_flags_rows);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
