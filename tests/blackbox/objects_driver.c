/* objects_driver.c: objects_driver URL CREDENTIALS TIMEOUT_MS [CA] makes one request to a store for
 * each line of its input, and prints "ERROR_NAME DETAILS" for it:
 *
 *	put NAME FILE | get NAME OFFSET BYTES | delete NAME | list PREFIX | lifecycle PREFIX
 *
 * SIGUSR1 cancels the present request. Without an URL, "objects_driver FILE" prints the keys. */
#include "storage/base/err.h"
#include "storage/base/hex.h"
#include "storage/objects/file_store.h"
#include "storage/objects/object_stores.h"
#include "storage/objects/s3_credentials.h"
#include "storage/objects/s3_store.h"

#include <glib.h>
#include <signal.h>
#include <stdio.h>

static _Atomic bool is_cancelled;

static void on_cancel(G_GNUC_UNUSED int number)
{
	is_cancelled = true;
}

static int print_object(void *out, const char *name, uint64_t bytes)
{
	buf_printf(out, "%s:%llu ", name, (unsigned long long)bytes);
	return OK;
}

static int make_request(struct object_store *s, char **words, struct object_call *c,
			struct buf *out)
{
	char *data = NULL;
	size_t bytes = 0;
	int rc = ERR_BAD_INPUT;

	if (strcmp(words[0], "put") == 0 && g_file_get_contents(words[2], &data, &bytes, NULL)) {
		rc = object_put(s, words[1], span_of(data, bytes), c);
	} else if (strcmp(words[0], "get") == 0) {
		bytes = g_ascii_strtoull(words[3], NULL, 10);
		data = g_malloc(bytes);
		rc = object_get(s, words[1], g_ascii_strtoull(words[2], NULL, 10), bytes, data, c);
		if (rc == OK || rc == ERR_CORRUPT)
			hex_put(out, data, c->received);
	} else if (strcmp(words[0], "delete") == 0) {
		rc = object_delete(s, words[1], c);
	} else if (strcmp(words[0], "list") == 0) {
		rc = object_list(s, words[1], c, print_object, out);
	} else if (strcmp(words[0], "lifecycle") == 0) {
		rc = object_lifecycle(s, words[1], out, c);
	}
	g_free(data);
	return rc;
}

static int print_keys(const char *file)
{
	struct s3_credentials c = { 0 };
	struct buf out = { 0 };
	int rc = s3_credentials_read(file, &c, &out);

	if (rc == OK)
		buf_printf(&out, "%s %s", c.keys[S3_ACCESS_KEY], c.keys[S3_SECRET_KEY]);
	(void)printf("%.*s\n", (int)out.bytes, out.at);
	s3_credentials_free(&c);
	buf_free(&out);
	return rc != OK;
}

int main(int argc, char **argv)
{
	struct store_url url = { 0 };
	struct buf out = { 0 };
	char line[1024];

	if (argc == 2)
		return print_keys(argv[1]);
	if (argc < 4 || store_url_parse(argv[1], &url) != NULL)
		return 2;
	struct s3_store_options s3 = { .url = &url, .credentials = argv[2], .ca = argv[4] };
	struct cold_settings settings = { .store_count = 1,
					  .timeout_ms = g_ascii_strtoull(argv[3], NULL, 10) };
	struct object_store_setup setup = { "main", false,
					    url.directory != NULL ? file_store_new(url.directory)
								  : s3_store_new(&s3, &out),
					    argv[1] };
	struct object_stores *all = object_stores_new(NULL);

	object_stores_configure(all, &settings, &setup);
	(void)sigaction(SIGUSR1, &(struct sigaction){ .sa_handler = on_cancel }, NULL);
	while (fgets(line, sizeof(line), stdin) != NULL) {
		char **words = g_strsplit(g_strchomp(line), " ", -1);
		struct object_call c = { .cancel = &is_cancelled };

		buf_reset(&out);
		int rc = make_request(object_stores_find(all, "main"), words, &c, &out);

		is_cancelled = false;
		buf_printf(&out, " %s%c", c.why, '\0');
		(void)printf("%s %s\n", err_name(rc), g_strdelimit(out.at, "\n", ';'));
		(void)fflush(stdout);
		g_strfreev(words);
	}
	object_stores_free(&all);
	store_url_free(&url);
	buf_free(&out);
	return 0;
}
