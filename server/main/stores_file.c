#include "server/main/stores_file.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/base/time_units.h"

#include <errno.h>
#include <glib.h>
#include <jansson.h>
#include <unistd.h>

/* The tools run in another working directory. Returns NULL for NULL. */
static json_t *absolute_path_json(const char *path)
{
	char *absolute = path == NULL ? NULL : g_canonicalize_filename(path, NULL);
	json_t *j = json_string(absolute);

	g_free(absolute);
	return j;
}

/* The caller frees the result. */
static char *stores_file_text(const struct config *c)
{
	json_t *stores = json_object();
	json_int_t days = (json_int_t)((c->cold.keep_ms + DAY_MILLISECONDS - 1) / DAY_MILLISECONDS);

	for (size_t i = 0; i < c->cold.store_count; i++) {
		const struct config_store *s = &c->cold.stores[i];

		(void)json_object_set_new(stores, s->name,
					  json_pack("{s:s, s:s*, s:o*, s:o*}", "url", s->url,
						    "region", s->region, "credentials",
						    absolute_path_json(s->credentials), "ca",
						    absolute_path_json(s->ca)));
	}
	json_t *all = json_pack("{s:o, s:o}", "keep_days",
				days == 0 ? json_null() : json_integer(days), "stores", stores);
	char *text = json_dumps(all, 0);

	json_decref(all);
	return text;
}

void stores_file_update(const char *data, const struct config *c)
{
	char *path = g_build_filename(data, "stores", NULL);
	char *text = c->cold.store_count == 0 ? NULL : stores_file_text(c);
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
