#include "storage/base/printable.h"

#include <glib.h>

char *printable_text(const char *text, bool keeps_lines)
{
	char *valid = g_utf8_make_valid(text, -1);
	GString *safe = g_string_new(NULL);

	for (const char *p = valid; *p != '\0'; p = g_utf8_next_char(p)) {
		gunichar c = g_utf8_get_char(p);
		GUnicodeType type = g_unichar_type(c);

		if ((type == G_UNICODE_CONTROL && !(keeps_lines && c == '\n')) ||
		    type == G_UNICODE_LINE_SEPARATOR || type == G_UNICODE_PARAGRAPH_SEPARATOR)
			g_string_append_c(safe, ' ');
		else if (type != G_UNICODE_FORMAT)
			g_string_append_unichar(safe, c);
	}
	g_free(valid);
	return g_string_free(safe, FALSE);
}
