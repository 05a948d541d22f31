/* transport_lane.c: one channel of a lane and who drives it.
 *
 * Control and bulk are apart: sealing and copying 128 KiB chunks takes longer than all that a turn
 * of the control lane does, and an Ack that waits for a snapshot's chunk is a commit that waits.
 * They share nothing, so each lane agrees on its own sessions. So do the channels of a lane.
 *
 * A channel has a thread of its own, or is the guest of a loop. Most messages of a control channel
 * are from or for its host, and a thread in between would cost each of them two wake-ups more.
 *
 * A turn: the link waits and takes frames (on_frame); the inbox is emptied into the peers' queues;
 * frames are filled from them (on_fill). So whatever the loops sent meanwhile to one peer leaves in
 * one frame.
 *
 * Invariants:
 *   TL1  queued_bytes is the sum of all queues; both are bounded (limits.h).
 *   TL2  what waits for TRANSPORT_QUEUE_MAX_MILLISECONDS is dropped, unless earlier frames are
 *        still arriving: a copy would only wait in the same queue.
 *   TL3  received_bytes is what was delivered and not freed yet; beyond its bound nothing is
 *        delivered. */
#include "replication/transport/transport_lane.h"

#include "replication/transport/link_command.h"
#include "replication/transport/link_door.h"
#include "replication/transport/transport_wire.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"

#include <assert.h>
#include <errno.h>
#include <glib.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { LANE_MAGIC = 0x6c616e65, EXPIRE_MILLISECONDS = 100 };
enum { LARGE_BYTES = 32 * 1024 }; /* such a message ends its frame, and is not copied into it */

/* What waits for one peer. */
struct queue {
	struct message_list messages;
	size_t bytes;
};

/* Messages of one frame on their way to one inbox. */
struct delivery {
	struct inbox *to;
	struct message_list messages;
};

struct transport_lane {
	uint32_t magic;

	/* Fixed at open; any thread may read. */
	enum peer_lane lane;
	unsigned channel, channel_count;
	struct transport_lane *const *channels;
	size_t queue_max;
	bool is_patient;
	bool (*is_compact)(void *data);
	struct transport_message *(*copy_large)(uint8_t kind, struct span contents);
	struct inbox *(*route)(void *data, const struct transport_message *m);
	void (*deliver)(struct message *m, void *receiver);
	struct link_proof *(*proof)(void *data, node_id peer, enum peer_lane lane);
	void *data;
	int wake_fd;
	struct loop *host; /* NULL: a thread of its own */
	pthread_t thread;
	bool started;

	/* Shared. */
	struct inbox inbox;
	uint64_t close_by_ms; /* set before `stopping` */
	_Atomic bool stopping;
	_Atomic unsigned peers;
	_Alignas(64) _Atomic uint64_t received_bytes;

	/* The lane's thread, or its host's, only. */
	_Alignas(64) struct link *link;
	struct transport_message *sealing; /* it has the tail of the frame that is being sealed */
	GHashTable *queues;                /* node -> struct queue */
	size_t queued_bytes;
	uint64_t expire_ms;               /* when TL2 is looked at next */
	GArray *deliveries;               /* struct delivery */
	struct loop_watch *woken, *ready; /* of a guest, as is the next */
	struct loop_timer *timer;
	uint64_t timer_ms; /* when it fires */
};

static struct transport_lane *lane_of(void *data)
{
	struct transport_lane *l = data;

	assert(l != NULL && l->magic == LANE_MAGIC);
	return l;
}

/* ---- messages ---- */

static size_t weight(const struct transport_message *m)
{
	return sizeof(*m) + m->bytes + m->tail.bytes;
}

static void message_drop(struct message *m)
{
	transport_message_free((struct transport_message *)m);
}

void transport_message_free(struct transport_message *m)
{
	if (m != NULL && m->budget != NULL)
		atomic_fetch_sub(m->budget, weight(m)); /* TL3 */
	if (m != NULL && m->release != NULL)
		m->release(m->owner);
	free(m);
}

/* ---- from the loops ---- */

static void queue_free(gpointer data)
{
	struct queue *q = data;
	struct message *m;

	while ((m = message_list_take(&q->messages)) != NULL)
		message_drop(m);
	g_free(q);
}

static struct queue *queue_of(struct transport_lane *l, node_id node)
{
	struct queue *q = g_hash_table_lookup(l->queues, GUINT_TO_POINTER(node.v));

	if (q == NULL) {
		q = g_new0(struct queue, 1);
		g_hash_table_insert(l->queues, GUINT_TO_POINTER(node.v), q);
	}
	return q;
}

/* Thread: the lane's (its inbox delivers here). */
static void on_outgoing(struct message *message, void *receiver)
{
	struct transport_lane *l = lane_of(receiver);
	struct transport_message *m = (struct transport_message *)message;
	enum peer_drop drop = DROP_NONE;

	assert(m->bytes + m->tail.bytes <= transport_message_max(LANE_CONTROL));
	/* A peer that has restarted cannot open the probe, and cannot report that if this node's
	 * port is blocked. Its own port would then appear to be blocked too. */
	if (m->kind == TRANSPORT_PROBE)
		link_expect_boot(l->link, m->node, m->boot);
	if (!link_want(l->link, m->node)) {
		drop = DROP_NO_PEER;
	} else if (l->queued_bytes + weight(m) > TRANSPORT_QUEUES_MAX_BYTES ||
		   queue_of(l, m->node)->bytes + weight(m) > l->queue_max) {
		drop = DROP_QUEUE_FULL; /* TL1 */
	}
	if (drop != DROP_NONE) {
		link_count_drop(l->link, drop, m->node, 1);
		transport_message_free(m);
		return;
	}
	if (m->kind == TRANSPORT_PROBE)
		link_count_probe(l->link, m->bytes);
	struct queue *q = queue_of(l, m->node);
	m->queued_ms = link_now_ms(l->link);
	message_list_put(&q->messages, message);
	q->bytes += weight(m);
	l->queued_bytes += weight(m);
}

struct transport_message *transport_message_new(size_t bytes)
{
	struct transport_message *m = mem_alloc(sizeof(*m) + bytes);

	*m = (struct transport_message){
		.message = { .deliver = on_outgoing, .drop = message_drop }, .bytes = bytes
	};
	return m;
}

static struct transport_message *queue_first(const struct queue *q)
{
	return (struct transport_message *)q->messages.first;
}

static struct transport_message *queue_take(struct transport_lane *l, struct queue *q)
{
	struct transport_message *m = (struct transport_message *)message_list_take(&q->messages);

	q->bytes -= weight(m);
	l->queued_bytes -= weight(m);
	return m;
}

static struct link_proof *on_proof(void *data, node_id peer)
{
	struct transport_lane *l = lane_of(data);

	struct link_proof *proofs = l->proof == NULL ? NULL : l->proof(l->data, peer, l->lane);

	return proofs == NULL ? NULL : &proofs[l->channel];
}

/* TL2. */
static void expire_queue(struct transport_lane *l, node_id node, struct queue *q)
{
	uint64_t now = link_now_ms(l->link), count = 0;

	if (queue_first(q) == NULL || link_proof_is_moving(on_proof(l, node), now))
		return;
	while (queue_first(q) != NULL &&
	       now - queue_first(q)->queued_ms >= TRANSPORT_QUEUE_MAX_MILLISECONDS) {
		transport_message_free(queue_take(l, q));
		count++;
	}
	if (count == 0)
		return;
	link_count_drop(l->link, DROP_TOO_LATE, node, count);
	if (queue_first(q) == NULL)
		link_unwant(l->link, node);
}

static void expire(struct transport_lane *l)
{
	GHashTableIter i;
	gpointer node, value;

	if (l->queued_bytes == 0 || l->is_patient || link_now_ms(l->link) < l->expire_ms)
		return;
	l->expire_ms = link_now_ms(l->link) + EXPIRE_MILLISECONDS;
	g_hash_table_iter_init(&i, l->queues);
	while (g_hash_table_iter_next(&i, &node, &value))
		expire_queue(l, (node_id){ GPOINTER_TO_UINT(node) }, value);
}

/* ---- to the peers ---- */

/* Takes the message over. */
static void put_message(struct transport_lane *l, struct transport_message *m,
			struct link_filling *frame)
{
	struct envelope e = { .to_loop = m->target == TO_LOOP,
			      .kind = m->kind,
			      .to = m->to,
			      .body = span_of(m->at, m->bytes) };
	struct span tail = m->tail;

	if (tail.bytes == 0 && e.body.bytes >= LARGE_BYTES) {
		tail = e.body;
		e.body.bytes = 0;
	}
	wire_put_envelope(&frame->bytes, &e, tail.bytes, frame->is_compact);
	if (tail.bytes >= LARGE_BYTES) {
		frame->tail = tail;
		l->sealing = m;
		return;
	}
	buf_put_span(&frame->bytes, tail);
	transport_message_free(m);
}

static bool on_fill(void *data, node_id to, size_t room, struct link_filling *frame)
{
	struct transport_lane *l = lane_of(data);
	struct queue *q = queue_of(l, to);
	const struct transport_message *m;

	assert(l->sealing == NULL);
	frame->is_compact = l->is_compact != NULL && l->is_compact(l->data);
	while (l->sealing == NULL && (m = queue_first(q)) != NULL &&
	       frame->bytes.bytes + ENVELOPE_BYTES + m->bytes + m->tail.bytes <= room) {
		put_message(l, queue_take(l, q), frame);
		room = MIN(room, link_room(l->lane)); /* only a single message may need more */
	}
	if (queue_first(q) == NULL)
		link_had_all(l->link, to);
	return frame->bytes.bytes > 0;
}

static void on_sealed(void *data)
{
	struct transport_lane *l = lane_of(data);

	transport_message_free(l->sealing);
	l->sealing = NULL;
}

/* ---- from the peers ---- */

static struct transport_message *incoming(struct transport_lane *l,
					  const struct seal_session_facts *from,
					  const struct envelope *e)
{
	bool is_large = l->copy_large != NULL && e->body.bytes >= LARGE_BYTES;
	struct transport_message *m = is_large ? l->copy_large(e->kind, e->body) : NULL;

	if (m == NULL) {
		m = transport_message_new(e->body.bytes);
		memcpy(m->at, e->body.at, e->body.bytes);
	}
	m->message.deliver = l->deliver;
	m->node = from->peer;
	m->boot = from->peer_boot;
	m->version = from->version;
	m->target = e->to_loop ? TO_LOOP : TO_PARTITION;
	m->to = e->to;
	m->kind = e->kind;
	return m;
}

static void put_delivery(struct transport_lane *l, struct inbox *to, struct transport_message *m)
{
	struct delivery *d = NULL;

	for (guint i = 0; i < l->deliveries->len && d == NULL; i++) {
		d = &g_array_index(l->deliveries, struct delivery, i);
		d = d->to == to ? d : NULL;
	}
	if (d == NULL) {
		struct delivery fresh = { .to = to };

		g_array_append_val(l->deliveries, fresh);
		d = &g_array_index(l->deliveries, struct delivery, l->deliveries->len - 1);
	}
	message_list_put(&d->messages, &m->message);
}

static enum peer_drop deliver_one(struct transport_lane *l, const struct seal_session_facts *from,
				  const struct envelope *e)
{
	struct transport_message *m = incoming(l, from, e);
	struct inbox *to = l->route(l->data, m);
	enum peer_drop drop = DROP_NONE;

	if (to == NULL)
		drop = DROP_NOWHERE;
	else if (atomic_load(&l->received_bytes) + weight(m) > TRANSPORT_RECEIVED_MAX_BYTES ||
		 !inbox_reserve(to, 1))
		drop = DROP_INBOX_FULL;
	if (drop != DROP_NONE) {
		transport_message_free(m);
		return drop;
	}
	m->budget = &l->received_bytes;
	atomic_fetch_add(&l->received_bytes, weight(m));
	put_delivery(l, to, m);
	return DROP_NONE;
}

static void on_frame(void *data, const struct seal_session_facts *from, struct span plain)
{
	struct transport_lane *l = lane_of(data);
	struct envelope e;
	int rc;

	while ((rc = wire_get_envelope(&plain, &e)) == OK) {
		enum peer_drop drop =
			e.kind == TRANSPORT_PROBE ? DROP_NONE : deliver_one(l, from, &e);
		if (drop != DROP_NONE)
			link_count_drop(l->link, drop, from->peer, 1);
	}
	if (rc == ERR_BAD_INPUT)
		link_count_drop(l->link, DROP_MALFORMED, from->peer, 1);
	for (guint i = 0; i < l->deliveries->len; i++) {
		struct delivery *d = &g_array_index(l->deliveries, struct delivery, i);
		inbox_put_reserved(d->to, &d->messages);
	}
	g_array_set_size(l->deliveries, 0);
}

/* ---- connections on their way from the first channel to their own ---- */

struct passed_connection {
	struct message message; /* first */
	struct door_caller *caller;
};

static void adopt_connection(struct message *m, void *receiver)
{
	link_adopt(lane_of(receiver)->link, ((struct passed_connection *)m)->caller);
	free(m);
}

static void drop_connection(struct message *m)
{
	door_caller_free(((struct passed_connection *)m)->caller);
	free(m);
}

static void on_pass_on(void *data, unsigned channel, struct door_caller *c)
{
	struct passed_connection *passed = mem_alloc(sizeof(*passed));

	*passed = (struct passed_connection){
		{ .deliver = adopt_connection, .drop = drop_connection }, c
	};
	if (!inbox_offer_one(&lane_of(data)->channels[channel]->inbox, &passed->message))
		drop_connection(&passed->message); /* the peer connects again */
}

/* ---- what shall change ---- */

static void run_set_peer(void *receiver, const struct link_command *c)
{
	struct transport_lane *l = lane_of(receiver);

	(void)link_set_peer(l->link, c->node, c->address); /* transport_set_peer() checked it */
	atomic_store(&l->peers, link_peer_count(l->link));
}

static void run_remove_peer(void *receiver, const struct link_command *c)
{
	struct transport_lane *l = lane_of(receiver);
	struct queue *q = queue_of(l, c->node);
	size_t count = q->messages.count;

	if (count > 0)
		link_count_drop(l->link, DROP_NO_PEER, c->node, count);
	l->queued_bytes -= q->bytes;
	g_hash_table_remove(l->queues, GUINT_TO_POINTER(c->node.v));
	link_remove_peer(l->link, c->node);
	atomic_store(&l->peers, link_peer_count(l->link));
}

static void run_set_keys(void *receiver, const struct link_command *c)
{
	struct transport_lane *l = lane_of(receiver);

	link_set_keys(l->link, &c->keys);
}

static void run_redial(void *receiver, const struct link_command *c)
{
	struct transport_lane *l = lane_of(receiver);

	link_redial(l->link, c->node);
}

void transport_lane_set_peer(struct transport_lane *l, node_id peer, const char *address)
{
	struct link_command c = { .run = run_set_peer, .node = peer };

	(void)snprintf(c.address, sizeof(c.address), "%s", address);
	link_command_send(&l->inbox, &c);
}

void transport_lane_remove_peer(struct transport_lane *l, node_id peer)
{
	link_command_send(&l->inbox,
			  &(struct link_command){ .run = run_remove_peer, .node = peer });
}

void transport_lane_set_keys(struct transport_lane *l, const struct seal_keys *keys)
{
	link_command_send(&l->inbox, &(struct link_command){ .run = run_set_keys, .keys = *keys });
}

void transport_lane_redial(struct transport_lane *l, node_id peer)
{
	link_command_send(&l->inbox, &(struct link_command){ .run = run_redial, .node = peer });
}

struct inbox *transport_lane_inbox(struct transport_lane *l)
{
	return &l->inbox;
}

/* ---- turns ---- */

/* Thread: any. */
static void lane_wake(void *data)
{
	struct transport_lane *l = lane_of(data);
	uint64_t one = 1;

	if (l->host != NULL && loop_runs_here(l->host)) {
		loop_mark(l->host, LOOP_PEERS);
		return;
	}
	while (write(l->wake_fd, &one, sizeof(one)) < 0 && errno == EINTR)
		;
}

static void lane_is_woken(struct transport_lane *l)
{
	uint64_t count;

	(void)!read(l->wake_fd, &count, sizeof(count)); /* does not block */
}

/* All that came from the loops, to their queues. Returns how long the link may wait, in ms. */
static int64_t lane_collect(struct transport_lane *l)
{
	inbox_woke(&l->inbox);
	(void)inbox_deliver(&l->inbox);
	expire(l);
	if (!inbox_may_sleep(&l->inbox))
		return 0;
	return l->queued_bytes > 0 ? EXPIRE_MILLISECONDS : -1;
}

/* ---- as a thread ---- */

static void lane_turn(struct transport_lane *l)
{
	if (link_turn(l->link, l->wake_fd, lane_collect(l)))
		lane_is_woken(l);
}

static bool lane_is_empty(const struct transport_lane *l)
{
	return l->queued_bytes == 0 && inbox_length(&l->inbox) == 0 && link_is_idle(l->link);
}

static void lane_finish(struct transport_lane *l)
{
	for (bool is_late = false; !is_late && !lane_is_empty(l);) {
		is_late = clock_boot_ms() >= l->close_by_ms; /* each guest has at least one turn */
		lane_wake(l); /* what nanomsg still sends is looked at, not waited for */
		(void)usleep(1000);
		lane_turn(l);
	}
}

static void *lane_main(void *data)
{
	struct transport_lane *l = lane_of(data);
	char name[16];

	if (l->channel_count == 1)
		(void)snprintf(name, sizeof(name), "peer-%s", peer_lane_name(l->lane));
	else
		(void)snprintf(name, sizeof(name), "peer-%s-%u", peer_lane_name(l->lane),
			       l->channel % TRANSPORT_CHANNELS_MAX);
	(void)pthread_setname_np(pthread_self(), name);
	while (!atomic_load(&l->stopping))
		lane_turn(l);
	lane_finish(l);
	return NULL;
}

/* ---- as a guest ---- */

static void guest_on_woken(void *data)
{
	struct transport_lane *l = lane_of(data);

	lane_is_woken(l);
	loop_mark(l->host, LOOP_PEERS);
}

static void guest_on_ready(void *data)
{
	struct transport_lane *l = lane_of(data);

	loop_takes_messages(l->host);
	link_woke(l->link);
	link_take(l->link);
	loop_mark(l->host, LOOP_PEERS);
}

static void guest_on_timer(void *data)
{
	struct transport_lane *l = lane_of(data);

	l->timer_ms = UINT64_MAX;
	loop_mark(l->host, LOOP_PEERS);
}

/* One that fires too early is cheaper than one that is always set anew. */
static void guest_wait(struct transport_lane *l, uint64_t milliseconds)
{
	uint64_t due = link_now_ms(l->link) + milliseconds;

	if (l->timer == NULL || due >= l->timer_ms)
		return;
	l->timer_ms = due;
	loop_timer_start(l->timer, milliseconds, 0);
}

static void guest_turn(struct loop *host, void *data)
{
	struct transport_lane *l = lane_of(data);

	link_woke(l->link);
	int64_t wait = link_prepare(l->link, lane_collect(l));
	if (wait == 0)
		loop_mark(host, LOOP_PEERS);
	else
		guest_wait(l, (uint64_t)wait);
}

static void guest_leave(struct loop *host, void *data)
{
	struct transport_lane *l = lane_of(data);

	(void)host;
	loop_watch_free(&l->woken);
	loop_watch_free(&l->ready);
	loop_timer_free(&l->timer);
}

static int guest_enter(struct transport_lane *l)
{
	l->woken = loop_watch_new(l->host, l->wake_fd, guest_on_woken, l);
	l->ready = loop_watch_new(l->host, link_ready_fd(l->link), guest_on_ready, l);
	l->timer = loop_timer_new(l->host, guest_on_timer, l);
	l->timer_ms = UINT64_MAX;
	loop_add_phase(l->host, LOOP_PEERS, guest_turn, l);
	loop_on_stop(l->host, guest_leave, l);
	loop_mark(l->host, LOOP_PEERS);
	return l->woken != NULL && l->ready != NULL ? OK : ERR_IO;
}

/* ---- start and end ---- */

int transport_lane_start(struct transport_lane *l)
{
	int rc = l->host != NULL ? guest_enter(l) : thread_start(&l->thread, lane_main, l);

	l->started = rc == OK;
	return rc;
}

void transport_lane_stop(struct transport_lane *l)
{
	if (atomic_load(&l->stopping))
		return;
	l->close_by_ms = clock_boot_ms() + TRANSPORT_CLOSE_MILLISECONDS;
	atomic_store(&l->stopping, true);
	if (l->host == NULL)
		lane_wake(l);
}

void transport_lane_join(struct transport_lane *l)
{
	if (l->started && l->host != NULL)
		lane_finish(l); /* the host has ended */
	else if (l->started)
		(void)pthread_join(l->thread, NULL);
	l->started = false;
}

/* ---- life ---- */

static struct link_options link_options_of(const struct transport_options *o,
					   struct transport_lane *l)
{
	return (struct link_options){
		.lane = l->lane,
		.channel = l->channel,
		.channels = l->channel_count,
		.cluster = o->cluster,
		.self = o->self,
		.boot = o->boot,
		.version = o->version,
		.by_lines = o->by_lines,
		.is_patient = o->is_patient,
		.keys = o->keys,
		.bind_host = o->bind_host,
		.bind_port = l->lane == LANE_CONTROL ? o->control_port : o->bulk_port,
		.user = { .fill = on_fill,
			  .sealed = on_sealed,
			  .pass_on = on_pass_on,
			  .take = on_frame,
			  .proof = on_proof,
			  .data = l },
		.metrics = o->metrics,
	};
}

int transport_lane_open(const struct transport_options *o, enum peer_lane lane, unsigned channel,
			struct transport_lane **channels)
{
	struct transport_lane *l = mem_aligned(_Alignof(struct transport_lane), sizeof(*l));

	l->magic = LANE_MAGIC;
	l->lane = lane;
	l->host =
		lane == LANE_CONTROL && o->control_hosts != NULL ? o->control_hosts[channel] : NULL;
	l->channel = channel;
	l->channel_count = MAX(o->channels[lane], 1);
	l->channels = channels;
	l->queue_max =
		lane == LANE_BULK ? TRANSPORT_BULK_QUEUE_MAX_BYTES : TRANSPORT_PEER_QUEUE_MAX_BYTES;
	l->is_patient = o->is_patient;
	l->is_compact = o->is_compact;
	l->copy_large = o->copy_large;
	l->route = o->route;
	l->deliver = o->deliver;
	l->proof = o->proof;
	l->data = o->data;
	inbox_init(&l->inbox, INBOX_MAX_MESSAGES, l, lane_wake, l);
	l->queues = g_hash_table_new_full(NULL, NULL, NULL, queue_free);
	l->deliveries = g_array_new(FALSE, FALSE, sizeof(struct delivery));
	l->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	struct link_options options = link_options_of(o, l);
	int rc = l->wake_fd < 0 ? ERR_IO : link_open(&options, &l->link);
	if (rc == OK)
		channels[channel] = l;
	else
		transport_lane_close(&l);
	return rc;
}

void transport_lane_close(struct transport_lane **ll)
{
	struct transport_lane *l = *ll;

	if (l == NULL)
		return;
	assert(!l->started);
	inbox_drop(&l->inbox);
	link_close(&l->link);
	g_hash_table_destroy(l->queues);
	g_array_free(l->deliveries, TRUE);
	if (l->wake_fd >= 0)
		(void)close(l->wake_fd);
	assert(atomic_load(&l->received_bytes) == 0); /* all that was delivered is freed */
	free(l);
	*ll = NULL;
}

uint16_t transport_lane_port(const struct transport_lane *l)
{
	return link_port(l->link);
}

unsigned transport_lane_peers(const struct transport_lane *l)
{
	return atomic_load_explicit(&l->peers, memory_order_relaxed);
}
