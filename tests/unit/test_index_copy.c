/* A partition's search index is copied from one node to another: completely or not at all. */
#include "tests/unit/mail_util.h"
#include "tests/unit/storage_fixture.h"

#include "storage/base/limits.h"
#include "storage/index/index_copy.h"
#include "storage/mail/decode.h"
#include "storage/mail/mime_scan.h"

enum { MAILS = 12, WORDS = 2000, OLD_GENERATION = 4, NEW_GENERATION = 5 };

static const partition_id copied = { 255 }, neighbour = { 256 };
static const struct pgen old_rows = { { 255 }, OLD_GENERATION },
			 new_rows = { { 255 }, NEW_GENERATION };

static struct fixture_dir dir;
static struct text_index *leader, *learner;
static uint8_t piece[SNAPSHOT_PIECE_BYTES];

static struct indexed_mailbox inbox_of(partition_id p)
{
	return (struct indexed_mailbox){ p, { 7 }, 1000, { 1 } };
}

/* Indexes the next message, with the word and `filler` different ones. */
static void add_mail(struct text_index *x, partition_id p, const char *word, unsigned filler)
{
	uint32_t uid = text_index_known(x, inbox_of(p)) + 1;
	struct index_writer *w = index_writer_new(x, inbox_of(p), inbox_of(p).account);
	struct buf text = { 0 };
	struct arena a;

	arena_init(&a);
	buf_printf(&text, "Subject: s\r\n\r\n%s\r\n", word);
	for (unsigned i = 0; i < filler; i++)
		buf_printf(&text, "filler%ux%u\r\n", uid, i);
	struct mail_source source = { mime_scan_whole(&a, buf_span(&text)), read_buf, &text };

	ck_assert_int_eq(index_writer_add(w, uid, (guid){ { (uint8_t)uid } }, &source), OK);
	ck_assert_int_eq(index_writer_finish(&w, uid), OK);
	buf_free(&text);
	arena_free(&a);
}

static uint64_t matches(partition_id p, const char *word)
{
	struct text_needle *needle = NULL;
	struct text_hits hits = { 0 };

	ck_assert_int_eq(text_needle_new(span_str(word), &needle), OK);
	ck_assert_int_eq(text_index_find(learner, inbox_of(p), INDEX_BODY, needle, &hits), OK);
	uint64_t count = uidset_size(&hits.sure);

	text_hits_free(&hits);
	text_needle_free(&needle);
	return count;
}

static struct text_index *open_index(const char *name)
{
	struct text_index *x = NULL;
	struct buf path = { 0 };

	buf_printf(&path, "%s/%s%c", dir.path, name, 0);
	ck_assert_int_eq(text_index_open(path.at, NULL, &x), OK);
	buf_free(&path);
	return x;
}

static void set_up(void)
{
	dir = dir_make();
	leader = open_index("leader");
	learner = open_index("learner");
	for (unsigned i = 0; i < MAILS; i++)
		add_mail(leader, copied, "fox", WORDS);
	ck_assert_int_eq(text_index_put_sorted(leader, inbox_of(copied), 3, span_str("keys")), OK);
	add_mail(leader, neighbour, "fox", 0);
	add_mail(learner, neighbour, "owl", 0);
}

static void tear_down(void)
{
	text_index_close(&leader);
	text_index_close(&learner);
	dir_remove(&dir);
}

/* Sends at most this many pieces. */
static struct index_import *transfer(unsigned pieces)
{
	struct index_import *i = index_import_new(learner, new_rows);
	struct row_place at = { 0 };
	size_t bytes;

	ck_assert(index_export_open(leader, copied));
	for (; pieces > 0 && !row_place_is_end(&at); pieces--) {
		ck_assert_int_eq(index_export_next(leader, copied, &at, piece, &bytes), OK);
		ck_assert(index_import_put(i, span_of(piece, bytes)));
		ck_assert_uint_eq(text_index_known(learner, inbox_of(copied)), 0);
		ck_assert(!text_index_claim(learner, old_rows));
	}
	ck_assert(row_place_is_end(&at) == (pieces > 0));
	index_export_close(leader, copied);
	return i;
}

static void check_learner(uint32_t mails)
{
	struct text_index_figures f;

	text_index_figures(learner, &f);
	ck_assert_uint_eq(f.mails, mails + 1);
	ck_assert_uint_eq(text_index_known(learner, inbox_of(copied)), mails);
	ck_assert_uint_eq(text_index_sorted_known(learner, inbox_of(copied)), mails > 0 ? 3 : 0);
	ck_assert_uint_eq(matches(copied, "fox"), mails);
	ck_assert_uint_eq(matches(copied, "stale"), 0);
	ck_assert_uint_eq(matches(neighbour, "owl"), 1);
}

static void restart_learner(struct index_import **i, struct pgen valid)
{
	index_import_free(i);
	text_index_close(&learner);
	learner = open_index("learner");
	ck_assert_uint_eq(text_index_known(learner, inbox_of(copied)), 0);
	ck_assert(text_index_claim(learner, valid));
	text_index_release(learner, copied);
}

START_TEST(a_copy_replaces_the_partition_and_can_be_extended)
{
	add_mail(learner, copied, "stale", 0);
	ck_assert_uint_eq(matches(copied, "stale"), 1); /* which is cached now */
	struct index_import *i = transfer(UINT32_MAX);

	ck_assert_int_eq(index_import_finish(i), OK);
	index_import_end(&i, NEW_GENERATION);
	check_learner(MAILS);
	add_mail(learner, copied, "fox", 0);
	check_learner(MAILS + 1);

	/* A complete copy whose rows were never installed is ahead of the state store. */
	i = transfer(UINT32_MAX);
	ck_assert_int_eq(index_import_finish(i), OK);
	index_import_end(&i, OLD_GENERATION);
	check_learner(0);
}
END_TEST

START_TEST(after_a_crash_only_an_installed_copy_remains)
{
	struct index_import *i = transfer(1);

	restart_learner(&i, new_rows);
	check_learner(0);
	i = transfer(UINT32_MAX);
	ck_assert_int_eq(index_import_finish(i), OK);
	restart_learner(&i, new_rows);
	check_learner(MAILS);
}
END_TEST

START_TEST(an_unusable_copy_is_refused)
{
	static const char other_format[] = "\006\010format12345678";
	struct index_import *i = NULL;
	struct row_place at = { 0 };
	size_t bytes;

	/* The learner keeps its own index if the formats differ. */
	add_mail(learner, copied, "own", 0);
	ck_assert(text_index_claim(learner, old_rows));
	i = index_import_new(learner, new_rows);
	ck_assert(!index_import_put(i, span_str(other_format)));
	text_index_release(learner, copied);
	ck_assert(index_import_put(i, span_str(other_format)));
	ck_assert_int_eq(index_import_finish(i), ERR_UNSUPPORTED);
	index_import_end(&i, NEW_GENERATION);
	ck_assert_uint_eq(matches(copied, "own"), 1);

	/* Rows of another partition are not accepted. */
	i = index_import_new(learner, new_rows);
	ck_assert(index_export_open(leader, neighbour));
	ck_assert_int_eq(index_export_next(leader, neighbour, &at, piece, &bytes), OK);
	ck_assert(index_import_put(i, span_of(piece, bytes)));
	ck_assert_int_eq(index_import_finish(i), ERR_CORRUPT);
	index_import_end(&i, NEW_GENERATION);
	ck_assert_uint_eq(matches(neighbour, "owl"), 1);

	/* Either side may lose its index in the middle of a transfer. */
	i = transfer(UINT32_MAX);
	text_index_clear(learner);
	ck_assert_int_eq(index_import_finish(i), ERR_MISSING);
	index_import_end(&i, NEW_GENERATION);
	text_index_clear(leader);
	ck_assert_int_eq(index_export_next(leader, neighbour, &at, piece, &bytes), ERR_MISSING);
	index_export_close(leader, neighbour);
	ck_assert(!index_export_open(leader, neighbour));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("index_copy");
	TCase *t = tcase_create("index_copy");

	mail_init();
	tcase_set_timeout(t, 120);
	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_test(t, a_copy_replaces_the_partition_and_can_be_extended);
	tcase_add_test(t, after_a_crash_only_an_installed_copy_remains);
	tcase_add_test(t, an_unusable_copy_is_refused);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
