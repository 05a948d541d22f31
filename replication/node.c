#include "replication/node.h"

#include "replication/coordinator_local.h"
#include "replication/node_cluster.h"
#include "replication/node_placer.h"
#include "replication/partition/owner.h"
#include "replication/partition/peers.h"
#include "replication/partition/renumber_wanted.h"
#include "replication/partition/snapshot.h"
#include "replication/replica/config_row.h"
#include "replication/router/carry.h"
#include "replication/router/router_loop.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/peer_protocol.h"
#include "storage/base/clock.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/base/mistakes.h"
#include "storage/base/workpool.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

enum {
	LOADER_QUEUE_MAX = 4096,
	READER_QUEUE_MAX = 65536,
	LOADERS = 2,
	SEARCHERS_PER_READER = 4, /* the system shares the cores among them, and FETCH goes on */
	LEAVE_LOOK_MICROSECONDS = 1000,
	LEAVE_AGAIN_MICROSECONDS = 20 * 1000,
};

static unsigned cores(void)
{
	long n = sysconf(_SC_NPROCESSORS_ONLN);

	return n < 1 ? 1 : (unsigned)n;
}

static uint64_t boot_number(const struct db_identity *id)
{
	struct boot_id boot;
	bool good = boot_id_parse(id->boot, &boot);

	assert(good);
	return be64_get(boot.b);
}

/* One of several is not made by starting it. */
static int must_have_joined(struct node *n, struct buf *why)
{
	struct db_identity id;
	int rc = identity_open(n->options.db.dir, 0, &id, why);

	n->options.db.must_exist = true;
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
			     "--advertise ADDRESS` to make this node the first node of a cluster",
		   id->node, id->cluster);
	return ERR_BAD_INPUT;
}

int node_open(const struct node_options *o, struct node **ret, struct buf *why)
{
	struct node *n = mem_zalloc(1, sizeof(*n));

	n->options = *o;
	if (n->options.readers == 0)
		n->options.readers = cores();
	if (n->options.pages_bytes == 0)
		n->options.pages_bytes = (size_t)512 << 20;

	n->options.db.renew_marks = o->accept_loss;
	int rc = o->cluster != NULL ? must_have_joined(n, why) : OK;
	if (rc == OK)
		rc = db_open(&n->options.db, &n->db, why);
	if (rc == OK)
		rc = check_company(n, why);
	if (rc == OK)
		rc = workpool_open("loader", LOADERS, LOADER_QUEUE_MAX, &n->loaders);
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
	if (o->cluster != NULL)
		n->snapshot_bounds.bandwidth = o->cluster->snapshot_bytes_per_second;
	n->boot = boot_number(&n->db->identity);
	*ret = n;
	return OK;
}

static const struct router_door door = {
	.frame = router_take_frame,
	.finish_move = carry_finish_move,
	.signed_out = router_signed_out,
	.configuration = node_cluster_note,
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
	n->owners = mem_zalloc(count, sizeof(struct owner *));
	n->routers = mem_zalloc(count, sizeof(struct router *));
	for (unsigned i = 0; i < count; i++)
		n->owners[i] = owner_new(n, loops[i]);
	for (unsigned i = 0; i < count; i++)
		n->routers[i] = router_new(n, loops[i], fronts[i]);
	return n->options.cluster == NULL ? OK : node_cluster_open(n);
}

/* ---- start ---- */

static int keep_entry(void *data, struct log_entry **e)
{
	g_ptr_array_add(data, *e);
	*e = NULL;
	return OK;
}

static void entry_unref(gpointer data)
{
	struct log_entry *e = data;

	log_entry_unref(&e);
}

static int read_values(struct node *n, partition_id p, struct partition_values *ret)
{
	struct store_snapshot *s = NULL;
	Tm__PartitionRow row;
	int rc = store_snapshot_open(n->db->store, &s);

	if (rc == OK)
		rc = store_partition(s, p, &row);
	store_snapshot_close(&s);
	if (rc == OK)
		*ret = (struct partition_values){ row.last_uidvalidity, row.next_mailbox,
						  row.next_account, row.renumber_below, row.loss };
	return rc;
}

/* What people can do about a partition that is damaged. */
static const char *damage_hint(const struct node *n)
{
	return n->peers == NULL
		       ? "restore the data directory from a backup, or start with --accept-loss"
		       : "it is repaired from other replicas; start with --accept-loss only if "
			 "there are none left";
}

static void say_damage(const struct node *n, partition_id p, const struct db_partition *d)
{
	log_error("log is missing acknowledged entries", LOG_PARTITION(p),
		  LOG_U64("log-end", d->log.last.seq.v), LOG_U64("applied", d->applied.seq.v),
		  LOG_U64("acknowledged", d->mark.seq.v), LOG_STR("hint", damage_hint(n)));
}

/* R11: it cannot be said that the log reaches its mark. */
static void say_mark_damage(const struct node *n, partition_id p, const struct db_partition *d)
{
	log_error("cannot verify the log: the record of acknowledged entries is missing or damaged",
		  LOG_PARTITION(p), LOG_U64("log-end", d->log.last.seq.v),
		  LOG_U64("applied", d->applied.seq.v), LOG_STR("file", "marks"),
		  LOG_STR("hint", damage_hint(n)));
}

/* C + 1; the mistake "apply-twice" begins with C itself, if that is in the log. */
static log_seq replay_from(const struct db_partition *d)
{
	bool twice = mistake_active("apply-twice") && d->applied.seq.v > d->log.base.seq.v;

	return (log_seq){ d->applied.seq.v + !twice };
}

/* R11: what the log holds is of no use. The state is whole up to C, and the others have the rest.
 */
static void begin_anew(const struct db_partition *d, struct partition_start *s)
{
	g_ptr_array_set_size(s->entries, 0);
	s->begin = true;
	s->applied = d->applied;
}

static int start_partition(struct node *n, partition_id id)
{
	struct db_partition d;
	struct partition_start s = { .entries = g_ptr_array_new_with_free_func(entry_unref) };

	int rc = db_partition(n->db, id, &d);
	if (rc == OK)
		rc = read_values(n, id, &s.values);
	if (rc == OK && d.seam == SEAM_FINE)
		rc = log_read(n->db->log, id, replay_from(&d), keep_entry, s.entries);
	bool lost = d.short_of_mark || (rc == OK && d.mark_damaged);
	bool damaged = rc == ERR_CORRUPT || d.seam == SEAM_DAMAGED;

	if (rc != OK && rc != ERR_CORRUPT) {
		g_ptr_array_free(s.entries, TRUE);
		return rc;
	}
	if (lost && d.mark_damaged)
		say_mark_damage(n, id, &d);
	else if (lost || damaged)
		say_damage(n, id, &d);
	s.accept_loss = n->options.accept_loss && (n->peers != NULL || !damaged);
	if (n->peers != NULL && damaged)
		begin_anew(&d, &s);
	s.pgen = d.p;
	s.log_base = d.log.base.seq;
	s.begin = s.begin || d.seam == SEAM_BEHIND;
	s.applied = d.applied;
	s.kept = (struct log_runs){ .base = d.applied };
	if (n->peers != NULL && !s.begin)
		log_runs_find(n->db->log, id, d.applied, &s.kept);
	s.adopted = d.log.adopted;
	if (n->peers == NULL && s.adopted < d.applied.version)
		s.adopted = d.applied.version; /* the copy of a node that ran has no log */
	(void)config_row_get(&d.log.config, &s.config);
	if (lost || damaged)
		s.mark = (struct log_pos){ { UINT64_MAX }, UINT64_MAX };
	partition_start(node_partition(n, id), &s);
	return OK;
}

int node_start(struct node *n)
{
	int rc = db_start(n->db);

	if (rc == OK && n->cluster != NULL)
		rc = node_cluster_start(n);
	for (unsigned i = 0; rc == OK && i < n->partition_count; i++)
		rc = start_partition(n, (partition_id){ (uint16_t)i });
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
	node_cluster_stop(n);
	workpool_close(&n->readers);
	workpool_close(&n->searchers);
	workpool_close(&n->loaders);
	for (unsigned i = 0; n->owners != NULL && i < n->partition_count; i++)
		snapshot_stop(node_partition(n, (partition_id){ (uint16_t)i }));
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
	free(n->owners);
	free(n->routers);
	free(n);
	*nn = NULL;
}
