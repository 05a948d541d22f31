/* partition_private.h: the partition's inside; for partition*.c alone.
 *
 *   partition_waiting.c    ops that wait, and those that will not be evaluated
 *   partition_evaluate.c   what waits becomes batches, while that is allowed
 *   partition_commit.c     batches go to the log, and are applied and answered when committed
 *   partition_replica.c    drives the replica: what goes in, what comes out
 *   partition_send.c       ... messages to its peers
 *   partition_lead.c       what leading means: leases, takeover, giving it away
 *   partition_outbox.c     moves to other accounts that nobody else finishes
 *   partition_truncate.c   how much of the log stays
 *   partition_unwanted.c   what is held of a partition that lives elsewhere goes
 *   partition_start.c      what the disk holds at a start
 *   partition_restart.c    a stopped replica starts again after a repair
 *   partition_rollback.c   a disk may be an old copy; lost changes are set aside
 *   partition.c            life, accounts, time
 *
 * Thread: the partition's loop. */
#ifndef REPLICATION_PARTITION_PARTITION_PRIVATE_H
#define REPLICATION_PARTITION_PARTITION_PRIVATE_H

#include "replication/partition/partition.h"
#include "storage/base/features.h"

/* A queue of ops: the newest at *last. `first` alone can be taken from. */
void op_push(struct op_job **first, struct op_job **last, struct op_job *j);
/* The oldest; there must be one. */
struct op_job *op_pop(struct op_job **first);
/* Another node leads: it is to be asked, as far as it is known which. */
void op_send_elsewhere(const struct partition *p, struct op_job *j);
/* Answer it without a result: it did not happen, or nobody can know. */
void op_refuse(struct op_job *j, Tm__Outcome outcome, const char *text);

client_id op_client(const Tm__Op *op);
/* What an earlier attempt of this op came to, from memory: DEDUP_SAME, DEDUP_WITHDRAWN and
 * DEDUP_OLDER have been answered, with memory of `a`; the op is done with. */
enum dedup_answer op_answer_known(struct partition *p, struct arena *a, struct op_job *j);

/* For a while after a start an op may have happened though memory does not know its client: its
 * row of table dedup tells (S11), see load_dedup(). One that lasts may at any time. */
bool op_may_have_row(const struct partition *p, const Tm__Op *op);

/* What waited for a load, or for a batch in flight, looks again. */
void partition_unpark(struct partition *p);
/* If nothing can be made durable now: refuse all that waits, at once or when it is known that it
 * has not happened. True: so it is. */
bool partition_refuse_waiting(struct partition *p);
/* Refuse what has waited too long. */
void partition_expire_waiting(struct partition *p, uint64_t now_ms);

/* We are about to stop, or our copy has for good: this leader shall go on without us, and ask
 * another node. Now and then, however often it is called. */
void partition_decline(struct partition *p, node_id leader);

/* R12: may a change that is committed be answered OK? */
bool partition_has_copies(const struct partition *p);

/* Evaluate what waits, unless something forbids it, and submit what became of it. */
void partition_evaluate(struct partition *p);
/* Hand a batch, filled, to the replica; one without changes is answered at once. It is the
 * partition's from here on. `evaluated`: not only chunks (W1). */
void partition_submit(struct partition *p, struct batch *b, bool evaluated);

/* The replica has given the batch in evaluation its place: seal it, and to the log with it. */
void partition_propose(struct partition *p, const struct replica_out *out);
/* Committed up to here. */
void partition_apply(struct partition *p, log_seq to);
/* A follower applies the committed entries that it has put off (R3). */
void partition_apply_late(struct partition *p);
/* R8: all that is in flight is answered NOT_LEADER; its entries stay in the tail. */
void partition_give_up_flight(struct partition *p);
/* Batches that changed nothing, and waited for a lease. */
void partition_answer_unproven(struct partition *p);

void partition_start_replica(struct partition *p, const struct replica_start *s);
/* An entry joins the log. */
void partition_push(struct partition *p, struct log_entry *e);
/* One thing that happened; the time is filled in. */
void partition_step(struct partition *p, struct replica_input *in);
/* ... with what the heartbeats know. */
void partition_step_with_facts(struct partition *p, enum replica_input_kind kind);
void partition_send(struct partition *p, const struct replica_message *m);
/* Cut the log as far as nobody needs it. */
void partition_truncate(struct partition *p);
/* Each second: truncates all that state/ has on disk, if the scrubber has asked for it. */
void partition_truncate_damage(struct partition *p);
/* Each second: starts a stopped replica again if the scrubber has repaired something since. */
void partition_restart_if_repaired(struct partition *p, uint64_t now_ms);
/* Drops everything in memory that was derived from the partition's rows. */
void partition_forget_rows(struct partition *p);
/* Each tick: is this copy one too many, and has been for long? Then it is deleted. */
void partition_drop_unwanted(struct partition *p, uint64_t now_ms);

/* Replaces the list of JMAP uploads (upload_quota.h) with the one in the rows. */
int partition_read_uploads(struct partition *p);

/* The moves that are under way, from the rows as they are now. */
int partition_read_outbox(struct partition *p);
/* Loads the directory from the rows; partition_directory.c. */
int partition_read_directory(struct partition *p);
/* Before it first stores rows of the feature, a standalone node makes earlier releases refuse its
 * data, which takes one synchronous write. Returns false if that fails; the rows must then not be
 * written. */
bool partition_may_store(const struct partition *p, enum feature f);
/* Each second, while it leads. */
void partition_finish_moves(struct partition *p, uint64_t now_ms);

/* Leases: what came until then (ms of CLOCK_BOOTTIME) may be answered in this turn from what the
 * state says; UINT64_MAX: all of it. Nothing changes the state between this and the answer. */
uint64_t partition_answers_until(struct partition *p);
/* Something came later: ask for a round of heartbeats; partition_on_round() follows. */
void partition_ask_round(struct partition *p);
/* What the replica promises and names, to the heartbeats. After every step. */
void partition_publish(struct partition *p);
void partition_deposed(struct partition *p);
void partition_has_recovered(struct partition *p);
/* Say once that it serves, or that it never will. */
void partition_settle(struct partition *p, bool serves);
void partition_settle_if_known(struct partition *p);
/* Another node leads, or none, as far as this one knows: what waits is to be asked elsewhere. */
bool partition_leads_not(const struct partition *p);
/* What a refused op or read is told: in a cluster only who leads for certain can say that it did
 * not happen. */
Tm__Outcome partition_refusal(struct partition *p);

/* ---- partition_rollback.c ---- */

/* R20: returns what is known about the previous run when a replica starts. */
enum replica_origin partition_origin(const struct partition *p);
/* Tells the replica the rest as soon as it is known. Call it before each answer of the coordinator,
 * and each tick. */
void partition_update_origin(struct partition *p);
/* R20: logs that the leader has begun to wait. Call it each tick. */
void partition_note_waiting(struct partition *p);
/* R22: returns true if the replica's data is in aside/. Otherwise it starts to copy the data, and
 * INPUT_NOT_INSTALLED follows. */
bool partition_set_aside(struct partition *p);

/* ---- partition_notices.c ---- */

struct notice;
/* Reports a list of notices, which may be empty. */
void partition_report(const struct partition *p, const struct notice *first);
/* Reports the accounts that a committed batch changes. Requires its work states. */
void partition_report_changes(const struct partition *p, const struct batch *b);
void partition_report_directory(const struct partition *p, const Tm__DirectoryChanged *r);

#endif
