#include "replication/node_cluster.h"

#include "replication/cluster_setup.h"
#include "replication/coordinator/coordinator_etcd.h"
#include "replication/coordinator/known_nodes.h"
#include "replication/node.h"
#include "replication/node_placer.h"
#include "replication/partition/last_run.h"
#include "replication/partition/owner.h"
#include "replication/partition/peers.h"
#include "replication/router/router_loop.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/lane_health.h"
#include "replication/transport/peer_protocol.h"
#include "replication/transport/slow_health.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/hex.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/base/metrics.h"
#include "storage/base/resolve.h"
#include "storage/kv/room.h"
#include "storage/scrub/own_files.h"

#include <glib.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

/* A removed node still answers the request that has removed it. Normally, the operator's command
 * stops it within this time. */
enum { REMOVED_GRACE_MILLISECONDS = 5000 };
enum { SURVEY_MILLISECONDS = 1000 };

struct node_cluster {
	struct loop_alarm removal; /* first; on loop 0 */
	/* Fixed at open. */
	struct node *node;
	const struct node_cluster_options *options;
	struct coordinator_sink sink;
	struct inbox **inboxes; /* of the loops */
	struct gauge *health;
	struct loop_timer *survey; /* on loop 0 */
	GArray *known;             /* struct node_row: as they were before this start; fixed then */

	/* Loop 0 writes, anyone reads. */
	_Atomic bool registered;
	_Atomic bool listed;
	_Atomic int64_t health_since;
	_Atomic bool is_refused;
	_Atomic bool is_draining;

	pthread_mutex_t mutex; /* of: */
	GHashTable *removed;   /* a set of node ids */
};

/* ---- answers and news ---- */

/* Thread: the partition's loop. */
static void on_answer(void *data, const struct coordinator_answer *a)
{
	const struct node_cluster *c = data;

	partition_on_answer(node_partition(c->node, a->partition), a);
}

/* Thread: each loop's. */
static void on_news(void *data, unsigned loop, const struct coordinator_news *news)
{
	struct node *n = ((const struct node_cluster *)data)->node;

	if (loop == 0)
		node_placer_on_news(n, news);
	for (size_t i = 0; i < news->count; i++) {
		partition_id p = news->news[i].partition;
		const struct configuration *config = &news->news[i].config;

		if (p.v % n->loop_count == loop)
			partition_on_news(node_partition(n, p), config);
		router_note(n->routers[loop], p, config);
	}
}

struct note_message {
	struct message message; /* first */
	struct router *router;
	partition_id partition;
	struct configuration config;
};

static void note_deliver(struct message *m, void *receiver)
{
	const struct note_message *n = (const struct note_message *)m;

	(void)receiver;
	router_note(n->router, n->partition, &n->config);
	free(m);
}

static void note_drop(struct message *m)
{
	free(m);
}

void node_cluster_note(struct node *n, unsigned loop, partition_id p, const struct configuration *c)
{
	for (unsigned i = 0; i < n->loop_count; i++) {
		struct note_message *m = mem_zalloc(1, sizeof(*m));

		*m = (struct note_message){
			.message = { .deliver = note_deliver, .drop = note_drop },
			.router = n->routers[i],
			.partition = p,
			.config = *c,
		};
		loop_send_forced(n->loops[loop], loop_inbox(n->loops[i]), &m->message);
	}
}

/* ---- events; thread: loop 0 ---- */

static void stop_node(struct node_cluster *c, enum log_level level, const char *why)
{
	log_at(level, why, LOG_U64("node", c->node->db->identity.node),
	       LOG_STR("cluster", c->node->db->identity.cluster), LOG_END);
	atomic_store(&c->is_refused, true);
	if (c->options->refused != NULL)
		c->options->refused(c->options->data);
}

static void refuse(struct node_cluster *c, const char *why)
{
	stop_node(c, LOG_LEVEL_ERROR, why);
}

static void stop_after_drain(struct loop_alarm *removal)
{
	stop_node((struct node_cluster *)removal, LOG_LEVEL_INFO,
		  "stopping: this node was removed from the cluster after its drain");
}

static void refuse_as_removed(struct loop_alarm *removal)
{
	struct node_cluster *c = (struct node_cluster *)removal;

	refuse(c, c->options->replaces_by_address
			  ? "stopping: this node was removed from the cluster, or never belonged "
			    "to it; with an empty data directory, it joins as a new one"
			  : "stopping: this node was removed from the cluster, or never belonged "
			    "to it; "
			    "`tidemark node join` makes the machine a new one");
}

static void on_health(struct node_cluster *c, const struct coordinator_event *e)
{
	static const char *const says[] = {
		[COORDINATOR_WELL] = "etcd is healthy",
		[COORDINATOR_SILENT] = "etcd is unreachable; no failover until it answers",
		[COORDINATOR_FULL] = "etcd is out of space; no failover until it has room",
		[COORDINATOR_STOPPED] = ("etcd was reset or restored from a backup; ignoring it "
					 "until its data are back, or the cluster is recovered"),
	};

	gauge_set(c->health, e->health);
	atomic_store(&c->health_since, clock_real_seconds());
	if (e->health == COORDINATOR_WELL)
		log_info(says[e->health]);
	else
		log_error(says[e->health], LOG_STR("why", e->why));
}

bool node_cluster_is_removed(const struct node *n, node_id other)
{
	(void)pthread_mutex_lock(&n->cluster->mutex);
	bool is_removed = g_hash_table_contains(n->cluster->removed, GUINT_TO_POINTER(other.v));
	(void)pthread_mutex_unlock(&n->cluster->mutex);
	return is_removed;
}

static void publish_row(const struct node *n, const struct node_row *row)
{
	slow_health_set_row(peers_heartbeat(n->peers), row->id, row->zone, row->is_set_aside);
}

static void on_node(struct node_cluster *c, const struct node_row *row)
{
	struct peers *peers = c->node->peers;

	(void)pthread_mutex_lock(&c->mutex);
	if (row->state == NODE_REMOVED)
		(void)g_hash_table_add(c->removed, GUINT_TO_POINTER(row->id.v));
	(void)pthread_mutex_unlock(&c->mutex);
	if (row->id.v == c->node->db->identity.node) {
		if (row->state != NODE_REMOVED) {
			c->is_draining = row->state == NODE_DRAINING;
			publish_row(c->node, row);
			return;
		}
		/* Its peers ignore it, so its clients would hang. */
		heartbeat_leave(peers_heartbeat(peers));
		loop_alarm_set(c->node->loops[0], &c->removal, REMOVED_GRACE_MILLISECONDS,
			       c->is_draining ? stop_after_drain : refuse_as_removed);
		return;
	}
	if (row->state == NODE_REMOVED)
		peers_remove(peers, row->id);
	else if (row->address[0] != '\0' && peers_set(peers, row->id, row->address) != OK)
		log_error("cannot connect to a node: invalid address", LOG_U64("peer", row->id.v),
			  LOG_STR("address", row->address));
	publish_row(c->node, row);
}

/* All of it, two digits a byte. */
static bool take_hex(const char *text, uint8_t *ret, size_t bytes)
{
	for (size_t i = 0; i < bytes; i++) {
		int high = g_ascii_xdigit_value(text[2 * i]);
		int low = high < 0 ? -1 : g_ascii_xdigit_value(text[2 * i + 1]);

		if (low < 0)
			return false;
		ret[i] = (uint8_t)(high * 16 + low);
	}
	return text[2 * bytes] == '\0';
}

/* One secret for all, which is not the key: that one changes. Whoever sees first that there is none
 * gives his. */
static void give_secret(const struct node_cluster *c, const struct coordinator_row *row)
{
	struct coordinator_row next = *row;
	struct coordinator *coordinator = c->node->coordinator;

	hex_write(next.meta.secret, c->options->secret, sizeof(c->options->secret));
	(void)coordinator->write(coordinator, &next); /* if not now, at the next start */
}

static void on_secret(const struct node_cluster *c, const struct coordinator_row *row)
{
	uint8_t secret[32];

	if (c->options->secret_known == NULL)
		return;
	if (row->meta.secret[0] == '\0')
		give_secret(c, row);
	else if (take_hex(row->meta.secret, secret, sizeof(secret)))
		c->options->secret_known(c->options->data, secret);
}

static void on_meta(struct node_cluster *c, const struct cluster_meta *meta)
{
	if (meta->partitions != c->node->partition_count)
		refuse(c, "stopping: this node and the cluster differ in the number of partitions");
	else if (meta->protocol > peer_protocol())
		refuse(c, "stopping: the cluster uses a newer protocol; upgrade this program");
	else
		atomic_store(&c->node->protocol, meta->protocol);
}

static void on_row(struct node_cluster *c, const struct coordinator_row *row)
{
	switch (row->kind) {
	case COORDINATOR_ROW_META:
		on_meta(c, &row->meta);
		on_secret(c, row);
		return;
	case COORDINATOR_ROW_NODE: on_node(c, &row->node); return;
	case COORDINATOR_ROW_PARTITION: return; /* those are news */
	}
}

/* If it can't be noted, it stands among the last starts all the same. */
static void note_registration(const struct node *n)
{
	int rc = identity_registered(n->options.db.dir, n->db->identity.boot);

	if (rc < 0)
		log_warn("cannot note in the data directory that this node is registered",
			 LOG_ERR(rc));
	scrub_watch_boots(n->scrubber);
}

static void on_event(void *data, const struct coordinator_event *e)
{
	struct node_cluster *c = data;

	node_placer_on_event(c->node, e);
	switch (e->kind) {
	case COORDINATOR_HEALTH: on_health(c, e); return;
	case COORDINATOR_ROW: on_row(c, &e->row); return;
	case COORDINATOR_LISTED: atomic_store(&c->listed, true); return;
	case COORDINATOR_REGISTERED:
		log_info("registered in the cluster", LOG_U64("node", e->row.node.id.v),
			 LOG_STR("address", e->row.node.address));
		note_registration(c->node);
		atomic_store(&c->registered, true);
		return;
	case COORDINATOR_UNREGISTERED: refuse_as_removed(&c->removal); return;
	case COORDINATOR_CLONED:
		refuse(c, "stopping: another process runs as this node: its data directory was "
			  "copied. Stop one of the two");
		return;
	case COORDINATOR_BAD_ROW:
		log_error("configuration of a partition is missing in etcd, or unreadable",
			  LOG_PARTITION(e->row.partition));
		return;
	case COORDINATOR_WRITTEN:
	case COORDINATOR_NOT_WRITTEN:
	case COORDINATOR_PLACER_WON:
	case COORDINATOR_PLACER_LOST: return; /* the placer's */
	}
}

/* N13: tells the heartbeats whether this node reaches every leader. Thread: loop 0. */
static void survey_leaders(void *data)
{
	const struct node *n = data;
	struct heartbeat *h = peers_heartbeat(n->peers);
	bool lacks = !node_is_ready(n);

	for (partition_id p = { 0 }; !lacks && p.v < n->partition_count; p.v++) {
		node_id leader = router_leader(n->routers[0], p);

		lacks = leader.v != n->db->identity.node &&
			(!node_reaches(n, leader) || lane_health_is_severed(h, leader));
	}
	slow_health_set_lacking(h, lacks);
}

/* ---- life ---- */

static int open_peers(struct node *n, const struct node_cluster_options *o)
{
	struct peers_options p = {
		.keys = o->keys,
		.bind_host = o->bind_host,
		.control_port = o->control_port,
		.bulk_port = o->bulk_port,
		.heartbeat_port = o->heartbeat_port,
		.metrics = o->metrics,
	};
	struct buf why = { 0 };
	int rc = peers_open(n, &p, &n->peers, &why);

	if (rc != OK)
		log_error("cannot start communication with other nodes",
			  LOG_SPAN("why", buf_span(&why)));
	buf_free(&why);
	return rc;
}

static void fill_sink(struct node_cluster *c)
{
	struct node *n = c->node;

	c->inboxes = mem_zalloc(n->loop_count, sizeof(*c->inboxes));
	for (unsigned i = 0; i < n->loop_count; i++)
		c->inboxes[i] = loop_inbox(n->loops[i]);
	c->sink = (struct coordinator_sink){
		.data = c,
		.loops = c->inboxes,
		.loop_count = n->loop_count,
		.control = c->inboxes[0],
		.answer = on_answer,
		.news = on_news,
		.event = on_event,
	};
}

int node_cluster_open(struct node *n)
{
	struct node_cluster *c = mem_zalloc(1, sizeof(*c));

	c->node = n;
	c->options = n->options.cluster;
	(void)pthread_mutex_init(&c->mutex, NULL);
	c->removed = g_hash_table_new(NULL, NULL);
	n->last_run = last_run_open(n->options.db.dir, n->partition_count, n->loaders);
	c->health = metrics_gauge(c->options->metrics, "tidemark_coordinator_health", NULL,
				  "State of etcd: 0 healthy, 1 unreachable, 2 out of space, 3 "
				  "reset or restored from a backup and ignored.");
	fill_sink(c);
	n->cluster = c;
	int rc = open_peers(n, c->options);

	for (unsigned i = 0; rc == OK && i < n->loop_count; i++)
		owner_meet_peers(n->owners[i]);
	return rc;
}

static void register_self(const struct node *n, const struct node_cluster_options *o)
{
	struct node_row self = {
		.id = { n->db->identity.node },
		.protocol = peer_protocol(),
		.state = NODE_MEMBER,
	};

	(void)snprintf(self.boot, sizeof(self.boot), "%s", n->db->identity.boot);
	cluster_address(self.address, o);
	if (o->zone != NULL)
		(void)snprintf(self.zone, sizeof(self.zone), "%s", o->zone);
	n->coordinator->register_node(n->coordinator, &self);
}

/* Where its peers were: it can follow those that lead while the coordinator is away (R9). */
static void meet_again(const struct node *n)
{
	const struct node_row *row;

	for (unsigned i = 0; (row = node_cluster_known(n, i)) != NULL; i++) {
		if (row->id.v != n->db->identity.node && row->state != NODE_REMOVED &&
		    row->address[0] != '\0')
			(void)peers_set(n->peers, row->id, row->address);
		publish_row(n, row);
	}
}

static bool ran_as(void *data, const char *boot)
{
	const struct node *n = data;

	return identity_ran_as(n->options.db.dir, boot);
}

static void succeeds(void *data, const char *boot)
{
	const struct node *n = data;

	last_run_judge(n->last_run, boot);
}

/* On a full disk in the reserve: this node may be needed to delete what fills the disk. */
static int begin_run(const struct node *n)
{
	const char *dir = n->options.db.dir, *boot = n->db->identity.boot;
	int rc = identity_begin(dir, boot);

	if (rc == ERR_NO_SPACE && room_refused(n->db->room))
		rc = identity_begin(dir, boot);
	if (rc < 0)
		log_error("cannot note this start in the data directory, so the node does not run",
			  LOG_STR("data", dir), LOG_ERR(rc));
	return rc;
}

/* The admin API answers before etcd does. A finalized protocol never goes back (D5), so the one
 * that the last run saw is safe until then. */
static void recall_protocol(struct node *n)
{
	struct coordinator_status etcd;

	n->coordinator->status(n->coordinator, &etcd);
	if (etcd.protocol != 0 && etcd.protocol <= peer_protocol())
		atomic_store(&n->protocol, etcd.protocol);
}

int node_cluster_start(struct node *n)
{
	const struct node_cluster_options *o = n->options.cluster;
	char mark[PATH_MAX_BYTES], nodes[PATH_MAX_BYTES], addresses[PATH_MAX_BYTES];
	struct coordinator_etcd_options etcd = {
		.endpoints = o->etcd,
		.endpoint_count = o->etcd_count,
		.tls = { .ca = o->etcd_ca, .certificate = o->etcd_cert, .key = o->etcd_key },
		.all_members = true,
		.cluster = n->db->identity.cluster,
		.partitions = n->partition_count,
		.copies = o->copies,
		.node = { n->db->identity.node },
		.boot = n->db->identity.boot,
		.ran_as = ran_as,
		.succeeds = succeeds,
		.data = n,
		.mark_path = mark,
		.nodes_path = nodes,
	};
	struct buf why = { 0 };

	(void)snprintf(mark, sizeof(mark), "%s/etcd", n->options.db.dir);
	(void)snprintf(nodes, sizeof(nodes), "%s/nodes", n->options.db.dir);
	(void)snprintf(addresses, sizeof(addresses), "%s/addresses", n->options.db.dir);
	resolve_keep(addresses);
	n->cluster->known = known_nodes_load(nodes);
	meet_again(n);
	int rc = begin_run(n);
	if (rc < 0)
		return rc;
	rc = coordinator_etcd_new(&etcd, &n->cluster->sink, &n->coordinator, &why);
	if (rc == OK) {
		recall_protocol(n);
		node_placer_open(n);
		n->cluster->survey = loop_timer_new(n->loops[0], survey_leaders, n);
		loop_timer_start(n->cluster->survey, SURVEY_MILLISECONDS, SURVEY_MILLISECONDS);
		register_self(n, o);
	} else {
		log_error("cannot use etcd", LOG_SPAN("why", buf_span(&why)));
	}
	buf_free(&why);
	return rc;
}

/* R20: while etcd is away, the next run may acknowledge entries without being registered (R9). A
 * copy of this directory would then vouch for a disk that lacks them. */
static void record_clean_stop(const struct node *n)
{
	struct coordinator_status etcd;

	n->coordinator->status(n->coordinator, &etcd);
	if (!node_cluster_is_ready(n->cluster) || atomic_load(&n->cluster->is_refused) ||
	    atomic_load(&n->disk_failure_told) || etcd.health != COORDINATOR_WELL)
		return;
	bool *is_verified = mem_zalloc(n->partition_count, sizeof(*is_verified));

	for (partition_id p = { 0 }; p.v < n->partition_count; p.v++)
		is_verified[p.v] = partition_is_verified(node_partition(n, p));
	last_run_stop(n->last_run, n->db->identity.boot, is_verified);
	free(is_verified);
}

void node_cluster_stop(struct node *n)
{
	if (n->cluster == NULL)
		return;
	if (n->peers != NULL)
		peers_stop(n->peers);
	atomic_store(&n->is_closing, true);
	if (n->coordinator == NULL)
		return;
	record_clean_stop(n);
	n->coordinator->close(&n->coordinator);
}

void node_cluster_close(struct node *n)
{
	if (n->cluster == NULL)
		return;
	node_placer_close(n);
	loop_timer_free(&n->cluster->survey);
	peers_close(&n->peers);
	last_run_free(&n->last_run);
	g_hash_table_destroy(n->cluster->removed);
	(void)pthread_mutex_destroy(&n->cluster->mutex);
	free(n->cluster->inboxes);
	if (n->cluster->known != NULL)
		g_array_free(n->cluster->known, TRUE);
	free(n->cluster);
	n->cluster = NULL;
}

int64_t node_cluster_health_since(const struct node_cluster *c)
{
	return atomic_load(&c->health_since);
}

bool node_cluster_is_ready(const struct node_cluster *c)
{
	return atomic_load(&c->registered) && atomic_load(&c->listed);
}

const struct node_row *node_cluster_known(const struct node *n, unsigned i)
{
	const GArray *known = n->cluster == NULL ? NULL : n->cluster->known;

	return known != NULL && i < known->len ? &g_array_index(known, struct node_row, i) : NULL;
}
