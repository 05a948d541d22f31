#include "replication/router/carry.h"

#include "replication/partition/partition.h"
#include "replication/router/cargo.h"
#include "replication/router/chunk_line.h"
#include "replication/router/router_private.h"
#include "storage/base/crash_point.h"
#include "storage/base/decode.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mistakes.h"
#include "storage/change/outbox.h"

#include <assert.h>

enum { ATTEMPTS_MAX = 4, OP_FIXED_BYTES = 4096 };

struct carry {
	struct router *router;
	void (*done)(void *data, const Tm__OpResult *result); /* NULL: nobody waits */
	void *data;
	partition_id home; /* whose outbox it finishes, if `finishes` */
	bool finishes;

	/* What is wanted. */
	struct arena arena;
	char *from_account, *to_account, *to_mailbox;
	Tm__Asker *from_asker, *to_asker;
	Tm__Asker *reader; /* who `from_asker` was, if he is not asked for any more */
	Tm__Visitor *who;  /* NULL: unknown */
	mailbox_id mailbox;
	struct uidset uids;
	uint64_t command_ms; /* The ops that end a move have their own deadlines. */
	bool move, some, ahead_only;
	uint32_t source_use; /* the special use of `mailbox`, once it has been read */
	client_id client;    /* of the ops at the source */
	client_id id;        /* of the CopyIn: the move's */
	uint64_t number, copy_number;

	/* What is under way: one op, or a read with its chunks. */
	struct op_call op;
	struct read_call read;
	Tm__ReadCopies request;
	Tm__CopyIn copy_in;
	Tm__Cause cause;
	Tm__BeginMove begin_move;
	Tm__EndMove end_move;
	Tm__Withdraw withdraw;
	struct cargo *cargo;
	struct chunk_line *line;
	bool reading;
	unsigned owed;        /* credits, while too many chunks are on their way */
	uint64_t read_modseq; /* of the oldest state that was read */
	Tm__Outcome read_outcome;
	unsigned attempts;

	bool begun;          /* the source keeps the messages for us */
	Tm__OpResult result; /* for who waits; as the next, in the arena */
	Tm__UidResult arrived;
};

static void read_source(struct carry *c, bool chunks);

/* ---- the end ---- */

static void carry_free(struct carry *c)
{
	assert(!c->reading && !c->op.outstanding);
	chunk_line_drop(&c->line);
	cargo_free(&c->cargo);
	uidset_free(&c->uids);
	arena_free(&c->arena);
	g_free(c);
}

static void tell(struct carry *c)
{
	void (*done)(void *data, const Tm__OpResult *result) = c->done;

	c->done = NULL;
	if (done != NULL)
		done(c->data, &c->result);
}

static void finish(struct carry *c)
{
	if (c->finishes)
		partition_move_tried(node_partition(c->router->node, c->home), c->id);
	tell(c);
	carry_free(c);
}

static void set_result(struct carry *c, Tm__Outcome outcome, const char *text)
{
	tm__op_result__init(&c->result);
	c->result.outcome = outcome;
	if (text != NULL)
		c->result.text = arena_strdup(&c->arena, span_str(text));
}

static void finish_as(struct carry *c, Tm__Outcome outcome, const char *text)
{
	set_result(c, outcome, text);
	finish(c);
}

/* Some of the messages do not exist. */
static void finish_gone(struct carry *c, const struct uidset *missing)
{
	set_result(c, TM__OUTCOME__GONE, NULL);
	tm__uid_result__init(&c->arrived);
	c->arrived.uids = uidset_encode_arena(missing, &c->arena);
	c->result.what_case = TM__OP_RESULT__WHAT_UIDS;
	c->result.uids = &c->arrived;
	finish(c);
}

/* ---- ops ---- */

static void on_late(struct op_call *call)
{
	struct carry *c = call->owner;

	set_result(c, TM__OUTCOME__UNKNOWN_FATE, NULL);
	tell(c);
}

static Tm__Op *new_op(struct carry *c, const char *account, const Tm__Asker *asker)
{
	c->op = (struct op_call){ .owner = c, .is_late = on_late };
	tm__op__init(&c->op.op);
	c->op.op.account = (char *)(uintptr_t)account;
	c->op.op.asker = (Tm__Asker *)(uintptr_t)asker;
	/* Without its cause, the end of a move would look like a deletion by this client. */
	if (router_knows(c->router, FEATURE_CAUSES))
		c->op.op.who = c->who;
	return &c->op.op;
}

static void send_op(struct carry *c, client_id *client, uint64_t number,
		    void (*done)(struct op_call *call, const Tm__OpResult *result))
{
	c->op.op.client = (ProtobufCBinaryData){ sizeof(client->b), client->b };
	c->op.op.number = number;
	c->op.done = done;
	router_op(c->router, &c->op);
}

static ProtobufCBinaryData move_id(struct carry *c)
{
	return (ProtobufCBinaryData){ sizeof(c->id.b), c->id.b };
}

/* ---- at the source, afterwards ---- */

static void on_ended(struct op_call *call, const Tm__OpResult *r)
{
	struct carry *c = call->owner;

	/* They have arrived, but may still be seen here for a moment: the leader will end it. */
	if (r->outcome != TM__OUTCOME__DONE && c->result.outcome == TM__OUTCOME__DONE)
		set_result(c, TM__OUTCOME__UNKNOWN_FATE, NULL);
	else if (r->what_case == TM__OP_RESULT__WHAT_UIDS)
		c->arrived.source_modseq = r->uids->source_modseq;
	finish(c);
}

static void end_move(struct carry *c, bool arrived)
{
	Tm__Op *op = new_op(c, c->from_account, NULL);

	CRASH_POINT("carry.end");
	tm__end_move__init(&c->end_move);
	c->end_move.move = move_id(c);
	c->end_move.arrived = arrived;
	op->what_case = TM__OP__WHAT_END_MOVE;
	op->end_move = &c->end_move;
	send_op(c, &c->client, ++c->number, on_ended);
}

/* ---- at the target ---- */

static void take_arrived(struct carry *c, const Tm__OpResult *r)
{
	set_result(c, TM__OUTCOME__DONE, NULL);
	tm__uid_result__init(&c->arrived);
	if (r->what_case == TM__OP_RESULT__WHAT_UIDS) {
		c->arrived.uidvalidity = r->uids->uidvalidity;
		c->arrived.mailbox = r->uids->mailbox;
		c->arrived.first_uid = r->uids->first_uid;
		c->arrived.modseq = r->uids->modseq;
		c->arrived.hidden = r->uids->hidden;
	}
	c->arrived.uids = uidset_encode_arena(cargo_uids(c->cargo), &c->arena);
	c->result.what_case = TM__OP_RESULT__WHAT_UIDS;
	c->result.uids = &c->arrived;
}

/* Only now it is certain that no copy of the CopyIn is still on its way. */
static void on_withdrawn(struct op_call *call, const Tm__OpResult *r)
{
	struct carry *c = call->owner;

	if (r->outcome == TM__OUTCOME__DONE) {
		take_arrived(c, r);
		end_move(c, true);
	} else if (r->outcome == TM__OUTCOME__WITHDRAWN) {
		end_move(c, false);
	} else {
		finish_as(c, TM__OUTCOME__UNKNOWN_FATE, NULL); /* the leader tries again */
	}
}

static void withdraw(struct carry *c)
{
	Tm__Op *op = new_op(c, c->to_account, NULL);

	if (mistake_active("stays-but-arrives")) {
		end_move(c, false);
		return;
	}
	tm__withdraw__init(&c->withdraw);
	c->withdraw.number = c->copy_number;
	c->withdraw.lasting = true;
	op->what_case = TM__OP__WHAT_WITHDRAW;
	op->withdraw = &c->withdraw;
	send_op(c, &c->id, c->copy_number, on_withdrawn);
}

static void on_copied_in(struct op_call *call, const Tm__OpResult *r)
{
	struct carry *c = call->owner;

	CRASH_POINT("carry.arrived");
	if (r->outcome == TM__OUTCOME__DONE) {
		take_arrived(c, r);
		if (c->move)
			end_move(c, true);
		else
			finish(c);
	} else if (r->outcome == TM__OUTCOME__CHUNKS_MISSING && c->attempts < ATTEMPTS_MAX) {
		/* Its leader was restarted, and has forgotten them. A move's number stays the same,
		 * whoever sends it. */
		c->copy_number += !c->move;
		read_source(c, true);
	} else if (!c->move || r->outcome == TM__OUTCOME__UNKNOWN_FATE) {
		finish_as(c, r->outcome, r->text);
	} else {
		set_result(c, r->outcome, r->text);
		withdraw(c);
	}
}

/* Nobody may be told that it failed while the leader still tries. */
static void give_up(struct carry *c, Tm__Outcome outcome, const char *text)
{
	set_result(c, outcome, text);
	if (c->begun)
		withdraw(c);
	else
		finish(c);
}

/* Describes the source of the messages for the history of the target. */
static Tm__Cause *make_cause(struct carry *c)
{
	ProtobufCBinaryData uids = uidset_encode_arena(cargo_uids(c->cargo), &c->arena);

	tm__cause__init(&c->cause);
	c->cause.kind = c->move ? TM__CAUSE_KIND__MOVED_IN : TM__CAUSE_KIND__COPIED_IN;
	c->cause.account = c->from_account;
	c->cause.mailbox = c->mailbox.v;
	if (uids.len <= HISTORY_SOURCE_UIDS_MAX_BYTES)
		c->cause.uids = uids;
	return &c->cause;
}

static void copy_in(struct carry *c)
{
	Tm__Op *op = new_op(c, c->to_account, c->to_asker);

	tm__copy_in__init(&c->copy_in);
	cargo_fill(c->cargo, &c->copy_in);
	if (router_knows(c->router, FEATURE_CAUSES)) {
		c->copy_in.cause = make_cause(c);
		c->copy_in.source_use = c->source_use;
	}
	if (c->ahead_only) {
		finish_as(c, TM__OUTCOME__DONE, NULL);
		return;
	}
	c->copy_in.target = c->to_mailbox;
	c->copy_in.lasting = c->move;
	op->what_case = TM__OP__WHAT_COPY_IN;
	op->copy_in = &c->copy_in;
	c->op.command_ms = c->command_ms;
	if (tm__op__get_packed_size(op) + OP_FIXED_BYTES <= PEER_FRAME_MAX_BYTES) {
		send_op(c, &c->id, c->copy_number, on_copied_in);
		return;
	}
	give_up(c, TM__OUTCOME__TOO_MANY, NULL); /* with very many different flags */
}

static void finish_empty(struct carry *c)
{
	static const Tm__OpResult nothing = TM__OP_RESULT__INIT;

	take_arrived(c, &nothing);
	finish(c);
}

/* ---- at the source, before ---- */

static void on_begun(struct op_call *call, const Tm__OpResult *r)
{
	struct carry *c = call->owner;
	struct uidset gone = { 0 };
	bool uids = r->what_case == TM__OP_RESULT__WHAT_UIDS;

	CRASH_POINT("carry.begun");
	if (r->outcome == TM__OUTCOME__DONE) {
		c->begun = true;
		/* These alone: others may have come meanwhile. */
		uidset_copy(&c->uids, cargo_uids(c->cargo));
		if (uids && r->uids->modseq > c->read_modseq)
			read_source(c, false); /* flags have changed since */
		else
			copy_in(c);
	} else if (r->outcome == TM__OUTCOME__GONE && uids &&
		   uidset_decode(span_of(r->uids->uids.data, r->uids->uids.len), UINT32_MAX,
				 &gone) == OK) {
		uidset_subtract(&c->uids, &gone);
		if (c->some)
			read_source(c, false);
		else
			finish_gone(c, &gone);
	} else {
		finish_as(c, r->outcome, r->text);
	}
	uidset_free(&gone);
}

static void begin_move(struct carry *c)
{
	Tm__Op *op = new_op(c, c->from_account, c->from_asker);

	tm__begin_move__init(&c->begin_move);
	c->begin_move.move = move_id(c);
	c->begin_move.mailbox = c->mailbox.v;
	c->begin_move.uids = uidset_encode_arena(cargo_uids(c->cargo), &c->arena);
	c->begin_move.to_account = c->to_account;
	c->begin_move.to_mailbox = c->to_mailbox;
	c->begin_move.asker = c->to_asker;
	op->what_case = TM__OP__WHAT_BEGIN_MOVE;
	op->begin_move = &c->begin_move;
	c->op.command_ms = c->command_ms;
	send_op(c, &c->client, ++c->number, on_begun);
}

/* ---- reading ---- */

/* What he may no longer read is on its way already. */
static bool is_refusal(Tm__Outcome outcome)
{
	return outcome == TM__OUTCOME__GONE || outcome == TM__OUTCOME__NO_PERMISSION ||
	       outcome == TM__OUTCOME__SIGNED_OUT;
}

static void read_unasked(struct carry *c)
{
	c->reader = c->from_asker;
	c->from_asker = NULL;
	read_source(c, c->request.chunks);
}

/* All is read, and all chunks are durable, or something has failed. */
static void on_read(struct carry *c)
{
	struct uidset missing = { 0 };
	const struct uidset *got = cargo_uids(c->cargo);
	Tm__Outcome stored = c->line == NULL ? TM__OUTCOME__DONE : chunk_line_outcome(c->line);

	chunk_line_drop(&c->line);
	uidset_copy(&missing, &c->uids);
	uidset_subtract(&missing, got);
	if (c->done == NULL && !c->begun)
		finish(c); /* nobody wants it any more */
	else if (c->begun && c->from_asker != NULL && is_refusal(c->read_outcome))
		read_unasked(c);
	else if (stored != TM__OUTCOME__DONE || c->read_outcome != TM__OUTCOME__DONE)
		give_up(c, stored != TM__OUTCOME__DONE ? stored : c->read_outcome, NULL);
	else if (missing.count > 0 && !c->begun && !c->some)
		finish_gone(c, &missing);
	else if (got->count == 0 && c->begun)
		end_move(c, true); /* they were lost here, with a disk */
	else if (got->count == 0)
		finish_empty(c);
	else if (c->move && !c->begun)
		begin_move(c);
	else
		copy_in(c);
	uidset_free(&missing);
}

static bool is_in_vain(const struct carry *c)
{
	return (c->done == NULL && !c->begun) ||
	       (c->line != NULL && chunk_line_outcome(c->line) != TM__OUTCOME__DONE);
}

static void go_on(struct carry *c)
{
	if (c->reading && is_in_vain(c)) {
		if (!c->read.cancelled)
			router_read_cancel(c->router, &c->read);
		return;
	}
	if (c->reading && c->owed > 0 &&
	    (c->line == NULL || chunk_line_bytes(c->line) < CARRY_WINDOW_BYTES)) {
		unsigned owed = c->owed;

		c->owed = 0;
		router_read_credit(c->router, &c->read, owed);
	}
	if (!c->reading && (c->line == NULL || chunk_line_count(c->line) == 0))
		on_read(c);
}

static void on_stored(void *data)
{
	go_on(data);
}

static void send_chunks(struct carry *c, const Tm__CopiesAnswer *a)
{
	guid g;

	if (a->n_chunks > 0 && c->line == NULL)
		c->line = chunk_line_new(c->router, c->to_account, c->command_ms, on_stored, c);
	for (size_t i = 0; i < a->n_chunks; i++) {
		const Tm__PutChunk *p = a->chunks[i];

		if (p->guid.len != sizeof(g.b))
			continue;
		memcpy(g.b, p->guid.data, sizeof(g.b));
		chunk_line_put(c->line, g, p->shape, p->n, span_of(p->bytes.data, p->bytes.len));
	}
}

static void on_frame(struct read_call *call, const Tm__ReadFrame *f)
{
	struct carry *c = call->owner;

	if (f->copies != NULL) {
		if (f->highestmodseq < c->read_modseq)
			c->read_modseq = f->highestmodseq;
		cargo_add(c->cargo, f->copies);
		c->source_use = f->copies->special_use;
		send_chunks(c, f->copies);
	}
	if (f->end) {
		/* Without an asker, NO_ACCOUNT is about the source, not about the client. */
		bool is_source_gone = f->outcome == TM__OUTCOME__NO_MAILBOX ||
				      (f->outcome == TM__OUTCOME__NO_ACCOUNT && c->reader != NULL);

		c->reading = false;
		c->read_outcome = is_source_gone ? TM__OUTCOME__GONE : f->outcome;
	} else {
		c->owed++;
	}
	go_on(c);
}

static void read_source(struct carry *c, bool chunks)
{
	c->attempts++;
	cargo_free(&c->cargo);
	c->cargo = cargo_new();
	c->read_modseq = UINT64_MAX;
	c->owed = 0;
	c->reading = true;
	tm__read_copies__init(&c->request);
	c->request.uids = uidset_encode_arena(&c->uids, &c->arena);
	c->request.chunks = chunks;
	c->request.reader = c->reader;
	c->read = (struct read_call){ .owner = c, .frame = on_frame, .command_ms = c->command_ms };
	tm__read__init(&c->read.read);
	c->read.read.account = c->from_account;
	c->read.read.asker = c->from_asker;
	c->read.read.mailbox = c->mailbox.v;
	c->read.read.what_case = TM__READ__WHAT_COPIES;
	c->read.read.copies = &c->request;
	router_read(c->router, &c->read);
}

/* ---- the beginning ---- */

static struct carry *carry_new(struct router *r, const char *from_account, const char *to_account,
			       const char *to_mailbox)
{
	struct carry *c = g_new0(struct carry, 1);

	c->router = r;
	arena_init(&c->arena);
	c->from_account = arena_strdup(&c->arena, span_str(from_account));
	c->to_account = arena_strdup(&c->arena, span_str(to_account));
	c->to_mailbox = arena_strdup(&c->arena, span_str(to_mailbox));
	c->copy_number = 1;
	c->client = client_id_draw();
	return c;
}

static Tm__Asker *copy_asker(struct carry *c, const Tm__Asker *a)
{
	return a == NULL ? NULL : arena_copy_message(&c->arena, &a->base);
}

struct carry *carry_begin(struct router *r, const struct carry_order *o,
			  void (*done)(void *data, const Tm__OpResult *result), void *data)
{
	struct carry *c = carry_new(r, o->from_account, o->to_account, o->to_mailbox);

	c->done = done;
	c->data = data;
	c->from_asker = copy_asker(c, o->from_asker);
	c->to_asker = copy_asker(c, o->to_asker);
	if (o->who != NULL) {
		c->who = arena_copy_message(&c->arena, &o->who->base);
		c->who->once = true; /* the ops have their own client ids */
	}
	c->mailbox = o->mailbox;
	uidset_copy(&c->uids, o->uids);
	c->command_ms = o->command_ms;
	c->move = o->move;
	c->some = o->some;
	c->ahead_only = o->ahead_only;
	c->id = client_id_draw();
	read_source(c, true);
	return c;
}

const Tm__CopyIn *carry_cargo(const struct carry *c)
{
	return &c->copy_in;
}

void carry_drop(struct carry **c)
{
	if (*c != NULL)
		(*c)->done = NULL;
	*c = NULL;
}

/* Of the client that began an interrupted move, the outbox knows only the account. */
static Tm__Visitor *interrupted_mover(struct carry *c)
{
	Tm__Visitor *who = arena_alloc(&c->arena, sizeof(*who));
	bool is_guest = c->from_asker != NULL && c->from_asker->name[0] != '\0';

	tm__visitor__init(who);
	who->account = is_guest ? c->from_asker->name : c->from_account;
	who->once = true;
	return who;
}

/* Whoever began it has most likely sent the chunks: they are sent again only if some are missing.
 */
void carry_finish_move(struct router *r, partition_id p, const struct outgoing *m)
{
	const Tm__OutboxRow *row = m->row;
	struct carry *c = carry_new(r, row->owner, row->to_account, row->to_mailbox);

	c->finishes = true;
	c->home = p;
	c->move = true;
	c->begun = true;
	c->id = m->move;
	c->mailbox = m->mailbox;
	uidset_copy(&c->uids, &m->uids);
	if (row->asker.len > 0)
		c->to_asker = decode_arena(&tm__asker__descriptor, &c->arena,
					   span_of(row->asker.data, row->asker.len));
	if (row->reader.len > 0)
		c->from_asker = decode_arena(&tm__asker__descriptor, &c->arena,
					     span_of(row->reader.data, row->reader.len));
	c->who = interrupted_mover(c);
	read_source(c, false);
}
