#include "storage/base/memory_budget.h"

#include "storage/base/clock.h"
#include "storage/base/log_limit.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/metrics.h"

#include <assert.h>
#include <glib.h>
#include <pthread.h>

/* With this fraction, it takes about 45 accounts to halve the allowance of the next one. */
enum { UNUSED_PARTS = 64 };

/* Exists while its bytes are not 0. */
struct memory_account {
	struct memory_budget *budget;
	size_t bytes;
	size_t brief_bytes; /* a part of `bytes` */
	char name[];
};

struct memory_budget {
	struct gauge *used_gauge, *limit_gauge;
	struct counter *account_refusals, *node_refusals;

	pthread_mutex_t lock; /* protects the fields below, and the bytes of each account */
	size_t node_max_bytes, account_max_bytes;
	size_t bytes;
	GHashTable *accounts; /* struct memory_account by name */
	struct log_limit log;

	/* Written with the lock held. While it is false, no account can be under pressure. */
	_Atomic bool is_busy;
};

static struct counter *refusal_counter(struct metrics *m, const char *labels)
{
	return metrics_counter(m, "tidemark_client_memory_refusals_total", labels,
			       "Commands refused and connections closed for lack of memory, by the "
			       "`limit` that was reached: account or node. The log line `memory "
			       "limit reached` names the account.");
}

struct memory_budget *memory_budget_new(struct metrics *m)
{
	struct memory_budget *b = mem_zalloc(1, sizeof(*b));

	b->used_gauge =
		metrics_gauge(m, "tidemark_client_memory_bytes", NULL,
			      "Memory charged for unfinished commands and unread responses.");
	b->limit_gauge = metrics_gauge(m, "tidemark_client_memory_limit_bytes", NULL,
				       "The node's budget for that memory (memory.clients).");
	b->account_refusals = refusal_counter(m, "limit=\"account\"");
	b->node_refusals = refusal_counter(m, "limit=\"node\"");
	(void)pthread_mutex_init(&b->lock, NULL);
	b->node_max_bytes = b->account_max_bytes = SIZE_MAX;
	b->accounts = g_hash_table_new_full(g_str_hash, g_str_equal, NULL, free);
	return b;
}

void memory_budget_free(struct memory_budget **b)
{
	if (*b == NULL)
		return;
	g_hash_table_destroy((*b)->accounts);
	(void)pthread_mutex_destroy(&(*b)->lock);
	free(*b);
	*b = NULL;
}

void memory_budget_set_limits(struct memory_budget *b, size_t node_bytes, size_t account_bytes)
{
	(void)pthread_mutex_lock(&b->lock);
	b->node_max_bytes = node_bytes;
	b->account_max_bytes = account_bytes;
	b->is_busy = true; /* until the next charge */
	(void)pthread_mutex_unlock(&b->lock);
	gauge_set(b->limit_gauge, (int64_t)node_bytes);
}

/* ---- with the lock held ---- */

static const char *name_of(struct memory_payer p)
{
	return p.account == NULL ? "" : p.account;
}

static size_t used_by(const struct memory_budget *b, const char *name)
{
	const struct memory_account *a = g_hash_table_lookup(b->accounts, name);

	return a == NULL ? 0 : a->bytes;
}

/* Returns the allowance of each account if the node holds `node_bytes`. */
static size_t allowance(const struct memory_budget *b, size_t node_bytes)
{
	if (node_bytes <= b->node_max_bytes / 2)
		return b->account_max_bytes;
	size_t unused = b->node_max_bytes - MIN(node_bytes, b->node_max_bytes);

	return MIN(unused / UNUSED_PARTS, b->account_max_bytes);
}

static void count_refusal(struct memory_budget *b, const char *name, size_t wanted_bytes)
{
	bool is_account = wanted_bytes > b->account_max_bytes;
	uint64_t left_out;

	counter_add(is_account ? b->account_refusals : b->node_refusals, 1);
	if (log_limit_allows(&b->log, clock_boot_ms(), &left_out))
		log_warn("memory limit reached", LOG_STR("account", name),
			 LOG_STR("limit", is_account ? "account" : "node"),
			 LOG_U64("account_bytes", used_by(b, name)),
			 LOG_U64("node_bytes", b->bytes), LOG_LEFT_OUT(left_out));
}

static struct memory_account *account_named(struct memory_budget *b, const char *name)
{
	struct memory_account *a = g_hash_table_lookup(b->accounts, name);

	if (a != NULL)
		return a;
	a = mem_zalloc(1, sizeof(*a) + strlen(name) + 1);
	a->budget = b;
	memcpy(a->name, name, strlen(name) + 1);
	g_hash_table_insert(b->accounts, a->name, a);
	return a;
}

static void update_busy(struct memory_budget *b)
{
	b->is_busy = b->bytes > allowance(b, b->bytes) / 2;
}

static void set_bytes(struct memory_charge *c, struct memory_account *a, size_t bytes)
{
	struct memory_budget *b = a->budget;

	assert(a->bytes >= c->bytes && b->bytes >= a->bytes);
	a->bytes = a->bytes - c->bytes + bytes;
	b->bytes = b->bytes - c->bytes + bytes;
	if (c->is_brief)
		a->brief_bytes = a->brief_bytes - c->bytes + bytes;
	update_busy(b);
	gauge_set(b->used_gauge, (int64_t)b->bytes);
	*c = (struct memory_charge){ bytes == 0 ? NULL : a, bytes, c->is_brief };
	if (a->bytes == 0)
		g_hash_table_remove(b->accounts, a->name);
}

static enum memory_pressure pressure_of(const struct memory_budget *b, size_t bytes)
{
	size_t allowed = allowance(b, b->bytes);

	if (bytes <= allowed)
		return bytes <= allowed / 2 ? MEMORY_AMPLE : MEMORY_TIGHT;
	if (bytes / 2 > b->account_max_bytes || b->bytes > b->node_max_bytes / 4 * 3)
		return MEMORY_CRITICAL;
	return MEMORY_EXCEEDED;
}

/* ---- charges ---- */

static bool raise_to(struct memory_charge *c, struct memory_payer p, size_t bytes, bool is_forced)
{
	struct memory_budget *b = c->account != NULL ? c->account->budget : p.budget;

	if (b == NULL || bytes <= c->bytes)
		return true;
	const char *name = c->account != NULL ? c->account->name : name_of(p);
	size_t more = bytes - c->bytes;

	(void)pthread_mutex_lock(&b->lock);
	size_t wanted = used_by(b, name) + more;
	bool is_granted = is_forced || wanted <= allowance(b, b->bytes + more);

	if (is_granted)
		set_bytes(c, account_named(b, name), bytes);
	else
		count_refusal(b, name, wanted);
	(void)pthread_mutex_unlock(&b->lock);
	return is_granted;
}

bool memory_charge_raise(struct memory_charge *c, struct memory_payer p, size_t bytes)
{
	return raise_to(c, p, bytes, bytes <= MEMORY_SMALL_BYTES); /* MB1 */
}

void memory_charge_force(struct memory_charge *c, struct memory_payer p, size_t bytes)
{
	memory_charge_lower(c, bytes);
	(void)raise_to(c, p, bytes, true);
}

void memory_charge_lower(struct memory_charge *c, size_t bytes)
{
	if (bytes >= c->bytes)
		return;
	struct memory_budget *b = c->account->budget;

	(void)pthread_mutex_lock(&b->lock);
	set_bytes(c, c->account, bytes);
	(void)pthread_mutex_unlock(&b->lock);
}

enum memory_outlook memory_outlook(struct memory_payer p, size_t own_bytes, size_t more_bytes)
{
	struct memory_budget *b = p.budget;
	enum memory_outlook outlook = MEMORY_DOES_NOT_FIT;

	if (b == NULL)
		return MEMORY_FITS;
	(void)pthread_mutex_lock(&b->lock);
	const struct memory_account *a = g_hash_table_lookup(b->accounts, name_of(p));
	size_t wanted = used_by(b, name_of(p)) + more_bytes;
	size_t ending = a == NULL ? 0 : a->brief_bytes - MIN(a->brief_bytes, own_bytes);

	if (wanted <= allowance(b, b->bytes + more_bytes))
		outlook = MEMORY_FITS;
	else if (wanted - ending <= allowance(b, b->bytes + more_bytes - ending))
		outlook = MEMORY_FITS_SOON;
	(void)pthread_mutex_unlock(&b->lock);
	return outlook;
}

enum memory_pressure memory_pressure(struct memory_payer p)
{
	if (p.budget == NULL || !p.budget->is_busy)
		return MEMORY_AMPLE;
	(void)pthread_mutex_lock(&p.budget->lock);
	enum memory_pressure pressure = pressure_of(p.budget, used_by(p.budget, name_of(p)));

	(void)pthread_mutex_unlock(&p.budget->lock);
	return pressure;
}

bool memory_admits(struct memory_payer p)
{
	if (p.budget == NULL || !p.budget->is_busy)
		return true;
	(void)pthread_mutex_lock(&p.budget->lock);
	size_t bytes = used_by(p.budget, name_of(p));
	bool admits = pressure_of(p.budget, bytes) < MEMORY_EXCEEDED;

	if (!admits)
		count_refusal(p.budget, name_of(p), bytes);
	(void)pthread_mutex_unlock(&p.budget->lock);
	return admits;
}
