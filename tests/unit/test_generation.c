/* A partition's rows become bytes and rows again (row_stream.h), and a generation takes the place
 * of another (generation.h). */
#include "tests/unit/rows_fixture.h"

#include "storage/base/clock.h"
#include "storage/datadir/db.h"

enum { PIECES_MAX = 64, MESSAGES = 30 };

static const struct pgen from = { { 3 }, 1 }, to = { { 3 }, 4 };
static const struct log_pos pos = { { 50 }, 6 };

struct piece {
	struct row_place before;
	size_t bytes;
	uint8_t at[SNAPSHOT_PIECE_BYTES];
};

static struct piece *pieces_take(const struct row_stream *s, size_t *count)
{
	struct piece *all = calloc(PIECES_MAX, sizeof(*all));
	struct row_place at = { 0 };

	for (*count = 0; !row_place_is_end(&at); ++*count) {
		struct piece *p = &all[*count];

		ck_assert_uint_lt(*count, PIECES_MAX);
		p->before = at;
		ck_assert_int_eq(row_stream_next(s, &at, p->at, &p->bytes), OK);
		ck_assert(p->bytes == SNAPSHOT_PIECE_BYTES || row_place_is_end(&at));
	}
	ck_assert_uint_gt(*count, 8);
	return all;
}

static int sink_all(struct row_sink *k, const struct piece *all, size_t count, size_t without)
{
	int rc = OK;

	for (size_t i = 0; rc == OK && i < count; i++)
		if (i != without)
			rc = row_sink_put(k, span_of(all[i].at, all[i].bytes));
	return rc == OK ? row_sink_write(k) : rc;
}

START_TEST(rows_go_and_come_back)
{
	struct fixture_dir dir = dir_make();
	struct kv *kv = kv_make(&dir, false);
	struct row_stream s = { kv, NULL, from };
	struct row_sink sink = { .state = kv, .to = to };
	struct log_pos applied;
	size_t count;

	rows_fill(kv, from, pos, MESSAGES, 100 * 1024);
	rows_fill(kv, (struct pgen){ { 2 }, 1 }, pos, 3, 1000); /* neighbours */
	rows_fill(kv, (struct pgen){ { 3 }, 2 }, pos, 3, 1000);
	rows_fill(kv, (struct pgen){ { 4 }, 1 }, pos, 3, 1000);
	struct piece *all = pieces_take(&s, &count);
	ck_assert_int_eq(sink_all(&sink, all, count, count), OK);
	ck_assert_int_eq(row_sink_finish(&sink), OK);

	struct row_place sent = rows_sum(kv, NULL, from), there = rows_sum(kv, NULL, to);
	sums_equal(&sent, &there);
	ck_assert_uint_eq(sent.rows, 3 + 3 * MESSAGES);
	ck_assert_uint_eq(sink.rows, sent.rows);
	s.p = to;
	ck_assert_int_eq(row_stream_applied(&s, &applied), OK);
	ck_assert_uint_eq(applied.seq.v, pos.seq.v);
	ck_assert_uint_eq(applied.version, pos.version);

	row_sink_free(&sink);
	free(all);
	kv_close(&kv);
	dir_remove(&dir);
}
END_TEST

START_TEST(a_place_is_enough_to_go_back_to)
{
	static uint8_t again[SNAPSHOT_PIECE_BYTES];
	struct fixture_dir dir = dir_make();
	struct kv *kv = kv_make(&dir, false);
	struct row_stream s = { kv, NULL, from };
	size_t count, bytes;

	rows_fill(kv, from, pos, MESSAGES, 100 * 1024);
	struct piece *all = pieces_take(&s, &count);
	for (size_t i = count; i-- > 0;) {
		struct row_place at = all[i].before;

		ck_assert_uint_eq(at.offset, i * SNAPSHOT_PIECE_BYTES);
		ck_assert_int_eq(row_stream_next(&s, &at, again, &bytes), OK);
		ck_assert_uint_eq(bytes, all[i].bytes);
		ck_assert_mem_eq(again, all[i].at, bytes);
		if (i + 1 < count)
			sums_equal(&at, &all[i + 1].before);
	}
	free(all);
	kv_close(&kv);
	dir_remove(&dir);
}
END_TEST

/* S10: what is written meanwhile is not in it, and does not disturb it. */
START_TEST(a_snapshot_stays_what_it_was)
{
	static uint8_t piece[SNAPSHOT_PIECE_BYTES];
	struct fixture_dir dir = dir_make();
	struct kv *kv = kv_make(&dir, false);
	struct kv_snapshot *snapshot = NULL;
	struct row_place at = { 0 };
	struct log_pos applied;
	size_t bytes;

	rows_fill(kv, from, pos, MESSAGES, 100 * 1024);
	struct row_place sum = rows_sum(kv, NULL, from);
	ck_assert_int_eq(kv_snapshot(kv, &snapshot), OK);
	struct row_stream s = { kv, snapshot, from };
	for (unsigned i = 0; !row_place_is_end(&at); i++) {
		ck_assert_int_eq(row_stream_next(&s, &at, piece, &bytes), OK);
		rows_fill(kv, from, (struct log_pos){ { 60 + i }, 6 }, MESSAGES + i, 90 * 1024);
		if (i == 3)
			ck_assert_int_eq(kv_flush(kv), OK);
	}
	sums_equal(&at, &sum);
	ck_assert_int_eq(row_stream_applied(&s, &applied), OK);
	ck_assert_uint_eq(applied.seq.v, pos.seq.v);
	kv_release(kv, &snapshot);
	kv_close(&kv);
	dir_remove(&dir);
}
END_TEST

/* Never silent: the bytes are refused, or the checksum of what was written is another. */
START_TEST(a_missing_or_damaged_piece_shows)
{
	struct fixture_dir dir = dir_make();
	struct kv *kv = kv_make(&dir, false);
	struct row_stream s = { kv, NULL, from };
	size_t count;

	rows_fill(kv, from, pos, MESSAGES, 100 * 1024);
	struct row_place sent = rows_sum(kv, NULL, from);
	struct piece *all = pieces_take(&s, &count);
	for (size_t i = 0; i < 2 * count; i++) {
		struct row_sink sink = { .state = kv, .to = { { 3 }, (uint32_t)i + 10 } };
		struct piece *p = &all[i / 2];
		bool missing = i % 2 == 0;

		p->at[p->bytes / 2] ^= 0x10;
		int rc = sink_all(&sink, all, count, missing ? i / 2 : count);
		p->at[p->bytes / 2] ^= 0x10;
		ck_assert(rc == OK || rc == ERR_CORRUPT);
		if (rc == OK && row_sink_finish(&sink) == OK) {
			struct row_place there = rows_sum(kv, NULL, sink.to);

			ck_assert_uint_ne(sent.checksum, there.checksum);
		}
		ck_assert_int_eq(generation_delete(kv, sink.to), OK);
		row_sink_free(&sink);
	}
	free(all);
	kv_close(&kv);
	dir_remove(&dir);
}
END_TEST

static struct db *db_make(const struct fixture_dir *dir)
{
	struct buf why = { 0 };
	struct db *db = NULL;
	int rc = db_open(&(struct db_options){ .dir = dir->path, .partitions = 8 }, &db, &why);

	ck_assert_msg(rc == OK, "%.*s", (int)why.bytes, why.at);
	buf_free(&why);
	return db;
}

static void written(struct log_write *w, void *receiver)
{
	(void)receiver;
	ck_assert_int_eq(w->result, OK);
}

static void log_do(struct db *db, struct log_write *w)
{
	w->partition = from.partition;
	w->done = written;
	log_submit(db->log, w);
	ck_assert_int_eq(log_step(db->log), OK);
}

/* No number comes twice, and none that somebody has seen. */
START_TEST(generations_are_drawn_once)
{
	struct fixture_dir dir = dir_make();
	uint32_t last = 1;

	for (int run = 0; run < 3; run++) {
		struct db *db = db_make(&dir);

		for (int i = 0; i < 3; i++) {
			struct log_write w = { .draw = true, .generation = 1 };

			log_do(db, &w);
			ck_assert_uint_eq(w.generation, last + 1);
			last = w.generation;
		}
		struct log_write above = { .draw = true, .generation = last + 10 };
		log_do(db, &above);
		last += 11;
		ck_assert_uint_eq(above.generation, last);
		db_close(&db);
	}
	dir_remove(&dir);
}
END_TEST

START_TEST(only_what_is_pointed_to_outlives_a_start)
{
	static const struct pgen neighbours[2] = { { { 2 }, 1 }, { { 7 }, 1 } };
	struct fixture_dir dir = dir_make();
	struct db *db = db_make(&dir);
	struct kv *kv = db->state_kv;
	struct row_place sums[2];

	for (int i = 0; i < 2; i++) {
		rows_fill(kv, neighbours[i], pos, 3, 1000);
		sums[i] = rows_sum(kv, NULL, neighbours[i]);
	}
	for (uint32_t g = 1; g < 7; g++)
		rows_fill(kv, (struct pgen){ from.partition, g }, pos, 5, 1000);
	struct row_place sum = rows_sum(kv, NULL, to);
	ck_assert_int_eq(generation_install(kv, to, pos), OK);
	db_close(&db);

	db = db_make(&dir);
	ck_assert_uint_eq(store_pgen(db->store, from.partition).generation, to.generation);
	for (uint32_t g = 1; g < 7; g++) {
		struct row_place at =
			rows_sum(db->state_kv, NULL, (struct pgen){ from.partition, g });

		ck_assert_uint_eq(at.rows, g == to.generation ? sum.rows : 0);
	}
	for (int i = 0; i < 2; i++) {
		struct row_place at = rows_sum(db->state_kv, NULL, neighbours[i]);

		sums_equal(&at, &sums[i]);
	}
	db_close(&db);
	dir_remove(&dir);
}
END_TEST

/* The copy looks like an interrupted installation, but the log has long since moved on. */
START_TEST(a_store_from_the_time_of_its_installation_is_too_old)
{
	struct fixture_dir dir = dir_make();
	struct db *db = db_make(&dir);
	struct buf why = { 0 };

	rows_applied(db->state_kv, to, pos);
	ck_assert_int_eq(generation_install(db->state_kv, to, pos), OK);
	log_do(db,
	       &(struct log_write){ .begin = true, .base = { { pos.seq.v + 5 }, pos.version } });
	db_close(&db);
	ck_assert_int_eq(db_open(&(struct db_options){ .dir = dir.path }, &db, &why), ERR_CORRUPT);
	buf_free(&why);
	dir_remove(&dir);
}
END_TEST

/* S8 after a crash between the pointer and the log: whatever the log held, it begins anew there. */
START_TEST(a_log_that_does_not_fit_begins_anew)
{
	static const struct {
		struct log_pos base, last, installed;
		bool anew, short_of_mark;
	} cases[] = {
		{ { { 0 }, 0 }, { { 0 }, 0 }, { { 50 }, 6 }, true, false },
		{ { { 10 }, 2 }, { { 40 }, 2 }, { { 50 }, 6 }, true, false },
		{ { { 10 }, 2 }, { { 70 }, 2 }, { { 50 }, 6 }, true, false },  /* uncommitted */
		{ { { 50 }, 6 }, { { 50 }, 6 }, { { 50 }, 6 }, false, false }, /* it has begun */
		{ { { 50 }, 6 }, { { 60 }, 8 }, { { 50 }, 6 }, false, false },
		{ { { 10 }, 2 }, { { 40 }, 9 }, { { 50 }, 6 }, false, false }, /* reaches: S8 */
		{ { { 10 }, 2 }, { { 40 }, 2 }, { { 0 }, 0 }, true, false },   /* dropped */
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct fixture_dir dir = dir_make();
		struct db *db = db_make(&dir);
		struct log_write w = { .begin = true, .base = cases[i].base };
		struct db_partition part;

		log_do(db, &w);
		for (uint64_t s = cases[i].base.seq.v + 1; s <= cases[i].last.seq.v; s++) {
			struct log_entry *e = log_entry_new(from.partition, (log_seq){ s },
							    cases[i].last.version, span_str("x"));
			struct log_write one = { .entries = &e, .count = 1 };

			log_do(db, &one);
			log_entry_unref(&e);
		}
		if (cases[i].installed.seq.v > 0)
			rows_applied(db->state_kv, to, cases[i].installed);
		ck_assert_int_eq(generation_install(db->state_kv, to, cases[i].installed), OK);
		db_close(&db);

		db = db_make(&dir);
		ck_assert_int_eq(db_partition(db, from.partition, &part), OK);
		ck_assert_int_eq(part.installing, cases[i].anew);
		ck_assert_int_eq(part.seam == SEAM_BEHIND, cases[i].anew || i == 5);
		ck_assert_int_eq(part.mark_damaged, false);
		ck_assert_int_eq(part.short_of_mark, cases[i].short_of_mark);
		ck_assert_uint_eq(part.applied.seq.v, cases[i].installed.seq.v);
		ck_assert_uint_eq(part.p.generation, to.generation);
		db_close(&db);
		dir_remove(&dir);
	}
}
END_TEST

START_TEST(keys_say_how_far_it_is)
{
	const bool is_ordered = _i == 1;
	const uint64_t now_ms = clock_real_us() / 1000, step_ms = 1000000;
	struct row_progress progress = { 0 };
	struct key k;

	row_progress_note(&progress, span_of("", 0));
	ck_assert_uint_eq(progress.percent, 0);
	for (unsigned part = 0; part < 256; part += 15) {
		guid g = { { (uint8_t)part } };

		if (is_ordered)
			be64_put(g.b, (now_ms - (256 - part) * step_ms) << 16);
		row_progress_note(&progress, key_body(&k, from, g, false, 0));
		ck_assert_int_le(abs((int)progress.percent - (int)(10 + 85 * part / 256)), 1);
	}
}
END_TEST

int main(void)
{
	Suite *s = suite_create("generation");
	TCase *c = tcase_create("all");
	SRunner *r = srunner_create(s);

	tcase_set_timeout(c, 60);
	tcase_add_test(c, rows_go_and_come_back);
	tcase_add_test(c, a_place_is_enough_to_go_back_to);
	tcase_add_test(c, a_snapshot_stays_what_it_was);
	tcase_add_test(c, a_missing_or_damaged_piece_shows);
	tcase_add_test(c, generations_are_drawn_once);
	tcase_add_test(c, only_what_is_pointed_to_outlives_a_start);
	tcase_add_test(c, a_store_from_the_time_of_its_installation_is_too_old);
	tcase_add_test(c, a_log_that_does_not_fit_begins_anew);
	tcase_add_loop_test(c, keys_say_how_far_it_is, 0, 2);
	suite_add_tcase(s, c);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
