#include "storage/kv/kv_file.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/kv/journal_files.h"
#include "storage/kv/journal_row.h"
#include "storage/kv/kv_file_private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

/* No block or row is this large, so a damaged length cannot exhaust the memory. */
enum { PIECE_MAX_BYTES = 64 << 20 };

static bool at_full_speed(void *data, size_t bytes)
{
	(void)data;
	(void)bytes;
	return true;
}

struct kv_pacer kv_pacer_unlimited(void)
{
	return (struct kv_pacer){ at_full_speed, NULL };
}

int file_scan_read(struct file_scan *s, uint64_t offset, uint64_t bytes, const uint8_t **ret)
{
	if (offset > s->file->bytes || bytes > s->file->bytes - offset || bytes > PIECE_MAX_BYTES)
		return ERR_CORRUPT;
	if (!s->pacer.step(s->pacer.data, bytes))
		return ERR_CLOSED;
	buf_reset(&s->data);
	buf_reserve(&s->data, bytes + 1);
	*ret = (const uint8_t *)s->data.at;
	return file_read(s->fd, offset, s->data.at, bytes) == OK ? OK : ERR_CORRUPT;
}

/* Verifies obsolete rows too, because the replay at startup ends at the first damaged row. */
static int verify_segment(struct file_scan *s)
{
	uint32_t number = (uint32_t)s->file->number;
	const uint8_t *at = NULL;
	struct journal_row row;
	int rc = file_scan_read(s, 0, JOURNAL_HEADER_BYTES, &at);

	if (rc == OK && journal_header_number(at) != number)
		rc = ERR_CORRUPT;
	for (uint64_t offset = JOURNAL_HEADER_BYTES; rc == OK && offset < s->file->bytes;) {
		rc = file_scan_read(s, offset, JOURNAL_ROW_HEAD_BYTES, &at);
		size_t bytes = rc == OK ? journal_row_length(at, JOURNAL_ROW_HEAD_BYTES) : 0;

		if (rc == OK)
			rc = file_scan_read(s, offset, bytes, &at);
		if (rc == OK && !journal_row_get(at, bytes, number, (uint32_t)offset, &row))
			rc = ERR_CORRUPT;
		offset += bytes;
	}
	return rc;
}

int kv_file_verify(const char *dir, const struct kv_file *f, struct kv_pacer pacer)
{
	static int (*const verify[])(struct file_scan * s) = {
		[KV_FILE_TABLE] = rocks_verify_table,
		[KV_FILE_BLOB] = rocks_verify_blobs,
		[KV_FILE_MANIFEST] = rocks_verify_manifest,
		[KV_FILE_SEGMENT] = verify_segment,
	};
	struct file_scan s = { .file = f, .pacer = pacer };
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/%s", dir, f->name);
	s.fd = open(path, O_RDONLY | O_CLOEXEC);
	if (s.fd < 0)
		return errno == EMFILE || errno == ENFILE || errno == ENOMEM ? ERR_NO_MEMORY
									     : ERR_CORRUPT;
	(void)posix_fadvise(s.fd, 0, 0, POSIX_FADV_DONTNEED);
	int rc = verify[f->kind](&s);

	/* The pages that we have read must not displace those that clients need. */
	if (f->kind != KV_FILE_SEGMENT)
		(void)posix_fadvise(s.fd, 0, 0, POSIX_FADV_DONTNEED);
	close(s.fd);
	buf_free(&s.data);
	return rc;
}
