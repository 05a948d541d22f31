/* Records that come twice or make no sense, disks that are full or broken, and death between any
 * two steps of a cut. */
#include "tests/unit/killed_child.h"
#include "tests/unit/store_node.h"

#include "storage/base/crash_point.h"
#include "storage/datadir/db.h"

START_TEST(replay_from_before_changes_nothing)
{
	struct node n;
	struct log_entry *entries[4];
	struct cut *cut;

	two_mailboxes(&n);
	node_flush(&n);
	for (uint32_t i = 0; i < 4; i++) {
		maker_begin(&n.maker, 100);
		put_message(&n.maker, INBOX, i + 1, i + 2, make_guid((uint8_t)i), "abc", 0);
		if (i == 3)
			put_expunge(&n.maker, INBOX, 1, 1, 6);
		entries[i] = maker_end(&n.maker);
	}
	cut = cut_new(n.kv);
	for (int round = 0; round < 3; round++) {
		ck_assert_int_eq(cut_begin(cut, n.f.p), OK);
		for (int i = 0; i < 4; i++)
			ck_assert_int_eq(cut_add(cut, entries[i]), OK);
		ck_assert_int_eq(cut_write(cut), OK);
		ck_assert_uint_eq(cut_applied(cut).seq.v, 5);
		ck_assert_uint_eq(flags_of(&n, INBOX).count, 3);
	}
	ck_assert_int_eq(cut_begin(cut, n.f.p), OK);
	entries[0]->seq.v = 7; /* a gap */
	ck_assert_int_eq(cut_add(cut, entries[0]), ERR_CORRUPT);
	cut_free(&cut);
	for (int i = 0; i < 4; i++)
		log_entry_unref(&entries[i]);
	node_free(&n);
}
END_TEST

/* A leader died before the last of three pieces was committed. Until the next entry comes, perhaps
 * for days, nothing can be made of them, and nobody is to wait for that (S13). */
START_TEST(pieces_of_a_dead_leader_hold_nobody_up)
{
	struct node n;
	char bytes[1000] = "";

	two_mailboxes(&n);
	node_flush(&n);
	for (uint32_t i = 0; i < 2; i++) {
		maker_begin(&n.maker, 100);
		Tm__EntryPiece *piece = MAKE(&n.maker, EntryPiece, entry_piece, ENTRY_PIECE);
		piece->index = i;
		piece->count = 3;
		piece->bytes = make_bytes(&n.maker, bytes, sizeof(bytes));
		struct log_entry *e = maker_end(&n.maker);
		flusher_add(n.flusher, &n.f, &e, 1);
		log_entry_unref(&e);
	}
	ck_assert_uint_eq(flusher_pending_bytes(n.flusher), 0);
	node_flush(&n);
	ck_assert_uint_eq(applied(&n), 1);

	maker_begin(&n.maker, 100);
	put_message(&n.maker, INBOX, 1, 2, make_guid(1), "abc", 0);
	node_apply(&n);
	ck_assert_uint_gt(flusher_pending_bytes(n.flusher), 2 * sizeof(bytes));
	node_flush(&n);
	ck_assert_uint_eq(flusher_pending_bytes(n.flusher), 0);
	ck_assert_uint_eq(applied(&n), 4);
	node_free(&n);
}
END_TEST

START_TEST(nonsense_stops_the_partition_only)
{
	struct node n;

	two_mailboxes(&n);
	node_flush(&n);
	maker_begin(&n.maker, 100);
	put_expunge(&n.maker, INBOX, 5, 5, 2); /* there is no such message */
	node_apply(&n);
	ck_assert_int_eq(flusher_flush_now(n.flusher, false), OK);
	ck_assert_int_eq(atomic_load(&n.f.error), ERR_CORRUPT);
	ck_assert_uint_eq(flusher_pending_bytes(n.flusher), 0);
	ck_assert_uint_eq(applied(&n), 1);
	node_free(&n);
}
END_TEST

/* Fail each call of the disk once, with no space and for good: a cut is all there or not at all. */
static void fault_in_a_cut(int err)
{
	for (uint64_t nth = 1;; nth++) {
		struct node n;

		two_mailboxes(&n);
		maker_begin(&n.maker, 100);
		put_message(&n.maker, INBOX, 1, 2, make_guid(1), "abc", 0);
		node_apply(&n);
		maker_begin(&n.maker, 100);
		put_copy(&n.maker, INBOX, 1, 1, OTHER, 1, 2);
		put_expunge(&n.maker, INBOX, 1, 1, 3);
		node_apply(&n);
		fault_fail_nth(nth, err);
		int rc = flusher_flush_now(n.flusher, true);
		bool fired = fault_fired();
		fault_fail_nth(0, OK);
		uint64_t c = applied(&n);
		ck_assert(c == 0 || c == 3);
		ck_assert(rc < 0 || c == 3 || atomic_load(&n.f.error) == ERR_IO);
		ck_assert_uint_eq(flags_of(&n, OTHER).count, c == 0 ? 0 : 1);
		if (err == ERR_NO_SPACE) { /* it goes on by itself */
			node_flush(&n);
			ck_assert_uint_eq(applied(&n), 3);
		}
		node_free(&n);
		if (!fired)
			return;
	}
}

START_TEST(a_full_disk_in_a_cut)
{
	fault_in_a_cut(ERR_NO_SPACE);
}
END_TEST

START_TEST(a_broken_disk_in_a_cut)
{
	fault_in_a_cut(ERR_IO);
}
END_TEST

static void add_nothing(struct node *n, struct flush_partition *f, uint64_t seq)
{
	Tm__LogEntry none = TM__LOG_ENTRY__INIT;
	struct log_entry *e = log_entry_pack(f->p.partition, (log_seq){ seq }, 1, &none);

	flusher_add(n->flusher, f, &e, 1);
	log_entry_unref(&e);
}

/* Each read of the disk fails once: at most one partition stops, and the others go on, which are
 * brought to the disk and leave the log. */
START_TEST(what_cannot_be_read_stops_one_partition)
{
	unsigned stopped = 0;
	bool fired = true;

	for (uint64_t nth = 1; fired; nth++) {
		struct flush_partition f[PARTITIONS];
		struct node n;

		node_make(&n);
		flusher_unregister(n.flusher, &n.f);
		for (uint16_t i = 0; i < PARTITIONS; i++) {
			f[i] = (struct flush_partition){ .p = store_pgen(n.store,
									 (partition_id){ i }) };
			ck_assert_int_eq(flusher_register(n.flusher, &f[i]), OK);
			add_nothing(&n, &f[i], 1);
		}
		ck_assert_int_eq(flusher_flush_now(n.flusher, false), OK);
		for (uint16_t i = 0; i < PARTITIONS; i++)
			add_nothing(&n, &f[i], 2);
		uint64_t flushes = crash_point_passed("state.flush");
		fault_fail_nth(nth, ERR_IO);
		int rc = flusher_flush_now(n.flusher, true);
		fired = fault_fired();
		fault_fail_nth(0, OK);
		if (rc < 0) /* which is not a read */
			ck_assert_uint_eq(crash_point_passed("state.flush"), flushes + 1);
		unsigned others = 0;
		for (uint16_t i = 0; rc == OK && i < PARTITIONS; i++) {
			if (atomic_load(&f[i].error) != OK)
				continue;
			others++;
			add_nothing(&n, &f[i], 3);
			ck_assert_int_eq(flusher_flush_now(n.flusher, true), OK);
			ck_assert_uint_eq(atomic_load(&f[i].persisted_seq), 3);
		}
		ck_assert(rc < 0 || others >= PARTITIONS - 1);
		stopped += rc == OK && others < PARTITIONS;
		for (uint16_t i = 0; i < PARTITIONS; i++)
			flusher_unregister(n.flusher, &f[i]);
		ck_assert_int_eq(flusher_register(n.flusher, &n.f), OK);
		node_free(&n);
	}
	ck_assert_uint_ge(stopped, 2 * PARTITIONS); /* its rows, and what is on the disk of them */
}
END_TEST

#if TIDEMARK_HOOKS
/* The child: writes until it is killed. */
START_TEST(write_until_killed)
{
	struct node n = { 0 };

	snprintf(n.dir.path, sizeof(n.dir.path), "%s", getenv(CHILD_VARIABLE));
	maker_init(&n.maker);
	node_open(&n);
	for (uint32_t i = 1; i <= 6; i++) {
		maker_begin(&n.maker, 100);
		if (i == 1) {
			put_account(&n.maker, 1, "ann");
			put_mailbox(&n.maker, 1, INBOX, "INBOX");
		}
		put_message(&n.maker, INBOX, i, i + 1, make_guid((uint8_t)i), "abc", 0);
		node_apply(&n);
		flusher_flush_now(n.flusher, i % 2 == 0);
	}
}
END_TEST

/* The parent looks at what is left. */
static void killed_at(const char *point, unsigned nth)
{
	struct node n = { .dir = dir_make() };
	char at[64];

	snprintf(at, sizeof(at), "%s:%u", point, nth);
	run_child_until_killed(n.dir.path, at);
	node_open(&n);
	ck_assert_uint_eq(flags_of(&n, INBOX).count, applied(&n)); /* S1: one message each */
	node_close(&n);
	dir_remove(&n.dir);
}

START_TEST(killed_between_any_two_steps)
{
	static const char *const points[] = { "flush.before-write", "flush.written",
					      "flush.persisted" };

	for (size_t i = 0; i < sizeof(points) / sizeof(points[0]); i++)
		for (unsigned nth = 1; nth <= 3; nth++)
			killed_at(points[i], nth);
}
END_TEST
#endif

START_TEST(db_opens_once_and_joins)
{
	struct fixture_dir d = dir_make();
	struct db_options o = { .dir = d.path, .partitions = 4 };
	struct db *db = NULL, *second = NULL;
	struct buf why = { 0 };
	struct db_partition p;
	char cluster[37];

	ck_assert_int_eq(
		db_open(&(struct db_options){ .dir = d.path, .must_exist = true }, &db, &why),
		ERR_NOT_FOUND);
	buf_reset(&why);
	int rc = db_open(&o, &db, &why);
	ck_assert_msg(rc == OK, "%.*s", (int)why.bytes, why.at);
	ck_assert_int_eq(db_open(&o, &second, &why), ERR_BUSY);
	ck_assert_int_eq(db_start(db), OK);
	strcpy(cluster, db->identity.cluster);
	ck_assert_int_eq(db_partition(db, (partition_id){ 3 }, &p), OK);
	ck_assert(p.seam == SEAM_FINE && !p.short_of_mark);
	db_close(&db);
	o.partitions = 16; /* an old directory keeps its own */
	ck_assert_int_eq(db_open(&o, &db, &why), OK);
	ck_assert_uint_eq(db->identity.partitions, 4);
	ck_assert_str_eq(db->identity.cluster, cluster);
	db_close(&db);
	buf_free(&why);
	dir_remove(&d);
}
END_TEST

static void add_all(TCase *t)
{
	tcase_add_test(t, replay_from_before_changes_nothing);
	tcase_add_test(t, pieces_of_a_dead_leader_hold_nobody_up);
	tcase_add_test(t, nonsense_stops_the_partition_only);
	tcase_add_test(t, a_full_disk_in_a_cut);
	tcase_add_test(t, a_broken_disk_in_a_cut);
	tcase_add_test(t, what_cannot_be_read_stops_one_partition);
#if TIDEMARK_HOOKS
	tcase_add_test(t, killed_between_any_two_steps);
#endif
	tcase_add_test(t, db_opens_once_and_joins);
}

int main(void)
{
	Suite *s = suite_create("storage_faults");
	TCase *t = tcase_create("store");

	tcase_set_timeout(t, 120);
#if TIDEMARK_HOOKS
	if (getenv(CHILD_VARIABLE) != NULL)
		tcase_add_test(t, write_until_killed);
	else
#endif
		add_all(t);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
