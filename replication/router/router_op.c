/* router_op.c: the way of ops. One that goes in frames is repeated with the same number until it is
 * answered, and sent again when another leads. After its deadline it is withdrawn: the answer to
 * that is what became of it (O4). A large op first waits for its admission (N11). */
#include "replication/partition/forwarding.h"
#include "replication/partition/op_header.h"
#include "replication/partition/owner.h"
#include "replication/router/admission.h"
#include "replication/router/router_private.h"
#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/loop.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum {
	WITHDRAW_MILLISECONDS = 10 * 1000, /* after the deadline; then nobody knows (O2) */
	SMALL_OP_MAX_BYTES = 4 * 1024,
};

static void retry_at(struct router *r, struct op_call *c, uint64_t at_ms)
{
	c->next_try_ms = at_ms;
	r->ops_due_ms = MIN(r->ops_due_ms, at_ms);
}

/* ---- the end of an op ---- */

static void link_op(struct router *r, struct op_call *c)
{
	if (c->router != r) /* the ids of headers belong to one loop */
		memset(&c->header, 0, sizeof(c->header));
	c->router = r;
	c->outstanding = true;
	atomic_fetch_add_explicit(&r->outstanding, 1, memory_order_relaxed);
	c->late = false;
	c->next_frame = NULL;
	c->request = 0;
	c->ticket = NULL;
	c->tried = 0;
	c->refused = false;
	c->attempts = 0;
	c->next_try_ms = 0; /* The caller's previous op may have been refused. */
	c->withdrawing = false;
	c->prev = NULL;
	c->next = r->ops;
	if (r->ops != NULL)
		r->ops->prev = c;
	r->ops = c;
}

static void forget_request(struct router *r, struct op_call *c)
{
	if (c->request != 0)
		g_hash_table_remove(r->ops_by_request, &c->request);
	c->request = 0;
}

static void note_result(struct router *r, const struct op_call *c, Tm__Outcome outcome)
{
	partition_id p = { (uint16_t)c->op.partition };

	if (outcome == TM__OUTCOME__DONE && c->ticket != NULL)
		admission_committed(c->ticket, router_heartbeat_delay_ms(r, p),
				    loop_now_ms(r->loop));
	if (outcome == TM__OUTCOME__DONE)
		router_note_op_done(r, p);
	else if (c->attempts > 0 && !c->late && loop_now_ms(r->loop) >= c->deadline_ms)
		router_note_op_timeout(r, p);
}

static void op_done(struct op_call *c, const Tm__OpResult *result)
{
	struct router *r = c->router;

	assert(c->outstanding); /* O1 */
	note_result(r, c, result->outcome);
	if (c->ticket != NULL)
		admission_leave(&c->ticket, loop_now_ms(r->loop));
	forget_request(r, c);
	if (c->prev != NULL)
		c->prev->next = c->next;
	else
		r->ops = c->next;
	if (c->next != NULL)
		c->next->prev = c->prev;
	c->outstanding = false;
	if (c->done != NULL)
		c->done(c, result);
	else
		r->sink->op_done(r->front, c, result);
	atomic_fetch_sub(&r->outstanding, 1); /* when whoever asked knows it */
}

static void refuse_op_later(struct router *r, struct op_call *c)
{
	c->next_try_ms = UINT64_MAX; /* is_ending() */
	c->job.next = r->refused_ops == NULL ? NULL : &r->refused_ops->job;
	r->refused_ops = c;
	loop_mark(r->loop, LOOP_ANSWER);
}

static bool is_ending(const struct op_call *c)
{
	return c->next_try_ms == UINT64_MAX;
}

void router_answer_refused_ops(struct router *r)
{
	Tm__OpResult result = TM__OP_RESULT__INIT;

	result.outcome = TM__OUTCOME__UNAVAILABLE;
	while (r->refused_ops != NULL) {
		struct op_call *c = r->refused_ops;
		struct op_job *next = c->job.next;

		r->refused_ops =
			next == NULL
				? NULL
				: (struct op_call *)((char *)next - offsetof(struct op_call, job));
		op_done(c, &result);
	}
}

/* ---- ops in frames ---- */

/* O10. Returns the id of the op's header, or 0 unless the caller's previous op had the same header
 * a short time ago. */
static uint64_t identify_header(struct router *r, struct op_call *c)
{
	Tm__Op header = TM__OP__INIT;
	uint8_t room[ENCODE_ROOM_BYTES];
	struct span bytes;
	uint64_t now_ms = loop_now_ms(r->loop);

	op_header_copy(&header, &c->op);
	if (c->op.client.len == 0 || !encode_into(&header.base, room, &bytes))
		return 0;
	uint64_t hash = XXH3_64bits_withSeed(bytes.at, bytes.bytes, r->header_seed);

	if (hash != c->header.hash || now_ms > c->header.used_ms + OP_HEADER_USE_MILLISECONDS)
		memset(&c->header, 0, sizeof(c->header));
	else if (c->header.id == 0)
		c->header.id = ++r->last_header;
	c->header.hash = hash;
	c->header.used_ms = now_ms;
	return c->header.id;
}

/* W9. Returns nothing if the read does not fit `room`. */
static ProtobufCBinaryData encode_next_read(const struct op_call *c, bool fan_out,
					    uint8_t room[static ENCODE_ROOM_BYTES])
{
	Tm__Read read = *c->next_read;
	Tm__Known known = *read.known;
	struct span bytes;

	known.use_feed = fan_out;
	read.known = &known;
	if (fan_out && read.account == c->op.account && read.asker == c->op.asker) {
		read.account = NULL;
		read.asker = NULL;
	}
	if (!encode_into(&read.base, room, &bytes))
		return (ProtobufCBinaryData){ 0 };
	return (ProtobufCBinaryData){ bytes.bytes, (uint8_t *)(uintptr_t)bytes.at };
}

static struct peer_frame *frame_of(struct router *r, struct op_call *c, const Tm__Op *op)
{
	static const Tm__Op no_header = TM__OP__INIT;
	struct peer_address to =
		router_target(r, (partition_id){ (uint16_t)op->partition }, c->asked);
	uint8_t room[ENCODE_ROOM_BYTES];
	Tm__Op sent = *op;
	bool fan_out = router_knows(r, FEATURE_FAN_OUT);
	uint64_t header = fan_out && !c->withdrawing ? identify_header(r, c) : 0;
	bool omit = header != 0 && c->attempts == 0 && c->header.kept_by.v == c->asked.v;

	if (omit)
		op_header_copy(&sent, &no_header);
	if (c->next_read != NULL && !c->withdrawing)
		sent.next_read = encode_next_read(c, fan_out, room);
	struct peer_frame *f = peer_frame_new(r->node, PEER_OP, r->index, to, &sent.base);

	f->number = header;
	f->modseq = omit;
	c->header.kept_by = (node_id){ 0 }; /* until the result confirms it */
	return f;
}

/* Returns NULL for what never waits: a chunk, or an op that stays on this node. */
static struct forwarding *forwarding_of(const struct router *r, const struct op_call *c,
					struct peer_address leader)
{
	return leader.node.v == 0 || c->op.client.len == 0 ? NULL
							   : r->node->owners[r->index]->forwarding;
}

/* N11: the copy of a large op would lengthen the queue in which the original may be waiting. If the
 * leader is silent or changes, there is no such queue. */
static void delay_repeat(struct router *r, struct op_call *c, uint64_t now_ms)
{
	partition_id p = { (uint16_t)c->op.partition };
	uint64_t at_ms = now_ms + router_repeat_ms(r) * (c->attempts == 0 ? 2 : 4);

	if (!router_misses_member(r, p))
		c->next_try_ms = MAX(c->next_try_ms, MIN(at_ms, c->deadline_ms));
}

/* To who leads, if anybody is known. False: there is no room for it. */
static bool send_frame_of(struct router *r, struct op_call *c, const Tm__Op *op)
{
	partition_id p = { (uint16_t)c->op.partition };
	node_id refused = { c->refused ? c->asked.v : 0 };
	node_id leader = router_whom(r, p, refused, c->tried);
	uint64_t now_ms = loop_now_ms(r->loop);

	c->tried = map_version(r->map, p);
	c->asked = leader;
	c->refused = leader.v == 0;
	retry_at(r, c, now_ms + (c->refused ? ROUTER_REFUSED_MILLISECONDS : router_repeat_ms(r)));
	if (leader.v == 0)
		return true;
	struct peer_frame *f = frame_of(r, c, op);

	if (f->bytes > SMALL_OP_MAX_BYTES)
		delay_repeat(r, c, now_ms);
	f->partition = p;
	f->request = c->request;
	f->is_body =
		op->what_case == TM__OP__WHAT_PUT_CHUNK && node_knows(r->node, FEATURE_BODY_LANE);
	struct forwarding *forwarding = forwarding_of(r, c, f->peer);

	if (forwarding != NULL ? forwarding_send(forwarding, f) : peer_frame_send(f)) {
		if (c->attempts < UINT16_MAX)
			c->attempts++;
		return true;
	}
	peer_frame_free(f);
	return false;
}

/* A number of its own tells which of several answers this one is about. */
static void new_request(struct router *r, struct op_call *c)
{
	forget_request(r, c);
	c->request = ++r->last_request;
	g_hash_table_insert(r->ops_by_request, &c->request, c);
}

static void send_withdraw(struct router *r, struct op_call *c)
{
	Tm__Op op = TM__OP__INIT;
	Tm__Withdraw what = TM__WITHDRAW__INIT;

	op.client = c->op.client;
	op.number = c->op.number;
	op.partition = c->op.partition;
	op.account = c->op.account;
	op.what_case = TM__OP__WHAT_WITHDRAW;
	op.withdraw = &what;
	what.number = c->op.number;
	what.lasting = op_is_lasting(&c->op);
	(void)send_frame_of(r, c, &op);
}

/* What was never sent, or is a chunk, which is nothing by itself and has no client id, needs no
 * withdrawal. */
static void withdraw(struct router *r, struct op_call *c)
{
	Tm__OpResult result = TM__OP_RESULT__INIT;

	if (c->op.client.len == 0 || c->attempts == 0) {
		result.outcome = TM__OUTCOME__UNAVAILABLE;
		op_done(c, &result);
		return;
	}
	c->withdrawing = true;
	new_request(r, c);
	send_withdraw(r, c);
}

/* Who was asked does not lead it: what became of the op is not known, and it is sent to who does,
 * at once if that is news, or after a while. */
static void ask_elsewhere(struct router *r, struct op_call *c, const Tm__OpResult *result)
{
	partition_id p = { (uint16_t)c->op.partition };

	(void)router_hear(r, p, result->leader_version, (node_id){ result->leader });
	if (c->request == 0)
		new_request(r, c);
	c->refused = true;
	retry_at(r, c, router_try_again_ms(r, p, c->tried));
}

static void local_op_reply(struct op_job *j, const Tm__OpResult *result)
{
	struct op_call *c = (struct op_call *)((char *)j - offsetof(struct op_call, job));
	struct router *r = c->router;
	Tm__OpResult late = TM__OP_RESULT__INIT;

	late.outcome = TM__OUTCOME__UNKNOWN_FATE;
	if (result == NULL || result->outcome != TM__OUTCOME__NOT_LEADER) {
		op_done(c, result != NULL ? result : &late);
	} else if (r->abandoned) {
		op_done(c, &late);
	} else {
		ask_elsewhere(r, c, result);
	}
}

static void start_op(struct router *r, struct op_call *c)
{
	partition_id p = { (uint16_t)c->op.partition };
	struct partition *mine = router_here(r, p);

	if (mine == NULL) {
		new_request(r, c);
		if (!send_frame_of(r, c, &c->op))
			refuse_op_later(r, c);
		return;
	}
	c->job.op = &c->op;
	c->job.reply = local_op_reply;
	c->job.expires_ms = c->deadline_ms;
	c->tried = map_version(r->map, p);
	c->asked = router_leader(r, p);
	if (partition_offer_op(mine, &c->job) == OK)
		c->attempts = 1;
	else
		refuse_op_later(r, c);
}

/* Returns the bytes of mail that the op carries. */
static size_t mail_bytes_of(const Tm__Op *op)
{
	size_t bytes = 0;

	if (op->what_case == TM__OP__WHAT_PUT_CHUNK)
		return op->put_chunk->bytes.len;
	for (size_t i = 0; op->what_case == TM__OP__WHAT_APPEND && i < op->append->n_messages; i++)
		bytes += op->append->messages[i]->body.len;
	return bytes;
}

static void start_admitted_op(void *call, bool needs_sync)
{
	struct op_call *c = call;

	/* The replicas must not wait for a next chunk that waits for their answer. */
	if (needs_sync && c->op.what_case == TM__OP__WHAT_PUT_CHUNK)
		c->op.put_chunk->more = false;
	start_op(c->router, c);
}

static void admit_op(struct router *r, struct op_call *c, size_t bytes)
{
	partition_id p = { (uint16_t)c->op.partition };
	const struct admission_request request = {
		.leader = router_leader(r, p),
		.partition = p,
		.account = c->op.account,
		.bytes = bytes,
		.home = loop_inbox(r->loop),
		.admitted = start_admitted_op,
		.data = c,
	};

	c->next_try_ms = loop_now_ms(r->loop);
	admission_enter(r->node->admission, &request, loop_now_ms(r->loop), &c->ticket);
}

void router_op(struct router *r, struct op_call *c)
{
	partition_id p = router_partition(r, c->op.account);
	size_t bytes = r->node->admission == NULL || r->abandoned ? 0 : mail_bytes_of(&c->op);

	loop_assert_mine(r->loop);
	assert(!c->outstanding);
	c->op.partition = p.v;
	c->deadline_ms = router_op_deadline_ms(
		r, p, c->command_ms != 0 ? c->command_ms : loop_now_ms(r->loop));
	link_op(r, c);
	if (c->deadline_ms == 0)
		refuse_op_later(r, c);
	/* Even a small chunk must not overtake the earlier ones of its upload. */
	else if (bytes > (c->op.what_case == TM__OP__WHAT_PUT_CHUNK ? 0 : SMALL_OP_MAX_BYTES))
		admit_op(r, c, bytes);
	else
		start_op(r, c);
}

/* O2: that one attempt was refused says nothing of an earlier one. */
static bool is_final(const struct op_call *c, const Tm__OpResult *result)
{
	return result->outcome != TM__OUTCOME__UNAVAILABLE || (c->attempts == 1 && !c->withdrawing);
}

/* Returns the complete answer to c->next_read, or NULL if the caller has to send that read. */
static const Tm__ReadFrame *take_next_frame(struct router *r, const struct op_call *c,
					    struct peer_address leader, ProtobufCBinaryData bytes)
{
	struct feed_source source = { leader, loop_now_ms(r->loop) };
	Tm__ReadFrame *frame = decode_arena(&tm__read_frame__descriptor, &r->arena,
					    span_of(bytes.data, bytes.len));

	if (frame == NULL || frame->changes == NULL ||
	    !feed_cache_complete(r->feeds, source, c->next_read->known, frame->changes, &r->arena))
		return NULL;
	return frame;
}

static void take_result(struct router *r, struct op_call *c, struct peer_address leader,
			const Tm__OpResult *result)
{
	if (result->outcome == TM__OUTCOME__DONE && c->next_read != NULL &&
	    result->next_frame.len > 0)
		c->next_frame = take_next_frame(r, c, leader, result->next_frame);
	if (result->outcome == TM__OUTCOME__NOT_LEADER)
		ask_elsewhere(r, c, result);
	else if (is_final(c, result))
		op_done(c, result);
}

void router_take_op_result(struct router *r, const struct peer_frame *f)
{
	struct op_call *c = g_hash_table_lookup(r->ops_by_request, &f->request);
	Tm__OpResult unreadable = TM__OP_RESULT__INIT;

	if (c == NULL)
		return;                       /* the first answer counts */
	if (f->number == OP_HEADER_MISSING) { /* never the answer to a withdrawal */
		retry_at(r, c, 0);
		router_look(r);
		return;
	}
	if (f->number == OP_HEADER_KEPT)
		c->header.kept_by = c->asked;
	struct forwarding *forwarding = forwarding_of(r, c, f->peer);

	if (forwarding != NULL)
		forwarding_answered(forwarding);
	unreadable.outcome = TM__OUTCOME__UNKNOWN_FATE;
	const Tm__OpResult *result =
		decode_arena(&tm__op_result__descriptor, &r->arena, span_of(f->at, f->bytes));
	take_result(r, c, f->peer, result != NULL ? result : &unreadable);
	arena_reset(&r->arena);
}

/* ---- time passes, others lead ---- */

/* N11: the deadline runs only while the op's queue stands still. */
static void tick_waiting_op(struct router *r, struct op_call *c, uint64_t now_ms)
{
	assert(c->attempts == 0 && c->request == 0);
	if (now_ms > c->next_try_ms) {
		if (admission_ticket_is_moving(c->ticket, now_ms))
			c->deadline_ms += now_ms - c->next_try_ms;
		c->next_try_ms = now_ms;
	}
	if (now_ms >= c->deadline_ms)
		withdraw(r, c);
}

static void tick_op(struct router *r, struct op_call *c, uint64_t now_ms)
{
	partition_id p = { (uint16_t)c->op.partition };

	if (is_ending(c))
		return;
	if (c->ticket != NULL) {
		r->ops_due_ms = MIN(r->ops_due_ms, now_ms + ROUTER_TICK_MILLISECONDS);
		admission_tick(c->ticket, now_ms);
	}
	if (admission_is_waiting(c->ticket)) {
		tick_waiting_op(r, c, now_ms);
		return;
	}
	if (!c->late && now_ms >= c->deadline_ms + WITHDRAW_MILLISECONDS) {
		c->late = true;
		router_note_op_timeout(r, p);
		if (c->is_late != NULL)
			c->is_late(c);
		else if (c->done == NULL && r->sink->op_late != NULL)
			r->sink->op_late(r->front, c);
		return;
	}
	if (c->request == 0 || now_ms < c->next_try_ms)
		return; /* a call, not a frame; or its time has not come */
	router_suspect(r, p, now_ms);
	if (c->withdrawing)
		send_withdraw(r, c);
	else if (now_ms >= c->deadline_ms)
		withdraw(r, c);
	else
		(void)send_frame_of(r, c, &c->op);
}

void router_tick_ops(struct router *r, uint64_t now_ms)
{
	struct op_call *next;

	if (now_ms < r->ops_due_ms)
		return;
	r->ops_due_ms = now_ms + ROUTER_REPEAT_MILLISECONDS; /* finds the ops that are late */
	for (struct op_call *c = r->ops; c != NULL; c = next) {
		next = c->next;
		if (c->request != 0) /* one that is due may have to be repeated in the next tick */
			r->ops_due_ms = MIN(r->ops_due_ms, c->next_try_ms);
		tick_op(r, c, now_ms);
	}
}

void router_move_ops(struct router *r, partition_id p, bool another)
{
	for (struct op_call *c = r->ops; c != NULL; c = c->next) {
		if (c->request == 0 || c->op.partition != p.v || is_ending(c) ||
		    !(another || c->refused))
			continue;
		retry_at(r, c, 0);
		router_look(r);
	}
}

/* What is in a queue of this loop comes back from there (local_op_reply). */
void router_abandon_ops(struct router *r)
{
	Tm__OpResult result = TM__OP_RESULT__INIT;
	struct op_call *next;

	for (struct op_call *c = r->ops; c != NULL; c = next) {
		next = c->next;
		result.outcome =
			c->attempts == 0 ? TM__OUTCOME__UNAVAILABLE : TM__OUTCOME__UNKNOWN_FATE;
		if ((c->request != 0 || admission_is_waiting(c->ticket)) && !is_ending(c))
			op_done(c, &result);
	}
}
