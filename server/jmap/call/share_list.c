#include "server/jmap/call/share_list.h"

#include "storage/base/clock.h"

#include <glib.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

enum {
	SEARCH_MILLISECONDS = 60 * 1000,      /* a search has ended by then, whatever came of it */
	UNUSED_MILLISECONDS = 30 * 60 * 1000, /* then a list is forgotten */
};

struct share_list *share_list_new(size_t room)
{
	struct share_list *l = g_malloc0(sizeof(*l) + room * sizeof(struct share));

	atomic_init(&l->refs, 1);
	return l;
}

void share_list_drop(struct share_list **ll)
{
	struct share_list *l = *ll;

	*ll = NULL;
	if (l == NULL || atomic_fetch_sub(&l->refs, 1) != 1)
		return;
	for (size_t i = 0; i < l->count; i++) {
		g_free(l->at[i].owner);
		g_free(l->at[i].name);
	}
	g_free(l);
}

const struct share *share_list_find(const struct share_list *l, const char *id)
{
	for (size_t i = 0; l != NULL && i < l->count; i++)
		if (strcmp(l->at[i].id, id) == 0)
			return &l->at[i];
	return NULL;
}

static int compare_owner(const void *owner, const void *share)
{
	return strcmp(owner, ((const struct share *)share)->owner);
}

const struct share *share_list_owner(const struct share_list *l, const char *owner)
{
	return l == NULL ? NULL : bsearch(owner, l->at, l->count, sizeof(*l->at), compare_owner);
}

/* ---- of all clients ---- */

struct kept_list {
	uint64_t number;
	struct share_list *list; /* NULL: none yet */
	uint64_t due_ms;
};

struct share_lists {
	pthread_mutex_t lock; /* all below */
	GHashTable *by_name;  /* struct kept_list */
	uint64_t swept_ms;
};

static void free_kept(gpointer data)
{
	share_list_drop(&((struct kept_list *)data)->list);
	g_free(data);
}

struct share_lists *share_lists_new(void)
{
	struct share_lists *all = g_new0(struct share_lists, 1);

	(void)pthread_mutex_init(&all->lock, NULL);
	all->by_name = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, free_kept);
	return all;
}

void share_lists_free(struct share_lists **all)
{
	g_hash_table_destroy((*all)->by_name);
	(void)pthread_mutex_destroy(&(*all)->lock);
	g_free(*all);
	*all = NULL;
}

/* A list that is used is never due for long. */
static gboolean is_unused(gpointer name, gpointer kept, gpointer now_ms)
{
	(void)name;
	return ((const struct kept_list *)kept)->due_ms + UNUSED_MILLISECONDS < *(uint64_t *)now_ms;
}

/* Takes the lock. It is made if there is none, or only that of an earlier account of this name. */
static struct kept_list *enter(struct share_lists *all, struct share_key k)
{
	(void)pthread_mutex_lock(&all->lock);
	struct kept_list *kept = g_hash_table_lookup(all->by_name, k.name);

	if (kept != NULL && kept->number == k.number)
		return kept;
	uint64_t now_ms = clock_boot_ms();

	if (now_ms > all->swept_ms + UNUSED_MILLISECONDS) {
		(void)g_hash_table_foreach_remove(all->by_name, is_unused, &now_ms);
		all->swept_ms = now_ms;
	}
	kept = g_new0(struct kept_list, 1);
	kept->number = k.number;
	(void)g_hash_table_replace(all->by_name, g_strdup(k.name), kept);
	return kept;
}

static void leave(struct share_lists *all)
{
	(void)pthread_mutex_unlock(&all->lock);
}

struct share_list *share_lists_get(struct share_lists *all, struct share_key k)
{
	struct share_list *l = enter(all, k)->list;

	if (l != NULL)
		atomic_fetch_add(&l->refs, 1);
	leave(all);
	return l;
}

void share_lists_put(struct share_lists *all, struct share_key k, struct share_list **l,
		     uint64_t good_ms)
{
	struct kept_list *kept = enter(all, k);

	if (kept->list == NULL || kept->list->begun_ns <= (*l)->begun_ns) {
		struct share_list *old = kept->list;

		kept->list = *l;
		*l = old;
	}
	kept->due_ms = clock_boot_ms() + good_ms;
	leave(all);
	share_list_drop(l);
}

bool share_lists_claim(struct share_lists *all, struct share_key k, uint64_t now_ms)
{
	struct kept_list *kept = enter(all, k);
	bool is_due = kept->due_ms <= now_ms;

	if (is_due)
		kept->due_ms = now_ms + SEARCH_MILLISECONDS;
	leave(all);
	return is_due;
}

void share_lists_expire(struct share_lists *all, struct share_key k)
{
	enter(all, k)->due_ms = 0;
	leave(all);
}
