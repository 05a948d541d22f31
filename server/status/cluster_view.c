/* cluster_view.c: a census is counted: who asks holds it, and each message. So a loop that answers
 * after the time has run out writes into memory that is still there. */
#include "server/status/cluster_view.h"

#include "replication/node.h"
#include "replication/node_cluster.h"
#include "replication/node_placer.h"
#include "replication/partition/owner.h"
#include "replication/partition/peers.h"
#include "replication/partition/snapshot.h"
#include "replication/placement/placer_survey.h"
#include "replication/router/router.h"
#include "replication/transport/heartbeat.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>

struct census {
	struct node *node;
	struct cluster_view *view;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	unsigned missing; /* loops; under the lock */
	_Atomic unsigned holders;
};

struct census_message {
	struct message message;
	struct census *census;
};

static void release(struct census *c)
{
	if (atomic_fetch_sub(&c->holders, 1) > 1)
		return;
	(void)pthread_cond_destroy(&c->changed);
	(void)pthread_mutex_destroy(&c->lock);
	cluster_view_free(&c->view);
	free(c);
}

static bool is_served(const struct node *n, const struct partition *p, node_id leader)
{
	if (leader.v == n->db->identity.node)
		return partition_serves(p);
	return node_reaches(n, leader);
}

/* Each loop writes into places of its own. */
static void count_loop(struct census *c, unsigned loop)
{
	const struct owner *o = c->node->owners[loop];
	const struct router *r = node_router(c->node, loop);

	for (unsigned i = 0; i < c->view->partitions; i++) {
		struct partition *p = o->partitions[i];

		if (p == NULL)
			continue;
		partition_status(p, &c->view->at[i].status);
		c->view->at[i].percent = snapshot_progress(p);
		c->view->at[i].stalled_ms = commit_watch_stalled_ms(&p->commits);
		c->view->at[i].obstacle = p->commits.obstacle;
		c->view->at[i].leader = router_leader(r, p->id);
		c->view->at[i].served = is_served(c->node, p, c->view->at[i].leader);
	}
}

/* The coordinator has told nothing since the start. */
static unsigned count_known(struct census *c)
{
	const struct node *node = c->node;
	unsigned n = 0;

	while (node_cluster_known(node, n) != NULL)
		n++;
	c->view->nodes = mem_zalloc(n + 1, sizeof(c->view->nodes[0]));
	for (unsigned i = 0; i < n; i++) {
		struct placer_node *known = &c->view->nodes[i];

		known->row = *node_cluster_known(node, i);
		placer_describe_unlisted(node_placer(node), known);
	}
	return n;
}

static void count_peers(struct census *c)
{
	const struct node *n = c->node;
	node_id *peers = mem_zalloc(HEARTBEAT_PEERS_MAX, sizeof(*peers));

	if (n->peers != NULL)
		c->view->peers = heartbeat_peers(peers_heartbeat(n->peers), peers);
	for (unsigned i = 0; i < c->view->peers; i++)
		c->view->peers_reached += node_reaches(n, peers[i]);
	free(peers);
}

/* On loop 0, where the placer is. */
static void count_nodes(struct census *c)
{
	const struct placer *p = node_placer(c->node);

	if (p == NULL)
		return;
	c->view->node_count = placer_nodes(p, &c->view->nodes);
	if (c->view->node_count == 0) {
		free(c->view->nodes);
		c->view->node_count = count_known(c);
		return;
	}
	for (unsigned i = 0; i < c->view->partitions; i++)
		c->view->at[i].known = *placer_config(p, (partition_id){ (uint16_t)i });
	placer_figures(p, &c->view->placer);
	c->view->survey = placer_survey_new(p);
}

static void answered(struct census *c)
{
	(void)pthread_mutex_lock(&c->lock);
	c->missing--;
	(void)pthread_cond_signal(&c->changed);
	(void)pthread_mutex_unlock(&c->lock);
}

static void on_loop(struct message *m, void *receiver)
{
	struct census_message *cm = (struct census_message *)m;
	const struct loop *l = receiver;

	count_loop(cm->census, loop_index(l));
	if (loop_index(l) == 0) {
		count_peers(cm->census);
		count_nodes(cm->census);
	}
	answered(cm->census);
	release(cm->census);
	free(cm);
}

static void loop_gone(struct message *m)
{
	struct census_message *cm = (struct census_message *)m;

	release(cm->census);
	free(cm);
}

static struct census *census_new(struct node *n)
{
	struct census *c = mem_zalloc(1, sizeof(*c));
	struct cluster_view *v = mem_zalloc(
		1, sizeof(*v) + n->partition_count * sizeof(struct cluster_view_partition));
	pthread_condattr_t attr;

	v->partitions = n->partition_count;
	*c = (struct census){ .node = n, .view = v, .missing = n->loop_count, .holders = 1 };
	(void)pthread_mutex_init(&c->lock, NULL);
	(void)pthread_condattr_init(&attr);
	(void)pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	(void)pthread_cond_init(&c->changed, &attr);
	(void)pthread_condattr_destroy(&attr);
	return c;
}

static void ask(struct census *c, struct loop *l)
{
	struct census_message *cm = mem_zalloc(1, sizeof(*cm));

	cm->message = (struct message){ .deliver = on_loop, .drop = loop_gone };
	cm->census = c;
	atomic_fetch_add(&c->holders, 1);
	if (loop_post_one(l, &cm->message) < 0)
		loop_gone(&cm->message);
}

static bool wait_for_all(struct census *c, unsigned ms)
{
	struct timespec end = thread_deadline_ms(ms);
	int rc = 0;

	(void)pthread_mutex_lock(&c->lock);
	while (c->missing > 0 && rc == 0)
		rc = pthread_cond_timedwait(&c->changed, &c->lock, &end);
	bool all = c->missing == 0;
	(void)pthread_mutex_unlock(&c->lock);
	return all;
}

struct cluster_view *cluster_view_collect(struct census **late)
{
	struct census *c = *late;
	struct cluster_view *v = NULL;

	*late = NULL;
	if (c == NULL)
		return NULL;
	if (wait_for_all(c, 0)) {
		v = c->view; /* no loop touches it any more */
		c->view = NULL;
	}
	release(c);
	return v;
}

struct cluster_view *cluster_view_take_within(struct node *n, unsigned ms, struct census **late)
{
	assert(*late == NULL);
	*late = census_new(n);
	for (unsigned i = 0; i < n->loop_count; i++)
		ask(*late, n->loops[i]);
	return wait_for_all(*late, ms) ? cluster_view_collect(late) : NULL;
}

struct cluster_view *cluster_view_take(struct node *n)
{
	struct census *late = NULL;
	struct cluster_view *v = cluster_view_take_within(n, CLUSTER_VIEW_MILLISECONDS, &late);

	return v != NULL ? v : cluster_view_collect(&late);
}

void cluster_view_free(struct cluster_view **v)
{
	if (*v != NULL) {
		free((*v)->nodes);
		placer_survey_free(&(*v)->survey);
	}
	free(*v);
	*v = NULL;
}

bool cluster_view_holds(const struct cluster_view_partition *p, node_id node)
{
	const struct configuration *c = &p->status.config;

	if (c->version == 0)
		return false;
	for (unsigned i = 0; i < c->follower_count; i++)
		if (c->followers[i].v == node.v)
			return true;
	return c->leader.v == node.v || c->learner.v == node.v;
}

static void sum_leader(const struct partition_status *s, unsigned copies, struct cluster_figures *f)
{
	f->led++;
	if (s->config.follower_count + 1 < copies)
		f->short_of_copies++;
	if (s->config.follower_count == 0 && copies > 1)
		f->single_copy++;
	for (unsigned i = 0; i < s->lag_count; i++) {
		f->lag_sum += s->lag[i].entries;
		if (s->lag[i].entries > f->lag_max)
			f->lag_max = s->lag[i].entries;
	}
}

void cluster_view_sum(const struct cluster_view *v, node_id self, unsigned copies,
		      struct cluster_figures *ret)
{
	struct cluster_figures f = { .peers_silent = v->peers - v->peers_reached };
	unsigned nodes = 0;

	for (unsigned i = 0; i < v->node_count; i++)
		nodes += v->nodes[i].row.state != NODE_REMOVED;
	if (nodes == 2 && copies > nodes) /* a pair is complete with two */
		copies = nodes;
	for (unsigned i = 0; i < v->partitions; i++) {
		const struct partition_status *s = &v->at[i].status;

		f.unavailable += !v->at[i].served;
		f.stalled += v->at[i].stalled_ms != 0;
		if (!cluster_view_holds(&v->at[i], self))
			continue;
		assert(s->state <= REPLICA_STOPPED);
		f.by_state[s->state]++;
		f.damaged += s->damaged || s->stopped;
		f.learning += s->config.learner.v == self.v;
		if (s->config.leader.v == self.v)
			sum_leader(s, copies, &f);
	}
	*ret = f;
}
