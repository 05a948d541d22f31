#include "server/users/entries.h"

#include <stdint.h>
#include <string.h>

static void free_user_entry(void *data)
{
	struct user_entry *e = data;

	g_free(e->id);
	g_free(e->name);
	g_strfreev(e->addresses);
	g_free(e);
}

struct entry_list *entry_list_new(void)
{
	struct entry_list *l = g_atomic_rc_box_new0(struct entry_list);

	l->entries = g_ptr_array_new_with_free_func(free_user_entry);
	return l;
}

struct entry_list *entry_list_ref(const struct entry_list *l)
{
	return g_atomic_rc_box_acquire((void *)(uintptr_t)l);
}

static void clear_entry_list(void *data)
{
	g_ptr_array_unref(((struct entry_list *)data)->entries);
}

void entry_list_unref(struct entry_list **l)
{
	if (*l != NULL)
		g_atomic_rc_box_release_full(g_steal_pointer(l), clear_entry_list);
}

struct user_entry *entry_list_add(struct entry_list *l, const char *id, const char *name)
{
	struct user_entry *e = g_new(struct user_entry, 1);

	*e = (struct user_entry){ .id = g_strdup(id), .name = g_strdup(name) };
	g_ptr_array_add(l->entries, e);
	return e;
}

const struct user_entry *entry_list_find(const struct entry_list *l, const char *id)
{
	for (size_t i = 0; id[0] != '\0' && i < l->entries->len; i++)
		if (strcmp(entry_list_at(l, i)->id, id) == 0)
			return entry_list_at(l, i);
	return NULL;
}
