/* partition_truncate.c: the partition, not the flusher, truncates a log that others read. Of the
 * entries that are durable in state/ (S6), it retains those that absent replicas and the standby
 * may lack (S17, SB6), and all that a snapshot in flight will need (S10). While space is scarce it
 * retains nothing for others, because the log also pins files in bulk/. */
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/shared.h"
#include "replication/partition/snapshot.h"
#include "replication/partition/standby_feed.h"
#include "storage/base/crash_point.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/erase/eraser.h"
#include "storage/kv/room.h"
#include "storage/log/log_budget.h"

enum { WARNING_MILLISECONDS = 3600 * 1000 };

struct truncation {
	struct log_write write; /* first */
	struct partition *partition;
};

static void truncated(struct log_write *w, void *receiver)
{
	struct truncation *t = (struct truncation *)w;
	struct partition *p = t->partition;

	(void)receiver;
	p->truncating = false;
	g_free(t);
}

static void drop_truncation(struct message *m)
{
	g_free((char *)m - offsetof(struct truncation, write.message));
}

static log_seq least(log_seq a, log_seq b)
{
	return a.v < b.v ? a : b;
}

/* Returns true while a replica that has left the partition may still return. */
static bool awaits_replica(const struct partition *p)
{
	const struct node *n = p->owner->node;
	const struct configuration *c = partition_config(p);

	if (n->peers == NULL || 1 + c->follower_count >= n->options.cluster->copies ||
	    (c->former_count == 0 && c->learner.v == 0))
		return false;
	uint64_t seconds = TEST_BOUND("TIDEMARK_ABSENT_REPLICA_SECONDS", LOG_KEEP_SECONDS);

	/* After a start, it is unknown when an unchanged configuration was adopted. */
	return owner_now_ms(p->owner) <
	       MAX(p->replica.adopted_ms, p->keep.started_ms) + seconds * 1000;
}

/* Returns the last entry that need not be retained for other replicas. A learner gets the usual log
 * despite the budget, or it might need one snapshot after the other. While no replica is absent,
 * all have the applied entries, so the usual log gives way to the compression of the files it
 * pins. */
static log_seq replicas_log_limit(const struct partition *p)
{
	log_seq usual = log_keep_from(&p->keep, owner_now_ms(p->owner));
	log_seq limit = log_budget_excess(p->owner->node->db->log, p->id);

	if (!awaits_replica(p))
		limit.v = MAX(limit.v, MAX(usual.v, p->keep.released.v));
	if (partition_config(p)->learner.v != 0)
		limit = least(limit, usual);
	log_seq erased = eraser_log_limit(p->owner->node->eraser, p->id);

	return erased.v > limit.v ? erased : limit;
}

static log_seq not_needed(const struct partition *p, bool is_damaged)
{
	log_seq to = { atomic_load(&p->flush.persisted_seq) };

	if (!is_damaged && !room_is_scarce(p->owner->node->db->room))
		to = least(to, least(standby_feed_log_limit(p), replicas_log_limit(p)));
	to = least(to, snapshot_hold(p));
	return least(to, p->replica.applied);
}

/* Partitions reach the bound one after the other, and one line is enough for all. */
static bool is_warning_due(_Atomic uint64_t *warned_ms, uint64_t now_ms)
{
	uint64_t last = atomic_load(warned_ms);

	return (last == 0 || now_ms >= last + WARNING_MILLISECONDS) &&
	       atomic_compare_exchange_strong(warned_ms, &last, now_ms);
}

/* Warns once in each absence, when a truncation up to `to` drops entries over the budget that the
 * absent one lacks. */
static void warn_of_budget(struct partition *p, log_seq to)
{
	struct node *n = p->owner->node;
	struct log_keep *k = &p->keep;
	log_seq dropped = least(to, log_budget_excess(n->db->log, p->id));
	uint64_t now_ms = owner_now_ms(p->owner);

	if (dropped.v <= p->truncated.v)
		return;
	if (!k->has_failed_standby && standby_feed_may_lack(p, dropped)) {
		k->has_failed_standby = true;
		if (is_warning_due(&n->standby_warned_ms, now_ms))
			log_warn("retained-log is exceeded; the standby will copy whole partitions "
				 "instead of their changes",
				 LOG_PARTITION(p->id),
				 LOG_STR("hint",
					 "check the standby, or raise the retained-log options"));
	}
	if (!k->has_failed_replica && partition_config(p)->former_count > 0 &&
	    dropped.v > k->shared.v && awaits_replica(p)) {
		k->has_failed_replica = true;
		if (is_warning_due(&n->replica_warned_ms, now_ms))
			log_warn("retained-log is exceeded; an absent node will copy whole "
				 "partitions "
				 "instead of their changes",
				 LOG_PARTITION(p->id),
				 LOG_STR("hint",
					 "start the node, or raise the retained-log options"));
	}
}

static void truncate_log_of(struct partition *p, bool is_damaged)
{
	struct log *l = p->owner->node->db->log;
	log_seq to = not_needed(p, is_damaged);

	/* A rebuild may give older rows to a partition that the flusher has given up. */
	if (atomic_load(&p->flush.error) != OK || p->restart.is_reading)
		return;
	/* The log writer may have skipped an earlier truncation for the next backup. */
	if (to.v == 0 || to.v < p->truncated.v + !is_damaged || p->truncating ||
	    p->replica.installing)
		return;
	struct truncation *t = g_new0(struct truncation, 1);

	warn_of_budget(p, to);
	t->partition = p;
	t->write = (struct log_write){
		.partition = p->id,
		.home = loop_inbox(p->owner->loop),
		.done = truncated,
		.truncate = true,
		.truncate_to = { to, log_versions_at(&p->replica.log, to) },
		.ignore_hold = is_damaged,
	};
	p->truncating = true;
	p->truncated = to;
	/* From now on nobody is sent what is going. */
	partition_step(p, &(struct replica_input){ .kind = INPUT_TRUNCATED, .seq = to });
	log_write_prepare(l, &t->write);
	t->write.message.drop = drop_truncation;
	loop_send_forced(p->owner->loop, log_inbox(l), &t->write.message);
}

void partition_truncate(struct partition *p)
{
	uint64_t releases = eraser_log_releases(p->owner->node->eraser);

	if (releases != p->keep.releases)
		p->keep.released = p->replica.applied;
	p->keep.releases = releases;
	if (!awaits_replica(p)) {
		p->keep.shared = p->replica.applied;
		p->keep.has_failed_replica = false;
	}
	if (!standby_feed_may_lack(p, p->truncated))
		p->keep.has_failed_standby = false;
	truncate_log_of(p, false);
}

void partition_truncate_damage(struct partition *p)
{
	if (atomic_load(&p->must_truncate) && atomic_exchange(&p->must_truncate, false))
		truncate_log_of(p, true);
}
