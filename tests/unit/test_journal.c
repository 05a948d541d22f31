/* log/ on its files: what was written is there after any end, a batch whole or not at all; files
 * are written anew and stay few; whatever is damaged, what is left is what there was at some
 * moment. */
#include "tests/unit/await.h"
#include "tests/unit/random.h"
#include "tests/unit/storage_fixture.h"

#include "storage/base/file.h"
#include "storage/kv/journal_files.h"
#include "storage/kv/keys.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <xxhash.h>

enum {
	SEGMENT_BYTES = 16 << 10,
	PARTITIONS = 3,
	VALUE_MAX_BYTES = 3000,
	SEQS_MAX = 4096,
	SECTOR_BYTES = 512,
	FILES_MAX = 64,
};

/* ---- the disk ---- */

static bool refuses_names; /* of new files, for want of room */

int fsync(int fd)
{
	(void)fd;
	errno = ENOSPC;
	return refuses_names ? -1 : 0;
}

static unsigned files_in(const char *dir)
{
	DIR *d = opendir(dir);
	unsigned n = 0;

	ck_assert_ptr_nonnull(d);
	for (struct dirent *e; (e = readdir(d)) != NULL;)
		n += strstr(e->d_name, ".log") != NULL;
	closedir(d);
	return n;
}

static const char *full_dir; /* NULL: the disk has space */
static unsigned files_that_fit;

int fdatasync(int fd)
{
	(void)fd;
	errno = ENOSPC;
	return full_dir != NULL && files_in(full_dir) > files_that_fit ? -1 : 0;
}

/* ---- a journal and what must be in it ---- */

struct model {
	uint64_t first[PARTITIONS], last[PARTITIONS]; /* last: one behind */
	uint32_t lengths[PARTITIONS][SEQS_MAX];
	uint32_t small[PARTITIONS]; /* 0: none */
};

struct journal {
	struct fixture_dir dir;
	struct kv *kv;
	struct kv_batch *batch;
	struct model model;
	struct test_random random;
};

static struct kv *open_at(const char *dir)
{
	struct kv *kv = NULL;
	struct buf why = { 0 };
	int rc = kv_journal_open(
		&(struct kv_journal_options){ .dir = dir, .segment_bytes = SEGMENT_BYTES }, &kv,
		&why);

	ck_assert_msg(rc == OK, "%.*s", (int)why.bytes, why.at);
	buf_free(&why);
	return kv;
}

static void journal_open(struct journal *j)
{
	j->kv = open_at(j->dir.path);
	j->batch = kv_batch_new(j->kv);
}

static void journal_shut(struct journal *j)
{
	kv_batch_free(&j->batch);
	kv_close(&j->kv);
}

static struct journal *journal_make(const char *what)
{
	struct journal *j = calloc(1, sizeof(*j));

	ck_assert_ptr_nonnull(j);
	j->random = random_start(what);
	j->dir = dir_make();
	journal_open(j);
	return j;
}

static void journal_free(struct journal *j)
{
	journal_shut(j);
	dir_remove(&j->dir);
	free(j);
}

static struct span value_of(unsigned p, uint64_t seq, uint32_t bytes, uint8_t *at)
{
	for (uint32_t i = 0; i < bytes; i++)
		at[i] = (uint8_t)(p * 31 + seq * 7 + i);
	return span_of(at, bytes);
}

static void put_entries(struct journal *j, unsigned p)
{
	uint8_t value[VALUE_MAX_BYTES];
	struct model *m = &j->model;
	struct key k;

	for (uint32_t n = 1 + random_below(&j->random, 4); n > 0 && m->last[p] < SEQS_MAX; n--) {
		uint64_t seq = m->last[p]++;
		uint32_t bytes = random_below(&j->random, VALUE_MAX_BYTES);

		m->lengths[p][seq] = bytes;
		kv_batch_put(j->batch, KV_LOG,
			     log_key_entry(&k, (partition_id){ (uint16_t)p }, (log_seq){ seq }),
			     value_of(p, seq, bytes, value));
	}
}

static void drop_between(struct journal *j, unsigned p, uint64_t from, uint64_t to)
{
	struct key a, b;
	partition_id id = { (uint16_t)p };

	if (from < to)
		kv_batch_delete_range(j->batch, KV_LOG,
				      (struct kv_range){ log_key_entry(&a, id, (log_seq){ from }),
							 log_key_entry(&b, id, (log_seq){ to }) });
}

/* Something that a log does, in one batch: add, truncate, cut, begin anew, a small row. */
static void change_one(struct journal *j)
{
	unsigned p = random_below(&j->random, PARTITIONS);
	struct model *m = &j->model;
	uint64_t length = m->last[p] - m->first[p];
	uint64_t some = length == 0 ? 0 : random_below(&j->random, (uint32_t)length);
	struct key k;

	kv_batch_clear(j->batch);
	switch (random_below(&j->random, 8)) {
	case 0:
		drop_between(j, p, m->first[p], m->first[p] + some);
		m->first[p] += some;
		break;
	case 1:
		drop_between(j, p, m->last[p] - some / 4, m->last[p]);
		m->last[p] -= some / 4;
		put_entries(j, p);
		break;
	case 2:
		m->small[p] = 1 + random_below(&j->random, 100);
		kv_batch_put(j->batch, KV_LOG, log_key_base(&k, (partition_id){ (uint16_t)p }),
			     span_of(&m->small[p], sizeof(m->small[p])));
		break;
	case 3:
		if (m->last[p] + VALUE_MAX_BYTES / 100 > SEQS_MAX) {
			drop_between(j, p, 0, SEQS_MAX);
			m->first[p] = m->last[p] = 0;
		}
		break;
	default: put_entries(j, p);
	}
	ck_assert_int_eq(kv_write(j->kv, j->batch, true), OK);
}

struct seen {
	const struct model *model;
	unsigned partition;
	uint64_t next;
};

static int see_entry(void *data, struct span key, struct span value)
{
	uint8_t want[VALUE_MAX_BYTES];
	struct seen *s = data;
	partition_id p;
	log_seq seq;

	ck_assert(log_key_entry_get(key, &p, &seq));
	ck_assert_uint_eq(p.v, s->partition);
	ck_assert_uint_eq(seq.v, s->next++);
	ck_assert(span_eq(value, value_of(p.v, seq.v, s->model->lengths[p.v][seq.v], want)));
	return 0;
}

static void check_partition(struct journal *j, unsigned p)
{
	const struct model *m = &j->model;
	partition_id id = { (uint16_t)p };
	struct seen s = { m, p, m->first[p] };
	struct buf found = { 0 };
	struct key a, b;
	struct kv_range all = { log_key_entry(&a, id, (log_seq){ 0 }),
				log_key_entry(&b, id, (log_seq){ UINT64_MAX }) };

	ck_assert_int_eq(kv_iterate(j->kv, NULL, KV_LOG, all, see_entry, &s), OK);
	ck_assert_uint_eq(s.next, m->last[p]);
	s.next = m->last[p] - 1;
	ck_assert_int_eq(kv_last(j->kv, KV_LOG, all, see_entry, &s),
			 m->first[p] < m->last[p] ? OK : ERR_NOT_FOUND);
	int rc = kv_get(j->kv, NULL, KV_LOG, log_key_base(&a, id), &found);
	ck_assert_int_eq(rc, m->small[p] > 0 ? OK : ERR_NOT_FOUND);
	if (rc == OK)
		ck_assert_mem_eq(found.at, &m->small[p], sizeof(m->small[p]));
	buf_free(&found);
}

static void check_all(struct journal *j)
{
	for (unsigned p = 0; p < PARTITIONS; p++)
		check_partition(j, p);
}

static void check_after_a_start(struct journal *j)
{
	journal_shut(j);
	journal_open(j);
	check_all(j);
}

START_TEST(everything_is_there_after_each_start)
{
	struct journal *j = journal_make("everything_is_there_after_each_start");

	for (unsigned i = 0; i < random_rounds(20000); i++) {
		change_one(j);
		if (random_below(&j->random, 20) == 0)
			kv_tidy(j->kv, random_below(&j->random, 2) == 0);
		if (random_below(&j->random, 50) == 0)
			check_all(j);
		if (random_below(&j->random, 200) == 0)
			check_after_a_start(j);
	}
	journal_free(j);
}
END_TEST

/* What lives long does not keep what was written after it. */
START_TEST(files_are_written_anew)
{
	struct journal *j = journal_make("files_are_written_anew");
	struct key k;

	for (unsigned p = 0; p < PARTITIONS; p++) {
		j->model.small[p] = 7;
		kv_batch_put(j->batch, KV_LOG, log_key_base(&k, (partition_id){ (uint16_t)p }),
			     span_of(&j->model.small[p], 4));
	}
	put_entries(j, 1);
	ck_assert_int_eq(kv_write(j->kv, j->batch, true), OK);
	for (unsigned i = 0; i < 2000; i++) {
		kv_batch_clear(j->batch);
		put_entries(j, 0);
		drop_between(j, 0, j->model.first[0], j->model.last[0] - 1);
		j->model.first[0] = j->model.last[0] - 1;
		if (j->model.last[0] > SEQS_MAX - 10) {
			drop_between(j, 0, 0, SEQS_MAX);
			j->model.first[0] = j->model.last[0] = 0;
		}
		ck_assert_int_eq(kv_write(j->kv, j->batch, true), OK);
		ck_assert_uint_le(files_in(j->dir.path), 12);
	}
	check_all(j);
	check_after_a_start(j);
	journal_free(j);
}
END_TEST

/* Little is left of what was in many files, and room is wanted: they go at once. */
START_TEST(files_go_when_room_is_short)
{
	struct journal *j = journal_make("files_go_when_room_is_short");

	for (unsigned i = 0; i < 500; i++)
		change_one(j);
	ck_assert_uint_gt(files_in(j->dir.path), 5);
	kv_batch_clear(j->batch);
	for (unsigned p = 0; p < PARTITIONS; p++) {
		drop_between(j, p, j->model.first[p], j->model.last[p]);
		j->model.first[p] = j->model.last[p];
	}
	ck_assert_int_eq(kv_write(j->kv, j->batch, true), OK);
	kv_tidy(j->kv, false);
	ck_assert_uint_gt(files_in(j->dir.path), 3);
	kv_tidy(j->kv, true);
	ck_assert_uint_le(files_in(j->dir.path), 2);
	check_all(j);
	check_after_a_start(j);
	journal_free(j);
}
END_TEST

/* Of 256 partitions, most of which rest: their small rows do not keep the files of the others. */
START_TEST(partitions_that_rest_keep_no_files)
{
	struct kv_journal_options o = { .segment_bytes = 1 << 20 };
	static const char entry[VALUE_MAX_BYTES];
	struct fixture_dir d = dir_make();
	struct buf why = { 0 };
	struct kv *kv = NULL;
	struct key k[2];

	o.dir = d.path;
	ck_assert_int_eq(kv_journal_open(&o, &kv, &why), OK);
	struct kv_batch *b = kv_batch_new(kv);
	for (uint16_t p = 0; p < 256; p++) {
		kv_batch_put(b, KV_LOG, log_key_version(&k[0], (partition_id){ p }),
			     span_of(entry, 8));
		kv_batch_put(b, KV_LOG, log_key_base(&k[0], (partition_id){ p }),
			     span_of(entry, 16));
	}
	for (uint64_t seq = 1; seq < 1000; seq++) {
		kv_batch_put(b, KV_LOG, log_key_entry(&k[0], (partition_id){ 0 }, (log_seq){ seq }),
			     span_of(entry, sizeof(entry)));
		ck_assert_int_eq(kv_write(kv, b, false), OK);
		kv_batch_clear(b);
	}
	kv_batch_delete_range(
		b, KV_LOG,
		(struct kv_range){ log_key_entry(&k[0], (partition_id){ 0 }, (log_seq){ 0 }),
				   log_key_entry(&k[1], (partition_id){ 0 }, (log_seq){ 999 }) });
	ck_assert_int_eq(kv_write(kv, b, true), OK);
	ck_assert_uint_ge(files_in(d.path), 3);
	kv_tidy(kv, true);
	ck_assert_uint_le(files_in(d.path), 2);
	kv_batch_free(&b);
	kv_close(&kv);
	dir_remove(&d);
}
END_TEST

/* It is tried twice a second, perhaps for days. */
START_TEST(a_full_disk_is_not_filled_with_empty_files)
{
	struct journal *j = journal_make("a_full_disk_is_not_filled_with_empty_files");

	put_entries(j, 0);
	refuses_names = true;
	for (int i = 0; i < 10; i++)
		ck_assert_int_eq(kv_write(j->kv, j->batch, true), ERR_NO_SPACE);
	refuses_names = false;
	ck_assert_uint_eq(files_in(j->dir.path), 0);
	ck_assert_int_eq(kv_write(j->kv, j->batch, true), OK);
	check_all(j);
	journal_free(j);
}
END_TEST

/* An erasure reuses no file, so the log can only continue in the space of the spare ones. */
START_TEST(an_erasure_on_a_full_disk_deletes_the_spare_files)
{
	struct journal *j = journal_make("an_erasure_on_a_full_disk_deletes_the_spare_files");
	const bool has_spares = _i == 1;
	struct kv_erasure e = { 0 };

	do {
		kv_batch_clear(j->batch);
		put_entries(j, 0);
		ck_assert_int_eq(kv_write(j->kv, j->batch, true), OK);
	} while (files_in(j->dir.path) < 4);
	kv_batch_clear(j->batch);
	if (has_spares) {
		drop_between(j, 0, 0, j->model.last[0]);
		j->model.first[0] = j->model.last[0];
		ck_assert_int_eq(kv_write(j->kv, j->batch, true), OK);
		journal_shut(j);
		journal_open(j); /* The next header no longer names them. */
	}
	put_entries(j, 1);
	ck_assert_int_eq(kv_write(j->kv, j->batch, true), OK);
	kv_batch_clear(j->batch);

	full_dir = j->dir.path;
	files_that_fit = files_in(full_dir);
	ck_assert_int_eq(kv_erase(j->kv, &e), ERR_NO_SPACE);
	put_entries(j, 2);
	for (int i = 0; !has_spares && i < 10; i++)
		ck_assert_int_eq(kv_write(j->kv, j->batch, true), ERR_NO_SPACE);
	ck_assert_uint_le(files_in(full_dir), files_that_fit);
	if (!has_spares)
		full_dir = NULL;
	ck_assert_int_eq(kv_write(j->kv, j->batch, true), OK);
	full_dir = NULL;
	journal_shut(j);
	journal_open(j);
	check_all(j);
	journal_free(j);
}
END_TEST

/* ---- somebody reads meanwhile ---- */

struct reader {
	struct journal *journal;
	struct seen seen;
	unsigned rows;
};

static int overtake(void *data, struct span key, struct span value)
{
	struct reader *r = data;

	see_entry(&r->seen, key, value);
	if (++r->rows == 2)
		for (unsigned i = 0; i < 500; i++)
			change_one(r->journal);
	return 0;
}

START_TEST(who_reads_sees_one_moment)
{
	struct journal *j = journal_make("who_reads_sees_one_moment");
	struct model *was = malloc(sizeof(*was));
	struct key a, b;

	for (unsigned i = 0; i < random_rounds(100); i++) {
		change_one(j);
		unsigned p = i % PARTITIONS;
		partition_id id = { (uint16_t)p };

		*was = j->model;
		struct reader r = { j, { was, p, was->first[p] }, 0 };
		struct kv_range all = { log_key_entry(&a, id, (log_seq){ 0 }),
					log_key_entry(&b, id, (log_seq){ UINT64_MAX }) };
		ck_assert_int_eq(kv_iterate(j->kv, NULL, KV_LOG, all, overtake, &r), OK);
		ck_assert_uint_eq(r.seen.next, was->last[p]);
	}
	free(was);
	journal_free(j);
}
END_TEST

/* An entry's value says which it is: what is read is never another's, nor is one left out. */
static int see_contiguous(void *data, struct span key, struct span value)
{
	uint64_t *next = data, seq = be64_get((const uint8_t *)key.at + key.bytes - 8);

	ck_assert(*next == 0 || *next == seq);
	ck_assert_uint_eq(value.bytes, 8 + seq % 1000);
	ck_assert_uint_eq(be64_get((const uint8_t *)value.at), seq);
	*next = seq + 1;
	return 0;
}

struct beside {
	struct kv *kv;
	_Atomic bool stop;
	_Atomic unsigned reads;
};

static void *read_beside(void *data)
{
	struct beside *b = data;
	struct key lo, hi;
	struct kv_range all = { log_key_entry(&lo, (partition_id){ 0 }, (log_seq){ 0 }),
				log_key_entry(&hi, (partition_id){ 0 }, (log_seq){ UINT64_MAX }) };

	while (!atomic_load(&b->stop)) {
		uint64_t next = 0;

		ck_assert_int_eq(kv_iterate(b->kv, NULL, KV_LOG, all, see_contiguous, &next), OK);
		next = 0;
		(void)kv_last(b->kv, KV_LOG, all, see_contiguous, &next);
		atomic_fetch_add(&b->reads, 1);
	}
	return NULL;
}

START_TEST(others_read_while_one_writes)
{
	struct journal *j = journal_make("others_read_while_one_writes");
	struct beside b[2] = { { .kv = j->kv }, { .kv = j->kv } };
	uint8_t value[1008] = { 0 };
	pthread_t threads[2];
	struct key k;

	for (int i = 0; i < 2; i++)
		ck_assert_int_eq(pthread_create(&threads[i], NULL, read_beside, &b[i]), 0);
	for (uint64_t seq = 1; seq < random_rounds(20000); seq++) {
		kv_batch_clear(j->batch);
		be64_put(value, seq);
		kv_batch_put(j->batch, KV_LOG,
			     log_key_entry(&k, (partition_id){ 0 }, (log_seq){ seq }),
			     span_of(value, 8 + seq % 1000));
		if (seq % 100 == 0)
			drop_between(j, 0, 0, seq - 40);
		ck_assert_int_eq(kv_write(j->kv, j->batch, true), OK);
	}
	for (int i = 0; i < 2; i++) {
		await(atomic_load(&b[i].reads) > 0);
		atomic_store(&b[i].stop, true);
		pthread_join(threads[i], NULL);
	}
	journal_free(j);
}
END_TEST

/* ---- crashes and damage ---- */

static int add_to_sum(void *data, struct span key, struct span value)
{
	uint64_t *sum = data;

	*sum = XXH3_64bits_withSeed(key.at, key.bytes, *sum);
	*sum = XXH3_64bits_withSeed(value.at, value.bytes, *sum);
	return 0;
}

/* What is in it, as one number. */
static uint64_t sum_of(struct kv *kv)
{
	uint64_t sum = 1;

	ck_assert_int_eq(kv_iterate(kv, NULL, KV_LOG,
				    (struct kv_range){ span_of("\0", 1), span_of("\xff", 1) },
				    add_to_sum, &sum),
			 OK);
	return sum;
}

struct image {
	char name[FILES_MAX][16];
	struct buf files[FILES_MAX];
	unsigned count;
};

static void image_take(struct image *im, const char *dir)
{
	DIR *d = opendir(dir);
	char path[512];

	im->count = 0;
	for (struct dirent *e; (e = readdir(d)) != NULL;) {
		if (strstr(e->d_name, ".log") == NULL)
			continue;
		ck_assert_uint_lt(im->count, FILES_MAX);
		struct buf *b = &im->files[im->count];
		struct stat st;

		snprintf(im->name[im->count++], 16, "%.12s", e->d_name);
		snprintf(path, sizeof(path), "%s/%s", dir, e->d_name);
		int fd = open(path, O_RDONLY);
		ck_assert_int_eq(fstat(fd, &st), 0);
		buf_reset(b);
		buf_reserve(b, (size_t)st.st_size);
		b->bytes = (size_t)read(fd, b->at, (size_t)st.st_size);
		close(fd);
	}
	closedir(d);
}

static void image_put(const struct image *im, const char *dir)
{
	char path[512];

	ck_assert_int_eq(mkdir(dir, 0700), 0);
	for (unsigned i = 0; i < im->count; i++) {
		snprintf(path, sizeof(path), "%s/%s", dir, im->name[i]);
		int fd = open(path, O_WRONLY | O_CREAT, 0600);
		ssize_t n = write(fd, im->files[i].at, im->files[i].bytes);
		ck_assert_uint_eq((size_t)n, im->files[i].bytes);
		close(fd);
	}
}

static void image_free(struct image *im)
{
	for (unsigned i = 0; i < FILES_MAX; i++)
		buf_free(&im->files[i]);
	free(im);
}

/* What a journal over these files has. */
static uint64_t sum_of_image(const struct image *im)
{
	struct fixture_dir d = dir_make();
	char dir[128];

	snprintf(dir, sizeof(dir), "%s/log", d.path);
	image_put(im, dir);
	struct kv *kv = open_at(dir);
	uint64_t sum = sum_of(kv);
	kv_close(&kv);
	kv = open_at(dir); /* and what it found stays */
	ck_assert_uint_eq(sum_of(kv), sum);
	kv_close(&kv);
	dir_remove(&d);
	return sum;
}

/* Of what differs, some sectors have come to the disk and some have not. False: a segment was begun
 * in between, whose header came first. */
static bool image_mix(struct image *now, const struct image *was, struct test_random *r)
{
	if (now->count != was->count)
		return false;
	for (unsigned i = 0; i < now->count; i++)
		if (strcmp(now->name[i], was->name[i]) != 0 ||
		    now->files[i].bytes != was->files[i].bytes ||
		    memcmp(now->files[i].at, was->files[i].at, JOURNAL_HEADER_BYTES) != 0)
			return false;
	uint32_t odds = 1 + random_below(r, 8);

	for (unsigned i = 0; i < now->count; i++)
		for (size_t at = 0; at < now->files[i].bytes; at += SECTOR_BYTES)
			if (random_below(r, odds) == 0)
				memcpy(now->files[i].at + at, was->files[i].at + at, SECTOR_BYTES);
	return true;
}

START_TEST(a_batch_is_there_whole_or_not)
{
	struct journal *j = journal_make("a_batch_is_there_whole_or_not");
	struct image *was = calloc(1, sizeof(*was)), *now = calloc(1, sizeof(*now));
	unsigned before = 0, after = 0;

	for (unsigned i = 0; i < random_rounds(800); i++) {
		uint64_t old = sum_of(j->kv);

		image_take(was, j->dir.path);
		change_one(j);
		image_take(now, j->dir.path);
		if (!image_mix(now, was, &j->random))
			continue;
		uint64_t new = sum_of(j->kv), found = sum_of_image(now);
		ck_assert(found == old || found == new);
		before += found == old && old != new;
		after += found == new &&old != new;
	}
	ck_assert_uint_gt(before, 5);
	ck_assert_uint_gt(after, 5);
	image_free(was);
	image_free(now);
	journal_free(j);
}
END_TEST

START_TEST(after_damage_it_is_as_it_once_was)
{
	const unsigned steps = random_rounds(400);
	struct journal *j = journal_make("after_damage_it_is_as_it_once_was");
	struct image *im = calloc(1, sizeof(*im));
	uint64_t *sums = calloc(steps + 1, sizeof(*sums));
	unsigned less = 0;

	sums[0] = sum_of(j->kv);
	for (unsigned i = 1; i <= steps; i++) {
		change_one(j);
		sums[i] = sum_of(j->kv);
		image_take(im, j->dir.path);
		if (im->count == 0)
			continue;
		struct buf *f = &im->files[random_below(&j->random, im->count)];
		if (i % 3 == 0)
			f->bytes = random_below(&j->random, (uint32_t)f->bytes);
		else
			f->at[random_below(&j->random, f->bytes < SEGMENT_BYTES ? (uint32_t)f->bytes
										: SEGMENT_BYTES)] ^=
				0x10;
		uint64_t found = sum_of_image(im);
		unsigned k = i;
		while (k > 0 && sums[k] != found)
			k--;
		ck_assert(sums[k] == found);
		less += k < i;
	}
	ck_assert_uint_gt(less, 5);
	free(sums);
	image_free(im);
	journal_free(j);
}
END_TEST

START_TEST(a_segment_that_is_kept_aside_is_not_reused)
{
	struct journal *j = journal_make("a_segment_that_is_kept_aside_is_not_reused");
	struct fixture_dir other = dir_make();
	char segment[128], kept[128];
	uint8_t before[JOURNAL_PAGE_BYTES], after[JOURNAL_PAGE_BYTES];

	put_entries(j, 0);
	ck_assert_int_eq(kv_write(j->kv, j->batch, true), OK);
	journal_shut(j);
	snprintf(segment, sizeof(segment), "%s/00000001.log", j->dir.path);
	snprintf(kept, sizeof(kept), "%s/kept", other.path);
	ck_assert_int_eq(link(segment, kept), 0);
	int fd = open(kept, O_RDONLY);
	ck_assert_int_eq(file_read(fd, 0, before, sizeof(before)), OK);

	journal_open(j);
	for (unsigned i = 0; i < 500; i++) {
		kv_batch_clear(j->batch);
		drop_between(j, 0, 0, SEQS_MAX);
		j->model.last[0] = 0;
		put_entries(j, 0);
		ck_assert_int_eq(kv_write(j->kv, j->batch, true), OK);
	}
	ck_assert_int_lt(access(segment, F_OK), 0);
	ck_assert_int_eq(file_read(fd, 0, after, sizeof(after)), OK);
	ck_assert_mem_eq(before, after, sizeof(before));
	close(fd);
	dir_remove(&other);
	journal_free(j);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("journal");
	TCase *t = tcase_create("all");

	tcase_set_timeout(t, 300);
	tcase_add_test(t, everything_is_there_after_each_start);
	tcase_add_test(t, files_are_written_anew);
	tcase_add_test(t, files_go_when_room_is_short);
	tcase_add_test(t, partitions_that_rest_keep_no_files);
	tcase_add_test(t, a_full_disk_is_not_filled_with_empty_files);
	tcase_add_loop_test(t, an_erasure_on_a_full_disk_deletes_the_spare_files, 0, 2);
	tcase_add_test(t, who_reads_sees_one_moment);
	tcase_add_test(t, others_read_while_one_writes);
	tcase_add_test(t, a_batch_is_there_whole_or_not);
	tcase_add_test(t, after_damage_it_is_as_it_once_was);
	tcase_add_test(t, a_segment_that_is_kept_aside_is_not_reused);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
