/* Which items that are kept aside are deleted, and when. */
#include "tests/unit/storage_fixture.h"

#include "storage/base/clock.h"
#include "storage/base/file.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/datadir/db.h"
#include "storage/erase/aside_keeper.h"
#include "storage/kv/room.h"
#include "storage/scrub/scrub_private.h"

#include <fcntl.h>
#include <sys/statvfs.h>

/* The reserve has 4 MiB. Space is scarce below 8 MiB, and short below 1 MiB. */
enum { KIB = 1 << 10, TOTAL_KIB = 64 << 10, PLENTY_KIB = 32 << 10, SCARCE_KIB = 6 << 10 };

static uint64_t free_kib;

int statvfs(const char *file, struct statvfs *buf)
{
	(void)file;
	*buf = (struct statvfs){ .f_frsize = KIB, .f_blocks = TOTAL_KIB, .f_bavail = free_kib };
	return 0;
}

static struct aside_item item_of(const char *dir, enum aside_reason reason, off_t kib)
{
	struct aside_item item;
	char path[PATH_MAX + 8];

	ck_assert_int_eq(aside_create(dir, reason, ASIDE_ALL_PARTITIONS, &item), OK);
	(void)snprintf(path, sizeof(path), "%s/file", item.path);
	ck_assert_int_eq(file_replace(path, "", 0), OK);
	ck_assert_int_eq(truncate(path, kib * KIB), 0);
	return item;
}

static bool exists(const struct aside_item *item)
{
	return access(item->path, F_OK) == 0;
}

/* A cluster node with one partition. Its scrubber does not run. */
struct site {
	struct fixture_dir dir;
	struct db *db;
	struct scrubber *scrubber;
};

static void site_open(struct site *s)
{
	static const _Atomic unsigned stopped;
	struct buf why = { 0 };

	free_kib = PLENTY_KIB;
	s->dir = dir_make();
	s->db = db_new();
	s->db->identity = (struct db_identity){ .partitions = 1, .clustered = true };
	s->db->room = room_new(s->dir.path);
	s->db->young = young_new();
	char path[PATH_MAX];
	struct kv *state = NULL;

	ck_assert_int_eq(bulk_open(file_join(path, s->dir.path, "bulk"), &s->db->bulk, &why), OK);
	ck_assert_int_eq(
		kv_rocksdb_open(
			&(struct kv_rocksdb_options){ .dir = file_join(path, s->dir.path, "state"),
						      .access = ROCKS_CREATE,
						      .cache_bytes = 1 << 20,
						      .threads = 1 },
			&state, &why),
		OK);
	s->db->state_kv = kv_bulk_new(state, s->db->bulk);
	ck_assert_int_eq(store_open(s->db->state_kv, s->db->young, 1, &s->db->store), OK);
	s->scrubber = scrubber_new(&(struct scrubber_options){
		.db = s->db, .dir = s->dir.path, .stopped_partitions = &stopped });
}

static void site_close(struct site *s)
{
	db_close(&s->db);
	scrubber_free(&s->scrubber);
	dir_remove(&s->dir);
}

static void step_with(struct site *s, uint64_t kib, enum copy_status status)
{
	struct aside_keeper *k = aside_keeper_new(s->db, s->scrubber, s->dir.path);

	free_kib = kib;
	room_look(s->db->room, 0);
	aside_keeper_note_copies(k, (partition_id){ 0 }, status);
	aside_keeper_step(k);
	aside_keeper_free(k);
}

/* Ends the scrub that the keeper requests, and lets it decide. */
static void step_after_scrub(struct site *s)
{
	struct aside_keeper *k = aside_keeper_new(s->db, s->scrubber, s->dir.path);
	struct aside_item trigger = item_of(s->dir.path, ASIDE_DISCARDED, 0);

	aside_keeper_note_copies(k, (partition_id){ 0 }, COPIES_SETTLED);
	aside_keeper_step(k);
	ck_assert(s->scrubber->on_request);
	s->scrubber->on_request = false;
	s->scrubber->finished = clock_real_seconds();
	s->scrubber->is_complete = true;
	ck_assert_int_eq(aside_remove(&trigger), OK); /* which ends the keeper's pause */
	aside_keeper_step(k);
	aside_keeper_free(k);
}

static const struct damage lost_chunk = { .area = SCRUB_BULK, .key_bytes = 1 };

START_TEST(a_full_disk_spares_discarded_changes)
{
	struct site s;

	site_open(&s);
	struct aside_item discarded = item_of(s.dir.path, ASIDE_DISCARDED, 100);
	struct aside_item replaced = item_of(s.dir.path, ASIDE_REPLACED, 100);

	step_with(&s, PLENTY_KIB, COPIES_ELSEWHERE);
	step_with(&s, SCARCE_KIB, COPIES_UNKNOWN);
	ck_assert(exists(&replaced));
	step_with(&s, SCARCE_KIB, COPIES_ELSEWHERE);
	ck_assert(!exists(&replaced));

	replaced = item_of(s.dir.path, ASIDE_REPLACED, 100);
	step_with(&s, 0, COPIES_UNKNOWN); /* its 100 KiB would not help */
	ck_assert(exists(&replaced));
	step_with(&s, 2000, COPIES_UNKNOWN);
	ck_assert(!exists(&replaced));
	step_with(&s, 2000, COPIES_UNKNOWN);
	step_with(&s, 2000, COPIES_ELSEWHERE);
	ck_assert(exists(&discarded));
	site_close(&s);
}
END_TEST

START_TEST(a_protected_item_gives_way_only_to_its_replacement)
{
	struct site s;

	site_open(&s);
	struct aside_item item = item_of(s.dir.path, ASIDE_REPLACED, 4000);

	ck_assert_int_eq(aside_protect(&item), OK);
	step_with(&s, PLENTY_KIB, COPIES_UNKNOWN);
	step_with(&s, 0, COPIES_UNKNOWN);
	step_with(&s, 0, COPIES_SETTLED);
	ck_assert(scrub_damage_add(s.scrubber, lost_chunk));
	step_with(&s, 0, COPIES_ELSEWHERE);
	ck_assert(exists(&item));
	scrub_damage_forget(s.scrubber, &lost_chunk);
	step_with(&s, 0, COPIES_ELSEWHERE);
	ck_assert(!exists(&item));
	site_close(&s);
}
END_TEST

static void mark_for_erasure(const struct aside_item *item)
{
	char path[PATH_MAX];

	ck_assert_int_eq(file_replace(file_join(path, item->path, "unerased"), "1\n", 2), OK);
}

START_TEST(an_erasure_needs_a_scrub_and_passes_lost_bodies)
{
	static const struct damage table = { .area = SCRUB_STATE, .file = "000001.sst" };
	struct site s;

	site_open(&s);
	struct aside_item kept = item_of(s.dir.path, ASIDE_REPLACED, 100);
	struct aside_item plain = item_of(s.dir.path, ASIDE_REPLACED, 100);

	ck_assert_int_eq(aside_protect(&kept), OK);
	mark_for_erasure(&kept);
	ck_assert(scrub_damage_add(s.scrubber, lost_chunk));
	step_after_scrub(&s);
	mark_for_erasure(&plain);
	step_with(&s, PLENTY_KIB, COPIES_SETTLED);
	ck_assert(scrub_damage_add(s.scrubber, table));
	step_after_scrub(&s);
	ck_assert(exists(&plain));
	scrub_damage_forget(s.scrubber, &table);
	step_after_scrub(&s);
	ck_assert(exists(&kept) && !exists(&plain));
	scrub_damage_forget(s.scrubber, &lost_chunk);
	step_after_scrub(&s);
	ck_assert(!exists(&kept));
	site_close(&s);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("aside_keeper");
	TCase *t = tcase_create("aside_keeper");

	tcase_add_test(t, a_full_disk_spares_discarded_changes);
	tcase_add_test(t, a_protected_item_gives_way_only_to_its_replacement);
	tcase_add_test(t, an_erasure_needs_a_scrub_and_passes_lost_bodies);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
