#include "replication/cluster_bootstrap.h"

#include "replication/cluster_setup.h"
#include "replication/coordinator/etcd_clusters.h"
#include "replication/coordinator/peer_address.h"
#include "replication/empty_peer.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/datadir/identity.h"

#include <glib.h>
#include <unistd.h>

enum { REMINDER_MILLISECONDS = 60 * 1000 };

struct bootstrap {
	const struct bootstrap_options *options;
	char address[NODE_ADDRESS_MAX_BYTES + 1]; /* of this node */
	char **peers;    /* HOST:PORT, sorted and distinct; the first one is the founder */
	char *peer_list; /* the same in one string */
	struct empty_peer *responder;
	struct buf why; /* the last attempt has failed */
};

/* What one attempt has found in etcd. */
struct etcd_survey {
	const struct bootstrap *bootstrap;
	char with_meta[CLUSTER_UUID_BYTES]; /* the last cluster that had the key `meta` */
	char used[CLUSTER_UUID_BYTES];      /* any cluster, except for an unfinished founding */
	char ours[CLUSTER_UUID_BYTES];      /* a cluster with a node at an initial peer's address */
	bool is_ambiguous;                  /* there are several of those */
	node_id predecessor;                /* a node that has run at this node's address */
};

/* ---- the initial peers ---- */

static int compare_peers(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

static char **sorted_peers(const struct bootstrap_options *o)
{
	char **peers = g_new0(char *, o->peer_count + 1);
	size_t count = 0;

	for (unsigned i = 0; i < o->peer_count; i++) {
		const char *given = o->peers[i];
		bool has_port = strchr(given, ':') != NULL && !g_str_has_suffix(given, "]");
		char *peer = has_port ? g_strdup(given)
				      : g_strdup_printf("%s:%u", given, o->cluster->control_port);

		if (g_strv_contains((const char *const *)peers, peer))
			g_free(peer);
		else
			peers[count++] = peer;
	}
	qsort(peers, count, sizeof(*peers), compare_peers);
	return peers;
}

static bool is_address_of(const char *address, const char *peer)
{
	return g_str_has_prefix(address, peer) && address[strlen(peer)] == ',';
}

static bool is_initial_peer(const struct bootstrap *b, const char *address)
{
	for (char **peer = b->peers; *peer != NULL; peer++)
		if (is_address_of(address, *peer))
			return true;
	return false;
}

/* Adds the address of each peer to `addresses`. Returns false unless all of them are empty. */
static bool are_peers_empty(struct bootstrap *b, GPtrArray *addresses)
{
	for (char **peer = b->peers; *peer != NULL; peer++) {
		char address[NODE_ADDRESS_MAX_BYTES + 1];
		const char *flaw =
			empty_peer_query(b->options->cluster, b->peer_list, *peer, address);

		if (flaw == NULL && !is_address_of(address, *peer))
			flaw = "has a different cluster.advertise";
		if (flaw == NULL && !empty_peer_was_queried(b->responder)) /* it is the first */
			flaw = "is another process with this node's cluster.advertise";
		if (flaw != NULL) {
			buf_printf(&b->why, "etcd is empty, but the initial peer %s %s", *peer,
				   flaw);
			return false;
		}
		g_ptr_array_add(addresses, g_strdup(address));
	}
	return true;
}

/* ---- etcd ---- */

static void survey_row(void *data, const char *cluster, const struct coordinator_row *row)
{
	struct etcd_survey *s = data;
	bool is_meta = row->kind == COORDINATOR_ROW_META, has_run = row->node.boot[0] != '\0';

	if (is_meta)
		(void)g_strlcpy(s->with_meta, cluster, sizeof(s->with_meta));
	if (is_meta || has_run)
		(void)g_strlcpy(s->used, cluster, sizeof(s->used));
	if (is_meta || strcmp(s->with_meta, cluster) != 0)
		return;
	if (has_run && row->node.state != NODE_REMOVED &&
	    strcmp(row->node.address, s->bootstrap->address) == 0)
		s->predecessor = row->node.id;
	if (is_initial_peer(s->bootstrap, row->node.address)) {
		s->is_ambiguous |= s->ours[0] != '\0' && strcmp(s->ours, cluster) != 0;
		(void)g_strlcpy(s->ours, cluster, sizeof(s->ours));
	}
}

static int survey_etcd(struct bootstrap *b, struct etcd_survey *ret)
{
	const struct node_cluster_options *o = b->options->cluster;
	struct coordinator_etcd_options etcd = {
		.endpoints = o->etcd,
		.endpoint_count = o->etcd_count,
		.tls = { .ca = o->etcd_ca, .certificate = o->etcd_cert, .key = o->etcd_key },
	};

	*ret = (struct etcd_survey){ .bootstrap = b };
	return etcd_clusters_list(&etcd, &b->why, ret, survey_row);
}

/* ---- one attempt; ERR_BUSY and ERR_TIMED_OUT lead to another ---- */

/* Returns true if an interrupted attempt has left an identity. */
static bool has_identity(const char *dir, struct db_identity *ret)
{
	struct buf unused = { 0 };
	int rc = identity_open(dir, 0, ret, &unused);

	buf_free(&unused);
	return rc == OK;
}

static int found_cluster(struct bootstrap *b)
{
	const struct bootstrap_options *o = b->options;
	GPtrArray *addresses = g_ptr_array_new_with_free_func(g_free);
	struct db_identity id;
	char *uuid = has_identity(o->dir, &id) ? g_strdup(id.cluster) : g_uuid_string_random();
	struct cluster_setup setup = { .options = o->cluster, .dir = o->dir, .cluster = uuid };
	int rc = ERR_BUSY;

	if (are_peers_empty(b, addresses)) {
		setup.addresses = (const char *const *)addresses->pdata;
		rc = cluster_create(&setup, addresses->len, o->partitions, &b->why);
	}
	if (rc == OK)
		log_info("created the cluster", LOG_STR("cluster", uuid),
			 LOG_U64("nodes", addresses->len));
	g_ptr_array_unref(addresses);
	g_free(uuid);
	return rc;
}

static int join_cluster(struct bootstrap *b, const struct etcd_survey *s)
{
	const struct bootstrap_options *o = b->options;
	struct cluster_setup setup = { .options = o->cluster,
				       .dir = o->dir,
				       .cluster = s->ours,
				       .takes_over_address = s->predecessor.v != 0 };
	char path[PATH_MAX_BYTES];
	struct db_identity id;

	empty_peer_close(&b->responder);
	if (setup.takes_over_address && peer_address_ask(b->address) != PEER_NOBODY) {
		buf_printf(&b->why, "node %u has the address %s, and a process still answers there",
			   s->predecessor.v, b->address);
		return ERR_BUSY;
	}
	/* An identity without data is worth nothing. If its id has never run, it is found again. */
	(void)unlink(file_join(path, o->dir, "node"));
	int rc = cluster_join(&setup, (node_id){ 0 }, &id, &b->why);

	if (rc == OK)
		log_info(
			"joined the cluster", LOG_STR("cluster", s->ours), LOG_U64("node", id.node),
			setup.takes_over_address ? LOG_U64("replaces", s->predecessor.v) : LOG_END);
	return rc;
}

static int attempt_bootstrap(struct bootstrap *b)
{
	const struct node_cluster_options *o = b->options->cluster;
	struct etcd_survey s;
	bool needs_responder = b->responder == NULL && b->options->why_only_join == NULL;
	int rc = needs_responder ? empty_peer_open(o, b->peer_list, &b->responder) : OK;

	buf_reset(&b->why);
	if (rc != OK)
		buf_printf(&b->why, "cannot listen on %s:%u", o->bind_host, o->control_port);
	else
		rc = survey_etcd(b, &s);
	if (rc != OK)
		return rc;
	if (s.is_ambiguous)
		buf_puts(&b->why, "etcd has several clusters with these initial peers; delete the "
				  "keys /tidemark/UUID/ of those that no longer exist");
	else if (s.ours[0] != '\0')
		return join_cluster(b, &s);
	else if (s.used[0] != '\0')
		buf_printf(&b->why,
			   "etcd is not empty: its cluster %s is incomplete, or has no node in "
			   "cluster.initial-peers",
			   s.used);
	else if (b->options->why_only_join != NULL)
		buf_printf(&b->why, "etcd has no cluster; %s", b->options->why_only_join);
	else if (is_address_of(b->address, b->peers[0]))
		return found_cluster(b);
	else
		buf_printf(&b->why,
			   "etcd is empty; %s creates the cluster if all initial peers are empty, "
			   "and this node is %s",
			   b->peers[0], b->address);
	return ERR_BUSY;
}

/* This node does not answer that it is empty, so the other peers wait, and then join. */
static int attempt_with_data(struct bootstrap *b)
{
	const struct bootstrap_options *o = b->options;
	struct db_identity id;
	struct cluster_setup setup = { .options = o->cluster,
				       .dir = o->dir,
				       .cluster = id.cluster };
	struct etcd_survey s;

	buf_reset(&b->why);
	if (!identity_has_data(o->dir) || !has_identity(o->dir, &id)) {
		buf_printf(&b->why, "%s is not the data directory of a standalone server", o->dir);
		return ERR_BAD_INPUT;
	}
	if (!is_initial_peer(b, b->address)) {
		buf_printf(&b->why, "%s is not in cluster.initial-peers", b->address);
		return ERR_BAD_INPUT;
	}
	int rc = survey_etcd(b, &s);

	if (rc == OK && s.used[0] != '\0') {
		buf_printf(&b->why, "etcd is not empty: it has the cluster %s", s.used);
		return ERR_EXISTS;
	}
	if (rc == OK)
		rc = cluster_create(&setup, 1, id.partitions, &b->why);
	if (rc == OK)
		log_info("created the cluster", LOG_STR("cluster", id.cluster),
			 LOG_U64("nodes", 1));
	return rc;
}

static int repeat_attempts(struct bootstrap *b, int (*attempt)(struct bootstrap *b))
{
	struct buf logged = { 0 };
	uint64_t remind_ms = 0;
	int rc;

	while ((rc = attempt(b)) == ERR_BUSY || rc == ERR_TIMED_OUT) {
		if (clock_boot_ms() >= remind_ms ||
		    !span_eq(buf_span(&logged), buf_span(&b->why))) {
			log_warn("waiting to create or join a cluster",
				 LOG_SPAN("why", buf_span(&b->why)));
			buf_reset(&logged);
			buf_put_span(&logged, buf_span(&b->why));
			remind_ms = clock_boot_ms() + REMINDER_MILLISECONDS;
		}
		if (!b->options->pause()) {
			rc = ERR_CLOSED;
			break;
		}
	}
	buf_free(&logged);
	return rc;
}

int cluster_bootstrap(const struct bootstrap_options *o)
{
	struct bootstrap b = { .options = o };
	char boots[BOOTS_MAX_BYTES];

	/* A directory that cannot be read is not empty. The start reports what is wrong with it. */
	if (!o->keeps_data &&
	    (identity_has_data(o->dir) || identity_boots(o->dir, boots) != OK || boots[0] != '\0'))
		return OK;
	cluster_address(b.address, o->cluster);
	b.peers = sorted_peers(o);
	b.peer_list = g_strjoinv(" ", b.peers);
	int rc = repeat_attempts(&b, o->keeps_data ? attempt_with_data : attempt_bootstrap);

	if (rc != OK && rc != ERR_CLOSED)
		log_error("cannot create or join a cluster", LOG_SPAN("why", buf_span(&b.why)),
			  LOG_ERR(rc));
	empty_peer_close(&b.responder);
	buf_free(&b.why);
	g_free(b.peer_list);
	g_strfreev(b.peers);
	return rc;
}
