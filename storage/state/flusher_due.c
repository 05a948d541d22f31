/* flusher_due.c: decides whose pending entries a turn of the flusher writes (rule S16).
 *
 * The partitions are divided into FLUSH_PHASES phases. Each periodic turn takes the next phase, so
 * flag changes wait for at most FLUSH_PHASES turns, and the work is spread evenly over time. */
#include "storage/base/limits.h"
#include "storage/base/mistakes.h"
#include "storage/state/flusher_private.h"

static unsigned phase_of(const struct flush_state *s)
{
	return s->partition.v % FLUSH_PHASES;
}

static bool is_urgent(const struct flush_state *s)
{
	return atomic_load(&s->owner->is_urgent) || s->cutting.count > 0 ||
	       s->pending.bytes >= FLUSH_LATE_PARTITION_BYTES;
}

/* Returns the set of phases that are due, as bits. More phases follow while too much would wait. */
static unsigned choose_phases(struct flusher *fl, bool is_periodic)
{
	size_t bytes[FLUSH_PHASES] = { 0 }, total = 0;
	unsigned phases = 0;

	for (size_t i = 0; i < fl->state_count; i++) {
		const struct flush_state *s = fl->states[i];

		if (s != NULL && !is_urgent(s)) {
			bytes[phase_of(s)] += s->pending.bytes;
			total += s->pending.bytes;
		}
	}
	while ((is_periodic && phases == 0) || total > FLUSH_LATE_BYTES) {
		phases |= 1u << fl->next_phase;
		total -= bytes[fl->next_phase];
		fl->next_phase = (fl->next_phase + 1) % FLUSH_PHASES;
	}
	return mistake_active("late-rows-never") ? 0 : phases;
}

/* Waiting gains nothing if no entries arrive, and on a nearly full disk it keeps the log long. */
static bool may_wait(struct flusher *fl, uint64_t now_ms)
{
	if (atomic_load(&fl->pending_bytes) != atomic_load(&fl->late_bytes))
		fl->busy_ms = now_ms;
	return now_ms < fl->busy_ms + (uint64_t)FLUSH_QUIET_TURNS * fl->flush_ms &&
	       !room_is_scarce(fl->room);
}

static void take_pending(struct flush_state *s)
{
	if (s->cutting.count > 0) { /* the disk was full */
		entries_move(&s->pending, &s->cutting);
		return;
	}
	struct entries empty = s->cutting;

	s->cutting = s->pending;
	s->pending = empty;
}

size_t flusher_take_due(struct flusher *fl, uint64_t now_ms, bool is_periodic, bool takes_all)
{
	size_t due = 0, late_bytes = 0;

	pthread_mutex_lock(&fl->lock);
	pthread_rwlock_wrlock(&fl->gate);
	unsigned phases = may_wait(fl, now_ms) && !takes_all ? choose_phases(fl, is_periodic) : ~0u;

	for (size_t i = 0; i < fl->state_count; i++) {
		struct flush_state *s = fl->states[i];

		if (s == NULL)
			continue;
		if (is_urgent(s) || (phases >> phase_of(s) & 1) != 0) {
			atomic_store(&s->owner->is_urgent, false);
			take_pending(s);
		}
		due += s->cutting.count > 0;
		late_bytes += s->pending.bytes;
	}
	atomic_store(&fl->late_bytes, late_bytes);
	pthread_rwlock_unlock(&fl->gate);
	pthread_mutex_unlock(&fl->lock);
	return due;
}
