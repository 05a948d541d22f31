#include "storage/base/direct_write.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>

enum {
	RUN_MIN_BYTES = 512 << 10, /* less is soon read again, and better stays in the cache */
	RUN_MAX_PARTS = 128,
};

static size_t in_pages(struct span part)
{
	return part.bytes + direct_gap(part.bytes);
}

/* The whole pages of each part where they are, and a copy of its end. Returns how many pieces. */
static int cut_up(struct direct_write *d, const struct span *parts, size_t count, struct iovec *ret)
{
	int pieces = 0;

	if (d->pages == NULL)
		d->pages = mem_aligned(DIRECT_PAGE_BYTES, RUN_MAX_PARTS * DIRECT_PAGE_BYTES);
	for (size_t i = 0; i < count; i++) {
		size_t rest = parts[i].bytes % DIRECT_PAGE_BYTES, whole = parts[i].bytes - rest;
		uint8_t *page = d->pages + i * DIRECT_PAGE_BYTES;

		ret[pieces++] = (struct iovec){ (void *)(uintptr_t)parts[i].at, whole };
		if (rest == 0)
			continue;
		memcpy(page, parts[i].at + whole, rest);
		memset(page + rest, 0, DIRECT_PAGE_BYTES - rest);
		ret[pieces++] = (struct iovec){ page, DIRECT_PAGE_BYTES };
	}
	return pieces;
}

/* False: not all was written. The caller writes it through the cache then, which also finds out
 * what is wrong with a disk that is full or broken. */
static bool write_directly(struct direct_write *d, int fd, uint64_t offset,
			   const struct span *parts, size_t count)
{
	struct iovec pieces[2 * RUN_MAX_PARTS];
	size_t bytes = 0;
	ssize_t n = -1;

	for (size_t i = 0; i < count; i++) {
		if (direct_gap((uintptr_t)parts[i].at) != 0)
			return false;
		bytes += in_pages(parts[i]);
	}
	if (d->refused || bytes < RUN_MIN_BYTES)
		return false;
	int flags = fcntl(fd, F_GETFL);

	if (flags >= 0 && fcntl(fd, F_SETFL, flags | O_DIRECT) == 0)
		n = pwritev(fd, pieces, cut_up(d, parts, count, pieces), (off_t)offset);
	d->refused = n < 0 && errno == EINVAL;
	(void)fcntl(fd, F_SETFL, flags); /* the flags that it had are always taken */
	return n == (ssize_t)bytes;
}

int direct_write(struct direct_write *d, int fd, uint64_t offset, const struct span *parts,
		 size_t count)
{
	bool is_written = false;
	int rc = OK;

	assert(direct_gap(offset) == 0);
	for (size_t i = 0; rc == OK && i < count; offset += in_pages(parts[i++])) {
		size_t run = count - i < RUN_MAX_PARTS ? count - i : RUN_MAX_PARTS;

		if (i % RUN_MAX_PARTS == 0)
			is_written = write_directly(d, fd, offset, parts + i, run);
		if (!is_written)
			rc = file_write(fd, offset, parts[i].at, parts[i].bytes);
	}
	return rc;
}

void direct_write_free(struct direct_write *d)
{
	free(d->pages);
	d->pages = NULL;
}
