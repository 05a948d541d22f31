/* partition_commit.c: what was evaluated goes to the log, and what is committed is applied and
 * answered. Also what becomes of it when this node leads no more, or its disk fails. */
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/shared.h"
#include "replication/partition/sign_out.h"
#include "replication/partition/standby_feed.h"
#include "replication/standby/standby_epochs.h"
#include "replication/standby/standby_rules.h"
#include "replication/transport/peer_protocol.h"
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mistakes.h"
#include "storage/change/apply.h"
#include "storage/change/batch.h"
#include "storage/change/directory.h"
#include "storage/state/flag_scope.h"

#include <assert.h>

/* ---- into the log ---- */

static void answer_batch(struct batch *b)
{
	for (unsigned i = 0; i < b->op_count; i++)
		b->ops[i].job->reply(b->ops[i].job, &b->ops[i].result);
	b->op_count = 0;
}

static void send_batch_elsewhere(struct partition *p, struct batch *b)
{
	unsigned count = b->op_count;

	b->op_count = 0;
	for (unsigned i = 0; i < count; i++)
		op_send_elsewhere(p, b->ops[i].job);
}

/* What became of its ops is not known here. Where there are others, the next leader will know, and
 * is asked; alone, nobody will. */
static void lose_batch(struct partition *p, struct batch *b, const char *why)
{
	unsigned count = b->op_count;

	if (p->owner->node->peers != NULL) {
		send_batch_elsewhere(p, b);
		return;
	}
	b->op_count = 0;
	for (unsigned i = 0; i < count; i++)
		op_refuse(b->ops[i].job, TM__OUTCOME__UNKNOWN_FATE, why);
}

static void on_logged(struct log_write *w, void *receiver)
{
	struct batch *b = (struct batch *)w;

	(void)receiver;
	owner_logged(b->partition->owner, b);
}

void partition_propose(struct partition *p, const struct replica_out *out)
{
	struct owner *o = p->owner;
	struct batch *b = p->proposing;

	CRASH_POINT("partition.evaluated");
	batch_seal(b, out->proposed.seq, out->proposed.version, clock_real_seconds());
	b->sealed->may_wait = batch_chunk(b) != NULL && batch_chunk(b)->more;
	partition_push(p, b->sealed);
	b->ticket = out->write.ticket;
	if (p->flight_first == NULL)
		p->flight_first = b;
	else
		p->flight_last->next = b;
	p->flight_last = b;

	b->write = (struct log_write){
		.partition = p->id,
		.home = loop_inbox(o->loop),
		.done = on_logged,
		.entries = &b->sealed,
		.count = 1,
		.is_saturated = o->company.gather.flying > GATHER_CROWD_OPS,
	};
	b->logging = true;
	log_write_prepare(o->node->db->log, &b->write);
	log_send(o->node->db->log, o->loop, &b->write);
}

static void answer_and_end(struct partition *p, struct batch *b)
{
	answer_batch(b);
	batch_give_back(&p->owner->pool, b);
}

/* A batch that changes nothing is a read: a deposed leader would answer it from an old state. */
static void submit_without_changes(struct partition *p, struct batch *b)
{
	if (b->op_count == 0 || partition_answers_until(p) == UINT64_MAX) {
		answer_and_end(p, b);
		return;
	}
	b->came_ms = clock_boot_ms();
	b->next = p->unproven;
	p->unproven = b;
	partition_ask_round(p);
}

void partition_answer_unproven(struct partition *p)
{
	struct batch *list = p->unproven;

	if (list == NULL)
		return;
	uint64_t until = partition_answers_until(p);

	p->unproven = NULL;
	while (list != NULL) {
		struct batch *b = list;

		list = b->next;
		if (b->came_ms <= until) {
			answer_and_end(p, b);
			continue;
		}
		b->next = p->unproven;
		p->unproven = b;
	}
	if (p->unproven != NULL)
		partition_ask_round(p);
}

static void propose(struct partition *p, struct batch *b)
{
	p->proposing = b;
	partition_step(p, &(struct replica_input){ .kind = INPUT_PROPOSE });
	p->proposing = NULL;
}

/* What is too large for one log entry goes in several; the last one is that of the batch. */
static void propose_in_pieces(struct partition *p, struct batch *b)
{
	Tm__EntryPiece *pieces;
	uint32_t count = batch_cut(b, clock_real_seconds(), &pieces);

	for (uint32_t i = 0; i + 1 < count; i++) {
		struct batch *before = batch_take(&p->owner->pool, p, p->id);

		before->piece = &pieces[i];
		propose(p, before);
	}
	b->piece = &pieces[count - 1];
	propose(p, b);
}

void partition_submit(struct partition *p, struct batch *b, bool evaluated)
{
	assert(b->touched == NULL || b->entry.n_changes > 0);
	if (b->entry.n_changes == 0) {
		submit_without_changes(p, b);
		return;
	}
	b->evaluated = evaluated;
	if (evaluated) {
		p->evaluated_in_flight = true; /* W1 */
		p->owner->company.gather.flying += b->op_count;
		b->came_ms = owner_now_ms(p->owner);
	}
	if (batch_is_large(b) && node_knows(p->owner->node, FEATURE_LARGE))
		propose_in_pieces(p, b);
	else
		propose(p, b);
}

/* ---- after the log ---- */

static void publish_work(struct batch *b)
{
	while (b->touched != NULL) {
		struct mailbox *m = b->touched;

		b->touched = m->next_touched;
		mailbox_publish_work(m);
	}
	while (b->touched_accounts != NULL) {
		struct account *a = b->touched_accounts;

		b->touched_accounts = a->next_touched;
		a->usage = a->work_usage;
		a->number = a->work_number;
		a->has_work = false;
		a->touched = false;
		a->names_in_flight = false;
	}
}

static void remember_result(struct partition *p, const Tm__Change *c)
{
	client_id id;

	if (c->client.len != sizeof(id))
		return;
	memcpy(id.b, c->client.data, sizeof(id));
	dedup_put(p->dedup, id, c->number, span_of(c->result.data, c->result.len), c->withdrawn,
		  owner_now_ms(p->owner));
}

static void on_directory_changed(struct partition *p, const Tm__DirectoryChanged *change)
{
	if (strcmp(change->key, STANDBY_ROW_KEY) == 0 || strcmp(change->key, EPOCHS_ROW_KEY) == 0)
		standby_feed_load(p);
	partition_report_directory(p, change);
}

/* Everything that a committed entry means for memory, beside the work states. `whole` is the entry,
 * or what it completes. */
static void apply_changes(struct partition *p, struct log_entry *whole, const Tm__LogEntry *decoded,
			  bool replay)
{
	for (size_t i = 0; i < decoded->n_changes; i++) {
		const Tm__Change *c = decoded->changes[i];

		for (size_t k = 0; k < c->n_records; k++) {
			int rc = apply_committed(&p->accounts, c->records[k], whole->seq);

			if (rc != OK)
				partition_stop(p, "record", rc);
			else
				sign_out_applied(p, c->records[k], !replay);
			if (c->records[k]->what_case == TM__RECORD__WHAT_OUTBOX_CHANGED ||
			    c->records[k]->what_case == TM__RECORD__WHAT_DIRECTORY_CHANGED)
				partition_unpark(
					p); /* ops wait for moves and reservations to end */
			if (c->records[k]->what_case == TM__RECORD__WHAT_DIRECTORY_CHANGED)
				on_directory_changed(p, c->records[k]->directory_changed);
		}
		standby_feed_note(p, c, whole->seq);
		if (!(replay && mistake_active("dedup-forgotten")))
			remember_result(p, c);
	}
	whole->flag_scope = flag_scope_of(decoded);
	int rc = whole->flag_scope != 0 ? OK : young_add(p->owner->node->db->young, whole, decoded);
	if (rc != OK)
		partition_stop(p, "young", rc);
}

static void decode_and_apply(struct partition *p, struct log_entry *e, bool replay)
{
	struct log_entry *whole = entry_group_add(&p->group, e) == e ? e : p->group.whole;
	Tm__LogEntry *decoded;

	if (whole == NULL)
		return;
	struct arena *a = &p->owner->applied;
	int rc = log_entry_decode(whole, a, &decoded);
	if (rc == OK)
		apply_changes(p, whole, decoded, replay);
	else
		partition_stop(p, "log entry", rc);
	arena_reset(a);
}

/* `b`: its batch, if it was evaluated here. */
static void apply_entry(struct partition *p, struct log_entry *e, const struct batch *b)
{
	if (b != NULL && b->piece == NULL) {
		entry_group_reset(&p->group);
		apply_changes(p, e, &b->entry, false);
	} else {
		decode_and_apply(p, e, b == NULL);
	}
	flusher_add(p->owner->node->db->flusher, &p->flush, &e, 1);
}

/* R12: what got committed in a configuration that shrank below min_insync meanwhile is on too few
 * disks to be answered. It is asked for again. */
bool partition_has_copies(const struct partition *p)
{
	return replica_has_enough(&p->replica);
}

/* The log writer may still have it: also if it is committed, as a later write of the replica's own
 * may have told that it is durable. */
static void let_go(struct partition *p, struct batch *b)
{
	b->orphan = true;
	if (!b->logging)
		batch_give_back(&p->owner->pool, b);
}

static void publish_batch(struct partition *p, struct batch *b)
{
	batch_prefetch(b);
	p->flight_first = b->next;
	if (b->evaluated) {
		partition_report_changes(p, b);
		publish_work(b);
		p->evaluated_in_flight = false;
		owner_answered(p->owner, b, (uint32_t)p->ops_waiting);
	}
	apply_entry(p, b->sealed, b);
	partition_report(p, b->notices);
	if (b->evaluated)
		CRASH_POINT("partition.applied");
	else
		CRASH_POINT("partition.chunk-applied");
	if (partition_has_copies(p))
		answer_batch(b);
	else
		send_batch_elsewhere(p, b);
	CRASH_POINT("partition.answered");
	let_go(p, b);
}

/* It was in the log at start, came from a leader, or was ours until we were deposed. */
static void apply_from_tail(struct partition *p, log_seq seq)
{
	struct log_entry *e = tail_at(&p->tail, seq);

	assert(e != NULL); /* W3 */
	log_entry_prefetch(tail_at(&p->tail, p->apply_next));
	apply_entry(p, e, NULL);
	if (seq.v <= p->replay_to)
		CRASH_POINT("recovery.replayed");
}

void partition_apply(struct partition *p, log_seq to)
{
	p->is_applying_late = false;
	while (p->apply_next.v <= to.v) {
		struct batch *b = p->flight_first;
		log_seq seq = p->apply_next;

		p->apply_next.v++;
		if (b != NULL && b->sealed->seq.v == seq.v)
			publish_batch(p, b);
		else
			apply_from_tail(p, seq);
	}
	partition_step(p, &(struct replica_input){ .kind = INPUT_APPLIED, .seq = to });
	if (p->own.present != NULL)
		own_change_settle(p);
}

void partition_on_logged(struct partition *p, struct batch *b, int rc)
{
	uint64_t ticket = b->ticket;
	log_seq end = b->sealed->seq;

	CRASH_POINT("partition.logged");
	b->logging = false;
	if (p->abandoned)
		return;
	if (rc != OK)
		lose_batch(p, b, "Disk error");
	if (b->orphan)
		batch_give_back(&p->owner->pool, b);
	if (rc != OK) {
		p->stopped = true; /* what waits was never handed over: refused, for certain */
		owner_ready(p->owner, p);
		node_disk_failed(p->owner->node, rc);
		return;
	}
	partition_step(
		p, &(struct replica_input){ .kind = INPUT_WRITTEN, .ticket = ticket, .end = end });
}

/* ---- given up ---- */

static void drop_work(struct batch *b)
{
	while (b->touched != NULL) {
		struct mailbox *m = b->touched;

		b->touched = m->next_touched;
		mailbox_drop_work(m);
	}
	while (b->touched_accounts != NULL) {
		struct account *a = b->touched_accounts;

		b->touched_accounts = a->next_touched;
		a->has_work = false;
		a->touched = false;
		a->names_in_flight = false;
	}
}

/* R8: its entry stays in the tail, and may be committed by whoever leads now. */
static void orphan(struct partition *p, struct batch *b)
{
	if (b->evaluated && b->entry.n_changes > 0)
		p->owner->company.gather.flying -= b->op_count;
	drop_work(b);
	send_batch_elsewhere(p, b);
	let_go(p, b);
}

void partition_give_up_flight(struct partition *p)
{
	while (p->flight_first != NULL) {
		struct batch *b = p->flight_first;

		p->flight_first = b->next;
		orphan(p, b);
	}
	p->evaluated_in_flight = false;
	standby_feed_end_epoch(p);
	while (p->unproven != NULL) {
		struct batch *b = p->unproven;

		p->unproven = b->next;
		orphan(p, b);
	}
}

void partition_abandon(struct partition *p)
{
	partition_apply_late(p);
	p->stopped = true;
	p->abandoned = true;
	/* They stay in flight: the log writer has them, and what they point to is gone. */
	for (struct batch *b = p->flight_first; b != NULL; b = b->next)
		lose_batch(p, b, "The server is shutting down");
	for (struct batch *b = p->unproven; b != NULL; b = b->next)
		send_batch_elsewhere(p, b);
	partition_unpark(p);
}
