#include "storage/erase/aside_keeper.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/datadir/db.h"
#include "storage/erase/erase_aside.h"
#include "storage/kv/room.h"
#include "storage/scrub/scrubber.h"

#include <assert.h>
#include <stdatomic.h>
#include <unistd.h>

/* A listing reads the size of every file, so the pause after it grows with its duration. */
enum { PAUSE_MILLISECONDS = 900, PAUSE_FACTOR = 100 };

struct copy_slot {
	_Atomic(enum copy_status) status;
};

struct aside_keeper {
	/* Fixed. */
	struct db *db;
	struct scrubber *scrubber;
	const char *dir;

	/* Shared. */
	struct copy_slot *copies; /* by partition */
	_Atomic uint64_t item_counts[ASIDE_REASONS], item_bytes[ASIDE_REASONS];

	/* The eraser's. */
	struct aside_item *items;
	size_t count;
	uint64_t next_listing_ms;
	int64_t scrub_requested;     /* in unix seconds; 0: never */
	char scrubbed_for[PATH_MAX]; /* the newest replaced item at that time */
};

static void list_items(struct aside_keeper *k)
{
	struct aside_figures sums[ASIDE_REASONS] = { { 0 } };
	struct aside_item *items;
	size_t count;

	if (aside_list(k->dir, &items, &count) < 0)
		return;
	free(k->items);
	k->items = items;
	k->count = count;
	for (size_t i = 0; i < count; i++) {
		sums[items[i].reason].items++;
		sums[items[i].reason].bytes += aside_size(&items[i]);
	}
	for (unsigned reason = 0; reason < ASIDE_REASONS; reason++) {
		atomic_store(&k->item_counts[reason], sums[reason].items);
		atomic_store(&k->item_bytes[reason], sums[reason].bytes);
	}
}

static bool are_all_partitions(const struct aside_keeper *k, enum copy_status at_least)
{
	for (unsigned i = 0; k->db->identity.clustered && i < k->db->identity.partitions; i++)
		if (atomic_load(&k->copies[i].status) < at_least)
			return false;
	return true;
}

/* ---- space ---- */

/* A protected item gives way only to the copies that other nodes are about to send, and not while
 * this node is known to lack data. */
static bool may_give_way(const struct aside_keeper *k, const struct aside_item *item)
{
	struct scrub_figures scrub;

	if (!aside_is_protected(item))
		return true;
	scrubber_figures(k->scrubber, &scrub);
	return item->reason == ASIDE_REPLACED && scrub.damaged == 0 &&
	       are_all_partitions(k, COPIES_ELSEWHERE) && !are_all_partitions(k, COPIES_SETTLED);
}

/* While a partition has no known copy, the items stay until writes are refused, and also then if
 * they are too small to end that. */
static bool is_space_needed(const struct aside_keeper *k)
{
	struct room_figures room;

	if (are_all_partitions(k, COPIES_ELSEWHERE))
		return room_is_scarce(k->db->room);
	room_figures(k->db->room, &room);
	return room_is_short(k->db->room) && room.missing_bytes > 0 &&
	       room.missing_bytes <= k->item_bytes[ASIDE_REPLACED];
}

/* Returns the item that has to give up its space, or NULL. */
static const struct aside_item *choose_for_space(const struct aside_keeper *k)
{
	for (size_t i = 0; i < k->count && is_space_needed(k); i++)
		if (may_give_way(k, &k->items[i]))
			return &k->items[i];
	return NULL;
}

/* ---- verification ---- */

enum scrub_verdict { SCRUB_UNPROVEN, SCRUB_LACKS_BODIES, SCRUB_CLEAN };

static bool has_only_lost_chunks(const json_t *damage)
{
	for (size_t i = 0; i < json_array_size(damage); i++) {
		const json_t *directory = json_object_get(json_array_get(damage, i), "directory");

		if (strcmp(json_string_value(directory), "bulk") != 0)
			return false;
	}
	return true;
}

/* A scrub is also incomplete if more chunks are lost than it can list. */
static enum scrub_verdict judge_scrub(const struct aside_keeper *k)
{
	json_t *report = scrubber_report(k->scrubber);
	const json_t *damage = json_object_get(report, "damage");
	bool has_intact_rows =
		json_is_false(json_object_get(report, "requested")) &&
		json_integer_value(json_object_get(report, "finished")) >= k->scrub_requested &&
		json_integer_value(json_object_get(report, "stopped")) == 0 &&
		has_only_lost_chunks(damage) && !kv_is_damaged(k->db->state_kv);
	bool lacks_bodies = json_array_size(damage) > 0;
	bool is_complete = json_is_true(json_object_get(report, "complete")) &&
			   json_integer_value(json_object_get(report, "affected_count")) == 0;

	json_decref(report);
	if (!has_intact_rows)
		return SCRUB_UNPROVEN;
	return lacks_bodies ? SCRUB_LACKS_BODIES : is_complete ? SCRUB_CLEAN : SCRUB_UNPROVEN;
}

/* Returns an item whose replacement is verified, or NULL. */
static const struct aside_item *choose_verified(struct aside_keeper *k)
{
	const struct aside_item *newest = NULL;

	for (size_t i = 0; i < k->count; i++)
		if (k->items[i].reason == ASIDE_REPLACED)
			newest = &k->items[i];
	if (newest == NULL || !are_all_partitions(k, COPIES_SETTLED))
		return NULL;
	if (strcmp(k->scrubbed_for, newest->path) != 0) {
		memcpy(k->scrubbed_for, newest->path, sizeof(k->scrubbed_for));
		k->scrub_requested = clock_real_seconds();
		scrubber_run_now(k->scrubber);
	}
	enum scrub_verdict verdict = judge_scrub(k);

	for (size_t i = 0; verdict != SCRUB_UNPROVEN && i < k->count; i++) {
		const struct aside_item *item = &k->items[i];

		if (verdict == SCRUB_CLEAN
			    ? item->reason == ASIDE_REPLACED
			    : !aside_is_protected(item) && erase_aside_is_marked(item))
			return item;
	}
	return NULL;
}

/* ---- the interface ---- */

/* One item at a time, because the free space is measured only once a second. */
static bool delete_one(struct aside_keeper *k)
{
	if (scrubber_is_rebuilding(k->scrubber)) /* its item may be incomplete */
		return false;
	const struct aside_item *verified = choose_verified(k);
	const struct aside_item *item = verified != NULL ? verified : choose_for_space(k);

	if (item == NULL || aside_remove(item) < 0)
		return false;
	if (verified != NULL)
		log_info("data that was kept aside is deleted", LOG_STR("path", item->path),
			 LOG_STR("why", "its replacement is verified"));
	else
		log_warn("data that was kept aside is deleted", LOG_STR("path", item->path),
			 LOG_STR("why", "the disk needs the space"));
	return true;
}

static bool has_lost_item(const struct aside_keeper *k)
{
	for (size_t i = 0; i < k->count; i++)
		if (access(k->items[i].path, F_OK) < 0)
			return true;
	return false;
}

void aside_keeper_step(struct aside_keeper *k)
{
	uint64_t began_ms = clock_boot_ms();

	if (began_ms < k->next_listing_ms && !has_lost_item(k))
		return;
	list_items(k);
	uint64_t pause_ms = PAUSE_MILLISECONDS + PAUSE_FACTOR * (clock_boot_ms() - began_ms);

	if (delete_one(k)) {
		list_items(k);
		pause_ms += UINT64_C(2) * PAUSE_MILLISECONDS;
	}
	k->next_listing_ms = clock_boot_ms() + pause_ms;
}

void aside_keeper_note_copies(struct aside_keeper *k, partition_id p, enum copy_status status)
{
	assert(p.v < k->db->identity.partitions);
	atomic_store_explicit(&k->copies[p.v].status, status, memory_order_relaxed);
}

struct aside_figures aside_keeper_figures(struct aside_keeper *k, enum aside_reason reason)
{
	return (struct aside_figures){ atomic_load(&k->item_counts[reason]),
				       atomic_load(&k->item_bytes[reason]) };
}

struct aside_keeper *aside_keeper_new(struct db *db, struct scrubber *scrubber, const char *dir)
{
	struct aside_keeper *k = mem_zalloc(1, sizeof(*k));

	k->db = db;
	k->scrubber = scrubber;
	k->dir = dir;
	k->copies = mem_zalloc(db->identity.partitions, sizeof(*k->copies));
	list_items(k);
	return k;
}

void aside_keeper_free(struct aside_keeper *k)
{
	free(k->items);
	free(k->copies);
	free(k);
}
