/* partition_waiting.c: the ops that wait for their evaluation: offered, parked while something is
 * loaded, refused while it is certain that they have not happened. */
#include "replication/partition/load.h"
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/read.h"
#include "replication/partition/shared.h"
#include "replication/partition/standby_feed.h"
#include "storage/base/decode.h"
#include "storage/base/limits.h"
#include "storage/base/metrics.h"
#include "storage/base/mistakes.h"
#include "storage/change/op_table.h"

void op_refuse(struct op_job *j, Tm__Outcome outcome, const char *text)
{
	Tm__OpResult r = TM__OP_RESULT__INIT;
	char copy[128];

	g_strlcpy(copy, text, sizeof(copy));
	r.outcome = outcome;
	r.text = copy;
	j->reply(j, &r);
}

void op_send_elsewhere(const struct partition *p, struct op_job *j)
{
	Tm__OpResult r = TM__OP_RESULT__INIT;

	r.outcome = TM__OUTCOME__NOT_LEADER;
	r.leader_version = p->replica.config.version;
	r.leader = p->replica.config.leader.v;
	j->reply(j, &r);
}

void op_push(struct op_job **first, struct op_job **last, struct op_job *j)
{
	j->next = NULL;
	if (*first == NULL)
		*first = j;
	else
		(*last)->next = j;
	*last = j;
}

struct op_job *op_pop(struct op_job **first)
{
	struct op_job *j = *first;

	*first = j->next;
	j->next = NULL;
	return j;
}

client_id op_client(const Tm__Op *op)
{
	client_id c = { { 0 } };

	if (op->client.len == sizeof(c))
		memcpy(c.b, op->client.data, sizeof(c));
	return c;
}

int partition_offer_op(struct partition *p, struct op_job *j)
{
	if (p->ops_waiting >= PARTITION_WAITING_MAX_OPS)
		return ERR_BUSY;
	p->ops_waiting++;
	if ((unsigned)j->op->what_case < NODE_OP_KINDS)
		counter_add(p->owner->node->ops[j->op->what_case], 1);
	if (j->op->what_case == TM__OP__WHAT_PUT_CHUNK)
		op_push(&p->chunks_first, &p->chunks_last, j);
	else
		op_push(&p->ops_first, &p->ops_last, j);
	owner_ready(p->owner, p);
	return OK;
}

/* All that waited for something looks again. Parked ones go first: they came earlier. */
void partition_unpark(struct partition *p)
{
	struct op_job *last = p->parked_ops;

	if (last != NULL) {
		while (last->next != NULL)
			last = last->next;
		last->next = p->ops_first;
		if (p->ops_first == NULL)
			p->ops_last = last;
		p->ops_first = p->parked_ops;
		p->parked_ops = NULL;
	}
	read_unpark(p);
	owner_ready(p->owner, p);
}

static void answer_stored(struct arena *a, struct op_job *j, struct span result)
{
	Tm__OpResult *r = decode_arena(&tm__op_result__descriptor, a, result);

	if (r == NULL)
		op_refuse(j, TM__OUTCOME__UNKNOWN_FATE, "The stored result is unreadable");
	else
		j->reply(j, r);
}

enum dedup_answer op_answer_known(struct partition *p, struct arena *a, struct op_job *j)
{
	struct span result;
	enum dedup_answer known = dedup_look(p->dedup, op_client(j->op), j->op->number, &result);

	switch (known) {
	case DEDUP_SAME:
		if (partition_has_copies(p))
			answer_stored(a, j, result);
		else
			op_refuse(j, TM__OUTCOME__UNKNOWN_FATE, "Not enough replicas");
		break;
	case DEDUP_WITHDRAWN: op_refuse(j, TM__OUTCOME__WITHDRAWN, "Withdrawn"); break;
	case DEDUP_OLDER: j->reply(j, NULL); break;
	case DEDUP_UNKNOWN:
	case DEDUP_NEWER: break;
	}
	return known;
}

bool op_may_have_row(const struct partition *p, const Tm__Op *op)
{
	return owner_now_ms(p->owner) < p->dedup_lookup_until_ms ||
	       (op_is_lasting(op) && !mistake_active("arrival-forgotten"));
}

static const char disk_full[] = "The disk is full",
		  disks_full[] = "Not enough replicas have disk space";

static Tm__Outcome refusal_of(struct partition *p, const char *why)
{
	Tm__Outcome outcome = partition_refusal(p);
	bool room = why != disk_full && why != disks_full;

	return outcome == TM__OUTCOME__UNAVAILABLE && !room ? TM__OUTCOME__NO_ROOM : outcome;
}

/* It will not be evaluated; what is known of an earlier attempt is the answer all the same. False:
 * only its row, if it has one, can tell whether it has happened (S11), and it is not answered. */
static bool refuse_if_certain(struct partition *p, struct op_job *j, const char *why)
{
	enum dedup_answer known = DEDUP_NEWER;

	if (j->op->client.len > 0) {
		known = op_answer_known(p, &p->owner->arena, j);
		arena_reset(&p->owner->arena);
	}
	if (known == DEDUP_UNKNOWN && op_may_have_row(p, j->op) &&
	    !mistake_active("refusal-not-looked-up"))
		return false;
	p->ops_waiting--;
	if (known == DEDUP_UNKNOWN || known == DEDUP_NEWER)
		op_refuse(j, refusal_of(p, why), why);
	return true;
}

static void refuse_unknown(struct partition *p, struct op_job *j, const char *why)
{
	p->ops_waiting--;
	op_refuse(j, TM__OUTCOME__UNKNOWN_FATE, why);
}

/* It is asked for again when its row has been looked up. */
static void refuse_waiting(struct partition *p, struct op_job *j, const char *why)
{
	if (refuse_if_certain(p, j, why))
		return;
	if (p->dedup_unreadable) {
		refuse_unknown(p, j, why);
		return;
	}
	load_dedup(p, op_client(j->op));
	j->next = p->parked_ops;
	p->parked_ops = j;
}

/* Before it leads, it does not know which entries of its log are committed. */
static bool knows_what_happened(const struct partition *p)
{
	return p->replica.state == REPLICA_LEADING || mistake_active("refusal-before-replay");
}

static void tell_elsewhere(struct partition *p, struct op_job *j)
{
	p->ops_waiting--;
	op_send_elsewhere(p, j);
}

static void send_elsewhere(struct partition *p)
{
	while (p->chunks_first != NULL)
		tell_elsewhere(p, op_pop(&p->chunks_first));
	while (p->ops_first != NULL)
		tell_elsewhere(p, op_pop(&p->ops_first));
}

/* Refuses all ops except those that `is_spared`, which may be NULL, selects. */
static void refuse_queues(struct partition *p, const char *why, bool (*is_spared)(const Tm__Op *op))
{
	struct op_job *kept = NULL, *kept_last = NULL;

	while (p->chunks_first != NULL)
		refuse_waiting(p, op_pop(&p->chunks_first), why);
	while (p->ops_first != NULL) {
		struct op_job *j = op_pop(&p->ops_first);

		if (is_spared != NULL && is_spared(j->op))
			op_push(&kept, &kept_last, j);
		else
			refuse_waiting(p, j, why);
	}
	p->ops_first = kept;
	p->ops_last = kept_last;
}

/* R17: why members can't make a change, all of them or what needs room. */
static const char *why_refused(const struct partition *p, bool *all)
{
	if (!p->replica.cramped)
		return "Not enough replicas of this mailbox are available";
	*all = !partition_lacks_room(p); /* nothing can be written to a disk that hangs */
	return *all ? "The disk of another node is not responding" : disks_full;
}

/* What cannot be made durable is refused at once, while it is certain that nothing happened. True:
 * nothing is left to evaluate, or it has to wait. */
bool partition_refuse_waiting(struct partition *p)
{
	const struct db *db = p->owner->node->db;
	const char *why = NULL;
	bool all = true;

	if (partition_leads_not(p)) {
		send_elsewhere(p);
		return true;
	}
	if (standby_feed_phase(p) != TM__SITE_PHASE__SITE_ACTIVE && knows_what_happened(p))
		refuse_queues(p, "Mail is moving to another site",
			      op_changes_standby_row); /* SB7 */
	if (p->stopped) {
		why = "The mailbox store is damaged, or its disk failed";
	} else if (db_is_short(db) && replica_has_heirs(&p->replica)) {
		return true; /* it takes over, and what waits is asked for again there (R15) */
	} else if (!knows_what_happened(p)) {
		return false;
	} else if (db_is_short(db)) {
		why = disk_full;
		all = log_is_full(db->log);
	} else if (replica_refuses(&p->replica)) {
		why = why_refused(p, &all);
	}
	if (why == NULL)
		return p->replica.cramped;
	refuse_queues(p, why, all ? NULL : op_frees_space);
	return all;
}

/* Takes out of a queue what has waited too long; answered afterwards, when the queue is whole. */
static void take_expired(struct op_job **first, struct op_job **last, uint64_t now_ms,
			 struct op_job **expired)
{
	struct op_job *kept = NULL, *kept_last = NULL;

	while (*first != NULL) {
		struct op_job *j = op_pop(first);

		if (j->expires_ms > now_ms) {
			op_push(&kept, &kept_last, j);
		} else {
			j->next = *expired;
			*expired = j;
		}
	}
	*first = kept;
	if (last != NULL)
		*last = kept_last;
}

/* An op of the queue was never handed over, so a refusal is certain, unless its row could say of
 * an earlier time and could not be read meanwhile. */
void partition_expire_waiting(struct partition *p, uint64_t now_ms)
{
	struct op_job *expired = NULL;

	take_expired(&p->parked_ops, NULL, now_ms, &expired);
	take_expired(&p->ops_first, &p->ops_last, now_ms, &expired);
	take_expired(&p->chunks_first, &p->chunks_last, now_ms, &expired);
	while (expired != NULL) {
		struct op_job *j = op_pop(&expired);

		if (!refuse_if_certain(p, j, "Timed out"))
			refuse_unknown(p, j, "Timed out");
	}
	read_expire(p, now_ms);
}
