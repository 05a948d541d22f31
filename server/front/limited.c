#include "server/front/limited.h"

#include "storage/base/clock.h"
#include "storage/base/time_units.h"

#include <assert.h>
#include <glib.h>
#include <pthread.h>

struct limited {
	pthread_mutex_t lock;
	struct limited_name {
		char *name; /* NULL: the slot is free */
		int64_t ms;
	} at[LIMITED_KINDS][LIMITED_NAMES_MAX];
};

struct limited *limited_new(void)
{
	struct limited *l = g_new0(struct limited, 1);

	pthread_mutex_init(&l->lock, NULL);
	return l;
}

void limited_free(struct limited **l)
{
	if (*l == NULL)
		return;
	for (size_t kind = 0; kind < LIMITED_KINDS; kind++)
		for (size_t i = 0; i < LIMITED_NAMES_MAX; i++)
			g_free((*l)->at[kind][i].name);
	pthread_mutex_destroy(&(*l)->lock);
	g_free(*l);
	*l = NULL;
}

/* Returns the slot that has the name, or otherwise the oldest one. */
static struct limited_name *slot_for_name(struct limited_name *slots, const char *name)
{
	struct limited_name *oldest = slots;

	for (size_t i = 0; i < LIMITED_NAMES_MAX; i++) {
		if (g_strcmp0(slots[i].name, name) == 0)
			return &slots[i];
		if (slots[i].ms < oldest->ms)
			oldest = &slots[i];
	}
	return oldest;
}

void limited_note(struct limited *l, enum limited_kind kind, const char *name)
{
	assert(kind < LIMITED_KINDS && name != NULL);
	if (l == NULL)
		return;
	pthread_mutex_lock(&l->lock);
	struct limited_name *slot = slot_for_name(l->at[kind], name);

	g_free(slot->name);
	*slot = (struct limited_name){ g_strdup(name), (int64_t)(clock_real_us() / 1000) };
	pthread_mutex_unlock(&l->lock);
}

json_t *limited_json(struct limited *l)
{
	int64_t oldest_ms = ((int64_t)clock_real_seconds() - HOUR_SECONDS) * 1000;
	json_t *kinds = json_array();

	pthread_mutex_lock(&l->lock);
	for (size_t kind = 0; kind < LIMITED_KINDS; kind++) {
		json_t *names = json_object();

		for (size_t i = 0; i < LIMITED_NAMES_MAX; i++) {
			const struct limited_name *slot = &l->at[kind][i];

			if (slot->name != NULL && slot->ms > oldest_ms)
				(void)json_object_set_new(names, slot->name,
							  json_integer(slot->ms));
		}
		(void)json_array_append_new(kinds, names);
	}
	pthread_mutex_unlock(&l->lock);
	return kinds;
}
