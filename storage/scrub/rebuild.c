#include "storage/scrub/rebuild.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/log/log_repair.h"
#include "storage/state/catch_up.h"
#include "storage/state/deletions.h"
#include "storage/state/flusher_replace.h"
#include "storage/state/generation.h"

enum { CATCH_UP_MILLISECONDS = 10 * 1000, BACKUP_WAIT_MILLISECONDS = 100 };

/* Brings the first `count` partitions up to date, so that the log does not grow during a long
 * rebuild, and so that the flusher has to wait only for a short remainder. */
static int catch_up_copied(struct db *db, struct kv *to, unsigned count)
{
	int rc = OK;

	for (unsigned i = 0; rc == OK && i < count; i++) {
		partition_id p = { (uint16_t)i };
		log_seq flushed;

		if (!flusher_position(db->flusher, p, &flushed))
			continue;
		rc = catch_up(to, db->log, store_pgen(db->store, p), flushed);
		log_pin(db->log, p, flushed);
	}
	return rc;
}

static int copy_partitions(const struct rebuild_options *o, struct kv *to)
{
	struct db *db = o->db;
	uint64_t caught_up_ms = clock_boot_ms();
	int rc = OK;

	for (unsigned i = 0; rc == OK && i < db->identity.partitions; i++) {
		partition_id p = { (uint16_t)i };

		log_pin(db->log, p, (log_seq){ 0 });
		rc = rebuild_partition(o, to, p);
		if (rc == OK)
			rc = generation_select(to, store_pgen(db->store, p));
		if (rc == OK && clock_boot_ms() > caught_up_ms + CATCH_UP_MILLISECONDS) {
			rc = catch_up_copied(db, to, i + 1);
			caught_up_ms = clock_boot_ms();
		}
	}
	return rc;
}

static int switch_to_rebuilt(const struct rebuild_options *o, struct kv **to)
{
	struct db *db = o->db;
	int rc = ERR_BUSY;

	while (rc == ERR_BUSY) {
		/* Rows from another replica may be newer than those that we have written so far. */
		(void)flusher_flush_now(db->flusher, false);
		rc = catch_up_copied(db, *to, db->identity.partitions);
		if (rc == OK)
			rc = flusher_replace(db->flusher, to);
		if (rc == ERR_BUSY && !o->sleep(o->pacer.data, BACKUP_WAIT_MILLISECONDS))
			rc = ERR_CLOSED;
	}
	return rc;
}

int rebuild_state(const struct rebuild_options *o)
{
	struct db *db = o->db;
	struct bulk_reader reader;
	struct kv *to = NULL;

	/* The new store refers to the same files in bulk/, so none of them may be deleted. */
	if (db->bulk != NULL)
		bulk_enter(db->bulk, &reader);
	int rc = kv_create_beside(db->state_kv, &to);
	if (rc == OK)
		rc = copy_partitions(o, to);
	if (rc == OK)
		rc = kv_flush(to);
	if (rc == OK && o->verify != NULL)
		rc = o->verify(o->pacer.data, to); /* SC1 */
	if (rc == OK)
		rc = switch_to_rebuilt(o, &to);
	if (rc ==
	    OK) /* another replica's rows may lack an account whose deletion we never applied */
		deletions_add_copy(db->deletions);
	kv_close(&to);
	for (unsigned i = 0; i < db->identity.partitions; i++)
		log_pin(db->log, (partition_id){ (uint16_t)i }, (log_seq){ UINT64_MAX });
	if (db->bulk != NULL)
		bulk_leave(db->bulk, &reader);
	return rc;
}
