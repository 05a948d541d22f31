#include "storage/kv/rocks_read_only.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/kv/rocks_scan.h"

#include <stdlib.h>

enum { FAMILY_DEFAULT, FAMILY_BODY, FAMILY_PLACES, FAMILY_COUNT };
enum { OPEN_FILES_MAX = 256 };

struct rocks_read_only {
	rocksdb_t *db;
	rocksdb_column_family_handle_t *handles[FAMILY_COUNT];
};

int rocks_read_only_open(const char *dir, struct rocks_read_only **ret)
{
	static const char *const names[FAMILY_COUNT] = { "default", "body", "places" };
	struct rocks_read_only *r = mem_zalloc(1, sizeof(*r));
	rocksdb_options_t *o = rocksdb_options_create();
	const rocksdb_options_t *options[FAMILY_COUNT] = { o, o, o };
	char *err = NULL;

	/* A damaged table must not prevent reading the others. */
	rocksdb_options_set_paranoid_checks(o, 0);
	rocksdb_options_set_skip_stats_update_on_db_open(o, 1);
	rocksdb_options_set_max_open_files(o, OPEN_FILES_MAX);
	r->db = rocksdb_open_for_read_only_column_families(o, dir, FAMILY_COUNT, names, options,
							   r->handles, 0, &err);
	rocksdb_options_destroy(o);
	int rc = rocks_err(err, NULL);

	if (rc == OK)
		*ret = r;
	else
		free(r);
	return rc;
}

void rocks_read_only_close(struct rocks_read_only **r)
{
	if (*r == NULL)
		return;
	for (int i = 0; i < FAMILY_COUNT; i++)
		rocksdb_column_family_handle_destroy((*r)->handles[i]);
	rocksdb_close((*r)->db);
	free(*r);
	*r = NULL;
}

uint32_t rocks_read_only_blob_family(const struct rocks_read_only *r)
{
	return rocksdb_column_family_handle_get_id(r->handles[FAMILY_BODY]);
}

int rocks_read_only_places(const struct rocks_read_only *r, kv_row_fn fn, void *data)
{
	struct rocks_scan all = { .db = r->db, .handle = r->handles[FAMILY_PLACES] };
	char *err = NULL;
	int rc = rocks_scan(&all, fn, data, &err);
	int failure = rocks_err(err, NULL);

	return rc < 0 ? rc : failure;
}
