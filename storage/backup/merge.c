#include "storage/backup/merge.h"

#include "storage/backup/changes.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/state/generation.h"
#include "storage/state/row_stream.h"

#include <stdlib.h>
#include <string.h>

const char *merged_name(enum merged_what m)
{
	static const char *const names[] = { "kept", "taken", "unreadable", "empty" };

	return names[m];
}

/* Nobody waits for it: log_step() says how it went. */
static void written(struct log_write *w, void *receiver)
{
	(void)w;
	(void)receiver;
}

static int write_log(struct db *db, struct log_write *w)
{
	w->done = written;
	log_submit(db->log, w);
	return log_step(db->log);
}

/* The callback that may end a copy early; {0} means that there is none. */
struct supervisor {
	int (*check)(void *data);
	void *data;
};

/* Rows that no pointer names yet. */
static int copy_rows(struct db *to, const struct row_stream *from, struct pgen p,
		     struct supervisor s, bool *ret_read)
{
	uint8_t *piece = mem_alloc(SNAPSHOT_PIECE_BYTES);
	struct row_sink sink = { .state = to->state_kv, .to = p };
	struct row_place at = { 0 };
	int rc = OK;

	*ret_read = true;
	while (rc == OK && *ret_read && !row_place_is_end(&at)) {
		size_t bytes;

		*ret_read = row_stream_next_whole(from, (struct chunk_substitute){ 0 }, &at, piece,
						  &bytes) == OK &&
			    row_sink_put(&sink, span_of(piece, bytes)) == OK;
		if (*ret_read)
			rc = row_sink_write(&sink);
		if (rc == OK && s.check != NULL)
			rc = s.check(s.data);
	}
	if (rc == OK && *ret_read && (rc = row_sink_finish(&sink)) == ERR_CORRUPT) {
		*ret_read = false;
		rc = OK;
	}
	row_sink_free(&sink);
	free(piece);
	return rc;
}

/* Steps 1, 2, 4 and 5 of generation.h. */
static int take(struct db *to, struct db *from, const struct db_partition *f, struct supervisor s,
		enum merged_what *ret)
{
	partition_id p = f->p.partition;
	struct log_write draw = { .partition = p,
				  .draw = true,
				  .generation = store_pgen(to->store, p).generation };
	struct log_write begin = { .partition = p, .begin = true, .base = f->applied };
	struct row_stream rows = { .state = from->state_kv, .p = f->p };
	bool read = false;
	int rc = write_log(to, &draw);
	struct pgen made = { p, draw.generation };

	if (rc == OK)
		rc = copy_rows(to, &rows, made, s, &read);
	if (rc == OK && read)
		rc = generation_install(to->state_kv, made, f->applied);
	if (rc == OK && read)
		rc = write_log(to, &begin);
	*ret = read ? MERGED_TAKEN : MERGED_UNREADABLE;
	return rc;
}

static int merge_one(struct db *to, struct db *from, partition_id p, struct merged *ret)
{
	struct db_partition t, f;
	int rc = changes_settle(to, p, &t);

	if (rc < 0)
		return rc;
	*ret = (struct merged){ .partition = p, .what = MERGED_UNREADABLE, .here = t.applied };
	if (changes_settle(from, p, &f) < 0)
		return OK;
	ret->there = f.applied;
	if (log_pos_reaches(t.applied, f.applied))
		ret->what = t.applied.seq.v == 0 ? MERGED_EMPTY : MERGED_KEPT;
	else
		rc = take(to, from, &f, (struct supervisor){ 0 }, &ret->what);
	if (ret->what == MERGED_TAKEN)
		ret->here = f.applied;
	return rc;
}

int merge_partition(struct db *to, struct db *from, partition_id p, int (*check)(void *data),
		    void *data)
{
	struct db_partition f = { .p = store_pgen(from->store, p) };
	enum merged_what what = MERGED_UNREADABLE;
	int rc = generation_applied(from->state_kv, NULL, f.p, &f.applied);

	if (rc == OK)
		rc = take(to, from, &f, (struct supervisor){ check, data }, &what);
	return rc == OK && what != MERGED_TAKEN ? ERR_CORRUPT : rc;
}

int merge_all(struct db *to, struct db *from, void (*told)(const struct merged *m), struct buf *why)
{
	const struct db_identity *a = &to->identity, *b = &from->identity;
	struct merged m;
	int rc = OK;

	if (strcmp(a->cluster, b->cluster) != 0 || a->partitions != b->partitions) {
		buf_printf(why, "the two data directories belong to different clusters");
		return ERR_BAD_INPUT;
	}
	for (uint16_t p = 0; rc == OK && p < a->partitions; p++) {
		rc = merge_one(to, from, (partition_id){ p }, &m);
		if (rc == OK)
			told(&m);
	}
	return rc;
}
