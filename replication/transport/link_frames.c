/* link_frames.c: the frames of a link: those that come are opened, those that go are filled and
 * sealed, and between them peers find out who they are (handshake.h). */
#include "replication/transport/link_door.h"
#include "replication/transport/link_private.h"
#include "storage/base/err.h"
#include "storage/base/metrics.h"

#include <assert.h>
#include <openssl/rand.h>
#include <stdlib.h>

enum {
	BURST_FRAMES = 8,              /* to one peer before the others have their turn */
	LINK_ALIVE_MILLISECONDS = 200, /* a session that opened a frame since then works */
};

static void draw_random(void *ret, int bytes)
{
	if (RAND_bytes(ret, bytes) != 1)
		abort(); /* link_open() has seen it work */
}

/* ---- the handshake ---- */

static void install_session(struct link *l, struct link_peer *p, const struct handshake_step *step)
{
	if (step->incarnation) {
		link_forget_sessions(p);
		link_drop_held(l, p);
		link_progress_anew(&p->progress, false);
	}
	seal_session_free(&p->sessions[SESSIONS - 1]);
	for (size_t i = SESSIONS - 1; i > 0; i--)
		p->sessions[i] = p->sessions[i - 1];
	p->sessions[0] = seal_session_new(&step->facts);
	p->challenging = false;
	counter_add(l->handshakes, 1);
	if (step->incarnation && l->user.met != NULL)
		l->user.met(l->user.data, &step->facts);
}

static enum peer_drop take_hello(struct link *l, struct link_peer *p, const struct frame_header *h,
				 uint8_t *frame, size_t bytes)
{
	struct handshake_now now = { .ms = l->now_ms };
	struct handshake_step step;
	struct hello hello;
	struct span plain;
	enum peer_drop drop = seal_open_hello(&l->end, h, frame, bytes, &plain);

	if (drop != DROP_NONE)
		return drop;
	if (!hello_get(plain, &hello))
		return DROP_MALFORMED;
	hello.kind = h->kind;
	hello.version = h->version;
	draw_random(now.random, sizeof(now.random));
	handshake_take(&p->handshake, &l->end, p->node, &hello, &now, &step);
	/* N9: if only the peer's port is blocked, its challenges are all that can arrive. Reporting
	 * them shows that this node's port is open. */
	if (h->kind == FRAME_CHALLENGE && p->proof != NULL &&
	    l->now_ms - p->opened_ms >= LINK_PROOF_MILLISECONDS) {
		link_proof_opened(p->proof, link_mark(h->session, h->counter));
		atomic_fetch_add_explicit(&p->proof->large, 1, memory_order_relaxed);
	}
	if (step.session)
		install_session(l, p, &step);
	if (step.reply) {
		p->reply[step.hello.kind] = true;
		p->replies[step.hello.kind] = step.hello;
		link_attend(l, p);
	}
	return step.drop;
}

/* ---- what comes ---- */

static enum peer_drop take_data(struct link *l, struct link_peer *p, const struct frame_header *h,
				uint8_t *frame, size_t bytes)
{
	struct span plain;

	for (size_t i = 0; i < SESSIONS && p->sessions[i] != NULL; i++) {
		if (!seal_session_is_named(p->sessions[i], h))
			continue;
		enum peer_drop drop = seal_open(&l->end, p->sessions[i], h, frame, bytes, &plain);
		if (drop == DROP_NONE) {
			p->opened_ms = l->now_ms;
			if (p->proof != NULL)
				link_proof_opened(p->proof, link_mark(h->session, h->counter));
			if (p->proof != NULL && bytes >= LINK_LARGE_FRAME_BYTES)
				atomic_fetch_add_explicit(&p->proof->large, 1,
							  memory_order_relaxed);
			l->user.take(l->user.data, seal_session_facts(p->sessions[i]), plain);
		}
		return drop;
	}
	/* One of us has restarted, and one does not know yet; or somebody forged it: that shall
	 * not replace a session that works. */
	if (l->now_ms - p->opened_ms >= LINK_ALIVE_MILLISECONDS)
		link_challenge_soon(l, p);
	return DROP_OLD_SESSION;
}

void link_take_frame(struct link *l, uint8_t *frame, size_t bytes)
{
	struct frame_header h;
	enum peer_drop drop = frame_header_get(&l->end, span_of(frame, bytes), &h);
	struct link_peer *p = drop == DROP_NONE ? link_peer_of(l, h.from) : NULL;

	if (drop == DROP_NONE && p == NULL)
		drop = DROP_UNKNOWN_NODE;
	if (drop == DROP_NONE)
		drop = h.kind == FRAME_DATA ? take_data(l, p, &h, frame, bytes)
					    : take_hello(l, p, &h, frame, bytes);
	if (drop != DROP_NONE)
		link_count_drop(l, drop, h.from, 1);
	else if (h.kind != FRAME_CHALLENGE) /* which may be a replay */
		link_door_trust(l->door, h.from);
}

/* ---- what goes ---- */

bool link_challenge_is_due(const struct link *l, const struct link_peer *p)
{
	return p->challenging && p->challenge_ms <= l->now_ms;
}

static bool has_reply(const struct link_peer *p)
{
	return p->reply[FRAME_ANSWER] || p->reply[FRAME_CONFIRM];
}

static bool has_data(const struct link_peer *p)
{
	return p->held.bytes > 0 || link_socket_is_sending(&p->socket) ||
	       (p->wanted && p->sessions[0] != NULL);
}

bool link_has_frames(const struct link_peer *p)
{
	return has_reply(p) || has_data(p);
}

bool link_wants_out(const struct link *l, const struct link_peer *p)
{
	return has_reply(p) || link_challenge_is_due(l, p) || has_data(p);
}

static bool put_hello(struct link *l, struct link_peer *p, const struct hello *hello)
{
	uint8_t plain[HELLO_BYTES], salt[SEAL_NONCE_BYTES];

	hello_put(plain, hello);
	draw_random(salt, sizeof(salt));
	if (seal_hello(&l->end, p->node, hello->kind, salt, span_of(plain, sizeof(plain)),
		       &l->frame.bytes) != OK)
		return false;
	p->held = link_frame_new(l->frame.bytes.bytes);
	memcpy(p->held.at, l->frame.bytes.at, p->held.bytes);
	return true;
}

static bool put_challenge(struct link *l, struct link_peer *p)
{
	struct handshake_now now = { .ms = l->now_ms };

	if (p->challenge_wait_ms == LINK_CHALLENGE_MAX_MILLISECONDS && !p->wanted)
		p->challenging = false; /* the last one: nobody here needs the peer */
	draw_random(now.random, sizeof(now.random));
	struct hello hello = handshake_challenge(&p->handshake, &l->end, &now);
	p->challenge_ms = l->now_ms + p->challenge_wait_ms;
	p->challenge_wait_ms *= 2;
	if (p->challenge_wait_ms > LINK_CHALLENGE_MAX_MILLISECONDS)
		p->challenge_wait_ms = LINK_CHALLENGE_MAX_MILLISECONDS;
	return put_hello(l, p, &hello);
}

static bool put_reply(struct link *l, struct link_peer *p, enum frame_kind kind)
{
	p->reply[kind] = false;
	return put_hello(l, p, &p->replies[kind]);
}

static bool put_data(struct link *l, struct link_peer *p)
{
	if (!l->user.fill(l->user.data, p->node, l->frame_max_bytes - SEAL_OVERHEAD_BYTES,
			  &l->frame)) {
		p->wanted = false;
		return false;
	}
	struct frame_contents c = { l->frame.is_compact, buf_span(&l->frame.bytes), l->frame.tail };

	assert(seal_frame_bytes(&c) <= l->frame_max_bytes);
	p->held = link_frame_new(seal_frame_bytes(&c));
	int rc = seal_frame(&l->end, p->sessions[0], &c, p->held.at);

	if (c.tail.bytes > 0)
		l->user.sealed(l->user.data);
	if (rc != OK) {
		link_frame_free(&p->held);
		return false;
	}
	p->sealed =
		link_mark(seal_session_name(p->sessions[0]), seal_session_counter(p->sessions[0]));
	return true;
}

static bool put_handshake(struct link *l, struct link_peer *p)
{
	if (p->reply[FRAME_CONFIRM])
		return put_reply(l, p, FRAME_CONFIRM);
	if (p->reply[FRAME_ANSWER])
		return put_reply(l, p, FRAME_ANSWER);
	return put_challenge(l, p);
}

/* Makes the next frame for the peer in `held`; a confirmation goes before the data it is needed
 * for. What belongs to a handshake is said when it can be heard, not before. */
static bool put_frame(struct link *l, struct link_peer *p)
{
	assert(p->held.at == NULL);
	l->frame = (struct link_filling){ .bytes = l->frame.bytes };
	buf_reset(&l->frame.bytes);
	if (has_reply(p) || link_challenge_is_due(l, p))
		return link_socket_is_ready(&p->socket) && put_handshake(l, p);
	return put_data(l, p);
}

/* Returns false if the socket does not take the frame now. */
static bool send_held(struct link *l, struct link_peer *p)
{
	size_t bytes = p->held.bytes;

	if (!link_socket_send(&p->socket, &p->held))
		return false;
	p->waiting_ms = 0;
	if (p->proof != NULL && p->sealed != 0) {
		link_progress_sent(&p->progress, p->sealed, bytes, l->now_ms);
		uint64_t due_ms = link_progress_due_ms(&p->progress, l->now_ms);
		l->look_ms = due_ms < l->look_ms ? due_ms : l->look_ms;
	}
	p->sealed = 0;
	counter_add(l->frames_sent, 1);
	counter_add(l->bytes_sent, bytes);
	return true;
}

void link_send_frames(struct link *l, struct link_peer *p)
{
	link_socket_flush(&p->socket);
	if (p->held.bytes > 0 && !send_held(l, p))
		return;
	for (int i = 0; i < BURST_FRAMES && link_wants_out(l, p) && put_frame(l, p); i++)
		if (!send_held(l, p))
			return;
}
