#include "server/dialog/account_sessions.h"

#include "storage/base/limits.h"

#include <assert.h>
#include <glib.h>
#include <pthread.h>

struct used {
	uint64_t sessions;
};

struct account_sessions {
	struct counter *refused;

	pthread_mutex_t lock; /* all below */
	uint64_t max;
	GHashTable *used; /* name -> struct used */
};

struct account_sessions *account_sessions_new(struct metrics *m)
{
	struct account_sessions *a = g_new0(struct account_sessions, 1);

	(void)pthread_mutex_init(&a->lock, NULL);
	a->max = UINT64_MAX;
	a->used = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
	a->refused = metrics_counter(m, "tidemark_imap_sessions_refused_total", NULL,
				     "Logins refused because the account had too many sessions.");
	return a;
}

void account_sessions_free(struct account_sessions **a)
{
	if (*a == NULL)
		return;
	g_hash_table_destroy((*a)->used);
	(void)pthread_mutex_destroy(&(*a)->lock);
	g_free(*a);
	*a = NULL;
}

void account_sessions_set_max(struct account_sessions *a, uint64_t max)
{
	(void)pthread_mutex_lock(&a->lock);
	a->max = max;
	(void)pthread_mutex_unlock(&a->lock);
}

/* Made, if it uses nothing yet. */
static struct used *used_of(const struct account_sessions *a, const char *account)
{
	struct used *u = g_hash_table_lookup(a->used, account);

	if (u == NULL) {
		u = g_new0(struct used, 1);
		g_hash_table_insert(a->used, g_strdup(account), u);
	}
	return u;
}

bool account_sessions_enter(struct account_sessions *a, const char *account, bool is_queue)
{
	(void)pthread_mutex_lock(&a->lock);
	const struct used *had = g_hash_table_lookup(a->used, account);
	bool may =
		(had == NULL ? 0 : had->sessions) / (is_queue ? QUEUE_SESSIONS_FACTOR : 1) < a->max;
	if (may)
		used_of(a, account)->sessions++;
	(void)pthread_mutex_unlock(&a->lock);
	if (!may)
		counter_add(a->refused, 1);
	return may;
}

void account_sessions_leave(struct account_sessions *a, const char *account)
{
	(void)pthread_mutex_lock(&a->lock);
	struct used *u = used_of(a, account);
	assert(u->sessions > 0);
	u->sessions--;
	if (u->sessions == 0)
		g_hash_table_remove(a->used, account);
	(void)pthread_mutex_unlock(&a->lock);
}
