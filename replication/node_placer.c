#include "replication/node_placer.h"

#include "replication/disk_gauge.h"
#include "replication/node.h"
#include "replication/partition/owner.h"
#include "replication/partition/peers.h"
#include "replication/partition/place_carry.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/lane_health.h"
#include "replication/transport/link_health.h"
#include "replication/transport/slow_health.h"
#include "replication/transport/transport.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/kv/room.h"

#include <string.h>

struct node_placer {
	struct node *node;
	struct placer *placer;
	struct loop_timer *tick;
	struct disk_gauge *gauge;
	bool is_impaired;          /* it does not stand for election meanwhile */
	_Atomic bool has_resigned; /* permanently */
};

/* ---- orders ---- */

/* One for a partition that this node leads itself. */
static void deliver_here(struct message *message, void *receiver)
{
	struct transport_message *m = (struct transport_message *)message;
	struct owner *o = loop_slot(receiver, LOOP_SLOT_REPLICATION);

	place_take(o->partitions[m->to], m);
	transport_message_free(m);
}

static void drop_here(struct message *message)
{
	transport_message_free((struct transport_message *)message);
}

static void send_order(void *data, node_id leader, partition_id p, const struct place_order *o)
{
	struct node *n = ((struct node_placer *)data)->node;
	struct transport_message *m = transport_message_new(PLACE_ORDER_BYTES);

	m->node = leader;
	m->target = TO_PARTITION;
	m->to = p.v;
	m->kind = PEER_PLACE;
	m->bytes = place_order_put(m->at, o);
	struct inbox *to = transport_inbox(peers_transport(n->peers), LANE_CONTROL, m);

	if (leader.v == n->db->identity.node) {
		m->message.deliver = deliver_here;
		m->message.drop = drop_here;
		to = loop_inbox(n->loops[p.v % n->loop_count]);
	}
	if (loop_send(n->loops[0], to, &m->message) != OK)
		transport_message_free(m);
}

static uint64_t silent_since_ms(void *data, node_id node)
{
	const struct node *n = ((struct node_placer *)data)->node;

	return link_health_absent_since_ms(peers_heartbeat(n->peers), node);
}

static bool is_impaired(void *data, node_id node)
{
	const struct node *n = ((struct node_placer *)data)->node;

	return lane_health_is_impaired(peers_heartbeat(n->peers), node);
}

static unsigned leader_penalty(void *data, node_id node)
{
	const struct node *n = ((struct node_placer *)data)->node;

	return link_health_leader_penalty(peers_heartbeat(n->peers), node);
}

static bool is_aside(void *data, node_id node)
{
	const struct node *n = ((struct node_placer *)data)->node;

	return slow_health_status(peers_heartbeat(n->peers), node).stays_learner;
}

/* ---- disks ---- */

static bool is_scarce(void *data, node_id node)
{
	const struct node *n = ((struct node_placer *)data)->node;

	if (node.v == n->db->identity.node)
		return db_is_short(n->db) || room_is_scarce(n->db->room);
	return heartbeat_peer_is_scarce(peers_heartbeat(n->peers), node);
}

static bool is_full(void *data, node_id node)
{
	const struct node *n = ((struct node_placer *)data)->node;

	if (node.v == n->db->identity.node)
		return db_is_short(n->db);
	return heartbeat_peer_is_full(peers_heartbeat(n->peers), node);
}

/* Partition 0 belongs to loop 0 on every node. */
static void send_report(void *data, node_id to, const struct disk_report *r)
{
	struct node *n = ((struct node_placer *)data)->node;
	struct buf bytes = { 0 };

	disk_report_put(&bytes, r);
	struct transport_message *m = transport_message_new(bytes.bytes);

	memcpy(m->at, bytes.at, bytes.bytes);
	buf_free(&bytes);
	m->node = to;
	m->target = TO_PARTITION;
	m->to = 0;
	m->kind = PEER_DISK;
	if (loop_send(n->loops[0], transport_inbox(peers_transport(n->peers), LANE_CONTROL, m),
		      &m->message) != OK)
		transport_message_free(m);
}

void node_placer_on_report(struct node *n, const struct transport_message *m)
{
	struct disk_report *r = NULL;

	if (n->placer != NULL && m->to == 0 &&
	    disk_report_take(span_of(m->at, m->bytes), n->partition_count, &r) == OK)
		placer_on_disk(n->placer->placer, m->node, &r);
}

static void take_own_report(struct node_placer *p)
{
	struct disk_report *r = disk_gauge_take(p->gauge);

	if (r == NULL)
		return;
	atomic_store(&p->node->was_short_of_space, r->was_short);
	atomic_store(&p->node->others_receive_copies, placer_has_other_learners(p->placer));
	placer_on_disk(p->placer, (node_id){ p->node->db->identity.node }, &r);
}

/* ---- life ---- */

/* G10: the orders of a node with blocked lanes may not arrive, and those of a starved one are
 * late. */
static void update_candidacy(struct node_placer *p)
{
	struct coordinator *c = p->node->coordinator;
	node_id self = { p->node->db->identity.node };
	enum slow_state slow = slow_health_status(peers_heartbeat(p->node->peers), self).state;

	if (p->is_impaired == (is_impaired(p, self) || slow == SLOW_STARVED))
		return;
	p->is_impaired = !p->is_impaired;
	c->placer(c, !p->is_impaired && !atomic_load(&p->has_resigned));
}

static void tick(void *data)
{
	struct node_placer *p = data;

	update_candidacy(p);
	take_own_report(p);
	placer_tick(p->placer, loop_now_ms(p->node->loops[0]));
}

void node_placer_open(struct node *n)
{
	struct node_placer *p = mem_zalloc(1, sizeof(*p));
	struct placer_options o = {
		.self = { n->db->identity.node },
		.partitions = n->partition_count,
		.copies = n->options.cluster->copies,
		.loops = n->loop_count,
		.gone_ms = n->options.cluster->replace_after_ms,
		.replaces_by_address = n->options.cluster->replaces_by_address,
		.coordinator = n->coordinator,
		.silent_since_ms = silent_since_ms,
		.is_impaired = is_impaired,
		.leader_penalty = leader_penalty,
		.is_aside = is_aside,
		.is_scarce = is_scarce,
		.is_full = is_full,
		.send_report = send_report,
		.send = send_order,
		.data = p,
	};

	p->node = n;
	p->placer = placer_new(&o);
	p->tick = loop_timer_new(n->loops[0], tick, p);
	loop_timer_start(p->tick, PLACER_TICK_MILLISECONDS, PLACER_TICK_MILLISECONDS);
	p->gauge = disk_gauge_start(n->db);
	n->placer = p;
	n->coordinator->placer(n->coordinator, true);
}

void node_placer_stop(struct node *n)
{
	if (n->placer != NULL)
		disk_gauge_stop(n->placer->gauge);
}

void node_placer_close(struct node *n)
{
	struct node_placer *p = n->placer;

	if (p == NULL)
		return;
	n->placer = NULL;
	loop_timer_free(&p->tick);
	placer_free(&p->placer);
	disk_gauge_free(&p->gauge);
	free(p);
}

struct placer *node_placer(const struct node *n)
{
	return n->placer == NULL ? NULL : n->placer->placer;
}

void node_placer_on_event(struct node *n, const struct coordinator_event *e)
{
	const struct node_row *row = &e->row.node;
	bool is_row = e->kind == COORDINATOR_ROW && e->row.kind == COORDINATOR_ROW_NODE;

	if (n->placer == NULL)
		return;
	placer_on_event(n->placer->placer, e);
	/* Nobody listens to it any more. */
	if (is_row && row->id.v == n->db->identity.node && row->state == NODE_REMOVED)
		node_placer_resign(n);
}

void node_placer_on_news(struct node *n, const struct coordinator_news *news)
{
	if (n->placer != NULL)
		placer_on_news(n->placer->placer, news);
}

/* ---- from other threads ---- */

void node_placer_resign(struct node *n)
{
	if (n->placer == NULL)
		return;
	atomic_store(&n->placer->has_resigned, true);
	n->coordinator->placer(n->coordinator, false);
}

struct wish_message {
	struct message message;
	struct node *node;
	struct placer_wish wish;
};

static void deliver_wish(struct message *message, void *receiver)
{
	struct wish_message *m = (struct wish_message *)message;

	(void)receiver;
	placer_wish(m->node->placer->placer, &m->wish);
	free(m);
}

static void drop_wish(struct message *message)
{
	struct wish_message *m = (struct wish_message *)message;

	m->wish.done(m->wish.data, ERR_CLOSED, "this node is stopping");
	free(m);
}

void node_set_state(struct node *n, const struct placer_wish *w)
{
	if (n->placer == NULL) {
		w->done(w->data, ERR_UNSUPPORTED, "this node is not in a cluster");
		return;
	}
	struct wish_message *m = mem_zalloc(1, sizeof(*m));

	m->message.deliver = deliver_wish;
	m->message.drop = drop_wish;
	m->node = n;
	m->wish = *w;
	inbox_force_one(loop_inbox(n->loops[0]),
			&m->message); /* as many as admin has connections */
}
