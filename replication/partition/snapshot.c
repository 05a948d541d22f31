/* snapshot.c: the doors: which transfer is whose. What a transfer is stands in snapshot_sender.c,
 * snapshot_receiver.c and snapshot_installer.c; a partition has at most one of each. */
#include "replication/partition/snapshot.h"

#include "replication/partition/owner.h"
#include "replication/partition/peers.h"
#include "replication/partition/shared.h"
#include "replication/snapshot/snapshot_installer.h"
#include "replication/snapshot/snapshot_receiver.h"
#include "replication/snapshot/snapshot_sender.h"
#include "replication/snapshot/snapshot_wire.h"
#include "replication/transport/transport.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/scrub/scrubber.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

enum { LOST_RETRY_MILLISECONDS = 60 * 1000 };

struct snapshot {
	struct partition *partition;
	struct snapshot_ways ways;
	struct snapshot_sender *sender;
	struct snapshot_receiver *receiver;
	struct snapshot_installer *installer;
	bool replaces_rows;       /* it has called scrubber_enter_rows() */
	uint64_t next_attempt_ms; /* after a transfer has ended at a lost chunk */
};

static void send(void *data, struct transport_message *m)
{
	struct transport *t = peers_transport(((const struct node *)data)->peers);
	enum peer_lane lane = m->kind == PEER_SNAPSHOT_PIECE ? LANE_BULK : LANE_CONTROL;

	if (!inbox_offer_one(transport_inbox(t, lane, m), &m->message))
		transport_message_free(m);
}

static struct snapshot *snapshot_of(struct partition *p)
{
	struct node *n = p->owner->node;

	if (p->snapshot != NULL)
		return p->snapshot;
	p->snapshot = mem_zalloc(1, sizeof(*p->snapshot));
	p->snapshot->partition = p;
	p->snapshot->ways = (struct snapshot_ways){
		.db = n->db,
		.pool = n->readers,
		.home = loop_inbox(p->owner->loop),
		.partition = p->id,
		.bounds = &n->snapshot_bounds,
		.send = send,
		.data = n,
	};
	return p->snapshot;
}

/* Rows received or installed during a rebuild of state/ would be missing in the new one. */
static bool may_replace_rows(struct snapshot *s)
{
	if (!s->replaces_rows)
		s->replaces_rows = scrubber_enter_rows(s->partition->owner->node->scrubber);
	return s->replaces_rows;
}

/* ---- the leader's side ---- */

static uint64_t draw_stream(void)
{
	return (uint64_t)g_random_int() << 32 | g_random_int();
}

/* Every attempt would send all rows up to the lost chunk again. */
static bool must_wait_for_chunk(struct snapshot *s, uint64_t now_ms)
{
	if (s->sender != NULL && snapshot_sender_result(s->sender) == ERR_MISSING &&
	    snapshot_sender_free(&s->sender)) {
		log_warn("cannot send a snapshot with a lost message before the upgrade is "
			 "finalized",
			 LOG_PARTITION(s->partition->id),
			 LOG_STR("hint", "finalize, or run `tidemark scrub` to find the message"));
		s->next_attempt_ms = now_ms + LOST_RETRY_MILLISECONDS;
	}
	return now_ms < s->next_attempt_ms;
}

int snapshot_send(struct partition *p, node_id to, uint64_t transfer)
{
	struct snapshot *s = snapshot_of(p);
	uint64_t now_ms = owner_now_ms(p->owner);
	const struct snapshot_format format = {
		.has_index = node_knows(p->owner->node, FEATURE_INDEX_COPY),
		.has_lost_chunks = node_knows(p->owner->node, FEATURE_LOST_BODIES),
	};

	if (s->sender != NULL && !snapshot_sender_has_ended(s->sender) &&
	    snapshot_sender_id(s->sender).transfer == transfer &&
	    snapshot_sender_to(s->sender).v == to.v)
		return OK; /* it goes on by itself */
	if ((!format.has_lost_chunks && must_wait_for_chunk(s, now_ms)) ||
	    !snapshot_sender_free(&s->sender))
		return ERR_BUSY;
	s->sender = snapshot_sender_new(
		&s->ways, to, (struct snapshot_id){ transfer, draw_stream() },
		(log_seq){ atomic_load(&p->flush.flushed_seq) }, format, now_ms);
	log_info("sending snapshot", LOG_PARTITION(p->id), LOG_U64("to", to.v));
	return OK;
}

void snapshot_send_end(struct partition *p)
{
	if (p->snapshot != NULL)
		snapshot_sender_free(&p->snapshot->sender); /* false: as soon as its step is back */
}

log_seq snapshot_hold(const struct partition *p)
{
	if (p->snapshot == NULL || p->snapshot->sender == NULL)
		return (log_seq){ UINT64_MAX };
	return snapshot_sender_hold(p->snapshot->sender);
}

/* ---- the learner's side ---- */

static void on_event(void *data, enum snapshot_event event)
{
	struct snapshot *s = data;
	struct partition *p = s->partition;
	uint64_t transfer = snapshot_receiver_id(s->receiver).transfer;
	int rc = snapshot_receiver_result(s->receiver);
	struct log_pos pos;

	switch (event) {
	case SNAPSHOT_ASIDE:
		snapshot_receiver_rows(s->receiver, &pos);
		log_info("snapshot received", LOG_PARTITION(p->id), LOG_U64("seq", pos.seq.v));
		rc = snapshot_receiver_index_result(s->receiver);
		if (rc != OK)
			log_warn("cannot use the leader's search index; rebuilding it",
				 LOG_PARTITION(p->id), LOG_ERR(rc));
		partition_on_snapshot(p, transfer, pos);
		return;
	case SNAPSHOT_FAILED:
		log_warn("snapshot transfer incomplete", LOG_PARTITION(p->id), LOG_ERR(rc));
		snapshot_receiver_end(s->receiver);
		partition_on_no_snapshot(p, transfer);
		(void)partition_read_failed(p, "receiving a snapshot", rc);
		return;
	case SNAPSHOT_GONE: snapshot_receiver_free(&s->receiver); return;
	}
}

/* R7: only what the leader sends as the transfer that this incarnation has drawn. What is left of a
 * full disk is for deletions. */
static bool is_wanted(const struct partition *p, const struct transport_message *m,
		      struct snapshot_id id)
{
	const struct node *n = p->owner->node;

	return !db_is_short(n->db) && !scrubber_is_rebuilding(n->scrubber) && !p->stopped &&
	       p->replica.transfer != 0 && id.transfer == p->replica.transfer &&
	       m->node.v == p->replica.config.leader.v;
}

static void take_piece(struct partition *p, const struct transport_message *m)
{
	struct snapshot *s = snapshot_of(p);
	struct snapshot_credit answer = { 0 };
	struct snapshot_piece piece;

	if (!snapshot_piece_get(span_of(m->at, m->bytes), &piece))
		return;
	answer.id = piece.id;
	answer.gone = !is_wanted(p, m, piece.id);
	if (answer.gone) {
		if (s->receiver != NULL &&
		    snapshot_id_eq(snapshot_receiver_id(s->receiver), piece.id))
			snapshot_receiver_end(s->receiver);
		snapshot_credit_send(&s->ways, m->node, &answer);
		return;
	}
	if (s->installer != NULL)
		return;
	uint64_t now_ms = owner_now_ms(p->owner);
	if (s->receiver != NULL) {
		if (snapshot_id_eq(snapshot_receiver_id(s->receiver), piece.id))
			snapshot_receiver_take(s->receiver, &piece, now_ms);
		else if (piece.offset == 0)
			snapshot_receiver_end(s->receiver); /* the leader began anew */
		return;
	}
	if (piece.offset == 0 && may_replace_rows(s))
		s->receiver = snapshot_receiver_new(&(struct snapshot_receiver_options){
			.ways = s->ways,
			.from = m->node,
			.id = piece.id,
			.now_ms = now_ms,
			.event = on_event,
			.data = s,
		});
	if (s->receiver != NULL)
		snapshot_receiver_take(s->receiver, &piece, now_ms);
	else
		snapshot_credit_send(&s->ways, m->node, &answer); /* later, from the beginning */
}

static void take_credit(struct partition *p, const struct transport_message *m)
{
	struct snapshot *s = p->snapshot;
	struct snapshot_credit c;

	if (s == NULL || s->sender == NULL || m->node.v != snapshot_sender_to(s->sender).v)
		return;
	if (snapshot_credit_get(span_of(m->at, m->bytes), &c))
		snapshot_sender_take(s->sender, &c, owner_now_ms(p->owner));
}

void snapshot_take(struct partition *p, const struct transport_message *m)
{
	static_assert((int)PEER_SNAPSHOT_PIECE >= (int)PEER_SNAPSHOT &&
			      (int)PEER_SNAPSHOT_CREDIT <= (int)PEER_SNAPSHOT_LAST,
		      "peers_dispatch.c brings them here");

	if (p->abandoned)
		return;
	if (m->kind == PEER_SNAPSHOT_PIECE)
		take_piece(p, m);
	else if (m->kind == PEER_SNAPSHOT_CREDIT)
		take_credit(p, m);
}

/* ---- installing ---- */

static struct partition_values values_of(const struct snapshot_installer *i)
{
	const Tm__PartitionRow *row = snapshot_installer_row(i);

	return (struct partition_values){ row->last_uidvalidity, row->next_mailbox,
					  row->next_account, row->renumber_below, row->loss };
}

static void on_installed(void *data, int rc)
{
	struct snapshot *s = data;
	struct partition *p = s->partition;
	struct log_pos pos;
	struct pgen rows = snapshot_installer_rows(s->installer, &pos);
	struct partition_values values = values_of(s->installer);

	snapshot_installer_free(&s->installer);
	partition_on_installed(p, pos, rows, &values, rc);
}

static void begin(struct partition *p, struct pgen to, struct log_pos pos,
		  struct index_import *index)
{
	struct snapshot *s = snapshot_of(p);

	s->installer = snapshot_installer_new(&(struct snapshot_installer_options){
		.ways = s->ways,
		.flush = &p->flush,
		.to = to,
		.pos = pos,
		.index = index,
		.keep_mark = pos.seq.v != 0 && p->replica.damaged,
		.has_log = p->replica.log.last.v > 0,
		.done = on_installed,
		.data = s,
	});
	snapshot_installer_tick(s->installer, p->loads == NULL);
}

int snapshot_install(struct partition *p, uint64_t transfer)
{
	struct snapshot *s = snapshot_of(p);
	struct log_pos pos;

	if (s->receiver == NULL || !snapshot_receiver_is_aside(s->receiver) ||
	    snapshot_receiver_id(s->receiver).transfer != transfer || s->installer != NULL)
		return ERR_NOT_FOUND;
	struct pgen to = snapshot_receiver_rows(s->receiver, &pos);
	struct index_import *index = snapshot_receiver_take_index(s->receiver);

	snapshot_receiver_free(&s->receiver);
	begin(p, to, pos, index);
	return OK;
}

int snapshot_drop(struct partition *p)
{
	struct snapshot *s = snapshot_of(p);

	if (s->receiver != NULL)
		snapshot_receiver_end(s->receiver);
	if (s->installer != NULL || s->receiver != NULL || !snapshot_sender_free(&s->sender) ||
	    !may_replace_rows(s))
		return ERR_BUSY;
	begin(p, (struct pgen){ p->id, 0 }, (struct log_pos){ 0 }, NULL);
	return OK;
}

/* ---- both ---- */

/* The learner is a member now, or none any more, or we do not lead. */
static bool is_over(const struct partition *p, const struct snapshot_sender *s)
{
	return !replica_leads(&p->replica) ||
	       p->replica.config.learner.v != snapshot_sender_to(s).v;
}

void snapshot_tick(struct partition *p, uint64_t now_ms)
{
	struct snapshot *s = p->snapshot;

	if (s == NULL)
		return;
	if (s->sender != NULL && is_over(p, s->sender))
		snapshot_send_end(p);
	if (s->sender != NULL)
		snapshot_sender_tick(s->sender, now_ms);
	if (s->receiver != NULL &&
	    (snapshot_receiver_id(s->receiver).transfer != p->replica.transfer || p->stopped))
		snapshot_receiver_end(s->receiver); /* R7 */
	if (s->receiver != NULL)
		snapshot_receiver_tick(s->receiver, now_ms);
	if (s->installer != NULL)
		snapshot_installer_tick(s->installer, p->loads == NULL);
	if (s->replaces_rows && s->receiver == NULL && s->installer == NULL) {
		scrubber_leave_rows(p->owner->node->scrubber);
		s->replaces_rows = false;
	}
	if (s->sender != NULL && snapshot_sender_result(s->sender) < 0)
		(void)partition_read_failed(p, "sending snapshot",
					    snapshot_sender_result(s->sender));
}

bool snapshot_is_idle(const struct partition *p)
{
	const struct snapshot *s = p->snapshot;

	return s == NULL || (s->sender == NULL && s->receiver == NULL && s->installer == NULL);
}

int snapshot_progress(const struct partition *p)
{
	const struct snapshot *s = p->snapshot;

	if (s == NULL)
		return -1;
	if (s->installer != NULL)
		return 100;
	if (s->receiver != NULL)
		return snapshot_receiver_percent(s->receiver);
	if (s->sender != NULL && !snapshot_sender_has_ended(s->sender))
		return snapshot_sender_percent(s->sender);
	return -1;
}

/* ---- life ---- */

void snapshot_stop(struct partition *p)
{
	struct snapshot *s = p->snapshot;

	if (s == NULL)
		return;
	if (s->sender != NULL)
		snapshot_sender_stop(s->sender);
	if (s->receiver != NULL)
		snapshot_receiver_stop(s->receiver);
	if (s->installer != NULL)
		snapshot_installer_stop(s->installer);
}

void snapshot_free(struct snapshot **ss)
{
	struct snapshot *s = *ss;

	if (s == NULL)
		return;
	snapshot_sender_free(&s->sender);
	snapshot_receiver_free(&s->receiver);
	snapshot_installer_free(&s->installer);
	free(s);
	*ss = NULL;
}
