#include "server/dialog/meters.h"

#include "server/auth/auth.h"
#include "server/front/front.h"
#include "server/net/conn.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/metrics.h"
#include "storage/base/time_units.h"

#include <glib.h>
#include <pthread.h>
#include <string.h>

struct row {
	struct meter meter; /* first */
	struct meter_limits own;
	account_id account_id; /* of the newest account that has logged in with this name */
	char *name;            /* at the last login */
	char account[];
};

struct meters {
	struct counter *slowed;

	pthread_mutex_t lock; /* all below */
	struct meter_limits limits;
	GHashTable *rows; /* struct row, as a set */
	size_t prune_at;
};

static guint hash(gconstpointer key)
{
	const struct meter *m = key;

	return g_str_hash(m->account) ^ g_str_hash(m->service);
}

static gboolean equal(gconstpointer a, gconstpointer b)
{
	const struct meter *x = a, *y = b;

	return strcmp(x->account, y->account) == 0 && strcmp(x->service, y->service) == 0;
}

static void row_free(gpointer row)
{
	g_free(((struct row *)row)->name);
	g_free(row);
}

struct meters *meters_new(struct metrics *m)
{
	struct meters *ms = g_new0(struct meters, 1);

	(void)pthread_mutex_init(&ms->lock, NULL);
	ms->rows = g_hash_table_new_full(hash, equal, row_free, NULL);
	ms->prune_at = METERS_MAX;
	ms->slowed = metrics_counter(m, "tidemark_clients_slowed_total", NULL,
				     "Times that a client was throttled because its account "
				     "exceeded limits.commands or limits.traffic.");
	return ms;
}

void meters_free(struct meters **m)
{
	if (*m == NULL)
		return;
	g_hash_table_destroy((*m)->rows);
	(void)pthread_mutex_destroy(&(*m)->lock);
	g_free(*m);
	*m = NULL;
}

/* ---- limits ---- */

static void apply_limits(const struct meters *ms, struct row *r)
{
	meter_set_limits(&r->meter,
			 &(struct meter_limits){ meter_limit(r->own.commands, ms->limits.commands),
						 meter_limit(r->own.bytes, ms->limits.bytes) });
}

void meters_set_limits(struct meters *ms, const struct meter_limits *l)
{
	GHashTableIter it;
	gpointer row;

	if (ms == NULL)
		return;
	(void)pthread_mutex_lock(&ms->lock);
	ms->limits = *l;
	g_hash_table_iter_init(&it, ms->rows);
	while (g_hash_table_iter_next(&it, &row, NULL))
		apply_limits(ms, row);
	(void)pthread_mutex_unlock(&ms->lock);
}

/* ---- logins ---- */

static gboolean is_away(gpointer key, gpointer value, gpointer data)
{
	const struct meter *m = key;

	(void)value;
	(void)data;
	return atomic_load(&m->connections) == 0;
}

static void prune(struct meters *ms)
{
	if (g_hash_table_size(ms->rows) < ms->prune_at)
		return;
	(void)g_hash_table_foreach_remove(ms->rows, is_away, NULL);
	ms->prune_at = g_hash_table_size(ms->rows) + METERS_MAX;
}

static struct row *row_of(struct meters *ms, struct span account, const char *service)
{
	struct row *r = g_malloc0(sizeof(*r) + account.bytes + 1);

	memcpy(r->account, account.at, account.bytes);
	r->meter.account = r->account;
	r->meter.service = service;
	struct row *had = g_hash_table_lookup(ms->rows, r);
	if (had != NULL) {
		g_free(r);
		return had;
	}
	prune(ms);
	r->meter.slowed = ms->slowed;
	r->meter.day_ends_ms = clock_boot_ms() +
			       1000 * (uint64_t)(DAY_SECONDS - clock_real_seconds() % DAY_SECONDS);
	g_hash_table_add(ms->rows, r);
	return r;
}

void meters_begin(struct conn *c, const char *service, const struct auth_account *who)
{
	struct meters *ms = front_options(front_of(conn_loop(c)))->meters;

	if (ms == NULL)
		return;
	(void)pthread_mutex_lock(&ms->lock);
	struct row *r = row_of(ms, who->key, service);
	/* Ids only increase. A lower id is a cached login or a ticket of a deleted account, which
	 * the leader will refuse. */
	if (who->id.v > r->account_id.v) {
		r->account_id = who->id;
		meter_reset(&r->meter);
	}
	if (who->id.v == r->account_id.v) {
		r->own = who->limits;
		g_free(r->name);
		r->name = g_strndup(who->name.at, who->name.bytes);
	}
	apply_limits(ms, r);
	conn_set_meter(c, who->imports ? NULL : &r->meter); /* all mail of the account comes */
	(void)pthread_mutex_unlock(&ms->lock);
}

/* ---- for people ---- */

static Tm__Metered *metered(const struct meter *m, struct arena *arena)
{
	Tm__Metered *out = arena_alloc(arena, sizeof(*out));

	tm__metered__init(out);
	out->service = arena_strdup(arena, span_str(m->service));
	out->commands = atomic_load(&m->commands);
	out->bytes = atomic_load(&m->bytes);
	out->waits = atomic_load(&m->waits);
	out->commands_max = atomic_load(&m->commands_max);
	out->bytes_max = atomic_load(&m->bytes_max);
	return out;
}

void meters_tell(struct meters *ms, const char *account, account_id id, struct arena *arena,
		 Tm__NodeAnswer *out)
{
	static const char *const services[] = { "imap", "pop3", "managesieve", "jmap" };

	if (ms == NULL)
		return;
	out->metered = arena_alloc(arena, G_N_ELEMENTS(services) * sizeof(*out->metered));
	(void)pthread_mutex_lock(&ms->lock);
	for (size_t i = 0; i < G_N_ELEMENTS(services); i++) {
		const struct meter key = { .account = account, .service = services[i] };
		struct row *r = g_hash_table_lookup(ms->rows, &key);

		if (r == NULL || (id.v != 0 && id.v != r->account_id.v))
			continue;
		meter_look(&r->meter, clock_boot_ms());
		out->metered[out->n_metered++] = metered(&r->meter, arena);
	}
	(void)pthread_mutex_unlock(&ms->lock);
}

void meters_each(struct meters *ms, meters_visit *each, void *data)
{
	GHashTableIter it;
	gpointer row;

	if (ms == NULL)
		return;
	(void)pthread_mutex_lock(&ms->lock);
	g_hash_table_iter_init(&it, ms->rows);
	while (g_hash_table_iter_next(&it, &row, NULL)) {
		struct row *r = row;

		meter_look(&r->meter, clock_boot_ms());
		each(data, r->name, &r->meter);
	}
	(void)pthread_mutex_unlock(&ms->lock);
}
