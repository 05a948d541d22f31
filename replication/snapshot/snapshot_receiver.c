#include "replication/snapshot/snapshot_receiver.h"

#include "replication/transport/transport.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/datadir/db.h"
#include "storage/index/index_copy.h"
#include "storage/state/generation.h"
#include "storage/state/row_stream.h"

#include <assert.h>
#include <stdlib.h>

enum receiver_state {
	RECEIVER_DRAWING,   /* a generation (S9) */
	RECEIVER_WRITING,   /* takes pieces */
	RECEIVER_VERIFYING, /* has all; reads it back */
	RECEIVER_ASIDE,
	RECEIVER_FAILED, /* until it is ended */
	RECEIVER_ENDING, /* what it wrote has to go */
	RECEIVER_GONE,
};

/* A piece that has come and is not written yet. */
struct waiting {
	struct waiting *next;
	bool is_index;
	size_t bytes;
	char at[];
};

struct snapshot_receiver {
	struct snapshot_work work; /* first */
	struct log_write draw;

	/* Fixed. */
	struct snapshot_ways ways;
	node_id from;
	struct snapshot_id id;
	void (*event)(void *data, enum snapshot_event event);
	void *data;

	/* The loop's. */
	enum receiver_state state;
	bool drawing;      /* the log writer has `draw` */
	bool end;          /* as soon as nothing is under way */
	bool wait;         /* the disk is full, or the pool: at the next tick */
	uint64_t expected; /* the offset of the next piece */
	uint64_t have;     /* written */
	uint64_t heard_ms, told_ms;
	struct waiting *first, **last;
	bool has_last; /* the stream ends at `expected`: */
	uint64_t rows, checksum;
	struct log_pos pos;
	struct row_progress progress;

	/* A step's, or the loop's while none is under way. */
	struct row_sink sink;
	struct waiting *writing;
	bool unwritten; /* in the sink's batch, of the first of `writing` */
	uint64_t written;
	struct index_import *index;
	uint64_t index_bytes; /* the part of `written` that is not rows */
	int index_result;
	struct row_place place; /* of verifying */
	int result;
};

static struct snapshot_receiver *receiver_of(struct snapshot_work *w)
{
	return (struct snapshot_receiver *)w;
}

/* ---- telling the sender ---- */

void snapshot_credit_send(const struct snapshot_ways *w, node_id to,
			  const struct snapshot_credit *c)
{
	struct transport_message *m = transport_message_new(SNAPSHOT_CREDIT_BYTES);

	snapshot_credit_put(m->at, c);
	m->node = to;
	m->target = TO_PARTITION;
	m->to = w->partition.v;
	m->kind = PEER_SNAPSHOT_CREDIT;
	w->send(w->data, m);
}

static void tell(struct snapshot_receiver *r, bool gap, uint64_t now_ms)
{
	struct snapshot_credit c = {
		.id = r->id,
		.have = r->have,
		.until = r->have + SNAPSHOT_WINDOW_BYTES,
		.gap = gap,
		.done = r->state == RECEIVER_ASIDE,
		.gone = r->state >= RECEIVER_FAILED,
	};

	r->told_ms = now_ms;
	snapshot_credit_send(&r->ways, r->from, &c);
}

/* ---- steps, on reader threads ---- */

/* A node without a search index discards the piece, as does one that is being erased (ER5).
 * ERR_BUSY: try again later. */
static int write_index(struct snapshot_receiver *r, struct span piece)
{
	if (r->index_bytes != r->written)
		return ERR_CORRUPT; /* the index precedes all rows */
	if (r->index == NULL && r->index_bytes == 0 && r->ways.db->index != NULL &&
	    !deletions_are_awaited(r->ways.db->deletions)) {
		deletions_add_index_copy(r->ways.db->deletions);
		r->index = index_import_new(r->ways.db->index, r->sink.to);
	}
	if (r->index != NULL && !index_import_put(r->index, piece))
		return ERR_BUSY;
	r->index_bytes += SNAPSHOT_PIECE_BYTES;
	r->written += SNAPSHOT_PIECE_BYTES;
	return OK;
}

static int write_rows(struct snapshot_receiver *r, struct span piece)
{
	int rc = OK;

	if (!r->unwritten)
		rc = row_sink_put(&r->sink, piece);
	if (rc < 0)
		return rc;
	r->unwritten = true;
	rc = row_sink_write(&r->sink);
	if (rc < 0)
		return rc;
	CRASH_POINT("snapshot.written");
	r->unwritten = false;
	r->written += piece.bytes;
	return OK;
}

static int write_one(struct snapshot_receiver *r)
{
	struct waiting *w = r->writing;
	struct span piece = span_of(w->at, w->bytes);
	int rc = w->is_index ? write_index(r, piece) : write_rows(r, piece);

	if (rc < 0)
		return rc;
	r->writing = w->next;
	free(w);
	return OK;
}

static void run_write(struct snapshot_work *w)
{
	struct snapshot_receiver *r = receiver_of(w);

	r->result = OK;
	while (r->result == OK && r->writing != NULL)
		r->result = write_one(r);
}

static int verify_end(struct snapshot_receiver *r)
{
	struct row_stream stream = { r->ways.db->state_kv, NULL, r->sink.to };
	struct log_pos pos;
	int rc = row_stream_applied(&stream, &pos);

	if (rc < 0)
		return rc;
	if (r->place.rows != r->rows || r->place.checksum != r->checksum ||
	    r->index_bytes + r->place.offset != r->have || pos.seq.v != r->pos.seq.v ||
	    pos.version != r->pos.version || pos.seq.v == 0)
		return ERR_CORRUPT;
	CRASH_POINT("snapshot.verified");
	return OK;
}

static void run_verify(struct snapshot_work *w)
{
	struct snapshot_receiver *r = receiver_of(w);
	const struct row_stream stream = { r->ways.db->state_kv, NULL, r->sink.to };

	r->result = row_sink_finish(&r->sink);
	if (r->result == OK)
		r->result = row_stream_skip(&stream, &r->place, SNAPSHOT_VERIFY_BYTES);
	if (r->result == OK && row_place_is_end(&r->place))
		r->result = verify_end(r);
	/* The rows that the snapshot replaces may have the last intact copy of a chunk. */
	if (r->result == OK && row_place_is_end(&r->place))
		r->result =
			row_sink_rescue(&r->sink, store_pgen(r->ways.db->store, r->ways.partition));
	if (r->result == OK && row_place_is_end(&r->place))
		r->result = row_sink_persist(&r->sink);
	if (r->result == OK && row_place_is_end(&r->place) && r->index != NULL)
		r->index_result = index_import_finish(r->index);
}

static void run_delete(struct snapshot_work *w)
{
	struct snapshot_receiver *r = receiver_of(w);

	r->result = OK;
	if (r->sink.to.generation == 0) /* none was drawn */
		return;
	log_seq seq = r->index != NULL ? (log_seq){ 1 } : r->pos.seq; /* ER5 */

	index_import_end(&r->index, store_pgen(r->ways.db->store, r->ways.partition).generation);
	row_sink_discard(&r->sink);
	r->result = generation_delete(r->ways.db->state_kv, r->sink.to);
	deletions_add_copy_at(r->ways.db->deletions, r->ways.partition, seq);
}

/* ---- the loop ---- */

static void advance(struct snapshot_receiver *r);

/* A step came back with this. False: there is nothing to go on with. */
static bool take_result(struct snapshot_receiver *r)
{
	r->wait = r->result == ERR_NO_SPACE || r->result == ERR_BUSY;
	if (r->result == OK || r->wait)
		return !r->wait;
	if (r->state != RECEIVER_ENDING) {
		r->state = RECEIVER_FAILED;
		tell(r, false, r->heard_ms);
		r->event(r->data, SNAPSHOT_FAILED);
	}
	return false;
}

static void back_written(struct snapshot_work *w)
{
	struct snapshot_receiver *r = receiver_of(w);

	r->have = r->written;
	row_progress_note(&r->progress, span_of(r->sink.key.at, r->sink.key.bytes));
	if (r->end || take_result(r)) {
		if (!r->end)
			tell(r, false, r->heard_ms);
		advance(r);
	}
}

static void back_verified(struct snapshot_work *w)
{
	struct snapshot_receiver *r = receiver_of(w);

	if (r->end) {
		advance(r);
	} else if (take_result(r)) {
		if (!row_place_is_end(&r->place)) {
			advance(r);
			return;
		}
		r->state = RECEIVER_ASIDE;
		r->progress.percent = 100;
		tell(r, false, r->heard_ms);
		r->event(r->data, SNAPSHOT_ASIDE);
	}
}

static void back_deleted(struct snapshot_work *w)
{
	struct snapshot_receiver *r = receiver_of(w);

	r->wait = r->result == ERR_NO_SPACE;
	if (r->wait)
		return;
	r->state = RECEIVER_GONE; /* what could not be deleted goes at the next start */
	r->event(r->data, SNAPSHOT_GONE);
}

static void start(struct snapshot_receiver *r, void (*run)(struct snapshot_work *w),
		  void (*back)(struct snapshot_work *w))
{
	r->wait = !snapshot_work_start(&r->work, &r->ways, run, back);
}

static void go_on_writing(struct snapshot_receiver *r)
{
	if (r->writing == NULL) {
		r->writing = r->first;
		r->first = NULL;
		r->last = &r->first;
	}
	if (r->writing != NULL) {
		start(r, run_write, back_written);
	} else if (r->has_last) {
		r->state = RECEIVER_VERIFYING;
		start(r, run_verify, back_verified);
	}
}

/* The next step, if none is under way. */
static void advance(struct snapshot_receiver *r)
{
	if (r->work.busy || r->drawing)
		return;
	if (r->end)
		r->state = RECEIVER_ENDING;
	switch (r->state) {
	case RECEIVER_WRITING: go_on_writing(r); return;
	case RECEIVER_VERIFYING: start(r, run_verify, back_verified); return;
	case RECEIVER_ENDING: start(r, run_delete, back_deleted); return;
	case RECEIVER_DRAWING:
	case RECEIVER_ASIDE:
	case RECEIVER_FAILED:
	case RECEIVER_GONE: return;
	}
}

static void on_drawn(struct log_write *w, void *receiver)
{
	struct snapshot_receiver *r =
		(struct snapshot_receiver *)((char *)w - offsetof(struct snapshot_receiver, draw));

	(void)receiver;
	CRASH_POINT("snapshot.drawn");
	r->drawing = false;
	r->result = w->result;
	if (r->result == OK)
		r->sink.to.generation = w->generation;
	if (r->end || take_result(r)) {
		r->state = RECEIVER_WRITING;
		advance(r);
	}
}

static void draw(struct snapshot_receiver *r)
{
	r->drawing = true;
	r->draw = (struct log_write){
		.partition = r->ways.partition,
		.home = r->ways.home,
		.done = on_drawn,
		.draw = true,
		.generation = store_pgen(r->ways.db->store, r->ways.partition).generation,
	};
	log_submit(r->ways.db->log, &r->draw);
}

static void keep(struct snapshot_receiver *r, const struct snapshot_piece *p)
{
	struct waiting *w = mem_alloc(sizeof(*w) + p->bytes.bytes);

	w->next = NULL;
	w->is_index = p->is_index;
	w->bytes = p->bytes.bytes;
	memcpy(w->at, p->bytes.at, w->bytes);
	*r->last = w;
	r->last = &w->next;
	r->expected += p->is_index ? SNAPSHOT_PIECE_BYTES : w->bytes;
	r->has_last = p->last;
	r->pos = p->pos;
	if (p->last) {
		r->rows = p->rows;
		r->checksum = p->checksum;
	}
}

void snapshot_receiver_take(struct snapshot_receiver *r, const struct snapshot_piece *p,
			    uint64_t now_ms)
{
	bool taking = r->state == RECEIVER_DRAWING || r->state == RECEIVER_WRITING;

	assert(snapshot_id_eq(p->id, r->id));
	r->heard_ms = now_ms;
	if (!taking || r->has_last || p->offset < r->expected) {
		tell(r, false, now_ms); /* it has it, or wants no more: a credit was lost */
	} else if (p->offset > r->expected) {
		tell(r, true, now_ms);
	} else if (p->offset < r->have + SNAPSHOT_WINDOW_BYTES) {
		keep(r, p);
		if (!r->wait)
			advance(r);
	}
}

void snapshot_receiver_tick(struct snapshot_receiver *r, uint64_t now_ms)
{
	bool receiving = r->state < RECEIVER_ASIDE && !r->end;

	if (r->wait) {
		r->wait = false;
		advance(r);
	}
	if (!receiving)
		return;
	if (now_ms > r->heard_ms + SNAPSHOT_SILENCE_SECONDS * UINT64_C(1000) &&
	    r->state == RECEIVER_WRITING && !r->work.busy) {
		r->result = ERR_TIMED_OUT;
		r->state = RECEIVER_FAILED;
		r->event(r->data, SNAPSHOT_FAILED);
	} else if (now_ms >= r->told_ms + SNAPSHOT_CREDIT_MILLISECONDS) {
		tell(r, false, now_ms);
	}
}

/* ---- life ---- */

struct snapshot_receiver *snapshot_receiver_new(const struct snapshot_receiver_options *o)
{
	_Atomic unsigned *receiving = &o->ways.bounds->receiving;

	if (atomic_fetch_add(receiving, 1) >= SNAPSHOT_RECEIVING_MAX) {
		atomic_fetch_sub(receiving, 1);
		return NULL;
	}
	struct snapshot_receiver *r = mem_zalloc(1, sizeof(*r));
	r->ways = o->ways;
	r->from = o->from;
	r->id = o->id;
	r->event = o->event;
	r->data = o->data;
	r->heard_ms = r->told_ms = o->now_ms;
	r->last = &r->first;
	r->sink =
		(struct row_sink){ .state = o->ways.db->state_kv, .to = { o->ways.partition, 0 } };
	draw(r);
	return r;
}

void snapshot_receiver_end(struct snapshot_receiver *r)
{
	if (r->end)
		return;
	r->end = true;
	r->wait = true; /* the next tick begins it */
}

static void waiting_free(struct waiting **list)
{
	while (*list != NULL) {
		struct waiting *w = *list;

		*list = w->next;
		free(w);
	}
}

void snapshot_receiver_stop(struct snapshot_receiver *r)
{
	row_sink_free(&r->sink);
	index_import_free(&r->index);
}

void snapshot_receiver_free(struct snapshot_receiver **rr)
{
	struct snapshot_receiver *r = *rr;

	if (r == NULL)
		return;
	snapshot_receiver_stop(r);
	waiting_free(&r->first);
	waiting_free(&r->writing);
	atomic_fetch_sub(&r->ways.bounds->receiving, 1);
	free(r);
	*rr = NULL;
}

struct snapshot_id snapshot_receiver_id(const struct snapshot_receiver *r)
{
	return r->id;
}

bool snapshot_receiver_is_aside(const struct snapshot_receiver *r)
{
	return r->state == RECEIVER_ASIDE && !r->end;
}

struct pgen snapshot_receiver_rows(const struct snapshot_receiver *r, struct log_pos *ret)
{
	assert(snapshot_receiver_is_aside(r));
	*ret = r->pos;
	return r->sink.to;
}

struct index_import *snapshot_receiver_take_index(struct snapshot_receiver *r)
{
	struct index_import *index = r->index;

	assert(snapshot_receiver_is_aside(r));
	r->index = NULL;
	return index;
}

int snapshot_receiver_index_result(const struct snapshot_receiver *r)
{
	return r->index_result;
}

int snapshot_receiver_result(const struct snapshot_receiver *r)
{
	return r->result;
}

int snapshot_receiver_percent(const struct snapshot_receiver *r)
{
	return (int)r->progress.percent;
}
