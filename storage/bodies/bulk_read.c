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
#include <unistd.h>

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

int bulk_read_bytes(struct bulk *b, uint32_t file, uint64_t at, void *to, size_t bytes)
{
	char path[PATH_MAX];
	int rc = FAULT_POINT("bulk.read");

	if (rc < 0)
		return rc;
	if (file == BULK_PLACE_LOST.file)
		return ERR_CORRUPT;
	int fd = open(bulk_path(path, b->dir, file), O_RDONLY | O_CLOEXEC);

	if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
		return ERR_NO_MEMORY;
	if (fd < 0)
		return errno == ENOENT ? ERR_CORRUPT : ERR_IO;
	rc = file_read(fd, at, to, bytes);
	close(fd);
	return rc;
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
	return chunk_record_verify(buf_span(ret), ret_header) &&
			       ret_header->chunk_bytes == p->bytes &&
			       ret_header->chunk_sum == p->sum
		       ? OK
		       : ERR_CORRUPT;
}

int bulk_read_record(struct bulk *b, struct span key, const struct bulk_place *p, struct buf *ret)
{
	struct chunk_header header;
	int rc = read_record(b, p, ret, &header);

	return rc == OK && !span_eq(header.key, key) ? ERR_CORRUPT : rc;
}

/* The record of a cached chunk is still read and verified, so that the cache hides no damage. */
static int read_compressed(struct bulk *b, const struct bulk_place *p, void *to)
{
	struct buf record = { 0 };
	struct chunk_header header;
	int rc = read_record(b, p, &record, &header);

	if (rc == OK && !chunk_cache_get(b->decompressed, p, to)) {
		if (chunk_record_decode(buf_span(&record), &header, to))
			chunk_cache_put(b->decompressed, p, to);
		else
			rc = ERR_CORRUPT;
	}
	buf_free(&record);
	return rc;
}

int bulk_read(struct bulk *b, const struct bulk_place *p, void *to)
{
	if (bulk_is_compressed(p->file))
		return read_compressed(b, p, to);
	int rc = bulk_read_bytes(b, p->file, p->at, to, p->bytes);

	return rc == OK && bulk_sum(span_of(to, p->bytes)) != p->sum ? ERR_CORRUPT : rc;
}

/* The kernel drops only whole pages. */
static void evict_chunk(const struct bulk *b, const struct bulk_place *p)
{
	char path[PATH_MAX];
	uint64_t from = p->at - p->at % DIRECT_PAGE_BYTES, end = bulk_place_end(p);
	int fd = open(bulk_path(path, b->dir, p->file), O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return;
	(void)posix_fadvise(fd, (off_t)from, (off_t)(end + direct_gap(end) - from),
			    POSIX_FADV_DONTNEED);
	close(fd);
}

int bulk_verify(struct bulk *b, const struct bulk_place *p)
{
	void *chunk = mem_alloc(p->bytes);

	evict_chunk(b, p);
	int rc = bulk_read(b, p, chunk);

	evict_chunk(b, p);
	free(chunk);
	return rc;
}

bool bulk_holds(struct bulk *b, const struct bulk_place *p)
{
	pthread_mutex_lock(&b->lock);
	const struct bulk_file *f = bulk_listed_file(b, p->file);
	bool holds = f != NULL && bulk_place_end(p) <= f->bytes;
	pthread_mutex_unlock(&b->lock);
	return holds;
}
