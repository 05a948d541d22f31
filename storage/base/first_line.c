#include "storage/base/first_line.h"

#include "storage/base/err.h"

#include <glib.h>
#include <string.h>

int first_line_read(const char *file, char **ret, struct buf *why)
{
	static const char byte_order_mark[] = "\xef\xbb\xbf";
	GError *error = NULL;
	char *text = NULL;

	if (!g_file_get_contents(file, &text, NULL, &error)) {
		buf_puts(why, error->message);
		g_error_free(error);
		return ERR_BAD_INPUT;
	}
	const char *line =
		text + (g_str_has_prefix(text, byte_order_mark) ? strlen(byte_order_mark) : 0);

	*ret = g_strndup(line, strcspn(line, "\r\n"));
	g_free(text);
	return OK;
}
