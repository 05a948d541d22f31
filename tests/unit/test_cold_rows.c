/* The records of packs become rows: no body and no key is lost or left behind, whatever happened
 * between the leader's decision and the record, and however the entries are batched. */
#include "tests/unit/db_fixture.h"

#include "storage/check/check.h"
#include "storage/state/store_cold.h"

#include <fcntl.h>
#include <glib.h>
#include <stdatomic.h>
#include <unistd.h>

enum { INBOX = 1, SMALL = 1, LARGE = 2, LARGE_BYTES = 200000, CHUNK_IN_PACK_BYTES = 100 };
enum { HEADER_BYTES = 4 };

static const partition_id first = { 0 };
static const char small_text[] = "aaaa, and the rest"; /* put_chunk() writes the same header */

static struct fixture_dir dir;
static struct db *db;
static struct flush_partition partition;
static struct entry_maker maker;
static struct arena arena;
static bool flushes_each_entry;
static uint32_t next_uid;

/* ---- entries ---- */

static void flush(void)
{
	ck_assert_int_eq(flusher_flush_now(db->flusher, false), OK);
	ck_assert_int_eq(atomic_load(&partition.error), OK);
}

static void commit(void)
{
	commit_entry(db, &partition, &maker);
	if (flushes_each_entry)
		flush();
	maker_begin(&maker, 1000);
}

static void store_large_chunk(uint32_t n)
{
	put_chunk(&maker, make_guid(LARGE), n,
		  n == 0 ? MESSAGE_CHUNK_BYTES : LARGE_BYTES - MESSAGE_CHUNK_BYTES, 1000);
	commit();
}

/* Returns the UID. */
static uint32_t add_message(uint8_t body)
{
	uint32_t uid = next_uid++;

	put_message(&maker, INBOX, uid, 100 + maker.seq, make_guid(body),
		    body == LARGE ? NULL : small_text, body == LARGE ? 2 : 0);
	commit();
	return uid;
}

static void expunge(uint32_t uid)
{
	put_expunge(&maker, INBOX, uid, uid, 100 + maker.seq);
	commit();
}

static void collect(uint8_t body)
{
	Tm__BodiesCollected *r = MAKE(&maker, BodiesCollected, bodies_collected, BODIES_COLLECTED);
	ProtobufCBinaryData id = make_bytes(&maker, make_guid(body).b, 16);

	r->guids = &id;
	r->n_guids = 1;
	commit();
}

static Tm__PackName *pack_name(uint8_t pack)
{
	struct key_parts k = { .table = TABLE_PACK,
			       .guid = make_guid(pack),
			       .name = span_str("main") };

	return pack_name_of_key(&k, &arena);
}

static void begin_pack(uint8_t pack)
{
	MAKE(&maker, PackBegun, pack_begun, PACK_BEGUN)->pack = pack_name(pack);
	commit();
}

/* `bodies` has one byte for each body. */
static void finish_pack(uint8_t pack, const char *bodies)
{
	static uint32_t chunk_bytes[] = { CHUNK_IN_PACK_BYTES, CHUNK_IN_PACK_BYTES };
	Tm__BodiesPacked *r = MAKE(&maker, BodiesPacked, bodies_packed, BODIES_PACKED);
	Tm__PackedBody entries[4], *pointers[4];
	Tm__ColdRow rows[4];
	uint8_t key[COLD_KEY_BYTES] = { pack };

	r->pack = pack_name(pack);
	r->bodies = pointers;
	for (size_t i = 0; bodies[i] != '\0'; i++) {
		tm__cold_row__init(&rows[i]);
		rows[i].offset = r->bytes;
		rows[i].size = bodies[i] == LARGE ? LARGE_BYTES : strlen(small_text);
		rows[i].chunk_bytes = chunk_bytes;
		rows[i].n_chunk_bytes = bodies[i] == LARGE ? 2 : 1;
		rows[i].key = (ProtobufCBinaryData){ sizeof(key), key };
		cold_row_describe_header(&rows[i], span_of(small_text, HEADER_BYTES));
		tm__packed_body__init(&entries[i]);
		entries[i].guid = make_bytes(&maker, make_guid((uint8_t)bodies[i]).b, 16);
		entries[i].row = &rows[i];
		pointers[r->n_bodies++] = &entries[i];
		r->bytes += cold_row_packed_bytes(&rows[i]);
	}
	commit();
}

static void write_pack(uint8_t pack, const char *bodies)
{
	begin_pack(pack);
	finish_pack(pack, bodies);
}

static void recall(uint8_t body, uint8_t pack)
{
	Tm__BodiesRecalled *r = MAKE(&maker, BodiesRecalled, bodies_recalled, BODIES_RECALLED);
	Tm__RecalledBody entry = TM__RECALLED_BODY__INIT, *pointer = &entry;

	entry.guid = make_bytes(&maker, make_guid(body).b, 16);
	entry.pack = pack_name(pack);
	r->bodies = &pointer;
	r->n_bodies = 1;
	commit();
}

/* `bodies` has one byte for each damaged body. NULL stands for a missing pack. */
static void record_loss(uint8_t pack, const char *bodies)
{
	Tm__PackExamined *r = MAKE(&maker, PackExamined, pack_examined, PACK_EXAMINED);
	Tm__PackLoss loss = TM__PACK_LOSS__INIT;
	Tm__LostBody entries[4], *pointers[4];

	r->pack = pack_name(pack);
	r->loss = &loss;
	loss.missing = bodies == NULL;
	loss.bodies = pointers;
	for (size_t i = 0; bodies != NULL && bodies[i] != '\0'; i++) {
		tm__lost_body__init(&entries[i]);
		entries[i].guid = make_bytes(&maker, make_guid((uint8_t)bodies[i]).b, 16);
		pointers[loss.n_bodies++] = &entries[i];
	}
	commit();
}

/* `unknown` and `removed` are packs, or 0. */
static void commit_round(uint64_t round, bool continues, uint8_t unknown, uint8_t removed)
{
	Tm__ColdRound *r = MAKE(&maker, ColdRound, cold_round, COLD_ROUND);
	Tm__UnknownPack entry = TM__UNKNOWN_PACK__INIT, *pointer = &entry;
	Tm__PackName *name = pack_name(removed);

	entry.pack = pack_name(unknown);
	r->round = round;
	r->continues = continues;
	r->unknown = &pointer;
	r->n_unknown = unknown != 0;
	r->removed = &name;
	r->n_removed = removed != 0;
	commit();
}

/* ---- rows ---- */

static struct store_snapshot *flushed_snapshot(void)
{
	struct store_snapshot *s;

	flush();
	ck_assert_int_eq(store_snapshot_open(db->store, &s), OK);
	return s;
}

/* Returns NULL if the body has no location. */
static const Tm__ColdRow *location(uint8_t body)
{
	Tm__ColdRow *row = NULL;

	flush();
	int rc = store_cold_newest(db->store, first, make_guid(body), &arena, &row);

	ck_assert(rc == OK || rc == ERR_NOT_FOUND);
	return row;
}

static const Tm__PackRow *pack_row(uint8_t pack)
{
	struct store_snapshot *s = flushed_snapshot();
	Tm__PackRow *row = NULL;
	int rc = store_pack(s, first, pack_name(pack), &arena, &row);

	ck_assert(rc == OK || rc == ERR_NOT_FOUND);
	store_snapshot_close(&s);
	return row;
}

static Tm__PacksAnswer totals(void)
{
	struct store_snapshot *s = flushed_snapshot();
	Tm__PacksAnswer answer;

	ck_assert_int_eq(store_pack_totals(s, first, &arena, &answer), OK);
	store_snapshot_close(&s);
	return answer;
}

static bool is_local(uint8_t body)
{
	struct store_snapshot *s = flushed_snapshot();
	struct message_info info = { .guid = make_guid(body), .chunks = body == LARGE ? 2 : 0 };
	int rc = store_has_local_chunk(s, first, &info);

	ck_assert_int_ge(rc, 0);
	store_snapshot_close(&s);
	return rc;
}

static void assert_packed(uint8_t body, uint8_t pack)
{
	const Tm__ColdRow *row = location(body);

	ck_assert(row != NULL && pack_name_eq(row->pack, pack_name(pack)));
	ck_assert_uint_eq(row->key.data[0], pack);
	ck_assert(span_eq(span_of(row->header.data, row->header.len), span_str("aaaa")));
}

static void assert_live_chunks(uint8_t pack, unsigned chunks)
{
	const Tm__PackRow *row = pack_row(pack);

	ck_assert_uint_eq(row->live_bytes, (uint64_t)chunks * CHUNK_IN_PACK_BYTES);
	ck_assert_int_eq(row->state,
			 chunks > 0 ? TM__PACK_STATE__PACK_LIVE : TM__PACK_STATE__PACK_DEAD);
}

/* The entries of these tests do not maintain the counters of the mailbox. */
static void keep_body_finding(void *data, const char *text)
{
	if (strstr(text, "pack") != NULL || strstr(text, "body") != NULL || strstr(text, "cold"))
		buf_printf(data, "%s\n", text);
}

/* Returns the digest. `expected` is a part of the findings, or NULL if there must be none. */
static uint64_t check(const char *expected)
{
	struct partition_digest digest;
	struct check_result result;
	struct buf findings = { 0 };

	flush();
	ck_assert_int_eq(check_db_digests(db, keep_body_finding, &findings, &result, &digest), OK);
	buf_putc(&findings, '\0');
	ck_assert_msg(expected == NULL ? findings.bytes == 1
				       : strstr(findings.at, expected) != NULL,
		      "findings: %s", findings.at);
	buf_free(&findings);
	return digest.digest;
}

/* Creates a partition with the messages 1 (SMALL) and 2 (LARGE, in bulk/). */
static void open_node(bool flushes)
{
	struct buf why = { 0 };

	dir = dir_make();
	ck_assert_int_eq(
		db_open(&(struct db_options){ .dir = dir.path, .partitions = 1 }, &db, &why), OK);
	partition = (struct flush_partition){ .p = store_pgen(db->store, first) };
	ck_assert_int_eq(flusher_register(db->flusher, &partition), OK);
	flushes_each_entry = flushes;
	next_uid = 1;
	arena_init(&arena);
	maker_init(&maker);
	maker_begin(&maker, 1000);
	put_account(&maker, 1, "ann");
	put_mailbox(&maker, 1, INBOX, "INBOX");
	commit();
	add_message(SMALL);
	store_large_chunk(0);
	store_large_chunk(1);
	add_message(LARGE);
}

/* Returns the digest. */
static uint64_t close_node(void)
{
	uint64_t digest = check(NULL);

	flusher_unregister(db->flusher, &partition);
	db_close(&db);
	arena_free(&maker.a);
	arena_free(&arena);
	dir_remove(&dir);
	return digest;
}

/* ---- histories; each runs with one batch per entry and with few batches ---- */

static void packing_keeps_only_the_header(void)
{
	write_pack(1, "\1\2\1");
	assert_packed(SMALL, 1);
	assert_packed(LARGE, 1);
	ck_assert(!is_local(SMALL) && !is_local(LARGE));
	assert_live_chunks(1, 3);
}

static void repacking_and_collecting_debit_the_packs(void)
{
	write_pack(1, "\1\2");
	write_pack(2, "\2");
	assert_packed(LARGE, 2);
	assert_live_chunks(1, 1);
	commit_round(1, false, 0, 0);
	expunge(1);
	assert_packed(SMALL, 1); /* for the readers that are in progress */
	check(NULL);
	collect(SMALL);
	collect(SMALL);
	collect(LARGE); /* still in use */
	ck_assert(location(SMALL) == NULL);
	assert_live_chunks(1, 0);
	ck_assert_uint_eq(pack_row(1)->death_round, 1);
	assert_live_chunks(2, 2);
}

static void bodies_that_were_deleted_meanwhile_get_no_key(void)
{
	begin_pack(1);
	expunge(1);
	collect(SMALL);
	expunge(2);
	finish_pack(1, "\1\2");
	ck_assert(location(SMALL) == NULL && location(LARGE) == NULL && is_local(LARGE));
	assert_live_chunks(1, 0);
}

static void only_an_open_pack_takes_bodies(void)
{
	finish_pack(1, "\1");
	begin_pack(2);
	commit_round(1, false, 0, 0);
	write_pack(2, "\1");
	write_pack(3, "\2");
	write_pack(3, "\1");
	ck_assert(pack_row(1) == NULL && location(SMALL) == NULL && is_local(SMALL));
	assert_live_chunks(2, 0);
	assert_live_chunks(3, 2);
}

/* A COPY between accounts sends the chunks of the same body again. */
static void a_body_may_arrive_while_it_is_packed(void)
{
	store_large_chunk(0);
	write_pack(1, "\2");
	store_large_chunk(1);
	expunge(2);
	add_message(LARGE);
	collect(LARGE);
	assert_packed(LARGE, 1);
	ck_assert(is_local(LARGE));
	check(NULL);
	write_pack(2, "\2");
	assert_packed(LARGE, 2);
	ck_assert(!is_local(LARGE));
	assert_live_chunks(1, 0);
}

static void a_location_stays_until_all_chunks_are_back(void)
{
	write_pack(1, "\2");
	store_large_chunk(0);
	recall(LARGE, 1);
	assert_packed(LARGE, 1);
	store_large_chunk(1);
	recall(LARGE, 9);
	assert_packed(LARGE, 1);
	recall(LARGE, 1);
	recall(LARGE, 1);
	ck_assert(location(LARGE) == NULL);
	assert_live_chunks(1, 0);
}

static void deleting_the_account_deletes_its_keys(void)
{
	write_pack(1, "\1\2");
	put_account_deleted(&maker, 1, "ann");
	commit();
	Tm__MailboxPurged *r = MAKE(&maker, MailboxPurged, mailbox_purged, MAILBOX_PURGED);

	r->account = 1;
	r->mailbox = INBOX;
	commit();
	collect(SMALL);
	collect(LARGE);
	ck_assert(location(SMALL) == NULL && location(LARGE) == NULL);
	assert_live_chunks(1, 0);
}

static void rounds_count_once_and_spare_live_packs(void)
{
	write_pack(1, "\1");
	write_pack(2, "");
	commit_round(2, false, 7, 0);
	commit_round(1, false, 1, 1);       /* the listing is older than the row */
	commit_round(1, false, 7, 2);       /* of a deposed leader */
	put_mailbox(&maker, 1, 2, "Other"); /* carries a partition row */
	commit();
	ck_assert(totals().round == 1 && totals().unknown_round == 0 && pack_row(7) == NULL);
	assert_live_chunks(1, 1);
	assert_live_chunks(2, 0);
	commit_round(1, true, 7, 2);
	ck_assert(totals().round == 1 && totals().unknown_round == 1 && pack_row(2) == NULL);
	assert_live_chunks(7, 0);
	const Tm__PackTotals *t = totals().totals[0];

	ck_assert(t->live_packs == 1 && t->dead_packs == 1 && t->unknown_packs == 1);
}

static void assert_lost(uint64_t bodies, uint64_t packs, unsigned live_chunks)
{
	const Tm__PackTotals *t = totals().totals[0];

	ck_assert_uint_eq(t->lost_bodies, bodies);
	ck_assert_uint_eq(t->lost_packs, packs);
	ck_assert_uint_eq(t->live_bytes, (uint64_t)live_chunks * CHUNK_IN_PACK_BYTES);
}

static void a_loss_keeps_the_keys_and_ends_with_its_bodies(void)
{
	write_pack(1, "\1\2");
	record_loss(1, NULL);
	assert_lost(2, 1, 0);
	assert_packed(LARGE, 1);
	assert_live_chunks(1, 3);
	record_loss(1, "");
	assert_lost(0, 0, 3);
	record_loss(1, "\2\2\7");
	assert_lost(1, 0, 1);
	write_pack(2, "\2");
	record_loss(1, "\2"); /* it has left */
	record_loss(3, NULL); /* there is no such pack */
	ck_assert(pack_row(1)->loss == NULL);
	record_loss(1, "\1");
	assert_lost(1, 1, 2);
	expunge(1);
	collect(SMALL);
	assert_lost(0, 0, 2);
	ck_assert(pack_row(1)->loss == NULL);
}

static void (*const histories[])(void) = {
	packing_keeps_only_the_header,
	repacking_and_collecting_debit_the_packs,
	bodies_that_were_deleted_meanwhile_get_no_key,
	only_an_open_pack_takes_bodies,
	a_body_may_arrive_while_it_is_packed,
	a_location_stays_until_all_chunks_are_back,
	deleting_the_account_deletes_its_keys,
	rounds_count_once_and_spare_live_packs,
	a_loss_keeps_the_keys_and_ends_with_its_bodies,
};

START_TEST(replicas_get_the_same_rows)
{
	open_node(true);
	histories[_i]();
	uint64_t digest = close_node();

	open_node(false);
	histories[_i]();
	ck_assert_uint_eq(close_node(), digest);
}
END_TEST

/* ---- damage ---- */

START_TEST(a_damaged_chunk_does_not_stop_the_replica)
{
	open_node(true);
	write_pack(1, "\2");
	uint64_t digest = close_node();

	open_node(true);
	char *path = g_build_filename(dir.path, "bulk", "00000001.bulk", NULL);
	int fd = open(path, O_WRONLY);

	ck_assert(fd >= 0 && pwrite(fd, "X", 1, 0) == 1);
	close(fd);
	g_free(path);
	write_pack(1, "\2");
	ck_assert_uint_eq(location(LARGE)->header.len, 0);
	ck_assert_uint_eq(close_node(), digest);
}
END_TEST

/* Checks the node with a row replaced, or deleted if `row` is NULL. */
static void check_with_row(enum table t, struct span key, const ProtobufCMessage *row,
			   const char *expected)
{
	struct kv_batch *b = kv_batch_new(db->state_kv);
	struct buf old = { 0 };
	uint8_t bytes[256];

	ck_assert_int_eq(kv_get(db->state_kv, NULL, table_family(t), key, &old), OK);
	if (row == NULL)
		kv_batch_delete(b, table_family(t), key);
	else
		kv_batch_put(b, table_family(t), key,
			     span_of(bytes, protobuf_c_message_pack(row, bytes)));
	ck_assert_int_eq(kv_write(db->state_kv, b, false), OK);
	check(expected);
	kv_batch_put(b, table_family(t), key, buf_span(&old));
	ck_assert_int_eq(kv_write(db->state_kv, b, false), OK);
	kv_batch_free(&b);
	buf_free(&old);
}

START_TEST(the_check_finds_wrong_rows)
{
	struct key keys[3];

	open_node(true);
	write_pack(1, "\1\2");
	expunge(1);
	struct span cold = key_cold(&keys[0], partition.p, make_guid(LARGE));
	struct span pack = pack_key(&keys[1], partition.p, pack_name(1));
	Tm__PackRow wrong_pack = *pack_row(1);
	Tm__ColdRow wrong_location = *location(LARGE);

	check_with_row(TABLE_COLD, cold, NULL, "body is missing");
	check_with_row(TABLE_PACK, pack, NULL, "has no row");
	check_with_row(TABLE_CANDIDATE, key_candidate(&keys[2], partition.p, make_guid(SMALL)),
		       NULL, "a packed body of");
	wrong_pack.live_bytes--;
	check_with_row(TABLE_PACK, pack, &wrong_pack.base, "live bytes do not match");
	wrong_pack.state = TM__PACK_STATE__PACK_DEAD;
	check_with_row(TABLE_PACK, pack, &wrong_pack.base, "is not live");
	wrong_location.offset++;
	check_with_row(TABLE_COLD, cold, &wrong_location.base, "beyond the end");
	wrong_location.size--;
	check_with_row(TABLE_COLD, cold, &wrong_location.base, "wrong size");
	wrong_location.header.data[0]++;
	check_with_row(TABLE_COLD, cold, &wrong_location.base, "cannot be decoded");
	close_node();
}
END_TEST

START_TEST(a_pack_expires_after_full_rounds_without_unknown_objects)
{
	Tm__PartitionRow p = TM__PARTITION_ROW__INIT;
	Tm__PackRow pack = TM__PACK_ROW__INIT;

	pack.death_round = 5;
	p.cold_round = 36;
	ck_assert(!pack_is_expired(&pack, &p, 30)); /* it is open */
	pack.state = TM__PACK_STATE__PACK_DEAD;
	ck_assert(pack_is_expired(&pack, &p, 30));
	ck_assert(!pack_is_expired(&pack, &p, 31));
	ck_assert(!pack_is_expired(&pack, &p, 0));
	p.cold_unknown_round = 6;
	ck_assert(pack_is_expired(&pack, &p, 30));
	p.cold_unknown_round = 7;
	ck_assert(!pack_is_expired(&pack, &p, 30));
}
END_TEST

/* The rounds of two clusters drift, so some rounds find no new heartbeat of a running clone. */
START_TEST(an_unknown_object_suspends_expiry_for_at_least_a_week)
{
	Tm__PartitionRow p = TM__PARTITION_ROW__INIT;
	Tm__PackRow pack = TM__PACK_ROW__INIT;

	pack.state = TM__PACK_STATE__PACK_DEAD;
	p.cold_round = 2;
	ck_assert(pack_is_expired(&pack, &p, 1));
	p.cold_unknown_round = 2;
	for (; p.cold_round < 9; p.cold_round++)
		ck_assert(!pack_is_expired(&pack, &p, 1));
	ck_assert(pack_is_expired(&pack, &p, 1));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("cold_rows");
	TCase *c = tcase_create("all");

	tcase_set_timeout(c, 120);
	tcase_add_loop_test(c, replicas_get_the_same_rows, 0, G_N_ELEMENTS(histories));
	tcase_add_test(c, a_damaged_chunk_does_not_stop_the_replica);
	tcase_add_test(c, the_check_finds_wrong_rows);
	tcase_add_test(c, an_unknown_object_suspends_expiry_for_at_least_a_week);
	tcase_add_test(c, a_pack_expires_after_full_rounds_without_unknown_objects);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed != 0;
}
