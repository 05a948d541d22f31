/* kv_journal_replay.c: rebuilds the index from the segments at a start. */
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"
#include "storage/kv/kv_journal_private.h"

#include <stdlib.h>

/* Take in the batches of the newest segment that are whole, and say where they end. */
static uint32_t replay_rows(struct kv_journal *k, const uint8_t *at, size_t bytes)
{
	uint32_t number = k->segments[k->count - 1].file.number, stamp = 0;
	size_t end = JOURNAL_HEADER_BYTES;
	struct journal_row r;

	k->unsure = 0;
	for (size_t next = end; next < bytes && journal_row_get(at + next, bytes - next, number,
								(uint32_t)next, &r);) {
		if (next == end ? r.stamp <= stamp : r.stamp != stamp)
			break;
		stamp = r.stamp;
		next += r.bytes;
		if (!r.last)
			continue;
		journal_take_in(k, at + end, next - end, (uint32_t)end);
		k->unsure = (uint32_t)end;
		end = next;
	}
	return (uint32_t)end;
}

/* The next segment, up to where it ended when another followed it, if one did. */
static int replay(struct kv_journal *k, const struct journal_file *f, bool last, bool *whole)
{
	size_t bytes = last ? (size_t)f->size : f->end;
	uint8_t *at = mem_alloc(bytes);
	int rc = file_read(f->fd, 0, at, bytes);

	journal_segment_add(k, f);
	if (rc == OK) {
		struct journal_file *now = &k->segments[k->count - 1].file;

		now->end = replay_rows(k, at, bytes);
		*whole = last || now->end == f->end;
	}
	free(at);
	return rc;
}

/* What was read may be in memory only, and a sync alone does not help: after one that failed, Linux
 * takes for written what is not on the disk. So what was written last is written again: the same
 * bytes, which is why a crash in between does no harm. */
static int write_again(const struct kv_journal *k)
{
	const struct journal_file *f = &k->segments[k->count - 1].file;
	size_t bytes = f->end - k->unsure;
	uint8_t *at = mem_alloc(bytes);
	int rc = file_read(f->fd, k->unsure, at, bytes);

	if (rc == OK)
		rc = file_write(f->fd, k->unsure, at, bytes);
	free(at);
	return rc < 0 ? rc : file_sync(f->fd);
}

/* What is there is what was there at some moment. If a segment is damaged before its end, that is a
 * moment at which it was the newest: later ones need all of it. */
static int replay_all(struct kv_journal *k, struct journal_file *files, size_t count)
{
	uint32_t newest = UINT32_MAX;
	bool whole = false;
	int rc = OK;

	while (rc == OK && !whole) {
		journal_index_free(&k->index);
		k->live_bytes = 0;
		k->count = 0;
		whole = true;
		size_t needed = journal_files_chain(files, count, newest);
		for (size_t i = 0; rc == OK && whole && i < needed; i++) {
			newest = files[i].number;
			rc = replay(k, &files[i], i + 1 == needed, &whole);
		}
	}
	return rc;
}

int journal_recover(struct kv_journal *k, struct buf *why)
{
	struct journal_file *files;
	size_t count = 0;
	int rc = journal_files_open(k->dir, k->read_only, &files, &count, why);

	for (size_t i = 0; i < count; i++) {
		k->newest = files[i].number > k->newest ? files[i].number : k->newest;
		k->newest = files[i].name > k->newest ? files[i].name : k->newest;
	}
	if (rc == OK)
		rc = replay_all(k, files, count);
	for (size_t i = k->count; i < count; i++)
		journal_spare_add(k, &files[i]);
	free(files);
	if (rc == OK && !k->read_only && k->count > 0)
		rc = write_again(k);
	if (rc == OK && !k->read_only)
		rc = file_sync_dir(k->dir);
	if (rc < 0 && why->bytes == 0)
		buf_printf(why, "%s: %s", k->dir, err_name(rc));
	return rc;
}
