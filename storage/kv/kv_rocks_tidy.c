/* kv_rocks_tidy.c: how the disk gets back the room of bodies that were deleted. They leave holes
 * in blob files, which compactions copy to new ones; with little room a pass through the oldest of
 * them is made step by step. */
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/kv/kv_rocks_private.h"
#include "storage/kv/rocks_private.h"

#include <stdio.h>
#include <sys/statvfs.h>

enum { GARBAGE_MIN_BYTES = 32 << 20, BLOB_FILES_MANY = 256 };
/* What is worth it while room is scarce. */
enum { HURRY_MIN_BYTES = 8 << 20, HURRY_PART = 8, HURRY_FILES = 1024, HURRY_FILE_BYTES = 1 << 20 };
enum { LIVE_PARTS_MAX = 8 }; /* no less of a file is expected to live */

struct blobs {
	uint64_t bytes, garbage, files;
};

static bool measure_blobs(struct kv_rocksdb *k, struct blobs *ret)
{
	*ret = (struct blobs){ 0 };
	return kv_rocks_figure(&k->kv, "rocksdb.live-blob-file-size", &ret->bytes) &&
	       kv_rocks_figure(&k->kv, "rocksdb.live-blob-file-garbage-size", &ret->garbage) &&
	       kv_rocks_figure(&k->kv, "rocksdb.num-blob-files", &ret->files);
}

/* Bodies that are deleted leave holes in blob files, and each flush makes a new file. While
 * collecting is on, every compaction copies all that lives in the older half of them into large new
 * ones, however little is to be won: so it is on only while a quarter is garbage, or the files are
 * many and small. */
static bool wants_collecting(struct kv_rocksdb *k)
{
	struct blobs b;
	uint64_t share = k->collects > 0 ? 8 : 4, typical = k->collects > 0 ? 32 << 20 : 8 << 20;

	if (!measure_blobs(k, &b))
		return false;
	return (b.garbage > GARBAGE_MIN_BYTES && b.garbage > b.bytes / share) ||
	       (b.files > BLOB_FILES_MANY && b.bytes / b.files < typical);
}

static void set_options(struct rocks *r, int family, size_t count, const char *const *names,
			const char *const *values)
{
	char *err = NULL;

	rocksdb_set_options_cf(r->db, r->handles[family], (int)count, names, values, &err);
	(void)rocks_err(err, NULL); /* what is there stays where it is: no harm */
}

void kv_rocks_collect_blobs(struct rocks *r, double share)
{
	static const char *const names[] = { "enable_blob_garbage_collection",
					     "blob_garbage_collection_age_cutoff" };
	char cutoff[32];
	const char *values[] = { share > 0 ? "true" : "false", cutoff };

	(void)snprintf(cutoff, sizeof(cutoff), "%.6f", share);
	set_options(r, KV_BODY, 2, names, values);
}

static void set_collecting(struct kv_rocksdb *k, struct rocks *r, double share)
{
	if (share < k->collects || share > k->collects)
		kv_rocks_collect_blobs(r, share);
	k->collects = share;
}

/* With the first table of level 0: a blob file goes when a compaction has met the last
 * deletion of what is in it. */
static void set_hurry(struct kv_rocksdb *k, struct rocks *r, bool hurry)
{
	static const char *const name = "level0_file_num_compaction_trigger";
	char count[16];
	const char *value = count;

	(void)snprintf(count, sizeof(count), "%d", hurry ? 1 : BODY_LEVEL0_TRIGGER);
	if (hurry != k->hurries)
		set_options(r, KV_BODY, 1, &name, &value);
	k->hurries = hurry;
}

/* Much is garbage, or the files are many and small: a small disk can be like this for months. */
static bool is_worth_a_pass(struct kv_rocksdb *k, struct blobs *b)
{
	if (!measure_blobs(k, b))
		return false;
	return (b->garbage > HURRY_MIN_BYTES && b->garbage > b->bytes / HURRY_PART) ||
	       (b->files > HURRY_FILES && b->bytes > HURRY_MIN_BYTES &&
		b->bytes / b->files < HURRY_FILE_BYTES);
}

/* So many bytes of files can be left if there is room for a copy of what lives in them: as much as
 * in others, unless that went wrong before. */
static uint64_t left_with(const struct kv_rocksdb *k, const struct blobs *b, uint64_t room)
{
	uint64_t live = b->garbage < b->bytes ? b->bytes - b->garbage : 0;

	if (k->is_wary || b->bytes == 0)
		return room;
	if (live < b->bytes / LIVE_PARTS_MAX)
		live = b->bytes / LIVE_PARTS_MAX;
	return (uint64_t)((double)room * (double)b->bytes / (double)(live + 1));
}

/* The last of the blob files that a pass can leave; 0: it has no place. Tables of bodies may be
 * written again beside it. */
static uint64_t can_leave(const struct kv_rocksdb *k, struct rocks *r, const struct blobs *b,
			  uint64_t room, uint64_t tables)
{
	return room > tables
		       ? rocks_oldest_blobs(r, HURRY_MIN_BYTES, left_with(k, b, room - tables))
		       : 0;
}

/* A pass through all bodies copies what lives in the oldest blob files to new ones, and then they
 * go: as many as have a place. A copy that finds none breaks state/ (RK2), so half of what is free
 * is left to others. UINT64_MAX: there is too little, and would be enough with the reserve. */
static uint64_t begin_pass(struct kv_rocksdb *k, struct rocks *r)
{
	struct blobs b;
	bool worth = is_worth_a_pass(k, &b);
	uint64_t tables = 0;
	struct statvfs fs;

	if (r->still || fstatvfs(r->dir_fd, &fs) < 0 || !rocks_tables_beside(r, &tables))
		return 0;
	uint64_t room = (uint64_t)fs.f_bavail * fs.f_frsize / 2;
	uint64_t most = room + ROOM_RESERVE_MAX_BYTES / 2;
	set_hurry(k, r, room > tables);
	k->next = 0;
	k->leaving = worth ? can_leave(k, r, &b, room, tables) : 0;
	if (k->leaving > 0)
		return k->copying = room;
	bool helps = worth ? can_leave(k, r, &b, most, tables) > 0
			   : atomic_load(&k->deleted) && room <= tables && most > tables;
	return helps ? UINT64_MAX : 0;
}

static int keep_partition(void *data, struct span key, struct span value)
{
	(void)value;
	*(unsigned *)data = key.bytes < 2 ? 0 : be16_get((const uint8_t *)key.at);
	return 1;
}

/* The pass goes on with the next partition that has bodies. */
static void leave_blobs(struct kv_rocksdb *k, struct rocks *r)
{
	unsigned found = UINT16_MAX;
	uint8_t lo[2], hi[2] = { 0xff, 0xff };
	struct kv_range range = { span_of(lo, 2), span_of(hi, 2) };

	be16_put(lo, (uint16_t)k->next);
	if (kv_rocks_iterate(&k->kv, NULL, KV_BODY, range, keep_partition, &found) < 0 ||
	    found >= UINT16_MAX - 1) {
		k->leaving = 0;
		return;
	}
	k->next = found + 1;
	be16_put(lo, (uint16_t)found);
	be16_put(hi, (uint16_t)k->next);
	(void)rocks_compact(r, KV_BODY, range, true); /* the next write is told of an error */
}

/* A pass that has begun goes on the next time, when others know of it, until its files are gone:
 * what it has copied is not to be copied again. */
static uint64_t hurry_on(struct kv_rocksdb *k, struct rocks *r)
{
	uint64_t files = 0, left = 0;

	if (k->leaving > 0 && kv_rocks_figure(&k->kv, "rocksdb.num-blob-files", &files))
		left = rocks_blobs_left(r, files, k->leaving);
	if (left == 0) {
		k->leaving = 0;
		set_collecting(k, r, 0);
		return begin_pass(k, r);
	}
	set_collecting(k, r, left == files ? 1 : ((double)left + 0.5) / (double)files);
	leave_blobs(k, r);
	return k->leaving > 0 ? k->copying : 0;
}

uint64_t kv_rocks_tidy(struct kv *kv, bool hurry)
{
	struct kv_rocksdb *k = kv_rocks_of(kv);
	uint64_t wanted = 0;

	if (pthread_mutex_trylock(&k->blob_options) != 0)
		return 0; /* an erasure step is doing the same work */
	struct rocks *r = kv_rocks_enter(k);

	if (k->was_collecting_reset)
		k->collects = 0;
	k->was_collecting_reset = false;
	if (atomic_load(&r->broken) == OK && hurry) {
		wanted = hurry_on(k, r);
	} else if (atomic_load(&r->broken) == OK) {
		set_hurry(k, r, false);
		atomic_store(&k->deleted, false);
		k->leaving = 0;
		set_collecting(k, r, wants_collecting(k) ? 0.5 : 0);
	}
	kv_rocks_leave(r);
	pthread_mutex_unlock(&k->blob_options);
	return wanted;
}

void kv_rocks_rest(struct kv *kv, bool rests)
{
	static const char *const name = "disable_auto_compactions";
	struct kv_rocksdb *k = kv_rocks_of(kv);
	const char *value = rests ? "true" : "false";

	if (k->rests == rests)
		return;
	struct rocks *r = kv_rocks_enter(k);
	for (int f = 0; f < ROCKS_FAMILIES && !r->still; f++)
		set_options(r, f, 1, &name, &value);
	kv_rocks_leave(r);
	k->rests = rests;
}
