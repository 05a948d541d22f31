/* fuzz_files.c: the small files of the data directory, and the files of RocksDB that we read
 * ourselves, with any contents; also the installation record and the requests to verify a copy. The
 * target supplies the checksums that cover a whole file. */
#include "tests/fuzz/parts.h"
#include "tests/sim/lib/sim_process.h"

#include "replication/partition/last_run.h"
#include "replication/partition/renumber_wanted.h"
#include "replication/standby/standby_files.h"
#include "server/admin/user.h"
#include "server/main/installation.h"
#include "server/main/stores_file.h"
#include "server/main/verify_copy.h"
#include "server/mta/mta_logins.h"
#include "server/status/offsite_time.h"
#include "storage/backup/data_copy.h"
#include "storage/base/encode.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/datadir/identity.h"
#include "storage/erase/erase_aside.h"
#include "storage/erase/erasure_file.h"
#include "storage/kv/blob_salvage.h"
#include "storage/kv/rocks_inventory.h"
#include "storage/log/marks.h"

#include <assert.h>
#include <glib.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

enum { PARTITIONS = 4, MARKS_HEADER_BYTES = 4096, MARK_BYTES = 64 };

static const char this_boot[] = "0123456789abcdef0123456789abcdef";
static char dir[64];

static const char *path_of(const char *name)
{
	static char path[PATH_MAX];

	return file_join(path, dir, name);
}

static void put_file(const char *name, struct span contents)
{
	int rc = file_replace(path_of(name), contents.at, contents.bytes);

	assert(rc == OK);
}

/* ---- who the node is ---- */

static void assert_identity(const struct db_identity *expected, unsigned protocol)
{
	unsigned stored = protocol;

	assert(!identity_is_damaged(dir, expected, &stored) && stored <= PROTOCOL_NEWEST);
}

/* An accepted or salvaged identity stays the same when the file is written again. */
static void check_node(struct span contents)
{
	struct db_identity id = { .partitions = PARTITIONS };
	struct buf why = { 0 };
	unsigned protocol;
	bool is_new;

	put_file("node", contents);
	if (identity_open(dir, 0, &id, &why) == OK) {
		assert(id.node > 0 && id.partitions > 0 && id.partitions < UINT16_MAX);
		int rc = identity_refuse_older(dir, FEATURE_STANDBY, &why);

		assert(rc == OK);
		assert_identity(&id, FEATURE_STANDBY);
	} else if (identity_salvage(dir, &id, &protocol, &is_new)) {
		int rc = identity_repair(dir, &id, protocol);

		assert(rc == OK && why.bytes > 0 && !id.clustered);
		assert_identity(&id, protocol);
	}
	buf_free(&why);
}

/* Whatever the file held, it records the next start. */
static void check_boots(struct span contents)
{
	put_file("boots", contents);
	int rc = identity_begin(dir, this_boot);

	assert(rc == OK && identity_ran_as(dir, this_boot));
	rc = identity_registered(dir, this_boot);
	assert(rc == OK && identity_ran_as(dir, this_boot));
}

/* No replica counts as verified unless the stop line fits the file `boots`, which the fuzzer cannot
 * compute. */
static void check_verified(struct span contents)
{
	struct buf file = { 0 };
	int rc = identity_begin(dir, this_boot);

	assert(rc == OK);
	buf_put_span(&file, contents);
	buf_printf(&file, "%016" PRIx64 "\n", (uint64_t)XXH64(contents.at, contents.bytes, 0));
	put_file("verified", buf_span(&file));
	struct last_run *l = last_run_open(dir, PARTITIONS, NULL);

	last_run_judge(l, this_boot);
	for (partition_id p = { 0 }; p.v < PARTITIONS; p.v++)
		assert(last_run_origin(l, p) != ORIGIN_CLEAN_STOP);
	last_run_free(&l);
	buf_free(&file);
}

/* Any record protects an empty directory (IR1), and is replaced unless it is foreign text (IR4). */
static void check_installation(struct span contents)
{
	char record[PATH_MAX], empty[PATH_MAX];
	struct config running = { .data = dir, .installation_record = record };
	struct config unmounted = { .data = empty, .installation_record = record };
	struct db_identity id;
	struct buf why = { 0 };
	int rc = identity_open(dir, PARTITIONS, &id, &why);

	assert(rc == OK);
	(void)file_join(record, dir, "installation");
	(void)file_join(empty, dir, "empty");
	put_file("installation", contents);
	rc = installation_check_start(&unmounted, &why);
	assert(rc == ERR_DENIED && g_utf8_validate_len(why.at, why.bytes, NULL));
	if (installation_check_place(&running, &why) == OK) {
		installation_update(&running);
		buf_reset(&why);
		rc = installation_check_start(&unmounted, &why);
		assert(rc == ERR_DENIED && memmem(why.at, why.bytes, id.cluster, 8) != NULL);
	}
	buf_free(&why);
}

/* ---- marks ---- */

static struct log_pos position_of(partition_id p)
{
	return (struct log_pos){ { 100U + p.v }, 7 };
}

static void write_marks(void)
{
	struct marks *m = NULL;
	int rc = marks_open(path_of("marks"), PARTITIONS, &m);

	assert(rc == OK);
	for (partition_id p = { 0 }; p.v < PARTITIONS; p.v++)
		marks_set(m, p, position_of(p));
	rc = marks_write(m);
	assert(rc == OK);
	marks_close(&m);
}

/* Each pair of bytes names a bit to flip in the header's fields or in a slot. Damage never yields
 * a wrong mark, and a single flipped bit loses none. */
static void check_marks(struct span flips)
{
	enum { FIELD_BYTES = 16, SLOTS_BYTES = 2 * PARTITIONS * MARK_BYTES };
	struct marks *m = NULL;
	char *file = NULL;
	gsize bytes = 0;

	write_marks();
	(void)g_file_get_contents(path_of("marks"), &file, &bytes, NULL);
	assert(bytes == MARKS_HEADER_BYTES + SLOTS_BYTES);
	for (size_t i = 0; i + 2 <= flips.bytes; i += 2) {
		unsigned bit = be16_get((const uint8_t *)flips.at + i);
		size_t at = bit / 8 % (FIELD_BYTES + SLOTS_BYTES);

		at += at < FIELD_BYTES ? 0 : MARKS_HEADER_BYTES - FIELD_BYTES;
		file[at] = (char)(file[at] ^ 1 << bit % 8);
	}
	put_file("marks", span_of(file, bytes));
	unsigned stored = marks_stored_partitions(path_of("marks"));
	int rc = marks_open(path_of("marks"), PARTITIONS, &m);

	assert(stored == 0 || stored == PARTITIONS);
	assert(rc == OK || (rc == ERR_CORRUPT && flips.bytes >= 4));
	for (partition_id p = { 0 }; rc == OK && p.v < PARTITIONS; p.v++)
		assert(marks_has(m, p) ? marks_get(m, p).seq.v == position_of(p).seq.v
				       : marks_damaged(m, p) && flips.bytes >= 4);
	marks_close(&m);
	g_free(file);
}

/* ---- a standby ---- */

/* A state has an entry for each partition, and survives saving. */
static void check_standby_point(struct span contents)
{
	struct buf file = { 0 };
	uint8_t sum[8];
	struct arena a;

	arena_init(&a);
	be64_put(sum, XXH3_64bits(contents.at, contents.bytes));
	buf_put(&file, sum, sizeof(sum));
	buf_put_span(&file, contents);
	put_file("standby-point", buf_span(&file));
	const Tm__StandbyState *s = standby_state_load(dir, PARTITIONS, &a);
	const Tm__StandbyState *all[] = { s,
					  s->installation == NULL ? s : s->installation->result };
	int rc = standby_state_save(dir, s);

	for (size_t i = 0; i < G_N_ELEMENTS(all); i++)
		assert(all[i]->point == NULL ||
		       (all[i]->point->n_seqs == PARTITIONS && all[i]->n_sums == PARTITIONS &&
			all[i]->point->n_versions == PARTITIONS));
	const Tm__StandbyState *again = standby_state_load(dir, PARTITIONS, &a);

	assert(rc == OK && span_eq(encode_arena(&a, &s->base), encode_arena(&a, &again->base)));
	buf_free(&file);
	arena_free(&a);
}

/* ---- erasure ---- */

/* Appends the checksum to `contents`. Returns false if that file is refused, and otherwise what the
 * eraser would save in *ret, without the checksum. */
static bool rewrite_erasure(struct span contents, struct buf *ret)
{
	struct erasure_partition partitions[PARTITIONS] = { 0 };
	struct erasure_state s = { .partition_count = PARTITIONS, .partitions = partitions };
	uint8_t sum[8];

	be64_put(sum, XXH3_64bits(contents.at, contents.bytes));
	buf_put_span(ret, contents);
	buf_put(ret, sum, sizeof(sum));
	put_file("erasure", buf_span(ret));
	if (!erasure_file_read(dir, &s))
		return false;
	erasure_file_encode(&s, ret);
	ret->bytes -= sizeof(sum);
	if (s.requests.count > 0) { /* The requests are written as they were read. */
		size_t at = contents.bytes - sizeof(s.requests) - sizeof(uint64_t[PARTITIONS][2]);

		assert(ret->bytes == contents.bytes);
		assert(memcmp(ret->at + at, contents.at + at, contents.bytes - at) == 0);
	}
	buf_free(&s.state.next);
	buf_free(&s.index.next);
	return true;
}

/* What is accepted can be saved, and then stays the same. */
static void check_erasure(struct span contents)
{
	struct buf once = { 0 }, twice = { 0 };

	if (rewrite_erasure(contents, &once)) {
		bool is_valid = rewrite_erasure(buf_span(&once), &twice);

		assert(is_valid && span_eq(buf_span(&once), buf_span(&twice)));
	}
	buf_free(&once);
	buf_free(&twice);
}

/* The first line names an item, the second is its file `unerased`, and the others are the file
 * `erasure-partitions`. Only that item is listed, and even a damaged mark blocks the erasure. */
static void check_aside(struct span input)
{
	struct span name = take_input_line(&input), mark = take_input_line(&input);
	char *item = g_strdup_printf("aside/%.*s", (int)MIN(name.bytes, 100), name.at);

	(void)g_strdelimit(item + strlen("aside/"), "/.", '_');
	char *marked = g_strconcat(item, "/unerased", NULL);
	struct erasure_partition partitions[PARTITIONS] = { { .in_sync_at = 1 } };
	const struct erasure_state state = {
		.pending = 1, .running = 1, .partition_count = PARTITIONS, .partitions = partitions
	};
	struct aside_item *items = NULL;
	size_t count = 0;
	int rc = g_mkdir_with_parents(path_of(item), 0700);

	assert(rc == 0);
	if (mark.bytes > 0)
		put_file(marked, mark);
	put_file("erasure-partitions", input);
	struct erase_aside *e = erase_aside_new(dir, true, &state);
	struct aside_backlog backlog = erase_aside_update(e, 1);

	rc = aside_list(dir, &items, &count);
	assert(rc == OK && count <= 1 && (count == 0 || strcmp(items->path, path_of(item)) == 0));
	assert((backlog.blocked_since != 0) == (count == 1 && mark.bytes > 0));
	rc = erase_aside_step(e);
	assert(rc == OK);
	erase_aside_free(e);
	free(items);
	g_free(marked);
	g_free(item);
}

/* ---- RocksDB ---- */

/* The corpus has a blob file with one value. Salvage returns that value or none. */
static void check_blobs(struct span contents)
{
	struct kv_file f = { .kind = KV_FILE_BLOB, .bytes = contents.bytes, .name = "1.blob" };
	struct blob_salvage *s = NULL;
	struct buf value = { 0 };

	put_file(f.name, contents);
	int verdict = kv_file_verify(dir, &f, kv_pacer_unlimited());
	int rc = blob_salvage_open(dir, &f, 1, kv_pacer_unlimited(), &s);

	assert(rc == OK && (verdict == OK || verdict == ERR_CORRUPT));
	rc = blob_salvage_get(s, span_str("key"), &value);
	assert(rc == ERR_NOT_FOUND ||
	       (rc == OK && verdict != OK && span_eq(buf_span(&value), span_str("value"))));
	blob_salvage_close(&s);
	buf_free(&value);
}

/* ---- backups and object stores ---- */

/* A backup's name stays a line of its own, and only an incomplete backup changes the time. */
static void check_copied(struct span contents)
{
	struct sim_disk *disk = sim_disk_new(1);
	struct data_copy_facts facts;
	struct db *db = NULL;
	int rc = sim_process_db(disk, PARTITIONS, &db);

	assert(rc == OK);
	put_file("copied", contents);
	struct data_copy *c = data_copy_new(db, dir);

	data_copy_look(c, &facts);
	assert(strchr(facts.after, '\n') == NULL);
	assert(data_copy_was_incomplete(c) || data_copy_taken_at(c) > 0);
	data_copy_free(&c);
	db_close(&db);
	sim_disk_free(&disk);
}

/* The input is the stdin of tidemarkd --verify-copy. Either it prints results, or one error. */
static void check_verify_requests(struct span requests)
{
	if (requests.bytes == 0 || memmem(requests.at, requests.bytes, "..", 2) != NULL)
		return; /* The names must stay within the directory. */
	FILE *in = stdin, *out = stdout, *err = stderr;
	char *text = g_memdup2(requests.at, requests.bytes), *printed = NULL;
	size_t bytes = 0;

	stdin = fmemopen(text, requests.bytes, "r");
	stdout = stderr = open_memstream(&printed, &bytes);
	int code = verify_copy_main(dir);

	(void)fclose(stdin);
	(void)fclose(stdout);
	stdin = in;
	stdout = out;
	stderr = err;
	assert((code != EXIT_SUCCESS) == g_str_has_prefix(printed, "tidemarkd: "));
	free(printed);
	g_free(text);
}

/* A configuration without stores does not make the node forget one that is in use. */
static void check_stores(struct span contents)
{
	static const struct config no_stores;

	put_file("stores", contents);
	json_t *before = stores_file_use(dir);

	stores_file_update(dir, &no_stores);
	json_t *after = stores_file_use(dir);

	assert(json_object_size(before) == 0 || json_equal(before, after));
	json_decref(before);
	json_decref(after);
}

/* ---- files of a line or a list ---- */

static void check_others(struct span contents)
{
	static const char *const names[] = { "CURRENT", "offsite", "renumber", "smtp-logins",
					     "admin-tokens" };
	const struct mta_client client = { 1, "192.0.2.1", span_str("ann") };
	char manifest[KV_FILE_NAME_BYTES];
	struct admin_user user;

	for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
		put_file(names[i], contents);
	if (rocks_manifest_name(dir, manifest) == OK)
		assert(g_regex_match_simple("^MANIFEST-[0-9]+\\z", manifest, G_REGEX_RAW, 0));
	assert(offsite_time_read(dir) >= 0);
	if (admin_user_find(path_of("admin-tokens"), span_str(this_boot), &user))
		assert(user.name[0] != '\0' &&
		       (user.right == ADMIN_DOMAIN) == (user.domain[0] != '\0'));

	struct renumber_wanted *w = renumber_wanted_open(dir, PARTITIONS);

	if (contents.bytes == 0 || contents.at[contents.bytes - 1] != '\n') /* truncated */
		for (partition_id p = { 0 }; p.v < PARTITIONS; p.v++)
			assert(renumber_wanted_has(w, p));
	renumber_wanted_free(&w);

	struct mta_logins *logins = mta_logins_open(dir);

	mta_logins_put(logins, &client, 3);
	mta_logins_close(&logins);
	logins = mta_logins_open(dir);
	assert(mta_logins_find(logins, &client) == 3);
	mta_logins_close(&logins);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	static const struct fuzz_part parts[] = {
		{ 'n', check_node },
		{ 'b', check_boots },
		{ 'v', check_verified },
		{ 'm', check_marks },
		{ 's', check_standby_point },
		{ 'a', check_aside },
		{ 'l', check_blobs },
		{ 'c', check_copied },
		{ 'j', check_stores },
		{ 'o', check_others },
		{ 'i', check_installation },
		{ 'e', check_erasure },
		{ 'r', check_verify_requests },
	};

	log_set_level(LOG_LEVEL_ERROR);
	(void)g_snprintf(dir, sizeof(dir), "%s/tidemark-fuzz-XXXXXX",
			 access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
	const char *made = mkdtemp(dir);

	assert(made != NULL);
	run_part(parts, G_N_ELEMENTS(parts), span_of(data, bytes));
	(void)file_remove_tree(dir);
	return 0;
}
