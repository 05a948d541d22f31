/* Large chunks of bodies in bulk/: whoever asks state/ for a body gets it, wherever it stands, and
 * what is deleted gives its room back. */
#include "tests/unit/random.h"
#include "tests/unit/storage_fixture.h"

#include "storage/kv/bulk.h"
#include "storage/kv/kv_bulk.h"

#include <dirent.h>

enum { BODIES = 200, CHUNK_MAX = 48 << 10, PASS_STEPS = 310, SOON_STEPS = 10 };

struct node {
	struct fixture_dir dir;
	struct bulk *bulk;
	struct kv *kv;
	struct kv_batch *batch;
};

static void bulk_path(const struct node *n, const char *name, char ret[static 160])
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

static size_t files_of(const struct node *n)
{
	char path[160];
	size_t count = 0;

	bulk_path(n, "", path);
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

	for (size_t k = 0; k < bytes; k++)
		at[k] = (char)(i * 31 + k * k);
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
				kv_tidy(n.kv, false);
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
		kv_tidy(n.kv, false);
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
		kv_tidy(n.kv, false);
	ck_assert_uint_eq(files_of(&n), 1); /* it is still read */
	kv_release(n.kv, &snapshot);
	for (unsigned k = 0; k < 4 * PASS_STEPS; k++)
		kv_tidy(n.kv, false);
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
	bulk_log_needs_also(n.bulk, p.file);
	ck_assert_int_eq(bulk_write(n.bulk), OK);
	for (unsigned k = 0; k < 4 * PASS_STEPS; k++)
		kv_tidy(n.kv, false);
	ck_assert_int_eq(bulk_read(n.bulk, &p, got), OK);
	ck_assert_mem_eq(at, got, p.bytes);
	bulk_log_needs(n.bulk, NULL, 0);
	for (unsigned k = 0; k < 4 * PASS_STEPS; k++)
		kv_tidy(n.kv, false);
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
	bulk_log_needs_also(n.bulk, 1);
	for (unsigned k = 0; k < 4 * PASS_STEPS; k++)
		kv_tidy(n.kv, false);
	ck_assert_uint_eq(files_of(&n), 1);
	bulk_log_needs(n.bulk, NULL, 0);
	for (unsigned k = 0; k < SOON_STEPS; k++)
		kv_tidy(n.kv, false);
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
	bulk_path(&n, "/00000001.bulk", path);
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
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
