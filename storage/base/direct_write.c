#include "storage/base/direct_write.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

enum {
	PAGE_BYTES = 4096,
	RUN_MIN_BYTES = 512 << 10, /* less does not pay for the second request, that of the edges */
	STAGE_BYTES = 2 << 20,
};

/* What is left of a run. */
struct run {
	const struct span *part;
	size_t taken; /* of that part */
	uint64_t offset, end;
};

static void stage(struct run *r, uint8_t *to, size_t bytes)
{
	while (bytes > 0) {
		size_t left = r->part->bytes - r->taken, n = left < bytes ? left : bytes;

		memcpy(to, r->part->at + r->taken, n);
		to += n;
		bytes -= n;
		r->taken = n < left ? r->taken + n : 0;
		r->part += n == left;
	}
}

/* Returns how much was written. The caller writes the rest through the cache, which also finds out
 * what is wrong with a disk that is full or broken. */
static size_t write_pages(struct direct_write *d, int fd, uint64_t offset, size_t bytes)
{
	int flags = fcntl(fd, F_GETFL);
	ssize_t n = -1;

	if (flags >= 0 && fcntl(fd, F_SETFL, flags | O_DIRECT) == 0)
		n = pwrite(fd, d->pages, bytes, (off_t)offset);
	d->refused = n < 0 && errno == EINVAL;
	(void)fcntl(fd, F_SETFL, flags); /* the flags that it had are always taken */
	return n < 0 ? 0 : (size_t)n;
}

/* Up to the next page, or whole pages, or what is behind the last one. */
static int write_some(struct direct_write *d, int fd, struct run *r)
{
	uint64_t offset = r->offset, left = r->end - offset;
	size_t bytes = left < STAGE_BYTES ? (size_t)left : STAGE_BYTES, done = 0;

	if (offset % PAGE_BYTES != 0)
		bytes = PAGE_BYTES - offset % PAGE_BYTES;
	else if (bytes >= PAGE_BYTES)
		bytes -= bytes % PAGE_BYTES;
	stage(r, d->pages, bytes);
	r->offset += bytes;
	if (bytes >= PAGE_BYTES && !d->refused)
		done = write_pages(d, fd, offset, bytes);
	return file_write(fd, offset + done, d->pages + done, bytes - done);
}

int direct_write(struct direct_write *d, int fd, uint64_t offset, const struct span *parts,
		 size_t count)
{
	struct run r = { .part = parts, .offset = offset, .end = offset };
	int rc = OK;

	for (size_t i = 0; i < count; i++)
		r.end += parts[i].bytes;
	if (d->refused || r.end - offset < RUN_MIN_BYTES) {
		for (size_t i = 0; rc == OK && i < count; offset += parts[i++].bytes)
			rc = file_write(fd, offset, parts[i].at, parts[i].bytes);
		return rc;
	}
	if (d->pages == NULL)
		d->pages = mem_aligned(PAGE_BYTES, STAGE_BYTES);
	while (rc == OK && r.offset < r.end)
		rc = write_some(d, fd, &r);
	return rc;
}

void direct_write_free(struct direct_write *d)
{
	free(d->pages);
	d->pages = NULL;
}
