#include "server/status/queue_metrics.h"

#include "replication/node.h"
#include "server/status/account_metrics.h"
#include "server/status/cluster_view.h"
#include "storage/base/account_row.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/metrics.h"
#include "storage/state/store_queue.h"

#include <glib.h>
#include <pthread.h>

enum { SERIES_MAX = 1000, REUSE_FACTOR = 100, REUSE_MIN_MILLISECONDS = 1000 };

struct queue_figures {
	struct arena arena;
	unsigned queues;
	size_t count;
	struct folder_series {
		const char *labels;
		const Tm__QueueFolder *folder;
	} series[SERIES_MAX];
};

struct queue_metrics {
	struct node *node;
	struct account_metrics *accounts;
	pthread_mutex_t lock; /* both below */
	uint64_t expires_ms;
	struct queue_figures figures;
};

struct queue_scan {
	struct store_snapshot *snapshot;
	partition_id partition;
	struct queue_figures *figures;
};

static int count_queue(void *count, const Tm__UsageRow *usage, const struct quota *own)
{
	(void)own;
	*(unsigned *)count += usage->queue ? 1 : 0;
	return OK;
}

static int add_queue(void *data, const Tm__AccountRow *row)
{
	const struct queue_scan *s = data;
	struct queue_figures *f = s->figures;
	Tm__ListedAccount listed = TM__LISTED_ACCOUNT__INIT;
	struct buf labels = { 0 };

	if (row->queue == NULL || f->count == SERIES_MAX)
		return OK;
	int rc = store_queue_folders(s->snapshot, s->partition, (account_id){ row->id }, &f->arena,
				     &listed);

	for (size_t i = 0; rc == OK && i < listed.n_queue_folders && f->count < SERIES_MAX; i++) {
		buf_reset(&labels);
		metrics_label(&labels, "account", span_str(account_current_name(row)));
		buf_putc(&labels, ',');
		metrics_label(&labels, "folder", span_str(listed.queue_folders[i]->name));
		f->series[f->count++] =
			(struct folder_series){ arena_strdup(&f->arena, buf_span(&labels)),
						listed.queue_folders[i] };
	}
	buf_free(&labels);
	return rc;
}

/* The rows of accounts are larger than those of their usage, so most partitions skip them. */
static int scan_partition(struct queue_scan *s)
{
	unsigned queues = 0;
	struct arena rows;
	int rc = store_usages(s->snapshot, s->partition, count_queue, &queues);

	s->figures->queues += queues;
	arena_init(&rows);
	if (rc == OK && queues > 0)
		rc = store_accounts(s->snapshot, s->partition, &rows, add_queue, s);
	arena_free(&rows);
	return rc;
}

/* A partition that cannot be read has no series, because old ones would hide a growing queue. */
static void take_figures(struct queue_metrics *q)
{
	struct node *n = q->node;
	struct queue_figures *f = &q->figures;
	struct cluster_view *v = cluster_view_take(n);
	struct queue_scan s = { .figures = f };

	arena_reset(&f->arena);
	f->count = f->queues = 0;
	if (v == NULL || store_snapshot_open(n->db->store, &s.snapshot) != OK) {
		cluster_view_free(&v);
		return;
	}
	for (unsigned i = 0; i < v->partitions; i++) {
		if (v->at[i].status.config.leader.v != n->db->identity.node ||
		    !account_metrics_may_have_queues(q->accounts, v, i))
			continue;
		s.partition.v = (uint16_t)i;
		int rc = scan_partition(&s);

		if (rc != OK)
			log_warn("cannot read the queues for the metrics",
				 LOG_PARTITION(s.partition), LOG_ERR(rc));
	}
	store_snapshot_close(&s.snapshot);
	cluster_view_free(&v);
}

static void put_series(struct metrics *into, const struct folder_series *s, int64_t now)
{
	gauge_set(metrics_gauge(into, "tidemark_queue_jobs", s->labels,
				"Jobs in each `folder` of a queue `account` that this node leads, "
				"including claimed and delayed ones. A node reports at most 1,000 "
				"folders, and the first 50 of each queue."),
		  s->folder->jobs);
	gauge_set(metrics_gauge(into, "tidemark_queue_oldest_job_seconds", s->labels,
				"Time since the oldest job arrived in each `folder` of a queue "
				"`account`, or 0 if it is empty."),
		  s->folder->oldest == 0 ? 0 : MAX(now - s->folder->oldest, 0));
}

static void collect_queues(void *data, struct metrics *into)
{
	struct queue_metrics *q = data;

	(void)pthread_mutex_lock(&q->lock);
	uint64_t start_ms = clock_boot_ms();

	if (start_ms >= q->expires_ms) {
		take_figures(q);
		uint64_t reuse_ms = (clock_boot_ms() - start_ms) * REUSE_FACTOR;

		q->expires_ms = start_ms + CLAMP(reuse_ms, (uint64_t)REUSE_MIN_MILLISECONDS,
						 (uint64_t)ACCOUNT_FIGURES_MILLISECONDS);
	}
	gauge_set(metrics_gauge(into, "tidemark_queues", "",
				"Accounts that are marked as queues, and that this node leads."),
		  q->figures.queues);
	for (size_t i = 0; i < q->figures.count; i++)
		put_series(into, &q->figures.series[i], clock_real_seconds());
	(void)pthread_mutex_unlock(&q->lock);
}

struct queue_metrics *queue_metrics_new(struct metrics *m, struct node *n,
					struct account_metrics *accounts)
{
	struct queue_metrics *q = g_new0(struct queue_metrics, 1);

	q->node = n;
	q->accounts = accounts;
	arena_init(&q->figures.arena);
	(void)pthread_mutex_init(&q->lock, NULL);
	metrics_collector(m, collect_queues, q);
	return q;
}

void queue_metrics_free(struct queue_metrics **q)
{
	if (*q == NULL)
		return;
	arena_free(&(*q)->figures.arena);
	(void)pthread_mutex_destroy(&(*q)->lock);
	g_free(*q);
	*q = NULL;
}
