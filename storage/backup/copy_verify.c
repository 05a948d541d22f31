#include "storage/backup/copy_verify.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/hash_key.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/log/marks.h"
#include "storage/scrub/body_survey.h"
#include "storage/state/body_inventory.h"
#include "storage/state/generation.h"
#include "storage/state/store_cold.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

static const char bulk_prefix[] = "bulk/";

struct verifier {
	const struct copy_verification *v;
	GHashTable *bulk_files; /* by file number: the index in v->files, plus 1 */
	GHashTable *suspects;   /* the ids of bodies with an unreadable chunk in bulk/ */
	GHashTable *lost;       /* the ids of bodies that their packs have lost */
	bool doubts_state;      /* CV1 has failed */
	bool doubts_places;     /* some could not be read */
};

static struct copy_file *file_at(const struct verifier *s, size_t i)
{
	return &g_array_index(s->v->files, struct copy_file, i);
}

static bool is_fatal(int rc)
{
	return rc == ERR_CLOSED || rc == ERR_NO_MEMORY;
}

/* Appends a file that the rows need and that was not asked for. Returns its index. */
static size_t add_faulty_file(struct verifier *s, const char *name)
{
	char *path = g_build_filename(s->v->copy->dir, name, NULL);
	struct copy_file file = {
		.from = UINT64_MAX,
		.verdict = g_file_test(path, G_FILE_TEST_EXISTS) ? COPY_DAMAGED : COPY_ABSENT,
	};

	g_strlcpy(file.name, name, sizeof(file.name));
	g_array_append_val(s->v->files, file);
	g_free(path);
	return s->v->files->len - 1;
}

/* ---- state/ ---- */

/* Returns false if the file has no checksums of its own. */
static bool state_file_kind(const char *name, enum kv_file_kind *ret)
{
	if (g_str_has_suffix(name, ".sst"))
		*ret = KV_FILE_TABLE;
	else if (g_str_has_suffix(name, ".blob"))
		*ret = KV_FILE_BLOB;
	else if (g_str_has_prefix(name, "state/MANIFEST-"))
		*ret = KV_FILE_MANIFEST;
	else
		return false;
	return true;
}

/* Returns 0 if the file does not exist. */
static uint64_t copy_file_bytes(const struct copy_store *copy, const char *name)
{
	char *path = g_build_filename(copy->dir, name, NULL);
	struct stat st;
	uint64_t bytes = stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;

	g_free(path);
	return bytes;
}

/* `blob_family` is UINT32_MAX if the manifest lists no blob file. */
static int verify_state_file(struct verifier *s, struct copy_file *file, uint32_t blob_family)
{
	const struct copy_store *copy = s->v->copy;
	struct kv_file f = { .family = blob_family };

	if (!state_file_kind(file->name, &f.kind)) {
		bool is_broken = copy->state == NULL && g_str_equal(file->name, "state/CURRENT");

		file->verdict = is_broken ? COPY_DAMAGED : COPY_INTACT;
		return OK;
	}
	if (f.kind == KV_FILE_BLOB && blob_family == UINT32_MAX) {
		file->verdict = copy->state == NULL ? COPY_UNVERIFIED : COPY_INTACT;
		return OK;
	}
	g_strlcpy(f.name, file->name, sizeof(f.name));
	f.bytes = copy_file_bytes(copy, file->name);
	int rc = kv_file_verify(copy->dir, &f, s->v->pacer);

	file->verdict = rc == OK ? COPY_INTACT : COPY_DAMAGED;
	s->doubts_state = s->doubts_state || rc != OK;
	return rc == ERR_CORRUPT ? OK : rc;
}

/* CV1 */
static void check_listed_file(struct verifier *s, const struct kv_file *listed)
{
	char name[KV_FILE_NAME_BYTES + 8];

	(void)snprintf(name, sizeof(name), "state/%s", listed->name);
	if (copy_file_bytes(s->v->copy, name) >= MAX(listed->bytes, 1))
		return;
	s->doubts_state = true;
	for (guint i = 0; i < s->v->files->len; i++)
		if (g_str_equal(file_at(s, i)->name, name))
			return;
	(void)add_faulty_file(s, name);
}

static int verify_state_files(struct verifier *s)
{
	struct kv *state = s->v->copy->state;
	struct kv_file *listed = NULL;
	size_t count = state == NULL ? 0 : kv_files(state, &listed);
	uint32_t blob_family = UINT32_MAX, number;
	int rc = OK;

	for (size_t i = 0; i < count; i++)
		if (listed[i].kind == KV_FILE_BLOB)
			blob_family = listed[i].family;
	for (guint i = 0; rc == OK && i < s->v->files->len; i++) {
		struct copy_file *file = file_at(s, i);

		file->verdict = COPY_UNVERIFIED;
		if (g_str_has_prefix(file->name, bulk_prefix) &&
		    (number = bulk_file_named(file->name + sizeof(bulk_prefix) - 1)) != 0)
			g_hash_table_insert(s->bulk_files, GUINT_TO_POINTER(number),
					    GUINT_TO_POINTER(i + 1));
		else
			rc = verify_state_file(s, file, blob_family);
	}
	for (size_t i = 0; i < count; i++)
		check_listed_file(s, &listed[i]);
	free(listed);
	return rc;
}

/* ---- bulk/ ---- */

/* Returns NULL if the file was not asked for. */
static struct copy_file *bulk_file_of(const struct verifier *s, uint32_t number)
{
	guint i = GPOINTER_TO_UINT(g_hash_table_lookup(s->bulk_files, GUINT_TO_POINTER(number)));

	return i == 0 ? NULL : file_at(s, i - 1);
}

static void blame_file(struct verifier *s, uint32_t number)
{
	struct copy_file *file = bulk_file_of(s, number);
	char name[PATH_MAX];

	if (file != NULL && file->verdict != COPY_ABSENT)
		file->verdict = COPY_DAMAGED;
	if (file != NULL)
		return;
	bulk_path(name, "bulk", number);
	g_hash_table_insert(s->bulk_files, GUINT_TO_POINTER(number),
			    GSIZE_TO_POINTER(add_faulty_file(s, name) + 1));
}

/* A repair may have put an intact chunk into state/, which hides the place. */
static bool is_lost_with_place(const struct body_rows *rows, struct span key)
{
	struct buf chunk = { 0 };
	bool is_lost = body_inventory_needs(rows, key) != 0 &&
		       kv_get(rows->kv, NULL, KV_BODY, key, &chunk) != OK;

	buf_free(&chunk);
	return is_lost;
}

/* CV2 */
static int verify_chunk(void *data, struct span key, const struct bulk_place *place)
{
	struct verifier *s = data;
	const struct copy_file *file = bulk_file_of(s, place->file);
	const struct copy_store *copy = s->v->copy;
	struct bulk *bulk = copy->bulk;
	struct key_parts parts;
	int rc = bulk_holds(bulk, place) ? OK : ERR_CORRUPT;

	if (rc == OK && file != NULL && bulk_place_end(place) > file->from)
		rc = s->v->pacer.step(s->v->pacer.data, bulk_place_extent(place))
			     ? bulk_verify(bulk, place)
			     : ERR_CLOSED;
	if (rc == OK || is_fatal(rc))
		return rc;
	if (!key_get(key, &parts) || parts.p.partition.v >= store_partitions(copy->store))
		return ERR_CORRUPT;
	const struct body_rows rows = { copy->state, NULL,
					store_pgen(copy->store, parts.p.partition) };

	/* A later backup may need this snapshot, and would not verify its files again. */
	if (parts.p.generation != rows.p.generation && file != NULL)
		blame_file(s, place->file);
	if (parts.p.generation != rows.p.generation || !is_lost_with_place(&rows, key))
		return OK;
	g_hash_table_add(s->suspects, g_memdup2(&parts.guid, sizeof(parts.guid)));
	if (bulk_place_is_lost(place))
		return OK;
	blame_file(s, place->file);
	g_array_append_vals(s->v->gaps, place, 1);
	return OK;
}

/* Damage in one partition does not hide the others. */
static int verify_all_chunks(struct verifier *s)
{
	const struct copy_store *copy = s->v->copy;

	for (partition_id p = { 0 }; p.v < store_partitions(copy->store); p.v++) {
		struct key lo, hi;
		const struct pgen first = { p, 0 }, after = { { (uint16_t)(p.v + 1) }, 0 };
		int rc = kv_bulk_places(
			copy->state,
			(struct kv_range){ key_generation(&lo, first), key_generation(&hi, after) },
			verify_chunk, s);

		if (is_fatal(rc))
			return rc;
		s->doubts_places = s->doubts_places || rc != OK;
	}
	return OK;
}

static int verify_chunks(struct verifier *s)
{
	int rc = s->v->reads_all || s->doubts_state
			 ? ERR_CORRUPT
			 : kv_bulk_doubtful_places(s->v->copy->state, s->bulk_files, verify_chunk,
						   s);

	if (rc < 0 && !is_fatal(rc))
		rc = verify_all_chunks(s);
	if (rc < 0)
		return rc;
	for (guint i = 0; !s->doubts_places && i < s->v->files->len; i++)
		if (file_at(s, i)->verdict == COPY_UNVERIFIED)
			file_at(s, i)->verdict = COPY_INTACT;
	return OK;
}

/* ---- the rows ---- */

static void add_lost_body(void *lost, guid body)
{
	g_hash_table_add(lost, g_memdup2(&body, sizeof(body)));
}

/* CV4. Rows that are unreadable because of a damaged file are reported with that file. */
static int find_lost_bodies(struct verifier *s)
{
	struct store *store = s->v->copy->store;
	struct store_snapshot *snapshot = NULL;
	int rc = store_snapshot_open(store, &snapshot);

	for (partition_id p = { 0 }; rc == OK && p.v < store_partitions(store); p.v++) {
		rc = store_lost_bodies(snapshot, p, add_lost_body, s->lost);
		if (s->doubts_state && !is_fatal(rc))
			rc = OK;
	}
	store_snapshot_close(&snapshot);
	return rc;
}

static enum survey_depth depth_of_body(void *data, guid body)
{
	const struct verifier *s = data;

	if (g_hash_table_contains(s->lost, &body))
		return SURVEY_LOST;
	if (s->v->reads_all || s->doubts_places || g_hash_table_contains(s->suspects, &body))
		return SURVEY_READ;
	return s->doubts_state ? SURVEY_PRESENT : SURVEY_SKIP;
}

static int name_missing_messages(struct verifier *s, json_t **ret)
{
	const struct body_survey survey = { .state = s->v->copy->state,
					    .store = s->v->copy->store,
					    .pacer = s->v->pacer,
					    .depth = depth_of_body,
					    .data = s,
					    .listed_max = SIZE_MAX };
	uint64_t count;

	if (s->v->reads_all || s->doubts_state || s->doubts_places ||
	    g_hash_table_size(s->suspects) > 0 || g_hash_table_size(s->lost) > 0)
		return body_survey_run(&survey, ret, &count);
	*ret = json_array();
	return OK;
}

/* CV3. A manifest that has lost its last records passes all checksums. */
static int name_outdated_partitions(const struct copy_store *copy, json_t *missing)
{
	char *path = g_build_filename(copy->dir, "marks", NULL);
	struct marks *marks = NULL;
	int rc = marks_open_read_only(path, store_partitions(copy->store), &marks);

	for (partition_id p = { 0 }; rc == OK && p.v < store_partitions(copy->store); p.v++) {
		struct log_pos applied;

		if (generation_applied(copy->state, NULL, store_pgen(copy->store, p), &applied) !=
			    OK ||
		    !log_pos_reaches(applied, marks_get(marks, p)))
			(void)json_array_append_new(missing,
						    json_pack("{s:i}", "partition", (int)p.v));
	}
	marks_close(&marks);
	g_free(path);
	return rc;
}

static int audit_rows(struct verifier *s, json_t **ret)
{
	json_t *missing = NULL;
	int rc = verify_chunks(s);

	if (rc == OK)
		rc = find_lost_bodies(s);
	if (rc == OK)
		rc = name_missing_messages(s, &missing);
	if (rc == OK)
		rc = name_outdated_partitions(s->v->copy, missing);
	if (rc == OK && store_knows_generations(s->v->copy->store))
		*ret = missing;
	else
		json_decref(missing);
	return is_fatal(rc) ? rc : OK;
}

int copy_verify(const struct copy_verification *v, json_t **ret_missing)
{
	struct verifier s = {
		.v = v,
		.bulk_files = g_hash_table_new(NULL, NULL),
		.suspects = g_hash_table_new_full(guid_hash, guid_equal, g_free, NULL),
		.lost = g_hash_table_new_full(guid_hash, guid_equal, g_free, NULL),
	};
	int rc = verify_state_files(&s);

	*ret_missing = NULL;
	if (rc == OK && v->copy->state != NULL)
		rc = audit_rows(&s, ret_missing);
	g_hash_table_destroy(s.suspects);
	g_hash_table_destroy(s.lost);
	g_hash_table_destroy(s.bulk_files);
	return rc;
}
