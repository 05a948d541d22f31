/* partition_rollback.c: the driver's part in R20 and R22. It tells the replica how its previous run
 * has ended, and copies a diverged replica into aside/ before that is dropped.
 *
 * The copy is ITEM/data, a data directory of this cluster that contains only the one partition. A
 * node makes one such copy at a time. */
#include "replication/partition/last_run.h"
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/shared.h"
#include "storage/backup/merge.h"
#include "storage/base/clock.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/workpool.h"
#include "storage/kv/aside.h"
#include "storage/scrub/scrubber.h"

#include <stdio.h>

enum { RETRY_MILLISECONDS = 30 * 1000 };

/* ---- R20 ---- */

enum replica_origin partition_origin(const struct partition *p)
{
	const struct last_run *l = p->owner->node->last_run;

	if (l == NULL)
		return ORIGIN_CRASH;
	if (last_run_origin(l, p->id) == ORIGIN_OUTDATED)
		return ORIGIN_OUTDATED;
	/* R18: the process has kept running, so the disk is still the same. */
	return replica_is_verified(&p->replica) ? ORIGIN_CLEAN_STOP : ORIGIN_CRASH;
}

void partition_update_origin(struct partition *p)
{
	struct last_run *l = p->owner->node->last_run;
	const struct replica *r = &p->replica;

	if (l == NULL || r->state == REPLICA_STOPPED || !last_run_is_judged(l))
		return;
	if (!p->rollback.knows_origin) {
		p->rollback.knows_origin = true;
		partition_step(p, &(struct replica_input){ .kind = INPUT_ORIGIN,
							   .origin = last_run_origin(l, p->id) });
	}
	if (r->origin != ORIGIN_OUTDATED && !r->damaged && !p->accept_loss)
		last_run_note_rejoined(l, p->id);
}

void partition_note_waiting(struct partition *p)
{
	node_id awaited[FOLLOWERS_MAX];
	bool waits = replica_awaited(&p->replica, awaited) > 0 && p->replica.yields;

	if (waits && !p->rollback.is_waiting)
		log_warn("waiting for another in-sync replica, to check that this node's disk was "
			 "not rolled back",
			 LOG_PARTITION(p->id), LOG_U64("peer", awaited[0].v));
	if (waits) /* the node's other partitions need not wait with it */
		partition_settle(p, true);
	p->rollback.is_waiting = waits;
}

bool partition_is_verified(const struct partition *p)
{
	const struct replica *r = &p->replica;
	bool is_elsewhere = r->state == REPLICA_FOLLOWING && r->config.learner.v != r->self.v &&
			    !configuration_has_member(&r->config, r->self);

	return is_elsewhere || (replica_is_verified(r) && r->durable.v == r->log.last.v);
}

/* ---- R22 ---- */

struct aside_job {
	struct job job; /* first */
	struct message message;
	struct partition *partition;
	struct log_pos end; /* of the log, all of which is applied */
	struct aside_item item;
	struct buf why;
	int result;
};

static struct aside_job *aside_job_of(struct message *m)
{
	return (struct aside_job *)((char *)m - offsetof(struct aside_job, message));
}

static void aside_job_free(struct aside_job *j)
{
	struct node *n = j->partition->owner->node;

	scrubber_leave_rows(n->scrubber);
	atomic_store(&n->is_setting_aside, false);
	j->partition->rollback.is_copying = false;
	buf_free(&j->why);
	g_free(j);
}

static int check_progress(void *data)
{
	const struct node *n = data;

	if (atomic_load(&n->is_closing))
		return ERR_CLOSED;
	return db_is_short(n->db) ? ERR_NO_SPACE : OK;
}

static int write_copy(struct aside_job *j, struct node *n)
{
	char made[PATH_MAX + 16], path[PATH_MAX + 16];
	struct db *copy = NULL;

	(void)snprintf(made, sizeof(made), "%s/data.new", j->item.path);
	(void)snprintf(path, sizeof(path), "%s/data", j->item.path);
	int rc = identity_join(made, &n->db->identity, &j->why);
	if (rc == OK)
		rc = db_open(&(struct db_options){ .dir = made, .must_exist = true }, &copy,
			     &j->why);
	if (rc == OK)
		rc = merge_partition(copy, n->db, j->partition->id, check_progress, n);
	db_close(&copy);
	return rc == OK ? file_rename(made, path) : rc;
}

/* Thread: a searcher, since this may take minutes. */
static void run_aside_job(struct job *job, unsigned worker)
{
	struct aside_job *j = (struct aside_job *)job;
	struct partition *p = j->partition;
	struct node *n = p->owner->node;
	int rc = check_progress(n);

	(void)worker;
	if (rc == OK)
		rc = flusher_flush_partition(n->db->flusher, p->id);
	if (rc == OK)
		rc = atomic_load(&p->flush.error);
	if (rc == OK)
		rc = aside_create(n->options.db.dir, ASIDE_DISCARDED, p->id.v, &j->item);
	if (rc == OK && (rc = write_copy(j, n)) != OK)
		(void)aside_remove(&j->item);
	j->result = rc;
	inbox_force_one(loop_inbox(p->owner->loop), &j->message);
}

/* The replica asks again, and drops its copy then if that has been set aside. */
static void deliver_aside_job(struct message *m, void *receiver)
{
	struct aside_job *j = aside_job_of(m);
	struct partition *p = j->partition;

	(void)receiver;
	if (j->result == OK) {
		log_error("the partition has lost acknowledged changes, which this node has set "
			  "aside",
			  LOG_PARTITION(p->id), LOG_STR("path", j->item.path),
			  LOG_U64("seq", j->end.seq.v), LOG_U64("version", j->end.version));
		p->rollback.kept = j->end;
	} else {
		log_error(
			"cannot set aside changes that the partition has lost; keeping the replica",
			LOG_PARTITION(p->id), LOG_ERR(j->result),
			LOG_SPAN("why", buf_span(&j->why)));
		p->rollback.retry_ms = clock_boot_ms() + RETRY_MILLISECONDS;
	}
	aside_job_free(j);
	if (!p->abandoned)
		partition_step(p, &(struct replica_input){ .kind = INPUT_NOT_INSTALLED });
}

static void drop_aside_message(struct message *m)
{
	aside_job_free(aside_job_of(m));
}

static void drop_aside_job(struct job *job)
{
	aside_job_free((struct aside_job *)job);
}

static bool start_copy(struct partition *p, struct log_pos end)
{
	struct node *n = p->owner->node;

	if (clock_boot_ms() < p->rollback.retry_ms || !scrubber_enter_rows(n->scrubber))
		return false;
	if (atomic_exchange(&n->is_setting_aside, true)) {
		scrubber_leave_rows(n->scrubber);
		return false;
	}
	struct aside_job *j = g_new0(struct aside_job, 1);

	j->job = (struct job){ .run = run_aside_job, .drop = drop_aside_job };
	j->message = (struct message){ .deliver = deliver_aside_job, .drop = drop_aside_message };
	j->partition = p;
	j->end = end;
	p->rollback.is_copying = true;
	if (workpool_offer(n->searchers, &j->job) == OK)
		return true;
	aside_job_free(j);
	return false;
}

bool partition_set_aside(struct partition *p)
{
	struct log_pos end = log_versions_last(&p->replica.log);

	if (p->rollback.kept.seq.v == end.seq.v && p->rollback.kept.version == end.version)
		return true;
	if (p->stopped || !start_copy(p, end))
		partition_step(p, &(struct replica_input){ .kind = INPUT_NOT_INSTALLED });
	return false;
}
