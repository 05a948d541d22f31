/* option_find.c: looks up options and groups in the table by their paths. */
#include "server/config/option.h"

#include <string.h>

/* - and _ are one. */
static bool is_same_path(const char *a, const char *b)
{
	while (*a != '\0' && (*a == '_' ? '-' : *a) == (*b == '_' ? '-' : *b)) {
		a++;
		b++;
	}
	return *a == *b;
}

const struct option *option_find(const char *path)
{
	if (is_same_path("sieve.relay", path)) /* as protocol 5 called it */
		path = "sending.relay";
	for (size_t i = 0, count = option_count(); i < count; i++)
		if (is_same_path(option_row(i)->path, path))
			return option_row(i);
	return NULL;
}

/* What follows `group` and a dot in `path`; `path` itself for the empty group; NULL else. */
static const char *below(const char *path, const char *group)
{
	size_t n = strlen(group);

	if (n == 0)
		return path;
	return strncmp(path, group, n) == 0 && path[n] == '.' ? path + n + 1 : NULL;
}

bool option_is_group(const char *path)
{
	for (size_t i = 0, count = option_count(); i < count; i++)
		if (path[0] != '\0' && below(option_row(i)->path, path) != NULL)
			return true;
	return false;
}

void option_put_keys(const char *group, struct buf *out)
{
	struct span last = { 0 };

	for (size_t i = 0, count = option_count(); i < count; i++) {
		const char *key = below(option_row(i)->path, group);
		if (key == NULL)
			continue;
		struct span first = span_of(key, strcspn(key, "."));
		if (span_eq(first, last))
			continue;
		if (last.at != NULL)
			buf_puts(out, ", ");
		buf_put_span(out, first);
		last = first;
	}
}
