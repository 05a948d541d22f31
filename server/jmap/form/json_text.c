#include "server/jmap/form/json_text.h"

#include "storage/base/mem.h"

#include <glib.h>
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

static void put_characters(struct buf *out, const char *at, size_t bytes)
{
	size_t done = 0;

	for (size_t i = 0; i < bytes; i++) {
		if (!needs_escape(at[i]))
			continue;
		buf_put(out, at + done, i - done);
		put_escaped(out, at[i]);
		done = i + 1;
	}
	buf_put(out, at + done, bytes - done);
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

/* ---- in pieces ---- */

enum { STRING_PIECE_BYTES = 16 * 1024 };

/* An object, array or string whose text has begun. */
struct open_value {
	json_t *value;
	size_t done;  /* members, items or bytes */
	void *member; /* of an object: the next one */
};

struct json_writer {
	json_t *root;
	bool has_begun;
	struct open_value *stack; /* outermost first */
	size_t depth, capacity;
};

static void open_value(struct json_writer *w, json_t *value, char first, struct buf *out)
{
	if (w->depth == w->capacity) {
		w->capacity = 2 * w->capacity + 16;
		w->stack = mem_resize(w->stack, w->capacity, sizeof(*w->stack));
	}
	w->stack[w->depth++] = (struct open_value){ value, 0, json_object_iter(value) };
	buf_putc(out, first);
}

static void begin_value(struct json_writer *w, json_t *value, struct buf *out)
{
	switch (json_typeof(value)) {
	case JSON_OBJECT: open_value(w, value, '{', out); break;
	case JSON_ARRAY: open_value(w, value, '[', out); break;
	case JSON_STRING: open_value(w, value, '"', out); break;
	case JSON_INTEGER:
	case JSON_REAL: put_number(out, value); break;
	case JSON_TRUE: buf_puts(out, "true"); break;
	case JSON_FALSE: buf_puts(out, "false"); break;
	case JSON_NULL: buf_puts(out, "null"); break;
	}
}

/* Writes the next member, item or piece of the innermost open value, or closes that value. */
static void continue_value(struct json_writer *w, struct buf *out)
{
	struct open_value *v = &w->stack[w->depth - 1];

	if (v->done < json_string_length(v->value)) {
		size_t bytes = MIN(json_string_length(v->value) - v->done, STRING_PIECE_BYTES);

		put_characters(out, json_string_value(v->value) + v->done, bytes);
		v->done += bytes;
	} else if (v->done < json_array_size(v->value)) {
		if (v->done > 0)
			buf_putc(out, ',');
		begin_value(w, json_array_get(v->value, v->done++), out);
	} else if (v->member != NULL) {
		void *member = v->member;

		v->member = json_object_iter_next(v->value, member);
		buf_puts(out, v->done++ > 0 ? ",\"" : "\"");
		put_characters(out, json_object_iter_key(member), json_object_iter_key_len(member));
		buf_puts(out, "\":");
		begin_value(w, json_object_iter_value(member), out);
	} else {
		buf_puts(out, json_is_string(v->value)  ? "\""
			      : json_is_array(v->value) ? "]"
							: "}");
		w->depth--;
	}
}

struct json_writer *json_writer_new(json_t *value)
{
	struct json_writer *w = mem_zalloc(1, sizeof(*w));

	w->root = json_incref(value);
	return w;
}

void json_writer_free(struct json_writer **w)
{
	if (*w == NULL)
		return;
	json_decref((*w)->root);
	free((*w)->stack);
	free(*w);
	*w = NULL;
}

bool json_writer_put(struct json_writer *w, struct buf *out, size_t until_bytes)
{
	if (!w->has_begun)
		begin_value(w, w->root, out);
	w->has_begun = true;
	while (w->depth > 0 && out->bytes < until_bytes)
		continue_value(w, out);
	return w->depth > 0;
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
