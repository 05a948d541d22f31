#include "server/users/witnesses.h"

#include <pthread.h>
#include <string.h>

struct witnesses {
	pthread_mutex_t lock;
	struct entry_list *list;
};

struct witnesses *witnesses_new(void)
{
	struct witnesses *w = g_new(struct witnesses, 1);

	pthread_mutex_init(&w->lock, NULL);
	w->list = entry_list_new();
	return w;
}

void witnesses_free(struct witnesses **w)
{
	if (*w == NULL)
		return;
	entry_list_unref(&(*w)->list);
	pthread_mutex_destroy(&(*w)->lock);
	g_clear_pointer(w, g_free);
}

static struct entry_list *copy_except(const struct entry_list *all, const char *name)
{
	struct entry_list *copy = entry_list_new();

	for (size_t i = 0; i < all->entries->len; i++) {
		const struct user_entry *e = entry_list_at(all, i);

		if (e->id[0] != '\0' && strcmp(e->name, name) != 0)
			(void)entry_list_add(copy, e->id, e->name);
	}
	return copy;
}

void witnesses_set(struct witnesses *w, const struct entry_list *entries)
{
	pthread_mutex_lock(&w->lock);
	entry_list_unref(&w->list);
	w->list = copy_except(entries, "");
	pthread_mutex_unlock(&w->lock);
}

void witnesses_add(struct witnesses *w, const char *id, const char *name)
{
	pthread_mutex_lock(&w->lock);
	if (w->list->entries->len < WITNESSES_ENOUGH && entry_list_find(w->list, id) == NULL)
		(void)entry_list_add(w->list, id, name);
	pthread_mutex_unlock(&w->lock);
}

struct entry_list *witnesses_except(struct witnesses *w, const char *name)
{
	pthread_mutex_lock(&w->lock);
	struct entry_list *others = copy_except(w->list, name);

	pthread_mutex_unlock(&w->lock);
	return others;
}
