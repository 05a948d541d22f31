#include "replication/node.h"

#include "replication/coordinator/known_nodes.h"
#include "replication/coordinator_local.h"
#include "replication/node_cluster.h"
#include "replication/node_placer.h"
#include "replication/packer/packer.h"
#include "replication/partition/disk_probe.h"
#include "replication/partition/owner.h"
#include "replication/partition/peers.h"
#include "replication/partition/renumber_wanted.h"
#include "replication/partition/repair_link.h"
#include "replication/partition/sent_chunks.h"
#include "replication/partition/snapshot.h"
#include "replication/partition/standby_feed.h"
#include "replication/router/admission.h"
#include "replication/router/carry.h"
#include "replication/router/router_loop.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/peer_protocol.h"
#include "storage/base/clock.h"
#include "storage/base/cpus.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/base/workpool.h"
#include "storage/packer/pack_probes.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

enum {
	LOADER_QUEUE_MAX = 4096,
	READER_QUEUE_MAX = 65536,
	CORES_PER_LOADER = 2,
	SEARCHERS_PER_READER = 4, /* the system shares the cores among them, and FETCH goes on */
	LEAVE_LOOK_MICROSECONDS = 1000,
	LEAVE_AGAIN_MICROSECONDS = 20 * 1000,
};

static uint64_t boot_number(const struct db_identity *id)
{
	struct boot_id boot;
	bool good = boot_id_parse(id->boot, &boot);

	assert(good);
	return be64_get(boot.b);
}

/* Returns false if no other node can have a copy of this node's data. Without the file `nodes`,
 * the number of nodes is unknown. */
static bool has_replicas(const struct node_options *o)
{
	if (o->cluster->copies == 1)
		return false;
	char *path = g_build_filename(o->db.dir, "nodes", NULL);
	GArray *known = known_nodes_load(path);
	unsigned count = 0;

	for (guint i = 0; i < known->len; i++)
		count += g_array_index(known, struct node_row, i).state != NODE_REMOVED;
	g_array_free(known, TRUE);
	g_free(path);
	return count != 1;
}

/* One of several is not made by starting it. */
static int must_have_joined(struct node *n, struct buf *why)
{
	struct db_identity id;
	int rc = identity_open(n->options.db.dir, 0, &id, why);

	n->options.db.must_exist = true;
	n->options.db.has_replicas = rc == OK && id.clustered && has_replicas(&n->options);
	if (rc == ERR_NOT_FOUND)
		buf_puts(why, "; create a cluster (--create-cluster) or join one (--join). If this "
			      "node's disk was lost, remove the old node from the cluster as lost "
			      "and join as a new one: the other nodes have copies of its mail");
	return rc;
}

/* A node of a cluster that ran alone would lead what others lead. */
static int check_company(const struct node *n, struct buf *why)
{
	const struct db_identity *id = &n->db->identity;

	if (id->clustered == (n->options.cluster != NULL))
		return OK;
	buf_printf(why,
		   id->clustered
			   ? "the data directory belongs to node %u of cluster %s, but the "
			     "configuration has no `cluster` section"
			   : "the data directory belongs to a standalone node (%u of %s), but the "
			     "configuration has a `cluster` section; run `tidemark node init "
			     "--advertise ADDRESS` to make this node the first node of a cluster, "
			     "or with cluster.initial-peers, `tidemarkd --found-cluster`",
		   id->node, id->cluster);
	return ERR_BAD_INPUT;
}

static void ask_for_truncation(void *data, partition_id p)
{
	atomic_store(&node_partition(data, p)->must_truncate, true);
}

static void open_scrubber(struct node *n)
{
	if (n->options.cluster != NULL)
		n->repair = repair_link_new(n);
	n->scrubber = scrubber_new(&(struct scrubber_options){
		.db = n->db,
		.dir = n->options.db.dir,
		.peers = n->repair == NULL ? NULL : repair_link_peers(n->repair),
		.truncate_log = ask_for_truncation,
		.data = n,
		.stopped_partitions = &n->stopped,
		.protocol = &n->protocol,
	});
}

int node_open(const struct node_options *o, struct node **ret, struct buf *why)
{
	struct node *n = mem_zalloc(1, sizeof(*n));

	n->options = *o;
	if (n->options.readers == 0)
		n->options.readers = cpus_allowed();
	if (n->options.pages_bytes == 0)
		n->options.pages_bytes = (size_t)512 << 20;

	n->options.db.accepts_loss = o->accept_loss;
	n->options.db.tolerates_damage = true;
	int rc = o->cluster != NULL ? must_have_joined(n, why) : OK;
	if (rc == OK)
		rc = db_open(&n->options.db, &n->db, why);
	if (rc == OK)
		rc = check_company(n, why);
	if (rc == OK)
		rc = workpool_open("loader", threads_for_cores(o->db.cores, CORES_PER_LOADER, 2),
				   LOADER_QUEUE_MAX, &n->loaders);
	if (rc == OK)
		rc = workpool_open("reader", n->options.readers, READER_QUEUE_MAX, &n->readers);
	if (rc == OK)
		rc = workpool_open("searcher", SEARCHERS_PER_READER * n->options.readers,
				   READER_QUEUE_MAX, &n->searchers);
	if (rc != OK) {
		node_close(&n);
		return rc;
	}
	atomic_store(&n->protocol,
		     o->cluster != NULL ? 1 : peer_protocol()); /* until etcd says more */
	struct quota none = quota_all(QUOTA_NONE);
	quota_presets_set(&n->quotas, &none);
	n->partition_count = n->db->identity.partitions;
	n->renumber_wanted = renumber_wanted_open(o->db.dir, n->partition_count);
	if (o->cluster != NULL) {
		uint64_t bandwidth = o->cluster->snapshot_bytes_per_second;

		n->snapshot_bounds.bandwidth = bandwidth != 0 ? bandwidth : PACE_FIRST_BYTES;
		n->sent_chunks = sent_chunks_new();
		n->admission = admission_new(n->partition_count);
		n->pack_probes = pack_probes_new(n->db->objects);
	}
	n->boot = boot_number(&n->db->identity);
	open_scrubber(n);
	n->disk_probe = disk_probe_start(o->db.dir);
	*ret = n;
	return OK;
}

static const struct router_door door = {
	.frame = router_take_frame,
	.finish_move = carry_finish_move,
	.signed_out = router_signed_out,
	.configuration = node_cluster_note,
	.is_removed = node_cluster_is_removed,
	.disk_report = node_placer_on_report,
};

int node_attach(struct node *n, struct loop *const *loops, unsigned count,
		const struct change_sink *sink, void *const *fronts)
{
	n->loops = loops;
	n->loop_count = count;
	n->sink = sink;
	n->door = &door;
	if (n->options.cluster == NULL)
		n->coordinator = coordinator_local_new(n);
	else
		log_expect_loops(n->db->log, count);
	n->owners = mem_zalloc(count, sizeof(struct owner *));
	n->routers = mem_zalloc(count, sizeof(struct router *));
	for (unsigned i = 0; i < count; i++)
		n->owners[i] = owner_new(n, loops[i]);
	for (unsigned i = 0; i < count; i++)
		n->routers[i] = router_new(n, loops[i], fronts[i]);
	n->packer = packer_new(n);
	return n->options.cluster == NULL ? OK : node_cluster_open(n);
}

/* ---- start ---- */

static int start_partition(struct node *n, partition_id id)
{
	struct partition *p = node_partition(n, id);
	struct partition_start s;
	int rc = partition_start_read(n, id, &s);

	if (rc == OK)
		partition_start(p, &s);
	else if (rc == ERR_CORRUPT || (rc == ERR_IO && kv_is_damaged(n->db->state_kv)))
		partition_start_stopped(p, rc);
	else
		return rc;
	return OK;
}

static int start_repairs(struct node *n)
{
	int rc = n->repair == NULL ? OK : repair_link_start(n->repair);

	return rc < 0 || n->scrubber == NULL ? rc : scrubber_start(n->scrubber);
}

int node_start(struct node *n)
{
	int rc = db_start(n->db);

	if (rc == OK && n->cluster != NULL)
		rc = node_cluster_start(n);
	for (unsigned i = 0; rc == OK && i < n->partition_count; i++)
		rc = start_partition(n, (partition_id){ (uint16_t)i });
	if (rc == OK)
		rc = start_repairs(n);
	if (rc == OK)
		packer_configure(n->packer);
	return rc == OK && n->peers != NULL ? peers_start(n->peers) : rc;
}

bool node_is_ready(const struct node *n)
{
	return atomic_load(&n->settled) >= n->partition_count &&
	       (n->cluster == NULL || node_cluster_is_ready(n->cluster));
}

struct abandon_message {
	struct message message;
	struct owner *owner;
};

static void abandon_drop(struct message *m)
{
	free(m);
}

static void abandon_deliver(struct message *m, void *receiver)
{
	struct owner *o = ((struct abandon_message *)m)->owner;

	(void)receiver;
	if (o->node->cluster != NULL) /* first: what its partitions give up now goes nowhere else */
		router_abandon(o->node->routers[o->index]);
	owner_abandon(o);
	abandon_drop(m);
}

void node_abandon(struct node *n)
{
	for (unsigned i = 0; i < n->loop_count; i++) {
		struct abandon_message *m = mem_zalloc(1, sizeof(*m));

		m->message.deliver = abandon_deliver;
		m->message.drop = abandon_drop;
		m->owner = n->owners[i];
		inbox_force_one(loop_inbox(n->loops[i]), &m->message);
	}
}

/* ---- giving all away ---- */

struct leave_message {
	struct message message; /* first */
	struct owner *owner;
	unsigned round;
};

static void leave_drop(struct message *m)
{
	free(m);
}

static void leave_deliver(struct message *m, void *receiver)
{
	struct leave_message *l = (struct leave_message *)m;
	struct node *n = l->owner->node;
	unsigned left = owner_leave(l->owner);

	(void)receiver;
	if (l->round == atomic_load(&n->leaving.round)) {
		atomic_fetch_add(&n->leaving.left, left);
		atomic_fetch_add(&n->leaving.told, 1);
	}
	free(l);
}

/* Ask all loops how many partitions still hold this node. False: one does not answer in time. */
static bool leave_once(struct node *n, uint64_t end_ms, unsigned *ret)
{
	unsigned round = atomic_fetch_add(&n->leaving.round, 1) + 1;

	atomic_store(&n->leaving.told, 0);
	atomic_store(&n->leaving.left, 0);
	for (unsigned i = 0; i < n->loop_count; i++) {
		struct leave_message *m = mem_zalloc(1, sizeof(*m));

		m->message = (struct message){ .deliver = leave_deliver, .drop = leave_drop };
		m->owner = n->owners[i];
		m->round = round;
		inbox_force_one(loop_inbox(n->loops[i]), &m->message);
	}
	while (atomic_load(&n->leaving.told) < n->loop_count && clock_boot_ms() < end_ms)
		usleep(LEAVE_LOOK_MICROSECONDS);
	*ret = atomic_load(&n->leaving.left);
	return atomic_load(&n->leaving.told) == n->loop_count;
}

void node_hand_over_all(struct node *n, uint64_t milliseconds)
{
	uint64_t end_ms = clock_boot_ms() + milliseconds;
	unsigned left = 1;

	if (n->cluster == NULL)
		return;
	log_info("transferring leadership before shutdown");
	node_placer_resign(n);
	heartbeat_leave(peers_heartbeat(n->peers));
	while (!(leave_once(n, end_ms, &left) && left == 0) && clock_boot_ms() < end_ms)
		usleep(LEAVE_AGAIN_MICROSECONDS);
	if (left > 0)
		log_warn("leadership of some partitions was not transferred; they fail over when "
			 "this node is gone",
			 LOG_U64("partitions", left));
}

bool node_is_idle(const struct node *n)
{
	for (unsigned i = 0; i < n->loop_count; i++)
		if (router_outstanding(n->routers[i]) > 0)
			return false;
	return true;
}

void node_close(struct node **nn)
{
	struct node *n = *nn;

	if (n == NULL)
		return;
	scrubber_cancel(n->scrubber);
	repair_link_stop(n->repair);
	scrubber_stop(n->scrubber);
	packer_stop(n->packer);
	pack_probes_free(&n->pack_probes);
	node_placer_stop(n);
	node_cluster_stop(n);
	disk_probe_stop(&n->disk_probe);
	workpool_close(&n->readers);
	workpool_close(&n->searchers);
	workpool_close(&n->loaders);
	for (unsigned i = 0; n->owners != NULL && i < n->partition_count; i++) {
		struct partition *p = node_partition(n, (partition_id){ (uint16_t)i });

		snapshot_stop(p);
		standby_feed_stop(p);
	}
	db_close(&n->db); /* what the partitions lent to its threads comes back */
	for (unsigned i = 0; n->owners != NULL && i < n->loop_count; i++)
		inbox_drop(loop_inbox(n->loops[i])); /* ... and names them */
	node_cluster_close(n);
	for (unsigned i = 0; n->routers != NULL && i < n->loop_count; i++)
		router_free(&n->routers[i]);
	for (unsigned i = 0; n->owners != NULL && i < n->loop_count; i++)
		owner_free(&n->owners[i]);
	if (n->coordinator != NULL)
		n->coordinator->close(&n->coordinator);
	renumber_wanted_free(&n->renumber_wanted);
	packer_free(&n->packer);
	scrubber_free(&n->scrubber);
	repair_link_free(&n->repair);
	sent_chunks_free(&n->sent_chunks);
	admission_free(&n->admission);
	free(n->owners);
	free(n->routers);
	free(n);
	*nn = NULL;
}
