#include "server/status/account_metrics.h"

#include "replication/node.h"
#include "server/status/cluster_view.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/metrics.h"
#include "storage/state/flusher.h"

#include <pthread.h>
#include <stdlib.h>

/* Of what an account may have, from where on it counts as full, in percent. */
enum { FULL_PERCENT = 95 };

struct account_figures {
	uint64_t accounts, bytes, messages, full;
};

struct queue_absence {
	bool is_known;
	uint64_t version;       /* of the partition's configuration at that time */
	uint64_t queue_changes; /* as in struct flusher_figures */
};

struct account_metrics {
	struct node *node;
	pthread_mutex_t lock; /* all below */
	uint64_t taken_ms;    /* 0: never */
	struct account_figures figures;
	struct queue_absence *no_queues; /* by partition */
};

/* ---- counting ---- */

struct count {
	const struct quota_presets *presets; /* NULL: nothing is limited */
	struct account_figures figures;
	bool has_queue; /* the current partition */
};

static bool is_full(uint64_t limit, uint64_t used)
{
	return limit != QUOTA_NONE && (double)used * 100 >= (double)limit * FULL_PERCENT;
}

static int count_account(void *data, const Tm__UsageRow *usage, const struct quota *own)
{
	struct count *c = data;

	c->has_queue |= usage->queue != 0;
	c->figures.accounts++;
	c->figures.bytes += usage->bytes;
	c->figures.messages += usage->messages;
	if (c->presets == NULL)
		return OK;
	struct quota q = quota_in_force(own, c->presets);
	c->figures.full += is_full(q.limit[QUOTA_BYTES], usage->bytes) ||
			   is_full(q.limit[QUOTA_MESSAGES], usage->messages);
	return OK;
}

static uint64_t queue_changes(const struct node *n)
{
	struct flusher_figures f;

	flusher_figures(n->db->flusher, &f);
	return f.queue_changes;
}

static int count_led(struct account_metrics *a, const struct cluster_view *v, struct count *c)
{
	const struct node *n = a->node;
	uint64_t changes = queue_changes(n); /* The snapshot must have them all. */
	struct store_snapshot *s = NULL;
	int rc = store_snapshot_open(n->db->store, &s);

	for (unsigned i = 0; rc == OK && i < v->partitions; i++) {
		const struct configuration *config = &v->at[i].status.config;

		if (config->leader.v != n->db->identity.node)
			continue;
		c->has_queue = false;
		rc = store_usages(s, (partition_id){ (uint16_t)i }, count_account, c);
		a->no_queues[i] = (struct queue_absence){ rc == OK && !c->has_queue,
							  config->version, changes };
	}
	store_snapshot_close(&s);
	return rc;
}

/* The last figures stay if they cannot be had now. */
static void take(struct account_metrics *a)
{
	struct cluster_view *v = cluster_view_take(a->node);
	struct count c = { .presets = node_quotas(a->node) };
	int rc = v == NULL ? ERR_BUSY : count_led(a, v, &c);

	if (rc == OK)
		a->figures = c.figures;
	else
		log_warn("cannot count accounts for the metrics; showing the last figures",
			 LOG_ERR(rc));
	cluster_view_free(&v);
}

static struct account_figures figures(struct account_metrics *a)
{
	uint64_t now = clock_boot_ms();

	(void)pthread_mutex_lock(&a->lock);
	if (a->taken_ms == 0 || now - a->taken_ms > ACCOUNT_FIGURES_MILLISECONDS) {
		take(a);
		a->taken_ms = now;
	}
	struct account_figures f = a->figures;
	(void)pthread_mutex_unlock(&a->lock);
	return f;
}

bool account_metrics_may_have_queues(struct account_metrics *a, const struct cluster_view *v,
				     unsigned partition)
{
	(void)pthread_mutex_lock(&a->lock);
	const struct queue_absence last = a->no_queues[partition];

	(void)pthread_mutex_unlock(&a->lock);
	return !last.is_known || last.version != v->at[partition].status.config.version ||
	       last.queue_changes != queue_changes(a->node);
}

/* ---- the metrics ---- */

#define VALUE(field) \
	static double get_##field(void *data) \
	{ \
		return (double)figures(data).field; \
	}
VALUE(accounts)
VALUE(bytes)
VALUE(messages)
VALUE(full)

static const struct {
	const char *name, *help;
	double (*value)(void *data);
} gauges[] = {
	{ "tidemark_accounts", "Accounts that this node leads. Updated once a minute.",
	  get_accounts },
	{ "tidemark_accounts_mail_bytes",
	  "Total size of the messages in the accounts that this node leads. Updated once a minute.",
	  get_bytes },
	{ "tidemark_accounts_messages",
	  "Messages in the accounts that this node leads. Updated once a minute.", get_messages },
	{ "tidemark_accounts_full",
	  "Accounts led by this node that have used 95 % of their quota or more. Updated once a "
	  "minute.",
	  get_full },
};

struct account_metrics *account_metrics_new(struct metrics *m, struct node *n)
{
	struct account_metrics *a = mem_zalloc(1, sizeof(*a));

	a->node = n;
	a->no_queues = mem_zalloc(n->partition_count, sizeof(*a->no_queues));
	(void)pthread_mutex_init(&a->lock, NULL);
	for (size_t i = 0; i < sizeof(gauges) / sizeof(gauges[0]); i++)
		metrics_callback(m, METRIC_GAUGE, gauges[i].name, "", gauges[i].help,
				 gauges[i].value, a);
	return a;
}

void account_metrics_free(struct account_metrics **a)
{
	if (*a == NULL)
		return;
	(void)pthread_mutex_destroy(&(*a)->lock);
	free((*a)->no_queues);
	free(*a);
	*a = NULL;
}
