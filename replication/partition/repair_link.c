/* repair_link.c: on the wire, big-endian:
 *
 *	request   call id (8) | RepairRequest
 *	response  call id (8) | size of the RepairResponse (4) | offset (4) | a part of it */
#include "replication/partition/repair_link.h"

#include "replication/partition/partition.h"
#include "replication/partition/peers.h"
#include "replication/partition/shared.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/transport.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"
#include "storage/base/workpool.h"
#include "storage/scrub/repair_server.h"
#include "storage/scrub/spare_copy.h"

#include <pthread.h>
#include <time.h>

enum { REQUEST_HEAD_BYTES = 8, RESPONSE_HEAD_BYTES = 16, PART_BYTES = SNAPSHOT_PIECE_BYTES };
enum { SERVER_THREADS = 2, SERVER_QUEUE_MAX = 256, PAUSE_MILLISECONDS = 1500 };
enum { SPARE_RETRY_MILLISECONDS = 2000, SPARE_VALID_MILLISECONDS = 10 * 1000 };
enum { SPARE_RESUME_MILLISECONDS = 60 * 1000 }; /* after a longer pause, a check starts over */
enum { HOLDERS_MAX = 2 + FOLLOWERS_MAX + FORMER_MEMBERS_MAX };

static_assert((int)HEARTBEAT_PEERS_MAX <= (int)REPAIR_NODES_MAX, "all peers can be listed");

/* A thread that waits for a response. */
struct waiting_call {
	uint64_t id;
	node_id node;
	struct buf *response;
	bool is_complete;
	struct waiting_call *next;
};

/* The comparison of an unused copy with its leader's (spare_copy.h). */
struct spare_check {
	struct job job; /* first */
	struct repair_link *link;
	partition_id partition;
	node_id leader;
	_Atomic bool is_running; /* the other fields are then the job's, otherwise the owner's */
	int result;
	struct buf from;
	uint64_t ended_ms; /* 0: it has never run */
};

struct repair_link {
	/* Fixed once it is started. */
	struct node *node;
	struct repair_peers peers;
	struct repair_server *server;
	struct workpool *pool, *spare_pool;
	struct spare_check *spare_checks; /* by partition */

	/* Under `lock`. */
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct configuration *configs; /* by partition */
	struct waiting_call *calls;
	uint64_t last_id;
	bool stopping;
};

struct request_job {
	struct job job; /* first */
	struct repair_link *link;
	node_id from;
	size_t bytes;
	uint8_t at[];
};

static void send_repair_message(const struct node *n, node_id to, enum peer_message_kind kind,
				struct span head, struct span rest)
{
	struct transport_message *m = transport_message_new(head.bytes + rest.bytes);

	m->node = to;
	m->target = TO_PARTITION; /* any loop can take it */
	m->to = 0;
	m->kind = (uint8_t)kind;
	memcpy(m->at, head.at, head.bytes);
	memcpy(m->at + head.bytes, rest.at, rest.bytes);
	if (!inbox_offer_one(transport_inbox(peers_transport(n->peers), LANE_BULK, m), &m->message))
		transport_message_free(m);
}

/* ---- answering ---- */

static void answer_request(struct job *job, unsigned worker)
{
	struct request_job *j = (struct request_job *)job;
	uint8_t head[RESPONSE_HEAD_BYTES];
	struct buf response = { 0 };
	size_t offset = 0;

	(void)worker;
	repair_server_answer(j->link->server, j->from.v,
			     span_of(j->at + REQUEST_HEAD_BYTES, j->bytes - REQUEST_HEAD_BYTES),
			     &response);
	memcpy(head, j->at, REQUEST_HEAD_BYTES);
	be32_put(head + 8, (uint32_t)response.bytes);
	do {
		size_t bytes = MIN(response.bytes - offset, PART_BYTES);

		be32_put(head + 12, (uint32_t)offset);
		send_repair_message(j->link->node, j->from, PEER_REPAIR_RESPONSE,
				    span_of(head, sizeof(head)),
				    span_of(response.at + offset, bytes));
		offset += bytes;
	} while (offset < response.bytes);
	buf_free(&response);
	free(j);
}

static void drop_request_job(struct job *job)
{
	free(job);
}

static void take_repair_request(struct repair_link *l, const struct transport_message *m)
{
	struct request_job *j = mem_alloc(sizeof(*j) + m->bytes);

	*j = (struct request_job){ .job = { .run = answer_request, .drop = drop_request_job },
				   .link = l,
				   .from = m->node,
				   .bytes = m->bytes };
	memcpy(j->at, m->at, m->bytes);
	if (workpool_offer(l->pool, &j->job) != OK)
		free(j); /* the caller repeats it */
}

/* ---- calling ---- */

/* After a lost part, the response stays incomplete and the call times out. */
static void take_repair_response(struct repair_link *l, const struct transport_message *m)
{
	size_t total = be32_get(m->at + 8), bytes = m->bytes - RESPONSE_HEAD_BYTES;

	pthread_mutex_lock(&l->lock);
	struct waiting_call *c = l->calls;

	while (c != NULL && (c->id != be64_get(m->at) || c->node.v != m->node.v))
		c = c->next;
	if (c != NULL && !c->is_complete && be32_get(m->at + 12) == c->response->bytes &&
	    total <= PEER_FRAME_MAX_BYTES && c->response->bytes + bytes <= total) {
		buf_put(c->response, m->at + RESPONSE_HEAD_BYTES, bytes);
		c->is_complete = c->response->bytes == total;
		pthread_cond_broadcast(&l->changed);
	}
	pthread_mutex_unlock(&l->lock);
}

void repair_link_take(struct repair_link *l, const struct transport_message *m)
{
	if (m->kind == PEER_REPAIR_REQUEST && m->bytes >= REQUEST_HEAD_BYTES)
		take_repair_request(l, m);
	else if (m->kind == PEER_REPAIR_RESPONSE && m->bytes >= RESPONSE_HEAD_BYTES)
		take_repair_response(l, m);
}

static int call_node(void *data, uint32_t node, struct span request, unsigned timeout_ms,
		     struct buf *ret)
{
	struct repair_link *l = data;
	struct waiting_call call = { .node = { node }, .response = ret };
	uint8_t head[REQUEST_HEAD_BYTES];
	struct timespec end = thread_deadline_ms(timeout_ms);

	buf_reset(ret);
	pthread_mutex_lock(&l->lock);
	call.id = ++l->last_id;
	call.next = l->calls;
	l->calls = &call;
	be64_put(head, call.id);
	if (!l->stopping)
		send_repair_message(l->node, call.node, PEER_REPAIR_REQUEST,
				    span_of(head, sizeof(head)), request);
	while (!call.is_complete && !l->stopping &&
	       pthread_cond_timedwait(&l->changed, &l->lock, &end) == 0)
		continue;
	struct waiting_call **at = &l->calls;

	while (*at != &call)
		at = &(*at)->next;
	*at = call.next;
	int rc = call.is_complete ? OK : l->stopping ? ERR_CLOSED : ERR_TIMED_OUT;
	pthread_mutex_unlock(&l->lock);
	return rc;
}

/* ---- the other functions of struct repair_peers ---- */

static bool repair_is_enabled(void *data)
{
	const struct repair_link *l = data;

	return node_knows(l->node, FEATURE_REPAIR);
}

void repair_link_note(struct repair_link *l, partition_id p, const struct configuration *c)
{
	if (l == NULL)
		return;
	pthread_mutex_lock(&l->lock);
	if (c->version > l->configs[p.v].version)
		l->configs[p.v] = *c;
	pthread_mutex_unlock(&l->lock);
}

/* A replica that was removed still has committed data, which is the same everywhere. Only after an
 * accepted loss (R11) may it hold entries that the partition has given up. */
static unsigned list_holders(struct repair_link *l, partition_id p,
			     node_id nodes[static HOLDERS_MAX])
{
	unsigned count = 0;

	pthread_mutex_lock(&l->lock);
	struct configuration c = l->configs[p.v];
	pthread_mutex_unlock(&l->lock);
	for (unsigned i = 0; i < c.follower_count; i++)
		nodes[count++] = c.followers[i];
	nodes[count++] = c.leader;
	if (c.loss == 0)
		nodes[count++] = c.learner;
	for (unsigned i = 0; c.loss == 0 && i < c.former_count; i++)
		if (c.former[i].node.v != c.learner.v)
			nodes[count++] = c.former[i].node;
	return count;
}

/* A node that was removed from the cluster is no peer any more. */
static bool reaches_all_holders(void *data, partition_id p)
{
	struct repair_link *l = data;
	node_id holders[HOLDERS_MAX], peers[HEARTBEAT_PEERS_MAX];
	unsigned count = list_holders(l, p, holders);
	unsigned peer_count = heartbeat_peers(peers_heartbeat(l->node->peers), peers);
	bool is_known = false;

	for (unsigned i = 0; i < count; i++) {
		is_known = is_known || holders[i].v != 0;
		for (unsigned k = 0; k < peer_count; k++)
			if (peers[k].v == holders[i].v && !node_reaches(l->node, holders[i]))
				return false;
	}
	return is_known;
}

static unsigned list_replicas(void *data, partition_id p, uint32_t ret[static REPAIR_REPLICAS_MAX])
{
	struct repair_link *l = data;
	node_id nodes[HOLDERS_MAX];
	unsigned count = list_holders(l, p, nodes), listed = 0;

	for (unsigned i = 0; i < count && listed < REPAIR_REPLICAS_MAX; i++)
		if (nodes[i].v != 0 && nodes[i].v != l->node->db->identity.node &&
		    node_reaches(l->node, nodes[i]))
			ret[listed++] = nodes[i].v;
	return listed;
}

static unsigned list_reachable_nodes(void *data, uint32_t ret[static REPAIR_NODES_MAX])
{
	const struct repair_link *l = data;
	node_id nodes[HEARTBEAT_PEERS_MAX];
	unsigned count = heartbeat_peers(peers_heartbeat(l->node->peers), nodes), listed = 0;

	for (unsigned i = 0; i < count; i++)
		if (node_reaches(l->node, nodes[i]))
			ret[listed++] = nodes[i].v;
	return listed;
}

static void pause_changes(void *data, partition_id p)
{
	const struct repair_link *l = data;

	atomic_store(&node_partition(l->node, p)->paused_until_ms,
		     clock_boot_ms() + PAUSE_MILLISECONDS);
}

static char *forward_cold_request(void *data, int kind)
{
	const struct node_options *o = &((const struct repair_link *)data)->node->options;

	return o->answer_cold == NULL ? NULL : o->answer_cold(o->data, kind);
}

/* ---- unused copies ---- */

static void run_spare_check(struct job *job, unsigned worker)
{
	struct spare_check *c = (struct spare_check *)job;
	int rc = spare_copy_check(c->link->node->db, &c->link->peers, c->partition, c->leader.v,
				  &c->from);

	(void)worker;
	if (rc == ERR_BUSY && c->result != ERR_BUSY)
		log_warn("keeping an unused replica, because it has mail that the leader has lost",
			 LOG_PARTITION(c->partition));
	c->result = rc;
	c->ended_ms = clock_boot_ms();
	atomic_store(&c->is_running, false);
}

static void drop_spare_check(struct job *job)
{
	atomic_store(&((struct spare_check *)job)->is_running, false);
}

bool repair_link_may_drop(struct repair_link *l, partition_id p, node_id leader)
{
	if (l == NULL || !node_knows(l->node, FEATURE_LOST_BODIES))
		return true;
	struct spare_check *c = &l->spare_checks[p.v];

	if (atomic_load(&c->is_running) || !node_reaches(l->node, leader))
		return false;
	uint64_t pause_ms = c->result == OK ? SPARE_VALID_MILLISECONDS : SPARE_RETRY_MILLISECONDS;

	if (c->ended_ms != 0 && clock_boot_ms() < c->ended_ms + pause_ms)
		return c->result == OK;
	c->job = (struct job){ .run = run_spare_check, .drop = drop_spare_check };
	c->link = l;
	c->partition = p;
	if (c->leader.v != leader.v || clock_boot_ms() > c->ended_ms + SPARE_RESUME_MILLISECONDS)
		buf_reset(&c->from);
	c->leader = leader;
	pthread_mutex_lock(&l->lock);
	atomic_store(&c->is_running, true);
	if (l->stopping || l->spare_pool == NULL || workpool_offer(l->spare_pool, &c->job) != OK)
		atomic_store(&c->is_running, false);
	pthread_mutex_unlock(&l->lock);
	return false;
}

/* ---- life ---- */

struct repair_link *repair_link_new(struct node *n)
{
	struct repair_link *l = mem_zalloc(1, sizeof(*l));
	pthread_condattr_t attr;

	l->node = n;
	l->peers = (struct repair_peers){ .data = l,
					  .is_enabled = repair_is_enabled,
					  .replicas = list_replicas,
					  .reaches_all = reaches_all_holders,
					  .nodes = list_reachable_nodes,
					  .call = call_node,
					  .pause = pause_changes,
					  .answer_cold = forward_cold_request };
	l->configs = mem_zalloc(n->partition_count, sizeof(*l->configs));
	l->spare_checks = mem_zalloc(n->partition_count, sizeof(*l->spare_checks));
	l->last_id = n->boot; /* a response to an earlier process matches no call */
	pthread_mutex_init(&l->lock, NULL);
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&l->changed, &attr);
	pthread_condattr_destroy(&attr);
	return l;
}

int repair_link_start(struct repair_link *l)
{
	l->server = repair_server_new(l->node->db, &l->peers, l->node->scrubber);
	int rc = workpool_open("repair", SERVER_THREADS, SERVER_QUEUE_MAX, &l->pool);

	return rc < 0 ? rc : workpool_open("spare", 1, l->node->partition_count, &l->spare_pool);
}

const struct repair_peers *repair_link_peers(const struct repair_link *l)
{
	return &l->peers;
}

void repair_link_tick(struct repair_link *l)
{
	if (l != NULL && l->server != NULL)
		repair_server_expire(l->server);
}

void repair_link_stop(struct repair_link *l)
{
	if (l == NULL)
		return;
	pthread_mutex_lock(&l->lock);
	l->stopping = true;
	pthread_cond_broadcast(&l->changed);
	pthread_mutex_unlock(&l->lock);
	workpool_close(&l->spare_pool);
	workpool_close(&l->pool);
	repair_server_free(&l->server);
}

void repair_link_free(struct repair_link **ll)
{
	struct repair_link *l = *ll;

	if (l == NULL)
		return;
	assert(l->calls == NULL && l->server == NULL);
	pthread_cond_destroy(&l->changed);
	pthread_mutex_destroy(&l->lock);
	for (unsigned i = 0; i < l->node->partition_count; i++)
		buf_free(&l->spare_checks[i].from);
	free(l->spare_checks);
	free(l->configs);
	free(l);
	*ll = NULL;
}
