/* pack_round.c: the daily round: heartbeats, listings, ColdRound, DELETE (CP6, CP7). */
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mistakes.h"
#include "storage/base/time_units.h"
#include "storage/packer/pack_private.h"

#include <assert.h>
#include <inttypes.h>

enum {
	RECORD_MAX_NAMES = 1000, /* in each list of a ColdRound */
	DELETE_MAX_FAILURES = 8, /* of one store in one round */
};
static_assert(2 * RECORD_MAX_NAMES * (OBJECT_STORE_NAME_MAX_BYTES + PACK_ID_BYTES + 24) <
		      COLD_RECORD_MAX_BYTES,
	      "the record fits an entry");

struct expired_pack {
	Tm__PackName *name;
	uint64_t bytes;
};

/* The expired packs of the stores that were listed completely. */
struct expired_packs {
	struct pack_job *job;
	const struct pack_listings *listings;
	Tm__PartitionRow partition;
	struct arena *arena;
	GPtrArray *present; /* struct expired_pack: the listing has the object */
	GPtrArray *absent;  /* Tm__PackName */
};

static int note_expired(void *data, const Tm__PackName *name, const Tm__PackRow *row)
{
	struct expired_packs *e = data;
	uint32_t keep = e->job->settings.keep_rounds;
	bool is_expired = pack_is_expired(row, &e->partition, keep);

	if (mistake_active("cold-expiry-by-date"))
		is_expired = row->state == TM__PACK_STATE__PACK_DEAD &&
			     clock_real_seconds() > row->created + (int64_t)keep * DAY_SECONDS;
	if (!is_expired)
		return OK;
	const struct pack_listing *listing = pack_complete_listing(e->listings, name->store);
	struct pack_store_status *status = pack_store_status(e->job, name->store);
	bool is_absent = listing != NULL && !g_hash_table_contains(listing->objects, name->id.data);

	if (status != NULL && !is_absent)
		status->expired_bytes += row->bytes;
	if (listing == NULL)
		return OK;
	struct expired_pack *pack = arena_alloc(e->arena, sizeof(*pack));

	*pack = (struct expired_pack){ pack_name_new(e->arena, name->store, pack_id_of(name)),
				       row->bytes };
	if (is_absent)
		g_ptr_array_add(e->absent, pack->name);
	else
		g_ptr_array_add(e->present, pack);
	return OK;
}

static int find_expired(struct expired_packs *e)
{
	struct pack_status *status = &e->job->status;

	for (unsigned i = 0; i < status->store_count; i++)
		status->stores[i].expired_bytes = 0;
	g_ptr_array_set_size(e->present, 0);
	g_ptr_array_set_size(e->absent, 0);
	return pack_walk_rows(e->job, &e->partition, note_expired, e);
}

/* A store without live packs gets none, so that it becomes empty. A failure does not end the round,
 * because a full store must be able to shrink. */
int pack_write_heartbeats(struct pack_job *j)
{
	j->lacks_heartbeat = false;
	j->verified_store[0] = '\0'; /* that object may expire */
	for (unsigned i = 0; i < j->status.store_count; i++) {
		const struct pack_store_status *s = &j->status.stores[i];
		/* Lost packs need protection from a clone too, unless the store was removed. */
		bool is_used =
			s->live_packs > 0 ||
			(s->lost_packs > 0 && object_stores_find(j->o.objects, s->name) != NULL);

		if (!is_used || mistake_active("cold-no-heartbeat"))
			continue;
		int rc = pack_write_heartbeat(j, s->name);

		if (rc == ERR_NOT_LEADER || pack_is_cancelled(j))
			return ERR_NOT_LEADER;
		j->lacks_heartbeat = j->lacks_heartbeat || rc < 0;
		if (rc < 0)
			log_warn("cannot write a cold heartbeat", LOG_PARTITION(j->o.partition),
				 LOG_STR("why", j->why));
		else
			CRASH_POINT("round.heartbeat-written");
	}
	return OK;
}

/* Adds a Tm__UnknownPack for each listed object without a row, also from incomplete listings. */
static void find_unknown(const struct pack_listings *listings, struct arena *a, GPtrArray *ret)
{
	for (size_t i = 0; i < listings->count && !mistake_active("cold-unknown-ignored"); i++) {
		const char *store = object_store_name(listings->of[i].store);
		GHashTableIter objects;
		gpointer object;

		g_hash_table_iter_init(&objects, listings->of[i].objects);
		while (g_hash_table_iter_next(&objects, &object, NULL)) {
			const struct listed_pack *listed = object;

			if (listed->has_row)
				continue;
			Tm__UnknownPack *unknown = arena_alloc(a, sizeof(*unknown));

			tm__unknown_pack__init(unknown);
			unknown->pack = pack_name_new(a, store, listed->id);
			unknown->bytes = listed->bytes;
			g_ptr_array_add(ret, unknown);
		}
	}
}

static int commit_round(struct pack_job *j, uint64_t round, const GPtrArray *unknown,
			const GPtrArray *removed)
{
	Tm__ColdRound record = TM__COLD_ROUND__INIT;
	size_t done = 0;
	int rc;

	record.round = round;
	do {
		record.n_unknown =
			done < unknown->len ? MIN(unknown->len - done, RECORD_MAX_NAMES) : 0;
		record.n_removed =
			done < removed->len ? MIN(removed->len - done, RECORD_MAX_NAMES) : 0;
		if (record.n_unknown > 0)
			record.unknown = (Tm__UnknownPack **)unknown->pdata + done;
		if (record.n_removed > 0)
			record.removed = (Tm__PackName **)removed->pdata + done;
		rc = pack_commit(j, TM__RECORD__WHAT_COLD_ROUND, &record);
		record.continues = true;
		done += RECORD_MAX_NAMES;
	} while (rc == OK && done < MAX(unknown->len, removed->len));
	if (rc < 0 || unknown->len == 0)
		return rc;
	const Tm__PackName *first = ((const Tm__UnknownPack *)unknown->pdata[0])->pack;
	char name[PACK_OBJECT_NAME_BYTES];

	j->status.unknown_objects += unknown->len;
	pack_object_name(name, j->o.cluster, j->o.partition, pack_id_of(first));
	log_warn("unknown cold objects suspend deletion", LOG_PARTITION(j->o.partition),
		 LOG_U64("objects", unknown->len), LOG_STR("store", first->store),
		 LOG_STR("object", name));
	return OK;
}

/* Deletes the expired packs that are in `store`. Continues after a failure, since one protected
 * object must not keep all others. Returns the last error. */
static int delete_in_store(struct pack_job *j, struct object_store *store,
			   const struct expired_packs *expired)
{
	const GPtrArray *packs = expired->present;
	const char *store_name = object_store_name(store);
	struct pack_store_status *status = pack_store_status(j, store_name);
	unsigned failures = 0;
	int result = OK;

	for (guint i = 0; i < packs->len && failures < DELETE_MAX_FAILURES; i++) {
		const struct expired_pack *pack = packs->pdata[i];
		struct object_call call = { .cancel = j->o.host.cancel };
		char name[PACK_OBJECT_NAME_BYTES];

		if (strcmp(pack->name->store, store_name) != 0)
			continue;
		/* CP6, and CP10: only an identified store has a complete listing. */
		assert(pack_complete_listing(expired->listings, store_name) != NULL);
		if (j->stores_mark != pack_stores_mark(j))
			return pack_fail(j, ERR_BUSY, "the stores have just changed");
		pack_object_name(name, j->o.cluster, j->o.partition, pack_id_of(pack->name));
		int rc = object_delete(store, name, &call);

		if (rc < 0) {
			failures++;
			result = pack_fail(j, rc, "cannot delete %s from store %s: %s", name,
					   store_name, call.why);
			continue;
		}
		CRASH_POINT("round.deleted");
		if (status != NULL)
			status->expired_bytes -= MIN(status->expired_bytes, pack->bytes);
	}
	return result;
}

static int delete_expired(struct pack_job *j, const struct expired_packs *expired)
{
	int result = OK;

	for (size_t i = 0; i < expired->listings->count; i++) {
		int rc = delete_in_store(j, expired->listings->of[i].store, expired);

		result = rc < 0 ? rc : result;
	}
	return result;
}

static bool waits_for_standby(const struct pack_job *j)
{
	return j->o.host.standby_is_behind != NULL && j->o.host.standby_is_behind(j->o.host.data);
}

void pack_explain_deletion(struct pack_job *j)
{
	struct pack_status *status = &j->status;
	uint64_t resumes = pack_suspension_end(j->unknown_round, j->settings.keep_rounds);

	if (status->round < resumes)
		(void)g_snprintf(status->deletion_paused, sizeof(status->deletion_paused),
				 "a store has objects that this cluster did not write, as after a "
				 "restore or with a clone; deletion resumes in %" PRIu64
				 " days unless more appear",
				 resumes - status->round);
	else if (waits_for_standby(j))
		(void)g_strlcpy(status->deletion_paused, "the standby was behind in the last round",
				sizeof(status->deletion_paused));
	else
		(void)g_strlcpy(status->deletion_paused, status->inspection_failure,
				sizeof(status->deletion_paused));
}

/* Returns true if a store that another cluster has used could not be listed. That cluster may be
 * unable to write its heartbeats too, so their absence proves nothing. */
static bool is_blind(const struct pack_job *j, const struct pack_listings *listings)
{
	for (unsigned i = 0; i < j->status.store_count; i++) {
		const struct pack_store_status *s = &j->status.stores[i];

		if (s->unknown_packs > 0 && object_stores_find(j->o.objects, s->name) != NULL &&
		    pack_complete_listing(listings, s->name) == NULL)
			return !mistake_active("cold-blind-rounds-count");
	}
	return false;
}

static int advance(struct pack_job *j, struct expired_packs *expired)
{
	GPtrArray *unknown = g_ptr_array_new();
	int rc = find_expired(expired);
	uint64_t round = expired->partition.cold_round + 1;

	find_unknown(expired->listings, expired->arena, unknown);
	/* A partition that has nothing in any store needs no round. */
	bool is_needed =
		unknown->len > 0 || (j->status.store_count > 0 && !is_blind(j, expired->listings));

	if (rc == OK && is_needed) {
		CRASH_POINT("round.listed");
		rc = commit_round(j, round, unknown, expired->absent);
	}
	g_ptr_array_free(unknown, TRUE);
	if (rc == OK && is_needed) {
		CRASH_POINT("round.committed");
		rc = pack_refresh_status(j);
	}
	pack_explain_deletion(j);
	if (rc == OK && is_needed)
		rc = find_expired(expired);
	/* Only the round that has recorded this listing's unknown objects may delete. */
	if (rc < 0 || expired->partition.cold_round != round || waits_for_standby(j))
		return rc;
	return delete_expired(j, expired);
}

int pack_round(struct pack_job *j)
{
	struct pack_listings listings = { 0 };
	struct arena a;
	struct expired_packs expired = { .job = j,
					 .listings = &listings,
					 .arena = &a,
					 .present = g_ptr_array_new(),
					 .absent = g_ptr_array_new() };
	int rc = pack_refresh_status(j);

	arena_init(&a);
	if (rc == OK)
		rc = pack_write_heartbeats(j);
	if (rc == OK)
		rc = pack_inspect_stores(j, &listings);
	if (rc == OK)
		rc = advance(j, &expired);
	g_ptr_array_free(expired.present, TRUE);
	g_ptr_array_free(expired.absent, TRUE);
	arena_free(&a);
	pack_listings_free(&listings);
	return rc;
}
