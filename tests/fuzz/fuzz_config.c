/* fuzz_config.c: the configuration file, and options in environment variables. Lines of the input
 * that begin with "TIDEMARK" are variables, and the others are the file.
 *
 * A configuration is refused with a reason, or accepted without one. The file means the same in
 * memory as on the disk, and what was accepted can be printed and reloaded. */
#include "tests/fuzz/parts.h"

#include "server/config/config.h"
#include "storage/base/err.h"
#include "storage/base/file.h"

#include <assert.h>
#include <glib.h>
#include <sys/mman.h>
#include <unistd.h>

const unsigned replay_inputs = 1600;

static int load(struct span yaml, GPtrArray *variables, struct config *ret, struct buf *errors)
{
	char **outer = environ, path[64];
	int fd = memfd_create("config", MFD_CLOEXEC);
	int rc = file_write(fd, 0, yaml.at, yaml.bytes);

	assert(rc == OK);
	(void)g_snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	environ = (char **)variables->pdata;
	rc = config_load(path, ret, errors);
	environ = outer;
	(void)close(fd);
	return rc;
}

static void check_accepted(const struct config *c, struct span yaml, bool has_variables)
{
	struct buf printed = { 0 }, again = { 0 }, lines = { 0 };
	struct config parsed;

	(void)config_warn(c, &lines);
	config_print(c, &printed);
	assert(g_utf8_validate_len(printed.at, printed.bytes, NULL));
	if (!has_variables) {
		int rc = config_parse(yaml, "fuzz", &parsed, &lines);

		assert(rc == OK);
		config_print(&parsed, &again);
		assert(span_eq(buf_span(&printed), buf_span(&again)));
		assert(config_reload_check(c, &parsed, &lines) == 0);
		config_free(&parsed);
	}
	buf_free(&printed);
	buf_free(&again);
	buf_free(&lines);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	GPtrArray *variables = g_ptr_array_new_with_free_func(g_free);
	struct buf yaml = { 0 }, errors = { 0 };
	struct config c;

	buf_reserve(&yaml, 1);
	for (struct span rest = span_of(data, bytes); rest.bytes > 0;) {
		struct span line = take_input_line(&rest);

		if (line.bytes > 8 && memcmp(line.at, "TIDEMARK", 8) == 0) {
			g_ptr_array_add(variables, g_strndup(line.at, line.bytes));
		} else {
			buf_put_span(&yaml, line);
			buf_putc(&yaml, '\n');
		}
	}
	g_ptr_array_add(variables, NULL);
	int rc = load(buf_span(&yaml), variables, &c, &errors);

	assert((rc == OK) == (errors.bytes == 0));
	assert(rc == OK || errors.at[errors.bytes - 1] == '\n');
	if (rc == OK) {
		check_accepted(&c, buf_span(&yaml), variables->len > 1);
		config_free(&c);
	}
	g_ptr_array_unref(variables);
	buf_free(&yaml);
	buf_free(&errors);
	return 0;
}
