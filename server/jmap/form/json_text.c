#include "server/jmap/form/json_text.h"

#include <stdlib.h>

static bool needs_escape(char c)
{
	return (unsigned char)c < ' ' || c == '"' || c == '\\';
}

/* Returns the character that follows the backslash in the escape sequence for `c`. */
static char escape_letter(char c)
{
	switch (c) {
	case '"':
	case '\\': return c;
	case '\b': return 'b';
	case '\f': return 'f';
	case '\n': return 'n';
	case '\r': return 'r';
	case '\t': return 't';
	default: return 'u';
	}
}

static void put_escaped(struct buf *out, char c)
{
	static const char hex[] = "0123456789ABCDEF";
	const char text[] = { '\\', escape_letter(c), '0', '0', hex[(c >> 4) & 15], hex[c & 15] };

	buf_put(out, text, text[1] == 'u' ? sizeof(text) : 2);
}

static void put_string(struct buf *out, const char *at, size_t bytes)
{
	size_t done = 0;

	buf_putc(out, '"');
	for (size_t i = 0; i < bytes; i++) {
		if (!needs_escape(at[i]))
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

/* ---- cost ---- */

/* The sizes of Jansson's allocations on a 64-bit system, including malloc's overhead. */
enum {
	OBJECT_COST_BYTES = 224,
	MEMBER_COST_BYTES = 80,
	ARRAY_COST_BYTES = 128,
	ITEM_COST_BYTES = 16,
	STRING_COST_BYTES = 80,
	NUMBER_COST_BYTES = 32,
};

static size_t escaped_bytes(struct span text)
{
	size_t bytes = text.bytes;

	for (size_t i = 0; i < text.bytes; i++)
		if (needs_escape(text.at[i]))
			bytes += escape_letter(text.at[i]) == 'u' ? 5 : 1;
	return bytes;
}

size_t json_member_cost_bytes(const char *name, const json_t *value)
{
	return json_cost_bytes(value) +
	       (name == NULL ? ITEM_COST_BYTES : MEMBER_COST_BYTES + escaped_bytes(span_str(name)));
}

size_t json_cost_bytes(const json_t *value)
{
	size_t bytes = 0, i;
	const char *name;
	json_t *member;

	if (value == NULL)
		return 0;
	switch (json_typeof(value)) {
	case JSON_OBJECT:
		json_object_foreach ((json_t *)(uintptr_t)value, name, member)
			bytes += json_member_cost_bytes(name, member);
		return OBJECT_COST_BYTES + bytes;
	case JSON_ARRAY:
		json_array_foreach (value, i, member)
			bytes += json_member_cost_bytes(NULL, member);
		return ARRAY_COST_BYTES + bytes;
	case JSON_STRING:
		return STRING_COST_BYTES +
		       escaped_bytes(span_of(json_string_value(value), json_string_length(value)));
	case JSON_INTEGER:
	case JSON_REAL: return NUMBER_COST_BYTES;
	case JSON_TRUE:
	case JSON_FALSE:
	case JSON_NULL: break;
	}
	return 0;
}
