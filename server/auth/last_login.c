#include "server/auth/last_login.h"

#include "server/front/ask.h"
#include "storage/base/clock.h"
#include "storage/change/logins.h"

#include <glib.h>
#include <pthread.h>
#include <stddef.h>

enum {
	PERIOD_MILLISECONDS = 1000,
	WRITES_PER_PERIOD = 200,
	IN_FLIGHT_MAX = 1000, /* an unavailable partition takes 30 seconds to refuse a write */
	PENDING_MAX = 100 * 1000,
};

struct pending_login {
	struct last_logins *all;
	char *account;
	account_id id;
	int64_t when;
	bool by_password;
};

struct last_logins {
	pthread_mutex_t lock; /* for all that follows */
	GHashTable *pending;  /* account -> struct pending_login, waiting or in flight; owns them */
	GQueue waiting;       /* the oldest first */
	unsigned writes;      /* in this period */
	struct front *timing; /* whose loop has the alarm; NULL if no period is running */
	struct loop_alarm end; /* of the period */
};

static void free_pending_login(void *data)
{
	g_free(((struct pending_login *)data)->account);
	g_free(data);
}

struct last_logins *last_logins_new(void)
{
	struct last_logins *l = g_new0(struct last_logins, 1);

	(void)pthread_mutex_init(&l->lock, NULL);
	l->pending = g_hash_table_new_full(g_str_hash, g_str_equal, NULL, free_pending_login);
	return l;
}

void last_logins_free(struct last_logins **l)
{
	if (*l == NULL)
		return;
	g_hash_table_destroy((*l)->pending);
	g_queue_clear(&(*l)->waiting);
	(void)pthread_mutex_destroy(&(*l)->lock);
	g_free(*l);
	*l = NULL;
}

static void on_written(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct pending_login *p = data;
	struct last_logins *l = p->all;

	(void)a;
	(void)r;
	(void)pthread_mutex_lock(&l->lock);
	(void)g_hash_table_remove(l->pending, p->account);
	(void)pthread_mutex_unlock(&l->lock);
}

static void on_period_end(struct loop_alarm *alarm);

/* Sends the writes that this period still allows. The caller holds the lock; ops are never answered
 * from within the call that sends them. */
static void write_waiting(struct last_logins *l, struct front *f)
{
	if (l->timing == NULL && l->waiting.length > 0) {
		l->timing = f;
		loop_alarm_set(front_loop(f), &l->end, PERIOD_MILLISECONDS, on_period_end);
	}
	while (l->waiting.length > 0 && l->writes < WRITES_PER_PERIOD &&
	       g_hash_table_size(l->pending) - l->waiting.length < IN_FLIGHT_MAX) {
		struct pending_login *p = g_queue_pop_head(&l->waiting);
		struct ask *a = ask_new(front_loop(f));
		Tm__Op *op = ask_op(a, p->account, TM__OP__WHAT_NOTE_ACCOUNT);

		op->account_id = p->id.v;
		op->note_account->login = p->when;
		op->note_account->by_password = p->by_password;
		ask_send_op(a, on_written, p);
		l->writes++;
	}
}

static void on_period_end(struct loop_alarm *alarm)
{
	struct last_logins *l =
		(struct last_logins *)(void *)((char *)alarm - offsetof(struct last_logins, end));

	(void)pthread_mutex_lock(&l->lock);
	struct front *f = l->timing;

	l->timing = NULL;
	l->writes = 0;
	if (!front_is_stopping(f))
		write_waiting(l, f);
	(void)pthread_mutex_unlock(&l->lock);
}

void last_logins_note(struct last_logins *l, struct front *f, const char *account, account_id id,
		      int64_t recorded, bool by_password)
{
	int64_t now = clock_real_seconds();

	if (!logins_time_is_stale(recorded, now) ||
	    !router_knows(front_router(f), FEATURE_LOGIN_TIME))
		return;
	(void)pthread_mutex_lock(&l->lock);
	if (g_hash_table_size(l->pending) < PENDING_MAX &&
	    !g_hash_table_contains(l->pending, account)) {
		struct pending_login *p = g_new(struct pending_login, 1);

		*p = (struct pending_login){ l, g_strdup(account), id, now, by_password };
		(void)g_hash_table_insert(l->pending, p->account, p);
		g_queue_push_tail(&l->waiting, p);
		write_waiting(l, f);
	}
	(void)pthread_mutex_unlock(&l->lock);
}
