#include "storage/erase/reclaimer.h"

#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/kv/room.h"
#include "storage/state/deletions.h"

#include <stdatomic.h>

enum { QUIET_SECONDS = 30, LONGEST_DELAY_SECONDS = 3600, RETRY_SECONDS = 60 };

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

static int start_run(struct reclaimer *r, bool serves_request)
{
	int rc = serves_request ? kv_flush(r->db->state_kv)
				: flusher_flush_now(r->db->flusher, true);

	if (!serves_request)
		r->first_ms = 0;
	r->serves_request = serves_request;
	r->is_running = true;
	r->written_bytes = 0;
	reclaimer_free(r);
	r->progress = (struct kv_erasure){ .cancel = r->cancel };
	return rc;
}

static void end_run(struct reclaimer *r, int rc, uint64_t now_ms)
{
	r->is_running = false;
	if (r->serves_request) {
		r->next_attempt_ms = rc == OK ? 0 : now_ms + RETRY_SECONDS * 1000ULL;
		atomic_store(&r->lacks_space, rc == ERR_NO_SPACE);
		atomic_store(&r->is_requested, rc != OK);
	} else if (rc == OK && r->written_bytes > 0) {
		log_info("space of packed bodies reclaimed",
			 LOG_U64("written_bytes", r->written_bytes));
	} else if (rc < 0 && rc != ERR_CLOSED) {
		log_warn("space of packed bodies not reclaimed; will retry after the next pack",
			 LOG_ERR(rc));
	}
}

uint64_t reclaimer_step(struct reclaimer *r)
{
	uint64_t now_ms = clock_boot_ms();
	uint64_t quiet_ms = TEST_BOUND("TIDEMARK_RECLAIM_QUIET_SECONDS", QUIET_SECONDS) * 1000ULL;
	int rc = OK;

	note_packing(r, now_ms);
	bool is_packing = r->last_ms != 0 && now_ms < r->last_ms + quiet_ms;

	kv_bulk_expect_deletions(r->db->state_kv, is_packing && !room_is_scarce(r->db->room));
	if (!r->is_running && r->first_ms != 0 &&
	    (!is_packing || now_ms >= r->first_ms + LONGEST_DELAY_SECONDS * 1000ULL))
		rc = start_run(r, false);
	else if (!r->is_running && reclaimer_is_requested(r) && now_ms >= r->next_attempt_ms)
		rc = start_run(r, true);
	if (!r->is_running || (rc == OK && r->serves_request && data_copy_exists(r->copy)))
		return 0;
	if (rc == OK)
		rc = kv_bulk_reclaim(r->db->state_kv, &r->progress, r->serves_request);
	r->written_bytes += r->progress.written_bytes;
	if (rc <= 0 && rc != ERR_BUSY)
		end_run(r, rc, now_ms);
	return r->progress.written_bytes;
}

void reclaimer_request(struct reclaimer *r)
{
	atomic_store(&r->is_requested, true);
}

bool reclaimer_is_requested(const struct reclaimer *r)
{
	return atomic_load(&r->is_requested);
}

bool reclaimer_lacks_space(const struct reclaimer *r)
{
	return atomic_load(&r->lacks_space);
}

void reclaimer_free(struct reclaimer *r)
{
	buf_free(&r->progress.next);
}
