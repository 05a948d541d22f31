/* test_index_merge.c: what a merge writes follows the size of its segments, not that of the search
 * index, and the space of the old segments is freed. */
#include "tests/unit/io_counter.h"
#include "tests/unit/mail_util.h"
#include "tests/unit/storage_fixture.h"

#include "storage/base/limits.h"
#include "storage/index/text_index.h"
#include "storage/mail/decode.h"

enum { ACCOUNTS = 64, WORD_BYTES = 60 };
/* The segments of one account are together a little larger than one slice of a merge. */
enum { SEGMENT_BYTES = (INDEX_MERGE_BLOCKS / INDEX_MERGE_SEGMENTS + 2) * INDEX_BLOCK_BYTES };

static const partition_id partition = { 3 };
static struct fixture_dir dir;
static struct text_index *words;

static void reopen(void)
{
	g_autofree char *path = g_build_filename(dir.path, "words", NULL);

	text_index_close(&words);
	ck_assert_int_eq(text_index_open(path, NULL, &words), OK);
}

static uint64_t disk_bytes(void)
{
	struct text_index_figures figures;

	text_index_figures(words, &figures);
	return figures.disk_bytes;
}

static struct buf random_message(uint32_t seed)
{
	GRand *rng = g_rand_new_with_seed(seed);
	struct buf text = mail_text("Subject: words\n\n");

	while (text.bytes < SEGMENT_BYTES) {
		for (int i = 0; i < WORD_BYTES; i++)
			buf_putc(&text, (char)g_rand_int_range(rng, 'a', 'z' + 1));
		buf_puts(&text, "\r\n");
	}
	g_rand_free(rng);
	return text;
}

static void add_segment(uint32_t account, uint32_t uid)
{
	const struct indexed_mailbox m = { partition, { account }, 1, { account } };
	struct index_writer *w = index_writer_new(words, m, m.account);
	struct buf text = random_message(account * INDEX_MERGE_SEGMENTS + uid);
	struct arena shapes;
	guid body = { 0 };

	arena_init(&shapes);
	const struct mail_source source = { mime_scan_whole(&shapes, buf_span(&text)), read_buf,
					    &text };

	be32_put(body.b, uid);
	ck_assert_int_eq(index_writer_add(w, uid, body, &source), OK);
	ck_assert_int_eq(index_writer_finish(&w, uid), OK);
	arena_free(&shapes);
	buf_free(&text);
}

/* Returns the size of the index. */
static uint64_t fill(uint32_t accounts)
{
	for (uint32_t uid = 1; uid <= INDEX_MERGE_SEGMENTS; uid++)
		for (uint32_t account = 1; account <= accounts; account++)
			add_segment(account, uid);
	reopen();
	return disk_bytes();
}

static int lives(void *data, guid body)
{
	(void)data;
	(void)body;
	return 1;
}

static void merge(uint32_t accounts)
{
	const struct index_life life = { .lives = lives };
	struct text_index_figures figures;

	for (account_id a = { 1 }; a.v <= accounts; a.v++)
		while (text_index_merge(words, partition, a, &life) > 0)
			;
	text_index_figures(words, &figures);
	ck_assert_uint_eq(figures.segments, accounts);
}

static uint64_t bytes_written_by_merges(uint32_t accounts)
{
	uint64_t before = io_counter("self", "wchar:");

	merge(accounts);
	return io_counter("self", "wchar:") - before;
}

static void treat_index_as_large(void)
{
	ck_assert(g_setenv("TIDEMARK_SMALL_INDEX_BYTES", "1", true));
}

START_TEST(small_merges_share_their_compactions)
{
	uint64_t size = fill(ACCOUNTS), written = bytes_written_by_merges(ACCOUNTS);

	ck_assert_uint_le(written, 16 * size);
	reopen();
	ck_assert_uint_le(disk_bytes(), size * 5 / 4);
}
END_TEST

START_TEST(small_merges_never_rewrite_a_large_index)
{
	treat_index_as_large();
	uint64_t size = fill(ACCOUNTS / 2), written = bytes_written_by_merges(ACCOUNTS / 2);

	ck_assert_uint_le(written, 5 * size);
}
END_TEST

START_TEST(a_large_merge_frees_its_segments_at_once)
{
	if (_i == 1)
		treat_index_as_large();
	uint64_t size = fill(1);

	merge(1);
	reopen();
	ck_assert_uint_le(disk_bytes(), size * 5 / 4);
}
END_TEST

static void set_up(void)
{
	dir = dir_make();
	reopen();
}

static void tear_down(void)
{
	text_index_close(&words);
	dir_remove(&dir);
}

int main(void)
{
	Suite *s = suite_create("index_merge");
	TCase *c = tcase_create("all");

	mail_init();
	tcase_set_timeout(c, 300);
	tcase_add_checked_fixture(c, set_up, tear_down);
	tcase_add_test(c, small_merges_share_their_compactions);
	tcase_add_test(c, small_merges_never_rewrite_a_large_index);
	tcase_add_loop_test(c, a_large_merge_frees_its_segments_at_once, 0, 2);
	suite_add_tcase(s, c);
	return mail_run(s);
}
