#include "server/status/cluster_json.h"

#include "replication/node.h"
#include "replication/node_cluster.h"
#include "replication/partition/peers.h"
#include "replication/router/router.h"
#include "replication/transport/peer_protocol.h"
#include "replication/transport/seal.h"
#include "replication/transport/slow_health.h"
#include "server/status/cluster_view.h"
#include "server/status/placement_json.h"
#include "server/status/probe_report.h"
#include "storage/datadir/identity.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *cluster_state_name(unsigned replica_state)
{
	static const char *const names[] = {
		[REPLICA_STARTING] = "starting", [REPLICA_FOLLOWING] = "following",
		[REPLICA_CLAIMING] = "claiming", [REPLICA_RECOVERING] = "recovering",
		[REPLICA_LEADING] = "leading",   [REPLICA_HANDING_OVER] = "handing over",
		[REPLICA_STOPPED] = "stopped",
	};

	return replica_state < sizeof(names) / sizeof(names[0]) ? names[replica_state] : "unknown";
}

static const char *cluster_health_name(unsigned coordinator_health)
{
	static const char *const names[] = {
		[COORDINATOR_WELL] = "well",
		[COORDINATOR_SILENT] = "silent",
		[COORDINATOR_FULL] = "full",
		[COORDINATOR_STOPPED] = "stopped",
	};

	return coordinator_health < sizeof(names) / sizeof(names[0]) ? names[coordinator_health]
								     : "unknown";
}

static void put(json_t *to, const char *key, json_t *value)
{
	(void)json_object_set_new(to, key, value);
}

/* ---- partitions ---- */

static const char *role_of(const struct configuration *c, node_id self)
{
	if (c->leader.v == self.v)
		return "leader";
	return c->learner.v == self.v ? "learner" : "follower";
}

static json_t *lag_of(const struct partition_status *s)
{
	json_t *lag = json_object();
	char id[16];

	for (unsigned i = 0; i < s->lag_count; i++) {
		(void)snprintf(id, sizeof(id), "%u", s->lag[i].node.v);
		put(lag, id, json_integer((json_int_t)s->lag[i].entries));
	}
	return lag;
}

/* Why it does not do what it should; NULL: nothing to say. */
static const char *why_of(const struct partition_status *s)
{
	if (s->stopped)
		return "its log or data is damaged";
	if (s->damaged)
		return "its log is missing acknowledged entries";
	if (s->diverged)
		return "it has changes that the partition has lost, and must set them aside";
	if (s->yields)
		return "fewer replicas than min-insync are reachable";
	if (s->swap_open)
		return "etcd has not confirmed a configuration change yet";
	return NULL;
}

/* Who has it: what is known of every partition. */
static json_t *config_json(unsigned id, const struct configuration *c)
{
	json_t *followers = json_array();

	for (unsigned i = 0; i < c->follower_count; i++)
		(void)json_array_append_new(followers, json_integer(c->followers[i].v));
	json_t *j = json_pack("{s:i, s:I, s:i, s:o, s:i}", "id", (int)id, "version",
			      (json_int_t)c->version, "leader", (int)c->leader.v, "followers",
			      followers, "learner", (int)c->learner.v);
	if (c->growing)
		put(j, "growing", json_true());
	if (c->loss != 0)
		put(j, "loss", json_integer((json_int_t)c->loss));
	return j;
}

/* What its log knows: `ops/cluster recover` must not fall behind any of it. */
static void put_log(json_t *j, const struct partition_status *s)
{
	put(j, "adopted", json_integer((json_int_t)s->adopted));
	put(j, "last", json_integer((json_int_t)s->last.v));
	put(j, "last_version", json_integer((json_int_t)s->last_version));
	put(j, "committed", json_integer((json_int_t)s->committed.v));
	if (s->damaged || s->stopped)
		put(j, "damaged", json_true());
}

/* R20 */
static void put_awaited(json_t *j, const struct partition_status *s, node_id self)
{
	json_t *list = json_array();
	struct buf names = { 0 };

	for (unsigned i = 0; i < s->awaited_count; i++) {
		(void)json_array_append_new(list, json_integer(s->awaited[i].v));
		buf_printf(&names, "%snode %u", i == 0 ? "" : " or ", s->awaited[i].v);
	}
	put(j, "awaited", list);
	put(j, "why",
	    json_sprintf("node %u did not stop cleanly, and waits for %.*s to check that its disk "
			 "was not "
			 "rolled back",
			 self.v, (int)names.bytes, names.at));
	buf_free(&names);
}

static json_t *partition_json(unsigned id, const struct cluster_view_partition *p, node_id self)
{
	const struct partition_status *s = &p->status;
	const struct configuration *c = &s->config;
	const char *why = why_of(s);
	json_t *j = config_json(id, c);

	put(j, "role", json_string(role_of(c, self)));
	put(j, "state", json_string(cluster_state_name(s->state)));
	put(j, "applied", json_integer((json_int_t)s->applied.v));
	if (c->leader.v == self.v)
		put(j, "lag", lag_of(s));
	if (p->percent >= 0)
		put(j, "percent", json_integer(p->percent));
	put_log(j, s);
	if (why != NULL)
		put(j, "why", json_string(why));
	if (s->awaited_count > 0)
		put_awaited(j, s, self);
	return j;
}

static json_t *partitions_json(const struct cluster_view *v, node_id self)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < v->partitions; i++)
		if (cluster_view_holds(&v->at[i], self))
			(void)json_array_append_new(list, partition_json(i, &v->at[i], self));
	return list;
}

static json_t *elsewhere_json(const struct cluster_view *v, node_id self)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < v->partitions; i++) {
		const struct partition_status *s = &v->at[i].status;
		const struct configuration *c = &v->at[i].known;

		if (c->version < s->config.version)
			c = &s->config;
		if (cluster_view_holds(&v->at[i], self))
			continue;
		json_t *j = config_json(i, c);
		put_log(j, s);
		(void)json_array_append_new(list, j);
	}
	return list;
}

/* ---- the node ---- */

static json_t *coordinator_json(struct node *n)
{
	struct coordinator_status s;

	n->coordinator->status(n->coordinator, &s);
	json_t *history = json_sprintf("%llu", (unsigned long long)s.history);
	int64_t since = n->cluster == NULL ? 0 : node_cluster_health_since(n->cluster);
	return json_pack("{s:s, s:s, s:I, s:i, s:i, s:I, s:i, s:I, s:o, s:i, s:i, s:i, s:s*}",
			 "health", cluster_health_name(s.health), "why", s.why, "since",
			 (json_int_t)since, "unsettled", (int)s.unsettled_swaps, "open",
			 (int)s.open_writes, "revision", (json_int_t)s.revision, "protocol",
			 (int)s.protocol, "recovered", (json_int_t)s.recovered, "history", history,
			 "members", (int)s.members, "members_wanted", (int)s.members_wanted,
			 "members_silent", (int)s.members_silent, "rival",
			 s.rival[0] == '\0' ? NULL : s.rival);
}

/* The runs that its data directory knows of: if others know of one that is not among them, this is
 * an old copy. NULL: they cannot be read. */
static json_t *boots_json(const struct node *n)
{
	char text[BOOTS_MAX_BYTES];

	if (identity_boots(n->options.db.dir, text) != OK || text[0] == '\0')
		return NULL;
	json_t *list = json_array();
	for (const char *at = text; strlen(at) >= BOOT_BYTES; at += BOOT_BYTES)
		(void)json_array_append_new(list, json_stringn(at, BOOT_BYTES - 1));
	return list;
}

static const char *node_state_name(const struct placer_node *n)
{
	switch (n->row.state) {
	case NODE_MEMBER: return "member";
	case NODE_DRAINING: return "draining";
	case NODE_REMOVED: return "removed";
	}
	return "unknown";
}

static json_t *nodes_json(const struct node *self, const struct cluster_view *v)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < v->node_count; i++) {
		const struct placer_node *n = &v->nodes[i];

		(void)json_array_append_new(
			list,
			json_pack("{s:i, s:s, s:s, s:s, s:i, s:s, s:b, s:b, s:I, s:I, s:i, s:i}",
				  "id", (int)n->row.id.v, "boot", n->row.boot, "address",
				  n->row.address, "zone", n->row.zone, "protocol",
				  (int)n->row.protocol, "state", node_state_name(n), "here",
				  n->here, "reached",
				  n->row.id.v == self->db->identity.node ||
					  node_reaches(self, n->row.id),
				  "silent_ms", (json_int_t)n->silent_ms, "known_ms",
				  (json_int_t)n->known_ms, "holds", (int)n->replicas, "leads",
				  (int)n->leads));
		if (n->is_replaced)
			put(json_array_get(list, i), "replaced", json_true());
		if (n->row.is_set_aside)
			put(json_array_get(list, i), "set_aside", json_true());
		if (slow_health_status(peers_heartbeat(self->peers), n->row.id).is_aside)
			put(json_array_get(list, i), "aside", json_true());
		if (n->row.disk_bytes != 0)
			put(json_array_get(list, i), "disk",
			    json_integer((json_int_t)n->row.disk_bytes));
		if (n->row.weight_bytes != 0)
			put(json_array_get(list, i), "weight",
			    json_integer((json_int_t)n->row.weight_bytes));
	}
	return list;
}

static json_t *placer_json(const struct placer_figures *f)
{
	return json_pack("{s:b, s:i, s:i, s:i}", "here", f->is_placer, "moving", (int)f->moving,
			 "unfinished", (int)f->unfinished, "led_elsewhere", (int)f->led_elsewhere);
}

json_t *cluster_json(struct node *n, const char *not_ready)
{
	struct cluster_view *v = cluster_view_take(n);
	node_id self = { n->db->identity.node };

	if (v == NULL)
		return NULL;
	json_t *j =
		json_pack("{s:i, s:s, s:s, s:i, s:i, s:b, s:s}", "node", (int)self.v, "cluster",
			  n->db->identity.cluster, "boot", n->db->identity.boot, "partition_count",
			  (int)v->partitions, "protocol", (int)peer_protocol(), "ready",
			  not_ready == NULL, "why", not_ready == NULL ? "" : not_ready);
	if (n->options.cluster != NULL) {
		put(j, "min_insync", json_integer(n->options.cluster->min_insync));
		put(j, "copies", json_integer(n->options.cluster->copies));
		put(j, "replace_after_ms",
		    json_integer((json_int_t)n->options.cluster->replace_after_ms));
	}
	if (v->node_count > 0) {
		put(j, "nodes", nodes_json(n, v));
		put(j, "placer", placer_json(&v->placer));
		put(j, "boots", boots_json(n));
	}
	if (v->survey != NULL)
		put(j, "placement", placement_json(v->survey));
	put(j, "coordinator", coordinator_json(n));
	put(j, "probes", probe_report(n, v));
	put(j, "partitions", partitions_json(v, self));
	put(j, "elsewhere", elsewhere_json(v, self));
	cluster_view_free(&v);
	return j;
}

json_t *cluster_owner_json(struct node *n, const char *account)
{
	partition_id p = node_partition_of(n, account);
	node_id leader = router_leader(node_router(n, p.v % n->loop_count), p);

	return json_pack("{s:i, s:i}", "partition", (int)p.v, "leader", (int)leader.v);
}
