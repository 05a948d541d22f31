/* Long runs of bytes that go past the page cache: the file has exactly what was written, with zeros
 * in the gaps, wherever the parts are in memory, whatever the file system makes of O_DIRECT. */
#include "tests/unit/random.h"

#include "storage/base/direct_write.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"

#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { PAGE_BYTES = DIRECT_PAGE_BYTES, PARTS_MAX = 300, PART_MAX_BYTES = 32 << 10 };
enum { FILE_BYTES = 32 << 20 };

static enum { TAKES_IT, REFUSES_IT, TAKES_A_PAGE, BEHAVIOURS } disk;
static off_t room = FILE_BYTES;
static size_t direct_bytes;

ssize_t pwrite(int fd, const void *from, size_t bytes, off_t at)
{
	errno = ENOSPC;
	if (at >= room)
		return -1;
	bytes = at + (off_t)bytes > room ? (size_t)(room - at) : bytes;
	return syscall(SYS_pwrite64, fd, from, bytes, at);
}

ssize_t pwritev(int fd, const struct iovec *pieces, int count, off_t at)
{
	ssize_t done = 0, n = 0;

	ck_assert((fcntl(fd, F_GETFL) & O_DIRECT) != 0 && at % PAGE_BYTES == 0);
	errno = EINVAL;
	if (disk == REFUSES_IT)
		return -1;
	for (int i = 0; i < count && n >= 0 && (disk == TAKES_IT || done == 0); i++) {
		size_t bytes = pieces[i].iov_len;

		ck_assert_uint_eq(((uintptr_t)pieces[i].iov_base | bytes) % PAGE_BYTES, 0);
		bytes = disk == TAKES_A_PAGE && bytes > 0 ? PAGE_BYTES : bytes;
		n = pwrite(fd, pieces[i].iov_base, bytes, at + done);
		done += n > 0 ? n : 0;
	}
	direct_bytes += (size_t)done;
	return done > 0 ? done : n;
}

struct trial {
	struct test_random random;
	struct direct_write write;
	int fd;
	char *text, *expected;
};

static struct trial trial_begin(void)
{
	struct trial t = { .random = random_start("direct_write"),
			   .text = mem_aligned(PAGE_BYTES, FILE_BYTES),
			   .expected = mem_zalloc(1, FILE_BYTES) };
	char path[] = "/var/tmp/tidemark-direct-XXXXXX";

	t.fd = mkstemp(path);
	ck_assert(t.fd >= 0 && unlink(path) == 0);
	for (size_t i = 0; i < FILE_BYTES; i += 8)
		be64_put((uint8_t *)t.text + i, random_u64(&t.random));
	return t;
}

static void trial_end(struct trial *t, size_t bytes)
{
	size_t size = (size_t)lseek(t->fd, 0, SEEK_END);
	char *found = mem_alloc(size);

	ck_assert(size == bytes || size == bytes + direct_gap(bytes));
	ck_assert_int_eq(file_read(t->fd, 0, found, size), OK);
	ck_assert(memcmp(found, t->expected, size) == 0);
	direct_write_free(&t->write);
	close(t->fd);
	free(found);
	free(t->text);
	free(t->expected);
}

/* A part for the file from `at` on; in memory it stands `shift` bytes behind a page's start. */
static struct span part_at(struct trial *t, size_t at, size_t bytes, size_t shift)
{
	memcpy(t->expected + at, t->text + at + shift, bytes);
	return span_of(t->text + at + shift, bytes);
}

START_TEST(the_file_has_all_runs)
{
	struct trial t = trial_begin();
	size_t end = 0;

	disk = (unsigned)_i;
	for (size_t run = 0; end + (PARTS_MAX + 1) * PART_MAX_BYTES <= FILE_BYTES; run++) {
		struct span parts[PARTS_MAX];
		size_t count = run == 0 ? PARTS_MAX : random_below(&t.random, PARTS_MAX);
		size_t at = end + direct_gap(end);

		for (size_t i = 0; i < count; end += parts[i++].bytes) {
			size_t pages = random_below(&t.random, PART_MAX_BYTES / PAGE_BYTES);
			size_t bytes = 1 + pages * PAGE_BYTES + random_below(&t.random, PAGE_BYTES);

			end += direct_gap(end);
			parts[i] = part_at(&t, end, bytes + (i % 2) * direct_gap(bytes),
					   run % 3 == 2 && i == 1);
		}
		ck_assert_int_eq(direct_write(&t.write, t.fd, at, parts, count), OK);
	}
	ck_assert(t.write.refused || (disk != REFUSES_IT && direct_bytes > 0));
	trial_end(&t, end);
}
END_TEST

START_TEST(a_full_disk_is_told_and_the_run_can_be_repeated)
{
	struct trial t = trial_begin();
	struct span run = part_at(&t, 0, (3 << 20) + 100, 0);

	disk = TAKES_IT;
	room = 1 << 20;
	ck_assert_int_eq(direct_write(&t.write, t.fd, 0, &run, 1), ERR_NO_SPACE);
	room = FILE_BYTES;
	ck_assert_int_eq(direct_write(&t.write, t.fd, 0, &run, 1), OK);
	trial_end(&t, run.bytes);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("direct_write");
	TCase *t = tcase_create("direct_write");

	tcase_set_timeout(t, 120);
	tcase_add_loop_test(t, the_file_has_all_runs, 0, BEHAVIOURS);
	tcase_add_test(t, a_full_disk_is_told_and_the_run_can_be_repeated);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed != 0;
}
