/* The chunks of bodies that a log keeps in bulk/: its entries are the same bytes as without, after
 * a restart and after any failure of the disk that passes. */
#include "tests/unit/log_node.h"
#include "tests/unit/storage_records.h"

#include "storage/base/crash_point.h"
#include "storage/base/limits.h"

enum { PARTITIONS = 2, ENTRIES = 6, SMALL = 3 /* the seq of one without a chunk */ };

static void entries_make(struct log_entry *ret[static ENTRIES])
{
	struct entry_maker m;

	maker_init(&m);
	for (uint32_t i = 0; i < ENTRIES; i++) {
		maker_begin(&m, 1700000000 + i);
		maker_dedup(&m, (uint8_t)i, i, "a result");
		put_chunk(&m, (guid){ .b = { (uint8_t)i } }, i,
			  m.seq + 1 == SMALL ? 1000 : MESSAGE_CHUNK_BYTES - i, 1700000000);
		ret[i] = maker_end(&m);
	}
	arena_free(&m.a);
}

struct compared {
	struct log_entry **entries;
	size_t next;
};

static int compare(void *data, struct log_entry **e)
{
	struct compared *c = data;

	ck_assert_uint_eq((*e)->seq.v, c->entries[c->next]->seq.v);
	ck_assert_uint_eq((*e)->version, 1);
	ck_assert(span_eq(log_entry_span(*e), log_entry_span(c->entries[c->next])));
	ck_assert_int_eq(atomic_load(&(*e)->placed), (*e)->seq.v != SMALL);
	c->next++;
	return OK;
}

static void check(struct node *n, struct log_entry **entries, size_t from)
{
	struct compared c = { entries, from };

	ck_assert_int_eq(log_read(n->log, (partition_id){ 0 }, entries[from]->seq, compare, &c),
			 OK);
	ck_assert_uint_eq(c.next, ENTRIES);
}

static size_t settled(struct node *n)
{
	struct bulk_file *files;
	size_t count = bulk_files(n->bulk, &files), sum = 0;

	for (size_t i = 0; i < count; i++)
		sum += files[i].settled;
	free(files);
	return sum;
}

START_TEST(entries_are_the_same)
{
	struct node n = { .dir = dir_make() };
	struct log_entry *entries[ENTRIES];
	struct log_write w = { .done = ignore_result, .entries = entries, .count = ENTRIES };

	entries_make(entries);
	node_open(&n, PARTITIONS);
	log_submit(n.log, &w);
	ck_assert_int_eq(log_step(n.log), OK);
	for (size_t i = 0; i < ENTRIES; i++)
		ck_assert_int_eq(atomic_load(&entries[i]->placed), entries[i]->seq.v != SMALL);
	check(&n, entries, 0);
	bulk_end_file(n.bulk, 1);
	ck_assert_uint_eq(settled(&n), 0); /* the log refers to it */
	node_close(&n);

	node_open(&n, PARTITIONS);
	check(&n, entries, 0);
	ck_assert_uint_eq(settled(&n), 0);
	w = (struct log_write){ .done = ignore_result,
				.truncate = true,
				.truncate_to = { { 4 }, 1 } };
	log_submit(n.log, &w);
	ck_assert_int_eq(log_step(n.log), OK);
	check(&n, entries, 4);
	ck_assert_uint_eq(settled(&n), 0);
	w = (struct log_write){ .done = ignore_result,
				.truncate = true,
				.truncate_to = { { 6 }, 1 } };
	log_submit(n.log, &w);
	ck_assert_int_eq(log_step(n.log), OK);
	ck_assert_uint_eq(settled(&n), 1);
	node_close(&n);
	for (size_t i = 0; i < ENTRIES; i++)
		log_entry_unref(&entries[i]);
	dir_remove(&n.dir);
}
END_TEST

/* The disk is full for a moment, wherever that is noticed. */
START_TEST(a_full_disk_passes)
{
	struct log_entry *entries[ENTRIES];
	bool fired = true;

	entries_make(entries);
	for (uint64_t nth = 1; fired; nth++) {
		struct node n = { .dir = dir_make() };
		struct log_write w = { .done = ignore_result,
				       .entries = entries,
				       .count = ENTRIES };

		node_open(&n, PARTITIONS);
		log_submit(n.log, &w);
		fault_fail_nth(nth, ERR_NO_SPACE);
		int rc = log_step(n.log);
		fired = fault_fired();
		fault_fail_nth(0, OK);
		if (rc == ERR_NO_SPACE)
			rc = log_step(n.log);
		ck_assert_int_eq(rc, OK);
		ck_assert_int_eq(w.result, OK);
		node_close(&n);
		node_open(&n, PARTITIONS);
		check(&n, entries, 0);
		node_close(&n);
		dir_remove(&n.dir);
	}
	for (size_t i = 0; i < ENTRIES; i++)
		log_entry_unref(&entries[i]);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("log_bulk");
	TCase *t = tcase_create("log_bulk");
	SRunner *r;
	int failed;

	tcase_set_timeout(t, 60);
	tcase_add_test(t, entries_are_the_same);
	tcase_add_test(t, a_full_disk_passes);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
