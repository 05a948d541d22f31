#include "server/jmap/methods.h"

#include <string.h>

/* Each file of methods has its own list. */
extern const struct jmap_method jmap_core_methods[];
extern const struct jmap_method jmap_mail_methods[];
extern const struct jmap_method jmap_push_methods[];
extern const struct jmap_method jmap_send_methods[];
extern const struct jmap_method jmap_quota_methods[];
extern const struct jmap_method jmap_script_methods[];

static const struct jmap_method *const lists[] = {
	jmap_core_methods, jmap_mail_methods,  jmap_push_methods,
	jmap_send_methods, jmap_quota_methods, jmap_script_methods,
};

const struct jmap_method *jmap_method_at(size_t n)
{
	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++)
		for (const struct jmap_method *m = lists[i]; m->name != NULL; m++)
			if (n-- == 0)
				return m;
	return NULL;
}

const struct jmap_method *jmap_method_find(const char *name)
{
	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++)
		for (const struct jmap_method *m = lists[i]; m->name != NULL; m++)
			if (strcmp(m->name, name) == 0)
				return m;
	return NULL;
}
