/* bulk_read.c: reads the chunks of bulk.h, and registers their readers. */
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"
#include "storage/bodies/bulk_private.h"
#include "storage/bodies/chunk_record.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* A request to the disk costs more CPU time than a chunk's checksum, so neighbors share one. */
enum { RUN_BYTES = 1 << 20, RUN_GAP_BYTES = 128 * 1024 };

void bulk_enter(struct bulk *b, struct bulk_reader *r)
{
	pthread_mutex_lock(&b->lock);
	*r = (struct bulk_reader){ b->now, b->readers };
	b->readers = r;
	pthread_mutex_unlock(&b->lock);
}

void bulk_leave(struct bulk *b, struct bulk_reader *r)
{
	pthread_mutex_lock(&b->lock);
	struct bulk_reader **at = &b->readers;

	while (*at != r)
		at = &(*at)->next;
	*at = r->next;
	pthread_mutex_unlock(&b->lock);
}

uint64_t bulk_now(struct bulk *b)
{
	pthread_mutex_lock(&b->lock);
	uint64_t now = ++b->now;
	pthread_mutex_unlock(&b->lock);
	return now;
}

bool bulk_has_reader_before(struct bulk *b, uint64_t since)
{
	bool has = false;

	pthread_mutex_lock(&b->lock);
	for (const struct bulk_reader *r = b->readers; !has && r != NULL; r = r->next)
		has = r->began < since;
	pthread_mutex_unlock(&b->lock);
	return has;
}

/* Returns a descriptor, which the caller closes, or an error. */
static int open_for_reading(const struct bulk *b, uint32_t file)
{
	char path[PATH_MAX];
	int rc = FAULT_POINT("bulk.read");

	if (rc < 0)
		return rc;
	if (file == BULK_PLACE_LOST.file)
		return ERR_CORRUPT;
	int fd = open(bulk_path(path, b->dir, file), O_RDONLY | O_CLOEXEC);

	if (fd >= 0)
		return fd;
	if (errno == EMFILE || errno == ENFILE || errno == ENOMEM)
		return ERR_NO_MEMORY;
	return errno == ENOENT ? ERR_CORRUPT : ERR_IO;
}

int bulk_read_bytes(struct bulk *b, uint32_t file, uint64_t at, void *to, size_t bytes)
{
	int fd = open_for_reading(b, file);

	if (fd < 0)
		return fd;
	int rc = file_read(fd, at, to, bytes);

	close(fd);
	return rc;
}

static bool is_record_of(const struct bulk_place *p, struct span record, struct chunk_header *ret)
{
	return chunk_record_verify(record, ret) && ret->chunk_bytes == p->bytes &&
	       ret->chunk_sum == p->sum;
}

static int read_record(struct bulk *b, const struct bulk_place *p, struct buf *ret,
		       struct chunk_header *ret_header)
{
	assert(bulk_is_compressed(p->file));
	buf_reset(ret);
	buf_reserve(ret, p->record_bytes);
	int rc = bulk_read_bytes(b, p->file, p->at, ret->at, p->record_bytes);

	if (rc < 0)
		return rc;
	ret->bytes = p->record_bytes;
	return is_record_of(p, buf_span(ret), ret_header) ? OK : ERR_CORRUPT;
}

int bulk_read_record(struct bulk *b, struct span key, const struct bulk_place *p, struct buf *ret)
{
	struct chunk_header header;
	int rc = read_record(b, p, ret, &header);

	return rc == OK && !span_eq(header.key, key) ? ERR_CORRUPT : rc;
}

/* The record of a cached chunk is still read and verified, so that the cache hides no damage. */
static int read_compressed(struct bulk *b, const struct bulk_place *p, size_t wanted, void *to,
			   size_t *ret_bytes)
{
	struct buf record = { 0 };
	struct chunk_header header;
	size_t bytes = p->bytes;
	int rc = read_record(b, p, &record, &header);

	if (rc == OK && !chunk_cache_get(b->decompressed, p, to)) {
		bool may_suffice = wanted < p->bytes && wanted <= CHUNK_RECORD_PREFIX_MAX_BYTES;

		bytes = may_suffice ? chunk_record_decode_prefix(buf_span(&record), &header, to)
				    : 0;
		if (bytes == 0 || bytes < wanted) {
			bytes = p->bytes;
			rc = chunk_record_decode(buf_span(&record), &header, to) ? OK : ERR_CORRUPT;
		}
		if (rc == OK && bytes == p->bytes) /* a prefix is never cached */
			chunk_cache_put(b->decompressed, p, to);
	}
	buf_free(&record);
	if (rc == OK)
		*ret_bytes = bytes;
	return rc;
}

int bulk_read_prefix(struct bulk *b, const struct bulk_place *p, size_t wanted, void *to,
		     size_t *ret_bytes)
{
	if (bulk_is_compressed(p->file))
		return read_compressed(b, p, wanted < p->bytes ? wanted : p->bytes, to, ret_bytes);
	int rc = bulk_read_bytes(b, p->file, p->at, to, p->bytes);

	if (rc == OK && bulk_sum(span_of(to, p->bytes)) != p->sum)
		rc = ERR_CORRUPT;
	if (rc == OK)
		*ret_bytes = p->bytes;
	return rc;
}

int bulk_read(struct bulk *b, const struct bulk_place *p, void *to)
{
	size_t bytes = 0;
	int rc = bulk_read_prefix(b, p, p->bytes, to, &bytes);

	assert(rc < 0 || bytes == p->bytes);
	return rc;
}

/* ---- verifying what is on the disk ---- */

/* Reads the pages that hold `bytes` from the page at `from` on, and leaves none of them in the page
 * cache, where one may be damaged too. A direct read takes far less CPU time. If it fails or the
 * file system has none, an ordinary read decides. */
static int read_from_disk(int fd, uint64_t from, void *pages, size_t bytes)
{
	size_t page_bytes = bytes + direct_gap(bytes);

	(void)posix_fadvise(fd, (off_t)from, (off_t)page_bytes, POSIX_FADV_DONTNEED);
	if (fcntl(fd, F_SETFL, O_DIRECT) == 0 &&
	    pread(fd, pages, page_bytes, (off_t)from) >= (ssize_t)bytes)
		return OK;
	(void)fcntl(fd, F_SETFL, 0);
	int rc = file_read(fd, from, pages, bytes);

	(void)posix_fadvise(fd, (off_t)from, (off_t)page_bytes, POSIX_FADV_DONTNEED);
	return rc;
}

static bool is_intact(const struct bulk_place *p, struct span stored, bool decodes)
{
	struct chunk_header header;

	if (!bulk_is_compressed(p->file))
		return bulk_sum(stored) == p->sum;
	if (!is_record_of(p, stored, &header))
		return false;
	if (!decodes)
		return true;
	void *chunk = mem_alloc(p->bytes);
	bool is_decoded = chunk_record_decode(stored, &header, chunk);

	free(chunk);
	return is_decoded;
}

/* Verifies places of one file with one read. They ascend, and the last one ends last. */
static int verify_run(struct bulk *b, struct bulk_check *const *run, size_t count, bool decodes)
{
	uint64_t from = run[0]->place.at - run[0]->place.at % DIRECT_PAGE_BYTES;
	size_t bytes = (size_t)(bulk_place_end(&run[count - 1]->place) - from);
	int fd = open_for_reading(b, run[0]->place.file);

	if (fd < 0)
		return fd;
	char *pages = mem_aligned(DIRECT_PAGE_BYTES, bytes + direct_gap(bytes));
	int rc = read_from_disk(fd, from, pages, bytes);

	close(fd);
	for (size_t i = 0; rc == OK && i < count; i++) {
		const struct bulk_place *p = &run[i]->place;

		assert(p->at >= from && bulk_place_end(p) <= from + bytes);
		struct span stored = span_of(pages + (p->at - from), bulk_place_extent(p));

		run[i]->result = is_intact(p, stored, decodes) ? OK : ERR_CORRUPT;
	}
	free(pages);
	return rc;
}

static int by_place(const void *a, const void *b)
{
	const struct bulk_place *x = &(*(struct bulk_check *const *)a)->place;
	const struct bulk_place *y = &(*(struct bulk_check *const *)b)->place;

	if (x->file != y->file)
		return x->file < y->file ? -1 : 1;
	return x->at < y->at ? -1 : x->at > y->at;
}

/* Returns how many of the first places are worth reading together. */
static size_t run_length(struct bulk_check *const *sorted, size_t count)
{
	size_t n = 1;

	for (; n < count; n++) {
		const struct bulk_place *p = &sorted[n]->place;
		uint64_t end = bulk_place_end(&sorted[n - 1]->place);

		if (p->file != sorted[0]->place.file || p->at < end ||
		    p->at > end + RUN_GAP_BYTES ||
		    bulk_place_end(p) > sorted[0]->place.at + RUN_BYTES)
			break;
	}
	return n;
}

void bulk_verify_many(struct bulk *b, struct bulk_check *checks, size_t count, bool decodes)
{
	struct bulk_check **sorted = mem_zalloc(count, sizeof(struct bulk_check *));

	for (size_t i = 0; i < count; i++)
		sorted[i] = &checks[i];
	qsort(sorted, count, sizeof(struct bulk_check *), by_place);
	for (size_t done = 0, n = 0; done < count; done += n) {
		n = run_length(sorted + done, count - done);
		int rc = verify_run(b, sorted + done, n, decodes);

		/* A bad sector must cost no more than the chunks in it. */
		for (size_t i = done; rc < 0 && i < done + n; i++) {
			int alone = n == 1 ? rc : verify_run(b, sorted + i, 1, decodes);

			if (alone < 0)
				sorted[i]->result = alone;
		}
	}
	free(sorted);
}

int bulk_verify(struct bulk *b, const struct bulk_place *p)
{
	struct bulk_check check = { .place = *p };

	bulk_verify_many(b, &check, 1, true);
	return check.result;
}

bool bulk_holds(struct bulk *b, const struct bulk_place *p)
{
	pthread_mutex_lock(&b->lock);
	const struct bulk_file *f = bulk_listed_file(b, p->file);
	bool holds = f != NULL && bulk_place_end(p) <= f->bytes;
	pthread_mutex_unlock(&b->lock);
	return holds;
}
