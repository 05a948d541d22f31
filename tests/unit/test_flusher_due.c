/* When the flusher writes rows (rule S16): flag changes wait, within bounds, and nothing else
 * does. */
#include "tests/unit/store_node.h"

#include "storage/base/flag_bits.h"
#include "storage/state/flag_scope.h"

enum { MANY = 40, THREADS = 4 };

/* Applies what is in the maker to a partition, as its loop would. */
static void apply_to(struct flusher *fl, struct flush_partition *f, struct entry_maker *maker,
		     uint64_t seq)
{
	struct log_entry *e = log_entry_pack(f->p.partition, (log_seq){ seq }, 1, &maker->entry);

	e->flag_scope = flag_scope_of(&maker->entry);
	flusher_add(fl, f, &e, 1);
	log_entry_unref(&e);
}

static void store_flag(struct node *n)
{
	maker_begin(&n->maker, 100);
	put_flags(&n->maker, INBOX, 1, 1, n->maker.seq + 2, FLAG_SEEN, 0, 9);
	apply_to(n->flusher, &n->f, &n->maker, ++n->maker.seq);
}

static void turn(struct node *n, uint64_t number)
{
	ck_assert_int_eq(flusher_step(n->flusher, number * FLUSH_MILLISECONDS, false, false), OK);
}

/* Afterwards the partition's next regular turn is number FLUSH_PHASES + 1. */
static void start(struct node *n)
{
	two_mailboxes(n);
	turn(n, 1);
	ck_assert_uint_eq(applied(n), 1);
}

START_TEST(steady_flag_changes_are_written_every_tenth_turn)
{
	struct node n;

	start(&n);
	for (uint64_t i = 2; i <= 2 * FLUSH_PHASES + 1; i++) {
		store_flag(&n);
		turn(&n, i);
		ck_assert_uint_eq(applied(&n), 1 + (i - 1) / FLUSH_PHASES * FLUSH_PHASES);
	}
	node_free(&n);
}
END_TEST

START_TEST(other_changes_readers_and_silence_end_the_wait)
{
	struct node n;

	start(&n);
	store_flag(&n);
	turn(&n, 2);
	ck_assert_uint_eq(applied(&n), 1);
	maker_begin(&n.maker, 100);
	put_flags(&n.maker, INBOX, 1, 1, 9, 0, 0, 9);
	put_mailbox(&n.maker, 1, 3, "New");
	apply_to(n.flusher, &n.f, &n.maker, ++n.maker.seq);
	turn(&n, 3);
	ck_assert_uint_eq(applied(&n), 3);

	store_flag(&n);
	turn(&n, 4);
	ck_assert_uint_eq(applied(&n), 3);
	turn(&n, 4 + FLUSH_QUIET_TURNS);
	ck_assert_uint_eq(applied(&n), 4);

	store_flag(&n);
	ck_assert_int_eq(flusher_flush_partition(n.flusher, n.f.p.partition), OK);
	ck_assert_uint_eq(applied(&n), 5);
	node_free(&n);
}
END_TEST

/* An entry of about 100 KB that changes only flags. */
static void make_large(struct entry_maker *maker, uint64_t seq)
{
	enum { RESULT_BYTES = 100 * 1000 };

	maker_begin(maker, 100);
	put_flags(maker, INBOX, 1, 1, seq + 1, FLAG_SEEN, 0, 9);
	maker_dedup(maker, 1, seq, "");
	maker->change.result =
		(ProtobufCBinaryData){ RESULT_BYTES, arena_zalloc(&maker->a, RESULT_BYTES) };
}

static struct flusher *open_many(struct node *n, struct flush_partition *all)
{
	struct flusher *fl;

	node_make(n);
	ck_assert_int_eq(
		flusher_open(&(struct flusher_options){ .state = n->kv, .threads = THREADS }, &fl),
		OK);
	for (unsigned i = 0; i < MANY; i++) {
		all[i] = (struct flush_partition){ .p = { { (uint16_t)(i + 1) }, 1 } };
		ck_assert_int_eq(flusher_register(fl, &all[i]), OK);
	}
	return fl;
}

/* A restart has to replay what waits. _i is 0: all partitions are busy; 1: only one is. */
START_TEST(what_waits_is_bounded)
{
	struct flush_partition all[MANY];
	struct node n;
	struct flusher *fl = open_many(&n, all);

	for (uint64_t seq = 1; seq <= (_i == 0 ? 6 : 25); seq++) {
		make_large(&n.maker, seq);
		for (unsigned i = 0; i < (_i == 0 ? MANY : 1); i++)
			apply_to(fl, &all[i], &n.maker, seq);
	}
	ck_assert_int_eq(flusher_step(fl, FLUSH_MILLISECONDS, false, false), OK);
	ck_assert_uint_le(flusher_pending_bytes(fl), _i == 0 ? FLUSH_LATE_BYTES : 0);
	if (_i == 0)
		ck_assert_uint_gt(flusher_pending_bytes(fl), FLUSH_LATE_BYTES / 2);
	flusher_close(&fl);
	node_free(&n);
}
END_TEST

START_TEST(several_threads_write_every_partition)
{
	struct flush_partition all[MANY];
	struct node n;
	struct flusher *fl = open_many(&n, all);

	ck_assert_int_eq(flusher_start(fl), OK);
	for (uint64_t seq = 1; seq <= 10; seq++) {
		maker_begin(&n.maker, 100);
		put_flags(&n.maker, INBOX, 1, 20, seq + 1, FLAG_SEEN, 0, 9);
		for (unsigned i = 0; i < MANY; i++)
			apply_to(fl, &all[i], &n.maker, seq);
		ck_assert_int_eq(flusher_flush_now(fl, seq == 10), OK);
		for (unsigned i = 0; i < MANY; i++)
			ck_assert_uint_eq(atomic_load(&all[i].flushed_seq), seq);
	}
	for (unsigned i = 0; i < MANY; i++)
		ck_assert_uint_eq(atomic_load(&all[i].persisted_seq), 10);
	ck_assert_int_eq(flusher_stop(fl), OK);
	flusher_close(&fl);
	node_free(&n);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("flusher_due");
	TCase *t = tcase_create("flusher_due");

	tcase_add_test(t, steady_flag_changes_are_written_every_tenth_turn);
	tcase_add_test(t, other_changes_readers_and_silence_end_the_wait);
	tcase_add_loop_test(t, what_waits_is_bounded, 0, 2);
	tcase_add_test(t, several_threads_write_every_partition);
	tcase_set_timeout(t, 120);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
