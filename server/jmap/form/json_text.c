#include "server/jmap/form/json_text.h"

#include <stdlib.h>

static void put_escaped(struct buf *out, char c)
{
	static const char plain[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
	const char *known = memchr(plain, c, sizeof(plain) - 1);

	if (known == NULL) {
		buf_printf(out, "\\u%04X", (unsigned)c);
		return;
	}
	buf_putc(out, '\\');
	buf_putc(out, letters[known - plain]);
}

static void put_string(struct buf *out, const char *at, size_t bytes)
{
	size_t done = 0;

	buf_putc(out, '"');
	for (size_t i = 0; i < bytes; i++) {
		if ((unsigned char)at[i] >= ' ' && at[i] != '"' && at[i] != '\\')
			continue;
		buf_put(out, at + done, i - done);
		put_escaped(out, at[i]);
		done = i + 1;
	}
	buf_put(out, at + done, bytes - done);
	buf_putc(out, '"');
}

static void put_object(struct buf *out, json_t *object)
{
	char before = '{';

	for (void *at = json_object_iter(object); at != NULL;
	     at = json_object_iter_next(object, at)) {
		buf_putc(out, before);
		put_string(out, json_object_iter_key(at), json_object_iter_key_len(at));
		buf_putc(out, ':');
		json_text_put(out, json_object_iter_value(at));
		before = ',';
	}
	buf_puts(out, before == '{' ? "{}" : "}");
}

static void put_array(struct buf *out, const json_t *array)
{
	size_t count = json_array_size(array);

	for (size_t i = 0; i < count; i++) {
		buf_putc(out, i == 0 ? '[' : ',');
		json_text_put(out, json_array_get(array, i));
	}
	buf_puts(out, count == 0 ? "[]" : "]");
}

/* Only Core/echo has fractions. */
static void put_number(struct buf *out, const json_t *number)
{
	if (json_is_integer(number) && json_integer_value(number) >= 0) {
		buf_put_u64(out, (uint64_t)json_integer_value(number));
		return;
	}
	char *text = json_dumps(number, JSON_ENCODE_ANY);

	buf_puts(out, text);
	free(text);
}

void json_text_put(struct buf *out, const json_t *value)
{
	switch (json_typeof(value)) {
	case JSON_OBJECT: put_object(out, (json_t *)(uintptr_t)value); break;
	case JSON_ARRAY: put_array(out, value); break;
	case JSON_STRING:
		put_string(out, json_string_value(value), json_string_length(value));
		break;
	case JSON_INTEGER:
	case JSON_REAL: put_number(out, value); break;
	case JSON_TRUE: buf_puts(out, "true"); break;
	case JSON_FALSE: buf_puts(out, "false"); break;
	case JSON_NULL: buf_puts(out, "null"); break;
	}
}
