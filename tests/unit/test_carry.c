/* test_carry.c: a copy to another account when what it reads, or where it sends it, fails. The
 * router is this program's own: each test says how it answers. */
#include "replication/partition/partition.h"
#include "replication/partition/shared.h"
#include "replication/router/cargo.h"
#include "replication/router/carry.h"
#include "replication/router/router_loop.h"
#include "storage/base/arena.h"

#include <check.h>
#include <string.h>

/* ---- the router ---- */

static struct op_call *asked_op;
static struct read_call *asked_read;

void router_op(struct router *r, struct op_call *c)
{
	(void)r;
	asked_op = c;
}

bool router_knows(const struct router *r, enum feature f)
{
	(void)r;
	(void)f;
	return true;
}

void router_read(struct router *r, struct read_call *c)
{
	(void)r;
	asked_read = c;
}

void router_read_credit(struct router *r, struct read_call *c, unsigned frames)
{
	(void)r;
	(void)c;
	(void)frames;
}

void router_read_cancel(struct router *r, struct read_call *c)
{
	(void)r;
	(void)c;
}

struct sent_chunks *router_sent_chunks(const struct router *r)
{
	(void)r;
	return NULL;
}

uint64_t router_now_ms(const struct router *r)
{
	(void)r;
	return 0;
}

void router_chunk_answered(struct router *r, uint64_t sent_ms)
{
	(void)r;
	(void)sent_ms;
}

/* Only a leader finishes what others began. */
struct partition *node_partition(const struct node *n, partition_id p)
{
	(void)n;
	(void)p;
	return NULL;
}

void partition_move_tried(struct partition *p, client_id move)
{
	(void)p;
	(void)move;
}

/* Answers the op that was sent, which is of this kind. */
static void answer(Tm__Op__WhatCase what, Tm__Outcome outcome, uint64_t newest)
{
	Tm__OpResult r = TM__OP_RESULT__INIT;
	Tm__UidResult uids = TM__UID_RESULT__INIT;
	struct op_call *c = asked_op;

	ck_assert_ptr_nonnull(c);
	ck_assert_int_eq(c->op.what_case, what);
	asked_op = NULL;
	r.outcome = outcome;
	r.what_case = TM__OP_RESULT__WHAT_UIDS;
	r.uids = &uids;
	uids.modseq = newest;
	c->done(c, &r);
}

static void end_read(Tm__Outcome outcome, Tm__CopiesAnswer *copies)
{
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	struct read_call *c = asked_read;

	ck_assert_ptr_nonnull(c);
	asked_read = NULL;
	f.copies = copies;
	f.highestmodseq = 5;
	f.end = true;
	f.outcome = outcome;
	c->frame(c, &f);
}

/* ---- a move ---- */

static int told; /* the outcome, or -1 */

static void done(void *data, const Tm__OpResult *r)
{
	(void)data;
	told = (int)r->outcome;
}

/* One message; it is in the outbox, and has changed since it was read. */
static void begin_move(void)
{
	static uint8_t id[16];
	Tm__Asker guest = TM__ASKER__INIT;
	Tm__MessageRow row = TM__MESSAGE_ROW__INIT;
	Tm__CopiedMessage m = TM__COPIED_MESSAGE__INIT, *messages[] = { &m };
	Tm__CopiesAnswer copies = TM__COPIES_ANSWER__INIT;
	struct uidset uids = { 0 };

	told = -1;
	uidset_add(&uids, 7);
	(void)carry_begin(NULL,
			  &(struct carry_order){ .from_account = "ann",
						 .from_asker = &guest,
						 .mailbox = { 1 },
						 .uids = &uids,
						 .to_account = "joe",
						 .to_mailbox = "INBOX",
						 .move = true },
			  done, NULL);
	uidset_free(&uids);
	row.guid = (ProtobufCBinaryData){ sizeof(id), id };
	m.uid = 7;
	m.row = &row;
	copies.n_messages = 1;
	copies.messages = messages;
	end_read(TM__OUTCOME__DONE, &copies);
	answer(TM__OP__WHAT_BEGIN_MOVE, TM__OUTCOME__DONE, 6);
}

/* Else it would be told that nothing was changed, and the leader would move it a second later. */
START_TEST(a_failure_is_told_when_it_is_taken_back)
{
	begin_move();
	end_read(TM__OUTCOME__UNAVAILABLE, NULL);
	ck_assert_int_eq(told, -1);
	answer(TM__OP__WHAT_WITHDRAW, TM__OUTCOME__WITHDRAWN, 0);
	ck_assert(!asked_op->op.end_move->arrived);
	answer(TM__OP__WHAT_END_MOVE, TM__OUTCOME__DONE, 0);
	ck_assert_int_eq(told, TM__OUTCOME__UNAVAILABLE);
}
END_TEST

START_TEST(it_may_have_arrived_all_the_same)
{
	begin_move();
	end_read(TM__OUTCOME__UNAVAILABLE, NULL);
	answer(TM__OP__WHAT_WITHDRAW, TM__OUTCOME__DONE, 0);
	ck_assert(asked_op->op.end_move->arrived);
	answer(TM__OP__WHAT_END_MOVE, TM__OUTCOME__DONE, 0);
	ck_assert_int_eq(told, TM__OUTCOME__DONE);
}
END_TEST

/* NO_ACCOUNT would mean the guest's own account, and end the session. */
START_TEST(a_deleted_owner_does_not_sign_the_guest_out)
{
	begin_move();
	end_read(TM__OUTCOME__NO_MAILBOX, NULL);
	ck_assert_ptr_null(asked_read->read.asker);
	end_read(TM__OUTCOME__NO_ACCOUNT, NULL);
	answer(TM__OP__WHAT_WITHDRAW, TM__OUTCOME__WITHDRAWN, 0);
	answer(TM__OP__WHAT_END_MOVE, TM__OUTCOME__NO_ACCOUNT, 0);
	ck_assert_int_eq(told, TM__OUTCOME__GONE);
}
END_TEST

/* ---- what it carries ---- */

/* What a newer node says of a message points into the frame, which is gone by then. */
START_TEST(a_frame_of_a_newer_node_may_go)
{
	static uint8_t id[16];
	uint8_t *more = malloc(1);
	ProtobufCMessageUnknownField *field = malloc(sizeof(*field));
	Tm__MessageRow row = TM__MESSAGE_ROW__INIT;
	Tm__CopiedMessage m = TM__COPIED_MESSAGE__INIT, *messages[] = { &m };
	Tm__CopiesAnswer copies = TM__COPIES_ANSWER__INIT;
	Tm__CopyIn op = TM__COPY_IN__INIT;
	struct cargo *c = cargo_new();

	ck_assert(more != NULL && field != NULL);
	*more = 1;
	*field = (ProtobufCMessageUnknownField){ 500, PROTOBUF_C_WIRE_TYPE_VARINT, 1, more };
	row.base.n_unknown_fields = 1;
	row.base.unknown_fields = field;
	row.guid = (ProtobufCBinaryData){ sizeof(id), id };
	m.uid = 1;
	m.row = &row;
	copies.n_messages = 1;
	copies.messages = messages;
	cargo_add(c, &copies);
	free(field);
	free(more);
	cargo_fill(c, &op);
	ck_assert_uint_eq(op.n_messages, 1);
	ck_assert_uint_eq(op.messages[0]->base.n_unknown_fields, 0);
	cargo_free(&c);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("carry");
	TCase *t = tcase_create("carry");

	tcase_add_test(t, a_failure_is_told_when_it_is_taken_back);
	tcase_add_test(t, it_may_have_arrived_all_the_same);
	tcase_add_test(t, a_deleted_owner_does_not_sign_the_guest_out);
	tcase_add_test(t, a_frame_of_a_newer_node_may_go);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
