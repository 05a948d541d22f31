/* files.c: serves the files of pages/, which the build embeds in the program (files.cmake). */
#include "server/console/console_private.h"

static const struct embedded_file {
	const char *path, *type;
	size_t bytes;
	const char *contents;
} embedded_files[] = {
#include <console_files.inc>
};

void console_file_route(struct request *r, const char *method)
{
	const char *path = strcmp(r->path.at, "/") == 0 ? "/index.html" : r->path.at;
	bool is_brand = strcmp(path, "/brand.json") == 0;
	size_t i = 0;

	while (i < G_N_ELEMENTS(embedded_files) && strcmp(path, embedded_files[i].path) != 0)
		i++;
	if (i == G_N_ELEMENTS(embedded_files) && !is_brand) {
		request_error(r, HTTP_NOT_FOUND, "not found");
	} else if (!request_is_get(method)) {
		request_not_allowed(r, "GET, HEAD");
	} else if (is_brand) {
		console_answer_brand(r);
	} else {
		r->status = HTTP_OK;
		r->type = embedded_files[i].type;
		buf_put(&r->answer, embedded_files[i].contents, embedded_files[i].bytes);
	}
}
