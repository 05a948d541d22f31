#include "replication/partition/owner.h"

#include "replication/partition/budget.h"
#include "replication/partition/forwarding.h"
#include "replication/partition/partition_health.h"
#include "replication/partition/peer_frame.h"
#include "replication/partition/repair_link.h"
#include "replication/partition/shared.h"
#include "replication/partition/sign_out.h"
#include "replication/partition/snapshot_bandwidth.h"
#include "replication/partition/streams.h"
#include "storage/base/clock.h"
#include "storage/base/fine_timer.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/change/watch.h"

#include <stdlib.h>

enum {
	TICK_MILLISECONDS = 1000,
};

void owner_ready(struct owner *o, struct partition *p)
{
	if (p->ready)
		return;
	p->ready = true;
	p->next_ready = o->ready;
	o->ready = p;
	loop_mark(o->loop, LOOP_EVALUATE);
}

uint64_t owner_now_ms(const struct owner *o)
{
	return loop_now_ms(o->loop);
}

struct flag_groups *owner_flag_groups(struct owner *o)
{
	return o->groups;
}

void owner_logged(struct owner *o, struct batch *b)
{
	b->logged_next = NULL;
	if (o->logged == NULL)
		o->logged = b;
	else
		o->logged_last->logged_next = b;
	o->logged_last = b;
	loop_mark(o->loop, LOOP_PUBLISH);
}

/* ---- phases ---- */

static void publish(struct loop *l, void *data)
{
	struct owner *o = data;

	(void)l;
	while (o->logged != NULL) {
		struct batch *b = o->logged;

		o->logged = b->logged_next;
		if (o->logged != NULL)
			partition_prefetch(o->logged->partition);
		partition_on_logged(b->partition, b, b->write.result);
	}
}

static void tell_front(void *data, struct peer_address front, const struct hint *h)
{
	const struct partition *p = data;

	peer_hint(p->owner->node, p->owner->index, front, p->id, h);
}

static void evaluate(struct loop *l, void *data)
{
	struct owner *o = data;
	struct partition *list = o->ready;

	(void)l;
	o->ready = NULL;
	while (list != NULL) {
		struct partition *p = list;

		list = p->next_ready;
		p->ready = false;
		partition_turn(p);
		if (watch_pending(p->accounts.watches))
			watch_tell(p->accounts.watches, tell_front, p);
	}
	owner_let_go(o);
}

static void each(const struct owner *o, void (*fn)(struct partition *p))
{
	for (unsigned i = o->index; i < o->node->partition_count; i += o->node->loop_count)
		fn(o->partitions[i]);
}

static void tick(void *data)
{
	struct owner *o = data;
	uint64_t now_ms = clock_boot_ms();

	sign_out_repeat(o);
	for (unsigned i = o->index; i < o->node->partition_count; i += o->node->loop_count)
		partition_tick(o->partitions[i], now_ms);
	remote_tick(o->remote, now_ms);
	if (++o->ticks % OWNER_SWEEP_TICKS != 0)
		return;
	remote_sweep(o->remote, now_ms);
	budget_keep(o, now_ms);
	if (o->index == 0) {
		disk_news_tick(&o->disk, o->node);
		repair_link_tick(o->node->repair);
	}
}

static void replica_tick(void *data)
{
	struct owner *o = data;

	each(o, partition_replica_tick);
	each(o, partition_hand_over_by_penalty);
	snapshot_bandwidth_tick(o);
}

void owner_meet_peers(struct owner *o)
{
	owner_gather(o);
	o->forwarding = forwarding_new(o->loop);
	o->replica_tick = loop_timer_new(o->loop, replica_tick, o);
	loop_timer_start(o->replica_tick, REPLICA_TICK_MILLISECONDS, REPLICA_TICK_MILLISECONDS);
}

void owner_on_round(struct owner *o)
{
	each(o, partition_on_round);
}

unsigned owner_leave(struct owner *o)
{
	unsigned left = 0;

	for (unsigned i = o->index; i < o->node->partition_count; i += o->node->loop_count)
		left += !partition_leave(o->partitions[i]);
	return left;
}

void owner_abandon(struct owner *o)
{
	each(o, partition_abandon);
}

/* ---- life ---- */

static void on_stop(struct loop *l, void *data)
{
	struct owner *o = data;

	(void)l;
	loop_timer_free(&o->tick);
	loop_timer_free(&o->replica_tick);
	fine_timer_free(&o->company.timer);
}

struct owner *owner_new(struct node *n, struct loop *l)
{
	struct owner *o = mem_zalloc(1, sizeof(*o));

	o->node = n;
	o->loop = l;
	o->index = loop_index(l);
	o->partitions = mem_zalloc(n->partition_count, sizeof(struct partition *));
	for (unsigned i = o->index; i < n->partition_count; i += n->loop_count)
		o->partitions[i] = partition_new(o, (partition_id){ (uint16_t)i });
	arena_init_large(&o->arena);
	arena_init_large(&o->applied);
	o->streams = streams_new(o);
	o->remote = remote_table_new();
	o->sign_outs = sign_outs_new();
	loop_set_slot(l, LOOP_SLOT_REPLICATION, o);
	loop_add_phase(l, LOOP_PUBLISH, publish, o);
	loop_add_phase(l, LOOP_EVALUATE, evaluate, o);
	o->tick = loop_timer_new(l, tick, o);
	loop_timer_start(o->tick, TICK_MILLISECONDS, TICK_MILLISECONDS);
	loop_on_stop(l, on_stop, o);
	return o;
}

void owner_free(struct owner **oo)
{
	struct owner *o = *oo;

	if (o == NULL)
		return;
	for (unsigned i = 0; i < o->node->partition_count; i++)
		partition_free(&o->partitions[i]);
	free(o->partitions);
	batch_pool_free(&o->pool);
	for (size_t i = 0; i < sizeof(o->groups) / sizeof(o->groups[0]); i++)
		flag_groups_free(&o->groups[i]);
	arena_free(&o->arena);
	arena_free(&o->applied);
	streams_free(&o->streams);
	forwarding_free(&o->forwarding);
	remote_table_free(&o->remote);
	sign_outs_free(&o->sign_outs);
	free(o);
	*oo = NULL;
}
