/* loop_alarm.c: coarse timers (loop.h), as a wheel of slots that one timer of libuv turns.
 *
 * Invariant:
 *   AL1  an alarm stands in a slot that is visited no later than a tick after its due time (when it
 *        was made later meanwhile: earlier; it is put in again then). */
#include "storage/base/clock.h"
#include "storage/base/loop_private.h"

enum { ALARM_TICK_SHIFT = 10 }; /* 1,024 ms */

static void alarm_unlink(struct loop_alarm *a)
{
	*a->pprev = a->next;
	if (a->next != NULL)
		a->next->pprev = a->pprev;
	a->next = NULL;
	a->pprev = NULL;
}

static void alarm_link(struct loop *l, struct loop_alarm *a)
{
	uint64_t tick = (a->due_ms >> ALARM_TICK_SHIFT) + 1; /* never early */

	if (tick <= l->alarm_tick)
		tick = l->alarm_tick + 1;
	if (tick >= l->alarm_tick + ALARM_SLOTS)
		tick = l->alarm_tick + ALARM_SLOTS - 1; /* looked at again then: AL1 */

	struct loop_alarm **slot = &l->alarms[tick % ALARM_SLOTS];
	a->next = *slot;
	a->pprev = slot;
	if (a->next != NULL)
		a->next->pprev = &a->next;
	*slot = a;
}

static void alarm_fire_slot(struct loop *l, size_t slot)
{
	struct loop_alarm *here = l->alarms[slot];
	uint64_t now = loop_now_ms(l);

	l->alarms[slot] = NULL;
	if (here != NULL)
		here->pprev = &here;
	while (here != NULL) {
		struct loop_alarm *a = here;

		alarm_unlink(a);
		if (a->due_ms > now) {
			alarm_link(l, a);
			continue;
		}
		l->alarm_count--;
		a->fn(a); /* may free it, set and clear any alarm */
	}
}

static void alarm_wait(struct loop *l);

static void alarm_on_tick(uv_timer_t *handle)
{
	struct loop *l = loop_of(handle->data);

	l->now_fresh = false;
	uint64_t now_tick = loop_now_ms(l) >> ALARM_TICK_SHIFT;
	uint64_t from = l->alarm_tick;
	if (now_tick - from > ALARM_SLOTS)
		from = now_tick - ALARM_SLOTS; /* the machine slept: each slot once */
	while (from < now_tick) {
		l->alarm_tick = ++from;
		alarm_fire_slot(l, from % ALARM_SLOTS);
	}
	if (l->alarm_count > 0)
		alarm_wait(l);
}

static void alarm_wait(struct loop *l)
{
	uint64_t tick_ms = 1u << ALARM_TICK_SHIFT;

	uv_update_time(&l->uv);
	uv_timer_start(&l->tick, alarm_on_tick, tick_ms - clock_boot_ms() % tick_ms + 1, 0);
}

void loop_alarm_set(struct loop *l, struct loop_alarm *a, uint64_t after_ms,
		    void (*fn)(struct loop_alarm *a))
{
	uint64_t due = loop_now_ms(l) + after_ms;

	loop_assert_mine(l);
	a->fn = fn;
	if (loop_alarm_is_set(a) && due >= a->due_ms) {
		a->due_ms = due; /* its slot comes too early and puts it in again */
		return;
	}
	loop_alarm_clear(l, a);
	if (l->alarm_count++ == 0) {
		l->alarm_tick = loop_now_ms(l) >> ALARM_TICK_SHIFT;
		alarm_wait(l);
	}
	a->due_ms = due;
	alarm_link(l, a);
}

void loop_alarm_clear(struct loop *l, struct loop_alarm *a)
{
	loop_assert_mine(l);
	if (!loop_alarm_is_set(a))
		return;
	alarm_unlink(a);
	if (--l->alarm_count == 0)
		uv_timer_stop(&l->tick);
}

bool loop_alarm_is_set(const struct loop_alarm *a)
{
	return a->pprev != NULL;
}
