#include "server/jmap/form/filter.h"

#include <glib.h>
#include <string.h>

enum filter_kind filter_kind_of(const json_t *filter, const json_t **conditions)
{
	static const char *const names[] = {
		[FILTER_AND] = "AND", [FILTER_OR] = "OR", [FILTER_NOT] = "NOT"
	};
	const json_t *name = json_object_get(filter, "operator");

	if (name == NULL)
		return json_is_object(filter) ? FILTER_CONDITION : FILTER_BAD;
	*conditions = json_object_get(filter, "conditions");
	for (int k = FILTER_AND; k <= FILTER_NOT && json_is_string(name); k++)
		if (strcmp(json_string_value(name), names[k]) == 0 && json_is_array(*conditions) &&
		    json_object_size(filter) == 2)
			return (enum filter_kind)k;
	return FILTER_BAD;
}

bool filter_holds(enum filter_kind kind, size_t found, size_t count)
{
	return kind == FILTER_AND ? found == count : kind == FILTER_OR ? found > 0 : found == 0;
}

bool filter_contains(const char *text, const char *part)
{
	char *a = g_utf8_casefold(text, -1), *b = g_utf8_casefold(part, -1);
	bool has = strstr(a, b) != NULL;

	g_free(a);
	g_free(b);
	return has;
}
