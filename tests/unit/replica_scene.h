/* replica_scene.h: one replica and what it hears, for the tests of its single steps. */
#ifndef TESTS_UNIT_REPLICA_SCENE_H
#define TESTS_UNIT_REPLICA_SCENE_H

#include "replication/replica/replica.h"
#include "storage/base/limits.h"

#include <check.h>

enum { VERSION = 5, START_MS = 100000 };

/* Node 1 with followers 2 and 3, an empty log, and min_insync 2. */
struct scene {
	struct replica r;
	struct replica_out out;
	uint64_t now_ms;
	bool full[6];            /* by node: what is said of its disk; */
	bool scarce;             /* ... of all of them */
	uint32_t lost;           /* a node that was last heard long ago; 0: none */
	bool idle;               /* who leads is heard, and says to lead nothing */
	uint32_t aside, leaving; /* nodes, or 0 */
	uint64_t zones[6];       /* by node */
	uint64_t boot;           /* the incarnation of all other nodes */
};

static inline void step(struct scene *s, struct replica_input in)
{
	in.now_ms = s->now_ms;
	replica_step(&s->r, &in, &s->out);
}

static inline struct configuration config_of(uint64_t version, uint32_t leader, uint32_t a,
					     uint32_t b)
{
	return (struct configuration){ .version = version,
				       .leader = { leader },
				       .followers = { { a }, { b } },
				       .follower_count = 2 };
}

/* All that was written is durable. */
static inline void sync_scene(struct scene *s)
{
	if (s->out.write.ticket != 0)
		step(s, (struct replica_input){ .kind = INPUT_WRITTEN,
						.ticket = s->out.write.ticket,
						.adopted = s->out.write.adopt,
						.end = s->out.write.end });
}

/* Its state is as new as its log, and it has acknowledged all of that. */
static inline void start_with(struct scene *s, const struct log_versions *log, uint64_t adopted)
{
	replica_start(&s->r,
		      &(struct replica_start){ .self = { 1 },
					       .boot = 7,
					       .min_insync = 2,
					       .now_ms = s->now_ms,
					       .adopted = adopted,
					       .applied = log_versions_last(log),
					       .mark = log_versions_last(log),
					       .log = log },
		      &s->out);
	sync_scene(s);
}

static inline void begin_with(struct scene *s, struct configuration config)
{
	struct log_versions log = { 0 };

	*s = (struct scene){ .now_ms = START_MS };
	replica_start(&s->r,
		      &(struct replica_start){ .self = { 1 },
					       .boot = 7,
					       .min_insync = 2,
					       .now_ms = s->now_ms,
					       .origin = ORIGIN_CLEAN_STOP,
					       .log = &log },
		      &s->out);
	s->now_ms += 10;
	step(s, (struct replica_input){ .kind = INPUT_CONFIG, .config = config });
	sync_scene(s);
}

static inline void begin(struct scene *s, uint32_t leader, uint32_t a, uint32_t b)
{
	begin_with(s, config_of(VERSION, leader, a, b));
}

/* A heartbeat of everybody has just come. */
static inline void tick(struct scene *s, uint64_t after_ms)
{
	struct peer_facts facts[REPLICA_PEERS_MAX];
	node_id peers[REPLICA_PEERS_MAX];
	unsigned count = replica_peers(&s->r, peers);

	s->now_ms += after_ms;
	for (unsigned i = 0; i < count; i++)
		facts[i] = (struct peer_facts){ .node = peers[i],
						.boot = s->boot,
						.heard_ms = peers[i].v == s->lost ? START_MS
										  : s->now_ms,
						.full = s->full[peers[i].v],
						.scarce = s->scarce,
						.is_aside = peers[i].v == s->aside,
						.leaves = peers[i].v == s->leaving,
						.zone = s->zones[peers[i].v],
						.names = s->idle ? 0 : s->r.adopted,
						.promise_ms = s->now_ms,
						.promise_version = s->r.adopted };
	step(s, (struct replica_input){ .kind = INPUT_TICK,
					.peers = facts,
					.peer_count = count,
					.zone = s->zones[1],
					.former_boot = { s->boot },
					.full = s->full[1],
					.scarce = s->scarce });
}

static inline void ack_up_to(struct scene *s, uint32_t from, uint64_t seq)
{
	struct replica_message m = { .kind = MESSAGE_ACK,
				     .from = { from },
				     .to = { 1 },
				     .config = s->r.config,
				     .verified = { seq } };

	step(s, (struct replica_input){
			.kind = INPUT_MESSAGE, .message = &m, .is_aside = from == s->aside });
}

static inline void ack(struct scene *s, uint32_t from)
{
	ack_up_to(s, from, 0);
}

/* R9: it claims a version of its own. */
static inline void claim(struct scene *s)
{
	tick(s, HEARTBEAT_PROMISE_MILLISECONDS);
	ck_assert(s->r.swap.open);
	step(s, (struct replica_input){ .kind = INPUT_SWAPPED, .config = s->r.swap.wanted });
	sync_scene(s);
}

/* ... and both followers acknowledge. */
static inline void lead(struct scene *s)
{
	begin(s, 1, 2, 3);
	claim(s);
	ack(s, 2);
	ack(s, 3);
	ck_assert(s->r.state == REPLICA_LEADING && replica_may_propose(&s->r));
}

/* Ticks for so long, or until it wants a swap. */
static inline void pass(struct scene *s, uint64_t milliseconds)
{
	uint64_t end = s->now_ms + milliseconds;

	while (s->now_ms < end && !s->out.swap)
		tick(s, 100);
}

static inline void take_on(struct scene *s, uint32_t node)
{
	step(s, (struct replica_input){ .kind = INPUT_TAKE_ON, .node = { node } });
	ck_assert(s->out.swap && s->out.wanted.learner.v == node);
	step(s, (struct replica_input){ .kind = INPUT_SWAPPED, .config = s->r.swap.wanted });
	sync_scene(s);
}

static inline void hear(struct scene *s, enum replica_message_kind kind, uint32_t from,
			struct configuration config)
{
	struct replica_message m = {
		.kind = kind, .from = { from }, .to = { 1 }, .config = config
	};

	step(s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
}

static inline void hear_of_damage(struct scene *s, enum replica_message_kind kind, uint32_t from)
{
	struct replica_message m = {
		.kind = kind, .from = { from }, .to = { 1 }, .config = s->r.config, .damaged = true
	};

	step(s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
}

/* What it has asked the coordinator for has happened. */
static inline void swapped(struct scene *s)
{
	ck_assert(s->r.swap.open);
	step(s, (struct replica_input){ .kind = INPUT_SWAPPED, .config = s->r.swap.wanted });
	sync_scene(s);
}

/* Node 1 is the only one of a cluster that begins, or of one that has lost the others. */
static inline void lead_alone(struct scene *s, bool growing)
{
	struct configuration alone = { .version = VERSION, .leader = { 1 }, .growing = growing };
	struct log_versions log = { 0 };
	struct replica_start start = {
		.self = { 1 }, .boot = 7, .min_insync = 2, .now_ms = START_MS, .log = &log
	};

	*s = (struct scene){ .now_ms = START_MS };
	replica_start(&s->r, &start, &s->out);
	step(s, (struct replica_input){ .kind = INPUT_CONFIG, .config = alone });
	sync_scene(s);
	tick(s, HEARTBEAT_PROMISE_MILLISECONDS);
	swapped(s);
	ck_assert_int_eq(s->r.state, REPLICA_LEADING);
}

/* The coordinator answers what it is asked. */
static inline void answer(struct scene *s)
{
	struct replica_input in = { .kind = INPUT_CONFIG, .config = s->r.config };

	if (s->out.read_config)
		step(s, in);
}

/* Node 2 has led and is silent, for three seconds or until node 1 takes over. */
static inline void miss_the_leader(struct scene *s, bool coordinator_answers)
{
	for (int i = 0; i < 30 && !s->out.excepted; i++) {
		if (coordinator_answers)
			answer(s);
		s->now_ms += 100;
		struct peer_facts facts[] = { { .node = { 2 }, .heard_ms = START_MS },
					      { .node = { 3 }, .heard_ms = s->now_ms } };
		step(s, (struct replica_input){ .kind = INPUT_TICK,
						.peers = facts,
						.peer_count = 2,
						.full = s->full[1] });
	}
}

#endif
