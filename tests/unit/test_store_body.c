/* Reading cold bodies: store_body() over a real RocksDB and an object store in memory. */
#include "tests/unit/await.h"
#include "tests/unit/store_node.h"

#include "storage/base/limits.h"
#include "storage/cold/cold_cache.h"
#include "storage/objects/object_backend.h"
#include "storage/state/cold_rows.h"
#include "storage/state/store_body.h"

#include <pthread.h>

enum { HEADER_BYTES = 100, SMALL_BYTES = 20 * 1000, BODIES = 100, CACHE_BYTES = 64 << 20 };

static const partition_id first_partition = { 0 };

static struct world {
	struct node node;
	struct object_stores *objects;
	struct cold_cache *cache;
	struct buf packs[2];
	char text[3UL * MESSAGE_CHUNK_BYTES]; /* body n begins at offset n */

	_Atomic unsigned requests;
	_Atomic bool stalls;
	bool has_no_bytes; /* requests succeed without writing */
	int error;
	void (*on_request)(void);
} w;

static int attempt(struct object_backend *b, struct object_attempt *a)
{
	const struct buf *pack = &w.packs[a->name[strlen(a->name) - 1] - '0'];

	(void)b;
	w.requests++;
	while (w.stalls && !object_attempt_is_cancelled(a))
		usleep(5000);
	if (w.on_request != NULL)
		w.on_request();
	if (w.error != OK || w.has_no_bytes)
		return w.error;
	if (a->offset + a->bytes > pack->bytes)
		return pack->bytes == 0 ? ERR_NOT_FOUND : ERR_CORRUPT;
	memcpy(a->to, pack->at + a->offset, a->bytes);
	return OK;
}

static void free_nothing(struct object_backend *b)
{
	(void)b;
}

static void configure(const char *store, uint64_t cache_bytes)
{
	static struct object_backend backend = { attempt, free_nothing };
	const struct cold_settings settings = { .store_count = 1,
						.cache_bytes = cache_bytes,
						.timeout_ms = 600000 };

	object_stores_configure(w.objects, &settings,
				&(struct object_store_setup){ store, false, &backend, "" });
}

static void set_up(void)
{
	uint32_t x = 1;

	w = (struct world){ .objects = object_stores_new(NULL) };
	for (size_t i = 0; i < sizeof(w.text); i++)
		w.text[i] = (char)((x = x * 1664525 + 1013904223) >> 24);
	node_make(&w.node);
	configure("main", 0);
	ck_assert_int_eq(cold_cache_open(w.objects, "cluster", true, &w.cache), OK);
	store_set_cold_cache(w.node.store, w.cache);
}

static void tear_down(void)
{
	node_free(&w.node);
	cold_cache_close(&w.cache);
	object_stores_free(&w.objects);
	buf_free(&w.packs[0]);
	buf_free(&w.packs[1]);
}

/* Without a value, it deletes the row. */
static void write_row(enum table t, struct span key, struct span value)
{
	struct kv_batch *b = kv_batch_new(w.node.kv);

	if (value.at == NULL)
		kv_batch_delete(b, table_family(t), key);
	else
		kv_batch_put(b, table_family(t), key, value);
	ck_assert_int_eq(kv_write(w.node.kv, b, false), OK);
	kv_batch_free(&b);
}

/* Appends body `n` to one of the two packs. */
static void pack(uint8_t n, size_t size, uint8_t into)
{
	struct pack_body body = { make_guid(n), size, { n, into } };
	pack_id id = { .b[PACK_ID_BYTES - 1] = into };
	Tm__PackName name = TM__PACK_NAME__INIT;
	Tm__PackRow pack_row = TM__PACK_ROW__INIT;
	Tm__ColdRow row = TM__COLD_ROW__INIT;
	uint32_t chunks[3];
	uint8_t encoded[1024];
	struct key k;

	name.store = (char *)(uintptr_t) "main";
	name.id = (ProtobufCBinaryData){ sizeof(id.b), id.b };
	row.pack = &name;
	row.offset = w.packs[into].bytes;
	row.size = size;
	row.key = (ProtobufCBinaryData){ sizeof(body.key), body.key };
	row.header = (ProtobufCBinaryData){ HEADER_BYTES, (uint8_t *)w.text + n };
	row.header_bytes = HEADER_BYTES;
	row.chunk_bytes = chunks;
	row.n_chunk_bytes = pack_chunk_count(size);
	for (uint32_t i = 0; i < row.n_chunk_bytes; i++)
		chunks[i] = pack_seal_chunk(&body, i,
					    span_of(w.text + n + (size_t)i * MESSAGE_CHUNK_BYTES,
						    pack_chunk_bytes(size, i)),
					    &w.packs[into]);
	pack_row.bytes = w.packs[into].bytes;
	write_row(TABLE_COLD, key_cold(&k, w.node.f.p, body.guid),
		  span_of(encoded, tm__cold_row__pack(&row, encoded)));
	write_row(TABLE_PACK, pack_key(&k, w.node.f.p, &name),
		  span_of(encoded, tm__pack_row__pack(&pack_row, encoded)));
}

/* Also checks the bytes. */
static int read_range(struct store *s, uint8_t n, size_t offset, size_t bytes)
{
	struct buf b = { 0 };
	int rc = store_body(s, first_partition, make_guid(n), offset, bytes, &b);

	ck_assert(rc != OK || span_eq(buf_span(&b), span_of(w.text + n + offset, bytes)));
	buf_free(&b);
	return rc;
}

static int read_small(uint8_t n)
{
	return read_range(w.node.store, n, 0, SMALL_BYTES);
}

START_TEST(a_body_takes_one_request_and_its_header_none)
{
	const size_t size = 2UL * MESSAGE_CHUNK_BYTES + 5;
	struct store *view = store_view_open(w.node.store, "ann", NULL);

	pack(1, size, 0);
	ck_assert_int_eq(read_range(view, 1, 3, HEADER_BYTES - 3), OK);
	ck_assert_int_eq(read_range(store_in_memory(w.node.store), 1, 0, size), ERR_WOULD_WAIT);
	ck_assert_uint_eq(w.requests, 0);
	for (size_t at = 0; at < size; at += 50000)
		ck_assert_int_eq(read_range(view, 1, at, size - at < 50000 ? size - at : 50000),
				 OK);
	ck_assert_uint_eq(w.requests, 1);
	ck_assert_int_eq(read_range(view, 2, 0, 1), ERR_NOT_FOUND);
	store_view_close(&view);
	ck_assert_int_eq(read_range(w.node.store, 1, 0, HEADER_BYTES + 1), OK);
	ck_assert_uint_eq(w.requests, 2); /* there is no cache */
}
END_TEST

START_TEST(no_failure_looks_like_an_expunge)
{
	const int errors[] = { ERR_NOT_FOUND, ERR_CORRUPT, ERR_DENIED, ERR_TIMED_OUT,
			       ERR_BUSY,      ERR_IO,      ERR_CLOSED };

	configure("main", CACHE_BYTES);
	pack(1, SMALL_BYTES, 0);
	for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++) {
		w.error = errors[i];
		ck_assert_int_eq(read_small(1), ERR_UNAVAILABLE);
	}
	w.error = OK;
	w.packs[0].at[SMALL_BYTES / 2] ^= 1;
	ck_assert_int_eq(read_small(1), ERR_UNAVAILABLE);
	w.packs[0].at[SMALL_BYTES / 2] ^= 1;
	ck_assert_int_eq(read_small(1), OK); /* the damaged bytes were not cached */
	configure("other", 0);
	ck_assert_int_eq(read_small(1), ERR_UNAVAILABLE);
	store_set_cold_cache(w.node.store, NULL);
	ck_assert_int_eq(read_small(1), ERR_UNAVAILABLE);
	ck_assert_int_eq(read_range(w.node.store, 1, 0, HEADER_BYTES), OK);
}
END_TEST

static void drain_first(void)
{
	struct key k;

	write_row(TABLE_BODY, key_body(&k, w.node.f.p, make_guid(1), false, 0),
		  span_of(w.text + 1, SMALL_BYTES));
	write_row(TABLE_COLD, key_cold(&k, w.node.f.p, make_guid(1)), (struct span){ 0 });
	buf_reset(&w.packs[0]);
}

static void repack_first(void)
{
	w.on_request = NULL;
	pack(1, SMALL_BYTES, 1);
	buf_reset(&w.packs[0]);
}

static const struct kv_ops *real_ops;

static int drain_and_snapshot(struct kv *kv, struct kv_snapshot **ret)
{
	kv->ops = real_ops;
	drain_first();
	return real_ops->snapshot(kv, ret);
}

START_TEST(a_body_that_moves_is_found)
{
	struct kv_ops ops = *(real_ops = w.node.kv->ops);

	pack(1, SMALL_BYTES, 0);
	ops.snapshot = drain_and_snapshot;
	if (_i == 0)
		w.node.kv->ops = &ops;
	else
		w.on_request = _i == 1 ? drain_first : repack_first;
	ck_assert_int_eq(read_small(1), OK);
	ck_assert_uint_eq(w.requests, (unsigned)_i);
}
END_TEST

START_TEST(sequential_misses_read_ahead)
{
	configure("main", CACHE_BYTES);
	for (uint8_t n = 1; n <= (uint8_t)BODIES; n++)
		pack(n, SMALL_BYTES, 0);
	for (uint8_t n = 1; n <= (uint8_t)BODIES; n++)
		ck_assert_int_eq(read_small(_i == 0 ? n : BODIES + 1 - n), OK);
	ck_assert_uint_eq(w.requests, 4); /* 20 KB, 512 KiB, 1 MiB and the rest */
}
END_TEST

START_TEST(read_ahead_beyond_a_truncation_does_no_harm)
{
	configure("main", CACHE_BYTES);
	for (uint8_t n = 1; n <= 3; n++)
		pack(n, SMALL_BYTES, 0);
	w.packs[0].bytes--;
	for (uint8_t n = 1; n <= 3; n++)
		ck_assert_int_eq(read_small(n), n < 3 ? OK : ERR_UNAVAILABLE);
}
END_TEST

struct waiter {
	pthread_t thread;
	struct store *view;
	_Atomic bool stop;
	int rc;
};

static _Atomic unsigned ended_waits;

static void *run_waiter(void *data)
{
	struct waiter *x = data;

	x->rc = read_range(x->view, 1, 0, SMALL_BYTES);
	ended_waits++;
	return NULL;
}

/* One of ann's reads is refused. Bob's waits, until it is cancelled. */
START_TEST(waits_are_limited_by_account)
{
	enum { ANN = COLD_WAITING_PER_ACCOUNT + 1 };
	struct waiter all[ANN + 1] = { 0 };
	unsigned refused = 0;

	pack(1, SMALL_BYTES, 0);
	w.stalls = true;
	for (unsigned i = 0; i <= ANN; i++) {
		if (i == ANN)
			await(ended_waits == 1);
		all[i].view = store_view_open(w.node.store, i < ANN ? "ann" : "bob", &all[i].stop);
		ck_assert_int_eq(pthread_create(&all[i].thread, NULL, run_waiter, &all[i]), 0);
	}
	all[ANN].stop = true;
	await(ended_waits == 2);
	ck_assert_int_eq(all[ANN].rc, ERR_CLOSED);
	w.stalls = false;
	for (unsigned i = 0; i <= ANN; i++) {
		pthread_join(all[i].thread, NULL);
		store_view_close(&all[i].view);
		refused += all[i].rc == ERR_UNAVAILABLE;
	}
	ck_assert_uint_eq(refused, 1);
}
END_TEST

/* CC2 */
START_TEST(claims_cannot_hold_memory)
{
	enum { COUNT = COLD_WORKING_BYTES / COLD_EXTENT_MAX_BYTES + 1 };
	struct cold_fetch f = { .range.end = COLD_EXTENT_MAX_BYTES, .needed_end = 1 };
	struct cold_wait wait = { .account = "ann" };
	struct cold_extent *claimed[COUNT];
	struct buf b = { 0 };

	w.has_no_bytes = true;
	ck_assert(cold_cache_locate(w.cache, "main", first_partition, (pack_id){ 0 },
				    &f.range.object));
	const struct cold_range nothing = { f.range.object, 0, 0 };

	for (unsigned i = 0; i < COUNT; i++) {
		claimed[i] = cold_cache_fetch(w.cache, &f);
		ck_assert_int_eq(cold_cache_await(w.cache, claimed[i], &nothing, &wait, &b), OK);
	}
	ck_assert_int_eq(cold_cache_await(w.cache, claimed[0], &nothing, &wait, &b), ERR_MISSING);
	for (unsigned i = 0; i < COUNT; i++)
		cold_cache_release(w.cache, claimed[i]);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_body");
	TCase *t = tcase_create("store_body");

	tcase_set_timeout(t, 120);
	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_test(t, a_body_takes_one_request_and_its_header_none);
	tcase_add_test(t, no_failure_looks_like_an_expunge);
	tcase_add_loop_test(t, a_body_that_moves_is_found, 0, 3);
	tcase_add_loop_test(t, sequential_misses_read_ahead, 0, 2);
	tcase_add_test(t, read_ahead_beyond_a_truncation_does_no_harm);
	tcase_add_test(t, waits_are_limited_by_account);
	tcase_add_test(t, claims_cannot_hold_memory);
	suite_add_tcase(s, t);

	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
