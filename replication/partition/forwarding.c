#include "replication/partition/forwarding.h"

#include "replication/partition/gather.h"
#include "storage/base/clock.h"
#include "storage/base/fine_timer.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"

#include <glib.h>
#include <stdlib.h>

/* A large op gains little from sharing a frame. */
enum { HELD_MAX = 256, HELD_OP_MAX_BYTES = 8 * 1024 };

struct forwarding {
	struct loop_deferred review; /* first */
	struct loop *loop;
	struct gather gather;
	struct message_list held; /* struct peer_frame */
	struct fine_timer *timer; /* NULL: nothing is held */
	uint32_t answered;        /* in this turn */
};

static void review_held(struct loop_deferred *d)
{
	struct forwarding *f = (struct forwarding *)d;
	uint64_t now_us = clock_boot_ns() / 1000;
	struct message *m;

	if (f->answered >= FORWARDING_ROUND_MIN_OPS)
		gather_answered(&f->gather, MIN(f->gather.expected + f->answered, HELD_MAX), 0, 0,
				now_us);
	f->answered = 0;
	if (f->held.count == 0)
		return;
	uint64_t left_us = gather_left_us(&f->gather, (uint32_t)f->held.count, now_us);

	if (left_us > 0 && f->timer != NULL) {
		fine_timer_fire_by(f->timer, now_us + left_us);
		return;
	}
	fine_timer_cancel(f->timer);
	while ((m = message_list_take(&f->held)) != NULL)
		peer_frame_force((struct peer_frame *)m);
}

static void review_later(void *data)
{
	struct forwarding *f = data;

	loop_defer(f->loop, &f->review, review_held);
}

bool forwarding_send(struct forwarding *f, struct peer_frame *op)
{
	if (!gather_holds(&f->gather) || f->held.count == HELD_MAX || op->bytes > HELD_OP_MAX_BYTES)
		return peer_frame_send(op);
	message_list_put(&f->held, &op->message);
	review_later(f);
	return true;
}

void forwarding_answered(struct forwarding *f)
{
	f->answered++;
	review_later(f);
}

static void stop_holding(struct loop *l, void *data)
{
	struct forwarding *f = data;

	(void)l;
	fine_timer_free(&f->timer);
}

struct forwarding *forwarding_new(struct loop *l)
{
	struct forwarding *f = mem_zalloc(1, sizeof(*f));

	f->loop = l;
	f->timer = fine_timer_new(l, review_later, f);
	loop_on_stop(l, stop_holding, f);
	return f;
}

void forwarding_free(struct forwarding **f)
{
	struct message *m;

	while (*f != NULL && (m = message_list_take(&(*f)->held)) != NULL)
		peer_frame_free((struct peer_frame *)m);
	free(*f);
	*f = NULL;
}
