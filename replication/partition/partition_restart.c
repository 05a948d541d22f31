/* partition_restart.c: a replica that damage has stopped starts again after a repair (R18).
 *
 * To the other replicas, this must look like a restart of the process. So the replica waits until
 * none of its work is in progress, forgets everything, and starts from its disk (S8, R9). It keeps
 * only the counters that make its swap ids and transfer ids unique. */
#include "replication/partition/janitor.h"
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/peers.h"
#include "replication/partition/renumber.h"
#include "replication/partition/repair_link.h"
#include "replication/partition/shared.h"
#include "replication/partition/snapshot.h"
#include "replication/transport/transport.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/workpool.h"

struct restart_job {
	struct job job; /* first */
	struct message message;
	struct partition *partition;
	struct partition_start start;
	int result;
};

static struct restart_job *restart_job_of(struct message *m)
{
	return (struct restart_job *)((char *)m - offsetof(struct restart_job, message));
}

static void restart_job_free(struct restart_job *j)
{
	if (j->start.entries != NULL)
		g_ptr_array_free(j->start.entries, TRUE);
	scrubber_leave_rows(j->partition->owner->node->scrubber);
	j->partition->restart.is_reading = false;
	g_free(j);
}

/* Thread: a loader. */
static void read_for_restart(struct job *job, unsigned worker)
{
	struct restart_job *j = (struct restart_job *)job;
	struct partition *p = j->partition;
	struct node *n = p->owner->node;

	(void)worker;
	if (p->flush.state != NULL)
		flusher_unregister(n->db->flusher, &p->flush);
	young_clear(n->db->young, p->id);
	/* The log may be truncated up to the rows that we start from, so they must be on disk. */
	j->result = kv_flush(n->db->state_kv);
	if (j->result == OK)
		j->result = partition_start_read(n, p->id, &j->start);
	inbox_force_one(loop_inbox(p->owner->loop), &j->message);
}

/* The leader has stopped inviting this node, which has declined so far (partition_decline()). */
static void announce_restart(struct partition *p)
{
	struct node *n = p->owner->node;
	const struct repair_peers *peers = repair_link_peers(n->repair);
	uint32_t nodes[REPAIR_REPLICAS_MAX];
	unsigned count =
		node_knows(n, FEATURE_REPAIR) ? peers->replicas(peers->data, p->id, nodes) : 0;

	for (unsigned i = 0; i < count; i++) {
		struct transport_message *m = transport_message_new(0);

		m->node.v = nodes[i];
		m->target = TO_PARTITION;
		m->to = p->id.v;
		m->kind = PEER_REJOIN;
		loop_send_forced(p->owner->loop,
				 transport_inbox(peers_transport(n->peers), LANE_CONTROL, m),
				 &m->message);
	}
}

static void start_again(struct partition *p, struct partition_start *s)
{
	uint64_t swaps = p->replica.swap_counter, transfers = p->replica.transfers;

	partition_forget_rows(p);
	renumber_give_up(&p->renumber);
	janitor_free(&p->janitor);
	p->janitor = janitor_new(p, &p->owner->node->options.janitor);
	p->lead.gone = false;
	p->lead.asked.at_ms = 0;
	p->accept_loss = p->dedup_unreadable = false;
	p->stopped = p->restart.is_wanted = false;
	atomic_fetch_sub(&p->owner->node->stopped, 1);
	log_info("partition started again after a repair", LOG_PARTITION(p->id));
	partition_start(p, s);
	p->replica.swap_counter = swaps;
	p->replica.transfers = transfers;
	if (!p->stopped)
		announce_restart(p);
}

static void deliver_restart(struct message *m, void *receiver)
{
	struct restart_job *j = restart_job_of(m);
	struct partition *p = j->partition;

	(void)receiver;
	if (j->result == ERR_NO_SPACE || j->result == ERR_NO_MEMORY)
		p->restart.repairs = 0; /* the next tick tries again */
	else if (j->result == OK && !p->abandoned)
		start_again(p, &j->start);
	restart_job_free(j);
}

static void drop_restart_message(struct message *m)
{
	restart_job_free(restart_job_of(m));
}

static void drop_restart_job(struct job *job)
{
	restart_job_free((struct restart_job *)job);
}

static bool is_at_rest(const struct partition *p, uint64_t now_ms)
{
	const struct replica *r = &p->replica;

	/* The response to a swap would reach a replica that knows nothing about it. The promises of
	 * leases must have run out, as they do during the restart of a process. */
	return now_ms > p->restart.stopped_ms + HEARTBEAT_PROMISE_MILLISECONDS &&
	       p->restart.open_swaps == 0 && p->restart.written_ticket >= r->ticket &&
	       p->loads == NULL && p->fetches == NULL && !p->truncating &&
	       !p->rollback.is_copying && !janitor_is_searching(p->janitor) && snapshot_is_idle(p);
}

void partition_restart_if_repaired(struct partition *p, uint64_t now_ms)
{
	struct node *n = p->owner->node;

	if (!p->restart.is_wanted || p->restart.is_reading || p->abandoned)
		return;
	uint64_t repairs = scrubber_repairs(n->scrubber);

	if (repairs <= p->restart.repairs || !is_at_rest(p, now_ms) ||
	    !scrubber_enter_rows(n->scrubber))
		return;
	struct restart_job *j = g_new0(struct restart_job, 1);

	j->job = (struct job){ .run = read_for_restart, .drop = drop_restart_job };
	j->message = (struct message){ .deliver = deliver_restart, .drop = drop_restart_message };
	j->partition = p;
	p->restart.is_reading = true;
	if (workpool_offer(n->loaders, &j->job) == OK)
		p->restart.repairs = repairs;
	else
		restart_job_free(j);
}
