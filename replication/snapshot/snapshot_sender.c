#include "replication/snapshot/snapshot_sender.h"

#include "replication/transport/transport.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/datadir/db.h"
#include "storage/index/index_copy.h"
#include "storage/state/row_stream.h"
#include "storage/state/store_body.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

enum {
	WINDOW_PIECES = SNAPSHOT_WINDOW_BYTES / SNAPSHOT_PIECE_BYTES,
	PLACES = WINDOW_PIECES + 1,
	GAP_MILLISECONDS = 100, /* what is behind a gap is still on its way */
};

enum sender_state {
	SENDER_STREAMING,
	SENDER_DONE,  /* the learner has it; the log is held until it has caught up */
	SENDER_ENDED, /* nothing is held */
};

/* The position before a piece, in the search index or in the rows that follow it. */
struct piece_start {
	bool is_index;
	struct row_place place;
};

struct snapshot_sender {
	struct snapshot_work work; /* first */

	/* Fixed. */
	struct snapshot_ways ways;
	node_id to;
	struct snapshot_id id;
	bool with_index, with_lost_chunks;

	/* The loop's. */
	enum sender_state state;
	log_seq hold;
	uint64_t have;       /* bytes; the learner's */
	uint64_t until;      /* bytes; what begins before it may be sent */
	uint64_t granted;    /* pieces; no step was allowed to send more, */
	uint64_t furthest;   /* and so many were sent: what is above is a lie */
	bool back;           /* go back to `have` before anything else */
	uint64_t repeat_ms;  /* how long without progress until it does */
	uint64_t moved_ms;   /* something was sent, or has arrived */
	uint64_t rewound_ms; /* after a gap */
	uint64_t heard_ms;
	uint64_t now_ms; /* when it was last called */
	struct row_progress progress;

	/* A step's, or the loop's while none is under way. */
	struct kv_snapshot *snapshot;
	bool has_export; /* of the search index */
	struct pgen p;
	struct log_pos pos;
	struct piece_start places[PLACES]; /* before piece n: n % PLACES */
	uint64_t next;                     /* piece */
	bool at_end;                       /* `next` is behind the last piece */
	uint64_t pieces;                   /* to be sent by the step */
	GHashTable *is_lost; /* GBytes: the keys of the unreadable chunks; the value is a bool */
	int result;
};

static struct snapshot_sender *sender_of(struct snapshot_work *w)
{
	return (struct snapshot_sender *)w;
}

/* ---- a step, on a reader thread ---- */

static int open_snapshot(struct snapshot_sender *s)
{
	struct kv *state = s->ways.db->state_kv;

	if (s->snapshot != NULL)
		return OK;
	s->p = store_pgen(s->ways.db->store, s->ways.partition);
	s->has_export =
		s->with_index && index_export_open(s->ways.db->index, s->p.partition); /* IC1 */
	s->places[0].is_index = s->has_export;
	int rc = kv_snapshot(state, &s->snapshot);
	struct row_stream stream = { state, s->snapshot, s->p };
	return rc < 0 ? rc : row_stream_applied(&stream, &s->pos);
}

/* A piece may be made several times, and must have the same bytes each time. */
static int substitute_chunk(void *data, struct span key, struct buf *ret)
{
	struct snapshot_sender *s = data;
	GBytes *name = g_bytes_new(key.at, key.bytes);
	gpointer was_lost = NULL;
	bool is_known = g_hash_table_lookup_extended(s->is_lost, name, NULL, &was_lost);
	int rc = was_lost != NULL ? ERR_MISSING : store_fetch_copy(s->ways.db->store, key, ret);

	if (rc == OK || (s->with_lost_chunks && (!is_known || was_lost != NULL))) {
		if (rc < 0)
			buf_reset(ret);
		g_hash_table_insert(s->is_lost, name, GINT_TO_POINTER(rc < 0));
		return OK;
	}
	g_bytes_unref(name);
	/* While replicas cannot be asked, only another leader can deliver an intact copy. */
	return rc == ERR_UNSUPPORTED ? ERR_CORRUPT : ERR_MISSING;
}

static int send_piece(struct snapshot_sender *s)
{
	struct row_stream stream = { s->ways.db->state_kv, s->snapshot, s->p };
	struct piece_start at = s->places[s->next % PLACES];
	struct transport_message *m =
		transport_message_new(SNAPSHOT_PIECE_HEAD_BYTES + SNAPSHOT_PIECE_BYTES);
	struct snapshot_piece piece = { .id = s->id,
					.offset = s->next * SNAPSHOT_PIECE_BYTES,
					.pos = s->pos,
					.is_index = at.is_index };
	uint8_t *out = m->at + SNAPSHOT_PIECE_HEAD_BYTES;
	size_t bytes;
	int rc = at.is_index
			 ? index_export_next(s->ways.db->index, s->p.partition, &at.place, out,
					     &bytes)
			 : row_stream_next_whole(&stream,
						 (struct chunk_substitute){ substitute_chunk, s },
						 &at.place, out, &bytes);

	if (rc < 0) {
		transport_message_free(m);
		return rc;
	}
	if (at.is_index && row_place_is_end(&at.place))
		at = (struct piece_start){ .is_index = false };
	piece.last = row_place_is_end(&at.place);
	piece.rows = piece.last ? at.place.rows : 0;
	piece.checksum = piece.last ? at.place.checksum : 0;
	snapshot_piece_put(m->at, &piece);
	m->bytes = SNAPSHOT_PIECE_HEAD_BYTES + bytes;
	m->node = s->to;
	m->target = TO_PARTITION;
	m->to = s->ways.partition.v;
	m->kind = PEER_SNAPSHOT_PIECE;
	s->ways.send(s->ways.data, m);
	s->places[++s->next % PLACES] = at;
	s->at_end = piece.last;
	return OK;
}

static void run(struct snapshot_work *w)
{
	struct snapshot_sender *s = sender_of(w);

	s->result = open_snapshot(s);
	while (s->result == OK && s->pieces > 0 && !s->at_end) {
		s->result = send_piece(s);
		s->pieces--;
	}
}

/* ---- the loop ---- */

static void let_go(struct snapshot_sender *s)
{
	if (s->snapshot != NULL) /* else the store may be gone already */
		kv_release(s->ways.db->state_kv, &s->snapshot);
	if (s->has_export)
		index_export_close(s->ways.db->index, s->ways.partition);
	s->has_export = false;
}

/* Ends; what it has of the store goes as soon as no step is under way. */
static void snapshot_sender_end(struct snapshot_sender *s)
{
	s->state = SENDER_ENDED;
	if (!s->work.busy)
		let_go(s);
}

static void go_back(struct snapshot_sender *s)
{
	s->next = s->have / SNAPSHOT_PIECE_BYTES;
	if (s->next > s->furthest)
		s->next = s->furthest;
	s->at_end = false;
	s->back = false;
	if (s->until < s->have + SNAPSHOT_PIECE_BYTES)
		s->until = s->have + SNAPSHOT_PIECE_BYTES; /* a credit may be lost: ask */
}

/* How many pieces may go now. */
static uint64_t allowed(const struct snapshot_sender *s)
{
	uint64_t end = (s->until + SNAPSHOT_PIECE_BYTES - 1) / SNAPSHOT_PIECE_BYTES;
	uint64_t most = s->have / SNAPSHOT_PIECE_BYTES + WINDOW_PIECES;
	uint64_t now_ns = s->now_ms * UINT64_C(1000000);
	uint64_t n = 0;

	end = end < most ? end : most;
	while (s->next + n < end &&
	       snapshot_bounds_take(s->ways.bounds, SNAPSHOT_PIECE_BYTES, now_ns))
		n++;
	return n;
}

static void back(struct snapshot_work *w);

static void pump(struct snapshot_sender *s)
{
	if (s->work.busy || s->state != SENDER_STREAMING)
		return;
	if (s->back)
		go_back(s);
	if (s->at_end)
		return;
	s->pieces = allowed(s);
	if (s->next + s->pieces > s->granted)
		s->granted = s->next + s->pieces;
	if (s->pieces > 0)
		snapshot_work_start(&s->work, &s->ways, run, back);
}

static void back(struct snapshot_work *w)
{
	struct snapshot_sender *s = sender_of(w);
	const struct piece_start *start = &s->places[s->next % PLACES];
	const struct row_place *at = &start->place;

	s->moved_ms = s->now_ms;
	if (s->next > s->furthest)
		s->furthest = s->next;
	if (s->result < 0)
		s->state = SENDER_ENDED; /* the learner asks again */
	if (s->state != SENDER_STREAMING) {
		let_go(s);
		return;
	}
	s->hold = s->pos.seq;
	if (!start->is_index)
		row_progress_note(&s->progress, span_of(at->key, at->key_bytes));
	pump(s);
}

/* For long nothing was sent, and nothing of it has arrived. */
static bool is_stuck(const struct snapshot_sender *s, uint64_t now_ms)
{
	return now_ms >= s->moved_ms + s->repeat_ms;
}

void snapshot_sender_tick(struct snapshot_sender *s, uint64_t now_ms)
{
	s->now_ms = now_ms;
	if (s->state == SENDER_ENDED)
		return;
	if (now_ms > s->heard_ms + SNAPSHOT_SILENCE_SECONDS * UINT64_C(1000)) {
		snapshot_sender_end(s);
		return;
	}
	if (s->state == SENDER_STREAMING && !s->work.busy && is_stuck(s, now_ms)) {
		s->back = true;
		s->moved_ms = now_ms;
		s->repeat_ms *= 2;
		if (s->repeat_ms > SNAPSHOT_REPEAT_MAX_MILLISECONDS)
			s->repeat_ms = SNAPSHOT_REPEAT_MAX_MILLISECONDS;
	}
	pump(s);
}

static void take_have(struct snapshot_sender *s, const struct snapshot_credit *c, uint64_t now_ms)
{
	if (c->have > s->have) {
		s->have = c->have;
		s->moved_ms = now_ms;
		s->repeat_ms = SNAPSHOT_REPEAT_MILLISECONDS;
		s->rewound_ms = 0;
	} else if (c->gap && c->have == s->have && now_ms >= s->rewound_ms + GAP_MILLISECONDS) {
		s->back = true;
		s->rewound_ms = now_ms;
	}
	if (c->until > s->until)
		s->until = c->until;
}

void snapshot_sender_take(struct snapshot_sender *s, const struct snapshot_credit *c,
			  uint64_t now_ms)
{
	if (!snapshot_id_eq(c->id, s->id) || s->state == SENDER_ENDED)
		return;
	if (c->have > s->granted * SNAPSHOT_PIECE_BYTES)
		return;
	s->now_ms = s->heard_ms = now_ms;
	if (c->gone) {
		snapshot_sender_end(s);
	} else if (c->done) {
		s->state = SENDER_DONE;
		s->progress.percent = 100;
		if (!s->work.busy)
			let_go(s);
	} else if (s->state == SENDER_STREAMING) {
		take_have(s, c, now_ms);
		pump(s);
	}
}

/* ---- life ---- */

struct snapshot_sender *snapshot_sender_new(const struct snapshot_ways *w, node_id to,
					    struct snapshot_id id, log_seq hold,
					    struct snapshot_format format, uint64_t now_ms)
{
	struct snapshot_sender *s = mem_zalloc(1, sizeof(*s));

	s->ways = *w;
	s->to = to;
	s->id = id;
	s->hold = hold;
	s->with_index = format.has_index && w->db->index != NULL;
	s->with_lost_chunks = format.has_lost_chunks;
	s->is_lost = g_hash_table_new_full(g_bytes_hash, g_bytes_equal,
					   (GDestroyNotify)g_bytes_unref, NULL);
	s->until = SNAPSHOT_PIECE_BYTES; /* the learner says how much more */
	s->repeat_ms = SNAPSHOT_REPEAT_MILLISECONDS;
	s->now_ms = s->moved_ms = s->heard_ms = now_ms;
	pump(s);
	return s;
}

void snapshot_sender_stop(struct snapshot_sender *s)
{
	s->state = SENDER_ENDED;
	s->work.busy = false;
	let_go(s);
}

bool snapshot_sender_free(struct snapshot_sender **s)
{
	if (*s == NULL)
		return true;
	snapshot_sender_end(*s);
	if ((*s)->work.busy)
		return false;
	g_hash_table_destroy((*s)->is_lost);
	free(*s);
	*s = NULL;
	return true;
}

struct snapshot_id snapshot_sender_id(const struct snapshot_sender *s)
{
	return s->id;
}

node_id snapshot_sender_to(const struct snapshot_sender *s)
{
	return s->to;
}

bool snapshot_sender_has_ended(const struct snapshot_sender *s)
{
	return s->state == SENDER_ENDED;
}

int snapshot_sender_result(const struct snapshot_sender *s)
{
	return s->work.busy ? OK : s->result;
}

log_seq snapshot_sender_hold(const struct snapshot_sender *s)
{
	return s->state == SENDER_ENDED ? (log_seq){ UINT64_MAX } : s->hold;
}

int snapshot_sender_percent(const struct snapshot_sender *s)
{
	return (int)s->progress.percent;
}
