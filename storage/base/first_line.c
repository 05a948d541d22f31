#include "storage/base/first_line.h"

#include "storage/base/byte_order_mark.h"
#include "storage/base/err.h"

#include <glib.h>
#include <string.h>

int first_line_read(const char *file, char **ret, struct buf *why)
{
	GError *error = NULL;
	char *text = NULL;

	if (!g_file_get_contents(file, &text, NULL, &error)) {
		buf_puts(why, error->message);
		g_error_free(error);
		return ERR_BAD_INPUT;
	}
	const char *line = without_byte_order_mark(span_str(text)).at;

	*ret = g_strndup(line, strcspn(line, "\r\n"));
	g_free(text);
	return OK;
}
