/* test_pack_format.c: the names and the chunks of packs (storage/pack/pack_format.h). */
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/pack/pack_format.h"

#include <check.h>
#include <glib.h>
#include <stdlib.h>

static const char TEXT[] = "Subject: old\r\n\r\nA secret that is worth keeping.\r\n";

static struct pack_body body_of_size(uint64_t size)
{
	return (struct pack_body){ .guid = { { 1, 2, 3 } }, .size = size, .key = { 4, 5, 6 } };
}

START_TEST(chunks_of_all_sizes_open_again)
{
	static const size_t sizes[] = { 0, 1, MESSAGE_CHUNK_BYTES, MESSAGE_CHUNK_BYTES + 1 };
	struct pack_body b = body_of_size(sizes[_i]);
	struct buf plain = { 0 }, stored = { 0 }, opened = { 0 };

	buf_reserve(&plain, 1);
	while (plain.bytes < b.size)
		buf_putc(&plain, (char)g_random_int());
	for (uint32_t n = 0; n < pack_chunk_count(b.size); n++) {
		struct span chunk = span_of(plain.at + (size_t)n * MESSAGE_CHUNK_BYTES,
					    pack_chunk_bytes(b.size, n));

		buf_reset(&stored);
		uint32_t length = pack_seal_chunk(&b, n, chunk, &stored);

		ck_assert_uint_eq(length, stored.bytes);
		ck_assert_int_eq(pack_open_chunk(&b, n, buf_span(&stored), &opened), OK);
	}
	ck_assert(span_eq(buf_span(&plain), buf_span(&opened)));
	buf_free(&plain);
	buf_free(&stored);
	buf_free(&opened);
}
END_TEST

START_TEST(a_chunk_opens_only_unchanged_and_in_its_place)
{
	struct pack_body b = body_of_size(MESSAGE_CHUNK_BYTES + strlen(TEXT));
	struct pack_body other_id = b, other_key = b, other_size = b;
	struct buf stored = { 0 }, out = { 0 };

	other_id.guid.b[15] ^= 1;
	other_key.key[31] ^= 1;
	other_size.size++;
	pack_seal_chunk(&b, 1, span_str(TEXT), &stored);
	ck_assert_ptr_null(memmem(stored.at, stored.bytes, "secret", 6));
	ck_assert_int_eq(pack_open_chunk(&other_id, 1, buf_span(&stored), &out), ERR_CORRUPT);
	ck_assert_int_eq(pack_open_chunk(&other_key, 1, buf_span(&stored), &out), ERR_CORRUPT);
	ck_assert_int_eq(pack_open_chunk(&other_size, 1, buf_span(&stored), &out), ERR_CORRUPT);
	ck_assert_int_eq(pack_open_chunk(&b, 0, buf_span(&stored), &out), ERR_CORRUPT);
	ck_assert_int_eq(pack_open_chunk(&b, 2, buf_span(&stored), &out), ERR_CORRUPT);
	for (size_t i = 0; i < stored.bytes; i++) {
		ck_assert_int_eq(pack_open_chunk(&b, 1, span_of(stored.at, i), &out), ERR_CORRUPT);
		stored.at[i] ^= 1;
		ck_assert_int_eq(pack_open_chunk(&b, 1, buf_span(&stored), &out), ERR_CORRUPT);
		stored.at[i] ^= 1;
	}
	ck_assert_uint_eq(out.bytes, 0);
	buf_free(&stored);
	buf_free(&out);
}
END_TEST

/* Python's cryptography package and the zstd program made this chunk from the documented format. */
START_TEST(format_1_stays_readable)
{
	static const char chunk[] = "JvqFLQymXYB2zmk+7EXq6A0zlJ7BtNrGWjUo9NkWueyUHdKh41GwfsrU"
				    "rD+4lwXQJmaSbfshRn0tbwg+kRv9OoNKv8aNAS75hNShBVy7";
	struct pack_body b = body_of_size(MESSAGE_CHUNK_BYTES + strlen(TEXT));
	struct buf out = { 0 };
	gsize bytes;
	guchar *stored = g_base64_decode(chunk, &bytes);

	ck_assert_int_eq(pack_open_chunk(&b, 1, span_of(stored, bytes), &out), OK);
	ck_assert(span_eq(buf_span(&out), span_str(TEXT)));
	g_free(stored);
	buf_free(&out);
}
END_TEST

START_TEST(only_names_of_packs_are_recognized)
{
	char prefix[PACK_OBJECT_NAME_BYTES], name[PACK_OBJECT_NAME_BYTES];
	pack_id id = { { 0xab, [15] = 1 } }, parsed;

	pack_object_prefix(prefix, "c", (partition_id){ 7 });
	pack_object_name(name, "c", (partition_id){ 7 }, id);
	ck_assert_str_eq(name, "c/7/ab000000000000000000000000000001");
	ck_assert(pack_object_parse(name, prefix, &parsed));
	ck_assert_mem_eq(parsed.b, id.b, sizeof(id.b));
	ck_assert(!pack_object_parse("c/70/ab000000000000000000000000000001", prefix, &parsed));
	ck_assert(!pack_object_parse("c/7/AB000000000000000000000000000001", prefix, &parsed));
	ck_assert(!pack_object_parse("c/7/ab000000000000000000000000000001.tmp", prefix, &parsed));
	ck_assert(!pack_object_parse("c/7/", prefix, &parsed));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("pack_format");
	TCase *t = tcase_create("all");

	tcase_add_loop_test(t, chunks_of_all_sizes_open_again, 0, 4);
	tcase_add_test(t, a_chunk_opens_only_unchanged_and_in_its_place);
	tcase_add_test(t, format_1_stays_readable);
	tcase_add_test(t, only_names_of_packs_are_recognized);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
