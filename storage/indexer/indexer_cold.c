/* indexer_cold.c: limits the indexer's reads from object stores, which a rebuild of the index
 * needs. A thread reads one burst of cold bodies and then pauses those reads, so that the mailboxes
 * with new mail get their turn. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/indexer/indexer_private.h"
#include "storage/objects/object_stores.h"
#include "storage/state/store_body.h"

enum {
	BURST_BODIES = 128,
	BURST_BYTES = 8 * 1024 * 1024,
	PAUSE_MIN_MILLISECONDS = 500,
	BANDWIDTH_DIVISOR = 4,   /* packing needs cold.bandwidth too */
	RETRY_QUIET_PERIODS = 6, /* a minute */
};

static void end_burst(struct indexer *x)
{
	uint64_t rate = object_stores_settings(x->o.objects).bytes_per_second;
	uint64_t pause_ms =
		rate == 0 ? 0 : x->cold.bytes * 1000 * BANDWIDTH_DIVISOR * x->group->count / rate;

	x->cold = (struct cold_burst){ .resume_ms = clock_boot_ms() +
						    MAX(pause_ms, PAUSE_MIN_MILLISECONDS) };
}

bool indexer_cold_is_paused(const struct indexer *x, uint64_t now_ms)
{
	return now_ms < x->cold.resume_ms;
}

int indexer_cold_admit(struct indexer *x, const struct message_info *info)
{
	int is_cold = store_body_is_cold(x->store, x->partition, info->guid);

	if (is_cold <= 0)
		return is_cold;
	if (indexer_cold_is_paused(x, clock_boot_ms()))
		return ERR_WOULD_WAIT;
	x->cold.bytes += info->size;
	if (++x->cold.bodies == BURST_BODIES || x->cold.bytes >= BURST_BYTES)
		end_burst(x);
	return OK;
}

void indexer_cold_defer(struct indexer *x, struct waiting *w, bool has_failed)
{
	w->needs_store = true;
	w->due_ms = has_failed ? clock_boot_ms() + RETRY_QUIET_PERIODS * x->quiet_ms : 0;
	if (has_failed && !indexer_cold_is_paused(x, clock_boot_ms()))
		end_burst(x);
	indexer_wait(x, w);
}
