/* sim_bodies.c: the sweep and the conversion of storage/bodies, with real files in bulk/ and a
 * simulated state/ that crashes between any two writes.
 *
 *	sim_bodies [--seeds A..B] [--mistake NAME]
 *
 * A client puts and deletes chunks between their steps, and their steps run between the lookups of
 * a read. Writes fail, the power fails, state/ is rebuilt or replaced by an old copy, an older
 * program writes to it, and erasures run. Two accounts own the chunks, and share some later. Each
 * read must match a model, and each file's group its owners. In the end, all large chunks must be
 * compressed. */
#include "tests/sim/lib/sim_disk.h"
#include "tests/sim/lib/sim_seeds.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/bodies/bulk_convert.h"
#include "storage/bodies/bulk_groups.h"
#include "storage/bodies/bulk_ledger.h"
#include "storage/bodies/bulk_mover.h"
#include "storage/bodies/bulk_sweep.h"
#include "storage/bodies/chunk_record.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/kv/keys.h"

#include <assert.h>
#include <glib.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PARTITIONS = 2, CHUNKS = 48, ACTIONS = 400, SETTLE_STEPS = 700, ERASURE_STEPS = 2000 };

struct sim {
	struct sim_random random;
	char *dir, *why;
	struct sim_disk *disk;
	GHashTable *unsynced; /* the paths of files that were written since their last sync */
	bool is_finalized;

	/* Of the process. */
	const struct kv_ops *disk_ops;
	struct kv_ops ops; /* those, with the changes below */
	uint32_t epoch;
	bool interrupts_lookups;
	struct bulk *bulk;
	uint32_t log[ACTIONS]; /* the files that it refers to */
	size_t log_count;
	struct kv *state, *kv;
	struct bulk_convert *conversion;
	struct kv_snapshot *snapshot;
	uint64_t present, in_snapshot; /* a bit for each chunk; state/ has a copy of the first */
};

static struct sim sim; /* the wrapped functions have no argument for it */
static const char present_key[] = "present";

static bool fail(const char *what, unsigned chunk)
{
	if (sim.why[0] == '\0' && !sim_disk_is_dead(sim.disk))
		(void)snprintf(sim.why, SIM_WHY_BYTES, "%s (chunk %u)", what, chunk);
	return false;
}

/* ---- the chunks ---- */

static struct span key_of(unsigned i, struct key *k)
{
	return key_body(k, (struct pgen){ { (uint16_t)(i % PARTITIONS) }, 1 },
			(guid){ { (uint8_t)i } }, false, 0);
}

/* Returns account 1 or 2, each of which has one mailbox with the same id. */
static account_id owner_of(unsigned i, bool is_second)
{
	return (account_id){ 1 + (i / PARTITIONS + is_second) % 2 };
}

static struct span reference_of(unsigned i, bool is_second, struct key *k)
{
	return key_bodyref(k, (struct pgen){ { (uint16_t)(i % PARTITIONS) }, 1 },
			   (guid){ { (uint8_t)i } }, (mailbox_id){ owner_of(i, is_second).v },
			   (msg_uid){ 1 });
}

static bool is_large(unsigned i)
{
	return i % 7 != 0;
}

/* Some chunks hardly compress, and others so well that their files are merged. */
static struct span chunk_of(unsigned i)
{
	static GString *chunks[CHUNKS];
	struct sim_random random = { i };

	if (chunks[i] == NULL) {
		chunks[i] = g_string_new(NULL);
		g_string_printf(chunks[i], "<chunk %u>", i);
		while (chunks[i]->len < (is_large(i) ? BULK_CHUNK_MIN_BYTES + 100 * i : 500))
			g_string_append_c(chunks[i], i % 5 == 0 ? (char)sim_next(&random) : 'x');
	}
	return span_of(chunks[i]->str, chunks[i]->len);
}

static bool has(uint64_t set, unsigned i)
{
	return (set >> i & 1) != 0;
}

/* ---- the background ---- */

static int announce(void *data)
{
	(void)data;
	return OK;
}

static bool is_finalized(void *data)
{
	(void)data;
	return sim.is_finalized;
}

static const struct compression_gate gate = { is_finalized, announce, NULL, is_finalized,
					      announce };

static void convert(void)
{
	struct convert_step step;

	if (!sim.is_finalized)
		return;
	(void)bulk_convert_step(sim.conversion, sim_chance(&sim.random, 90), &step);
	if (step.has_scanned)
		(void)bulk_convert_end_scan(sim.conversion);
}

static void sweep(unsigned steps)
{
	uint64_t bytes;

	for (unsigned i = 0; i < steps; i++)
		(void)bulk_sweep_step(sim.kv, &bytes);
}

static void release_landing_files(void)
{
	bulk_end_file(sim.bulk, bulk_highest(sim.bulk));
	if (kv_flush(sim.kv) == OK)
		while (sim.log_count > 0)
			bulk_log_unref(sim.bulk, sim.log[--sim.log_count]);
	if (sim.is_finalized)
		bulk_sweep_compress(sim.kv);
}

static void settle(void)
{
	release_landing_files();
	for (unsigned i = 0; i < CHUNKS * 2; i++)
		convert();
	sweep(SETTLE_STEPS);
}

/* ---- the disk ---- */

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker demands these names. */
int __real_file_write(int fd, uint64_t offset, const void *from, size_t bytes);
int __wrap_file_write(int fd, uint64_t offset, const void *from, size_t bytes);
int __wrap_file_sync(int fd);
int __wrap_file_sync_dir(const char *dir);

static char *path_of(int fd)
{
	g_autofree char *link = g_strdup_printf("/proc/self/fd/%d", fd);

	return g_file_read_link(link, NULL);
}

int __wrap_file_write(int fd, uint64_t offset, const void *from, size_t bytes)
{
	g_hash_table_add(sim.unsynced, path_of(fd));
	return __real_file_write(fd, offset, from, bytes);
}

int __wrap_file_sync(int fd)
{
	g_autofree char *path = path_of(fd);

	g_hash_table_remove(sim.unsynced, path);
	return OK;
}

int __wrap_file_sync_dir(const char *dir)
{
	(void)dir;
	return OK;
}
/* NOLINTEND(bugprone-reserved-identifier) */

static gboolean lose_file_end(void *path, void *value, void *data)
{
	struct stat st;

	(void)value;
	(void)data;
	if (stat(path, &st) == 0)
		(void)!truncate(path, (off_t)sim_below(&sim.random, (uint64_t)st.st_size + 1));
	return TRUE;
}

static int get_interrupted(struct kv *kv, enum kv_tier t, enum kv_family f, struct span key,
			   struct buf *ret)
{
	int rc = sim.disk_ops->get_tier(kv, t, f, key, ret);

	if (sim.interrupts_lookups && sim_chance(&sim.random, 50)) {
		sim.interrupts_lookups = false;
		convert();
		sweep(2);
		sim.interrupts_lookups = true;
	}
	return rc;
}

static uint32_t current_epoch(struct kv *kv)
{
	(void)kv;
	return sim.epoch;
}

/* ---- the process ---- */

static void boot(void)
{
	struct kv *state = sim_disk_state(sim.disk);
	struct buf row = { 0 };

	sim.disk_ops = state->ops;
	sim.ops = *state->ops;
	sim.ops.get_tier = get_interrupted;
	sim.ops.epoch = current_epoch;
	state->ops = &sim.ops;
	int rc = bulk_open(sim.dir, &sim.bulk, &row);

	assert(rc == OK);
	sim.state = state;
	sim.log_count = 0;
	bulk_set_gate(sim.bulk, &gate);
	sim.kv = kv_bulk_new(state, sim.bulk);
	sim.conversion = bulk_convert_new(sim.kv);
	rc = kv_get(sim.kv, NULL, KV_SMALL, span_str(present_key), &row);
	sim.present = rc == OK ? be64_get((const uint8_t *)row.at) : 0;
	buf_free(&row);
}

/* The movers' unfinished files stay, as after a crash. */
static void crash(void)
{
	bool is_only_killed = sim_chance(&sim.random, 30);

	sim.snapshot = NULL;
	if (!is_only_killed)
		(void)g_hash_table_foreach_remove(sim.unsynced, lose_file_end, NULL);
	sim_disk_crash_after(sim.disk, 0);
	sim_disk_revive(sim.disk, is_only_killed);
	boot();
}

/* ---- the client ---- */

static void put_present(struct kv_batch *batch, uint64_t present)
{
	uint8_t value[sizeof(present)];

	be64_put(value, present);
	kv_batch_put(batch, KV_SMALL, span_str(present_key), span_of(value, sizeof(value)));
}

static void put_reference(struct kv_batch *batch, unsigned i, bool is_second)
{
	const account_id a = owner_of(i, is_second);
	struct key k;

	kv_batch_put(batch, KV_SMALL,
		     key_mailbox(&k, (struct pgen){ { (uint16_t)(i % PARTITIONS) }, 1 }, a,
				 (mailbox_id){ a.v }),
		     span_of("", 0));
	kv_batch_put(batch, KV_SMALL, reference_of(i, is_second, &k), span_of("", 0));
}

static void share_chunk(unsigned i)
{
	struct kv_batch *batch = kv_batch_new(sim.kv);
	struct key k;

	put_reference(batch, i, true);
	kv_bulk_put_shared(batch, key_of(i, &k));
	(void)kv_write(sim.kv, batch, false);
	kv_batch_free(&batch);
}

/* BG1 */
static void check_groups(void)
{
	g_autoptr(GArray) labels = g_array_new(FALSE, FALSE, sizeof(struct file_label));
	struct bulk_place place;
	struct key k;

	if (bulk_groups_labels(sim.state, labels) < 0)
		return;
	for (unsigned i = 0; i < CHUNKS; i++) {
		if (kv_bulk_place(sim.kv, NULL, key_of(i, &k), &place) < 0)
			continue;
		unsigned group = bulk_groups_find(labels, place.file);

		if (group != GROUP_EVERYONE &&
		    (group != account_group(owner_of(i, false)) ||
		     kv_has(sim.kv, NULL, KV_SMALL, reference_of(i, true, &k)) == 1))
			(void)fail("a chunk is in the file of another group", i);
	}
}

static void change_chunk(unsigned i)
{
	struct kv_batch *batch = kv_batch_new(sim.kv);
	struct span chunk = chunk_of(i);
	uint64_t present = sim.present | UINT64_C(1) << i;
	struct key k;

	put_reference(batch, i, false);
	if (has(sim.present, i) && sim_chance(&sim.random, 70)) {
		present &= ~(UINT64_C(1) << i);
		kv_batch_delete(batch, KV_SMALL, reference_of(i, false, &k));
		kv_batch_delete(batch, KV_SMALL, reference_of(i, true, &k));
		kv_batch_delete(batch, KV_BODY, key_of(i, &k));
	} else if (!is_large(i) || sim_chance(&sim.random, 25)) {
		kv_batch_put(batch, KV_BODY, key_of(i, &k), chunk);
	} else {
		struct bulk_place place = bulk_add(sim.bulk, chunk, bulk_sum(chunk));

		bulk_log_ref(sim.bulk, place.file);
		sim.log[sim.log_count++] = place.file;
		if (bulk_write(sim.bulk) < 0)
			(void)fail("a landing file cannot be written", i);
		kv_batch_put_place(batch, KV_BODY, key_of(i, &k), &place);
	}
	put_present(batch, present);
	if (kv_write(sim.kv, batch, false) == OK)
		sim.present = present;
	kv_batch_free(&batch);
}

static bool check_chunk(const struct kv_snapshot *s, uint64_t present, unsigned i)
{
	struct buf value = { 0 };
	struct key k;
	int exists = kv_has(sim.kv, s, KV_BODY, key_of(i, &k));
	int rc = kv_get(sim.kv, s, KV_BODY, key_of(i, &k), &value);
	bool is_right = has(present, i)
				? exists == 1 && rc == OK && span_eq(buf_span(&value), chunk_of(i))
				: exists == 0 && rc == ERR_NOT_FOUND;

	buf_free(&value);
	return is_right || fail(has(present, i) ? "a read fails" : "a deleted chunk is back", i);
}

static void check_all(const struct kv_snapshot *s, uint64_t present)
{
	for (unsigned i = 0; i < CHUNKS && check_chunk(s, present, i); i++)
		continue;
}

static void renew_snapshot(void)
{
	if (sim.snapshot != NULL) {
		check_all(sim.snapshot, sim.in_snapshot);
		kv_release(sim.kv, &sim.snapshot);
	} else if (kv_snapshot(sim.kv, &sim.snapshot) == OK) {
		sim.in_snapshot = sim.present;
	}
}

/* ---- rare events ---- */

static bool file_contains(const struct bulk_file *file, unsigned i)
{
	char path[PATH_MAX];
	g_autofree char *bytes = NULL;
	gsize size = 0;
	struct key k;
	struct span wanted =
		bulk_is_compressed(file->number) ? key_of(i, &k) : span_of(chunk_of(i).at, 16);

	return g_file_get_contents(bulk_path(path, sim.dir, file->number), &bytes, &size, NULL) &&
	       memmem(bytes, size, wanted.at, wanted.bytes) != NULL;
}

static void erase_first_account(void)
{
	struct bulk_erasure e = { .last_file = bulk_highest(sim.bulk) };
	struct bulk_file *files;
	int rc = 1;

	kv_release(sim.kv, &sim.snapshot);
	(void)bulk_convert_pause(sim.conversion);
	release_landing_files();
	e.is_routine = sim_chance(&sim.random, 50);
	e.spared.of[0] = group_bit(account_group((account_id){ 2 }));
	e.spared.of[1] = ALL_GROUPS;
	for (unsigned i = 0; rc != 0 && i < ERASURE_STEPS && !sim_disk_is_dead(sim.disk); i++) {
		rc = bulk_sweep_erase(sim.kv, &e);
		if (rc == ERR_WOULD_WAIT) /* the disk was full */
			release_landing_files();
	}
	if (rc != 0 && !fail("an erasure does not end", 0))
		return;
	size_t count = bulk_files(sim.bulk, &files);

	for (size_t f = 0; f < count; f++)
		for (unsigned i = 0; i < CHUNKS; i += 2 * PARTITIONS)
			if (!has(sim.present, i) && file_contains(&files[f], i))
				(void)fail("an erasure has left a chunk", i);
	free(files);
}

static int copy_row(void *batch, struct span key, struct span value)
{
	kv_batch_put(batch, KV_BODY, key, value);
	return OK;
}

static int copy_small_row(void *batch, struct span key, struct span value)
{
	kv_batch_put(batch, KV_SMALL, key, value);
	return OK;
}

static int copy_place(void *batch, struct span key, const struct bulk_place *place)
{
	kv_batch_put_place(batch, KV_BODY, key, place);
	return OK;
}

/* The chunks move between the copy and the switch. */
static void rebuild(void)
{
	struct bulk_reader reader;
	struct kv_snapshot *s = NULL;
	struct kv *rebuilt = NULL;

	bulk_enter(sim.bulk, &reader);
	int rc = kv_create_beside(sim.kv, &rebuilt);

	assert(rc == OK);
	struct kv_batch *batch = kv_batch_new(rebuilt);

	rc = kv_snapshot(sim.kv, &s);
	if (rc == OK)
		rc = kv_iterate(sim.kv, s, KV_SMALL, bulk_ledger_places(), copy_small_row, batch);
	for (uint16_t p = 0; rc == OK && p < PARTITIONS; p++)
		rc = kv_bulk_copy_groups(sim.kv, s, (struct pgen){ { p }, 1 }, true, rebuilt);
	if (rc == OK)
		rc = kv_bulk_stored(sim.kv, s, bulk_ledger_places(), copy_row, copy_place, batch);
	if (rc == OK)
		rc = kv_write(rebuilt, batch, false);
	kv_release(sim.kv, &s);
	kv_batch_free(&batch);
	release_landing_files();
	convert();
	sweep((unsigned)sim_below(&sim.random, 40));
	if (rc == OK && !sim_disk_is_dead(sim.disk) && kv_flush(rebuilt) == OK &&
	    kv_replace(sim.kv, &rebuilt) == OK)
		sim.epoch++;
	kv_close(&rebuilt);
	bulk_leave(sim.bulk, &reader);
}

static void put_back_old_state(void)
{
	sim_disk_crash_after(sim.disk, 0);
	sim_disk_full(sim.disk, 0);
	if (!sim.is_finalized || kv_flush(sim.kv) < 0)
		return;
	struct sim_disk *old = sim_disk_clone(sim.disk);

	kv_release(sim.kv, &sim.snapshot);
	settle();
	sim.disk = old;
	boot();
	sweep(SETTLE_STEPS);
	check_all(NULL, sim.present);
}

/* It knows the ledger, but not the index. Like every release, it stores small chunks in rows. */
static void run_older_program(void)
{
	uint8_t ledger[sizeof(uint64_t)], value[BULK_PLACE_BYTES];
	uint64_t present = sim.present;
	struct key k;

	sim_disk_crash_after(sim.disk, 0);
	sim_disk_full(sim.disk, 0);
	if (sim_disk_is_dead(sim.disk))
		return;
	struct kv_batch *batch = kv_batch_new(sim.state);

	for (unsigned i = (unsigned)sim_below(&sim.random, 6); i < CHUNKS; i += 6) {
		present ^= UINT64_C(1) << i;
		put_reference(batch, i, false);
		kv_batch_delete(batch, KV_BODY, key_of(i, &k));
		kv_batch_delete(batch, KV_PLACES, key_of(i, &k));
		if (has(present, i) && !is_large(i))
			kv_batch_put(batch, KV_BODY, key_of(i, &k), chunk_of(i));
		if (!has(present, i) || !is_large(i))
			continue;
		struct bulk_place place = bulk_add(sim.bulk, chunk_of(i), bulk_sum(chunk_of(i)));

		bulk_place_put(value, &place);
		kv_batch_put(batch, KV_PLACES, key_of(i, &k), span_of(value, sizeof(value)));
	}
	be64_put(ledger, (uint64_t)bulk_highest(sim.bulk) << 32);
	kv_batch_put(batch, KV_PLACES, span_str("\xff\xff\xff\xff\xff\xff\xff\xff\xfd"),
		     span_of(ledger, sizeof(ledger)));
	put_present(batch, present);
	if (bulk_write(sim.bulk) < 0 || kv_write(sim.state, batch, false) < 0 ||
	    kv_flush(sim.state) < 0)
		(void)fail("the older program cannot write", 0);
	kv_batch_free(&batch);
	crash();
}

static void work_with_a_fault(void)
{
	fault_fail_nth(1 + sim_below(&sim.random, 6),
		       sim_chance(&sim.random, 50) ? ERR_NO_SPACE : ERR_IO);
	convert();
	sweep(3);
	fault_fail_nth(0, OK);
}

static void rare_event(void)
{
	switch (sim_below(&sim.random, 9)) {
	case 0: erase_first_account(); break;
	case 1: rebuild(); break;
	case 2: put_back_old_state(); break;
	case 3: sim_disk_full(sim.disk, 1 + (unsigned)sim_below(&sim.random, 3)); break;
	case 4: crash(); break;
	case 5: sim.is_finalized = true; break;
	case 6: run_older_program(); break;
	default: sim_disk_crash_after(sim.disk, 1 + sim_below(&sim.random, 12));
	}
}

static void act(void)
{
	unsigned i = (unsigned)sim_below(&sim.random, CHUNKS);
	uint64_t choice = sim_below(&sim.random, 100);

	if (choice < 5 && has(sim.present, i)) {
		share_chunk(i);
	} else if (choice < 40) {
		change_chunk(i);
	} else if (choice < 55) {
		sim.interrupts_lookups = true;
		(void)check_chunk(NULL, sim.present, i);
		sim.interrupts_lookups = false;
	} else if (choice < 72) {
		sweep(1 + i % 4);
	} else if (choice < 78) {
		convert();
	} else if (choice < 84) {
		release_landing_files();
	} else if (choice < 89) {
		renew_snapshot();
	} else if (choice < 93) {
		work_with_a_fault();
	} else {
		rare_event();
	}
	if (sim_disk_is_dead(sim.disk)) {
		crash();
		check_all(NULL, sim.present);
	}
	check_groups();
}

/* ---- the end ---- */

static int reject_large_row(void *data, struct span key, struct span value)
{
	(void)data;
	if (value.bytes >= BULK_CHUNK_MIN_BYTES)
		(void)fail("a large chunk stays in state/",
			   (uint8_t)key.at[KEY_GENERATION_BYTES + 1]);
	return OK;
}

static int add_place(void *live_bytes, struct span key, const struct bulk_place *place)
{
	(void)key;
	*(uint64_t *)live_bytes += bulk_place_extent(place);
	return OK;
}

static void check_settled(void)
{
	uint64_t live_bytes = 0;

	sim_disk_crash_after(sim.disk, 0);
	sim_disk_full(sim.disk, 0);
	kv_release(sim.kv, &sim.snapshot);
	sim.is_finalized = true;
	settle();
	check_all(NULL, sim.present);
	int rc = kv_snapshot(sim.kv, &sim.snapshot);

	if (rc == OK)
		rc = kv_bulk_stored(sim.kv, sim.snapshot, bulk_ledger_places(), reject_large_row,
				    add_place, &live_bytes);
	struct bulk_totals t = bulk_totals(sim.bulk);

	if (rc < 0 || t.landing_bytes > 0)
		(void)fail("a landing file stays", 0);
	if (t.bytes > live_bytes + live_bytes / 4 + CHUNKS)
		(void)fail("more than a fifth of bulk/ stays garbage", 0);
}

static bool run(uint64_t seed, char why[static SIM_WHY_BYTES])
{
	g_autofree char *top = g_dir_make_tmp("sim-bodies-XXXXXX", NULL);

	assert(top != NULL);
	why[0] = '\0';
	sim = (struct sim){ .random = { seed },
			    .dir = g_build_filename(top, "bulk", NULL),
			    .why = why,
			    .disk = sim_disk_new(seed),
			    .unsynced =
				    g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL),
			    .is_finalized = seed % 3 != 0,
			    .epoch = 1 };
	boot();
	for (unsigned i = 0; i < ACTIONS && why[0] == '\0'; i++)
		act();
	if (why[0] == '\0')
		check_settled();
	(void)file_remove_tree(top);
	return why[0] == '\0';
}

int main(int argc, char **argv)
{
	(void)g_setenv("TIDEMARK_BULK_FILE_BYTES", "150000", TRUE);
	(void)g_setenv("TIDEMARK_BULK_STEP_BYTES", "70000", TRUE);
	return sim_seeds_main(argc, argv, run);
}
