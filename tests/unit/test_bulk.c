/* Large chunks of bodies in bulk/: whoever asks state/ for a body gets it, wherever it stands, and
 * what is deleted gives its room back. */
#include "tests/unit/random.h"
#include "tests/unit/storage_fixture.h"

#include "storage/bodies/bulk.h"
#include "storage/bodies/bulk_sweep.h"
#include "storage/bodies/kv_bulk.h"

#include <dirent.h>
#include <glib.h>

enum { BODIES = 200, CHUNK_MAX = 48 << 10, PASS_STEPS = 310, SOON_STEPS = 10, PATTERN_BYTES = 128 };

struct node {
	struct fixture_dir dir;
	struct bulk *bulk;
	struct kv *kv;
	struct kv_batch *batch;
};

static void path_in_bulk(const struct node *n, const char *name, char ret[static 160])
{
	snprintf(ret, 160, "%s/bulk%s", n->dir.path, name);
}

static void node_open(struct node *n)
{
	n->bulk = bulk_make(&n->dir);
	n->kv = kv_bulk_new(kv_make(&n->dir, false), n->bulk);
	n->batch = kv_batch_new(n->kv);
}

/* What was not flushed is lost, as by a crash. */
static void node_close(struct node *n)
{
	kv_batch_free(&n->batch);
	kv_close(&n->kv);
	bulk_close(&n->bulk);
}

static void node_end(struct node *n)
{
	node_close(n);
	dir_remove(&n->dir);
}

static void sweep(struct node *n)
{
	uint64_t bytes;

	(void)bulk_sweep_step(n->kv, &bytes);
}

static size_t files_of(const struct node *n)
{
	char path[160];
	size_t count = 0;

	path_in_bulk(n, "", path);
	DIR *d = opendir(path);
	for (struct dirent *e; (e = readdir(d)) != NULL;)
		count += e->d_name[0] != '.';
	closedir(d);
	return count;
}

static struct span key_of(uint32_t i, char at[8])
{
	at[0] = 0; /* a partition's, as all keys */
	snprintf(at + 1, 7, "b%05u", i);
	return span_of(at, 7);
}

/* The same for the same `i`, as a body for its guid. */
static struct span body_of(uint32_t i, char *at)
{
	size_t bytes = i % 3 == 0 ? 100 : BULK_CHUNK_MIN_BYTES + i * 7 % (CHUNK_MAX / 4);

	/* The pattern repeats, and under a sanitizer a copy costs much less than single bytes. */
	for (size_t k = 0; k < MIN(bytes, PATTERN_BYTES); k++)
		at[k] = (char)(i * 31 + k * k);
	for (size_t done = PATTERN_BYTES; done < bytes; done *= 2)
		memcpy(at + done, at, MIN(done, bytes - done));
	return span_of(at, bytes);
}

static void put(struct node *n, uint32_t i, bool place)
{
	char key[8];
	char *at = malloc(CHUNK_MAX);

	kv_batch_clear(n->batch);
	if (place) {
		struct span body = body_of(i, at);
		struct bulk_place p = bulk_add(n->bulk, body, bulk_sum(body));

		ck_assert_int_eq(bulk_write(n->bulk), OK);
		kv_batch_put_place(n->batch, KV_BODY, key_of(i, key), &p);
	} else {
		kv_batch_put(n->batch, KV_BODY, key_of(i, key), body_of(i, at));
	}
	ck_assert_int_eq(kv_write(n->kv, n->batch, false), OK);
	free(at);
}

static void drop(struct node *n, uint32_t i)
{
	char key[8];

	kv_batch_clear(n->batch);
	kv_batch_delete(n->batch, KV_BODY, key_of(i, key));
	ck_assert_int_eq(kv_write(n->kv, n->batch, false), OK);
}

struct walked {
	const bool *there;
	uint32_t next;
	char *at;
};

static int walked_row(void *data, struct span key, struct span value)
{
	struct walked *w = data;
	char want[8];

	while (!w->there[w->next])
		w->next++;
	ck_assert(span_eq(key, key_of(w->next, want)));
	ck_assert(span_eq(value, body_of(w->next, w->at)));
	w->next++;
	return OK;
}

/* By a walk, and one by one. */
static void check(struct node *n, const struct kv_snapshot *s, const bool there[BODIES + 1])
{
	struct kv_range all = { span_of("\0", 1), span_of("\1", 1) };
	struct walked w = { there, 0, malloc(CHUNK_MAX) };
	struct buf found = { 0 };
	char key[8];

	ck_assert_int_eq(kv_iterate(n->kv, s, KV_BODY, all, walked_row, &w), OK);
	while (!there[w.next])
		w.next++;
	ck_assert_uint_eq(w.next, BODIES);
	for (uint32_t i = 0; i < BODIES; i++) {
		int rc = kv_get(n->kv, s, KV_BODY, key_of(i, key), &found);

		ck_assert_int_eq(rc, there[i] ? OK : ERR_NOT_FOUND);
		if (rc == OK)
			ck_assert(span_eq(buf_span(&found), body_of(i, w.at)));
	}
	free(w.at);
	buf_free(&found);
}

/* Bodies come and go, passes take place at any moment, the program begins anew, and somebody holds
 * on to a state that is long gone. */
START_TEST(bodies_are_what_they_are)
{
	struct node n = { .dir = dir_make() };
	struct test_random r = random_start("bodies");
	bool there[BODIES + 1] = { [BODIES] = true }, then[BODIES + 1];
	struct kv_snapshot *snapshot = NULL;

	node_open(&n);
	for (unsigned step = 0; step < random_rounds(1200); step++) {
		uint32_t i = random_below(&r, BODIES);

		switch (random_below(&r, 12)) {
		case 0:
			for (unsigned k = 0; k < PASS_STEPS; k++)
				sweep(&n);
			break;
		case 1:
			if (snapshot != NULL) {
				check(&n, snapshot, then);
				kv_release(n.kv, &snapshot);
			}
			if (random_below(&r, 4) == 0) {
				ck_assert_int_eq(kv_flush(n.kv), OK);
				node_close(&n);
				node_open(&n);
			}
			break;
		case 2:
			if (snapshot == NULL) {
				ck_assert_int_eq(kv_snapshot(n.kv, &snapshot), OK);
				memcpy(then, there, sizeof(then));
			}
			break;
		case 3:
		case 4:
		case 5:
		case 6:
			drop(&n, i);
			there[i] = false;
			break;
		default: put(&n, i, i % 3 != 0 && random_below(&r, 4) != 0); there[i] = true;
		}
		if (step % 20 == 0)
			check(&n, NULL, there);
	}
	kv_release(n.kv, &snapshot);
	check(&n, NULL, there);
	ck_assert(!kv_is_unreadable(n.kv));
	node_end(&n);
}
END_TEST

/* Whatever becomes of the bodies afterwards, and of the files that they stand in. */
START_TEST(a_copy_stays_what_it_was)
{
	struct node n = { .dir = dir_make() }, copy = { .dir = dir_make() };
	bool there[BODIES + 1] = { [BODIES] = true }, none[BODIES + 1] = { [BODIES] = true };

	node_open(&n);
	for (uint32_t i = 0; i < BODIES; i++) {
		put(&n, i, i % 3 != 0);
		there[i] = true;
	}
	ck_assert_int_eq(kv_copy(n.kv, copy.dir.path), OK);
	for (uint32_t i = 0; i < BODIES; i++)
		drop(&n, i);
	node_close(&n); /* the file ends with the run */
	node_open(&n);
	for (uint32_t i = 0; i < BODIES; i++)
		drop(&n, i);
	for (unsigned k = 0; k < 4 * PASS_STEPS; k++)
		sweep(&n);
	ck_assert_uint_eq(files_of(&n), 0);
	check(&n, NULL, none);
	node_open(&copy);
	check(&copy, NULL, there);
	node_end(&copy);
	node_end(&n);
}
END_TEST

START_TEST(room_comes_back)
{
	struct node n = { .dir = dir_make() };
	bool there[BODIES + 1] = { [BODIES] = true };
	struct kv_snapshot *snapshot = NULL;

	node_open(&n);
	for (uint32_t i = 0; i < BODIES; i++) {
		put(&n, i, true);
		there[i] = true;
	}
	ck_assert_int_eq(kv_snapshot(n.kv, &snapshot), OK);
	ck_assert_uint_eq(files_of(&n), 1);
	for (uint32_t i = 0; i < BODIES; i++)
		if (i % 10 != 0) {
			drop(&n, i);
			there[i] = false;
		}
	for (unsigned k = 0; k < 4 * PASS_STEPS; k++)
		sweep(&n);
	ck_assert_uint_eq(files_of(&n), 1); /* it is still read */
	kv_release(n.kv, &snapshot);
	for (unsigned k = 0; k < 4 * PASS_STEPS; k++)
		sweep(&n);
	ck_assert_uint_eq(files_of(&n), 0);
	check(&n, NULL, there);
	node_end(&n);
}
END_TEST

/* The log may be all that refers to a file. */
START_TEST(what_the_log_needs_stays)
{
	struct node n = { .dir = dir_make() };
	char *at = malloc(CHUNK_MAX), *got = malloc(CHUNK_MAX);

	node_open(&n);
	struct span body = body_of(1, at);
	struct bulk_place p = bulk_add(n.bulk, body, bulk_sum(body));
	bulk_log_ref(n.bulk, p.file);
	ck_assert_int_eq(bulk_write(n.bulk), OK);
	for (unsigned k = 0; k < 4 * PASS_STEPS; k++)
		sweep(&n);
	ck_assert_int_eq(bulk_read(n.bulk, &p, got), OK);
	ck_assert_mem_eq(at, got, p.bytes);
	bulk_log_unref(n.bulk, p.file);
	for (unsigned k = 0; k < 4 * PASS_STEPS; k++)
		sweep(&n);
	ck_assert_uint_eq(files_of(&n), 0);
	ck_assert_int_eq(bulk_read(n.bulk, &p, got), ERR_CORRUPT);
	free(at);
	free(got);
	node_end(&n);
}
END_TEST

/* After a crash the log needs the file of the run before when the first pass looks, and lets go of
 * it soon; nobody has to delete anything for the file to go then. */
START_TEST(a_file_goes_soon_after_the_log_let_go)
{
	struct node n = { .dir = dir_make() };
	bool there[BODIES + 1] = { [BODIES] = true };

	node_open(&n);
	for (uint32_t i = 0; i < 20; i++) {
		put(&n, i, true);
		there[i] = true;
	}
	ck_assert_int_eq(kv_flush(n.kv), OK);
	node_close(&n);
	node_open(&n);
	bulk_log_ref(n.bulk, 1);
	for (unsigned k = 0; k < 4 * PASS_STEPS; k++)
		sweep(&n);
	ck_assert_uint_eq(files_of(&n), 1);
	bulk_log_unref(n.bulk, 1);
	for (unsigned k = 0; k < SOON_STEPS; k++)
		sweep(&n);
	ck_assert_uint_eq(files_of(&n), 0);
	check(&n, NULL, there);
	node_end(&n);
}
END_TEST

START_TEST(damage_is_told)
{
	struct node n = { .dir = dir_make() };
	struct buf found = { 0 };
	char path[160], key[8];

	node_open(&n);
	put(&n, 1, true);
	put(&n, 2, true);
	path_in_bulk(&n, "/00000001.bulk", path);
	FILE *f = fopen(path, "r+b");
	ck_assert_int_eq(fseek(f, 1000, SEEK_SET), 0);
	ck_assert_int_ne(fputc('?' + 1, f), EOF);
	ck_assert_int_eq(fclose(f), 0);
	ck_assert_int_eq(kv_get(n.kv, NULL, KV_BODY, key_of(2, key), &found), OK);
	ck_assert(!kv_is_unreadable(n.kv));
	ck_assert_int_eq(kv_get(n.kv, NULL, KV_BODY, key_of(1, key), &found), ERR_CORRUPT);
	ck_assert(kv_is_unreadable(n.kv));
	buf_free(&found);
	node_end(&n);
}
END_TEST

/* ---- missing files and lost chunks ---- */

static uint32_t file_of(struct node *n, uint32_t i)
{
	struct bulk_place place;
	char key[8];

	ck_assert_int_eq(kv_bulk_place(n->kv, NULL, key_of(i, key), &place), OK);
	return place.file;
}

static int read_body(struct node *n, uint32_t i)
{
	struct buf found = { 0 };
	char key[8], *at = malloc(CHUNK_MAX);
	int rc = kv_get(n->kv, NULL, KV_BODY, key_of(i, key), &found);

	ck_assert(rc < 0 || span_eq(buf_span(&found), body_of(i, at)));
	buf_free(&found);
	free(at);
	return rc;
}

/* Returns true if the first file contains the start of the body. */
static bool first_file_has(const struct node *n, uint32_t i)
{
	char path[160], *bytes, *at = malloc(CHUNK_MAX);
	gsize size;
	bool has = false;

	path_in_bulk(n, "/00000001.bulk", path);
	if (g_file_get_contents(path, &bytes, &size, NULL)) {
		has = memmem(bytes, size, body_of(i, at).at, 512) != NULL;
		g_free(bytes);
	}
	free(at);
	return has;
}

static int erase_files(struct node *n)
{
	struct bulk_erasure e = { .last_file = bulk_highest(n->bulk) };
	int rc = 1;

	bulk_end_file(n->bulk, e.last_file);
	for (unsigned step = 0; rc == 1 && step < PASS_STEPS; step++)
		rc = bulk_sweep_erase(n->kv, &e);
	return rc;
}

static void restart(struct node *n)
{
	ck_assert_int_eq(kv_flush(n->kv), OK);
	node_close(n);
	node_open(n);
}

/* Leaves the rows as an older release writes them. */
static void delete_ledger(struct node *n)
{
	ck_assert_int_eq(kv_flush(n->kv), OK);
	node_close(n);
	struct kv *kv = kv_make(&n->dir, false);
	struct kv_batch *b = kv_batch_new(kv);

	kv_batch_delete(b, KV_PLACES, span_str("\xff\xff\xff\xff\xff\xff\xff\xff\xfd"));
	ck_assert_int_eq(kv_write(kv, b, false), OK);
	ck_assert_int_eq(kv_flush(kv), OK);
	kv_batch_free(&b);
	kv_close(&kv);
	node_open(n);
}

START_TEST(numbers_are_not_reused)
{
	enum { SWEPT, REMOVED, REMOVED_BEFORE_UPGRADE };
	struct node n = { .dir = dir_make() };
	char path[160];

	node_open(&n);
	put(&n, 1, true);
	path_in_bulk(&n, "/00000001.bulk", path);
	if (_i == SWEPT) {
		drop(&n, 1);
		ck_assert_int_eq(erase_files(&n), 0);
	} else {
		ck_assert_int_eq(unlink(path), 0);
	}
	(_i == REMOVED_BEFORE_UPGRADE ? delete_ledger : restart)(&n);
	ck_assert_uint_eq(files_of(&n), 0);
	ck_assert(kv_bulk_may_lack_chunks(n.kv) == (_i != SWEPT));
	put(&n, 2, true);
	ck_assert_uint_eq(file_of(&n, 2), 2);
	node_end(&n);
}
END_TEST

START_TEST(new_chunks_do_not_go_into_a_removed_file)
{
	struct node n = { .dir = dir_make() };
	char path[160];

	node_open(&n);
	put(&n, 1, true);
	path_in_bulk(&n, "/00000001.bulk", path);
	ck_assert_int_eq(unlink(path), 0);
	put(&n, 2, true);
	ck_assert_int_eq(read_body(&n, 2), OK);
	node_end(&n);
}
END_TEST

/* The places that are left are as long as the truncated file, which still has the deleted chunk. */
START_TEST(an_erasure_keeps_only_the_damaged_bytes)
{
	struct node n = { .dir = dir_make() };
	char path[160], *whole;
	gsize size;

	node_open(&n);
	for (uint32_t i = 1; i < 6; i += i == 2 ? 2 : 1)
		put(&n, i, true);
	path_in_bulk(&n, "/00000001.bulk", path);
	ck_assert(g_file_get_contents(path, &whole, &size, NULL));
	ck_assert_int_eq(truncate(path, (off_t)size / 8 * 5), 0);
	drop(&n, 1);
	restart(&n);
	ck_assert_int_eq(erase_files(&n), 0);
	ck_assert(!first_file_has(&n, 1) && first_file_has(&n, 4));
	ck_assert_int_eq(read_body(&n, 2), OK);
	ck_assert_int_eq(read_body(&n, 4), ERR_CORRUPT);
	ck_assert(g_file_set_contents(path, whole, (gssize)size, NULL));
	ck_assert_int_eq(read_body(&n, 4), OK);
	ck_assert_int_eq(erase_files(&n), 0);
	ck_assert_uint_eq(files_of(&n), 0);
	ck_assert_int_eq(read_body(&n, 5), OK);
	g_free(whole);
	node_end(&n);
}
END_TEST

/* An older release has written body 1 into a file with the number of the one that had body 2. */
START_TEST(a_reused_number_hides_nothing_from_an_erasure)
{
	struct node n = { .dir = dir_make() };
	char key[8], *at = malloc(CHUNK_MAX);
	struct bulk_place place;

	node_open(&n);
	put(&n, 1, true);
	ck_assert_int_eq(kv_bulk_place(n.kv, NULL, key_of(1, key), &place), OK);
	place.sum = bulk_sum(body_of(2, at));
	kv_batch_put_place(n.batch, KV_BODY, key_of(2, key), &place);
	ck_assert_int_eq(kv_write(n.kv, n.batch, false), OK);
	delete_ledger(&n);
	ck_assert_int_eq(bulk_repair(n.bulk, &place, body_of(2, at)), ERR_UNSUPPORTED);
	ck_assert_int_eq(read_body(&n, 1), OK);
	drop(&n, 1);
	ck_assert_int_eq(erase_files(&n), 0);
	ck_assert(!first_file_has(&n, 1));
	ck_assert_int_eq(read_body(&n, 2), ERR_CORRUPT);
	free(at);
	node_end(&n);
}
END_TEST

START_TEST(any_put_replaces_a_lost_chunk)
{
	struct node n = { .dir = dir_make() };
	char key[8];

	node_open(&n);
	kv_bulk_put_lost(n.batch, key_of(1, key));
	ck_assert_int_eq(kv_write(n.kv, n.batch, false), OK);
	restart(&n);
	ck_assert_int_eq(read_body(&n, 1), ERR_CORRUPT);
	ck_assert_int_eq(kv_has(n.kv, NULL, KV_BODY, key_of(1, key)), 1);
	ck_assert(!kv_is_unreadable(n.kv));
	ck_assert_int_eq(erase_files(&n), 0);
	put(&n, 1, _i == 1);
	ck_assert_int_eq(read_body(&n, 1), OK);
	node_end(&n);
}
END_TEST

START_TEST(nothing_is_deleted_while_the_store_is_in_doubt)
{
	struct node n = { .dir = dir_make() };

	node_open(&n);
	put(&n, 1, true);
	drop(&n, 1);
	restart(&n);
	kv_bulk_set_doubt(n.kv, true);
	for (unsigned k = 0; k < PASS_STEPS; k++)
		sweep(&n);
	ck_assert_int_eq(erase_files(&n), ERR_CORRUPT);
	ck_assert_uint_eq(files_of(&n), 1);
	kv_bulk_set_doubt(n.kv, false);
	ck_assert_int_eq(erase_files(&n), 0);
	ck_assert_uint_eq(files_of(&n), 0);
	node_end(&n);
}
END_TEST

static bool is_open(void *data)
{
	(void)data;
	return true;
}

static int find_no_space(void *data)
{
	(void)data;
	return ERR_NO_SPACE;
}

START_TEST(a_dead_file_is_removed_although_no_move_succeeds)
{
	static const struct compression_gate gate = { .is_open = is_open,
						      .announce = find_no_space };
	struct node n = { .dir = dir_make() };

	node_open(&n);
	for (uint32_t i = 1; i < 10; i++)
		put(&n, i, true);
	restart(&n);
	put(&n, 10, true);
	restart(&n);
	bulk_set_gate(n.bulk, &gate);
	for (uint32_t i = 2; i <= 10; i++) {
		drop(&n, i);
		for (unsigned k = 0; i >= 9 && k < 4 * PASS_STEPS; k++)
			sweep(&n);
	}
	ck_assert_uint_eq(files_of(&n), 1);
	ck_assert_int_eq(read_body(&n, 1), OK);
	node_end(&n);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("bulk");
	TCase *t = tcase_create("bulk");
	SRunner *r;
	int failed;

	tcase_set_timeout(t, 300);
	tcase_add_loop_test(t, bodies_are_what_they_are, 0, 8);
	tcase_add_test(t, a_copy_stays_what_it_was);
	tcase_add_test(t, room_comes_back);
	tcase_add_test(t, what_the_log_needs_stays);
	tcase_add_test(t, a_file_goes_soon_after_the_log_let_go);
	tcase_add_test(t, damage_is_told);
	tcase_add_loop_test(t, numbers_are_not_reused, 0, 3);
	tcase_add_test(t, new_chunks_do_not_go_into_a_removed_file);
	tcase_add_test(t, an_erasure_keeps_only_the_damaged_bytes);
	tcase_add_test(t, a_reused_number_hides_nothing_from_an_erasure);
	tcase_add_loop_test(t, any_put_replaces_a_lost_chunk, 0, 2);
	tcase_add_test(t, nothing_is_deleted_while_the_store_is_in_doubt);
	tcase_add_test(t, a_dead_file_is_removed_although_no_move_succeeds);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
