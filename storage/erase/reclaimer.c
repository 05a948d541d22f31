#include "storage/erase/reclaimer.h"

#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/kv/room.h"
#include "storage/state/deletions.h"

enum { QUIET_SECONDS = 30, LONGEST_DELAY_SECONDS = 3600 };

/* `finalize` keeps older releases out of a cluster, but not out of a backup of this node. A
 * standalone node has done this before its first pack. */
static bool refuse_older_releases(const struct reclaimer *r)
{
	struct buf why = { 0 };
	int rc = r->db->identity.clustered ? identity_refuse_older(r->dir, FEATURE_COLD, &why) : OK;

	if (rc < 0)
		log_error("cannot record the protocol version", LOG_SPAN("why", buf_span(&why)));
	buf_free(&why);
	return rc == OK;
}

/* The first round after a start counts as packing, since the previous process may have left
 * garbage. */
static void note_packing(struct reclaimer *r, uint64_t now_ms)
{
	struct packing_news news = deletions_take_packing(r->db->deletions);

	if (news.has_packs && !r->has_seen_packs)
		r->has_seen_packs = refuse_older_releases(r);
	else if (!news.has_packed_bodies)
		return;
	r->last_ms = now_ms;
	if (r->first_ms == 0)
		r->first_ms = now_ms;
}

static int start_run(struct reclaimer *r)
{
	int rc = flusher_flush_now(r->db->flusher, true);

	r->first_ms = 0;
	r->is_running = true;
	r->written_bytes = 0;
	reclaimer_free(r);
	r->progress = (struct kv_erasure){ .cancel = r->cancel };
	return rc;
}

uint64_t reclaimer_step(struct reclaimer *r)
{
	uint64_t now_ms = clock_boot_ms();
	uint64_t quiet_ms = TEST_BOUND("TIDEMARK_RECLAIM_QUIET_SECONDS", QUIET_SECONDS) * 1000ULL;
	int rc = OK;

	note_packing(r, now_ms);
	if (r->last_ms == 0)
		return 0;
	bool is_packing = now_ms < r->last_ms + quiet_ms;

	kv_bulk_expect_deletions(r->db->state_kv, is_packing && !room_is_scarce(r->db->room));
	if (!r->is_running && r->first_ms != 0 &&
	    (!is_packing || now_ms >= r->first_ms + LONGEST_DELAY_SECONDS * 1000ULL))
		rc = start_run(r);
	if (!r->is_running)
		return 0;
	if (rc == OK)
		rc = kv_bulk_reclaim(r->db->state_kv, &r->progress);
	r->written_bytes += r->progress.written_bytes;
	r->is_running = rc > 0 || rc == ERR_BUSY;
	if (rc == 0 && r->written_bytes > 0)
		log_info("space of packed bodies reclaimed",
			 LOG_U64("written_bytes", r->written_bytes));
	else if (rc < 0 && rc != ERR_BUSY && rc != ERR_CLOSED)
		log_warn("space of packed bodies not reclaimed; will retry after the next pack",
			 LOG_ERR(rc));
	return r->progress.written_bytes;
}

void reclaimer_free(struct reclaimer *r)
{
	buf_free(&r->progress.next);
}
