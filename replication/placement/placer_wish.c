/* placer_wish.c: what the operator wants of a node, or of the cluster, written into its row by
 * compare-and-swap. If somebody was first, it is looked at again: what was allowed before may not
 * be now. */
#include "replication/placement/placer_private.h"
#include "storage/base/err.h"
#include "storage/base/features.h"

enum { WISH_ATTEMPTS_MAX = 8 };

static void end(struct open_wish *w, int rc, const char *why)
{
	struct placer_wish wish = w->wish;

	*w = (struct open_wish){ .open = false };
	wish.done(wish.data, rc, why);
}

/* A member of this partition beside the node is there. */
static bool has_others(const struct placer *p, const struct configuration *c, node_id node)
{
	for (unsigned i = 0; i <= c->follower_count; i++) {
		node_id other = i == 0 ? c->leader : c->followers[i - 1];
		const struct known_node *n = placer_find(p, other);

		if (other.v != node.v && n != NULL && placer_is_here(p, n))
			return true;
	}
	return false;
}

/* Nobody else can take one of its partitions over: who is removed may not come back to lead it. */
static bool is_last_member(const struct placer *p, node_id node)
{
	for (unsigned id = 0; id < p->options.partitions; id++)
		if (configuration_has_member(&p->configs[id], node) &&
		    !has_others(p, &p->configs[id], node))
			return true;
	return false;
}

/* Whether it is still in the way depends on what this node has heard; the plan moves off whatever
 * it may be given meanwhile. */
static int check_removal(const struct placer *p, const struct placer_wish *w,
			 const struct known_node *n, const char **why)
{
	*why = "the node is running; drain it, or stop it first";
	if (w->lost && placer_is_here(p, n))
		return ERR_EXISTS;
	*why = "the cluster's state is still being loaded; try again";
	if (!p->complete)
		return ERR_BUSY;
	*why = "the node may hold the last replica of a partition: start this node or another node "
	       "with a replica; if their disks are lost, first run `tidemark node recover "
	       "--accept-loss`";
	if (w->lost)
		return is_last_member(p, n->row.id) ? ERR_EXISTS : OK;
	*why = "the node still has partitions; drain it first";
	for (unsigned id = 0; id < p->options.partitions; id++)
		if (place_holds(&p->configs[id], n->row.id))
			return ERR_EXISTS;
	return OK;
}

static int check_aside(const struct placer *p, node_id node, const char **why)
{
	*why = "the cluster's state is still being loaded; try again";
	if (!p->complete || p->meta_revision == 0)
		return ERR_BUSY;
	*why = "the upgrade is not finalized; run `tidemark node finalize` first";
	if (!protocol_has(p->meta.protocol, FEATURE_SET_ASIDE))
		return ERR_EXISTS;
	*why = "another node is set aside; undo that first";
	for (const struct known_node *n = p->nodes; n < p->nodes + p->node_count; n++)
		if (n->row.is_set_aside && n->row.state != NODE_REMOVED && n->row.id.v != node.v)
			return ERR_EXISTS;
	return OK;
}

static int check_node(const struct placer *p, const struct placer_wish *w, const char **why)
{
	const struct known_node *n = placer_find(p, w->node);

	*why = "no such node";
	if (n == NULL)
		return ERR_NOT_FOUND;
	*why = "the node was removed";
	if (n->row.state == NODE_REMOVED && w->state != NODE_REMOVED)
		return ERR_NOT_FOUND;
	if (w->state == NODE_REMOVED && n->row.state != NODE_REMOVED)
		return check_removal(p, w, n, why);
	return w->aside == ASIDE_SET ? check_aside(p, w->node, why) : OK;
}

/* What one node does not understand must not be said to it. */
static int check_protocol(const struct placer *p, const struct placer_wish *w, const char **why)
{
	*why = "the cluster's state is still being loaded; try again";
	if (!p->complete || p->meta_revision == 0)
		return ERR_BUSY;
	*why = "a node still runs an older version; upgrade it first";
	for (unsigned i = 0; i < p->node_count; i++)
		if (p->nodes[i].row.state != NODE_REMOVED && p->nodes[i].row.protocol < w->protocol)
			return ERR_EXISTS;
	return OK;
}

/* An older node would drop the weights from its row, and plan without them as the placer. */
static int check_weighing(const struct placer *p, const struct placer_wish *w, const char **why)
{
	*why = "the cluster's state is still being loaded; try again";
	if (!p->complete || p->meta_revision == 0)
		return ERR_BUSY;
	*why = "weights need a finalized upgrade; run `tidemark node finalize` first";
	if (!protocol_has(p->meta.protocol, FEATURE_DISKS))
		return ERR_EXISTS;
	if (w->weighing != WEIGH_NODE)
		return OK;
	*why = "this cluster gives all nodes the same share; run `tidemark node balance size` "
	       "first";
	if (!p->meta.by_size && w->weight_bytes != 0)
		return ERR_EXISTS;
	return check_node(p, w, why);
}

/* The row as it is wanted. False: it is so. */
static bool want_row(const struct placer *p, const struct placer_wish *w,
		     struct coordinator_row *row)
{
	*row = (struct coordinator_row){ .kind = COORDINATOR_ROW_META };
	row->revision = p->meta_revision;
	row->meta = p->meta;
	if (w->protocol != 0) {
		row->meta.protocol = w->protocol;
		return p->meta.protocol < w->protocol;
	}
	if (w->weighing == WEIGH_BY_COUNT || w->weighing == WEIGH_BY_SIZE) {
		row->meta.by_size = w->weighing == WEIGH_BY_SIZE;
		return row->meta.by_size != p->meta.by_size;
	}
	const struct known_node *n = placer_find(p, w->node);

	row->kind = COORDINATOR_ROW_NODE;
	row->revision = n->revision;
	row->node = n->row;
	if (w->aside != ASIDE_UNCHANGED) {
		row->node.is_set_aside = w->aside == ASIDE_SET;
		return row->node.is_set_aside != n->row.is_set_aside;
	}
	if (w->weighing == WEIGH_NODE) {
		row->node.weight_bytes = w->weight_bytes;
		return n->row.weight_bytes != w->weight_bytes;
	}
	row->node.state = w->state;
	return n->row.state != w->state;
}

static void attempt(struct placer *p, struct open_wish *w)
{
	struct coordinator *c = p->options.coordinator;
	const char *why = "";
	struct coordinator_row row;
	int rc = w->wish.protocol != 0                 ? check_protocol(p, &w->wish, &why)
		 : w->wish.weighing != WEIGH_AS_BEFORE ? check_weighing(p, &w->wish, &why)
						       : check_node(p, &w->wish, &why);

	if (rc != OK) {
		end(w, rc, why);
		return;
	}
	if (!want_row(p, &w->wish, &row)) {
		end(w, OK, "");
		return;
	}
	w->attempts++;
	rc = w->attempts > WISH_ATTEMPTS_MAX ? ERR_BUSY : c->write(c, &row);
	if (rc != OK)
		end(w, rc,
		    rc == ERR_BUSY ? "too many concurrent changes to the cluster; try again"
				   : "this node is not in a cluster");
}

/* Of a node; 0: of the cluster. */
static struct open_wish *wish_of(struct placer *p, node_id node)
{
	for (unsigned i = 0; i < PLACER_WISHES_MAX; i++)
		if (p->wishes[i].open && p->wishes[i].wish.node.v == node.v)
			return &p->wishes[i];
	return NULL;
}

void placer_wish(struct placer *p, const struct placer_wish *wish)
{
	unsigned i = 0;

	while (i < PLACER_WISHES_MAX && p->wishes[i].open)
		i++;
	if (i == PLACER_WISHES_MAX || wish_of(p, wish->node) != NULL) {
		wish->done(wish->data, ERR_BUSY, "another change is in progress; try again");
		return;
	}
	p->wishes[i] = (struct open_wish){ .open = true, .wish = *wish, .since_ms = p->now_ms };
	attempt(p, &p->wishes[i]);
}

void placer_wish_settle(struct placer *p, const struct coordinator_event *e)
{
	bool of_node = e->row.kind == COORDINATOR_ROW_NODE;
	struct open_wish *w = wish_of(p, of_node ? e->row.node.id : (node_id){ 0 });

	if (w == NULL)
		return;
	if (e->row.revision == 0)
		end(w, ERR_CLOSED,
		    "this node no longer uses etcd, which was reset or restored from a backup");
	else
		attempt(p, w);
}

void placer_wish_tick(struct placer *p)
{
	for (unsigned i = 0; i < PLACER_WISHES_MAX; i++) {
		struct open_wish *w = &p->wishes[i];

		if (w->open && p->now_ms >= w->since_ms + PLACER_WISH_MILLISECONDS)
			end(w, ERR_TIMED_OUT,
			    "etcd does not answer; the change may still take effect");
	}
}

void placer_wish_end_all(struct placer *p)
{
	for (unsigned i = 0; i < PLACER_WISHES_MAX; i++)
		if (p->wishes[i].open)
			end(&p->wishes[i], ERR_CLOSED, "this node is stopping");
}
