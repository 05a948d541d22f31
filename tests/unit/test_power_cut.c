/* A disk that could not write something, for want of room or for good, and then the power fails.
 * Linux takes pages that it could not write for written: whoever reads them sees what is not on the
 * disk, and the next sync has nothing to do. Log and marks give nothing away for that. */
#include "tests/unit/random.h"
#include "tests/unit/storage_fixture.h"

#include "storage/log/marks.h"

#include <errno.h>
#include <sys/syscall.h>

enum { PARTITIONS = 3, SEGMENT_BYTES = 16 << 10, ENTRY_MAX_BYTES = 3000, PAGE_BYTES = 4096 };

/* ---- the disk: writes and syncs come here ---- */

/* What the disk has of a page that is newer in memory. */
struct page {
	struct page *next;
	int fd;
	ino_t file;
	off_t at;
	bool dirty; /* the next sync writes it */
	char disk[PAGE_BYTES];
};

static struct page *pages;
static unsigned fails_after; /* so many syncs; 0: none fails */
static int fails_with;
static unsigned failed;

static ino_t file_of(int fd)
{
	struct stat st;

	ck_assert_int_eq(fstat(fd, &st), 0);
	return st.st_ino;
}

static void touch(int fd, off_t at)
{
	struct page *p = pages;
	ino_t file = file_of(fd);

	while (p != NULL && (p->file != file || p->at != at))
		p = p->next;
	if (p == NULL) {
		p = calloc(1, sizeof(*p));
		ck_assert_ptr_nonnull(p);
		*p = (struct page){ .next = pages, .fd = dup(fd), .file = file, .at = at };
		ck_assert_int_ge(pread(fd, p->disk, PAGE_BYTES, at), 0);
		pages = p;
	}
	p->dirty = true;
}

ssize_t pwrite(int fd, const void *from, size_t bytes, off_t to)
{
	for (off_t at = to - to % PAGE_BYTES; at < to + (off_t)bytes; at += PAGE_BYTES)
		touch(fd, at);
	return syscall(SYS_pwrite64, fd, from, bytes, to);
}

static void drop(struct page **at)
{
	struct page *p = *at;

	*at = p->next;
	close(p->fd);
	free(p);
}

int fdatasync(int fd)
{
	bool fails = fails_after > 0 && --fails_after == 0;
	ino_t file = file_of(fd);

	for (struct page **at = &pages; *at != NULL;) {
		bool written = (*at)->file == file && (*at)->dirty;

		if (written)
			(*at)->dirty = false;
		if (written && !fails)
			drop(at);
		else
			at = &(*at)->next;
	}
	failed += fails;
	errno = fails_with;
	return fails ? -1 : 0;
}

static void cut_power(void)
{
	while (pages != NULL) {
		ck_assert_int_eq(
			syscall(SYS_pwrite64, pages->fd, pages->disk, PAGE_BYTES, pages->at),
			PAGE_BYTES);
		drop(&pages);
	}
}

/* ---- a log on it ---- */

struct machine {
	struct fixture_dir dir;
	struct test_random random;
	struct kv *kv;
	struct marks *marks;
	struct log *log;
	uint64_t last[PARTITIONS];  /* what is in the log, as somebody was told or has found; */
	uint64_t tried[PARTITIONS]; /* or this, if that was refused */
	bool cutting[PARTITIONS];   /* the mark may not have followed yet */
};

static void machine_close(struct machine *m)
{
	log_close(&m->log);
	marks_close(&m->marks);
	kv_close(&m->kv);
}

static int machine_try(struct machine *m)
{
	char log[128], marks[128];
	struct buf why = { 0 };

	snprintf(log, sizeof(log), "%s/log", m->dir.path);
	snprintf(marks, sizeof(marks), "%s/marks", m->dir.path);
	int rc = marks_open(marks, PARTITIONS, &m->marks);
	if (rc == OK)
		rc = kv_journal_open(
			&(struct kv_journal_options){ .dir = log, .segment_bytes = SEGMENT_BYTES },
			&m->kv, &why);
	if (rc == OK)
		rc = log_open(m->kv, m->marks, NULL, PARTITIONS, &m->log);
	buf_free(&why);
	return rc;
}

static int see(void *data, struct log_entry **e)
{
	ck_assert_uint_eq((*e)->seq.v, ++*(uint64_t *)data);
	return OK;
}

static void check(struct machine *m, uint16_t p)
{
	partition_id id = { p };
	struct log_bounds b;

	log_bounds(m->log, id, &b);
	uint64_t last = b.last.seq.v, seen = b.base.seq.v;
	ck_assert_msg(last == m->last[p] || last == m->tried[p], "%d: %d, not %d or %d", p,
		      (int)last, (int)m->last[p], (int)m->tried[p]);
	ck_assert(m->cutting[p] || log_pos_reaches(b.last, marks_get(m->marks, id)));
	ck_assert(!marks_damaged(m->marks, id) && (last == 0 || marks_has(m->marks, id)));
	if (last > seen)
		ck_assert_int_eq(log_read(m->log, id, (log_seq){ seen + 1 }, see, &seen), OK);
	ck_assert_uint_eq(seen, last);
	m->last[p] = m->tried[p] = last;
}

/* It may fail again, and is tried again, as by systemd. */
static void machine_open(struct machine *m)
{
	while (machine_try(m) != OK) {
		machine_close(m);
		if (random_below(&m->random, 2) == 0)
			cut_power();
	}
	for (uint16_t p = 0; p < PARTITIONS; p++)
		check(m, p);
}

static void done(struct log_write *w, void *receiver)
{
	(void)receiver;
	for (size_t i = 0; i < w->count; i++)
		log_entry_unref(&w->entries[i]);
}

/* Something is added to one log, behind what is kept of it, or only dropped. */
static int change(struct machine *m)
{
	static const char text[ENTRY_MAX_BYTES];
	uint16_t p = (uint16_t)random_below(&m->random, PARTITIONS);
	struct log_entry *entries[4];
	struct log_write w = { .partition = { p }, .done = done, .entries = entries };
	struct log_bounds b;

	log_bounds(m->log, w.partition, &b);
	uint64_t length = b.last.seq.v - b.base.seq.v;
	w.cut = length > 0 && random_below(&m->random, 6) == 0;
	if (w.cut)
		b.last.seq.v -= random_below(&m->random, (uint32_t)length);
	w.cut_to = b.last;
	m->cutting[p] = m->cutting[p] || w.cut;
	w.adopt_version = b.adopted == 0;
	w.count = w.adopt_version != 0 ? 0 : random_below(&m->random, 5);
	for (size_t i = 0; i < w.count; i++)
		entries[i] = log_entry_new(
			w.partition, (log_seq){ ++b.last.seq.v }, 1,
			span_of(text, 1 + random_below(&m->random, ENTRY_MAX_BYTES - 1)));
	w.truncate = b.last.seq.v > b.base.seq.v + 20;
	w.truncate_to = (struct log_pos){ { b.last.seq.v - 10 }, 1 };
	m->tried[p] = b.last.seq.v;
	log_submit(m->log, &w);
	int rc = log_step(m->log);
	while (rc == ERR_NO_SPACE)
		rc = log_step(m->log);
	if (rc < 0)
		return rc;
	m->last[p] = b.last.seq.v;
	if (w.cut || w.count > 0)
		m->cutting[p] = false;
	return OK;
}

START_TEST(what_was_acknowledged_is_there)
{
	struct machine m = { .random = random_start("what_was_acknowledged_is_there"),
			     .dir = dir_make() };

	machine_open(&m);
	for (unsigned i = 0; i < random_rounds(40000); i++) {
		if (fails_after == 0 && random_below(&m.random, 10) == 0) {
			fails_after = 1 + random_below(&m.random, 20);
			fails_with = random_below(&m.random, 2) == 0 ? EIO : ENOSPC;
		}
		bool ends = change(&m) != OK;
		if (!ends && random_below(&m.random, 5) == 0)
			kv_tidy(m.kv, random_below(&m.random, 2) == 0);
		bool cut = random_below(&m.random, 50) == 0;
		if (!ends && !cut)
			continue;
		machine_close(&m);
		if (cut)
			cut_power();
		machine_open(&m);
	}
	ck_assert_uint_gt(failed, 100);
	machine_close(&m);
	cut_power();
	dir_remove(&m.dir);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("power_cut");
	TCase *t = tcase_create("all");

	tcase_set_timeout(t, 300);
	tcase_add_test(t, what_was_acknowledged_is_there);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failures = srunner_ntests_failed(r);
	srunner_free(r);
	return failures == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
