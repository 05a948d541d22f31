/* Repairs between three data directories: which replica a repair takes its rows from, and that
 * neither busy cores nor a replica that has stopped responding slow it down. */
#include "tests/unit/await.h"
#include "tests/unit/db_fixture.h"

#include "storage/base/thread.h"
#include "storage/scrub/rebuild.h"
#include "storage/scrub/repair_server.h"
#include "storage/state/store_body.h"
#include "storage/state/store_cold.h"

#include <glib.h>

enum { LOCAL = 1, SECOND, THIRD }; /* the nodes */
enum { INBOX = 1, SMALL = 1, LARGE = 2, LARGE_CHUNKS = 8, HEADER_BYTES = 4 };

static const partition_id first = { 0 };
static const char text[] = "head, and the rest";

static struct test_node {
	struct fixture_dir dir;
	struct db *db;
	struct flush_partition partition;
	struct entry_maker maker;
	struct repair_server *server;
	unsigned calls, answers_left;
} nodes[THIRD + 1];

static struct arena arena;
static _Atomic unsigned times_given_way;

void __wrap_thread_give_way(struct thread_pace *p);

void __wrap_thread_give_way(struct thread_pace *p)
{
	(void)p;
	times_given_way++;
}

/* ---- the network ---- */

static bool is_enabled(void *data)
{
	(void)data;
	return true;
}

static unsigned list_replicas(void *data, partition_id p, uint32_t ret[static REPAIR_REPLICAS_MAX])
{
	(void)data, (void)p;
	ret[0] = SECOND;
	ret[1] = THIRD;
	return 2;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): the type is that of struct repair_peers */
static unsigned list_no_nodes(void *data, uint32_t ret[static REPAIR_NODES_MAX])
{
	(void)data, (void)ret;
	return 0;
}

static int call(void *data, uint32_t id, struct span request, unsigned timeout_ms, struct buf *ret)
{
	(void)data, (void)timeout_ms;
	nodes[id].calls++;
	if (nodes[id].answers_left == 0)
		return ERR_TIMED_OUT;
	nodes[id].answers_left--;
	repair_server_answer(nodes[id].server, LOCAL, request, ret);
	return OK;
}

static void refuse_pause(void *data, partition_id p)
{
	(void)data, (void)p;
	ck_abort_msg("the sources should have been enough");
}

static const struct repair_peers peers = { .is_enabled = is_enabled,
					   .replicas = list_replicas,
					   .nodes = list_no_nodes,
					   .call = call,
					   .pause = refuse_pause };

/* ---- the nodes ---- */

static void open_db(struct test_node *n)
{
	const struct db_options o = { .dir = n->dir.path,
				      .partitions = 1,
				      .tolerates_damage = true };
	struct buf why = { 0 };

	ck_assert_int_eq(db_open(&o, &n->db, &why), OK);
	buf_free(&why);
	n->partition =
		(struct flush_partition){ .p = store_pgen(n->db->store, first), .keeps_log = true };
	ck_assert_int_eq(flusher_register(n->db->flusher, &n->partition), OK);
	n->server = repair_server_new(n->db, &peers, NULL);
}

static void close_db(struct test_node *n)
{
	repair_server_free(&n->server);
	flusher_unregister(n->db->flusher, &n->partition);
	db_close(&n->db);
}

static void commit(struct test_node *n)
{
	commit_entry(n->db, &n->partition, &n->maker);
	ck_assert_int_eq(flusher_flush_now(n->db->flusher, false), OK);
	maker_begin(&n->maker, 1000);
}

/* All nodes are at the same entry. They have a message, and chunks for several batches of rows. */
static void set_up(void)
{
	arena_init(&arena);
	for (struct test_node *n = &nodes[LOCAL]; n <= &nodes[THIRD]; n++) {
		*n = (struct test_node){ .dir = dir_make(), .answers_left = UINT_MAX };
		open_db(n);
		maker_init(&n->maker);
		maker_begin(&n->maker, 1000);
		put_account(&n->maker, 1, "ann");
		put_mailbox(&n->maker, 1, INBOX, "INBOX");
		put_message(&n->maker, INBOX, 1, 2, make_guid(SMALL), text, 0);
		commit(n);
		for (uint32_t i = 0; i < LARGE_CHUNKS; i++) {
			put_chunk(&n->maker, make_guid(LARGE), i, MESSAGE_CHUNK_BYTES, 1000);
			commit(n);
		}
	}
}

static void tear_down(void)
{
	for (struct test_node *n = &nodes[LOCAL]; n <= &nodes[THIRD]; n++) {
		close_db(n);
		arena_free(&n->maker.a);
		dir_remove(&n->dir);
	}
	arena_free(&arena);
}

/* Truncates the local tables of a column family, so that none of its rows can be read. */
static void damage_family(const char *family)
{
	struct test_node *n = &nodes[LOCAL];
	char *property = g_strdup_printf("name%s", family);
	unsigned damaged = 0;
	struct kv_file *files;

	ck_assert_int_eq(kv_flush(n->db->state_kv), OK);
	size_t count = kv_files(n->db->state_kv, &files);

	close_db(n);
	for (size_t i = 0; i < count; i++) {
		char *path = g_strdup_printf("%s/state/%s", n->dir.path, files[i].name), *bytes;
		gsize size;

		ck_assert(g_file_get_contents(path, &bytes, &size, NULL));
		if (files[i].kind == KV_FILE_TABLE &&
		    memmem(bytes, size, property, strlen(property)) != NULL)
			damaged += truncate(path, (off_t)size / 2) == 0;
		g_free(bytes);
		g_free(path);
	}
	ck_assert_uint_gt(damaged, 0);
	free(files);
	g_free(property);
	open_db(n);
}

/* Moves the message's body into a pack, which deletes its chunk. */
static void pack_message(struct test_node *n)
{
	const struct key_parts name = { .table = TABLE_PACK,
					.guid = make_guid(9),
					.name = span_str("main") };
	Tm__PackedBody body = TM__PACKED_BODY__INIT, *bodies = &body;
	Tm__ColdRow row = TM__COLD_ROW__INIT;
	uint8_t key[COLD_KEY_BYTES] = { 0 };
	uint32_t chunk_bytes = 100;

	MAKE(&n->maker, PackBegun, pack_begun, PACK_BEGUN)->pack = pack_name_of_key(&name, &arena);
	Tm__BodiesPacked *r = MAKE(&n->maker, BodiesPacked, bodies_packed, BODIES_PACKED);

	row.size = strlen(text);
	row.chunk_bytes = &chunk_bytes;
	row.n_chunk_bytes = 1;
	row.key = (ProtobufCBinaryData){ sizeof(key), key };
	cold_row_describe_header(&row, span_of(text, HEADER_BYTES));
	body.guid = make_bytes(&n->maker, make_guid(SMALL).b, 16);
	body.row = &row;
	r->pack = pack_name_of_key(&name, &arena);
	r->bodies = &bodies;
	r->n_bodies = 1;
	r->bytes = cold_row_packed_bytes(&row);
	commit(n);
}

static bool never_pause(void *data, size_t bytes)
{
	(void)data, (void)bytes;
	return true;
}

/* Returns the number of rows that other nodes have sent. */
static uint64_t rebuild(void)
{
	uint64_t fetched = 0;
	const struct rebuild_options o = { .db = nodes[LOCAL].db,
					   .peers = &peers,
					   .pacer = { never_pause, NULL },
					   .fetched_rows = &fetched };

	ck_assert_int_eq(rebuild_state(&o), OK);
	ck_assert_int_eq(atomic_load(&nodes[LOCAL].partition.error), OK); /* it keeps its entry */
	return fetched;
}

static void assert_message_is_readable(void)
{
	struct buf body = { 0 };

	ck_assert_int_eq(store_body_local(nodes[LOCAL].db->store, first, make_guid(SMALL), 0,
					  strlen(text), &body),
			 OK);
	ck_assert(span_eq(buf_span(&body), span_str(text)));
	buf_free(&body);
}

/* ---- RB2 ---- */

START_TEST(bodies_come_from_a_later_replica)
{
	nodes[THIRD].answers_left = 0;
	put_mailbox(&nodes[SECOND].maker, 1, INBOX + 1, "Later");
	commit(&nodes[SECOND]);
	damage_family("body");
	ck_assert_uint_gt(rebuild(), 0);
	assert_message_is_readable();
}
END_TEST

START_TEST(bodies_do_not_come_from_a_later_replica_with_packs)
{
	pack_message(&nodes[SECOND]);
	damage_family("body");
	ck_assert_uint_gt(rebuild(), 0);
	assert_message_is_readable();
}
END_TEST

/* The replay of the pack's record takes the header from the body, which this node has deleted. */
START_TEST(bodies_do_not_come_from_later_local_rows_with_packs)
{
	Tm__ColdRow *row;

	pack_message(&nodes[LOCAL]);
	damage_family("flags");
	ck_assert_uint_gt(rebuild(), 0);
	ck_assert_int_eq(
		store_cold_newest(nodes[LOCAL].db->store, first, make_guid(SMALL), &arena, &row),
		OK);
	ck_assert(span_eq(span_of(row->header.data, row->header.len), span_of(text, HEADER_BYTES)));
}
END_TEST

/* ---- speed ---- */

START_TEST(a_rebuild_does_not_wait_for_a_silent_replica_in_every_batch)
{
	enum { ANSWERS = 2, ATTEMPTS = 2 }; /* it opens its source, and reports no packs */

	nodes[SECOND].answers_left = ANSWERS;
	damage_family("body");
	rebuild();
	assert_message_is_readable();
	ck_assert_uint_eq(nodes[SECOND].calls, ANSWERS + 2 * ATTEMPTS); /* one batch, and CLOSE */
}
END_TEST

static struct scrubber *new_scrubber(void)
{
	static const _Atomic unsigned none_stopped;

	return scrubber_new(&(struct scrubber_options){ .db = nodes[LOCAL].db,
							.dir = nodes[LOCAL].dir.path,
							.peers = &peers,
							.stopped_partitions = &none_stopped });
}

START_TEST(reads_wait_for_a_silent_replica_only_once)
{
	damage_family("body");
	struct scrubber *s = new_scrubber();

	nodes[SECOND].answers_left = 0;
	assert_message_is_readable();
	unsigned calls = nodes[SECOND].calls;

	ck_assert_uint_gt(calls, 0);
	assert_message_is_readable();
	ck_assert_uint_eq(nodes[SECOND].calls, calls);
	nodes[SECOND].answers_left = UINT_MAX; /* it is still asked when it is needed */
	nodes[THIRD].answers_left = 0;
	assert_message_is_readable();
	scrubber_free(&s);
}
END_TEST

static struct scrub_figures figures_of(struct scrubber *s)
{
	struct scrub_figures f;

	scrubber_figures(s, &f);
	return f;
}

START_TEST(only_the_background_pass_gives_way)
{
	damage_family("body");
	ck_assert_int_eq(db_start(nodes[LOCAL].db), OK);
	struct scrubber *s = new_scrubber();

	assert_message_is_readable(); /* which finds the damage */
	ck_assert_int_eq(scrubber_start(s), OK);
	await(figures_of(s).repaired > 0);
	ck_assert_uint_eq(times_given_way, 0);
	scrubber_run_now(s);
	await(figures_of(s).finished > 0);
	ck_assert_uint_eq(times_given_way, 0);
	scrubber_set_limits(s, &(struct scrub_limits){ 2000, 1 << 30, 100 });
	await(times_given_way > 0);
	scrubber_stop(s);
	close_db(&nodes[LOCAL]);
	scrubber_free(&s);
	open_db(&nodes[LOCAL]);
	assert_message_is_readable();
}
END_TEST

int main(void)
{
	Suite *s = suite_create("repair");
	TCase *c = tcase_create("all");

	tcase_set_timeout(c, 120);
	tcase_add_checked_fixture(c, set_up, tear_down);
	tcase_add_test(c, bodies_come_from_a_later_replica);
	tcase_add_test(c, bodies_do_not_come_from_a_later_replica_with_packs);
	tcase_add_test(c, bodies_do_not_come_from_later_local_rows_with_packs);
	tcase_add_test(c, a_rebuild_does_not_wait_for_a_silent_replica_in_every_batch);
	tcase_add_test(c, reads_wait_for_a_silent_replica_only_once);
	tcase_add_test(c, only_the_background_pass_gives_way);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed != 0;
}
