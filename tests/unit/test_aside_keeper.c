/* Which items that are kept aside give up their space, and when. */
#include "tests/unit/storage_fixture.h"

#include "storage/base/file.h"
#include "storage/datadir/db.h"
#include "storage/erase/aside_keeper.h"
#include "storage/kv/room.h"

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

/* The partition is never settled, so the keeper needs no scrubber. */
static void step_with(struct db *db, const char *dir, uint64_t kib, enum copy_status status)
{
	struct aside_keeper *k = aside_keeper_new(db, NULL, dir);

	free_kib = kib;
	room_look(db->room, 0);
	aside_keeper_note_copies(k, (partition_id){ 0 }, status);
	aside_keeper_step(k);
	aside_keeper_free(k);
}

START_TEST(the_only_copy_gives_way_last)
{
	struct fixture_dir d = dir_make();
	struct db db = { .identity = { .partitions = 1, .clustered = true },
			 .room = room_new(d.path) };
	struct aside_item discarded = item_of(d.path, ASIDE_DISCARDED, 100);
	struct aside_item replaced = item_of(d.path, ASIDE_REPLACED, 100);

	step_with(&db, d.path, PLENTY_KIB, COPIES_ELSEWHERE);
	step_with(&db, d.path, SCARCE_KIB, COPIES_UNKNOWN);
	ck_assert(exists(&replaced));
	step_with(&db, d.path, SCARCE_KIB, COPIES_ELSEWHERE);
	ck_assert(!exists(&replaced));
	step_with(&db, d.path, SCARCE_KIB, COPIES_ELSEWHERE);
	step_with(&db, d.path, 0, COPIES_ELSEWHERE); /* its 100 KiB would not help */
	ck_assert(exists(&discarded));

	replaced = item_of(d.path, ASIDE_REPLACED, 100);
	step_with(&db, d.path, 2000, COPIES_UNKNOWN);
	ck_assert(!exists(&replaced) && exists(&discarded));
	step_with(&db, d.path, 2000, COPIES_UNKNOWN);
	ck_assert(!exists(&discarded));
	room_free(&db.room);
	dir_remove(&d);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("aside_keeper");
	TCase *t = tcase_create("aside_keeper");

	tcase_add_test(t, the_only_copy_gives_way_last);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
