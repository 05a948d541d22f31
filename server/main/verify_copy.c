#include "server/main/verify_copy.h"

#include "storage/backup/copy_verify.h"
#include "storage/base/err.h"
#include "storage/base/hex.h"
#include "storage/bodies/bulk.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { REPORT_BYTES = 4 << 20 };

struct wanted_body {
	partition_id partition;
	guid id;
};

/* `data` points to the number of bytes that are not yet reported. */
static bool report_progress(void *data, size_t bytes)
{
	size_t *unreported = data;

	*unreported += bytes;
	if (*unreported < REPORT_BYTES)
		return true;
	(void)printf("read %zu\n", *unreported);
	*unreported = 0;
	return fflush(stdout) == 0 && getchar() == '\n';
}

static bool take_file_request(const char *line, GArray *files)
{
	struct copy_file file = { 0 };
	char *name;

	file.from = strtoull(line, &name, 10);
	if (*name != ' ' || g_strlcpy(file.name, name + 1, sizeof(file.name)) >= sizeof(file.name))
		return false;
	g_array_append_val(files, file);
	return true;
}

static bool take_body_request(const char *text, GArray *bodies)
{
	char *id;
	struct wanted_body body = { .partition = { (uint16_t)strtoul(text, &id, 10) } };

	if (!g_str_has_prefix(id, " M") || !hex_read(id + 2, body.id.b, sizeof(body.id.b)))
		return false;
	g_array_append_val(bodies, body);
	return true;
}

/* Returns false if a request is malformed. */
static bool read_requests(struct copy_verification *v, GArray *bodies)
{
	static const char find[] = "find ";
	char line[KV_FILE_NAME_BYTES + 32];

	while (fgets(line, sizeof(line), stdin) != NULL) {
		if (g_strchomp(line)[0] == '\0')
			return true;
		if (strcmp(line, "all") == 0)
			v->reads_all = true;
		else if (!(g_str_has_prefix(line, find)
				   ? take_body_request(line + sizeof(find) - 1, bodies)
				   : take_file_request(line, v->files)))
			return false;
	}
	return false;
}

static int print_body(const struct copy_verification *v, const struct wanted_body *body)
{
	static const guid local = { { 0 } };
	char id[2 * sizeof(guid) + 1], pack_id[2 * sizeof(guid) + 1];
	guid pack = local;
	int rc = v->copy->state == NULL ? ERR_IO
					: copy_store_read_body(v->copy, body->partition, body->id,
							       v->pacer, &pack);

	hex_write(id, body->id.b, sizeof(guid));
	hex_write(pack_id, pack.b, sizeof(guid));
	(void)printf("body %u M%s ", body->partition.v, id);
	if (rc == OK && !guid_eq(pack, local))
		(void)printf("packed %s\n", pack_id);
	else
		(void)puts(rc == OK              ? "intact"
			   : rc == ERR_MISSING   ? "damaged"
			   : rc == ERR_NOT_FOUND ? "absent"
						 : "unverified");
	return rc == ERR_CLOSED ? rc : OK;
}

static int print_verification(const struct copy_verification *v)
{
	static const char *const words[] = {
		[COPY_UNVERIFIED] = "unverified",
		[COPY_INTACT] = "intact",
		[COPY_DAMAGED] = "damaged",
		[COPY_ABSENT] = "absent",
	};
	json_t *missing = NULL;
	int rc = copy_verify(v, &missing);

	for (guint i = 0; rc == OK && i < v->files->len; i++) {
		const struct copy_file *file = &g_array_index(v->files, struct copy_file, i);

		(void)printf("%s %s\n", words[file->verdict], file->name);
	}
	for (guint i = 0; rc == OK && i < v->gaps->len; i++) {
		const struct bulk_place *gap = &g_array_index(v->gaps, struct bulk_place, i);
		char name[PATH_MAX];

		(void)printf("gap %" PRIu64 " %" PRIu32 " %s\n", gap->at, bulk_place_extent(gap),
			     bulk_path(name, "bulk", gap->file));
	}
	for (size_t i = 0; i < json_array_size(missing); i++) {
		(void)fputs("missing ", stdout);
		(void)json_dumpf(json_array_get(missing, i), stdout, JSON_ENSURE_ASCII);
		(void)putchar('\n');
	}
	if (missing != NULL)
		(void)puts("audited");
	json_decref(missing);
	return rc;
}

int verify_copy_main(const char *dir)
{
	GArray *bodies = g_array_new(FALSE, FALSE, sizeof(struct wanted_body));
	struct copy_store copy = { .dir = dir };
	size_t unreported = 0;
	struct copy_verification v = { .copy = &copy,
				       .pacer = { report_progress, &unreported },
				       .gaps = g_array_new(FALSE, FALSE, sizeof(struct bulk_place)),
				       .files = g_array_new(FALSE, FALSE,
							    sizeof(struct copy_file)) };
	int rc = read_requests(&v, bodies) ? OK : ERR_BAD_INPUT;

	if (rc == OK && copy_store_open(dir, &copy) == ERR_NO_MEMORY)
		rc = ERR_NO_MEMORY;
	for (guint i = 0; rc == OK && i < bodies->len; i++)
		rc = print_body(&v, &g_array_index(bodies, struct wanted_body, i));
	if (rc == OK && bodies->len == 0)
		rc = print_verification(&v);
	if (rc != OK)
		(void)fprintf(stderr, "tidemarkd: cannot verify %s: %s\n", dir, err_name(rc));
	copy_store_close(&copy);
	g_array_free(v.files, TRUE);
	g_array_free(v.gaps, TRUE);
	g_array_free(bodies, TRUE);
	return rc == OK ? EXIT_SUCCESS : EXIT_FAILURE;
}
