/* partition_evaluate.c: what waits is evaluated into batches.
 *
 * Here is decided whether an op is evaluated now at all: once only (dedup), never two of one client
 * in a batch, not while a batch is in flight (W1), not while pending is full (S13). What an op does
 * stands in evaluate*.c. Beside the ops stands what the leader changes by itself: the janitor, and
 * a mailbox that lost something taken for another one (renumber.h). */
#include "replication/partition/janitor.h"
#include "replication/partition/load.h"
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/renumber.h"
#include "replication/partition/renumber_wanted.h"
#include "replication/partition/shared.h"
#include "replication/partition/standby_feed.h"
#include "replication/transport/peer_protocol.h"
#include "storage/base/clock.h"
#include "storage/base/encode.h"
#include "storage/base/metrics.h"
#include "storage/base/prefetch.h"
#include "storage/change/batch.h"
#include "storage/change/evaluate.h"
#include "storage/change/op_table.h"
#include "storage/state/store.h"

enum taken { TAKEN, LEFT, PARKED };

static void load_for(struct partition *p, struct evaluation *e, enum evaluated why)
{
	if (why == NEEDS_ACCOUNT)
		load_account(p, partition_account(p, e->needs_account));
	else if (why == NEEDS_THREADS)
		load_threads(p);
	else if (why == NEEDS_OWN)
		load_own(p, e->needs_mailbox, own_find(e->needs_mailbox->own, e->needs_reader));
	else if (why == NEEDS_MAILBOX)
		load_mailbox(p, e->needs_mailbox);
}

static bool in_batch(const struct batch *b, const Tm__Op *op)
{
	for (unsigned i = 0; i < b->op_count; i++) {
		const Tm__Op *other = b->ops[i].job->op;

		if (other->client.len == op->client.len && op->client.len > 0 &&
		    memcmp(other->client.data, op->client.data, op->client.len) == 0)
			return true;
	}
	return false;
}

/* Exactly once (O5). True: the op has been dealt with. */
static bool deduplicated(struct partition *p, struct batch *b, struct op_job *j, bool *park)
{
	switch (op_answer_known(p, &b->arena, j)) {
	case DEDUP_NEWER: return false;
	case DEDUP_SAME:
	case DEDUP_WITHDRAWN:
	case DEDUP_OLDER: return true;
	case DEDUP_UNKNOWN: break;
	}
	*park = op_may_have_row(p, j->op) &&
		store_may_have_dedup(p->owner->node->db->store, p->id, op_client(j->op));
	if (*park)
		load_dedup(p, op_client(j->op));
	return false;
}

static Tm__Change *new_change(struct batch *b, const Tm__Op *op)
{
	Tm__Change *c = arena_alloc(&b->arena, sizeof(*c));

	tm__change__init(c);
	c->client = op->client;
	c->number = op->number;
	c->lasting = op_is_lasting(op);
	return c;
}

/* Who it is, unless that was said with an earlier change. */
static Tm__Visitor *who_is_new(const struct partition *p, const Tm__Op *op)
{
	if (op->who == NULL || op->client.len == 0 ||
	    (!op->who->once && dedup_was_named(p->dedup, op_client(op))))
		return NULL;
	return op->who;
}

static void take_change(const struct partition *p, struct batch *b, const struct evaluation *e)
{
	Tm__Change *c = new_change(b, e->op);

	c->n_records = e->record_count;
	c->records = e->records;
	c->remembered = e->remembers && e->op->what_case != TM__OP__WHAT_PUT_CHUNK;
	if (c->remembered)
		c->who = who_is_new(p, e->op);
	if (e->op->client.len > 0) {
		struct span result = encode_arena(&b->arena, &e->result->base);

		c->result = (ProtobufCBinaryData){ result.bytes, (uint8_t *)(uintptr_t)result.at };
	}
	batch_add_change(b, c);
}

/* The change names no client, so that the op does not count as executed. It ends the batch,
 * because evaluations take a batch without ops for empty. */
static void take_preparation(struct batch *b, const struct evaluation *e)
{
	Tm__Change *c = arena_alloc(&b->arena, sizeof(*c));

	tm__change__init(c);
	c->n_records = e->record_count;
	c->records = e->records;
	c->remembered = e->remembers;
	batch_add_change(b, c);
	b->is_closed = true;
}

/* Withdraw: the op with this number did not happen, and from now on will not (O4). */
static void evaluate_withdraw(struct batch *b, const Tm__Op *op, Tm__OpResult *result)
{
	Tm__Change *c = new_change(b, op);

	tm__op_result__init(result);
	result->outcome = TM__OUTCOME__WITHDRAWN;
	c->withdrawn = true;
	batch_add_change(b, c);
}

/* Returns false if the op must be refused, because earlier releases could not be locked out. */
static bool lock_out_older(const struct partition *p, const Tm__Op *op)
{
	struct op_format format = op_format_of(op);

	if (format.feature == 0 ||
	    (format.is_optional && !node_knows(p->owner->node, format.feature)))
		return true;
	return partition_may_store(p, format.feature) || format.is_optional;
}

static enum taken evaluate_into(struct partition *p, struct batch *b, struct op_job *j)
{
	struct evaluation e = {
		.accounts = &p->accounts,
		.batch = b,
		.arena = &b->arena,
		.now = clock_real_seconds(),
		.now_ms = owner_now_ms(p->owner),
		.groups = owner_flag_groups(p->owner),
		.protocol = atomic_load(&p->owner->node->protocol),
		.presets = node_quotas(p->owner->node),
		.upload_quota_bytes = atomic_load(&p->owner->node->upload_quota_bytes),
		.own_seen = atomic_load(&p->owner->node->own_seen),
		.rules = atomic_load(&p->owner->node->sharing),
		.new_folders = p->owner->node->options.new_folders,
		.sends_push = p->owner->node->options.reports_changes,
		.remembers = node_remembers(p->owner->node),
		.subjects = atomic_load(&p->owner->node->history_subjects),
		.reader = node_reader(p->owner->node, j->op->asker),
		.op = j->op,
		.result = &b->ops[b->op_count].result,
	};

	if (j->op->what_case == TM__OP__WHAT_WITHDRAW) {
		evaluate_withdraw(b, j->op, e.result);
	} else if (!lock_out_older(p, j->op)) {
		tm__op_result__init(e.result);
		e.result->outcome = TM__OUTCOME__UNAVAILABLE;
	} else {
		enum evaluated how = evaluate_op(&e);

		if (how == AFTER_RECORDS)
			take_preparation(b, &e);
		if (how == NEXT_BATCH || how == AFTER_RECORDS)
			return LEFT;
		if (how != EVALUATED) {
			load_for(p, &e, how);
			return PARKED;
		}
		if (e.result->outcome == TM__OUTCOME__OVER_QUOTA)
			counter_add(p->owner->node->over_quota, 1);
		if (e.record_count > 0)
			take_change(p, b, &e);
	}
	b->ops[b->op_count++].job = j;
	return TAKEN;
}

static enum taken take_op(struct partition *p, struct batch *b, struct op_job *j)
{
	bool park = false;

	if (j->op->client.len > 0) {
		if (in_batch(b, j->op))
			return LEFT;
		if (deduplicated(p, b, j, &park)) {
			p->ops_waiting--;
			return TAKEN;
		}
	}
	enum taken how = park ? PARKED : evaluate_into(p, b, j);
	if (how == TAKEN)
		p->ops_waiting--;
	return how;
}

/* Accepts NULL. The op's arguments mostly follow it in memory. */
static void prefetch_op(const struct op_job *j)
{
	enum { OP_BYTES = 512 };

	if (j == NULL)
		return;
	prefetch(j->op, OP_BYTES);
	prefetch(j->next, sizeof(*j));
}

/* Make one batch of what waits in a queue; what cannot be in it stays, in order. */
static struct batch *make_batch(struct partition *p, struct op_job **first, struct op_job **last)
{
	struct batch *b = batch_take(&p->owner->pool, p, p->id);
	struct op_job *left = NULL, *left_last = NULL;
	struct op_job *parked = NULL, *parked_last = NULL;

	prefetch_op(*first);
	while (*first != NULL && !batch_is_full(b)) {
		struct op_job *j = op_pop(first);

		prefetch_op(*first);
		switch (take_op(p, b, j)) {
		case TAKEN: break;
		case LEFT: op_push(&left, &left_last, j); break;
		case PARKED: op_push(&parked, &parked_last, j); break;
		}
	}
	if (left != NULL) {
		left_last->next = *first;
		if (*first == NULL)
			*last = left_last;
		*first = left;
	}
	if (parked != NULL) {
		parked_last->next = p->parked_ops;
		p->parked_ops = parked;
	}
	return b;
}

/* What the leader changes by itself: a batch without ops. */
static void evaluate_own(struct partition *p)
{
	if (p->evaluated_in_flight || !janitor_waits(p->janitor))
		return;
	struct batch *b = batch_take(&p->owner->pool, p, p->id);
	Tm__Change *c = janitor_evaluate(p->janitor, &b->arena);

	if (c != NULL)
		batch_add_change(b, c);
	partition_submit(p, b, true);
	if (c != NULL)
		janitor_proposed(p->janitor, p->replica.log.last);
}

/* Nothing else is in flight before it is done. */
static void evaluate_renumber(struct partition *p)
{
	if (p->evaluated_in_flight)
		return;
	if (renumber_is_done(p->renumber)) {
		renumber_free(&p->renumber);
		p->accept_loss = false;
		renumber_wanted_done(p->owner->node->renumber_wanted, p->id);
		partition_settle(p, true);
		owner_ready(p->owner, p);
		return;
	}
	struct batch *b = batch_take(&p->owner->pool, p, p->id);
	Tm__Change *c = renumber_evaluate(p->renumber, &b->arena, batch_room(b));

	if (c != NULL)
		batch_add_change(b, c);
	partition_submit(p, b, true);
}

/* Alone, a batch costs too little to wait for company (gather.h). */
static bool waits_for_company(struct partition *p)
{
	return p->replica.config.follower_count > 0 && !p->evaluated_in_flight &&
	       owner_holds(p->owner, p);
}

/* A rebuild wants all replicas at the same entry. The partition's tick ends the wait. */
static bool is_paused(struct partition *p)
{
	return atomic_load_explicit(&p->paused_until_ms, memory_order_relaxed) != 0 &&
	       owner_now_ms(p->owner) < atomic_load(&p->paused_until_ms);
}

/* SB5: a leadership without changes needs no epoch. */
static bool has_changes_waiting(const struct partition *p)
{
	return p->ops_first != NULL || p->chunks_first != NULL ||
	       (standby_feed_phase(p) == TM__SITE_PHASE__SITE_ACTIVE &&
		(p->own.present != NULL || janitor_waits(p->janitor)));
}

void partition_evaluate(struct partition *p)
{
	if (partition_refuse_waiting(p) ||
	    !(replica_may_propose(&p->replica) || replica_may_delete(&p->replica)))
		return;
	if (p->renumber != NULL) {
		if (standby_feed_enter_epoch(p))
			evaluate_renumber(p);
		return;
	}
	if (flusher_pending_bytes(p->owner->node->db->flusher) > PENDING_MAX_BYTES)
		return; /* S13; partition_on_flushed() and the tick look again */
	if (is_paused(p) || standby_feed_pauses(p))
		return;
	if (!has_changes_waiting(p) || !standby_feed_enter_epoch(p))
		return;
	if (p->chunks_first != NULL)
		partition_submit(p, make_batch(p, &p->chunks_first, &p->chunks_last), false);
	if (standby_feed_phase(p) == TM__SITE_PHASE__SITE_ACTIVE) { /* SB7 */
		if (p->own.present != NULL)
			own_change_propose(p);
		evaluate_own(p);
	}
	bool waits = p->ops_first != NULL && waits_for_company(p);
	while (!waits && p->ops_first != NULL && !p->evaluated_in_flight) {
		struct op_job *before = p->ops_first;

		p->accounts.work = p->accounts.values;
		partition_submit(p, make_batch(p, &p->ops_first, &p->ops_last), true);
		if (p->ops_first == before && !p->evaluated_in_flight)
			break; /* it waits for what is in flight */
	}
	if (p->chunks_first != NULL)
		owner_ready(p->owner, p);
}
