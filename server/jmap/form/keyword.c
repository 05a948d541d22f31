#include "server/jmap/form/keyword.h"

#include "storage/base/limits.h"

#include <glib.h>
#include <string.h>

static const struct {
	const char *name;
	enum system_flag flag;
} system_flags[] = {
	{ "$seen", FLAG_SEEN },
	{ "$answered", FLAG_ANSWERED },
	{ "$flagged", FLAG_FLAGGED },
	{ "$draft", FLAG_DRAFT },
};

unsigned keyword_system_flag(const char *name)
{
	for (size_t i = 0; i < G_N_ELEMENTS(system_flags); i++)
		if (g_ascii_strcasecmp(name, system_flags[i].name) == 0)
			return system_flags[i].flag;
	return 0;
}

struct keyword_flags keywords_flags(struct arena *a, const json_t *keywords, const json_t *but)
{
	struct keyword_flags f = { .system = 0 };
	const char *name;
	json_t *value;

	f.names = arena_alloc(a, (json_object_size(keywords) + 1) * sizeof(*f.names));
	json_object_foreach ((json_t *)(uintptr_t)keywords, name, value) {
		unsigned flag = keyword_system_flag(name);

		if (json_object_get(but, name) != NULL)
			continue;
		f.system |= flag;
		if (flag == 0)
			f.names[f.count++] = arena_strdup(a, span_str(name));
	}
	return f;
}

json_t *keywords_json(unsigned system, char *const *names, size_t count)
{
	json_t *all = json_object();

	for (size_t i = 0; i < G_N_ELEMENTS(system_flags); i++)
		if ((system & system_flags[i].flag) != 0)
			(void)json_object_set_new(all, system_flags[i].name, json_true());
	for (size_t i = 0; i < count; i++)
		(void)json_object_set_new(all, names[i], json_true());
	return all;
}

bool keyword_is_valid(const char *name)
{
	size_t bytes = strlen(name);

	for (size_t i = 0; i < bytes; i++)
		if (name[i] <= ' ' || name[i] > '~' || strchr("(){]%*\"\\", name[i]) != NULL)
			return false;
	return bytes > 0 && bytes <= KEYWORD_MAX_BYTES;
}
