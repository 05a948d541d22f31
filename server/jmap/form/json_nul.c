#include "server/jmap/form/json_nul.h"

#include <glib.h>
#include <string.h>

const char *json_c_string(const json_t *value)
{
	const char *text = json_string_value(value);

	return text == NULL || strlen(text) != json_string_length(value) ? NULL : text;
}

/* Returns a new value that replaces `value`, or NULL if `value` has no U+0000. */
static json_t *invalidated(json_t *value)
{
	json_t *copy = NULL, *member, *replacement;
	const char *name;
	size_t i;

	if (json_is_string(value) && json_c_string(value) == NULL)
		return json_real(0.5);
	json_array_foreach (value, i, member) {
		if ((replacement = invalidated(member)) == NULL)
			continue;
		copy = copy != NULL ? copy : json_copy(value);
		(void)json_array_set_new(copy, i, replacement);
	}
	json_object_foreach (value, name, member) {
		if ((replacement = invalidated(member)) == NULL)
			continue;
		copy = copy != NULL ? copy : json_copy(value);
		(void)json_object_set_new(copy, name, replacement);
	}
	return copy;
}

bool json_invalidate_nul(json_t *arguments)
{
	json_t *copy = invalidated(arguments);

	if (copy == NULL)
		return false;
	(void)json_object_update_new(arguments, copy);
	return true;
}

void json_put_without_nul_names(struct buf *out, struct span text)
{
	static const char nul[] = "\\u0000", replacement[] = "\\ufffd";
	size_t offset = out->bytes;

	buf_put_span(out, text);
	char *at = out->at + offset, *end = at + text.bytes;

	while ((at = memchr(at, '"', (size_t)(end - at))) != NULL) {
		char *start = ++at;

		while (at < end && *at != '"')
			at += *at == '\\' && at + 1 < end ? 2 : 1;
		char *stop = at;

		at += at < end;
		while (at < end && g_ascii_isspace(*at))
			at++;
		if (at == end || *at != ':')
			continue;
		for (char *p = start; p < stop; p += *p == '\\' ? 2 : 1)
			if ((size_t)(stop - p) >= strlen(nul) && memcmp(p, nul, strlen(nul)) == 0)
				memcpy(p, replacement, sizeof(replacement) - 1);
	}
}
