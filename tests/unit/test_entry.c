/* Log entries: what is decoded of them. */
#include "storage/base/direct_write.h"
#include "storage/base/err.h"
#include "storage/log/entry.h"

#include <check.h>
#include <stdlib.h>

enum { CHUNK_BYTES = 100 * 1000 };

static struct log_entry *entry_with(Tm__ChunkStored *chunk)
{
	Tm__Record record = TM__RECORD__INIT, *records = &record;
	Tm__Change change = TM__CHANGE__INIT, *changes = &change;
	Tm__LogEntry entry = TM__LOG_ENTRY__INIT;

	record.what_case = TM__RECORD__WHAT_CHUNK_STORED;
	record.chunk_stored = chunk;
	change.n_records = 1;
	change.records = &records;
	change.number = 77;
	entry.n_changes = 1;
	entry.changes = &changes;
	entry.when = 1234567890;
	return log_entry_pack((partition_id){ 1 }, (log_seq){ 5 }, 3, &entry);
}

/* Decoded, and then encoded again: the same bytes. */
static Tm__LogEntry *decode(const struct log_entry *e, struct arena *a)
{
	Tm__LogEntry *m = NULL;

	ck_assert_int_eq(log_entry_decode(e, a, &m), OK);
	ck_assert_uint_eq(tm__log_entry__get_packed_size(m), e->bytes);
	uint8_t *again = arena_alloc(a, e->bytes);

	tm__log_entry__pack(m, again);
	ck_assert_int_eq(memcmp(again, e->at, e->bytes), 0);
	return m;
}

START_TEST(a_large_chunk_is_not_copied)
{
	static const size_t sizes[] = { 1, BULK_CHUNK_MIN_BYTES - 1, BULK_CHUNK_MIN_BYTES,
					CHUNK_BYTES };
	uint8_t *bytes = malloc(CHUNK_BYTES), id[16] = "0123456789abcde";

	memset(bytes, 'x', CHUNK_BYTES);
	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		Tm__ChunkStored chunk = TM__CHUNK_STORED__INIT;
		struct arena a;

		chunk.guid = (ProtobufCBinaryData){ sizeof(id), id };
		chunk.n = 9;
		chunk.when = 42;
		chunk.bytes = (ProtobufCBinaryData){ sizes[i], bytes };
		struct log_entry *e = entry_with(&chunk);

		arena_init(&a);
		const uint8_t *at = decode(e, &a)->changes[0]->records[0]->chunk_stored->bytes.data;
		ck_assert(sizes[i] < BULK_CHUNK_MIN_BYTES ||
			  (at > e->at && at + sizes[i] <= e->at + e->bytes));
		arena_free(&a);
		log_entry_unref(&e);
	}
	free(bytes);
}
END_TEST

static void assert_chunk_begins_a_page(const struct log_entry *e)
{
	struct span chunk;

	ck_assert(log_entry_chunk(e, &chunk));
	ck_assert_uint_eq(direct_gap((uintptr_t)chunk.at), 0);
}

/* At the leader, which packs it, and at a follower, which copies it. */
START_TEST(a_chunk_begins_a_page_of_memory)
{
	uint8_t *bytes = calloc(1, CHUNK_BYTES);
	Tm__ChunkStored chunk = TM__CHUNK_STORED__INIT;

	chunk.n = 1u << (7 * _i); /* more or less stands before it */
	chunk.bytes = (ProtobufCBinaryData){ CHUNK_BYTES, bytes };
	struct log_entry *e = entry_with(&chunk);
	struct log_entry *copy = log_entry_new(e->partition, e->seq, e->version, log_entry_span(e));

	assert_chunk_begins_a_page(e);
	assert_chunk_begins_a_page(copy);
	ck_assert(span_eq(log_entry_span(e), log_entry_span(copy)));
	log_entry_unref(&e);
	log_entry_unref(&copy);
	free(bytes);
}
END_TEST

START_TEST(what_is_cut_off_is_corrupt)
{
	uint8_t *bytes = calloc(1, CHUNK_BYTES);
	Tm__ChunkStored chunk = TM__CHUNK_STORED__INIT;

	chunk.bytes = (ProtobufCBinaryData){ CHUNK_BYTES, bytes };
	struct log_entry *e = entry_with(&chunk);
	struct log_entry *less = log_entry_new(e->partition, e->seq, e->version,
					       span_of((const char *)e->at, e->bytes - 100));
	Tm__LogEntry *m = NULL;
	struct arena a;

	arena_init(&a);
	ck_assert_int_eq(log_entry_decode(less, &a, &m), ERR_CORRUPT);
	arena_free(&a);
	log_entry_unref(&e);
	log_entry_unref(&less);
	free(bytes);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("entry");
	TCase *t = tcase_create("entry");

	tcase_add_test(t, a_large_chunk_is_not_copied);
	tcase_add_loop_test(t, a_chunk_begins_a_page_of_memory, 0, 3);
	tcase_add_test(t, what_is_cut_off_is_corrupt);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
