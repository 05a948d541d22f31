#include "storage/base/names.h"

#include <glib.h>
#include <stdlib.h>
#include <string.h>

static int by_name(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void names_sort(char **names, size_t count)
{
	if (count > 0)
		qsort(names, count, sizeof(*names), by_name);
}

bool names_have(char *const *names, size_t count, const char *name)
{
	return count > 0 && bsearch(&name, names, count, sizeof(*names), by_name) != NULL;
}

bool names_have_level(char *const *names, size_t count, struct span name)
{
	char *level = count == 0 ? NULL : g_strndup(name.at, name.bytes);
	bool found = false;

	for (char *end = level; end != NULL && !found; end = strrchr(level, '/')) {
		if (end != level)
			*end = '\0';
		found = names_have(names, count, level);
	}
	g_free(level);
	return found;
}

char **names_copy(char *const *names, size_t count)
{
	char **all = g_new0(char *, count + 1);

	for (size_t i = 0; i < count; i++)
		all[i] = g_strdup(names[i]);
	return all;
}
