#include "server/admin/reports/csv.h"

#include <glib.h>
#include <string.h>

/* Addresses and domains that merely begin with a digit stay as they are. */
static bool needs_apostrophe(const char *text)
{
	char *plain =
		g_utf8_normalize(text, -1, G_NORMALIZE_NFKC); /* a full-width = is a formula, too */
	int first = plain == NULL ? '=' : (unsigned char)plain[0];
	bool is_formula = first != '\0' && strchr("=+-@'\t\r ", first) != NULL;
	bool is_value =
		first != '\0' && plain != NULL && strchr(plain, '@') == NULL &&
		strpbrk(plain, "0123456789") != NULL &&
		(strchr(plain, '.') == NULL || strspn(plain, "0123456789.,:-+e%") == strlen(plain));

	g_free(plain);
	return is_formula || is_value || g_ascii_strcasecmp(text, "true") == 0 ||
	       g_ascii_strcasecmp(text, "false") == 0;
}

static void put_text(struct buf *out, const char *text)
{
	buf_puts(out, needs_apostrophe(text) ? "\"'" : "\"");
	for (; *text != '\0'; text++) {
		if (*text == '"')
			buf_putc(out, '"');
		buf_putc(out, *text);
	}
	buf_putc(out, '"');
}

void csv_put_table(struct buf *out, const char *const *columns, const json_t *rows)
{
	for (size_t k = 0; columns[k] != NULL; k++)
		buf_printf(out, "%s%s", columns[k], columns[k + 1] != NULL ? "," : "\r\n");
	for (size_t i = 0; i < json_array_size(rows); i++)
		for (size_t k = 0; columns[k] != NULL; k++) {
			const json_t *cell = json_object_get(json_array_get(rows, i), columns[k]);

			if (json_is_string(cell))
				put_text(out, json_string_value(cell));
			else if (json_is_integer(cell))
				buf_printf(out, "%lld", (long long)json_integer_value(cell));
			buf_puts(out, columns[k + 1] != NULL ? "," : "\r\n");
		}
}
