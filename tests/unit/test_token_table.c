/* test_token_table.c: the words of a text are normalized, numbered once, and sorted. */
#include "storage/index/token_table.h"
#include "storage/mail/collation.h"

#include <check.h>
#include <glib.h>
#include <stdlib.h>

/* Two letters make many tokens repeat, and share their first bytes. */
static void fill_batch(struct token_batch *b, GRand *random)
{
	for (b->count = 0; b->count < TOKEN_BATCH_MAX;) {
		char text[TOKEN_MAX_BYTES] = "";
		int bytes = g_rand_int_range(random, 1, b->count == 0 ? TOKEN_MAX_BYTES + 1 : 16);

		for (int i = 0; i < bytes; i++)
			text[i] = "A\xe3"[g_rand_boolean(random)];
		(void)token_batch_add(b, text[0] == 'A' ? TOKEN_DENSE : TOKEN_WORD,
				      span_of(text, (size_t)bytes));
	}
}

START_TEST(each_token_has_one_number_and_its_place_in_the_order)
{
	GRand *random = g_rand_new_with_seed(1);
	struct token_table t = { 0 };
	struct token_batch b;

	while (t.count < 5000) {
		fill_batch(&b, random);
		token_table_number(&t, &b);
		for (unsigned i = 0; i < b.count; i++)
			ck_assert(span_eq(token_table_text(&t, b.at[i].number),
					  span_of(b.at[i].text, b.at[i].bytes)));
	}
	uint32_t *order = token_table_sort(&t);

	for (uint32_t i = 1; i < t.count; i++) {
		int classes = t.tokens[order[i - 1]].class - t.tokens[order[i]].class;
		int texts = span_compare(token_table_text(&t, order[i - 1]),
					 token_table_text(&t, order[i]));

		ck_assert_int_lt(classes != 0 ? classes : texts, 0);
	}
	free(order);
	token_table_free(&t);
	g_rand_free(random);
}
END_TEST

START_TEST(ascii_is_normalized_alike_in_groups_and_byte_by_byte)
{
	static const char letters[] = "   !@AZ[`az{~\x7f\x1f\t";
	GRand *random = g_rand_new_with_seed(1);
	struct buf text = { 0 }, whole = { 0 }, single = { 0 };
	bool whole_blank = false, single_blank = false;

	for (size_t i = 0; i < 100003; i++) {
		buf_putc(&text, letters[g_rand_int_range(random, 0, sizeof(letters) - 1)]);
		collation_search_put(span_of(text.at + i, 1), &single_blank, &single);
	}
	collation_search_put(buf_span(&text), &whole_blank, &whole);
	ck_assert(span_eq(buf_span(&whole), buf_span(&single)) && whole_blank == single_blank);
	buf_free(&text);
	buf_free(&whole);
	buf_free(&single);
	g_rand_free(random);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("token_table");
	TCase *t = tcase_create("token_table");

	tcase_set_timeout(t, 120);
	tcase_add_test(t, each_token_has_one_number_and_its_place_in_the_order);
	tcase_add_test(t, ascii_is_normalized_alike_in_groups_and_byte_by_byte);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
