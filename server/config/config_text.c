#include "server/config/config_text.h"

#include "storage/base/byte_order_mark.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

int text_read_file(const char *file, struct buf *out, struct buf *errors)
{
	FILE *f = fopen(file, "re");
	size_t n = 0;

	if (f == NULL) {
		buf_printf(errors, "%s:1:1: cannot open the file: %s\n", file,
			   strerrordesc_np(errno));
		return ERR_BAD_INPUT;
	}
	do {
		buf_reserve(out, 4096);
		n = fread(out->at + out->bytes, 1, 4096, f);
		out->bytes += n;
	} while (n != 0 && out->bytes <= CONFIG_FILE_MAX_BYTES);
	int rc = ferror(f) != 0 ? ERR_IO : OK;
	if (rc < 0)
		buf_printf(errors, "%s:1:1: cannot read the file: %s\n", file,
			   strerrordesc_np(errno));
	(void)fclose(f);
	if (rc == OK && out->bytes > CONFIG_FILE_MAX_BYTES) {
		buf_printf(errors, "%s:1:1: the file is larger than %d bytes\n", file,
			   CONFIG_FILE_MAX_BYTES);
		rc = ERR_BAD_INPUT;
	}
	return rc < 0 ? ERR_BAD_INPUT : OK;
}

static bool begins_with(struct span text, const char *bytes, size_t n)
{
	return text.bytes >= n && memcmp(text.at, bytes, n) == 0;
}

const char *text_strip(struct span *text)
{
	if (begins_with(*text, "\xff\xfe\0\0", 4) || begins_with(*text, "\0\0\xfe\xff", 4))
		return "the file is encoded in UTF-32; save it as UTF-8";
	/* Without a mark: what is ASCII has a zero in each pair. */
	if (begins_with(*text, "\xff\xfe", 2) || begins_with(*text, "\xfe\xff", 2) ||
	    (text->bytes >= 2 && (text->at[0] == '\0') != (text->at[1] == '\0')))
		return "the file is encoded in UTF-16; save it as UTF-8";
	*text = without_byte_order_mark(*text);
	return NULL;
}

void text_place(struct span text, size_t offset, size_t *ret_line, size_t *ret_column)
{
	*ret_line = *ret_column = 0;
	for (size_t i = 0; i < offset && i < text.bytes; i++) {
		if (text.at[i] == '\n') {
			(*ret_line)++;
			*ret_column = 0;
		} else if (((unsigned char)text.at[i] & 0xc0) != 0x80) {
			(*ret_column)++;
		}
	}
}

struct span text_with_plain_spaces(struct arena *a, struct span text)
{
	char *copy = arena_strdup(a, text);

	for (char *at = copy; (at = strstr(at, "\xc2\xa0")) != NULL;)
		at[0] = at[1] = ' ';
	return span_of(copy, text.bytes);
}

bool text_has_colon_at(struct span text, size_t index)
{
	size_t characters = 0;

	for (size_t i = 0; i < text.bytes; i++) {
		if (((unsigned char)text.at[i] & 0xc0) == 0x80)
			continue;
		if (characters++ >= index && text.at[i] != ' ')
			return text.at[i] == ':';
	}
	return false;
}

/* Its first byte; NULL: there are not so many lines. */
static const char *line_at(struct span text, size_t line)
{
	const char *end = span_end(text), *at = text.at;

	for (; line > 0 && at != NULL; line--) {
		at = at == end ? NULL : memchr(at, '\n', (size_t)(end - at));
		at = at == NULL ? NULL : at + 1;
	}
	return at;
}

const char *text_odd_space(struct span text, size_t line, size_t *ret_column)
{
	const char *begin = line_at(text, line), *at = begin;

	if (begin == NULL)
		return NULL;
	size_t left = (size_t)(text.at + text.bytes - begin);
	while (left > (size_t)(at - begin) && *at == ' ')
		at++;
	*ret_column = (size_t)(at - begin);
	if (left > *ret_column && *at == '\t')
		return "the line is indented with a tab; YAML allows spaces only";
	const char *end = memchr(begin, '\n', left);
	size_t bytes = end == NULL ? left : (size_t)(end - begin), unused;
	at = memmem(begin, bytes, "\xc2\xa0", 2);
	if (at == NULL)
		return NULL;
	text_place(text, (size_t)(at - text.at), &unused, ret_column);
	return "the line contains a no-break space; use an ordinary space";
}
