#include "storage/kv/journal_files.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

enum { FORMAT = 1, SUM_AT = 56, NAME_BYTES = 32 };
enum {
	AHEAD_BYTES = 1 << 20,    /* a file grows by so much, */
	AHEAD_FOR_BYTES = 1 << 18 /* if what is written is less than this */
};
static const char magic[8] = "TMLOG";
#define SUFFIX ".log"

/* ---- headers ---- */

static void header_put(uint8_t out[static JOURNAL_HEADER_BYTES], const struct journal_file *f)
{
	memset(out, 0, JOURNAL_HEADER_BYTES);
	memcpy(out, magic, sizeof(magic));
	be32_put(out + 8, FORMAT);
	be32_put(out + 12, f->number);
	be32_put(out + 16, f->previous);
	be32_put(out + 20, f->previous_end);
	be32_put(out + 24, f->oldest);
	be64_put(out + SUM_AT, XXH3_64bits(out, SUM_AT));
}

static void header_get(const uint8_t in[static JOURNAL_HEADER_BYTES], struct journal_file *f)
{
	if (memcmp(in, magic, sizeof(magic)) != 0 || be32_get(in + 8) != FORMAT ||
	    be64_get(in + SUM_AT) != XXH3_64bits(in, SUM_AT))
		return;
	f->number = be32_get(in + 12);
	f->previous = be32_get(in + 16);
	f->previous_end = be32_get(in + 20);
	f->oldest = be32_get(in + 24);
}

uint32_t journal_header_number(const uint8_t header[static JOURNAL_HEADER_BYTES])
{
	struct journal_file f = { 0 };

	header_get(header, &f);
	return f.number;
}

/* ---- the directory ---- */

static int file_open(const char *dir, uint32_t name, int flags, struct journal_file *ret)
{
	uint8_t header[JOURNAL_HEADER_BYTES];
	char path[PATH_MAX];
	struct stat st;

	file_path(path, dir, name, SUFFIX);
	*ret = (struct journal_file){ .name = name, .end = JOURNAL_HEADER_BYTES };
	ret->fd = open(path, O_CLOEXEC | flags, 0600);
	if (ret->fd < 0)
		return file_error();
	int rc = fstat(ret->fd, &st) < 0 ? ERR_IO : file_read(ret->fd, 0, header, sizeof(header));
	if (rc < 0) {
		close(ret->fd);
		return rc;
	}
	ret->size = (uint64_t)st.st_size;
	header_get(header, ret);
	return OK;
}

int journal_files_open(const char *dir, bool read_only, struct journal_file **ret, size_t *count,
		       struct buf *why)
{
	DIR *d = !read_only && file_make_dir(dir) < 0 ? NULL : opendir(dir);
	struct dirent *e;
	int rc = OK;

	*ret = NULL;
	*count = 0;
	if (d == NULL && read_only && errno == ENOENT)
		return OK;
	if (d == NULL) {
		buf_printf(why, "%s: %s", dir, strerror(errno));
		return file_error();
	}
	while (rc == OK && (e = readdir(d)) != NULL) {
		uint32_t name;

		if (!file_number(e->d_name, SUFFIX, &name))
			continue;
		*ret = mem_resize(*ret, *count + 1, sizeof(**ret));
		rc = file_open(dir, name, read_only ? O_RDONLY : O_RDWR, &(*ret)[*count]);
		if (rc < 0)
			buf_printf(why, "%s/%s: %s", dir, e->d_name, strerror(errno));
		else
			++*count;
	}
	closedir(d);
	return rc;
}

/* ---- which are needed ---- */

static int newest_first(const void *a, const void *b)
{
	uint32_t x = ((const struct journal_file *)a)->number;
	uint32_t y = ((const struct journal_file *)b)->number;

	return x < y ? 1 : x > y ? -1 : 0;
}

static void swap(struct journal_file *a, struct journal_file *b)
{
	struct journal_file was = *a;

	*a = *b;
	*b = was;
}

/* Those that files[top] needs, in their order behind it, in the first places; 0: one is missing. */
static size_t chain_of(struct journal_file *files, size_t count, size_t top)
{
	size_t have = 1;

	swap(&files[0], &files[top]);
	uint32_t oldest = files[0].oldest;
	while (files[have - 1].number != oldest) {
		uint32_t previous = files[have - 1].previous;
		size_t i = have;

		while (i < count && files[i].number != previous)
			i++;
		if (i == count || previous == 0 || previous >= files[have - 1].number)
			return 0;
		files[i].end = files[have - 1].previous_end;
		swap(&files[have++], &files[i]);
	}
	return have;
}

size_t journal_files_chain(struct journal_file *files, size_t count, uint32_t newest)
{
	size_t have = 0;

	for (size_t top = 0; have == 0 && top < count; top++) {
		qsort(files, count, sizeof(files[0]), newest_first);
		if (files[top].number == 0)
			return 0;
		if (files[top].number <= newest)
			have = chain_of(files, count, top);
	}
	for (size_t i = 0; i < have / 2; i++)
		swap(&files[i], &files[have - 1 - i]);
	return have;
}

/* ---- one file ---- */

int journal_file_make(const char *dir, uint32_t name, struct journal_file *ret)
{
	int rc = file_open(dir, name, O_RDWR | O_CREAT | O_EXCL, ret);

	if (rc < 0)
		return rc;
	rc = file_sync_dir(dir);
	if (rc < 0) /* the next attempt makes another */
		journal_file_close(ret, dir);
	return rc;
}

int journal_file_begin(struct journal_file *f, uint64_t size_max, struct journal_page *page)
{
	if (f->size > size_max && ftruncate(f->fd, (off_t)size_max) == 0)
		f->size = size_max;
	header_put(page->at, f);
	int rc = file_write(f->fd, 0, page->at, JOURNAL_HEADER_BYTES);
	if (f->size < JOURNAL_HEADER_BYTES)
		f->size = JOURNAL_HEADER_BYTES;
	return rc < 0 ? rc : file_sync(f->fd);
}

bool journal_file_is_reusable(const struct journal_file *f)
{
	struct stat st;

	return !f->may_be_damaged && fstat(f->fd, &st) == 0 && st.st_nlink == 1;
}

void journal_file_close(struct journal_file *f, const char *dir)
{
	char path[PATH_MAX];

	close(f->fd);
	if (dir == NULL)
		return;
	file_path(path, dir, f->name, SUFFIX);
	(void)unlink(path); /* else it is found, and free, at the next start */
}

/* The first time a file is made longer by much at once, so that most writes find it long enough. */
static int lengthen(struct journal_file *f, uint64_t end)
{
	static const uint8_t zeros[64 << 10];
	int rc = OK;

	f->size = end;
	for (uint64_t to = end + AHEAD_BYTES; rc == OK && f->size < to;) {
		rc = file_write(f->fd, f->size, zeros, sizeof(zeros));
		if (rc == OK)
			f->size += sizeof(zeros);
	}
	return rc == ERR_NO_SPACE ? OK : rc; /* what was asked for has its place */
}

int journal_file_write(struct journal_file *f, const struct journal_page *page, struct buf *rows,
		       bool sync)
{
	size_t before = f->end % JOURNAL_PAGE_BYTES, bytes = rows->bytes - JOURNAL_PAGE_BYTES;
	size_t behind =
		(JOURNAL_PAGE_BYTES - (before + bytes) % JOURNAL_PAGE_BYTES) % JOURNAL_PAGE_BYTES;
	uint64_t end = f->end + bytes + behind;

	buf_reserve(rows, behind);
	char *from = rows->at + JOURNAL_PAGE_BYTES - before;
	memcpy(from, page->at, before);
	memset(rows->at + rows->bytes, 0, behind);
	int rc = file_write(f->fd, f->end - before, from, before + bytes + behind);
	if (rc == OK && end > f->size) {
		if (bytes < AHEAD_FOR_BYTES)
			rc = lengthen(f, end);
		else
			f->size = end;
	}
	return rc == OK && sync ? file_sync(f->fd) : rc;
}

void journal_file_advance(struct journal_file *f, struct journal_page *page, const struct buf *rows)
{
	size_t bytes = rows->bytes - JOURNAL_PAGE_BYTES;
	size_t last = (f->end + bytes) % JOURNAL_PAGE_BYTES;

	/* The page's beginning still stands before the rows. */
	memcpy(page->at, rows->at + rows->bytes - last, last);
	f->end += (uint32_t)bytes;
}
