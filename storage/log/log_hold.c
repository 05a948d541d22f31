#include "storage/log/log_hold.h"

#include "storage/base/clock.h"
#include "storage/base/mem.h"
#include "storage/kv/room.h"

#include <pthread.h>
#include <string.h>

struct log_hold {
	unsigned partitions; /* fixed */

	pthread_mutex_t lock; /* of: */
	bool holds;
	bool has_delayed; /* a truncation */
	bool has_proposal;
	struct log_pos *from, *proposed;
	uint64_t until_ms;
};

struct log_hold *log_hold_new(unsigned partitions)
{
	struct log_hold *h = mem_zalloc(1, sizeof(*h));

	h->partitions = partitions;
	h->from = mem_zalloc(partitions, sizeof(h->from[0]));
	h->proposed = mem_zalloc(partitions, sizeof(h->proposed[0]));
	(void)pthread_mutex_init(&h->lock, NULL);
	return h;
}

void log_hold_free(struct log_hold **hh)
{
	struct log_hold *h = *hh;

	if (h == NULL)
		return;
	(void)pthread_mutex_destroy(&h->lock);
	free(h->proposed);
	free(h->from);
	free(h);
	*hh = NULL;
}

void log_hold_set(struct log_hold *h, const struct log_pos *from)
{
	(void)pthread_mutex_lock(&h->lock);
	memcpy(h->from, from, h->partitions * sizeof(from[0]));
	h->holds = true;
	h->has_proposal = false;
	h->until_ms = clock_boot_ms() + LOG_HOLD_MAX_SECONDS * UINT64_C(1000);
	(void)pthread_mutex_unlock(&h->lock);
}

void log_hold_propose(struct log_hold *h, const struct log_pos *from)
{
	(void)pthread_mutex_lock(&h->lock);
	memcpy(h->proposed, from, h->partitions * sizeof(from[0]));
	h->has_proposal = true;
	(void)pthread_mutex_unlock(&h->lock);
}

void log_hold_release(struct log_hold *h)
{
	(void)pthread_mutex_lock(&h->lock);
	h->holds = false;
	(void)pthread_mutex_unlock(&h->lock);
}

bool log_hold_get(struct log_hold *h, struct log_pos *ret)
{
	(void)pthread_mutex_lock(&h->lock);
	bool holds = h->holds;
	if (holds)
		memcpy(ret, h->from, h->partitions * sizeof(ret[0]));
	(void)pthread_mutex_unlock(&h->lock);
	return holds;
}

bool log_hold_give_up(struct log_hold *h, const struct log_pos *from)
{
	size_t bytes = h->partitions * sizeof(from[0]);

	(void)pthread_mutex_lock(&h->lock);
	if (memcmp(h->from, from, bytes) == 0) {
		h->holds = h->holds && h->has_proposal;
		h->has_proposal = false;
		memcpy(h->from, h->proposed, bytes);
	}
	bool has_ended = !h->holds;

	(void)pthread_mutex_unlock(&h->lock);
	return has_ended;
}

/* Under the lock. What was let go of once is a gap: it is over until the next copy. */
static bool still_holds(struct log_hold *h, const struct room *r)
{
	h->holds = h->holds && clock_boot_ms() <= h->until_ms && !room_is_short(r);
	return h->holds;
}

struct log_pos log_hold_limit(struct log_hold *h, partition_id p, struct log_pos to,
			      const struct room *r)
{
	(void)pthread_mutex_lock(&h->lock);
	if (still_holds(h, r) && h->from[p.v].seq.v < to.seq.v) {
		to = h->from[p.v];
		h->has_delayed = true;
	}
	(void)pthread_mutex_unlock(&h->lock);
	return to;
}

bool log_hold_take_end(struct log_hold *h, const struct room *r)
{
	(void)pthread_mutex_lock(&h->lock);
	bool has_ended = h->has_delayed && !still_holds(h, r);

	h->has_delayed = h->has_delayed && !has_ended;
	(void)pthread_mutex_unlock(&h->lock);
	return has_ended;
}
