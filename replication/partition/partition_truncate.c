/* partition_truncate.c: the log of a replica among others is cut by its owner, not by the flusher:
 * behind what is on the disk in state/ (S6) some of it is kept for peers that were away, and all
 * that a snapshot under way will need (S10). While room is scarce nothing is kept for others: the
 * log also keeps the bodies that came ahead (bulk/), whoever has deleted them. An erasure pass also
 * overrides what is kept for others. */
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/shared.h"
#include "replication/partition/snapshot.h"
#include "replication/partition/standby_feed.h"
#include "storage/base/loop.h"
#include "storage/erase/eraser.h"
#include "storage/kv/room.h"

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

static log_seq not_needed(const struct partition *p, bool is_damaged)
{
	log_seq to = { atomic_load(&p->flush.persisted_seq) };
	log_seq kept = log_keep_from(&p->keep, owner_now_ms(p->owner));
	log_seq erased = eraser_log_limit(p->owner->node->eraser, p->id);

	if (!is_damaged && !room_is_scarce(p->owner->node->db->room))
		to = least(least(to, standby_feed_log_limit(p, erased)),
			   erased.v > kept.v ? erased : kept);
	to = least(to, snapshot_hold(p));
	return least(to, p->replica.applied);
}

static void truncate_log_of(struct partition *p, bool is_damaged)
{
	struct log *l = p->owner->node->db->log;
	log_seq to = not_needed(p, is_damaged);
	uint64_t version = log_versions_at(&p->replica.log, to);

	/* A rebuild may give older rows to a partition that the flusher has given up. */
	if (atomic_load(&p->flush.error) != OK || p->restart.is_reading)
		return;
	/* The log writer may have skipped an earlier truncation for the next backup. */
	if (to.v < p->truncated.v + !is_damaged || p->truncating || p->replica.installing ||
	    version == 0)
		return;
	struct truncation *t = g_new0(struct truncation, 1);

	t->partition = p;
	t->write = (struct log_write){
		.partition = p->id,
		.home = loop_inbox(p->owner->loop),
		.done = truncated,
		.truncate = true,
		.truncate_to = { to, version },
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
	truncate_log_of(p, false);
}

void partition_truncate_damage(struct partition *p)
{
	if (atomic_load(&p->must_truncate) && atomic_exchange(&p->must_truncate, false))
		truncate_log_of(p, true);
}
