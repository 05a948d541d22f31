/* router_read.c: the way of reads. A read that goes in frames survives what happens to them: the
 * owner counts its frames and says when it is asked how many it has sent. What is missing, or an
 * owner that knows of no such read, makes the router ask again for what comes after the last frame
 * that arrived (proto/read.proto, ReadPosition).
 *
 * Credits are a total, so that one that is lost or comes twice does no harm. The more reads
 * a loop has in flight, the fewer frames each of them may have (N11).
 *
 * A read has two limits. Any sign of life from the owner extends deadline_ms. But an owner without
 * its lease only holds the read, so an outage of the partition ends it all the same (O11). */
#include "replication/partition/read.h"
#include "replication/partition/read_table.h"
#include "replication/router/router_private.h"
#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"

#include <assert.h>

enum {
	LOOP_CREDIT_FRAMES = 2 * READ_CREDIT_FRAMES, /* that the reads of a loop share */
	QUEUED_MAX_REPEATS = 8, /* a frame that is missing for longer was lost */
};

/* ---- the beginning and the end ---- */

static void link_read(struct router *r, struct read_call *c)
{
	c->router = r;
	c->outstanding = true;
	atomic_fetch_add_explicit(&r->outstanding, !c->is_probe, memory_order_relaxed);
	c->cancelled = false;
	c->cancelling = false;
	c->here = NULL;
	c->carrier = c->riders = NULL;
	c->uses_feed = false;
	c->in_frames = false;
	c->must_ask = false;
	c->tried = 0;
	c->got = 0;
	c->allowed = READ_CREDIT_FRAMES;
	c->has_position = false;
	c->vanished_told = false;
	c->missing_seen = 0;
	c->prev = NULL;
	c->next = r->reads;
	if (r->reads != NULL)
		r->reads->prev = c;
	r->reads = c;
}

/* Removes a rider from its carrier. */
static void alight(struct read_call *c)
{
	struct read_call **at = &c->carrier->riders;

	while (*at != c)
		at = &(*at)->next_rider;
	*at = c->next_rider;
	c->carrier = NULL;
}

/* Makes each rider ask for itself. */
static void release_riders(struct router *r, struct read_call *c)
{
	while (c->riders != NULL) {
		struct read_call *rider = c->riders;

		alight(rider);
		rider->asked = (node_id){ 0 };
		rider->must_ask = true;
		rider->next_try_ms = 0;
		router_look(r);
	}
}

static void forget(struct router *r, struct read_call *c)
{
	if (c->carrier != NULL)
		alight(c);
	release_riders(r, c);
	for (unsigned i = 0; i < r->carrier_count; i++)
		if (r->carriers[i] == c)
			r->carriers[i] = r->carriers[--r->carrier_count];
	if (c->in_frames)
		g_hash_table_remove(r->reads_by_request, &c->read.request);
	c->in_frames = false;
	c->must_ask = false;
	c->here = NULL;
}

static partition_id partition_of_read(const struct read_call *c)
{
	return (partition_id){ (uint16_t)c->read.partition };
}

/* A longer answer may continue from its pin without a lease. */
static bool proves_lease(const struct read_call *c, const Tm__ReadFrame *last)
{
	return c->got == 1 && !c->cancelled && last->outcome != TM__OUTCOME__UNAVAILABLE &&
	       last->outcome != TM__OUTCOME__NOT_LEADER && !read_is_for_node(&c->read);
}

static void read_frame(struct read_call *c, const Tm__ReadFrame *frame)
{
	struct router *r = c->router;

	assert(c->outstanding);
	if (frame->end) {
		if (proves_lease(c, frame))
			router_note_answer(r, partition_of_read(c));
		forget(r, c);
		if (c->prev != NULL)
			c->prev->next = c->next;
		else
			r->reads = c->next;
		if (c->next != NULL)
			c->next->prev = c->prev;
		c->outstanding = false;
	}
	bool counts = frame->end && !c->is_probe; /* `c` may be gone after the call */

	if (c->frame != NULL)
		c->frame(c, frame);
	else
		r->sink->read_frame(r->front, c, frame);
	if (counts)
		atomic_fetch_sub(&r->outstanding, 1);
}

/* From here, not by the owner; said in LOOP_ANSWER. */
static void end_later(struct router *r, struct read_call *c, Tm__Outcome outcome)
{
	forget(r, c);
	c->ended_as = outcome;
	c->job.next = r->ended_reads == NULL ? NULL : &r->ended_reads->job;
	r->ended_reads = c;
	loop_mark(r->loop, LOOP_ANSWER);
}

void router_answer_ended_reads(struct router *r)
{
	Tm__ReadFrame frame = TM__READ_FRAME__INIT;

	frame.end = true;
	while (r->ended_reads != NULL) {
		struct read_call *c = r->ended_reads;
		struct read_job *next = c->job.next;

		r->ended_reads = next == NULL
					 ? NULL
					 : (struct read_call *)((char *)next -
								offsetof(struct read_call, job));
		frame.request = c->read.request;
		frame.outcome = c->ended_as;
		read_frame(c, &frame);
	}
}

/* ---- in frames ---- */

static struct peer_frame *frame_about(struct router *r, struct read_call *c,
				      enum peer_frame_kind kind, const ProtobufCMessage *m)
{
	partition_id p = { (uint16_t)c->read.partition };
	struct peer_frame *f =
		peer_frame_new(r->node, kind, r->index, router_target(r, p, c->asked), m);

	f->partition = p;
	f->request = c->read.request;
	return f;
}

/* Returns the total of frames that the owner may send. It covers at least the next one, unless the
 * session has not allowed that. */
static uint32_t credit_of(const struct router *r, const struct read_call *c)
{
	unsigned reads = MAX(g_hash_table_size(r->reads_by_request), 1);
	uint32_t share = CLAMP(LOOP_CREDIT_FRAMES / reads, 1, READ_CREDIT_FRAMES);

	return MIN(c->allowed, c->got + share);
}

/* What is asked for: all, or what comes after c->position. Changes are told once: what changes
 * later is another command's. */
static struct peer_frame *question(struct router *r, struct read_call *c)
{
	Tm__Read read = c->read;
	Tm__Known known;

	if (c->uses_feed) {
		known = *read.known;
		known.use_feed = true;
		read.known = &known;
	}
	if (c->has_position) {
		read.from = &c->position;
		if (c->position.changes_told)
			read.known = NULL;
	}
	if (c->vanished_told)
		read.vanished = NULL;
	struct peer_frame *f = frame_about(r, c, PEER_READ, &read.base);

	f->number = c->granted;
	return f;
}

/* Who leads, or the node that is meant. */
static node_id whom(struct router *r, struct read_call *c, partition_id p)
{
	node_id refused = { c->must_ask ? c->asked.v : 0 };

	return read_is_for_node(&c->read) ? (node_id){ c->read.node->node }
					  : router_whom(r, p, refused, c->tried);
}

/* Ask who leads, if anybody is known. False: there is no room for it. */
static bool ask(struct router *r, struct read_call *c)
{
	partition_id p = { (uint16_t)c->read.partition };
	uint64_t now_ms = loop_now_ms(r->loop);

	c->asked = whom(r, c, p);
	c->tried = map_version(r->map, p);
	c->must_ask = c->asked.v == 0;
	c->next_try_ms = now_ms + ROUTER_REFUSED_MILLISECONDS;
	if (c->must_ask)
		return true;
	c->in_frames = true;
	c->got = 0;
	c->missing_seen = 0;
	c->next_try_ms = now_ms + router_repeat_ms(r);
	g_hash_table_insert(r->reads_by_request, &c->read.request, c);
	c->granted = credit_of(r, c);
	struct peer_frame *f = question(r, c);

	if (peer_frame_send(f))
		return true;
	peer_frame_free(f);
	return false;
}

/* Nobody is asked any more; what has come stays. */
static void begin_anew(struct router *r, struct read_call *c)
{
	forget(r, c);
	c->allowed = c->allowed > c->got ? c->allowed - c->got : 0;
	c->got = 0;
	c->read.request = ++r->last_request;
}

/* What is under way there is of no use any more. */
static void ask_again(struct router *r, struct read_call *c)
{
	log_debug("retrying a read", LOG_U64("request", c->read.request), LOG_U64("frames", c->got),
		  LOG_U64("uid", c->has_position ? c->position.uid : 0));
	peer_frame_force(frame_about(r, c, PEER_READ_CANCEL, NULL));
	begin_anew(r, c);
	(void)ask(r, c);
}

/* Who was asked does not lead it (any more), and says whom it knows. */
static void ask_elsewhere(struct router *r, struct read_call *c, const Tm__ReadFrame *frame)
{
	partition_id p = { (uint16_t)c->read.partition };

	(void)router_hear(r, p, frame->leader_version, (node_id){ frame->leader });
	if (c->must_ask)
		return; /* that was news, and it goes there in this turn */
	begin_anew(r, c);
	c->must_ask = true;
	c->next_try_ms = c->is_probe ? loop_now_ms(r->loop) + router_repeat_ms(r)
				     : router_try_again_ms(r, p, c->tried);
}

/* ---- sessions that watch the same mailbox ---- */

static bool asks_only_changes(const Tm__Read *read)
{
	return read->what_case == TM__READ__WHAT__NOT_SET && read->mailbox != 0 &&
	       read->known != NULL && read->known->seen != 0 && read->vanished == NULL;
}

static bool is_same_question(const Tm__Read *a, const Tm__Read *b)
{
	uint8_t room_a[ENCODE_ROOM_BYTES], room_b[ENCODE_ROOM_BYTES];
	struct span bytes_a, bytes_b;
	Tm__Read other = *b;

	if (a->known->seen != b->known->seen ||
	    (a->asker != NULL && b->asker != NULL && a->asker->account != b->asker->account))
		return false;
	other.request = a->request;
	return encode_into(&a->base, room_a, &bytes_a) &&
	       encode_into(&other.base, room_b, &bytes_b) && span_eq(bytes_a, bytes_b);
}

/* W7. Returns true if the read will get the answer to an equal read that the same hint caused. No
 * client input is read while a hint is told, so that answer is as recent as its own would be. */
static bool ride_along(struct router *r, struct read_call *c)
{
	if (!r->hinting)
		return false;
	for (unsigned i = 0; i < r->carrier_count; i++) {
		struct read_call *carrier = r->carriers[i];

		if (carrier->in_frames && is_same_question(&carrier->read, &c->read)) {
			c->carrier = carrier;
			c->next_rider = carrier->riders;
			carrier->riders = c;
			return true;
		}
	}
	if (r->carrier_count < ROUTER_CARRIERS_MAX)
		r->carriers[r->carrier_count++] = c;
	return false;
}

/* Gives the riders a complete answer. Before any other frame they must ask for themselves. */
static void answer_riders(struct router *r, struct read_call *c, const Tm__ReadFrame *frame)
{
	if (!frame->end || frame->outcome != TM__OUTCOME__DONE)
		release_riders(r, c);
	while (c->riders != NULL)
		read_frame(c->riders, frame);
}

/* ---- by a call ---- */

/* A frame has arrived or was consumed, or the owner waits for the client. */
static void note_progress(struct read_call *c, uint64_t now_ms)
{
	c->deadline_ms = c->patience_ms = now_ms + ROUTER_WAIT_MILLISECONDS;
}

/* Returns when the read fails unless it makes progress. */
static uint64_t read_ends_ms(const struct router *r, const struct read_call *c)
{
	return MIN(c->deadline_ms, router_give_up_ms(r, partition_of_read(c), c->patience_ms));
}

static void note_position(struct read_call *c, const Tm__ReadFrame *frame)
{
	c->vanished_told = c->vanished_told || frame->has_vanished;
	if (frame->position == NULL)
		return;
	c->position = *frame->position;
	c->has_position = true;
}

static void local_read_reply(struct read_job *j, const Tm__ReadFrame *frame)
{
	struct read_call *c = (struct read_call *)((char *)j - offsetof(struct read_call, job));
	struct router *r = c->router;

	if (c->cancelling) {
		end_later(r, c, frame->outcome); /* nothing but an end comes then */
	} else if (frame->end && frame->outcome == TM__OUTCOME__NOT_LEADER && !c->cancelled &&
		   !r->abandoned) {
		ask_elsewhere(r, c, frame);
	} else {
		c->got++;
		note_progress(c, loop_now_ms(r->loop));
		note_position(c, frame);
		read_frame(c, frame);
	}
}

/* Else it is about an account. */
static bool names_partition(const Tm__Read *read)
{
	return read_scope_of(read) == READ_OF_PARTITION;
}

void router_read(struct router *r, struct read_call *c)
{
	partition_id p = names_partition(&c->read) ? (partition_id){ (uint16_t)c->read.partition }
						   : router_partition(r, c->read.account);
	/* A probe may outlast the partition's queues when the node stops. */
	struct partition *mine =
		read_is_for_node(&c->read) || c->is_probe ? NULL : router_here(r, p);
	uint64_t now_ms = loop_now_ms(r->loop);

	loop_assert_mine(r->loop);
	assert(!c->outstanding);
	c->read.partition = p.v;
	c->read.request = ++r->last_request;
	c->deadline_ms = c->patience_ms = now_ms + ROUTER_WAIT_MILLISECONDS;
	if (c->command_ms != 0 && !read_is_for_node(&c->read))
		c->patience_ms = router_read_patience_ms(r, p, c->command_ms);
	link_read(r, c);
	if (c->patience_ms <= now_ms) {
		end_later(r, c, TM__OUTCOME__UNAVAILABLE);
		return;
	}
	if (mine == NULL) {
		if (asks_only_changes(&c->read)) {
			c->uses_feed = router_knows(r, FEATURE_FAN_OUT) &&
				       router_watchers(r, p, (mailbox_id){ c->read.mailbox }) > 1;
			if (ride_along(r, c))
				return;
		}
		if (!ask(r, c))
			end_later(r, c, TM__OUTCOME__UNAVAILABLE);
		return;
	}
	c->job = (struct read_job){ .read = &c->read,
				    .reply = local_read_reply,
				    .expires_ms = read_ends_ms(r, c),
				    .credits = READ_CREDIT_FRAMES };
	c->tried = map_version(r->map, p);
	c->asked = router_leader(r, p);
	c->here = mine;
	c->next_try_ms = now_ms + router_repeat_ms(r);
	if (partition_offer_read(mine, &c->job) != OK)
		end_later(r, c, TM__OUTCOME__UNAVAILABLE);
}

static void send_credit(struct router *r, struct read_call *c)
{
	struct peer_frame *f = frame_about(r, c, PEER_READ_CREDIT, NULL);

	c->granted = MAX(c->granted, credit_of(r, c));
	f->number = c->granted;
	peer_frame_force(f);
}

static void raise_credit(struct router *r, struct read_call *c)
{
	if (c->in_frames && credit_of(r, c) > c->granted)
		send_credit(r, c);
}

void router_read_credit(struct router *r, struct read_call *c, unsigned frames)
{
	if (!c->outstanding || c->cancelled)
		return;
	note_progress(c, loop_now_ms(r->loop));
	c->allowed += frames;
	if (c->here != NULL)
		read_credit(c->here, &c->job, frames);
	else
		raise_credit(r, c);
}

void router_read_cancel(struct router *r, struct read_call *c)
{
	if (!c->outstanding || c->cancelled)
		return;
	c->cancelled = true;
	if (c->here != NULL) {
		c->cancelling = true;
		read_cancel(c->here, &c->job);
		c->cancelling = false;
		return;
	}
	if (c->in_frames)
		peer_frame_force(frame_about(r, c, PEER_READ_CANCEL, NULL));
	else if (!c->must_ask && c->carrier == NULL)
		return; /* its end is already on its way */
	end_later(r, c, TM__OUTCOME__DONE);
}

/* ---- frames come ---- */

void router_take_read_frame(struct router *r, const struct peer_frame *f)
{
	struct read_call *c = g_hash_table_lookup(r->reads_by_request, &f->request);
	Tm__ReadFrame *frame;

	if (f->bytes > PEER_SHORT_ANSWER_MAX_BYTES)
		r->long_frame_ms = loop_now_ms(r->loop);
	if (c == NULL)
		return; /* of a request that was given up */
	frame = decode_arena(&tm__read_frame__descriptor, &r->arena, span_of(f->at, f->bytes));
	if (frame == NULL) {
		log_error("ignoring an unreadable part of a read's result",
			  LOG_U64("request", f->request));
		return;
	}
	uint64_t now_ms = loop_now_ms(r->loop);

	if (frame->end && frame->outcome == TM__OUTCOME__NOT_LEADER) {
		ask_elsewhere(r, c, frame);
	} else if (frame->changes != NULL &&
		   !feed_cache_complete(r->feeds, (struct feed_source){ f->peer, now_ms },
					c->read.known, frame->changes, &r->arena)) {
		c->uses_feed = false;
		ask_again(r, c);
	} else if (frame->n == c->got + 1) {
		c->got++;
		c->missing_seen = 0;
		note_progress(c, now_ms);
		c->next_try_ms = now_ms + router_repeat_ms(r);
		note_position(c, frame);
		answer_riders(r, c, frame);
		if (!frame->end)
			raise_credit(r, c);
		if (c->in_frames) /* unless a rider's session has cancelled it */
			read_frame(c, frame);
	} else if (frame->n > c->got) {
		ask_again(r, c);
	}
	arena_reset(&r->arena);
}

/* The owner's reports overtake its frames, which use the bulk lane. While that lane still delivers,
 * a missing frame is more likely to be in its queue than to be lost. */
static bool may_be_queued(const struct router *r, const struct read_call *c)
{
	uint64_t now_ms = loop_now_ms(r->loop), repeat_ms = router_repeat_ms(r);
	uint64_t alive_ms = c->deadline_ms - ROUTER_WAIT_MILLISECONDS;

	return now_ms < r->long_frame_ms + repeat_ms &&
	       now_ms < alive_ms + QUEUED_MAX_REPEATS * repeat_ms;
}

/* How many frames the owner has sent; f->modseq: it knows of no such read. */
void router_take_read_state(struct router *r, const struct peer_frame *f)
{
	struct read_call *c = g_hash_table_lookup(r->reads_by_request, &f->request);

	if (c == NULL || ((f->modseq != 0 || f->number > c->got) && may_be_queued(r, c)))
		return;
	if (f->modseq != 0) {
		ask_again(r, c);
		return;
	}
	if (f->number <= c->got) {
		/* It is still at work, or waits for credits. A report of frames that never arrive
		 * must not extend the deadline, or the read would be repeated forever. */
		c->deadline_ms = loop_now_ms(r->loop) + ROUTER_WAIT_MILLISECONDS;
		if (c->got >= c->allowed)
			note_progress(c, loop_now_ms(r->loop));
		c->missing_seen = 0;
		return;
	}
	if (c->missing_seen == c->got + 1)
		ask_again(r, c); /* was missing the last time, too: it is lost, not late */
	else
		c->missing_seen = c->got + 1;
}

static void give_up_read(struct router *r, struct read_call *c)
{
	if (c->in_frames)
		peer_frame_force(frame_about(r, c, PEER_READ_CANCEL, NULL));
	end_later(r, c, TM__OUTCOME__UNAVAILABLE);
}

static void tick_read(struct router *r, struct read_call *c, uint64_t now_ms)
{
	bool is_remote = c->in_frames || c->must_ask; /* Otherwise the partition ends it. */

	if (is_remote && now_ms >= read_ends_ms(r, c)) {
		give_up_read(r, c);
		return;
	}
	if (now_ms < c->next_try_ms || !(is_remote || c->here != NULL))
		return;
	c->next_try_ms = now_ms + router_repeat_ms(r);
	if (c->got == 0 && !c->is_probe && !read_is_for_node(&c->read))
		router_suspect(r, partition_of_read(c), now_ms);
	/* No other node takes over a read that is for a particular node. */
	if (read_is_for_node(&c->read) && !node_reaches(r->node, c->asked))
		end_later(r, c, TM__OUTCOME__UNAVAILABLE);
	else if (c->must_ask)
		(void)ask(r, c);
	else if (c->in_frames)
		send_credit(r, c); /* and asks for its state */
}

void router_tick_reads(struct router *r, uint64_t now_ms)
{
	struct read_call *next;

	for (struct read_call *c = r->reads; c != NULL; c = next) {
		next = c->next;
		tick_read(r, c, now_ms);
	}
}

/* ---- another leads ---- */

/* What is in a queue of this loop comes back from there (local_read_reply). */
void router_move_reads(struct router *r, partition_id p)
{
	node_id leader = router_leader(r, p);

	for (struct read_call *c = r->reads; c != NULL; c = c->next) {
		if (c->read.partition != p.v || !(c->in_frames || c->must_ask))
			continue;
		if (c->in_frames && c->asked.v == leader.v)
			continue;
		if (c->in_frames) {
			peer_frame_force(frame_about(r, c, PEER_READ_CANCEL, NULL));
			begin_anew(r, c);
		}
		c->must_ask = true;
		c->next_try_ms = 0;
		router_look(r);
	}
}

void router_abandon_reads(struct router *r)
{
	for (struct read_call *c = r->reads; c != NULL; c = c->next)
		if (c->in_frames || c->must_ask || c->carrier != NULL)
			end_later(r, c, TM__OUTCOME__UNAVAILABLE);
}
