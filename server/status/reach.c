#include "server/status/reach.h"

#include "replication/node.h"
#include "replication/partition/peers.h"
#include "replication/transport/lane_health.h"
#include "replication/transport/link_health.h"
#include "replication/transport/slow_health.h"
#include "server/status/cluster_view.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <pthread.h>
#include <stdlib.h>

enum { REACH_WAIT_MILLISECONDS = 250 }; /* well below the timeout of a health check */

struct reach {
	struct node *node;
	pthread_mutex_t lock; /* all below */
	uint64_t looked_ms;   /* 0: never */
	uint64_t lacking_ms;  /* since when most accounts are not served; 0: they are */
	bool is_cut_off;
	struct census *late; /* the last poll, if the loops were too busy to answer in time */
};

static bool serves_most(const struct cluster_view *v)
{
	unsigned served = 0;

	for (unsigned i = 0; i < v->partitions; i++)
		served += v->at[i].served;
	return 2 * served > v->partitions;
}

static void record_view(struct reach *r, struct cluster_view *v, uint64_t now)
{
	if (v == NULL)
		return;
	if (serves_most(v))
		r->lacking_ms = 0;
	else if (r->lacking_ms == 0)
		r->lacking_ms = now;
	r->is_cut_off = 2 * (v->peers_reached + 1) <= v->peers + 1;
	cluster_view_free(&v);
}

/* While loops are busy or stuck, what was seen last counts. */
static void look(struct reach *r, uint64_t now)
{
	record_view(r, cluster_view_collect(&r->late), now);
	record_view(r, cluster_view_take_within(r->node, REACH_WAIT_MILLISECONDS, &r->late), now);
}

/* With one of the two lanes left, a node still serves its clients (N9). */
static bool has_lost_both_lanes(const struct node *n)
{
	const struct heartbeat *h = peers_heartbeat(n->peers);
	node_id self = { n->db->identity.node };

	return lane_health_is_impaired(h, self) &&
	       lane_health_fault(h, self, LANE_CONTROL) != LANE_FAULT_NONE &&
	       lane_health_fault(h, self, LANE_BULK) != LANE_FAULT_NONE;
}

const char *reach_trouble(struct reach *r)
{
	const char *why = NULL;

	if (r->node->peers == NULL)
		return NULL;
	(void)pthread_mutex_lock(&r->lock);
	uint64_t now = clock_boot_ms();

	if (r->looked_ms == 0 || now - r->looked_ms > REACH_MILLISECONDS) {
		look(r, now);
		r->looked_ms = clock_boot_ms();
	}
	enum slow_refusal refusal = slow_health_refusal(peers_heartbeat(r->node->peers));

	if (refusal == SLOW_REFUSES_STARVED)
		why = "starved of CPU time";
	else if ((r->lacking_ms != 0 && r->is_cut_off) || has_lost_both_lanes(r->node))
		why = "cut off from most of the other nodes";
	else if (link_health_is_outcast(peers_heartbeat(r->node->peers),
					(node_id){ r->node->db->identity.node }))
		why = "the links to most of the other nodes are bad";
	else if (r->lacking_ms != 0 && now - r->lacking_ms >= TAKEOVER_PATIENCE_MILLISECONDS)
		why = "most accounts are unavailable";
	else if (refusal == SLOW_REFUSES_LACKING)
		why = "some accounts are unavailable here, but not on another node";
	(void)pthread_mutex_unlock(&r->lock);
	return why;
}

struct reach *reach_new(struct node *n)
{
	struct reach *r = mem_zalloc(1, sizeof(*r));

	r->node = n;
	(void)pthread_mutex_init(&r->lock, NULL);
	return r;
}

void reach_free(struct reach **r)
{
	if (*r == NULL)
		return;
	struct cluster_view *unused = cluster_view_collect(&(*r)->late);

	cluster_view_free(&unused);
	(void)pthread_mutex_destroy(&(*r)->lock);
	free(*r);
	*r = NULL;
}
