/* snapshot_world.h: two nodes as far as snapshot.c sees them, and the network between them.
 *
 * snapshot.c is the real one, with real stores under it; the rest of its two nodes is made here:
 * the network, time, and what the replica would say. One program includes it once. */
#ifndef TESTS_UNIT_SNAPSHOT_WORLD_H
#define TESTS_UNIT_SNAPSHOT_WORLD_H

#include "tests/unit/random.h"
#include "tests/unit/rows_fixture.h"

#include "replication/node.h"
#include "replication/partition/owner.h"
#include "replication/partition/peers.h"
#include "replication/partition/snapshot.h"
#include "replication/snapshot/snapshot_wire.h"
#include "replication/transport/transport.h"
#include "storage/base/loop.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>

enum { LEADER = 1, LEARNER = 2, PARTITIONS = 4, READERS = 2, IDLE_MAX = 20000, STEP_MS = 20 };
enum { TRANSFER = 4711 };

static const struct log_pos newer = { { 50 }, 6 }, older = { { 10 }, 2 };
static const partition_id id = { 3 };

struct peers {
	struct inbox out[LANES];
};

/* A node as far as snapshot.c sees it. */
struct side {
	struct fixture_dir dir;
	struct node node;
	struct owner owner;
	struct loop *loop;
	struct peers peers;
	struct partition p;
	bool dropped;
};

/* What the network does, in percent; and from which piece on it damages all, 0: none. */
struct weather {
	unsigned lost, doubled, late;
	uint64_t damaged;
};

static struct world {
	struct side a, b; /* leader, learner */
	uint64_t now_ms;
	struct weather weather;
	struct test_random random;
	struct message_list late;
	uint64_t stream;                /* the newest that B saw */
	uint64_t delivered, have, most; /* bytes of it: to B, that B has written, and between */
	uint64_t pieces;
	bool install; /* what comes whole */
	unsigned whole, failed, installed;
	struct log_pos pos;
	struct pgen rows;
	int rc;
} w;

/* ---- what snapshot.c calls ---- */

uint64_t owner_now_ms(const struct owner *o)
{
	(void)o;
	return w.now_ms;
}

struct transport *peers_transport(const struct peers *p)
{
	return (struct transport *)(uintptr_t)p;
}

struct inbox *transport_inbox(struct transport *t, enum peer_lane lane,
			      const struct transport_message *m)
{
	(void)m;
	return &((struct peers *)t)->out[lane];
}

size_t transport_message_max(enum peer_lane lane)
{
	return (lane == LANE_BULK ? TRANSPORT_BULK_FRAME_MAX_BYTES
				  : TRANSPORT_CONTROL_FRAME_MAX_BYTES) -
	       TRANSPORT_ENVELOPE_MAX_BYTES;
}

void partition_on_snapshot(struct partition *p, uint64_t transfer, struct log_pos pos)
{
	w.whole++;
	w.pos = pos;
	ck_assert_uint_eq(transfer, p->replica.transfer);
	if (w.install)
		ck_assert_int_eq(snapshot_install(p, transfer), OK);
	else
		p->replica.transfer = 0; /* R7: the log reaches beyond it */
}

void partition_on_no_snapshot(struct partition *p, uint64_t transfer)
{
	w.failed++;
	if (p->replica.transfer == transfer)
		p->replica.transfer = 0;
}

bool partition_read_failed(struct partition *p, const char *what, int rc)
{
	(void)p;
	(void)what;
	ck_assert_int_lt(rc, 0);
	return false; /* the disk is well */
}

void partition_on_installed(struct partition *p, struct log_pos pos, struct pgen pgen,
			    const struct partition_values *v, int rc)
{
	w.installed += pos.seq.v != 0;
	w.pos = pos;
	w.rows = pgen;
	w.rc = rc;
	p->replica.transfer = 0;
	if (rc == OK && pos.seq.v == 0) {
		w.b.dropped = true;
		ck_assert_uint_eq(v->next_mailbox, 1);
	} else if (rc == OK) {
		ck_assert_uint_eq(v->last_uidvalidity, 77);
		ck_assert_uint_eq(v->next_mailbox, 7);
	}
}

/* ---- two nodes ---- */

static void flushed(struct flush_partition *f, void *receiver)
{
	(void)f;
	(void)receiver;
}

static void side_open(struct side *s)
{
	struct buf why = { 0 };
	int rc = db_open(&(struct db_options){ .dir = s->dir.path, .partitions = PARTITIONS },
			 &s->node.db, &why);

	ck_assert_msg(rc == OK, "%.*s", (int)why.bytes, why.at);
	buf_free(&why);
	ck_assert_int_eq(db_start(s->node.db), OK);
	ck_assert_int_eq(workpool_open("reader", READERS, 64, &s->node.readers), OK);
	ck_assert_int_eq(loop_create(0, &s->loop), OK);
	s->node.peers = &s->peers;
	for (int lane = 0; lane < LANES; lane++)
		inbox_init(&s->peers.out[lane], 1024, NULL, NULL, NULL);
	s->owner.node = &s->node;
	s->owner.loop = s->loop;
	s->p.id = id;
	s->p.owner = &s->owner;
	s->p.flush = (struct flush_partition){ .p = store_pgen(s->node.db->store, id),
					       .home = loop_inbox(s->loop),
					       .flushed = flushed };
	ck_assert_int_eq(flusher_register(s->node.db->flusher, &s->p.flush), OK);
}

static void net_clear(struct side *s)
{
	for (int lane = 0; lane < LANES; lane++)
		inbox_drop(&s->peers.out[lane]);
}

static void side_close(struct side *s)
{
	workpool_close(&s->node.readers);
	snapshot_stop(&s->p);
	db_close(&s->node.db);
	inbox_drop(loop_inbox(s->loop));
	net_clear(s);
	snapshot_free(&s->p.snapshot);
	loop_give_up(s->loop);
	loop_destroy(&s->loop);
	s->p.flush.state = NULL;
}

struct first_write {
	struct log_write write; /* first */
	bool done;
};

static void log_written(struct log_write *write, void *receiver)
{
	(void)receiver;
	((struct first_write *)write)->done = true;
}

/* The learner has an older state and some entries behind it, the leader a newer one. */
static void fill(unsigned messages, size_t body)
{
	struct kv *a = w.a.node.db->state_kv, *b = w.b.node.db->state_kv;
	struct first_write first = { .write = { .partition = id,
						.home = loop_inbox(w.b.loop),
						.done = log_written,
						.begin = true,
						.base = older } };

	rows_fill(b, (struct pgen){ id, 1 }, older, 5, 5000);
	ck_assert_int_eq(kv_flush(b), OK);
	log_submit(w.b.node.db->log, &first.write);
	while (!first.done)
		inbox_deliver(loop_inbox(w.b.loop));
	rows_fill(a, (struct pgen){ id, 1 }, newer, messages, body);
}

static void world_open(void)
{
	w.now_ms = 1000;
	w.random = random_start("snapshot");
	w.install = true;
	side_open(&w.a);
	side_open(&w.b);
	w.a.p.replica.config.leader = w.b.p.replica.config.leader = (node_id){ LEADER };
	w.a.p.replica.config.learner = (node_id){ LEARNER };
	w.a.p.replica.self = (node_id){ LEADER };
	w.a.p.replica.state = REPLICA_LEADING;
	w.b.p.replica.transfer = TRANSFER;
}

static void world_make(void)
{
	memset(&w, 0, sizeof(w));
	w.a.dir = dir_make();
	w.b.dir = dir_make();
	world_open();
}

static void drop_late(void)
{
	struct message *m;

	while ((m = message_list_take(&w.late)) != NULL)
		transport_message_free((struct transport_message *)m);
}

static void world_close(void)
{
	drop_late();
	side_close(&w.a);
	side_close(&w.b);
}

static void world_free(void)
{
	world_close();
	dir_remove(&w.a.dir);
	dir_remove(&w.b.dir);
}

/* ---- the network ---- */

static bool by_chance(unsigned percent)
{
	return percent > 0 && random_below(&w.random, 100) < percent;
}

/* How much lies between the network and what is written: the learner's memory. */
static void count_piece(const struct snapshot_piece *piece)
{
	if (piece->id.stream != w.stream) {
		w.stream = piece->id.stream;
		w.delivered = w.have = 0;
	}
	w.pieces++;
	if (piece->offset == w.delivered)
		w.delivered += piece->bytes.bytes;
	if (w.delivered - w.have > w.most)
		w.most = w.delivered - w.have;
}

static void count_credit(const struct snapshot_credit *c)
{
	if (c->id.stream == w.stream && c->have > w.have)
		w.have = c->have;
	if (w.delivered < w.have)
		w.delivered = w.have;
}

static void deliver(struct transport_message *m)
{
	bool to_b = m->kind == PEER_SNAPSHOT_PIECE;
	struct side *to = to_b ? &w.b : &w.a;
	struct snapshot_piece piece;
	struct snapshot_credit c;

	m->node.v = to_b ? LEADER : LEARNER;
	if (to_b && w.weather.damaged > 0 && w.pieces + 1 >= w.weather.damaged)
		m->at[m->bytes / 2 + 60] ^= 4;
	if (to_b && snapshot_piece_get(span_of(m->at, m->bytes), &piece))
		count_piece(&piece);
	else if (!to_b && snapshot_credit_get(span_of(m->at, m->bytes), &c))
		count_credit(&c);
	snapshot_take(&to->p, m);
}

static void carry(struct transport_message *m)
{
	if (by_chance(w.weather.late)) {
		message_list_put(&w.late, &m->message);
		return;
	}
	if (!by_chance(w.weather.lost)) {
		deliver(m);
		if (by_chance(w.weather.doubled))
			deliver(m);
	}
	transport_message_free(m);
}

/* True: something moved. */
static bool carry_all(struct side *from)
{
	bool moved = false;

	for (int lane = LANE_CONTROL; lane < LANES; lane++) {
		struct message_list all = inbox_take(&from->peers.out[lane]);
		struct message *m;

		while ((m = message_list_take(&all)) != NULL) {
			struct transport_message *t = (struct transport_message *)m;

			ck_assert_int_eq(t->kind == PEER_SNAPSHOT_PIECE, lane == LANE_BULK);
			ck_assert_uint_le(t->bytes, transport_message_max((enum peer_lane)lane));
			carry(t);
			moved = true;
		}
	}
	return moved;
}

/* A replica would ask again and again (MESSAGE_OFFER, MESSAGE_REQUEST). */
static void ask(void)
{
	if (w.b.p.replica.transfer != 0) {
		int rc = snapshot_send(&w.a.p, (node_id){ LEARNER }, w.b.p.replica.transfer);

		ck_assert(rc == OK || rc == ERR_BUSY);
	}
}

struct meeting {
	struct job job; /* first */
	pthread_barrier_t *all;
	_Atomic bool has_left;
};

static void meet(struct job *j, unsigned worker)
{
	struct meeting *m = (struct meeting *)j;

	(void)worker;
	(void)pthread_barrier_wait(m->all);
	atomic_store(&m->has_left, true);
}

/* All readers meet here, so whatever they had to do before is done. */
static void readers_meet(struct side *s)
{
	struct meeting m[READERS];
	pthread_barrier_t all;

	ck_assert_int_eq(pthread_barrier_init(&all, NULL, READERS + 1), 0);
	for (int i = 0; i < READERS; i++) {
		m[i] = (struct meeting){ .job.run = meet, .all = &all };
		while (workpool_offer(s->node.readers, &m[i].job) != OK)
			(void)sched_yield();
	}
	(void)pthread_barrier_wait(&all);
	for (int i = 0; i < READERS; i++)
		while (!atomic_load(&m[i].has_left))
			(void)sched_yield();
	(void)pthread_barrier_destroy(&all);
}

static bool log_is_idle(const struct side *s)
{
	struct log *l = s->node.db->log;

	return inbox_length(log_inbox(l)) == 0 && log_busy_since_ms(l) == 0 && !log_is_full(l);
}

/* Nobody works, and nothing has come of what was done. */
static bool is_still(struct side *s)
{
	if (!log_is_idle(s))
		return false;
	readers_meet(s);
	return log_is_idle(s) && inbox_length(loop_inbox(s->loop)) == 0;
}

/* Time waits for the work: however busy the machine is, nothing comes too late by itself. */
static void turn(void)
{
	bool moved = carry_all(&w.a);

	moved = carry_all(&w.b) || moved;
	moved = inbox_deliver(loop_inbox(w.a.loop)) > 0 || moved;
	moved = inbox_deliver(loop_inbox(w.b.loop)) > 0 || moved;
	if (moved)
		return;
	if (!is_still(&w.a) || !is_still(&w.b)) {
		(void)sched_yield();
		return;
	}
	w.now_ms += STEP_MS;
	while (w.late.first != NULL && !by_chance(50)) {
		struct transport_message *m =
			(struct transport_message *)message_list_take(&w.late);

		deliver(m);
		transport_message_free(m);
	}
	snapshot_tick(&w.a.p, w.now_ms);
	snapshot_tick(&w.b.p, w.now_ms);
}

static bool is_installed(void)
{
	return w.installed > 0;
}

static void run_until(bool (*done)(void))
{
	uint64_t until = w.now_ms + (uint64_t)IDLE_MAX * STEP_MS;

	while (!done()) {
		ck_assert_uint_lt(w.now_ms, until);
		ask();
		turn();
	}
}

static bool nothing_is_left(void)
{
	return snapshot_progress(&w.b.p) == -1;
}

/* ---- what is there ---- */

static struct row_place sum_of(struct side *s, uint32_t generation)
{
	return rows_sum(s->node.db->state_kv, NULL, (struct pgen){ id, generation });
}

static void only_generation(struct side *s, uint32_t generation)
{
	for (uint32_t g = 1; g < 20; g++)
		if (g != generation)
			ck_assert_uint_eq(sum_of(s, g).rows, 0);
	ck_assert_uint_eq(store_pgen(s->node.db->store, id).generation, generation);
}

static void check_installed(const struct row_place *sent)
{
	struct row_place there = sum_of(&w.b, w.rows.generation);
	struct db_partition part;

	ck_assert_int_eq(w.rc, OK);
	ck_assert_uint_eq(w.pos.seq.v, newer.seq.v);
	sums_equal(sent, &there);
	only_generation(&w.b, w.rows.generation);
	ck_assert_uint_eq(w.b.p.flush.p.generation, w.rows.generation);
	ck_assert_uint_eq(atomic_load(&w.b.p.flush.flushed_seq), newer.seq.v);
	ck_assert_uint_le(w.most, SNAPSHOT_WINDOW_BYTES);

	drop_late();
	side_close(&w.b); /* and after a start */
	side_open(&w.b);
	ck_assert_int_eq(db_partition(w.b.node.db, id, &part), OK);
	ck_assert_int_eq(part.seam, SEAM_FINE);
	ck_assert_uint_eq(part.log.base.seq.v, newer.seq.v);
	ck_assert_uint_eq(part.log.base.version, newer.version);
	ck_assert_uint_eq(part.mark.seq.v, newer.seq.v);
	ck_assert_int_eq(part.short_of_mark || part.mark_damaged, false);
	there = sum_of(&w.b, w.rows.generation);
	sums_equal(sent, &there);
	only_generation(&w.b, w.rows.generation);
}

#endif
