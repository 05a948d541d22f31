/* test_body_lane.c: an Append on the bulk lane yields exactly the leader's entry, or none. */
#include "tests/unit/storage_fixture.h"
#include "tests/unit/storage_records.h"

#include "replication/partition/body_lane.h"
#include "replication/partition/peers.h"
#include "storage/base/limits.h"

static const struct chunk_id id = { { .b = { 1, 2, 3 } }, 4 };
static struct log_entry *entry;
static struct sent_chunks *sent;
static struct buf wire;

static void setup(void)
{
	struct entry_maker m;

	maker_init(&m);
	maker_begin(&m, 1700000000);
	put_chunk(&m, id.guid, id.number, MESSAGE_CHUNK_BYTES, 1700000000);
	entry = log_entry_pack((partition_id){ 9 }, (log_seq){ 8 }, 2, &m.entry);
	arena_free(&m.a);
	sent = sent_chunks_new();
}

static void teardown(void)
{
	log_entry_unref(&entry);
	sent_chunks_free(&sent);
	buf_free(&wire);
}

static void send_append(const struct chunk_id *held, bool may_wait)
{
	struct replica_message m = { .kind = MESSAGE_APPEND,
				     .from = { 1 },
				     .to = { 2 },
				     .config = { .version = 3, .leader = { 1 } },
				     .prev = { { 7 }, 1 },
				     .entries = &entry,
				     .count = 1 };
	struct transport_message *t = body_lane_put(&m, entry->partition, held, may_wait);

	ck_assert(body_lane_carries(entry));
	ck_assert_uint_le(t->bytes + t->tail.bytes, transport_message_max(LANE_BULK));
	buf_reset(&wire);
	buf_put(&wire, t->at, t->bytes);
	buf_put_span(&wire, t->tail);
	transport_message_free(t);
}

static int receive(size_t bytes, bool may_wait)
{
	struct transport_message *m = body_lane_copy(PEER_BODY_APPEND, span_of(wire.at, bytes));
	struct replica_wire w;
	struct arena a;

	if (m == NULL) {
		m = transport_message_new(bytes);
		memcpy(m->at, wire.at, bytes);
	}
	arena_init(&a);
	int rc = body_lane_get(m, sent, &a, &w);

	transport_message_free(m);
	if (rc == OK) {
		const struct log_entry *e = w.message.entries[0];

		ck_assert(w.message.count == 1 && w.message.prev.seq.v == 7);
		ck_assert(e->partition.v == 9 && e->seq.v == 8 && e->version == 2);
		ck_assert(span_eq(log_entry_span(e), log_entry_span(entry)));
		ck_assert(e->may_wait == may_wait && e->has_sum && e->sum == entry->sum);
		replica_wire_release(&w);
	}
	arena_free(&a);
	return rc;
}

START_TEST(entry_arrives_unchanged)
{
	send_append(NULL, _i == 1);
	ck_assert_int_eq(receive(wire.bytes, _i == 1), OK);
}
END_TEST

START_TEST(omitted_chunk_must_be_the_same)
{
	struct sent_chunk mine = { .id = id };
	struct buf copy = { 0 };

	ck_assert(log_entry_chunk(entry, &mine.bytes));
	buf_put_span(&copy, mine.bytes);
	ck_assert_ptr_nonnull(copy.at);
	mine.bytes = buf_span(&copy);
	send_append(&id, true);
	ck_assert_uint_lt(wire.bytes, 200);
	ck_assert_int_eq(receive(wire.bytes, true), ERR_NOT_FOUND);
	sent_chunks_add(sent, &mine);
	ck_assert_int_eq(receive(wire.bytes, true), OK);
	for (size_t cut = 0; cut < wire.bytes; cut++)
		ck_assert_int_ne(receive(cut, true), OK);
	copy.at[1000] ^= 1;
	ck_assert_int_eq(receive(wire.bytes, true), ERR_NOT_FOUND);
	copy.at[1000] ^= 1;
	sent_chunks_remove(sent, &mine);
	ck_assert_int_eq(receive(wire.bytes, true), ERR_NOT_FOUND);
	buf_free(&copy);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("body_lane");
	TCase *t = tcase_create("body_lane");
	SRunner *r = srunner_create(s);

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(t, entry_arrives_unchanged, 0, 2);
	tcase_add_test(t, omitted_chunk_must_be_the_same);
	suite_add_tcase(s, t);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
