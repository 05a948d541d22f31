#include "replication/transport/link_proof.h"

#include "storage/base/limits.h"

enum { COUNTER_BITS = 44, VAIN_MAX = 4 };

uint64_t link_mark(uint64_t session, uint64_t counter)
{
	return session << COUNTER_BITS | (counter & ((UINT64_C(1) << COUNTER_BITS) - 1));
}

/* Frames may overtake each other around a new connection. */
void link_proof_opened(struct link_proof *p, uint64_t mark)
{
	uint64_t before = atomic_load_explicit(&p->opened, memory_order_relaxed);

	if (before >> COUNTER_BITS != mark >> COUNTER_BITS || mark > before)
		atomic_store_explicit(&p->opened, mark, memory_order_relaxed);
}

/* In this order: who reads the time first has what was told then, or later. */
void link_proof_told(struct link_proof *p, uint64_t mark, uint64_t now_ms)
{
	if (now_ms >= atomic_load(&p->told_ms) + HEARTBEAT_UNHEARD_MILLISECONDS)
		atomic_store(&p->heard_since_ms, now_ms);
	if (atomic_exchange(&p->told, mark) != mark && mark != 0)
		atomic_store(&p->moved_ms, now_ms);
	atomic_store(&p->told_ms, now_ms);
}

bool link_proof_is_moving(const struct link_proof *p, uint64_t now_ms)
{
	uint64_t moved_ms = p == NULL ? 0 : atomic_load(&p->moved_ms);

	return moved_ms != 0 && now_ms < moved_ms + LINK_PROOF_MILLISECONDS;
}

/* A slow line is given the time that the largest frame takes, and each time that a new connection
 * was of no use, twice as much. */
static uint64_t patience_ms(const struct link_progress *g)
{
	uint64_t ms = LINK_PROOF_MILLISECONDS + g->bytes / LINK_SLOWEST_BYTES_PER_MILLISECOND;

	return ms << g->vain;
}

void link_progress_sent(struct link_progress *g, uint64_t mark, size_t bytes, uint64_t now_ms)
{
	if (!g->waits) {
		g->since_ms = now_ms;
		g->bytes = 0;
	}
	g->waits = true;
	g->sent = mark;
	g->bytes = bytes > g->bytes ? bytes : g->bytes;
}

/* While the peer is silent nothing is known of its lanes; nor when it has just come back, perhaps
 * from a pause, and has not taken what waited for it. */
bool link_progress_is_fine(struct link_progress *g, const struct link_proof *p)
{
	if (!g->waits)
		return true;
	uint64_t told_ms = atomic_load(&p->told_ms), told = atomic_load(&p->told);
	uint64_t changed_ms = told != g->seen ? told_ms : atomic_load(&p->heard_since_ms);

	if (told_ms != 0 && told == g->sent) {
		g->waits = false;
		g->vain = 0;
	}
	if (changed_ms > g->since_ms)
		g->since_ms = changed_ms;
	g->seen = told;
	return !g->waits || told_ms < g->since_ms + patience_ms(g);
}

/* The peer has to say it once more then. */
uint64_t link_progress_due_ms(const struct link_progress *g, uint64_t now_ms)
{
	uint64_t due_ms = g->since_ms + patience_ms(g), soon_ms = now_ms + HEARTBEAT_MILLISECONDS;

	if (!g->waits)
		return UINT64_MAX;
	return due_ms > soon_ms ? due_ms : soon_ms;
}

void link_progress_anew(struct link_progress *g, bool vain)
{
	g->waits = false;
	if (vain && g->vain < VAIN_MAX)
		g->vain++;
}
