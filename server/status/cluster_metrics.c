#include "server/status/cluster_metrics.h"

#include "replication/node.h"
#include "replication/placement/placer_survey.h"
#include "server/status/cluster_json.h"
#include "server/status/cluster_view.h"
#include "server/status/probe_report.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/metrics.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

/* One value with a label: it knows which. */
struct state_gauge {
	struct cluster_metrics *all;
	unsigned state;
	char label[48];
};

struct cluster_metrics {
	struct node *node;
	struct state_gauge states[REPLICA_STOPPED + 1];
	pthread_mutex_t lock;   /* all below */
	uint64_t taken_ms;      /* 0: never */
	uint64_t unanswered_ms; /* since when a loop does not answer; 0: all do */
	struct cluster_figures figures;
	struct place_capacities capacity;
};

/* The figures, not older than they may be. While loops are stuck, the last ones, except that
 * the partitions count as stalled. */
static struct cluster_figures figures(struct cluster_metrics *c)
{
	const struct node_cluster_options *o = c->node->options.cluster;

	(void)pthread_mutex_lock(&c->lock);
	uint64_t now = clock_boot_ms();

	if (c->taken_ms == 0 || now - c->taken_ms > CLUSTER_FIGURES_MILLISECONDS) {
		struct cluster_view *v = cluster_view_take(c->node);

		if (v != NULL)
			cluster_view_sum(v, (node_id){ c->node->db->identity.node },
					 o == NULL ? 1 : o->copies, &c->figures);
		if (v != NULL && v->survey != NULL && v->survey->is_complete)
			c->capacity = placer_survey_capacity(v->survey);
		if (v != NULL || c->unanswered_ms == 0)
			c->unanswered_ms = v != NULL ? 0 : now;
		else if (now >= c->unanswered_ms + COMMIT_STALL_MILLISECONDS)
			c->figures.stalled = MAX(c->figures.stalled, c->figures.led);
		cluster_view_free(&v);
		c->taken_ms = clock_boot_ms(); /* or each gauge would wait for a stuck loop */
	}
	struct cluster_figures f = c->figures;
	(void)pthread_mutex_unlock(&c->lock);
	return f;
}

static double in_state(void *data)
{
	const struct state_gauge *g = data;

	return figures(g->all).by_state[g->state];
}

#define VALUE(field) \
	static double get_##field(void *data) \
	{ \
		return (double)figures(data).field; \
	}
VALUE(led)
VALUE(learning)
VALUE(short_of_copies)
VALUE(single_copy)
VALUE(damaged)
VALUE(unavailable)
VALUE(stalled)
VALUE(peers_silent)
VALUE(lag_max)
VALUE(lag_sum)

static double get_min_insync(void *data)
{
	const struct cluster_metrics *c = data;

	return c->node->options.cluster == NULL ? 1 : c->node->options.cluster->min_insync;
}

/* ---- capacity ---- */

static void set_capacity(struct metrics *into, const char *label, struct place_capacity c)
{
	if (c.limit.v != 0)
		gauge_set(metrics_gauge(
				  into, "tidemark_cluster_capacity_bytes", label,
				  "How much more stored mail the cluster can take, after the "
				  "worst loss of so many nodes (`lost`, 0 or 1). It is negative "
				  "if the present mail does not fit, and absent while a disk is "
				  "unknown."),
			  c.bytes);
}

static void collect_capacity(void *data, struct metrics *into)
{
	struct cluster_metrics *c = data;

	(void)figures(c);
	(void)pthread_mutex_lock(&c->lock);
	struct place_capacities capacity = c->capacity;
	(void)pthread_mutex_unlock(&c->lock);
	set_capacity(into, "lost=\"0\"", capacity.now);
	set_capacity(into, "lost=\"1\"", capacity.after_loss);
}

/* ---- etcd's members ---- */

static struct coordinator_status coordinator(const struct cluster_metrics *c)
{
	struct coordinator_status s = { 0 };

	if (c->node->coordinator != NULL)
		c->node->coordinator->status(c->node->coordinator, &s);
	return s;
}

static double get_missing(void *data)
{
	struct coordinator_status s = coordinator(data);

	return s.members < s.members_wanted ? s.members_wanted - s.members : 0;
}

static double get_rival(void *data)
{
	return coordinator(data).rival[0] != '\0';
}

static double get_silent(void *data)
{
	return coordinator(data).members_silent;
}

static const struct {
	const char *name, *help;
	double (*value)(void *data);
} gauges[] = {
	{ "tidemark_partitions_led", "Partitions whose leader is this node.", get_led },
	{ "tidemark_partitions_learning", "Partitions that are being copied to this node.",
	  get_learning },
	{ "tidemark_partitions_short_of_copies",
	  "Partitions led by this node that have fewer replicas than configured (cluster.copies). "
	  "In a cluster of two nodes, two are enough.",
	  get_short_of_copies },
	{ "tidemark_partitions_single_copy",
	  "Partitions whose only in-sync replica is on this node, although cluster.copies is "
	  "greater than 1.",
	  get_single_copy },
	{ "tidemark_partitions_damaged", "Damaged replicas on this node.", get_damaged },
	{ "tidemark_partitions_unavailable",
	  "Partitions that this node cannot serve, because they have no leader or the leader is "
	  "unreachable.",
	  get_unavailable },
	{ "tidemark_partitions_stalled",
	  "Partitions on this node that have not been able to commit for ten seconds.",
	  get_stalled },
	{ "tidemark_min_insync", "The value of cluster.min-insync on this node.", get_min_insync },
	{ "tidemark_peers_silent", "Other nodes that this node cannot reach.", get_peers_silent },
	{ "tidemark_replica_lag_max_entries",
	  "Most log entries that one follower has not acknowledged, in the partitions that this "
	  "node leads.",
	  get_lag_max },
	{ "tidemark_replica_lag_entries",
	  "Log entries that followers have not acknowledged, summed over the partitions that this "
	  "node leads.",
	  get_lag_sum },
	{ "tidemark_etcd_members_missing",
	  "Missing etcd members. etcd should have three members, or five in a cluster of seven or "
	  "more machines.",
	  get_missing },
	{ "tidemark_etcd_members_silent", "etcd members that are unreachable.", get_silent },
	{ "tidemark_double_takeover",
	  "1 if both this machine and that of a removed node have taken over.", get_rival },
};

struct cluster_metrics *cluster_metrics_new(struct metrics *m, struct node *n)
{
	struct cluster_metrics *c = mem_zalloc(1, sizeof(*c));

	c->node = n;
	(void)pthread_mutex_init(&c->lock, NULL);
	for (unsigned i = 0; i <= REPLICA_STOPPED; i++) {
		struct state_gauge *g = &c->states[i];

		g->all = c;
		g->state = i;
		(void)snprintf(g->label, sizeof(g->label), "state=\"%s\"", cluster_state_name(i));
		metrics_callback(m, METRIC_GAUGE, "tidemark_replicas", g->label,
				 "Replicas on this node, by `state`.", in_state, g);
	}
	for (unsigned i = 0; i < sizeof(gauges) / sizeof(gauges[0]); i++)
		metrics_callback(m, METRIC_GAUGE, gauges[i].name, "", gauges[i].help,
				 gauges[i].value, c);
	metrics_collector(m, collect_capacity, c);
	probe_metrics(m, n);
	return c;
}

void cluster_metrics_free(struct cluster_metrics **c)
{
	if (*c != NULL)
		(void)pthread_mutex_destroy(&(*c)->lock);
	free(*c);
	*c = NULL;
}
