/* link.c: one lane's sockets (link.h); the frames themselves are the matter of link_frames.c.
 *
 * Before a wait, what is wanted is sent; then the door (link_door.h) and the PUSH sockets that took
 * no more are waited for. A frame is filled and sealed when the last one has gone, so what waits
 * long goes together. Whether a socket takes it is not asked before, which would cost a system call
 * for each: the frame that it does not take is held and goes first.
 *
 * Invariants:
 *   LK1  a peer has a PUSH socket only while it is in the map. At most `nanomsg_max` are nanomsg's,
 *        the others are lines of our own; so are those of heartbeats, which go to every node.
 *   LK2  sessions[0] is the newest one and seals; both open. All are of the incarnation that was
 *        met last.
 *   LK3  bytes of a frame are used only after it has opened.
 *   LK4  ready_fd has the door's connections, and those PUSH sockets that something waits for.
 *   LK5  `attended` has each peer for which there is something to do, or will be after a time: a
 *        turn costs nothing for the others, and there may be a thousand. */
#include "replication/transport/link.h"

#include "replication/transport/link_door.h"
#include "replication/transport/link_private.h"
#include "replication/transport/peer_protocol.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/metrics.h"

#include <assert.h>
#include <glib.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <poll.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <unistd.h>

static const struct lane_def lanes[LANES] = {
	[LANE_HEARTBEAT] = { "heartbeat", HEARTBEAT_FRAME_MAX_BYTES, HEARTBEAT_FRAME_MAX_BYTES, 0,
			     0 },
	[LANE_CONTROL] = { "control", TRANSPORT_CONTROL_FRAME_MAX_BYTES,
			   TRANSPORT_CONTROL_FRAME_MAX_BYTES, LINK_CONTROL_SOCKETS_MAX,
			   LINK_CONTROL_SEND_BYTES },
	[LANE_BULK] = { "bulk", TRANSPORT_BULK_FRAME_MAX_BYTES, TRANSPORT_CONTROL_FRAME_MAX_BYTES,
			LINK_BULK_SOCKETS_MAX, LINK_BULK_SEND_BYTES },
};
static_assert(TRANSPORT_BULK_FRAME_MAX_BYTES <= TRANSPORT_CONTROL_FRAME_MAX_BYTES,
	      "each of the two lanes can carry the messages of the other");
static_assert(LANES <= 1 << SEAL_LANE_BITS && TRANSPORT_CHANNELS_MAX << SEAL_LANE_BITS <= 0x80,
	      "lane and channel fit the lane byte");

const char *peer_lane_name(enum peer_lane lane)
{
	return lanes[lane].name;
}

size_t link_room(enum peer_lane lane)
{
	return lanes[lane].frame_bytes - SEAL_OVERHEAD_BYTES;
}

uint64_t link_now_ms(const struct link *l)
{
	return l->now_ms;
}

uint16_t link_port(const struct link *l)
{
	return l->port;
}

unsigned link_peer_count(const struct link *l)
{
	return g_hash_table_size(l->peers);
}

struct link_peer *link_peer_of(const struct link *l, node_id node)
{
	return g_hash_table_lookup(l->peers, GUINT_TO_POINTER(node.v));
}

void link_count_drop(struct link *l, enum peer_drop why, node_id peer, uint64_t count)
{
	peer_drops_count(&l->drops, why, peer, count, l->now_ms);
}

void link_count_probe(struct link *l, size_t bytes)
{
	counter_add(l->probe_bytes, bytes);
}

/* ---- which sockets are waited for ---- */

static int watch_fd(const struct link *l, int fd, uint32_t events)
{
	struct epoll_event e = { .events = events };

	return epoll_ctl(l->ready_fd, EPOLL_CTL_ADD, fd, &e) == 0 ? OK : ERR_IO;
}

static void unwatch_fd(const struct link *l, int fd)
{
	int rc = epoll_ctl(l->ready_fd, EPOLL_CTL_DEL, fd, NULL);

	assert(rc == 0);
	(void)rc;
}

static void watch_peer(const struct link *l, struct link_peer *p, bool watch)
{
	if (watch == p->watched)
		return;
	if (!watch)
		unwatch_fd(l, p->socket.ready_fd);
	p->watched = watch && watch_fd(l, p->socket.ready_fd, p->socket.ready_events) == OK;
}

/* ---- who connects to us ---- */

/* Peers may all be back at once, before they have proved who they are. */
static void guard_door(struct link *l)
{
	if (l->now_ms < l->guard_ms)
		return;
	l->guard_ms = l->now_ms + LINK_GUARD_MILLISECONDS;
	link_door_set_room(l->door, 2 * g_hash_table_size(l->peers) + LINK_SPARE_CONNECTIONS);
}

static void tell_of_crowd(struct link *l)
{
	unsigned n = link_door_sent_away(l->door);

	l->crowd += n;
	if (n == 0 || l->now_ms < l->crowd_told_ms + LINK_GUARD_MILLISECONDS)
		return;
	log_warn("too many unauthenticated connections to a cluster port; closing the oldest",
		 LOG_STR("lane", l->lane->name), LOG_U64("connections", l->crowd));
	counter_add(l->crowds, 1);
	l->crowd_told_ms = l->now_ms;
	l->crowd = 0;
}

/* ---- the sockets to peers ---- */

void link_drop_held(struct link *l, struct link_peer *p)
{
	if (p->held.bytes > 0)
		link_count_drop(l, DROP_LOST_PEER, p->node, 1);
	link_frame_free(&p->held);
	p->sealed = 0;
}

static void hang_up(struct link *l, struct link_peer *p)
{
	if (!link_socket_is_open(&p->socket))
		return;
	link_drop_held(l, p);
	watch_peer(l, p, false);
	link_progress_anew(&p->progress, false);
	l->by_nanomsg -= p->socket.s >= 0;
	link_socket_close(&p->socket);
	g_ptr_array_remove_fast(l->open, p);
}

/* The peer has a socket from now on. False: there is none to be had just now. */
static bool link_dial(struct link *l, struct link_peer *p)
{
	bool by_nanomsg = l->by_nanomsg < l->nanomsg_max;

	if (link_socket_is_open(&p->socket))
		return true;
	if (p->dialled_ms != 0 && l->now_ms - p->dialled_ms < LINK_DIAL_AGAIN_MILLISECONDS)
		return false;
	p->dialled_ms = l->now_ms;
	if (link_socket_connect(p->address, by_nanomsg, l->lane->send_bytes, &p->socket) != OK)
		return false;
	l->by_nanomsg += by_nanomsg;
	g_ptr_array_add(l->open, p);
	return true;
}

/* The other end has gone: what waits takes the next line. */
static void dial_anew(struct link *l, struct link_peer *p)
{
	struct link_frame held = p->held;
	uint64_t sealed = p->sealed;

	p->held = (struct link_frame){ 0 };
	hang_up(l, p);
	p->held = held;
	p->sealed = sealed;
	(void)link_dial(l, p);
}

static void redial(struct link *l, struct link_peer *p)
{
	hang_up(l, p);
	p->dialled_ms = 0;
	counter_add(l->redials, 1);
	(void)link_dial(l, p);
}

void link_redial(struct link *l, node_id node)
{
	struct link_peer *p = link_peer_of(l, node);

	if (p == NULL || !link_socket_is_open(&p->socket))
		return;
	redial(l, p);
	p->challenge_ms = l->now_ms; /* if there is one to send: now it may get somewhere */
}

/* ---- the map ---- */

void link_forget_sessions(struct link_peer *p)
{
	for (size_t i = 0; i < SESSIONS; i++)
		seal_session_free(&p->sessions[i]);
}

void link_expect_boot(struct link *l, node_id node, struct boot_id boot)
{
	struct link_peer *p = link_peer_of(l, node);

	if (p != NULL && p->sessions[0] != NULL &&
	    !boot_id_eq(seal_session_facts(p->sessions[0])->peer_boot, boot))
		link_forget_sessions(p);
}

static void peer_free(gpointer data)
{
	struct link_peer *p = data;

	assert(!link_socket_is_open(&p->socket));
	link_forget_sessions(p);
	link_frame_free(&p->held);
	g_free(p);
}

int link_set_peer(struct link *l, node_id node, const char *address)
{
	struct link_peer *p = link_peer_of(l, node);

	if (!link_address_is_good(address) || node.v == 0 || node.v == l->end.self.v)
		return ERR_BAD_INPUT;
	if (p == NULL) {
		p = g_new0(struct link_peer, 1);
		p->node = node;
		p->socket = LINK_NO_SOCKET;
		if (l->user.proof != NULL)
			p->proof = l->user.proof(l->user.data, node);
		g_hash_table_insert(l->peers, GUINT_TO_POINTER(node.v), p);
	} else if (strcmp(p->address, address) != 0) {
		hang_up(l, p);
		p->dialled_ms = 0;
	}
	(void)snprintf(p->address, sizeof(p->address), "%s", address);
	return OK;
}

void link_remove_peer(struct link *l, node_id node)
{
	struct link_peer *p = link_peer_of(l, node);

	if (p == NULL)
		return;
	hang_up(l, p);
	if (p->attended)
		g_ptr_array_remove_fast(l->attended, p);
	g_hash_table_remove(l->peers, GUINT_TO_POINTER(node.v));
}

void link_set_keys(struct link *l, const struct seal_keys *keys)
{
	l->end.keys = *keys;
}

/* ---- what there is to do ---- */

void link_attend(struct link *l, struct link_peer *p)
{
	if (p->attended)
		return;
	p->attended = true;
	g_ptr_array_add(l->attended, p);
}

void link_challenge_soon(struct link *l, struct link_peer *p)
{
	link_attend(l, p);
	if (p->challenging)
		return;
	p->challenging = true;
	if (p->challenge_ms < l->now_ms) {
		p->challenge_ms = l->now_ms;
		p->challenge_wait_ms = LINK_CHALLENGE_MIN_MILLISECONDS;
	}
}

bool link_want(struct link *l, node_id node)
{
	struct link_peer *p = link_peer_of(l, node);

	if (p == NULL)
		return false;
	p->wanted = true;
	link_attend(l, p);
	if (p->sessions[0] == NULL)
		link_challenge_soon(l, p);
	return true;
}

void link_had_all(struct link *l, node_id node)
{
	struct link_peer *p = link_peer_of(l, node);

	if (p != NULL)
		p->wanted = false;
}

void link_unwant(struct link *l, node_id node)
{
	struct link_peer *p = link_peer_of(l, node);

	if (p == NULL)
		return;
	p->wanted = false;
	p->challenging = false;
}

/* ---- what comes ---- */

/* Returns true if the frame's connection now belongs to another channel. */
static bool pass_on(struct link *l, struct span frame)
{
	unsigned channel = l->channel == 0 && l->channels > 1 ? frame_channel(frame) : 0;

	if (channel == 0 || channel >= l->channels)
		return false;
	struct door_caller *c = link_door_release(l->door, frame.bytes);

	if (c != NULL)
		l->user.pass_on(l->user.data, channel, c);
	return c != NULL;
}

void link_take(struct link *l)
{
	uint8_t *frame;
	size_t bytes;

	for (int i = 0; (i < LINK_FRAMES_PER_TURN || link_door_has_more(l->door)) &&
			link_door_take(l->door, &frame, &bytes);
	     i++) {
		if (pass_on(l, span_of(frame, bytes)))
			continue;
		if (l->lane == &lanes[LANE_CONTROL])
			link_door_save_acks(l->door);
		counter_add(l->frames_taken, 1);
		counter_add(l->bytes_taken, bytes);
		link_take_frame(l, frame, bytes);
	}
	tell_of_crowd(l);
}

void link_adopt(struct link *l, struct door_caller *c)
{
	link_door_adopt(l->door, c);
	link_take(l);
}

/* ---- the turn ---- */

/* N3: the connection is not writable, or challenges go unanswered, for too long. A busy one
 * may be unwritable while its buffer drains, and a new connection would lose that buffer. */
static bool is_stuck(const struct link *l, const struct link_peer *p)
{
	bool blocked = !l->is_patient && l->now_ms - p->waiting_ms >= LINK_REDIAL_MILLISECONDS &&
		       !link_proof_is_moving(p->proof, l->now_ms);
	bool unanswered = link_challenge_is_due(l, p) &&
			  p->challenge_wait_ms >= LINK_CHALLENGE_MAX_MILLISECONDS;

	return link_socket_is_open(&p->socket) && (blocked || unanswered) &&
	       l->now_ms - p->dialled_ms >= LINK_REDIAL_MILLISECONDS;
}

/* Send what waits for the peer, with a new socket if there is none or it gets nowhere. */
static void serve(struct link *l, struct link_peer *p)
{
	if (p->waiting_ms == 0)
		p->waiting_ms = l->now_ms;
	if (is_stuck(l, p))
		redial(l, p);
	else
		(void)link_dial(l, p);
	if (link_socket_is_open(&p->socket))
		link_send_frames(l, p);
	if (link_socket_is_broken(&p->socket))
		dial_anew(l, p);
}

/* link_proof.h: what was sent does not arrive. Returns when to look again. */
static uint64_t look_at_progress(struct link *l, struct link_peer *p)
{
	if (p->proof == NULL)
		return UINT64_MAX;
	if (!link_progress_is_fine(&p->progress, p->proof)) {
		/* After a restart, one new connection is normal and suffices. */
		log_at(p->progress.vain > 0 ? LOG_LEVEL_WARN : LOG_LEVEL_INFO,
		       "messages to a peer do not arrive; reconnecting",
		       LOG_STR("lane", l->lane->name), LOG_U64("peer", p->node.v), LOG_END);
		link_progress_anew(&p->progress, true);
		redial(l, p);
	}
	return link_progress_due_ms(&p->progress, l->now_ms);
}

/* Now and then: a turn may send to anybody. */
static void look_at_all(struct link *l)
{
	GHashTableIter i;
	gpointer value;

	if (l->now_ms < l->look_ms)
		return;
	l->look_ms = UINT64_MAX;
	g_hash_table_iter_init(&i, l->peers);
	while (g_hash_table_iter_next(&i, NULL, &value)) {
		uint64_t due_ms = look_at_progress(l, value);

		l->look_ms = due_ms < l->look_ms ? due_ms : l->look_ms;
	}
}

/* Returns when there is something to do for it again, if nothing happens before; 0: never (LK5). */
static uint64_t attend_to(struct link *l, struct link_peer *p)
{
	if (link_wants_out(l, p))
		serve(l, p);
	bool waits = link_wants_out(l, p), open = link_socket_is_open(&p->socket);

	if (!waits)
		p->waiting_ms = 0;
	watch_peer(l, p, waits && open);
	if (waits)
		return l->now_ms + (open ? LINK_REDIAL_MILLISECONDS : LINK_DIAL_AGAIN_MILLISECONDS);
	return p->challenging ? p->challenge_ms : 0;
}

int64_t link_prepare(struct link *l, int64_t timeout_ms)
{
	guard_door(l);
	look_at_all(l);
	uint64_t next = l->look_ms < l->guard_ms ? l->look_ms : l->guard_ms;

	for (guint i = 0; i < l->attended->len;) {
		struct link_peer *p = g_ptr_array_index(l->attended, i);
		uint64_t again_ms = attend_to(l, p);

		p->attended = again_ms != 0;
		if (p->attended)
			i++;
		else
			g_ptr_array_remove_index_fast(l->attended, i);
		next = p->attended && again_ms < next ? again_ms : next;
	}
	int64_t wait = next > l->now_ms ? (int64_t)(next - l->now_ms) : 0;
	return timeout_ms < 0 || wait < timeout_ms ? wait : timeout_ms;
}

int link_ready_fd(const struct link *l)
{
	return l->ready_fd;
}

void link_woke(struct link *l)
{
	l->now_ms = clock_boot_ms();
}

bool link_turn(struct link *l, int wake_fd, int64_t timeout_ms)
{
	struct pollfd fds[] = { { .fd = l->ready_fd, .events = POLLIN },
				{ .fd = wake_fd, .events = POLLIN } };

	link_woke(l);
	int ready = poll(fds, 2, (int)link_prepare(l, timeout_ms));
	link_woke(l);
	if (ready > 0 && fds[0].revents != 0)
		link_take(l);
	return ready > 0 && fds[1].revents != 0;
}

bool link_is_idle(const struct link *l)
{
	for (guint i = 0; i < l->open->len; i++) {
		struct link_peer *p = g_ptr_array_index(l->open, i);
		bool sends = p->sessions[0] != NULL && !link_socket_is_ready(&p->socket);
		if (link_has_frames(p) || sends)
			return false;
	}
	return true;
}

/* ---- life ---- */

static void link_init_metrics(struct link *l, struct metrics *m)
{
	struct buf labels = { 0 };

	metrics_label(&labels, "lane", span_str(l->lane->name));
	buf_putc(&labels, '\0');
	l->frames_sent = metrics_counter(m, "tidemark_peer_frames_sent_total", labels.at,
					 "Frames sent to other nodes, by `lane`.");
	l->frames_taken = metrics_counter(
		m, "tidemark_peer_frames_received_total", labels.at,
		"Frames received from other nodes, including unauthenticated frames, by `lane`.");
	l->bytes_sent = metrics_counter(m, "tidemark_peer_sent_bytes_total", labels.at,
					"Bytes of frames sent to other nodes, by `lane`.");
	l->probe_bytes =
		metrics_counter(m, "tidemark_peer_probe_bytes_total", labels.at,
				"Padding of the probes that test the links to other nodes, "
				"by `lane`. It is part of the bytes sent.");
	l->bytes_taken = metrics_counter(m, "tidemark_peer_received_bytes_total", labels.at,
					 "Bytes of frames received from other nodes, by `lane`.");
	l->handshakes =
		metrics_counter(m, "tidemark_peer_sessions_total", labels.at,
				"Encrypted sessions established with other nodes, by `lane`.");
	l->redials = metrics_counter(m, "tidemark_peer_redials_total", labels.at,
				     "Reconnections to other nodes, by `lane`.");
	l->crowds = metrics_counter(m, "tidemark_peer_rebinds_total", labels.at,
				    "Times that the cluster port of a `lane` had too many "
				    "unauthenticated connections.");
	peer_drops_init(&l->drops, m, l->lane->name);
	buf_free(&labels);
}

static void link_init_end(struct link *l, const struct link_options *o)
{
	l->end = (struct seal_end){
		.cluster = seal_cluster(o->cluster),
		.self = o->self,
		.boot = o->boot,
		.lane = (uint8_t)(o->lane | o->channel << SEAL_LANE_BITS),
		.version = o->version == 0 ? peer_frames() : o->version,
		.keys = o->keys,
	};
}

int link_open(const struct link_options *o, struct link **ret)
{
	uint16_t port = o->bind_port;
	uint8_t probe;

	assert(o->self.v != 0 && o->keys.count > 0);
	if (RAND_bytes(&probe, sizeof(probe)) != 1)
		return ERR_IO;
	if (strlen(o->bind_host) > PEER_ADDRESS_MAX_BYTES - 10)
		return ERR_BAD_INPUT;
	size_t frame_max =
		o->frame_max_bytes == 0 ? lanes[o->lane].frame_max_bytes : o->frame_max_bytes;
	struct link_door *door;
	int rc = link_door_open(o->channel == 0 ? o->bind_host : NULL, &port, frame_max, &door);
	if (rc != OK)
		return rc;
	struct link *l = mem_zalloc(1, sizeof(*l));
	l->user = o->user;
	l->lane = &lanes[o->lane];
	l->channel = o->channel;
	l->is_patient = o->is_patient;
	l->channels = MAX(o->channels, 1);
	assert(l->channel < l->channels && l->channels <= TRANSPORT_CHANNELS_MAX);
	l->nanomsg_max = o->by_lines ? 0 : l->lane->nanomsg_max / l->channels;
	l->frame_max_bytes = frame_max;
	assert(l->frame_max_bytes <= l->lane->frame_max_bytes);
	l->door = door;
	l->port = port;
	l->now_ms = clock_boot_ms();
	l->peers = g_hash_table_new_full(NULL, NULL, NULL, peer_free);
	l->open = g_ptr_array_new();
	l->attended = g_ptr_array_new();
	l->ready_fd = link_door_ready_fd(door);
	link_init_end(l, o);
	link_init_metrics(l, o->metrics);
	*ret = l;
	return OK;
}

void link_close(struct link **ll)
{
	struct link *l = *ll;

	if (l == NULL)
		return;
	while (l->open->len > 0)
		hang_up(l, g_ptr_array_index(l->open, 0));
	link_door_close(&l->door);
	g_hash_table_destroy(l->peers);
	g_ptr_array_free(l->open, TRUE);
	g_ptr_array_free(l->attended, TRUE);
	buf_free(&l->frame.bytes);
	OPENSSL_cleanse(&l->end.keys, sizeof(l->end.keys));
	free(l);
	*ll = NULL;
}
