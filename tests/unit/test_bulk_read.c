/* How much of a compressed chunk is decoded when it is written, read and verified. */
#include "tests/unit/storage_fixture.h"

#include "storage/base/crash_point.h"
#include "storage/base/file.h"
#include "storage/bodies/bulk_mover.h"
#include "storage/bodies/chunk_record.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/kv/keys.h"

#include <fcntl.h>
#include <unistd.h>

enum { AT_RECORD_SUM = 8, AT_SUMMED = 16 };

static const char *const headers[] = { "From: ann\r\nSubject: hello\r\n\r\n", "From: ann\n\n",
				       "\r\n" };

static struct {
	struct fixture_dir dir;
	struct bulk *bulk;
	struct kv *kv;
	struct bulk_mover *mover;
	struct key key;
	struct buf chunk, got;
} node;

static bool is_open(void *data)
{
	(void)data;
	return true;
}

static int announce(void *data)
{
	(void)data;
	return OK;
}

static void set_up(void)
{
	static const struct compression_gate gate = { .is_open = is_open, .announce = announce };

	node.dir = dir_make();
	node.bulk = bulk_make(&node.dir);
	bulk_set_gate(node.bulk, &gate);
	ck_assert(bulk_compresses(node.bulk));
	node.kv = kv_bulk_new(kv_make(&node.dir, false), node.bulk);
	node.mover = bulk_mover_new(node.kv);
}

static void tear_down(void)
{
	buf_free(&node.chunk);
	buf_free(&node.got);
	bulk_mover_free(&node.mover);
	kv_close(&node.kv);
	bulk_close(&node.bulk);
	dir_remove(&node.dir);
}

/* Fills node.chunk, and returns the key that it has as chunk `n` of a body. */
static struct span make_chunk(const char *header, uint32_t n)
{
	buf_reset(&node.chunk);
	buf_puts(&node.chunk, header);
	for (unsigned line = 0; node.chunk.bytes < MESSAGE_CHUNK_BYTES; line++)
		buf_printf(&node.chunk, "line %u\r\n", line * line);
	node.chunk.bytes = MESSAGE_CHUNK_BYTES;
	return key_body(&node.key, (struct pgen){ { 0 }, 1 }, (guid){ { 1 } }, false, n);
}

static struct bulk_place place_of(struct span key)
{
	struct bulk_place place;

	ck_assert_int_eq(bulk_mover_commit(node.mover), OK);
	ck_assert_int_eq(kv_bulk_place(node.kv, NULL, key, &place), OK);
	return place;
}

static struct bulk_place store_chunk(struct span key)
{
	ck_assert_int_eq(bulk_mover_add(node.mover, key, buf_span(&node.chunk),
					&(struct chunk_origin){ .kind = ORIGIN_NOWHERE }),
			 OK);
	return place_of(key);
}

/* Returns how many bytes were decoded. */
static size_t read_prefix(struct span key, size_t wanted)
{
	ck_assert_int_eq(kv_get_prefix(node.kv, KV_ALL, key, wanted, &node.got), OK);
	ck_assert_mem_eq(node.got.at, node.chunk.at, node.got.bytes);
	return node.got.bytes;
}

static int verify_stored(struct bulk_place place)
{
	struct bulk_check check = { .place = place };

	bulk_verify_many(node.bulk, &check, 1, false);
	return check.result;
}

/* Changes a byte near the end of the record, and its checksum too if that should hide it. */
static void damage_record(struct span key, const struct bulk_place *place, bool is_hidden)
{
	char dir[PATH_MAX], path[PATH_MAX];
	struct buf record = { 0 };

	ck_assert_int_eq(bulk_read_record(node.bulk, key, place, &record), OK);
	record.at[record.bytes - 100] ^= 1;
	if (is_hidden)
		be64_put((uint8_t *)record.at + AT_RECORD_SUM,
			 bulk_sum(span_of(record.at + AT_SUMMED, record.bytes - AT_SUMMED)));
	int fd =
		open(bulk_path(path, file_join(dir, node.dir.path, "bulk"), place->file), O_WRONLY);

	ck_assert_int_eq(file_write(fd, place->at, record.at, record.bytes), OK);
	close(fd);
	buf_free(&record);
}

START_TEST(a_header_is_decoded_alone_and_is_not_cached_as_the_chunk)
{
	struct span key = make_chunk(headers[_i], 0);
	size_t header_bytes = strlen(headers[_i]);

	store_chunk(key);
	ck_assert_uint_eq(read_prefix(key, header_bytes), header_bytes);
	ck_assert_uint_eq(read_prefix(key, 1), header_bytes);
	ck_assert_uint_eq(read_prefix(key, header_bytes + 1), MESSAGE_CHUNK_BYTES);
	ck_assert_uint_eq(read_prefix(key, 1), MESSAGE_CHUNK_BYTES); /* now it is cached */
}
END_TEST

/* Such a record is like all those of 0.15.0. */
START_TEST(a_record_without_a_block_for_the_header_is_decoded_whole)
{
	struct span key = _i == 0 ? make_chunk("", 0) : make_chunk(headers[0], 1);

	store_chunk(key);
	ck_assert_uint_eq(read_prefix(key, 1), MESSAGE_CHUNK_BYTES);
}
END_TEST

START_TEST(damage_after_the_header_fails_every_kind_of_read)
{
	struct span key = make_chunk(headers[0], 0);
	const struct bulk_place place = store_chunk(key);

	ck_assert_int_eq(verify_stored(place), OK);
	ck_assert_int_eq(bulk_verify(node.bulk, &place), OK);
	damage_record(key, &place, false);
	ck_assert_int_eq(kv_get_prefix(node.kv, KV_ALL, key, 1, &node.got), ERR_CORRUPT);
	ck_assert_int_eq(verify_stored(place), ERR_CORRUPT);
	ck_assert_int_eq(bulk_verify(node.bulk, &place), ERR_CORRUPT);
}
END_TEST

START_TEST(a_full_verification_decodes_even_a_cached_chunk)
{
	struct span key = make_chunk(headers[0], 0);
	const struct bulk_place place = store_chunk(key);

	ck_assert_int_eq(kv_get(node.kv, NULL, KV_BODY, key, &node.got), OK);
	damage_record(key, &place, true);
	ck_assert_int_eq(verify_stored(place), OK);
	ck_assert_int_eq(bulk_verify(node.bulk, &place), ERR_CORRUPT);
}
END_TEST

START_TEST(neighbors_share_a_read_but_not_their_damage)
{
	enum { COUNT = 12, DAMAGED = 4 };
	struct bulk_check checks[COUNT + 1] = { [COUNT] = { .place = BULK_PLACE_LOST } };

	for (uint32_t n = 0; n < COUNT; n++) {
		struct span key = make_chunk("", n);

		ck_assert_int_eq(bulk_mover_add(node.mover, key, buf_span(&node.chunk),
						&(struct chunk_origin){ .kind = ORIGIN_NOWHERE }),
				 OK);
	}
	for (uint32_t n = 0; n < COUNT; n++) /* in reverse */
		checks[n].place = place_of(make_chunk("", COUNT - 1 - n));
	damage_record(make_chunk("", COUNT - 1 - DAMAGED), &checks[DAMAGED].place, false);
	uint64_t reads = crash_point_passed("bulk.read");

	fault_fail_nth((uint64_t)_i, ERR_IO); /* the shared read, unless it is 0 */
	bulk_verify_many(node.bulk, checks, COUNT + 1, false);
	for (size_t i = 0; i <= COUNT; i++)
		ck_assert_int_eq(checks[i].result, i == DAMAGED || i == COUNT ? ERR_CORRUPT : OK);
	ck_assert_uint_le(crash_point_passed("bulk.read") - reads, _i == 0 ? 2 : 2 + COUNT);
}
END_TEST

START_TEST(a_chunk_that_is_compressed_incorrectly_keeps_its_place)
{
	struct span key = make_chunk(headers[0], 0), chunk = buf_span(&node.chunk);
	const struct chunk_origin from = { ORIGIN_PLACE,
					   bulk_add(node.bulk, chunk, bulk_sum(chunk)) };
	struct kv_batch *batch = kv_batch_new(node.kv);

	ck_assert_int_eq(bulk_write(node.bulk), OK);
	kv_batch_put_place(batch, KV_BODY, key, &from.place);
	ck_assert_int_eq(kv_write(node.kv, batch, false), OK);
	kv_batch_free(&batch);
	node.chunk.at[1000] ^= 1; /* as by faulty memory, after it was read and verified */
	ck_assert_int_eq(bulk_mover_add(node.mover, key, chunk, &from), ERR_IO);
	ck_assert_uint_eq(place_of(key).file, from.place.file);
	node.chunk.at[1000] ^= 1;
	ck_assert_int_eq(bulk_mover_add(node.mover, key, chunk, &from), OK);
	ck_assert(bulk_is_compressed(place_of(key).file));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("bulk_read");
	TCase *t = tcase_create("bulk_read");

	tcase_set_timeout(t, 120);
	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_loop_test(t, a_header_is_decoded_alone_and_is_not_cached_as_the_chunk, 0,
			    G_N_ELEMENTS(headers));
	tcase_add_loop_test(t, a_record_without_a_block_for_the_header_is_decoded_whole, 0, 2);
	tcase_add_test(t, damage_after_the_header_fails_every_kind_of_read);
	tcase_add_test(t, a_full_verification_decodes_even_a_cached_chunk);
	tcase_add_loop_test(t, neighbors_share_a_read_but_not_their_damage, 0, 2);
	tcase_add_test(t, a_chunk_that_is_compressed_incorrectly_keeps_its_place);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
