/* owner_gather.c: ops that wait for company (gather.h), of all partitions of a loop together: what
 * leaves in one turn shares frames and syncs, whichever partitions it is for. */
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "storage/base/clock.h"
#include "storage/base/fine_timer.h"
#include "storage/base/loop.h"
#include "storage/change/batch.h"

static void look_again(void *data)
{
	const struct owner *o = data;

	loop_mark(o->loop, LOOP_EVALUATE);
}

void owner_gather(struct owner *o)
{
	o->company.timer = fine_timer_new(o->loop, look_again, o);
}

bool owner_holds(struct owner *o, struct partition *p)
{
	struct company *c = &o->company;

	if (c->timer == NULL || c->leaves || !gather_holds(&c->gather))
		return false;
	if (!p->held) {
		p->held = true;
		p->held_ops = 0;
		p->next_held = c->held;
		c->held = p;
	}
	c->held_ops += (uint32_t)p->ops_waiting - p->held_ops;
	p->held_ops = (uint32_t)p->ops_waiting;
	return true;
}

void owner_answered(struct owner *o, const struct batch *b, uint32_t waiting)
{
	struct company *c = &o->company;

	c->gather.flying -= b->op_count;
	if (c->timer == NULL)
		return;
	o->commits += b->op_count > 0;
	o->commit_ms += b->op_count > 0 ? owner_now_ms(o) - b->came_ms : 0;
	gather_answered(&c->gather, b->op_count, waiting + c->held_ops,
			(owner_now_ms(o) - b->came_ms) * 1000, clock_boot_ns() / 1000);
	if (c->held != NULL)
		loop_mark(o->loop, LOOP_EVALUATE);
}

void owner_let_go(struct owner *o)
{
	struct company *c = &o->company;
	struct partition *list = c->held;

	if (list == NULL)
		return;
	uint64_t now_us = clock_boot_ns() / 1000;
	uint64_t left_us = gather_left_us(&c->gather, c->held_ops, now_us);

	if (left_us > 0 && c->timer != NULL) { /* at the end there is none any more */
		fine_timer_fire_by(c->timer, now_us + left_us);
		return;
	}
	fine_timer_cancel(c->timer);
	c->held = NULL;
	c->held_ops = 0;
	c->leaves = true;
	while (list != NULL) {
		struct partition *p = list;

		list = p->next_held;
		p->held = false;
		partition_evaluate(p);
	}
	c->leaves = false;
}
