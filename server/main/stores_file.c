#include "server/main/stores_file.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/base/time_units.h"
#include "storage/datadir/db.h"
#include "storage/pack/pack_format.h"
#include "storage/state/store_cold.h"

#include <errno.h>
#include <glib.h>
#include <pthread.h>
#include <unistd.h>

/* held from reading the file to replacing it */
static pthread_mutex_t file_lock = PTHREAD_MUTEX_INITIALIZER;

/* The tools run in another working directory. Returns NULL for NULL. */
static json_t *absolute_path_json(const char *path)
{
	char *absolute = path == NULL ? NULL : g_canonicalize_filename(path, NULL);
	json_t *j = json_string(absolute);

	g_free(absolute);
	return j;
}

/* Returns an empty object if the file is absent or damaged. */
static json_t *load_stores_file(const char *data)
{
	char *path = g_build_filename(data, "stores", NULL);
	json_t *file = json_load_file(path, 0, NULL);

	g_free(path);
	if (json_is_object(json_object_get(file, "stores")))
		return file;
	json_decref(file);
	return json_object();
}

static void save_stores_file(const char *data, const json_t *file)
{
	char *path = g_build_filename(data, "stores", NULL);
	bool is_needed = json_object_size(json_object_get(file, "stores")) > 0 ||
			 json_object_size(json_object_get(file, "in_use")) > 0;
	char *text = is_needed ? json_dumps(file, 0) : NULL;
	int rc = OK;

	if (text != NULL)
		rc = file_replace(path, text, strlen(text));
	else if (unlink(path) != 0 && errno != ENOENT)
		rc = file_error();
	if (rc != OK)
		log_warn("cannot record the object stores for backups", LOG_STR("file", path),
			 LOG_ERR(rc));
	free(text);
	g_free(path);
}

/* Any store of a file without `in_use` may hold packs. */
static json_t *use_in(const json_t *file)
{
	json_t *use = json_deep_copy(json_object_get(file, "in_use"));
	const json_t *store;
	const char *name;

	if (use != NULL)
		return use;
	use = json_object();
	json_object_foreach (json_object_get(file, "stores"), name, store)
		(void)json_object_set_new(use, name, json_string(""));
	return use;
}

json_t *stores_file_use(const char *data)
{
	json_t *file = load_stores_file(data), *use = use_in(file);

	json_decref(file);
	return use;
}

/* The test settings are left out, because they must not reach a restored server. */
static json_t *cold_options_json(const struct config *c)
{
	json_t *options = json_object();
	struct buf all = { 0 };

	config_print(c, &all);
	buf_putc(&all, '\0');
	char **lines = g_strsplit(all.at, "\n", -1);

	for (char **line = lines; *line != NULL; line++) {
		char *value = strchr(*line, '=');

		if (value == NULL || value[1] == '\0' || !g_str_has_prefix(*line, "cold.") ||
		    g_str_has_prefix(*line, "cold.test.") ||
		    g_str_has_prefix(*line, "cold.stores="))
			continue;
		*value = '\0';
		(void)json_object_set_new(options, *line + strlen("cold."), json_string(value + 1));
	}
	g_strfreev(lines);
	buf_free(&all);
	return options;
}

static json_t *configured_stores_json(const struct config *c)
{
	json_t *stores = json_object();

	for (size_t i = 0; i < c->cold.store_count; i++) {
		const struct config_store *s = &c->cold.stores[i];

		(void)json_object_set_new(stores, s->name,
					  json_pack("{s:s, s:s*, s:o*, s:o*, s:o*}", "url", s->url,
						    "region", s->region, "credentials",
						    absolute_path_json(s->credentials), "ca",
						    absolute_path_json(s->ca), "drain",
						    s->drain ? json_true() : NULL));
	}
	return stores;
}

void stores_file_update(const char *data, const struct config *c)
{
	json_int_t days = (json_int_t)((c->cold.keep_ms + DAY_MILLISECONDS - 1) / DAY_MILLISECONDS);
	json_t *stores = configured_stores_json(c), *store;
	const char *name;

	pthread_mutex_lock(&file_lock);
	json_t *file = load_stores_file(data), *use = use_in(file);

	json_object_foreach (json_object_get(file, "stores"), name, store)
		if (json_object_get(use, name) != NULL && json_object_get(stores, name) == NULL)
			(void)json_object_set(stores, name, store);
	if (c->cold.store_count > 0)
		(void)json_object_update_new(file,
					     json_pack("{s:o, s:o}", "keep_days",
						       days == 0 ? json_null() : json_integer(days),
						       "options", cold_options_json(c)));
	(void)json_object_update_new(file,
				     json_pack("{s:o, s:o}", "stores", stores, "in_use", use));
	save_stores_file(data, file);
	pthread_mutex_unlock(&file_lock);
	json_decref(file);
}

static void add_use(json_t *use, const char *cluster, const Tm__PackTotals *t)
{
	char object[PACK_OBJECT_NAME_BYTES] = "";

	if (t->identity != 0)
		pack_identity_name(object, cluster, t->identity);
	if (t->live_packs + t->lost_packs > 0 &&
	    json_string_length(json_object_get(use, t->store)) == 0)
		(void)json_object_set_new(use, t->store, json_string(object));
}

static int read_use(const struct db *db, json_t *use)
{
	struct store_snapshot *s = NULL;
	struct arena a;
	int rc = store_snapshot_open(db->store, &s);

	arena_init(&a);
	for (partition_id p = { 0 }; rc == OK && p.v < db->identity.partitions; p.v++) {
		Tm__PacksAnswer totals;

		rc = store_pack_totals(s, p, &a, &totals);
		for (size_t i = 0; rc == OK && i < totals.n_totals; i++)
			add_use(use, db->identity.cluster, totals.totals[i]);
	}
	arena_free(&a);
	store_snapshot_close(&s);
	return rc;
}

void stores_file_record_use(const char *data, const struct db *db)
{
	json_t *use = json_object();
	int rc = read_use(db, use);

	pthread_mutex_lock(&file_lock);
	json_t *file = load_stores_file(data), *before = use_in(file);

	if (rc == OK && !json_equal(before, use)) {
		(void)json_object_update_missing_new(
			file, json_pack("{s:n, s:{}}", "keep_days", "stores"));
		(void)json_object_set(file, "in_use", use);
		save_stores_file(data, file);
	}
	pthread_mutex_unlock(&file_lock);
	json_decref(before);
	json_decref(file);
	json_decref(use);
}
