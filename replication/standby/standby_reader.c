#include "replication/standby/standby_reader.h"

#include "replication/standby/standby_epochs.h"
#include "replication/standby/standby_wire.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/log/log_repair.h"
#include "storage/read/reader_kinds.h"
#include "storage/scrub/repair_peers.h"
#include "storage/state/store_body.h"

#include <glib.h>

struct standby_reader {
	struct reader r; /* first */
	struct standby_reader_options o;
	struct arena arena;
	Tm__StandbyAnswer answer;
	struct buf bytes;
	size_t max_bytes;
	uint64_t sum; /* of the entry read->seq; 0: the log has moved on */
};

/* ---- entries ---- */

static int note_previous(void *data, struct log_entry **e)
{
	struct standby_reader *r = data;

	r->o.version = (*e)->version;
	r->sum = standby_entry_sum(*e);
	return 1;
}

static int add_entry(void *data, struct log_entry **e)
{
	struct standby_reader *r = data;
	Tm__StandbyAnswer *answer = &r->answer;

	if ((*e)->seq.v > MIN(r->o.read->until, r->o.offered.v))
		return 1;
	Tm__StandbyEntry *entry = arena_alloc(&r->arena, sizeof(*entry));

	tm__standby_entry__init(entry);
	entry->version = (*e)->version;
	entry->bytes = arena_copy_bytes(&r->arena, log_entry_span(*e));
	answer->entries = arena_more(&r->arena, answer->entries, answer->n_entries,
				     sizeof(Tm__StandbyEntry *));
	answer->entries[answer->n_entries++] = entry;
	return r->arena.used_bytes >= r->max_bytes;
}

/* A snapshot also gets the standby past an entry that is unreadable. */
static void read_entries(struct standby_reader *r)
{
	struct log *log = r->o.db->log;
	log_seq after = { r->o.read->seq };
	struct log_bounds stored;

	if (after.v > 0 && after.v <= r->o.offered.v)
		(void)log_read(log, r->o.partition, after, note_previous, r);
	/* The replica remembers only the newest versions of a long log. */
	if (r->o.version == 0 && log_stored_bounds(log, r->o.partition, &stored) == OK &&
	    stored.base.seq.v == after.v)
		r->o.version = stored.base.version;
	r->answer.verdict = standby_compare(r->o.read, r->o.offered, r->o.version, r->sum);
	if (r->answer.verdict != TM__STANDBY_ANSWER__VERDICT__FOUND)
		return;
	(void)log_read(log, r->o.partition, (log_seq){ after.v + 1 }, add_entry, r);
	if (r->answer.n_entries == 0)
		r->answer.verdict = TM__STANDBY_ANSWER__VERDICT__GONE;
}

/* ---- snapshots ---- */

void offered_snapshot_expire(struct offered_snapshot *s, struct db *db, uint64_t idle_ms)
{
	if (pthread_mutex_trylock(&s->lock) != 0)
		return;
	if (s->snapshot != NULL && clock_boot_ms() >= s->used_ms + idle_ms)
		kv_release(db->state_kv, &s->snapshot);
	pthread_mutex_unlock(&s->lock);
}

static int take_snapshot(struct standby_reader *r, struct offered_snapshot *s)
{
	struct db *db = r->o.db;

	kv_release(db->state_kv, &s->snapshot);
	(void)flusher_flush_partition(db->flusher, r->o.partition); /* older rows would do */
	s->rows = store_pgen(db->store, r->o.partition);
	s->stream = r->o.read->stream;
	s->previous = s->next = (struct row_place){ 0 };
	int rc = kv_snapshot(db->state_kv, &s->snapshot);
	const struct row_stream rows = { db->state_kv, s->snapshot, s->rows };

	if (rc == OK)
		rc = row_stream_applied(&rows, &s->position);
	if (rc == OK)
		rc = epoch_of_rows(&rows, &s->epoch);
	if (rc < 0 || store_pgen(db->store, r->o.partition).generation != s->rows.generation)
		kv_release(db->state_kv, &s->snapshot);
	return rc;
}

/* A chunk that no replica has is sent as lost. */
static int substitute_chunk(void *store, struct span key, struct buf *ret)
{
	if (store_fetch_copy(store, key, ret) < 0)
		buf_reset(ret);
	return OK;
}

static int read_pieces(struct standby_reader *r, struct offered_snapshot *s)
{
	const struct row_stream rows = { r->o.db->state_kv, s->snapshot, s->rows };
	const struct chunk_substitute substitute = { substitute_chunk, r->o.db->store };
	int rc = OK;

	s->previous = s->next;
	while (rc == OK && r->bytes.bytes < r->max_bytes && !row_place_is_end(&s->next)) {
		size_t bytes = 0;

		buf_reserve(&r->bytes, SNAPSHOT_PIECE_BYTES);
		rc = row_stream_next_whole(&rows, substitute, &s->next,
					   (uint8_t *)r->bytes.at + r->bytes.bytes, &bytes);
		r->bytes.bytes += bytes;
	}
	r->answer.seq = s->position.seq.v;
	r->answer.version = s->position.version;
	r->answer.epoch = s->epoch;
	r->answer.done = row_place_is_end(&s->next);
	r->answer.checksum = s->next.checksum;
	s->used_ms = clock_boot_ms();
	return rc;
}

static int read_snapshot(struct standby_reader *r)
{
	struct offered_snapshot *s = r->o.snapshot;
	const Tm__ReadStandby *read = r->o.read;

	pthread_mutex_lock(&s->lock);
	int rc = read->offset == 0 ? take_snapshot(r, s) : OK;
	bool is_offered = s->snapshot != NULL && s->stream == read->stream;

	if (is_offered && read->offset == s->previous.offset)
		s->next = s->previous;
	if (is_offered && read->offset == s->next.offset)
		rc = read_pieces(r, s);
	else
		r->answer.verdict = TM__STANDBY_ANSWER__VERDICT__GONE;
	pthread_mutex_unlock(&s->lock);
	return rc;
}

/* ---- chunks ---- */

int standby_read_chunk(struct db *db, const struct repair_peers *peers, partition_id p,
		       ProtobufCBinaryData suffix, struct buf *ret)
{
	struct buf key = { 0 };
	struct key_parts parts;
	struct key prefix;

	buf_put_span(&key, key_generation(&prefix, store_pgen(db->store, p)));
	buf_put(&key, suffix.data, suffix.len);
	int rc = key_get(buf_span(&key), &parts) && table_family(parts.table) == KV_BODY
			 ? kv_get(db->state_kv, NULL, KV_BODY, buf_span(&key), ret)
			 : ERR_BAD_INPUT;

	if (rc < 0 && rc != ERR_BAD_INPUT && peers != NULL) {
		bool has_asked_all = false;

		rc = repair_search_chunk(peers, buf_span(&key), ret, &has_asked_all);
		if (rc < 0 && !has_asked_all)
			rc = ERR_UNAVAILABLE;
	}
	buf_free(&key);
	return rc;
}

static void read_one_chunk(struct standby_reader *r)
{
	int rc = standby_read_chunk(r->o.db, r->o.peers, r->o.partition, r->o.read->key, &r->bytes);

	if (rc < 0)
		r->answer.verdict = TM__STANDBY_ANSWER__VERDICT__GONE;
	r->answer.in_flight = rc == ERR_UNAVAILABLE;
}

/* ---- the reader ---- */

static int standby_next(struct reader *reader, Tm__ReadFrame *frame)
{
	struct standby_reader *r = (struct standby_reader *)reader;
	int rc = OK;

	if (r->o.read->kind == TM__READ_STANDBY__KIND__ENTRIES)
		read_entries(r);
	else if (r->o.read->kind == TM__READ_STANDBY__KIND__ROWS)
		rc = read_snapshot(r);
	else
		read_one_chunk(r);
	r->answer.bytes = (ProtobufCBinaryData){ r->bytes.bytes, (uint8_t *)r->bytes.at };
	frame->standby = &r->answer;
	frame->end = rc == OK;
	return rc;
}

static void standby_reader_free(struct reader *reader)
{
	struct standby_reader *r = (struct standby_reader *)reader;

	buf_free(&r->bytes);
	arena_free(&r->arena);
	g_free(r);
}

struct reader *standby_reader_new(const struct standby_reader_options *o)
{
	struct standby_reader *r = g_new0(struct standby_reader, 1);

	r->r = (struct reader){ .next = standby_next, .free = standby_reader_free };
	r->o = *o;
	arena_init(&r->arena);
	r->o.read = arena_copy_message(&r->arena, &o->read->base);
	r->max_bytes = CLAMP(o->read->max_bytes, 1, STANDBY_READ_MAX_BYTES);
	tm__standby_answer__init(&r->answer);
	r->answer.partition = o->partition.v;
	r->answer.seq = o->offered.v;
	r->answer.epoch = o->epoch;
	return &r->r;
}
