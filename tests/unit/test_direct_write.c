/* Long runs of bytes that go past the page cache: the file has exactly what was written, wherever a
 * run begins and ends, and whatever the file system makes of O_DIRECT. */
#include "tests/unit/random.h"

#include "storage/base/direct_write.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"

#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PAGE_BYTES = 4096, FILE_BYTES = 12 << 20, PARTS_MAX = 40, PART_MAX_BYTES = 128 << 10 };

static enum { TAKES_IT, REFUSES_IT, TAKES_A_PAGE, BEHAVIOURS } disk;
static off_t room = FILE_BYTES;
static size_t direct_bytes;

ssize_t pwrite(int fd, const void *from, size_t bytes, off_t at)
{
	bool direct = (fcntl(fd, F_GETFL) & O_DIRECT) != 0;

	errno = at >= room ? ENOSPC : EINVAL;
	if (at >= room || (direct && disk == REFUSES_IT))
		return -1;
	if (direct) {
		ck_assert_uint_eq(((uintptr_t)from | bytes | (size_t)at) % PAGE_BYTES, 0);
		bytes = disk == TAKES_A_PAGE ? PAGE_BYTES : bytes;
		direct_bytes += bytes;
	}
	bytes = at + (off_t)bytes > room ? (size_t)(room - at) : bytes;
	return syscall(SYS_pwrite64, fd, from, bytes, at);
}

struct trial {
	struct test_random random;
	struct direct_write write;
	int fd;
	char *text;
};

static struct trial trial_begin(void)
{
	struct trial t = { .random = random_start("direct_write"), .text = mem_alloc(FILE_BYTES) };
	char path[] = "/var/tmp/tidemark-direct-XXXXXX";

	t.fd = mkstemp(path);
	ck_assert(t.fd >= 0 && unlink(path) == 0);
	for (size_t i = 0; i < FILE_BYTES; i += 8)
		be64_put((uint8_t *)t.text + i, random_u64(&t.random));
	return t;
}

static void trial_end(struct trial *t, size_t bytes)
{
	char *found = mem_alloc(bytes);

	ck_assert_int_eq(lseek(t->fd, 0, SEEK_END), (off_t)bytes);
	ck_assert_int_eq(file_read(t->fd, 0, found, bytes), OK);
	ck_assert(memcmp(found, t->text, bytes) == 0);
	direct_write_free(&t->write);
	close(t->fd);
	free(found);
	free(t->text);
}

START_TEST(the_file_has_all_runs)
{
	struct trial t = trial_begin();
	size_t end = 0;

	disk = _i;
	while (end + PARTS_MAX * PART_MAX_BYTES <= FILE_BYTES) {
		struct span parts[PARTS_MAX];
		size_t count = random_below(&t.random, PARTS_MAX + 1), at = end;

		for (size_t i = 0; i < count; end += parts[i++].bytes) {
			size_t pages = random_below(&t.random, PART_MAX_BYTES / PAGE_BYTES);
			size_t odd =
				random_below(&t.random, 2) * random_below(&t.random, PAGE_BYTES);

			parts[i] = span_of(t.text + end, pages * PAGE_BYTES + odd);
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
	struct span head = span_of(t.text, 100), run = span_of(t.text + 100, 3 << 20);

	disk = TAKES_IT;
	ck_assert_int_eq(direct_write(&t.write, t.fd, 0, &head, 1), OK);
	room = 1 << 20;
	ck_assert_int_eq(direct_write(&t.write, t.fd, head.bytes, &run, 1), ERR_NO_SPACE);
	room = FILE_BYTES;
	ck_assert_int_eq(direct_write(&t.write, t.fd, head.bytes, &run, 1), OK);
	trial_end(&t, head.bytes + run.bytes);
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
