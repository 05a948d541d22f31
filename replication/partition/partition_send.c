/* partition_send.c: what the replica says to others. An Append takes its entries from the tail;
 * what is older is read from the log by a loader (a loop never reads RocksDB). Chunks of bodies use
 * the bulk lane (N8). */
#include "replication/partition/body_lane.h"
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/peers.h"
#include "replication/partition/shared.h"
#include "replication/partition/streams.h"
#include "replication/replica/replica_wire.h"
#include "replication/transport/transport.h"
#include "storage/base/loop.h"
#include "storage/base/workpool.h"
#include "storage/change/batch.h"

#include <string.h>

static void post(struct partition *p, enum peer_lane lane, struct transport_message *t)
{
	struct transport *transport = peers_transport(p->owner->node->peers);

	loop_send_forced(p->owner->loop, transport_inbox(transport, lane, t), &t->message);
}

/* The control lane carries what is too large for `lane`. */
static void put(struct partition *p, enum peer_lane lane, const struct replica_message *m)
{
	struct buf b = { 0 };

	if (lane == LANE_CONTROL && m->is_steady && node_knows(p->owner->node, FEATURE_STREAMS)) {
		streams_add(p->owner->streams, p->id, m); /* R19 */
		return;
	}
	streams_flush(p->owner->streams, m->to);
	replica_wire_put(m, p->id, &b);
	struct transport_message *t = transport_message_new(b.bytes);

	t->node = m->to;
	t->target = TO_PARTITION;
	t->to = p->id.v;
	t->kind = PEER_REPLICA;
	memcpy(t->at, b.at, b.bytes);
	buf_free(&b);
	post(p, t->bytes <= transport_message_max(lane) ? lane : LANE_CONTROL, t);
}

/* As many entries as the tail has, and as fit. */
static size_t from_tail(const struct partition *p, const struct replica_message *m,
			struct log_entry *entries[static REPLICA_WINDOW_ENTRIES])
{
	size_t count = 0;

	for (uint64_t seq = m->prev.seq.v + 1; seq <= m->up_to.v; seq++) {
		struct log_entry *e = tail_at(&p->tail, (log_seq){ seq });

		if (e == NULL || count == REPLICA_WINDOW_ENTRIES)
			break;
		entries[count++] = e;
	}
	return replica_wire_fit(entries, count);
}

/* ---- N8: the lane of an Append ---- */

/* Returns the position of the node in replica.peers; peer_count if it is not there. */
static unsigned peer_index(const struct partition *p, node_id node)
{
	unsigned i = 0;

	while (i < p->replica.peer_count && p->replica.peers[i].node.v != node.v)
		i++;
	return i;
}

/* Returns true if an Append on the control lane could overtake entries on the bulk lane. */
static bool is_on_bulk_lane(const struct partition *p, node_id node)
{
	unsigned i = peer_index(p, node);

	return i < p->replica.peer_count && p->replica.peers[i].acked.v < p->bulk_sent[i].v &&
	       p->bulk_sent[i].v <= p->replica.log.last.v && p->replica.peers[i].answered;
}

/* The chunk that follows could overtake the unacknowledged entries on the control lane, and the
 * peer would refuse it. They are few, so they are repeated on the bulk lane. */
static void repeat_on_bulk_lane(struct partition *p, const struct replica_peer *peer,
				const struct replica_message *next)
{
	struct log_entry *entries[REPLICA_WINDOW_ENTRIES];
	struct replica_message m = *next;

	if (peer->probing || peer->acked.v >= next->prev.seq.v ||
	    peer->acked.v < p->replica.log.base.seq.v)
		return;
	m.prev = (struct log_pos){ peer->acked, log_versions_at(&p->replica.log, peer->acked) };
	m.up_to = next->prev.seq;
	m.count = from_tail(p, &m, entries);
	m.entries = entries;
	if (m.count == m.up_to.v - m.prev.seq.v)
		put(p, LANE_BULK, &m);
}

/* Only the first transmission may omit the chunk or defer its sync. A repeated one follows a loss,
 * or serves a replica that waits for each entry. */
static void put_chunk(struct partition *p, const struct replica_peer *peer,
		      const struct replica_message *m)
{
	const struct batch *b = p->proposing;
	const Tm__PutChunk *op = b != NULL && b->sealed == m->entries[0] ? batch_chunk(b) : NULL;
	bool is_held = op != NULL && b->ops[0].job->origin == m->to.v && !peer->learner;
	struct chunk_id id = { .number = is_held ? op->n : 0 };

	if (is_held)
		memcpy(id.guid.b, op->guid.data, sizeof(id.guid.b)); /* evaluation has checked it */
	if (!is_on_bulk_lane(p, m->to))
		repeat_on_bulk_lane(p, peer, m);
	post(p, LANE_BULK, body_lane_put(m, p->id, is_held ? &id : NULL, op != NULL && op->more));
}

/* A chunk travels alone, so this may lower m->count. A question (R23) takes the lane of the entries
 * that it asks about, and so arrives after them. */
static void put_append(struct partition *p, struct replica_message *m)
{
	unsigned i = peer_index(p, m->to);
	size_t small = 0;

	if (i == p->replica.peer_count || !node_knows(p->owner->node, FEATURE_BODY_LANE)) {
		put(p, LANE_CONTROL, m);
		return;
	}
	while (small < m->count && !body_lane_carries(m->entries[small]))
		small++;
	bool is_chunk = small == 0 && m->count > 0;

	m->count = is_chunk ? 1 : small;
	if (!is_chunk && !is_on_bulk_lane(p, m->to)) {
		put(p, LANE_CONTROL, m);
		return;
	}
	if (is_chunk)
		put_chunk(p, &p->replica.peers[i], m);
	else
		put(p, LANE_BULK, m);
	if (m->count > 0)
		p->bulk_sent[i].v = m->prev.seq.v + m->count;
}

/* ---- from the log ---- */

struct log_fetch {
	struct job job;
	struct message message;
	struct partition *partition;
	struct log_fetch *next;
	struct replica_message append; /* its entries are still to come */
	struct log_entry *entries[REPLICA_WINDOW_ENTRIES];
	size_t count;
	size_t bytes;
};

static void fetch_free(struct log_fetch *f)
{
	struct log_fetch **at = &f->partition->fetches;

	while (*at != f)
		at = &(*at)->next;
	*at = f->next;
	for (size_t i = 0; i < f->count; i++)
		log_entry_unref(&f->entries[i]);
	g_free(f);
}

static int take_entry(void *data, struct log_entry **e)
{
	struct log_fetch *f = data;

	if ((*e)->seq.v > f->append.up_to.v || f->count == REPLICA_WINDOW_ENTRIES)
		return 1;
	f->bytes += (*e)->bytes;
	f->entries[f->count++] = *e;
	*e = NULL;
	return f->bytes >= TRANSPORT_CONTROL_FRAME_MAX_BYTES;
}

static void fetch_run(struct job *job, unsigned worker)
{
	struct log_fetch *f = (struct log_fetch *)job;
	struct partition *p = f->partition;
	log_seq from = { f->append.prev.seq.v + 1 };

	(void)worker;
	(void)log_read(p->owner->node->db->log, p->id, from, take_entry,
		       f); /* nothing: asked again */
	inbox_force_one(loop_inbox(p->owner->loop), &f->message);
}

/* Returns true if the entries of this Append are the next that its peer needs, and no earlier ones
 * are in flight. A peer thus gets one frame of the log for each Ack. */
static bool is_awaited(const struct partition *p, const struct replica_message *m)
{
	unsigned i = peer_index(p, m->to);

	if (i == p->replica.peer_count)
		return false;
	const struct replica_peer *peer = &p->replica.peers[i];

	return m->prev.seq.v == (peer->probing ? peer->sent.v : peer->acked.v);
}

static void report_sent(struct partition *p, const struct replica_message *m)
{
	partition_step(p, &(struct replica_input){ .kind = INPUT_SENT,
						   .node = m->to,
						   .seq = { m->prev.seq.v + m->count } });
}

/* What was read may have been cut meanwhile, but only if we lead no more, or in a newer version. */
static void fetch_deliver(struct message *message, void *receiver)
{
	struct log_fetch *f =
		(struct log_fetch *)((char *)message - offsetof(struct log_fetch, message));
	struct partition *p = f->partition;

	(void)receiver;
	if (replica_leads(&p->replica) && p->replica.adopted == f->append.config.version &&
	    f->count > 0 && f->entries[0]->seq.v == f->append.prev.seq.v + 1 &&
	    is_awaited(p, &f->append)) {
		f->append.entries = f->entries;
		f->append.count = replica_wire_fit(f->entries, f->count);
		put_append(p, &f->append);
		report_sent(p, &f->append);
	}
	fetch_free(f);
}

static void fetch_drop(struct message *message)
{
	fetch_free((struct log_fetch *)((char *)message - offsetof(struct log_fetch, message)));
}

static void fetch_drop_job(struct job *job)
{
	fetch_free((struct log_fetch *)job);
}

/* One at a time for each peer: it is asked for again until it is there. */
static void fetch(struct partition *p, const struct replica_message *m)
{
	for (const struct log_fetch *f = p->fetches; f != NULL; f = f->next)
		if (f->append.to.v == m->to.v)
			return;
	struct log_fetch *f = g_new0(struct log_fetch, 1);

	f->job.run = fetch_run;
	f->job.drop = fetch_drop_job;
	f->message.deliver = fetch_deliver;
	f->message.drop = fetch_drop;
	f->partition = p;
	f->append = *m;
	f->next = p->fetches;
	p->fetches = f;
	if (workpool_offer(p->owner->node->loaders, &f->job) != OK)
		fetch_free(f);
}

/* ---- an Append ---- */

static void send_append(struct partition *p, const struct replica_message *m)
{
	struct log_entry *entries[REPLICA_WINDOW_ENTRIES];
	struct replica_message append = *m;

	append.count = from_tail(p, m, entries);
	append.entries = entries;
	if (append.count > 0 || m->up_to.v == m->prev.seq.v)
		put_append(p, &append);
	else if (is_awaited(p, m))
		fetch(p, m);
	if (m->prev.seq.v + append.count < m->up_to.v)
		report_sent(p, &append);
}

void partition_send(struct partition *p, const struct replica_message *m)
{
	if (p->owner->node->peers == NULL)
		return;
	if (m->kind == MESSAGE_APPEND)
		send_append(p, m);
	else
		put(p, LANE_CONTROL, m);
}
