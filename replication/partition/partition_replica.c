/* partition_replica.c: drives the replica (replica.h): what happens goes in, and what it wants is
 * carried out: writes to the log, questions and swaps to the coordinator, messages to its peers
 * (partition_send.c), committed entries to memory (partition_commit.c), and what leading means
 * (partition_lead.c). */
#include "replication/partition/load.h"
#include "replication/partition/owner.h"
#include "replication/partition/partition_health.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/peers.h"
#include "replication/partition/repair_link.h"
#include "replication/partition/shared.h"
#include "replication/partition/sign_out.h"
#include "replication/partition/snapshot.h"
#include "replication/replica/config_row.h"
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/domain_filter.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/prefetch.h"
#include "storage/change/directory.h"
#include "storage/change/outbox.h"
#include "storage/change/upload_table.h"
#include "storage/log/marks.h"
#include "storage/objects/object_stores.h"

#include <string.h>

/* ---- writes ---- */

/* A write of the replica's that is no batch of ours; several may be under way. */
struct replica_log_write {
	struct log_write write; /* first */
	struct partition *partition;
	uint64_t ticket;
	log_seq end;
	struct log_entry *entries[]; /* own references */
};

static void write_free(struct replica_log_write *w)
{
	for (size_t i = 0; i < w->write.count; i++)
		log_entry_unref(&w->entries[i]);
	g_free(w);
}

static void drop_write(struct message *m)
{
	write_free((struct replica_log_write *)((char *)m - offsetof(struct log_write, message)));
}

static void on_written(struct log_write *lw, void *receiver)
{
	struct replica_log_write *w = (struct replica_log_write *)lw;
	struct partition *p = w->partition;
	struct replica_input in = {
		.kind = INPUT_WRITTEN,
		.ticket = w->ticket,
		.adopted = lw->adopt_version,
		.end = w->end,
	};
	int rc = lw->result;

	(void)receiver;
	partition_prefetch(p);
	write_free(w);
	if (rc != OK) {
		node_disk_failed(p->owner->node, rc);
		return;
	}
	CRASH_POINT("recovery.adopted");
	if (!p->abandoned)
		partition_step(p, &in);
}

void partition_push(struct partition *p, struct log_entry *e)
{
	size_t keep = LOG_KEEP_BYTES / p->owner->node->partition_count;

	tail_push(&p->tail, e);
	log_keep_add(&p->keep, e->seq, e->bytes,
		     keep > LOG_KEEP_MIN_BYTES ? keep : LOG_KEEP_MIN_BYTES, owner_now_ms(p->owner));
}

/* The tail first: what is applied next is taken from it. */
static void change_tail(struct partition *p, const struct replica_write *w)
{
	if (w->cut) {
		tail_cut(&p->tail, w->cut_to.seq);
		log_keep_cut(&p->keep, w->cut_to.seq);
	}
	for (size_t i = 0; i < w->count; i++)
		partition_push(p, w->entries[i]);
}

/* At start also the place where the log begins anew (S8). */
static void write_down(struct partition *p, const struct replica_write *w)
{
	struct log *l = p->owner->node->db->log;
	struct replica_log_write *lw =
		g_malloc0(sizeof(*lw) + w->count * sizeof(struct log_entry *));

	change_tail(p, w);
	lw->partition = p;
	lw->ticket = w->ticket;
	lw->end = w->end;
	for (size_t i = 0; i < w->count; i++)
		lw->entries[i] = log_entry_ref(w->entries[i]);
	lw->write = (struct log_write){
		.partition = p->id,
		.home = loop_inbox(p->owner->loop),
		.done = on_written,
		.adopt_version = w->adopt,
		.keep_mark = w->keep_mark || p->accept_loss,
		.begin = p->begin,
		.base = p->begin_at,
		.cut = w->cut,
		.cut_to = w->cut_to,
		.entries = lw->entries,
		.count = w->count,
	};
	if (w->adopt != 0 && p->replica.config.version == w->adopt)
		config_row_put(&lw->write.adopt_config, &p->replica.config);
	p->begin = false;
	log_write_prepare(l, &lw->write);
	lw->write.message.drop = drop_write; /* it is ours again, when nobody runs the loop */
	log_send(l, p->owner->loop, &lw->write);
}

/* ---- what it wants ---- */

static void say_damaged(struct partition *p)
{
	if (partition_origin(p) == ORIGIN_OUTDATED) /* last_run_judge() has logged the reason */
		log_warn("replica is outdated, and must rejoin", LOG_PARTITION(p->id));
	else
		log_error("partition is damaged on this node: its log is missing acknowledged "
			  "entries",
			  LOG_PARTITION(p->id));
	if (p->owner->node->peers != NULL || p->replica.accept_loss)
		return; /* R11: the others have it, or nobody will */
	p->stopped = true;
	partition_settle(p, false);
}

/* The mark stays, so that this begins anew after a crash, until all has a new UIDVALIDITY. */
static void accept_loss(struct partition *p)
{
	log_warn("serving the partition without the entries that its log is missing",
		 LOG_PARTITION(p->id));
	p->accept_loss = true;
}

static void alarm_raised(struct partition *p)
{
	log_error("replica stopped: the leader's log conflicts with committed entries",
		  LOG_PARTITION(p->id), LOG_U64("version", p->replica.adopted),
		  LOG_U64("committed", p->replica.committed.v));
	partition_stop(p, "conflict with committed entries", ERR_CORRUPT);
}

static void write_out(struct partition *p, const struct replica_out *out)
{
	if (out->write.proposed)
		partition_propose(p, out);
	else if (out->write.ticket != 0)
		write_down(p, &out->write);
}

static void install(struct partition *p, uint64_t transfer)
{
	if (snapshot_install(p, transfer) != OK)
		partition_step(p, &(struct replica_input){ .kind = INPUT_NOT_INSTALLED });
}

static void drop(struct partition *p)
{
	if (snapshot_drop(p) != OK) /* busy: it is asked for again */
		partition_step(p, &(struct replica_input){ .kind = INPUT_NOT_INSTALLED });
}

/* Returns true for the inputs of normal replication. None of them adopts a configuration or starts
 * a takeover. */
static bool is_routine(const struct replica_input *in)
{
	return (in->kind == INPUT_MESSAGE && in->message->config.leader.v == 0) || /* R19 */
	       (in->kind == INPUT_WRITTEN && in->adopted == 0) || in->kind == INPUT_PROPOSE;
}

/* R3: no client reads from a follower, and entries cost less if they are applied in a row. A large
 * entry ends the wait when it arrives. */
static bool may_apply_late(const struct partition *p, const struct replica_input *in, log_seq to)
{
	enum { LATE_ENTRIES_MAX = 64, LATE_ENTRY_MAX_BYTES = 512 };

	if (!is_routine(in) || p->replica.state != REPLICA_FOLLOWING ||
	    p->replica.config.learner.v == p->replica.self.v ||
	    to.v >= p->apply_next.v + LATE_ENTRIES_MAX)
		return false;
	if (in->kind != INPUT_MESSAGE)
		return p->is_applying_late;
	return in->message->count == 1 && in->message->entries[0]->bytes <= LATE_ENTRY_MAX_BYTES;
}

void partition_apply_late(struct partition *p)
{
	if (p->is_applying_late)
		partition_apply(p, p->replica.applying);
}

/* After a routine input, only waiting requests can have become ready. Hints and the leader's own
 * changes get their turn because INPUT_APPLIED is not routine. */
static bool needs_turn(const struct partition *p, const struct replica_input *in)
{
	return !is_routine(in) || p->ops_first != NULL || p->chunks_first != NULL ||
	       p->reads_first != NULL || p->unproven != NULL || p->renumber != NULL;
}

/* In the order of its fields. */
static void carry_out(struct partition *p, const struct replica_input *in,
		      const struct replica_out *out)
{
	struct coordinator *c = p->owner->node->coordinator;

	if (out->damaged)
		say_damaged(p);
	if (out->lost)
		accept_loss(p);
	if (out->alarm)
		alarm_raised(p);
	if (out->deposed)
		partition_deposed(p);
	partition_publish(p);
	if (out->excepted)
		partition_step_with_facts(p, INPUT_EXCEPTED);
	write_out(p, out);
	for (unsigned i = 0; i < out->send_count; i++)
		partition_send(p, &out->sends[i]);
	if (out->read_config)
		c->read(c, p->id);
	if (out->swap) {
		p->restart.open_swaps++;
		c->swap(c, p->id, &out->wanted);
	}
	if (out->apply && may_apply_late(p, in, out->to))
		p->is_applying_late = true;
	else if (out->apply)
		partition_apply(p, out->to);
	if (out->stream)
		snapshot_send(p, out->stream_to, out->transfer); /* busy: it asks again */
	if (out->install)
		install(p, out->transfer);
	if (out->drop && (!out->set_aside || partition_set_aside(p)))
		drop(p);
	if (out->recovered)
		partition_has_recovered(p);
	if (out->recovered || needs_turn(p, in))
		owner_ready(p->owner, p);
}

void partition_prefetch(const struct partition *p)
{
	prefetch(p, offsetof(struct partition, replica.log.runs[2]));
}

/* The loop's own time may be older than a promise that was made meanwhile, which matters only to
 * inputs that are not routine. */
static uint64_t time_of_step(const struct partition *p, const struct replica_input *in)
{
	if (in->kind == INPUT_APPLIED || is_routine(in))
		return MAX(p->replica.now_ms, owner_now_ms(p->owner));
	return clock_boot_ms();
}

/* R22: after a crash, a replica must still know which of its entries are committed. */
static void note_committed(const struct partition *p, log_seq seq)
{
	const struct node *n = p->owner->node;

	if (n->peers != NULL)
		marks_note_committed(n->db->marks, p->id, seq);
}

void partition_step(struct partition *p, struct replica_input *in)
{
	struct replica_out out;

	if (!is_routine(in))
		partition_apply_late(p);
	in->now_ms = time_of_step(p, in);
	if (in->kind == INPUT_WRITTEN)
		p->restart.written_ticket = in->ticket;
	replica_step(&p->replica, in, &out);
	if (out.apply || in->kind == INPUT_INSTALLED)
		note_committed(p, p->replica.committed);
	carry_out(p, in, &out);
	partition_settle_if_known(p);
}

void partition_start_replica(struct partition *p, const struct replica_start *s)
{
	struct replica_out out;
	struct replica_start start = *s;

	start.origin = partition_origin(p);
	start.rotation = p->id.v / p->owner->node->loop_count;
	if (p->owner->node->peers != NULL)
		start.committed = marks_committed(p->owner->node->db->marks, p->id);
	replica_start(&p->replica, &start, &out);
	note_committed(p, p->replica.known);
	carry_out(p, &(struct replica_input){ .kind = INPUT_TICK }, &out);
}

/* ---- what others say ---- */

void partition_on_answer(struct partition *p, const struct coordinator_answer *a)
{
	if (p->abandoned)
		return;
	if (a->kind != COORDINATOR_READ && p->restart.open_swaps > 0)
		p->restart.open_swaps--;
	partition_update_origin(p);
	partition_step(
		p, &(struct replica_input){
			   .kind = a->kind == COORDINATOR_SWAPPED ? INPUT_SWAPPED : INPUT_CONFIG,
			   .config = a->config,
		   });
	partition_on_news(p, &p->heard);
}

void partition_on_news(struct partition *p, const struct configuration *c)
{
	if (p->abandoned)
		return;
	repair_link_note(p->owner->node->repair, p->id, c);
	if (p->replica.state == REPLICA_STARTING) {
		p->heard = *c; /* R9 wants a read, whose answer may be older */
		return;
	}
	if (c->version > p->replica.adopted)
		partition_step(p, &(struct replica_input){ .kind = INPUT_CONFIG, .config = *c });
}

/* S13: a follower that cannot make rows as fast as entries come stops acknowledging. */
static bool has_room_for(const struct partition *p, const struct replica_message *m)
{
	return m->count == 0 ||
	       flusher_pending_bytes(p->owner->node->db->flusher) <= PENDING_MAX_BYTES;
}

/* A learner that replayed the log would have to download packed bodies in order to index them. */
static bool prefers_snapshot(const struct partition *p, const struct replica_message *m)
{
	const struct node *n = p->owner->node;

	return m->kind == MESSAGE_REFUSE && node_knows(n, FEATURE_INDEX_COPY) &&
	       atomic_load(&p->flush.flushed_seq) > 0 && object_stores_exist(n->db->objects);
}

void partition_take_message(struct partition *p, const struct replica_message *m)
{
	if (p->abandoned)
		return;
	if (p->stopped)
		partition_decline(p, m->from);
	else if (has_room_for(p, m))
		partition_step(p, &(struct replica_input){
					  .kind = INPUT_MESSAGE,
					  .message = m,
					  .is_aside = m->from.v == p->replica.config.learner.v &&
						      partition_has_learner_aside(p),
					  .prefers_snapshot = prefers_snapshot(p, m) });
}

/* ---- snapshots ---- */

void partition_on_snapshot(struct partition *p, uint64_t transfer, struct log_pos pos)
{
	partition_step(p, &(struct replica_input){
				  .kind = INPUT_SNAPSHOT, .transfer = transfer, .pos = pos });
}

void partition_on_no_snapshot(struct partition *p, uint64_t transfer)
{
	partition_step(p,
		       &(struct replica_input){ .kind = INPUT_NO_SNAPSHOT, .transfer = transfer });
}

void partition_forget_rows(struct partition *p)
{
	accounts_forget(&p->accounts);
	dedup_free(&p->dedup);
	p->dedup = dedup_new();
	threads_clear(p->accounts.threads);
	upload_table_free(&p->accounts.uploads);
	p->accounts.uploads = upload_table_new();
	outbox_free(&p->accounts.outbox);
	p->accounts.outbox = outbox_new();
	directory_free(&p->accounts.directory);
	p->accounts.directory = directory_new();
	domain_filter_unref(&p->accounts.domains);
	p->accounts.domains = domain_filter_new();
	entry_group_reset(&p->group);
	p->marked.v = 0;
}

void partition_on_installed(struct partition *p, struct log_pos pos, struct pgen pgen,
			    const struct partition_values *v, int rc)
{
	if (rc != OK) {
		log_error("installing a snapshot failed", LOG_PARTITION(p->id), LOG_ERR(rc));
		partition_step(p, &(struct replica_input){ .kind = INPUT_NOT_INSTALLED });
		partition_stop(p, "installing a snapshot", rc);
		return;
	}
	partition_forget_rows(p);
	sign_out_forget_changes(p);
	p->accounts.values = *v;
	rc = partition_read_outbox(p);
	if (rc == OK)
		rc = partition_read_uploads(p);
	if (rc == OK)
		rc = partition_read_directory(p);
	p->flush.p = pgen;
	p->fresh = true; /* S11 */
	p->keep = (struct log_keep){ 0 };
	p->begin = false; /* The installer has reset the log to `pos` (S9). */
	tail_reset(&p->tail, pos.seq);
	p->apply_next = (log_seq){ pos.seq.v + 1 };
	log_info(pos.seq.v == 0 ? "surplus replica deleted" : "snapshot installed",
		 LOG_PARTITION(p->id), LOG_U64("seq", pos.seq.v));
	partition_step(p, &(struct replica_input){ .kind = INPUT_INSTALLED, .pos = pos });
	if (rc != OK)
		partition_stop(p, "outbox", rc);
}

/* ---- wishes ---- */

static bool wish(struct partition *p, enum replica_input_kind kind, node_id node)
{
	const struct replica *r = &p->replica;

	if (r->swap.open || r->state == REPLICA_HANDING_OVER || p->stopped)
		return false;
	if (kind == INPUT_HAND_OVER && p->renumber != NULL) /* only this node knows of the loss */
		return false;
	partition_step(p, &(struct replica_input){ .kind = kind, .node = node });
	return r->swap.open || r->state == REPLICA_HANDING_OVER || r->target.v != 0;
}

bool partition_take_on(struct partition *p, node_id node)
{
	return wish(p, INPUT_TAKE_ON, node);
}

bool partition_leave_out(struct partition *p, node_id node)
{
	return wish(p, INPUT_LEAVE_OUT, node);
}

bool partition_hand_over(struct partition *p, node_id node)
{
	return wish(p, INPUT_HAND_OVER, node);
}

const struct configuration *partition_config(const struct partition *p)
{
	return &p->replica.config;
}

/* ---- for people ---- */

void partition_status(const struct partition *p, struct partition_status *ret)
{
	const struct replica *r = &p->replica;

	*ret = (struct partition_status){
		.config = r->config.version > 0 ? r->config : p->remembered,
		.adopted = r->adopted,
		.state = r->state,
		.last = r->log.last,
		.last_version = log_versions_last(&r->log).version,
		.committed = r->committed,
		.applied = r->applied,
		.damaged = r->damaged,
		.stopped = p->stopped,
		.yields = r->yields,
		.swap_open = r->swap.open,
		.diverged = r->diverged,
	};
	ret->awaited_count = replica_awaited(r, ret->awaited);
	if (!replica_leads(r))
		return;
	for (unsigned i = 0; i < r->peer_count; i++) {
		const struct replica_peer *peer = &r->peers[i];

		ret->lag[i].node = peer->node;
		ret->lag[i].entries = r->log.last.v - peer->acked.v;
		ret->lag[i].answered = peer->answered;
	}
	ret->lag_count = r->peer_count;
}
