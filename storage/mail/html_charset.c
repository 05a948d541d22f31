#include "storage/mail/html_charset.h"

#include <string.h>

static bool begins(const char *at, const char *end, const char *with)
{
	size_t n = strlen(with);

	return (size_t)(end - at) >= n && span_is(span_of(at, n), with);
}

static const char *skip(const char *at, const char *end, const char *these)
{
	while (at < end && *at != '\0' && strchr(these, *at) != NULL)
		at++;
	return at;
}

static const char *tag_end(const char *at, const char *end)
{
	const char *close = memchr(at, '>', (size_t)(end - at));

	return close == NULL ? end : close;
}

/* Within a <meta>: "charset", "=", and a name. */
static struct span name_in(const char *at, const char *end)
{
	for (; at < end; at++) {
		if (!begins(at, end, "charset"))
			continue;
		const char *name = skip(at + strlen("charset"), end, " \t\r\n\f");

		if (name == end || *name != '=')
			continue;
		name = skip(name + 1, end, " \t\r\n\f\"'");
		const char *behind = name;

		while (behind < end && strchr(" \t\r\n\f\"';/", *behind) == NULL)
			behind++;
		return span_of(name, (size_t)(behind - name));
	}
	return span_of("", 0);
}

struct span html_charset(struct span page)
{
	const char *at = page.at, *end = span_end(page);

	while (at < end && (at = memchr(at, '<', (size_t)(end - at))) != NULL) {
		if (begins(at, end, "<!--")) {
			at = memmem(at, (size_t)(end - at), "-->", 3);
			if (at == NULL)
				break;
			continue;
		}
		const char *close = tag_end(at, end);
		struct span name = { "", 0 };

		if (begins(at, end, "<meta"))
			name = name_in(at, close);
		/* It could not be read if it were (HTML standard, 13.2.3.2). */
		if (name.bytes >= 5 && begins(name.at, name.at + 5, "utf-1"))
			return span_str("utf-8");
		if (name.bytes > 0)
			return name;
		at++;
	}
	return span_of("", 0);
}
