/* test_replica_stream.c: a stream carries the messages of many partitions unchanged, in few bytes,
 * and input that is no stream is refused. */
#include "random.h"

#include "replication/replica/replica_stream.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <check.h>
#include <stdio.h>

enum { VERSION = 7, PARTITIONS = 20, ENTRY_BYTES = 100 };

static struct arena arena;
static struct replica_stream stream;

static void setup(void)
{
	arena_init(&arena);
	stream = (struct replica_stream){ 0 };
}

static void teardown(void)
{
	buf_free(&stream.items);
	arena_free(&arena);
}

static struct replica_message append_of(struct log_entry *const *entries, size_t count)
{
	return (struct replica_message){
		.kind = MESSAGE_APPEND,
		.is_steady = true,
		.config = { .version = VERSION, .leader = { 1 } },
		.prev = { { 41 }, 5 },
		.committed = { 40 },
		.last = { 41 + REPLICA_WINDOW_ENTRIES },
		.entries = entries,
		.count = count,
	};
}

static struct log_entry *entry_of(uint16_t p, unsigned i)
{
	char text[ENTRY_BYTES + 1];

	(void)snprintf(text, sizeof(text), "%50u%50u", p, i);
	return log_entry_new((partition_id){ p }, (log_seq){ 42 + i }, 6 + i, span_str(text));
}

/* Each partition gets an Append of two entries and an Ack. */
static struct span pack_partitions(uint16_t count)
{
	for (uint16_t p = 0; p < count; p++) {
		struct log_entry *entries[] = { entry_of(p, 0), entry_of(p, 1) };
		struct replica_message append = append_of(entries, p == 0 ? 1 : 2);
		struct replica_message ack = { .kind = MESSAGE_ACK,
					       .is_steady = true,
					       .config.version = UINT64_MAX,
					       .verified = { p } };

		replica_stream_put(&stream, (partition_id){ p }, &append);
		replica_stream_put(&stream, (partition_id){ UINT16_MAX - p }, &ack);
		log_entry_unref(&entries[0]);
		log_entry_unref(&entries[1]);
	}
	return replica_stream_pack(&stream, &arena);
}

static void expect_append(struct span *items, uint16_t p)
{
	struct replica_wire w;
	const struct replica_message *m = &w.message;

	ck_assert_int_eq(replica_stream_get(items, &arena, &w), OK);
	ck_assert(w.partition.v == p && m->kind == MESSAGE_APPEND);
	ck_assert(m->config.version == VERSION && m->config.leader.v == 0);
	ck_assert(m->prev.seq.v == 41 && m->prev.version == 5);
	ck_assert(m->committed.v == 40 && m->last.v == 41 + REPLICA_WINDOW_ENTRIES);
	ck_assert_uint_eq(m->count, p == 0 ? 1 : 2);
	for (unsigned i = 0; i < m->count; i++) {
		struct log_entry *sent = entry_of(p, i);
		const struct log_entry *e = m->entries[i];

		ck_assert(e->partition.v == p && e->seq.v == sent->seq.v);
		ck_assert_uint_eq(e->version, sent->version);
		ck_assert(span_eq(log_entry_span(e), log_entry_span(sent)));
		log_entry_unref(&sent);
	}
	replica_wire_release(&w);
}

/* A single entry is sent as it is, and many are compressed. */
START_TEST(messages_arrive_unchanged_and_in_order)
{
	uint16_t count = _i == 0 ? 1 : PARTITIONS;
	struct span packed = pack_partitions(count), items;
	struct replica_wire w;

	ck_assert_uint_le(packed.bytes,
			  count == 1 ? ENTRY_BYTES + 30u : count * (size_t)ENTRY_BYTES / 2);
	ck_assert_uint_eq(stream.items.bytes, 0);
	ck_assert_int_eq(replica_stream_unpack(packed, &arena, &items), OK);
	for (uint16_t p = 0; p < count; p++) {
		expect_append(&items, p);
		ck_assert_int_eq(replica_stream_get(&items, &arena, &w), OK);
		ck_assert(w.partition.v == UINT16_MAX - p && w.message.kind == MESSAGE_ACK);
		ck_assert(w.message.config.version == UINT64_MAX && w.message.verified.v == p);
	}
	ck_assert_uint_eq(items.bytes, 0);
}
END_TEST

START_TEST(the_largest_append_fits_a_frame_alone)
{
	struct log_entry *entries[REPLICA_WINDOW_ENTRIES];

	for (size_t i = 0; i < REPLICA_WINDOW_ENTRIES; i++) {
		entries[i] = log_entry_alloc((partition_id){ 0 }, (log_seq){ 42 + i }, VERSION,
					     i == 0 ? LOG_ENTRY_MAX_BYTES : 1000);
		memset(entries[i]->at, 'x', entries[i]->bytes);
	}
	struct replica_message m =
		append_of(entries, replica_wire_fit(entries, REPLICA_WINDOW_ENTRIES));

	ck_assert(replica_stream_has_room(&stream, &m));
	replica_stream_put(&stream, (partition_id){ 0 }, &m);
	ck_assert(!replica_stream_has_room(&stream, &m));
	ck_assert_uint_le(replica_stream_pack(&stream, &arena).bytes,
			  TRANSPORT_CONTROL_FRAME_MAX_BYTES - TRANSPORT_ENVELOPE_MAX_BYTES);
	for (size_t i = 0; i < REPLICA_WINDOW_ENTRIES; i++)
		log_entry_unref(&entries[i]);
}
END_TEST

/* Reads all items, and puts them into a stream again as a loop does for another loop. */
static int pass_on(struct span packed)
{
	struct span items = { 0 };
	struct replica_wire w;
	int rc = replica_stream_unpack(packed, &arena, &items);

	while (rc == OK && items.bytes > 0 && (rc = replica_stream_get(&items, &arena, &w)) == OK) {
		replica_stream_put(&stream, w.partition, &w.message);
		replica_wire_release(&w);
	}
	buf_reset(&stream.items);
	return rc;
}

START_TEST(impossible_items_are_refused)
{
	static const uint8_t good[] = { 0, 2, 7, 4, 1, 2, 3, 1, 0, 1, 'x' };
	static const uint8_t changes[][2] = {
		{ 0, 9 }, /* not compressed */
		{ 2, 0 }, /* version 0 */
		{ 4, 8 }, /* the version of prev is below 0 */
		{ 5, 0 }, /* an entry after the end of the log */
		{ 6, 7 }, /* the commit index is below 0 */
		{ 7, 2 }, /* an entry is missing */
		{ 8, 8 }, /* the version of the entry is below 0 */
		{ 9, 0 }, /* an empty entry */
		{ 9, 2 }, /* a truncated entry */
	};

	ck_assert_int_eq(pass_on(span_of(good, sizeof(good))), OK);
	ck_assert_int_eq(pass_on(span_of(good, 0)), ERR_BAD_INPUT);
	for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
		uint8_t bad[sizeof(good)];

		memcpy(bad, good, sizeof(bad));
		bad[changes[i][0]] = changes[i][1];
		ck_assert_msg(pass_on(span_of(bad, sizeof(bad))) == ERR_BAD_INPUT, "change %zu", i);
	}
}
END_TEST

START_TEST(damaged_input_fails_no_assertion)
{
	struct test_random random = { 1 };
	unsigned refused = 0;

	for (unsigned i = 0; i < 2000; i++) {
		struct span packed = pack_partitions((uint16_t)(1 + i % 3));
		uint32_t bytes = (uint32_t)packed.bytes;

		((char *)(uintptr_t)packed.at)[random_below(&random, bytes)] =
			(char)random_below(&random, 256);
		packed.bytes -= (size_t)(i % 2) * random_below(&random, bytes);
		refused += pass_on(packed) != OK;
		arena_reset(&arena);
	}
	ck_assert_uint_gt(refused, 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("replica_stream");
	TCase *t = tcase_create("replica_stream");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(t, messages_arrive_unchanged_and_in_order, 0, 2);
	tcase_add_test(t, the_largest_append_fits_a_frame_alone);
	tcase_add_test(t, impossible_items_are_refused);
	tcase_add_test(t, damaged_input_fails_no_assertion);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
