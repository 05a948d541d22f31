/* What SORT and THREAD are made of: base subjects, the index of a mailbox, threads. Their answers
 * are held by tests/blackbox/test_sort.py; here is what a mailbox over sockets is too slow for. */
#include "tests/unit/cpu_time.h"
#include "tests/unit/mail_util.h"
#include "tests/unit/random.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/mail/base_subject.h"
#include "storage/mail/collation.h"
#include "storage/mail/decode.h"
#include "storage/mailbox/sort_chunk.h"
#include "storage/mailbox/sort_order.h"
#include "storage/read/sort_facts.h"
#include "storage/read/thread_tree.h"

#include <glib.h>

static struct test_random r;

/* Of the processor, for what takes minutes if it is not linear. */
enum { QUICK_SECONDS = 30 };

/* RFC 5051, 2: the example, and what it means for words. */
START_TEST(texts_are_prepared_character_by_character)
{
	static const char *const pairs[][2] = {
		{ "\307\204", "Dz\314\214" }, { "a_B", "A_B" },
		{ "\303\251", "E\314\201" },  { "e\314\201", "E\314\201" },
		{ "\303\237", "\303\237" },   { "\357\274\241", "A" },
		{ "x\377y", "X\377Y" },       { "", "" },
	};

	for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
		struct buf b = { 0 };

		collation_put(span_str(pairs[i][0]), &b);
		ck_assert_str_eq(buf_z(&b), pairs[i][1]);
		buf_free(&b);
	}
}
END_TEST

static void repeat(struct buf *b, const char *text, size_t bytes)
{
	while (b->bytes < bytes)
		buf_puts(b, text);
}

START_TEST(a_subject_of_many_parts_takes_no_time)
{
	static const char *const parts[] = {
		"[a]", "Re: ", "[fwd: ", "(fwd)", "[", "re [x] ", " "
	};
	clock_t began = clock();

	for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
		struct buf b = { 0 };

		repeat(&b, parts[i], MIME_FIELD_MAX_BYTES);
		(void)base_subject_make(&b);
		ck_assert_uint_le(b.bytes, MIME_FIELD_MAX_BYTES + 8);
		buf_free(&b);
	}
	assert_cpu_seconds_below(began, QUICK_SECONDS);
}
END_TEST

/* ---- the index ---- */

static struct sort_facts random_facts(uint32_t uid, char texts[SORT_TEXTS][8])
{
	struct sort_facts f = { .uid = uid,
				.size = random_below(&r, 9),
				.arrival = (int64_t)random_below(&r, 9) - 4,
				.sent = (int64_t)random_below(&r, 9) - 4 };

	for (unsigned i = 0; i < SORT_TEXTS; i++) {
		(void)snprintf(texts[i], 8, "%.*u", (int)random_below(&r, 3), random_below(&r, 20));
		f.texts[i] = span_str(texts[i]);
	}
	return f;
}

/* The same rows in an index that never had an order. */
static void same_as_fresh(struct sort_index *x, struct sort_index *fresh, const struct uidset *uids)
{
	const struct sort_row **a, **b;
	uint8_t keys[2];
	uint32_t n = sort_index_rows(x, uids, &a);

	ck_assert_uint_eq(sort_index_rows(fresh, uids, &b), n);
	for (unsigned i = 0; i < 2; i++)
		keys[i] = (uint8_t)((1 + random_below(&r, SORT_KEYS - 1)) |
				    (random_below(&r, 2) * SORT_REVERSE));
	sort_order_make(x, keys, 2, a, n);
	sort_order_make(fresh, keys, 2, b, n);
	for (uint32_t i = 0; i < n; i++)
		ck_assert_uint_eq(a[i]->uid, b[i]->uid);
	free(a);
	free(b);
}

static bool is_even(void *data, uint32_t uid)
{
	(void)data;
	return uid % 2 == 0;
}

START_TEST(new_messages_go_where_a_new_sort_has_them)
{
	struct sort_index *x = sort_index_new();
	struct uidset all = { 0 };
	char texts[SORT_TEXTS][8];

	for (uint32_t uid = 1; uid <= 3000; uid++) {
		struct sort_facts f = random_facts(uid, texts);

		sort_index_lock(x);
		sort_index_add(x, &f);
		sort_index_unlock(x);
		uidset_add(&all, uid);
		if (random_below(&r, 40) != 0)
			continue;
		struct sort_index *fresh = sort_index_new();
		const struct sort_row **rows;
		uint32_t n = sort_index_rows(x, &all, &rows);

		for (uint32_t i = 0; i < n; i++) {
			struct sort_facts g = { .uid = rows[i]->uid,
						.size = rows[i]->size,
						.arrival = rows[i]->arrival,
						.sent = rows[i]->sent };

			for (unsigned t = 0; t < SORT_TEXTS; t++)
				g.texts[t] = sort_index_text(x, rows[i]->texts[t]);
			sort_index_add(fresh, &g);
		}
		free(rows);
		same_as_fresh(x, fresh, &all);
		sort_index_unref(&fresh);
	}
	size_t before = sort_index_bytes(x);

	sort_index_lock(x);
	sort_index_tidy(x, 1500, is_even, NULL);
	ck_assert_uint_eq(sort_index_known(x), 3000);
	const struct sort_row **rows;

	ck_assert_uint_eq(sort_index_rows(x, &all, &rows), 1500);
	ck_assert_uint_eq(rows[0]->uid, 2);
	free(rows);
	sort_index_unlock(x);
	ck_assert_uint_lt(sort_index_bytes(x), before);
	sort_index_unref(&x);
	uidset_free(&all);
}
END_TEST

/* Some messages come and some go between two answers, few or many; sometimes only some are asked
 * for. */
static void change(struct sort_index *x, struct uidset *asked, uint32_t *last)
{
	char texts[SORT_TEXTS][8];

	for (uint32_t n = random_below(&r, 4) == 0 ? random_below(&r, 400) : 2; n > 0; n--) {
		struct sort_facts f = random_facts(++*last, texts);

		if (random_below(&r, 9) > 0) /* else it was gone before anybody looked */
			sort_index_add(x, &f);
		sort_index_know(x, *last);
		uidset_add(asked, *last);
	}
	for (uint32_t n = random_below(&r, 3); n > 0; n--) {
		uint32_t lo = 1 + random_below(&r, *last);

		uidset_remove_range(asked, lo, lo + random_below(&r, random_below(&r, 9) * 30 + 1));
	}
}

START_TEST(kept_orders_are_as_a_new_sort)
{
	struct sort_index *x = sort_index_new();
	struct uidset asked = { 0 }, part = { 0 };
	uint32_t last = 0;

	for (unsigned round = 0; round < 400; round++) {
		uint8_t keys[] = { random_below(&r, 2) == 0 ? SORT_DATE : SORT_SUBJECT,
				   SORT_REVERSE | SORT_SIZE };
		const struct sort_row **rows;
		const uint32_t *uids;

		change(x, &asked, &last);
		uidset_copy(&part, &asked);
		if (random_below(&r, 5) == 0)
			uidset_remove_range(&part, 1, 1 + random_below(&r, last));
		uint32_t count = sort_index_rows(x, &part, &rows);

		ck_assert_uint_eq(sort_index_count(x, &part), count);
		sort_order_make(x, keys, 2, rows, count);
		ck_assert_uint_eq(sort_index_sorted(x, keys, 2, &part, &uids), count);
		for (uint32_t i = 0; i < count; i++)
			ck_assert_uint_eq(rows[i]->uid, uids[i]);
		free(rows);
	}
	ck_assert_uint_gt(uidset_size(&asked), 1000);
	sort_index_unref(&x);
	uidset_free(&asked);
	uidset_free(&part);
}
END_TEST

/* Texts that begin alike for long, are beginnings of each other, or end in NUL bytes. */
static struct span similar_text(char at[static SORT_TEXT_MAX_BYTES])
{
	static const size_t lengths[] = { 0, 1, 6, 7, 8, 9, 14, 15, 16, 30, SORT_TEXT_MAX_BYTES };
	size_t bytes = lengths[random_below(&r, G_N_ELEMENTS(lengths))];

	memset(at, 'm', bytes);
	for (uint32_t n = random_below(&r, 3); n > 0 && bytes > 0; n--) {
		size_t from_end = random_below(&r, bytes < 9 ? (uint32_t)bytes : 9);

		at[bytes - 1 - from_end] = "\0a\377"[random_below(&r, 3)];
	}
	return span_of(at, bytes);
}

START_TEST(many_rows_stand_as_their_pairs_compare)
{
	static const uint8_t all_keys[] = { SORT_SUBJECT, SORT_FROM, SORT_DATE, SORT_SIZE };
	static const uint32_t counts[] = { 1, 2, 48, 49, 1000, 6000 };
	struct sort_index *x = sort_index_new();
	struct uidset uids = { 0 };

	for (uint32_t uid = 1; uid <= counts[_i]; uid++) {
		char texts[2][SORT_TEXT_MAX_BYTES];
		struct sort_facts f = { .uid = uid, .size = random_below(&r, 3) };

		f.sent = (int64_t)random_u64(&r) >> random_below(&r, 64);
		f.texts[SORT_TEXT_SUBJECT] = similar_text(texts[0]);
		f.texts[SORT_TEXT_FROM] = similar_text(texts[1]);
		sort_index_add(x, &f);
		uidset_add(&uids, uid);
	}
	for (unsigned round = 0; round < 30; round++) {
		size_t key_count = 1 + round % 3;
		const struct sort_row **rows;
		uint32_t count = sort_index_rows(x, &uids, &rows), wrong = 0;
		uint8_t keys[3];

		for (size_t i = 0; i < key_count; i++)
			keys[i] = (uint8_t)(all_keys[random_below(&r, sizeof(all_keys))] |
					    random_below(&r, 2) * SORT_REVERSE);
		sort_order_make(x, keys, key_count, rows, count);
		for (uint32_t i = 1; i < count; i++)
			wrong += !sort_order_precedes(x, keys, key_count, rows[i - 1], rows[i]);
		ck_assert_uint_eq(wrong, 0);
		free(rows);
	}
	uidset_free(&uids);
	sort_index_unref(&x);
}
END_TEST

/* Long texts are equal only if all of them is. */
START_TEST(long_texts)
{
	struct sort_index *x = sort_index_new();
	struct buf b = { 0 };
	struct uidset all = { 0 };
	const struct sort_row **rows;

	repeat(&b, "long ", SORT_TEXT_MAX_BYTES * 3);
	for (uint32_t uid = 1; uid <= 3; uid++) {
		struct sort_facts f = { .uid = uid, .texts = { buf_span(&b) } };

		sort_index_add(x, &f);
		b.at[b.bytes - 1] = uid == 1 ? b.at[b.bytes - 1] : 'x';
		uidset_add(&all, uid);
	}
	struct sort_facts f = { .uid = 4, .texts = { buf_span(&b) } };

	sort_index_add(x, &f);
	uidset_add(&all, 4);
	ck_assert_uint_eq(sort_index_rows(x, &all, &rows), 4);
	ck_assert_uint_eq(rows[0]->texts[0], rows[1]->texts[0]);
	ck_assert_uint_ne(rows[0]->texts[0], rows[2]->texts[0]);
	ck_assert_uint_eq(rows[2]->texts[0], rows[3]->texts[0]);
	free(rows);
	buf_free(&b);
	uidset_free(&all);
	sort_index_unref(&x);
}
END_TEST

/* ---- as bytes ---- */

static struct sort_index *random_index(uint32_t messages)
{
	struct sort_index *x = sort_index_new();
	uint64_t parents[3] = { 1, UINT64_MAX, 7 };
	char texts[SORT_TEXTS][8];

	for (uint32_t uid = 1; uid <= messages; uid += 1 + random_below(&r, 3)) {
		struct sort_facts f = random_facts(uid, texts);

		f.reply = random_below(&r, 2) == 0;
		f.message_id = random_below(&r, 5);
		f.parents = parents;
		f.parent_count = random_below(&r, 4);
		sort_index_add(x, &f);
	}
	return x;
}

static void same_rows(struct sort_index *x, struct sort_index *y, const struct uidset *all)
{
	const struct sort_row **a, **b;
	uint32_t n = sort_index_rows(x, all, &a);

	ck_assert_uint_eq(sort_index_rows(y, all, &b), n);
	for (uint32_t i = 0; i < n; i++) {
		ck_assert_uint_eq(a[i]->uid, b[i]->uid);
		ck_assert_uint_eq(a[i]->size, b[i]->size);
		ck_assert_int_eq(a[i]->arrival, b[i]->arrival);
		ck_assert_int_eq(a[i]->sent, b[i]->sent);
		ck_assert_uint_eq(a[i]->message_id, b[i]->message_id);
		ck_assert_uint_eq(a[i]->reply, b[i]->reply);
		ck_assert_uint_eq(a[i]->parent_count, b[i]->parent_count);
		for (uint32_t k = 0; k < a[i]->parent_count; k++)
			ck_assert_uint_eq(sort_index_parents(x, a[i])[k],
					  sort_index_parents(y, b[i])[k]);
		for (unsigned t = 0; t < SORT_TEXTS; t++)
			ck_assert(span_eq(sort_index_text(x, a[i]->texts[t]),
					  sort_index_text(y, b[i]->texts[t])));
	}
	free(a);
	free(b);
}

/* Also into an index that has some of it already, and other texts. */
START_TEST(a_chunk_is_read_back)
{
	struct uidset all = { 0 };
	char texts[SORT_TEXTS][8];
	struct buf chunk = { 0 };

	uidset_add_range(&all, 1, UINT32_MAX);
	for (uint32_t messages = 0; messages < 2000; messages = messages * 3 + 1) {
		struct sort_index *x = random_index(messages), *y = sort_index_new();

		buf_reset(&chunk);
		sort_chunk_put(x, &chunk);
		ck_assert_int_eq(sort_chunk_take(y, buf_span(&chunk)), OK);
		same_rows(x, y, &all);
		ck_assert_int_eq(sort_chunk_take(y, buf_span(&chunk)), OK);
		same_rows(x, y, &all);
		sort_index_unref(&y);

		y = sort_index_new();
		struct sort_facts f = random_facts(1 + messages / 2, texts);

		sort_index_add(y, &f);
		ck_assert_int_eq(sort_chunk_take(y, buf_span(&chunk)), OK);
		uidset_remove_range(&all, 1, 1 + messages / 2);
		same_rows(x, y, &all);
		uidset_add_range(&all, 1, 1 + messages / 2);
		sort_index_unref(&y);
		sort_index_unref(&x);
	}
	buf_free(&chunk);
	uidset_free(&all);
}
END_TEST

START_TEST(damaged_chunks_are_refused_or_harmless)
{
	struct sort_index *x = random_index(100);
	struct buf chunk = { 0 };

	sort_chunk_put(x, &chunk);
	for (size_t i = 0; i < 20000; i++) {
		struct sort_index *y = sort_index_new();
		size_t bytes = i < chunk.bytes ? i : chunk.bytes;
		char *copy = malloc(bytes + 1); /* so that ASan sees its end */

		memcpy(copy, chunk.at, bytes);
		if (i >= chunk.bytes)
			copy[random_below(&r, (uint32_t)bytes)] = (char)random_below(&r, 256);
		int rc = sort_chunk_take(y, span_of(copy, bytes));

		ck_assert(rc == ERR_CORRUPT || i >= chunk.bytes);
		ck_assert(rc == OK || sort_index_known(y) == 0);
		free(copy);
		sort_index_unref(&y);
	}
	buf_free(&chunk);
	sort_index_unref(&x);
}
END_TEST

/* ---- threads ---- */

static uint64_t count_uids(const struct buf *b)
{
	const uint8_t *at = (const uint8_t *)b->at, *end = at + b->bytes;
	uint64_t token, n = 0;
	int64_t depth = 0;

	while (at < end) {
		ck_assert(varint_get(&at, end, &token));
		if (token >= THREAD_UID)
			n++;
		else
			depth += token == THREAD_OPEN ? 1 : -1;
		ck_assert_int_ge(depth, 0);
	}
	ck_assert_int_eq(depth, 0);
	return n;
}

/* Each message names others at random, itself too, or the whole chain is built from both ends. */
START_TEST(tangled_references_end_soon)
{
	enum { MESSAGES = 20000, PARENTS = 20 };
	struct thread_message *m = g_new0(struct thread_message, MESSAGES);
	uint64_t *parents = g_new(uint64_t, (size_t)MESSAGES * PARENTS);
	clock_t began = clock();

	for (unsigned shape = 0; shape < 3; shape++) {
		struct buf out = { 0 };

		for (uint32_t i = 0; i < MESSAGES; i++) {
			uint64_t *p = parents + (size_t)i * PARENTS;

			for (unsigned k = 0; k < PARENTS; k++)
				p[k] = 1 + (shape == 0   ? random_below(&r, MESSAGES)
					    : shape == 1 ? (i + MESSAGES - PARENTS + k) % MESSAGES
							 : (uint64_t)(k % 2 == 0 ? i : 0));
			m[i] = (struct thread_message){ .uid = i + 1,
							.subject = i % 7,
							.reply = i % 3 == 0,
							.sent = random_below(&r, 1000),
							.id = i + 1,
							.parents = p,
							.parent_count = PARENTS };
		}
		for (int kind = THREADS_ORDEREDSUBJECT; kind < THREADS_KINDS; kind++) {
			buf_reset(&out);
			thread_tree_put((enum thread_kind)kind, m, MESSAGES, 7, &out);
			ck_assert_uint_eq(count_uids(&out), MESSAGES);
		}
		buf_free(&out);
	}
	assert_cpu_seconds_below(began, QUICK_SECONDS);
	g_free(m);
	g_free(parents);
}
END_TEST

/* ---- odd mails ---- */

START_TEST(all_mails_can_be_sorted)
{
	glob_t g = mail_fixtures();
	struct sort_maker maker = { 0 };

	for (size_t i = 0; i < g.gl_pathc; i++) {
		struct buf mail = mail_read(g.gl_pathv[i], true);
		struct sort_facts f = { .uid = 1, .arrival = 7 };
		struct arena a;

		arena_init(&a);
		sort_facts_make(&maker, mime_scan_whole(&a, buf_span(&mail)), &f);
		for (unsigned t = 0; t < SORT_TEXTS; t++)
			ck_assert_msg(
				g_utf8_validate(f.texts[t].at, (gssize)f.texts[t].bytes, NULL),
				"%s", g.gl_pathv[i]);
		arena_free(&a);
		buf_free(&mail);
	}
	sort_maker_free(&maker);
	globfree(&g);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("sorting");
	TCase *t = tcase_create("sorting");

	mail_init();
	tcase_set_timeout(t, 120);
	tcase_add_test(t, texts_are_prepared_character_by_character);
	tcase_add_test(t, a_subject_of_many_parts_takes_no_time);
	tcase_add_test(t, new_messages_go_where_a_new_sort_has_them);
	tcase_add_test(t, kept_orders_are_as_a_new_sort);
	tcase_add_loop_test(t, many_rows_stand_as_their_pairs_compare, 0, 6);
	tcase_add_test(t, long_texts);
	tcase_add_test(t, a_chunk_is_read_back);
	tcase_add_test(t, damaged_chunks_are_refused_or_harmless);
	tcase_add_test(t, tangled_references_end_soon);
	tcase_add_test(t, all_mails_can_be_sorted);
	suite_add_tcase(s, t);
	r = random_start("sorting");
	SRunner *runner = srunner_create(s);

	srunner_run_all(runner, CK_NORMAL);
	int failed = srunner_ntests_failed(runner);

	srunner_free(runner);
	return failed != 0;
}
