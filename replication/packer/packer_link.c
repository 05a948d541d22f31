#include "replication/packer/packer_link.h"

#include "replication/partition/owner.h"
#include "replication/partition/shared.h"
#include "replication/router/router.h"
#include "storage/base/clock.h"
#include "storage/base/loop.h"
#include "storage/pack/pack_format.h"
#include "storage/packer/pack_probes.h"

#include <assert.h>

enum {
	POLL_MIN_MILLISECONDS = 2,
	POLL_MAX_MILLISECONDS = 50,
	/* A replica's own request fails sooner, and then the reason is known. */
	CHECK_EXTRA_MILLISECONDS = 5000,
};

struct link_message {
	struct message message; /* first */
	struct packer_link *link;
};

struct replica_probe {
	struct read_call call;
	Tm__ReadNode request;
	bool is_outstanding;
	enum pack_probe_result result;
	char why[OBJECT_WHY_BYTES];
};

/* Between a message and its reply, the loop owns all but the first two groups. */
struct packer_link {
	/* Fixed. */
	struct partition *partition;

	/* Shared. */
	GAsyncQueue *replies; /* one entry for each message that the loop has finished */
	_Atomic bool is_closed;

	struct link_message request, cancellation;
	uint64_t version;
	int result;
	struct own_change change;
	char store[OBJECT_STORE_NAME_MAX_BYTES + 1], object[PACK_OBJECT_NAME_BYTES];
	uint64_t absence_ms; /* how long packing waits for a replica that was left out */
	unsigned probe_count, outstanding;
	struct replica_probe probes[REPLICA_PEERS_MAX];
};

struct packer_link *packer_link_new(struct partition *p)
{
	struct packer_link *l = g_new0(struct packer_link, 1);

	l->partition = p;
	l->replies = g_async_queue_new();
	l->request.link = l->cancellation.link = l;
	return l;
}

void packer_link_close(struct packer_link *l)
{
	atomic_store(&l->is_closed, true);
	g_async_queue_push(l->replies, l);
}

void packer_link_free(struct packer_link **link)
{
	if (*link == NULL)
		return;
	g_async_queue_unref((*link)->replies);
	g_free(*link);
	*link = NULL;
}

/* ---- on the loop ---- */

static struct packer_link *link_of(struct message *m)
{
	return ((struct link_message *)m)->link;
}

static void reply(struct packer_link *l, int rc)
{
	l->result = rc;
	g_async_queue_push(l->replies, l);
}

static void on_committed(struct own_change *c, int rc)
{
	reply((struct packer_link *)((char *)c - offsetof(struct packer_link, change)), rc);
}

static void deliver_commit(struct message *m, void *receiver)
{
	struct packer_link *l = link_of(m);

	(void)receiver;
	own_change_offer(l->partition, &l->change);
}

static struct router *router_of(const struct packer_link *l)
{
	const struct owner *o = l->partition->owner;

	return node_router(o->node, o->index);
}

static void fail_probe(struct replica_probe *probe, const char *why)
{
	probe->result = PROBE_FAILED;
	(void)g_strlcpy(probe->why, why, sizeof(probe->why));
}

static void on_answer(struct read_call *call, const Tm__ReadFrame *frame)
{
	struct replica_probe *probe = (struct replica_probe *)call;
	struct packer_link *l = call->owner;
	const Tm__NodeAnswer *answer = frame->node;

	if (!frame->end)
		return;
	if (frame->outcome != TM__OUTCOME__DONE || answer == NULL)
		fail_probe(probe, "the node does not answer");
	else if (answer->cold_probe == PROBE_PENDING || answer->cold_probe == PROBE_READABLE)
		probe->result = answer->cold_probe;
	else
		fail_probe(probe, answer->cold_problem);
	probe->is_outstanding = false;
	if (--l->outstanding == 0)
		reply(l, OK);
}

static void ask_replica(struct packer_link *l, struct replica_probe *probe, node_id node)
{
	probe->request = (Tm__ReadNode)TM__READ_NODE__INIT;
	probe->request.node = node.v;
	if (!node_reaches(l->partition->owner->node, node)) {
		fail_probe(probe, "the node does not answer");
		return;
	}
	probe->request.cold_store = l->store;
	probe->request.cold_object = l->object;
	probe->call = (struct read_call){ .read = TM__READ__INIT, .owner = l, .frame = on_answer };
	probe->call.read.partition = l->partition->id.v;
	probe->call.read.what_case = TM__READ__WHAT_NODE;
	probe->call.read.node = &probe->request;
	probe->is_outstanding = true;
	l->outstanding++;
	router_read(router_of(l), &probe->call);
}

/* A replica that restarts is left out for a moment, and then applies what it has missed. */
static bool expects_former_member(const struct packer_link *l)
{
	const struct partition *p = l->partition;
	const struct configuration *c = partition_config(p);

	return c->former_count > 0 && c->learner.v == 0 &&
	       c->follower_count + 1 < p->owner->node->options.cluster->copies &&
	       owner_now_ms(p->owner) < p->replica.adopted_ms + l->absence_ms;
}

/* Asks each follower and the learner once, unless it has already read the object. */
static void deliver_check(struct message *m, void *receiver)
{
	struct packer_link *l = link_of(m);
	const struct configuration *c = partition_config(l->partition);

	(void)receiver;
	if (own_change_version(l->partition) != l->version) {
		own_change_settle(l->partition);
		reply(l, ERR_NOT_LEADER);
		return;
	}
	if (expects_former_member(l)) {
		l->probe_count = 1;
		l->probes[0].request.node = c->former[0].node.v;
		fail_probe(
			&l->probes[0],
			"the node is absent; packing resumes when it returns, or in a few minutes");
		reply(l, OK);
		return;
	}
	l->probe_count = c->follower_count + (c->learner.v != 0);
	l->outstanding = 1; /* until all requests are sent */
	for (unsigned i = 0; i < l->probe_count; i++)
		if (l->probes[i].result != PROBE_READABLE)
			ask_replica(l, &l->probes[i],
				    i < c->follower_count ? c->followers[i] : c->learner);
	if (--l->outstanding == 0)
		reply(l, OK);
}

static void deliver_cancellation(struct message *m, void *receiver)
{
	struct packer_link *l = link_of(m);

	(void)receiver;
	for (unsigned i = 0; i < REPLICA_PEERS_MAX; i++)
		if (l->probes[i].is_outstanding)
			router_read_cancel(router_of(l), &l->probes[i].call);
	g_async_queue_push(l->replies, l);
}

/* ---- on the job's thread ---- */

static void send_to_loop(struct link_message *m, void (*deliver)(struct message *, void *))
{
	m->message = (struct message){ .deliver = deliver };
	inbox_force_one(loop_inbox(m->link->partition->owner->loop), &m->message);
}

static bool is_outdated(const struct packer_link *l)
{
	return atomic_load(&l->is_closed) || atomic_load(&l->partition->own.version) != l->version;
}

/* Sends a request and waits for its reply. If the configuration changes meanwhile, the reads are
 * cancelled, because a node that has died would not answer them. */
static int call_loop(struct packer_link *l, void (*deliver)(struct message *, void *))
{
	unsigned expected = 1;
	bool has_cancelled = false;

	if (is_outdated(l))
		return ERR_NOT_LEADER;
	send_to_loop(&l->request, deliver);
	while (expected > 0 && !atomic_load(&l->is_closed)) {
		if (g_async_queue_timeout_pop(
			    l->replies, POLL_MAX_MILLISECONDS * G_TIME_SPAN_MILLISECOND) != NULL) {
			expected--;
		} else if (!has_cancelled && is_outdated(l)) {
			has_cancelled = true;
			expected++;
			send_to_loop(&l->cancellation, deliver_cancellation);
		}
	}
	return has_cancelled || atomic_load(&l->is_closed) ? ERR_NOT_LEADER : l->result;
}

int packer_link_commit(struct packer_link *l, uint64_t version, Tm__Record *record)
{
	l->version = version;
	l->change = (struct own_change){
		.record = record,
		.feature = record->what_case == TM__RECORD__WHAT_PACK_EXAMINED ? FEATURE_LOST_BODIES
									       : FEATURE_COLD,
		.version = version,
		.needs_room = record->what_case == TM__RECORD__WHAT_CHUNK_STORED,
		.done = on_committed,
	};
	return call_loop(l, deliver_commit);
}

/* Returns a replica that has failed, otherwise one without a result, otherwise NULL. */
static const struct replica_probe *find_unconfirmed(const struct packer_link *l)
{
	const struct replica_probe *pending = NULL;

	for (unsigned i = 0; i < l->probe_count; i++) {
		if (l->probes[i].result == PROBE_FAILED)
			return &l->probes[i];
		if (l->probes[i].result != PROBE_READABLE)
			pending = &l->probes[i];
	}
	return pending;
}

int packer_link_check_replicas(struct packer_link *l, uint64_t version, const Tm__PackName *pack,
			       struct buf *why)
{
	const struct node *n = l->partition->owner->node;
	struct cold_settings settings = object_stores_settings(n->db->objects);
	uint64_t end_ms = clock_boot_ms() + settings.timeout_ms + CHECK_EXTRA_MILLISECONDS;
	pack_id id;

	assert(pack->id.len == sizeof(id.b));
	memcpy(id.b, pack->id.data, sizeof(id.b));
	pack_object_name(l->object, n->db->identity.cluster, l->partition->id, id);
	(void)g_strlcpy(l->store, pack->store, sizeof(l->store));
	l->version = version;
	l->absence_ms = MIN(settings.min_age_ms, (uint64_t)NODE_GONE_SECONDS * 1000);
	for (unsigned i = 0; i < REPLICA_PEERS_MAX; i++)
		l->probes[i].result = PROBE_UNKNOWN;
	for (gulong pause_ms = POLL_MIN_MILLISECONDS;;
	     pause_ms = MIN(2 * pause_ms, POLL_MAX_MILLISECONDS)) {
		int rc = call_loop(l, deliver_check);
		const struct replica_probe *probe = rc < 0 ? NULL : find_unconfirmed(l);

		if (probe == NULL)
			return rc;
		if (probe->result == PROBE_FAILED || clock_boot_ms() > end_ms) {
			buf_printf(why, "node %u cannot read store %s: %s", probe->request.node,
				   l->store,
				   probe->result == PROBE_FAILED ? probe->why
								 : "it takes too long");
			return ERR_UNAVAILABLE;
		}
		g_usleep(pause_ms * 1000);
	}
}
