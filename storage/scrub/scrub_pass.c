/* scrub_pass.c: one pass over all data. The pass holds no snapshot, and keeps only the file open
 * that it is reading, so compactions and deletions free their space as usual. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/log/log_repair.h"
#include "storage/scrub/scrub_private.h"

#include <stdio.h>
#include <stdlib.h>

enum { LOG_SLICE_BYTES = 1 << 20, LOG_POLL_MILLISECONDS = 10 };
enum { RETRY_MILLISECONDS = 1000 };

/* ---- files ---- */

size_t scrub_list_files(struct scrubber *s, enum scrub_area area, struct kv_file **ret)
{
	const struct db *db = s->o.db;

	*ret = NULL;
	if (area == SCRUB_STATE || area == SCRUB_LOG)
		return kv_files(area == SCRUB_LOG ? db->log_kv : db->state_kv, ret);
	return area == SCRUB_WORDS && db->index != NULL ? text_index_files(db->index, ret) : 0;
}

/* Updates *f, or returns false if the store no longer needs the file. */
static bool is_still_needed(struct scrubber *s, enum scrub_area area, struct kv *rebuilt,
			    struct kv_file *f)
{
	struct kv_file *files;
	size_t count =
		rebuilt != NULL ? kv_files(rebuilt, &files) : scrub_list_files(s, area, &files);
	size_t i = 0;

	while (i < count && (files[i].number != f->number || files[i].kind != f->kind))
		i++;
	if (i < count)
		*f = files[i];
	free(files);
	return i < count;
}

/* A file has to fail twice, because the first attempt may have raced with its writer. */
int scrub_verify_file(struct scrubber *s, enum scrub_area area, struct kv *rebuilt,
		      const struct kv_file *f)
{
	struct kv_file now = *f;
	char dir[PATH_MAX];
	int rc = ERR_CORRUPT;

	(void)snprintf(dir, sizeof(dir), "%s/%s%s", s->dir, scrub_area_name(area),
		       rebuilt != NULL ? ".rebuilt" : "");
	for (unsigned attempt = 0; rc == ERR_CORRUPT && attempt < 2; attempt++) {
		rc = kv_file_verify(dir, &now, scrub_pacer(s));
		if (rc == ERR_CORRUPT && !is_still_needed(s, area, rebuilt, &now))
			rc = OK;
	}
	return rc;
}

/* Returns 1 after the last file of the area. */
static int verify_next_file(struct scrubber *s, struct scrub_cursor *c)
{
	size_t i = 0;

	if (s->files == NULL)
		s->file_count = scrub_list_files(s, c->area, &s->files);
	if (c->last_file == 0 && s->file_count > 0)
		c->last_file = s->files[s->file_count - 1].number;
	while (i < s->file_count && s->files[i].number < c->file)
		i++;
	if (i == s->file_count || s->files[i].number > c->last_file)
		return 1;
	int rc = scrub_verify_file(s, c->area, NULL, &s->files[i]);

	if (rc == ERR_CORRUPT) {
		struct damage d = { .area = c->area };

		g_strlcpy(d.file, s->files[i].name, sizeof(d.file));
		scrub_damage_add(s, d);
	} else if (rc < 0) {
		return rc;
	}
	c->file = s->files[i].number + 1;
	c->bytes += s->files[i].bytes;
	return OK;
}

/* ---- log/ ---- */

struct log_slice {
	log_seq next;
	size_t bytes;
};

static int count_log_entry(void *data, struct log_entry **e)
{
	struct log_slice *slice = data;

	slice->next.v = (*e)->seq.v + 1;
	slice->bytes += (*e)->bytes;
	return slice->bytes >= LOG_SLICE_BYTES;
}

int scrub_verify_log(struct scrubber *s, partition_id p)
{
	struct log_slice slice = { 0 };
	struct kv_pacer pacer = scrub_pacer(s);
	struct log_bounds bounds;
	int rc = log_stored_bounds(s->o.db->log, p, &bounds);

	while (rc == OK && slice.next.v <= bounds.last.seq.v) {
		slice.bytes = 0;
		rc = log_read(s->o.db->log, p, slice.next, count_log_entry, &slice);
		if (rc == ERR_NOT_FOUND) { /* truncated meanwhile */
			slice.next.v = 0;
			rc = OK;
		} else if (rc == OK && !pacer.step(pacer.data, slice.bytes)) {
			rc = ERR_CLOSED;
		} else if (slice.bytes < LOG_SLICE_BYTES) {
			break;
		}
	}
	return rc;
}

int scrub_await_log(struct scrubber *s)
{
	while (log_repair_result(s->o.db->log) == ERR_BUSY)
		if (!scrub_sleep(s, LOG_POLL_MILLISECONDS))
			return ERR_CLOSED;
	return log_repair_result(s->o.db->log);
}

/* Covers what the verification of the listed segments does not. Returns 1 when it is done. */
static int verify_rest_of_log(struct scrubber *s)
{
	/* A restart also reads segments that have become obsolete since the newest one began. */
	log_repair_segments(s->o.db->log, 0);
	int rc = scrub_await_log(s) == ERR_CLOSED ? ERR_CLOSED : OK;

	/* An entry may refer to a chunk in bulk/ that state/ does not refer to. */
	for (unsigned i = 0; rc == OK && i < s->o.db->identity.partitions; i++)
		rc = scrub_verify_log(s, (partition_id){ (uint16_t)i });
	if (rc == ERR_CLOSED || rc == ERR_NO_MEMORY)
		return rc;
	if (rc < 0 && scrub_damage_count(s, SCRUB_LOG) == 0)
		scrub_damage_add(s, (struct damage){ .area = SCRUB_LOG });
	return 1;
}

/* ---- the pass ---- */

static uint64_t size_of_all_data(struct scrubber *s)
{
	uint64_t bytes = bulk_bytes(s->o.db->bulk);

	for (enum scrub_area area = 0; area < SCRUB_AREAS; area++) {
		struct kv_file *files;
		size_t count = scrub_list_files(s, area, &files);

		for (size_t i = 0; i < count; i++)
			bytes += files[i].bytes;
		free(files);
	}
	return bytes;
}

void scrub_pass_begin(struct scrubber *s)
{
	g_clear_pointer(&s->files, free);
	pthread_mutex_lock(&s->lock);
	s->cursor = (struct scrub_cursor){ .area = 0 };
	s->started = clock_real_seconds();
	s->total_bytes = 0;
	s->effort = (struct scrub_effort){ 0 };
	s->has_gaps = false;
	s->dirty = true;
	pthread_mutex_unlock(&s->lock);
}

void scrub_pass_step(struct scrubber *s, bool is_routine)
{
	uint64_t total = s->total_bytes > 0 ? s->total_bytes : size_of_all_data(s);
	struct scrub_cursor c = s->cursor;

	pthread_mutex_lock(&s->lock);
	s->total_bytes = total;
	pthread_mutex_unlock(&s->lock);
	int rc = c.area == SCRUB_BULK ? scrub_verify_next_bodies(s, &c, is_routine)
				      : verify_next_file(s, &c);

	if (rc == 1 && c.area == SCRUB_LOG)
		rc = verify_rest_of_log(s);
	if (rc == 1) {
		g_clear_pointer(&s->files, free);
		c = (struct scrub_cursor){ .area = c.area + 1, .bytes = c.bytes };
	}
	pthread_mutex_lock(&s->lock);
	s->cursor = c;
	if (c.area == SCRUB_AREAS) {
		s->finished = clock_real_seconds();
		s->is_complete = !s->has_gaps;
		s->dirty = true;
	}
	pthread_mutex_unlock(&s->lock);
	if (c.area == SCRUB_AREAS)
		log_info("scrub finished", LOG_U64("bytes", c.bytes));
	if (rc == ERR_NO_MEMORY)
		(void)scrub_sleep(s, RETRY_MILLISECONDS);
}
