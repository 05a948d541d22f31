/* The records of compressed files in bulk/, and the choice of the files to empty. */
#include "storage/bodies/bulk_choice.h"
#include "storage/bodies/chunk_cache.h"
#include "storage/bodies/chunk_record.h"

#include <check.h>
#include <zstd.h>

enum { FILE_BYTES = 1 << 20, FILES_MAX = 16 };

static const char text[] = "Subject: hello\r\n\r\nhello hello hello hello hello hello hello\r\n";

static struct buf sample_record(void)
{
	struct buf record = { 0 };

	chunk_record_encode(span_str("the key"), span_str(text), bulk_sum(span_str(text)), &record);
	return record;
}

START_TEST(a_record_returns_its_key_and_chunk)
{
	struct buf record = sample_record();
	struct chunk_header header;
	char chunk[sizeof(text)] = "";

	ck_assert(chunk_record_verify(buf_span(&record), &header));
	ck_assert(span_eq(header.key, span_str("the key")));
	ck_assert(chunk_record_decode(buf_span(&record), &header, chunk));
	ck_assert_str_eq(chunk, text);
	buf_free(&record);
}
END_TEST

START_TEST(the_cache_returns_a_chunk_only_for_its_own_place)
{
	struct chunk_cache *cache = chunk_cache_new();
	const struct bulk_place place = { BULK_COMPRESSED | 1, sizeof(text), 100, 7, 50 };
	struct bulk_place others[] = { place, place, place, place };
	char chunk[sizeof(text)] = "";

	others[0].file++;
	others[1].at++;
	others[2].sum += UINT64_C(1) << 32;
	others[3].bytes--;
	ck_assert(!chunk_cache_get(cache, &place, chunk));
	chunk_cache_put(cache, &place, text);
	for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
		ck_assert(!chunk_cache_get(cache, &others[i], chunk));
	ck_assert(chunk_cache_get(cache, &place, chunk));
	ck_assert_str_eq(chunk, text);
	chunk_cache_free(&cache);
}
END_TEST

START_TEST(zstd_reads_a_record)
{
	struct buf record = sample_record();
	char chunk[sizeof(text)] = "";

	ck_assert_uint_eq(ZSTD_decompress(chunk, sizeof(chunk), record.at, record.bytes),
			  strlen(text));
	ck_assert_str_eq(chunk, text);
	buf_free(&record);
}
END_TEST

START_TEST(each_flipped_bit_and_each_truncation_is_detected)
{
	struct buf record = sample_record();
	struct chunk_header header;
	uint8_t *at = (uint8_t *)record.at;

	for (size_t bit = 0; bit < record.bytes * 8; bit++) {
		at[bit / 8] ^= (uint8_t)(1U << bit % 8);
		ck_assert_msg(!chunk_record_verify(buf_span(&record), &header), "bit %zu", bit);
		at[bit / 8] ^= (uint8_t)(1U << bit % 8);
		ck_assert(!chunk_record_verify(span_of(at, bit / 8), &header));
	}
	buf_free(&record);
}
END_TEST

/* Takes the sizes of full files, and returns a bit for each chosen one. */
static unsigned chosen_of(const uint64_t *sizes, size_t count, uint16_t partitions)
{
	const struct choice_rules rules = { .file_bytes = FILE_BYTES, .compresses = true };
	struct file_usage files[FILES_MAX], *pointers[FILES_MAX];
	unsigned chosen = 0;

	for (size_t i = 0; i < count; i++) {
		files[i] = (struct file_usage){
			.file = { BULK_COMPRESSED | (uint32_t)(i + 1), sizes[i], true, true },
			.live_bytes = sizes[i],
			.partition = (uint16_t)(i % partitions),
		};
		pointers[i] = &files[i];
	}
	bulk_choose(&rules, pointers, count);
	for (size_t i = 0; i < count; i++)
		chosen |= (unsigned)files[i].is_chosen << i;
	return chosen;
}

START_TEST(eight_short_files_of_a_partition_are_merged_without_longer_ones)
{
	const uint64_t sizes[] = { 9000, 100, 100, 100, 100, 200, 100, 100, 100, FILE_BYTES };

	ck_assert_uint_eq(chosen_of(sizes, 8, 1), 0);
	ck_assert_uint_eq(chosen_of(sizes, 10, 1), 0x1fe);
	ck_assert_uint_eq(chosen_of(sizes, 10, 2), 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("chunk_record");
	TCase *t = tcase_create("chunk_record");

	tcase_add_test(t, a_record_returns_its_key_and_chunk);
	tcase_add_test(t, the_cache_returns_a_chunk_only_for_its_own_place);
	tcase_add_test(t, zstd_reads_a_record);
	tcase_add_test(t, each_flipped_bit_and_each_truncation_is_detected);
	tcase_add_test(t, eight_short_files_of_a_partition_are_merged_without_longer_ones);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
