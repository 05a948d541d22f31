#include "replication/cluster_setup.h"

#include "replication/coordinator/coordinator_etcd.h"
#include "replication/placement/place.h"
#include "replication/transport/peer_protocol.h"
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/datadir/db.h"

#include <assert.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>

enum { ANSWER_MILLISECONDS = 20 * 1000, LOOK_MILLISECONDS = 100 };

/* A conversation with etcd, on this thread. */
struct talk {
	const struct cluster_setup *setup;
	struct inbox inbox;
	struct inbox *loops[1];
	struct coordinator_sink sink;
	struct coordinator *c;

	bool listed;
	struct coordinator_row meta; /* revision 0: there is none */
	GHashTable *nodes;           /* id -> struct coordinator_row */
	uint32_t highest;            /* node */

	unsigned open; /* writes */
	unsigned failed;
	struct coordinator_row written; /* what stands there after the last that ended */

	uint64_t *versions; /* that the first node's log has adopted while it was alone; or NULL */
};

/* ---- what etcd says ---- */

static void note_node(struct talk *t, const struct coordinator_row *row)
{
	struct coordinator_row *copy = g_new(struct coordinator_row, 1);

	*copy = *row;
	if (row->node.id.v > t->highest)
		t->highest = row->node.id.v;
	g_hash_table_replace(t->nodes, GUINT_TO_POINTER(row->node.id.v), copy);
}

static void on_event(void *data, const struct coordinator_event *e)
{
	struct talk *t = data;

	if (e->kind == COORDINATOR_LISTED) {
		t->listed = true;
	} else if (e->kind == COORDINATOR_ROW) {
		if (e->row.kind == COORDINATOR_ROW_META)
			t->meta = e->row;
		else if (e->row.kind == COORDINATOR_ROW_NODE)
			note_node(t, &e->row);
	} else if (e->kind == COORDINATOR_WRITTEN || e->kind == COORDINATOR_NOT_WRITTEN) {
		t->open--;
		t->failed += e->kind == COORDINATOR_NOT_WRITTEN;
		t->written = e->row;
	}
}

static void on_answer(void *data, const struct coordinator_answer *a)
{
	(void)data;
	(void)a;
}

static void on_news(void *data, unsigned loop, const struct coordinator_news *n)
{
	(void)data;
	(void)loop;
	(void)n;
}

static int wait_until(struct talk *t, bool (*done)(const struct talk *t), struct buf *why)
{
	uint64_t end = clock_boot_ms() + ANSWER_MILLISECONDS;
	struct coordinator_status status;

	while (!done(t) && clock_boot_ms() < end) {
		(void)inbox_wait(&t->inbox, LOOK_MILLISECONDS);
		(void)inbox_deliver(&t->inbox);
	}
	if (done(t))
		return OK;
	t->c->status(t->c, &status);
	buf_printf(why, "etcd does not answer: %s", status.why);
	return ERR_TIMED_OUT;
}

static bool is_listed(const struct talk *t)
{
	return t->listed;
}

static bool is_settled(const struct talk *t)
{
	return t->open == 0;
}

static bool has_room(const struct talk *t)
{
	return t->open < ETCD_WRITES_MAX / 2;
}

/* Ask for a row to be written; what comes of it is counted. */
static int write_row(struct talk *t, const struct coordinator_row *row, struct buf *why)
{
	int rc = wait_until(t, has_room, why);

	if (rc == OK)
		rc = t->c->write(t->c, row);
	if (rc == OK)
		t->open++;
	return rc;
}

/* All that was asked for stands there; if not, ERR_EXISTS. */
static int settle(struct talk *t, struct buf *why)
{
	int rc = wait_until(t, is_settled, why);

	return rc == OK && t->failed > 0 ? ERR_EXISTS : rc;
}

/* ---- the conversation's beginning and end ---- */

static int talk_open(struct talk *t, const struct cluster_setup *s, struct buf *why)
{
	static const char nobody[] = "00000000000000000000000000000000";
	const struct node_cluster_options *o = s->options;
	struct coordinator_etcd_options etcd = {
		.endpoints = o->etcd,
		.endpoint_count = o->etcd_count,
		.tls = { .ca = o->etcd_ca, .certificate = o->etcd_cert, .key = o->etcd_key },
		.cluster = s->cluster,
		.partitions = 1, /* theirs are not looked at */
		.boot = nobody,
	};

	*t = (struct talk){ .setup = s };
	inbox_init(&t->inbox, INBOX_MAX_MESSAGES, t, NULL, NULL);
	t->loops[0] = &t->inbox;
	t->sink = (struct coordinator_sink){
		.data = t,
		.loops = t->loops,
		.loop_count = 1,
		.control = &t->inbox,
		.answer = on_answer,
		.news = on_news,
		.event = on_event,
	};
	t->nodes = g_hash_table_new_full(NULL, NULL, NULL, g_free);
	int rc = coordinator_etcd_new(&etcd, &t->sink, &t->c, why);

	return rc == OK ? wait_until(t, is_listed, why) : rc;
}

static void talk_close(struct talk *t)
{
	if (t->c != NULL)
		t->c->close(&t->c);
	inbox_drop(&t->inbox);
	g_hash_table_destroy(t->nodes);
	free(t->versions);
}

/* ---- values ---- */

bool cluster_uuid_is_good(const char *uuid)
{
	static const char form[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

	if (strlen(uuid) != sizeof(form) - 1)
		return false;
	for (size_t i = 0; i < sizeof(form) - 1; i++) {
		bool digit =
			(uuid[i] >= '0' && uuid[i] <= '9') || (uuid[i] >= 'a' && uuid[i] <= 'f');

		if (form[i] == '-' ? uuid[i] != '-' : !digit)
			return false;
	}
	return true;
}

void cluster_address(char ret[static NODE_ADDRESS_MAX_BYTES + 1],
		     const struct node_cluster_options *o)
{
	int n = snprintf(ret, NODE_ADDRESS_MAX_BYTES + 1, "%s:%u,%u,%u", o->advertise,
			 o->control_port, o->bulk_port, o->heartbeat_port);

	assert(n > 0 && n <= NODE_ADDRESS_MAX_BYTES); /* the configuration bounds it */
}

static struct db_identity identity_of(const struct cluster_setup *s, uint32_t node,
				      unsigned partitions)
{
	struct db_identity id = { .node = node, .partitions = partitions, .clustered = true };

	(void)snprintf(id.cluster, sizeof(id.cluster), "%s", s->cluster);
	return id;
}

/* What this node says of itself before it has ever run. */
static void describe_self(const struct cluster_setup *s, struct node_row *row)
{
	cluster_address(row->address, s->options);
	row->zone[0] = '\0';
	if (s->options->zone != NULL)
		(void)snprintf(row->zone, sizeof(row->zone), "%s", s->options->zone);
	row->protocol = peer_protocol();
}

/* ---- a new cluster ---- */

static struct coordinator_row node_row_of(const struct cluster_setup *s, uint32_t id)
{
	struct coordinator_row row = {
		.kind = COORDINATOR_ROW_NODE,
		.node = { .id = { id }, .protocol = peer_protocol(), .state = NODE_MEMBER },
	};

	if (id == 1)
		describe_self(s, &row.node);
	else if (s->addresses != NULL)
		(void)g_strlcpy(row.node.address, s->addresses[id - 1], sizeof(row.node.address));
	return row;
}

/* What comes from a backup was adopted by nobody yet, but its entries have versions. */
static uint64_t highest_version(const struct db_partition *p)
{
	uint64_t applied = MAX(p->applied.version, p->mark.version);

	return MAX(applied, MAX(p->log.adopted, p->log.last.version));
}

/* What was a node alone goes on as the first of several: its partitions begin above the versions
 * that it knows. Nobody else can have what it has. */
static int read_versions(struct talk *t, unsigned nodes, unsigned partitions, struct buf *why)
{
	struct db_options o = { .dir = t->setup->dir, .must_exist = true };
	struct db *db = NULL;
	struct db_partition p;

	if (!identity_has_data(o.dir))
		return OK;
	if (nodes > 1) {
		buf_printf(why,
			   "%s already contains mail: create the cluster with one node, then join "
			   "the other nodes to it",
			   o.dir);
		return ERR_EXISTS;
	}
	int rc = db_open(&o, &db, why);

	t->versions = mem_zalloc(partitions, sizeof(*t->versions));
	for (unsigned i = 0; rc == OK && i < partitions; i++) {
		rc = db_partition(db, (partition_id){ (uint16_t)i }, &p);
		if (rc == OK)
			t->versions[i] = highest_version(&p);
		else
			buf_printf(why, "%s: partition %u: %s", o.dir, i, err_name(rc));
	}
	db_close(&db);
	return rc;
}

static struct coordinator_row partition_row_of(const struct talk *t, partition_id p,
					       unsigned partitions, unsigned nodes)
{
	const struct cluster_setup *s = t->setup;
	struct coordinator_row row = {
		.kind = COORDINATOR_ROW_PARTITION,
		.partition = p,
		.config = place_initial(p, partitions, nodes, s->options->copies),
	};

	row.config.version = (t->versions == NULL ? 0 : t->versions[p.v]) + 1;
	row.config.growing = row.config.follower_count + 1 < s->options->min_insync;
	return row;
}

static int write_rows(struct talk *t, unsigned nodes, unsigned partitions, struct buf *why)
{
	const struct cluster_setup *s = t->setup;
	int rc = OK;

	for (unsigned i = 1; rc == OK && i <= nodes; i++) {
		struct coordinator_row row = node_row_of(s, i);

		rc = write_row(t, &row, why);
	}
	for (unsigned i = 0; rc == OK && i < partitions; i++) {
		struct coordinator_row row =
			partition_row_of(t, (partition_id){ (uint16_t)i }, partitions, nodes);

		rc = write_row(t, &row, why);
	}
	if (rc == OK)
		rc = settle(t, why);
	if (rc == ERR_EXISTS)
		buf_printf(why, "etcd already has other data under this cluster's UUID");
	return rc;
}

static int write_meta(struct talk *t, unsigned partitions, struct buf *why)
{
	struct coordinator_row row = {
		.kind = COORDINATOR_ROW_META,
		.meta = { .partitions = partitions,
			  .protocol = peer_protocol(),
			  .keys = t->setup->options->key_generation,
			  .by_size = protocol_has(peer_protocol(), FEATURE_DISKS) },
	};
	int rc = write_row(t, &row, why);

	if (rc == OK)
		rc = settle(t, why);
	if (rc == ERR_EXISTS)
		buf_printf(why, "another process is creating this cluster at the same time");
	return rc;
}

static int create(struct talk *t, unsigned nodes, unsigned partitions, struct buf *why)
{
	struct db_identity id = identity_of(t->setup, 1, partitions);

	if (t->meta.revision != 0 && t->meta.meta.partitions != partitions) {
		buf_printf(why, "the cluster already exists, with %u partitions",
			   t->meta.meta.partitions);
		return ERR_EXISTS;
	}
	if (t->meta.revision != 0)
		return identity_join(t->setup->dir, &id, why); /* this was done before */
	int rc = read_versions(t, nodes, partitions, why);
	if (rc == OK)
		rc = identity_found(t->setup->dir, &id, why);
	if (rc != OK)
		return rc;
	CRASH_POINT("setup.identity");
	rc = write_rows(t, nodes, partitions, why);
	CRASH_POINT("setup.rows");
	return rc == OK ? write_meta(t, partitions, why) : rc;
}

int cluster_create(const struct cluster_setup *s, unsigned nodes, unsigned partitions,
		   struct buf *why)
{
	struct talk t;
	int rc = talk_open(&t, s, why);

	if (rc == OK)
		rc = create(&t, nodes, partitions, why);
	talk_close(&t);
	return rc;
}

/* ---- one more node ---- */

static bool never_ran(const struct node_row *row)
{
	return row->boot[0] == '\0' && row->state != NODE_REMOVED;
}

/* The row may be ours: nobody has claimed it, or we did, and were interrupted. */
static bool may_claim(const struct talk *t, const struct node_row *row)
{
	char address[NODE_ADDRESS_MAX_BYTES + 1];

	cluster_address(address, t->setup->options);
	return never_ran(row) && (row->address[0] == '\0' || strcmp(row->address, address) == 0);
}

static int claim(struct talk *t, const struct coordinator_row *from, struct buf *why)
{
	struct coordinator_row row = *from;

	describe_self(t->setup, &row.node);
	t->failed = 0;
	int rc = write_row(t, &row, why);
	return rc == OK ? settle(t, why) : rc;
}

static int join_as(struct talk *t, node_id wish, struct buf *why)
{
	const struct coordinator_row *row = g_hash_table_lookup(t->nodes, GUINT_TO_POINTER(wish.v));

	if (row == NULL) {
		buf_printf(why, "the cluster has no node %u", wish.v);
		return ERR_NOT_FOUND;
	}
	int rc = may_claim(t, &row->node) ? claim(t, row, why) : ERR_EXISTS;
	if (rc == ERR_EXISTS)
		buf_printf(why, "node ID %u is in use or was removed; its address is \"%s\"",
			   wish.v, row->node.address);
	return rc;
}

/* A row that we wrote before we were interrupted; 0: there is none. */
static node_id find_own(const struct talk *t)
{
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, t->nodes);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct coordinator_row *row = value;

		if (row->node.address[0] != '\0' && may_claim(t, &row->node))
			return row->node.id;
	}
	return (node_id){ 0 };
}

static int join_new(struct talk *t, node_id *ret, struct buf *why)
{
	/* After a recovery, a row without a boot id may be that of a node that gave no report. */
	bool needs_new_id = t->setup->options->replaces_by_address && t->meta.meta.recovered != 0;
	int rc;

	*ret = needs_new_id ? (node_id){ 0 } : find_own(t);
	if (ret->v != 0)
		return OK;
	do {
		struct coordinator_row row = {
			.kind = COORDINATOR_ROW_NODE,
			.node = { .id = { t->highest + 1 }, .state = NODE_MEMBER },
		};

		*ret = row.node.id;
		rc = claim(t, &row, why);
		if (rc == ERR_EXISTS && t->highest < ret->v)
			t->highest = ret->v; /* somebody was first */
	} while (rc == ERR_EXISTS);
	return rc;
}

/* Two nodes at one address would be told what is meant for the other. */
static bool is_elsewhere(const struct talk *t, struct buf *why)
{
	char address[NODE_ADDRESS_MAX_BYTES + 1];
	GHashTableIter it;
	gpointer value;

	cluster_address(address, t->setup->options);
	g_hash_table_iter_init(&it, t->nodes);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct node_row *row = &((const struct coordinator_row *)value)->node;

		if (row->boot[0] == '\0' || row->state == NODE_REMOVED ||
		    strcmp(row->address, address) != 0)
			continue;
		buf_printf(why,
			   "node %u already uses the address %s; if that node is lost, first run "
			   "this on another machine: tidemark node remove --lost %u",
			   row->id.v, address, row->id.v);
		return false;
	}
	return true;
}

static int join(struct talk *t, node_id wish, struct db_identity *ret, struct buf *why)
{
	node_id node = wish;
	int rc;

	if (t->meta.revision == 0) {
		buf_printf(why, "etcd has no cluster with the UUID %s", t->setup->cluster);
		return ERR_NOT_FOUND;
	}
	if (t->meta.meta.protocol > peer_protocol()) {
		buf_printf(why,
			   "the cluster uses protocol %u, but this tidemarkd only supports up to "
			   "%d; upgrade Tidemark on this machine",
			   t->meta.meta.protocol, peer_protocol());
		return ERR_UNSUPPORTED;
	}
	if (!t->setup->takes_over_address && !is_elsewhere(t, why))
		return ERR_EXISTS;
	rc = wish.v != 0 ? join_as(t, wish, why) : join_new(t, &node, why);
	*ret = identity_of(t->setup, node.v, t->meta.meta.partitions);
	CRASH_POINT("setup.claimed");
	return rc == OK ? identity_join(t->setup->dir, ret, why) : rc;
}

/* It has joined before: then there is nothing to do, or it is another node. */
static int find_joined(const struct cluster_setup *s, node_id wish, struct db_identity *ret,
		       struct buf *why)
{
	struct buf unused = { 0 };
	int rc = identity_open(s->dir, 0, ret, &unused);

	if (rc == OK && (!ret->clustered || strcmp(ret->cluster, s->cluster) != 0 ||
			 (wish.v != 0 && wish.v != ret->node))) {
		buf_printf(why, "%s belongs to node %u of cluster %s", s->dir, ret->node,
			   ret->cluster);
		rc = ERR_EXISTS;
	} else if (rc != OK && rc != ERR_NOT_FOUND) {
		buf_put_span(why, buf_span(&unused));
	}
	buf_free(&unused);
	return rc;
}

int cluster_join(const struct cluster_setup *s, node_id wish, struct db_identity *ret,
		 struct buf *why)
{
	struct talk t;
	int rc = find_joined(s, wish, ret, why);

	if (rc != ERR_NOT_FOUND)
		return rc;
	rc = talk_open(&t, s, why);
	if (rc == OK)
		rc = join(&t, wish, ret, why);
	talk_close(&t);
	return rc;
}
