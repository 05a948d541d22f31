/* test_etcd_json.c: bodies for etcd's gateway, byte for byte, and its answers, odd ones too; the
 * values of the coordinator's keys. */
#include "replication/coordinator/coordinator_rows.h"
#include "replication/coordinator/etcd_json.h"
#include "storage/base/base64.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <check.h>
#include <stdlib.h>

static void check_buf(struct buf *b, const char *expected)
{
	buf_putc(b, '\0');
	ck_assert_str_eq(b->at, expected);
	buf_free(b);
}

static struct etcd_cas cas(const char *key, uint64_t revision, const char *value)
{
	return (struct etcd_cas){ span_str(key), revision, span_str(value), 0 };
}

/* ---- bodies ---- */

START_TEST(one_swap)
{
	struct buf b = { 0 };
	struct etcd_cas c = cas("/a", 17, "v");

	etcd_put_txn(&b, &c, 1);
	check_buf(&b, "{\"compare\":[{\"key\":\"L2E=\",\"target\":\"MOD\",\"result\":\"EQUAL\","
		      "\"mod_revision\":\"17\"}],"
		      "\"success\":[{\"request_put\":{\"key\":\"L2E=\",\"value\":\"dg==\"}}],"
		      "\"failure\":[{\"request_range\":{\"key\":\"L2E=\"}}]}");
}
END_TEST

START_TEST(one_creation_under_a_lease)
{
	struct buf b = { 0 };
	struct etcd_cas c = cas("/a", 0, "v");

	c.lease = INT64_MAX;
	etcd_put_txn(&b, &c, 1);
	check_buf(&b, "{\"compare\":[{\"key\":\"L2E=\",\"target\":\"MOD\",\"result\":\"EQUAL\","
		      "\"mod_revision\":\"0\"}],"
		      "\"success\":[{\"request_put\":{\"key\":\"L2E=\",\"value\":\"dg==\","
		      "\"lease\":\"9223372036854775807\"}}],"
		      "\"failure\":[{\"request_range\":{\"key\":\"L2E=\"}}]}");
}
END_TEST

START_TEST(two_swaps)
{
	struct buf b = { 0 };
	struct etcd_cas c[2] = { cas("/a", 17, "v"), cas("/b", 18, "") };

	etcd_put_txn(&b, c, 2);
	check_buf(&b,
		  "{\"success\":["
		  "{\"request_txn\":{\"compare\":[{\"key\":\"L2E=\",\"target\":\"MOD\",\"result\":"
		  "\"EQUAL\",\"mod_revision\":\"17\"}],"
		  "\"success\":[{\"request_put\":{\"key\":\"L2E=\",\"value\":\"dg==\"}}],"
		  "\"failure\":[{\"request_range\":{\"key\":\"L2E=\"}}]}},"
		  "{\"request_txn\":{\"compare\":[{\"key\":\"L2I=\",\"target\":\"MOD\",\"result\":"
		  "\"EQUAL\",\"mod_revision\":\"18\"}],"
		  "\"success\":[{\"request_put\":{\"key\":\"L2I=\",\"value\":\"\"}}],"
		  "\"failure\":[{\"request_range\":{\"key\":\"L2I=\"}}]}}"
		  "]}");
}
END_TEST

START_TEST(other_bodies)
{
	struct buf b = { 0 };

	etcd_put_range(&b, &(struct etcd_range){ .key = span_str("/a") });
	check_buf(&b, "{\"key\":\"L2E=\"}");
	etcd_put_range(&b, &(struct etcd_range){ span_str("/a"), span_str("/b"), 1000, 0, false });
	check_buf(&b, "{\"key\":\"L2E=\",\"range_end\":\"L2I=\",\"limit\":\"1000\"}");
	etcd_put_range(&b, &(struct etcd_range){ span_str("/a"), span_str("/b"), 1000, 7, true });
	check_buf(&b, "{\"key\":\"L2E=\",\"range_end\":\"L2I=\",\"limit\":\"1000\","
		      "\"revision\":\"7\",\"sort_target\":\"MOD\",\"sort_order\":\"DESCEND\"}");
	etcd_put_watch(&b, span_str("/a"), span_str("/b"), 8);
	check_buf(&b, "{\"create_request\":{\"key\":\"L2E=\",\"range_end\":\"L2I=\","
		      "\"start_revision\":\"8\",\"progress_notify\":true}}");
	etcd_put_lease_grant(&b, 10);
	check_buf(&b, "{\"TTL\":\"10\"}");
	etcd_put_lease_id(&b, 12);
	check_buf(&b, "{\"ID\":\"12\"}");
}
END_TEST

/* ---- answers to a txn ---- */

#define HEADER(revision) \
	"\"header\":{\"cluster_id\":\"14841639068965178418\",\"member_id\":\"1\"," \
	"\"revision\":\"" revision "\",\"raft_term\":\"2\"}"
#define KV(key, revision, value) \
	"{\"key\":\"" key "\",\"create_revision\":\"2\",\"mod_revision\":\"" revision \
	"\",\"version\":\"1\",\"value\":\"" value "\"}"
#define DONE \
	"\"succeeded\":true,\"responses\":[{\"response_put\":{\"header\":{\"revision\":\"3\"}}}]"
#define FAILED(kvs) "\"responses\":[{\"response_range\":{\"header\":{\"revision\":\"2\"}," kvs "}}]"
#define THERE       FAILED("\"kvs\":[" KV("L2E=", "2", "dg==") "],\"count\":\"1\"")

enum fate { SUCCEEDED, STANDS, ABSENT, NO_ANSWER };

static const struct {
	const char *what;
	long status;
	const char *body;
	enum fate fate;
} single[] = {
	{ "it succeeded", 200, "{" HEADER("3") "," DONE "}", SUCCEEDED },
	{ "it failed", 200, "{" HEADER("3") "," THERE "}", STANDS },
	{ "it failed and says false", 200, "{" HEADER("3") ",\"succeeded\":false," THERE "}",
	  STANDS },
	{ "there is no such key", 200, "{" HEADER("3") "," FAILED("\"count\":\"0\"") "}", ABSENT },
	{ "fields we do not know", 200, "{\"new\":[1,{}]," HEADER("3") "," DONE "}", SUCCEEDED },
	{ "not 200", 503, "{" HEADER("3") "," DONE "}", NO_ANSWER },
	{ "another 2xx", 204, "{" HEADER("3") "," DONE "}", NO_ANSWER },
	{ "no status at all", 0, "", NO_ANSWER },
	{ "nothing", 200, "", NO_ANSWER },
	{ "no JSON", 200, "<html>502 Bad Gateway</html>", NO_ANSWER },
	{ "cut", 200, "{" HEADER("3") ",\"succeeded\":true,\"resp", NO_ANSWER },
	{ "something behind it", 200, "{" HEADER("3") "," DONE "}{", NO_ANSWER },
	{ "no object", 200, "[]", NO_ANSWER },
	{ "no header", 200, "{" DONE "}", NO_ANSWER },
	{ "an empty header", 200, "{\"header\":{}," DONE "}", NO_ANSWER },
	{ "a header that is no object", 200, "{\"header\":\"x\"," DONE "}", NO_ANSWER },
	{ "no revision", 200, "{\"header\":{\"cluster_id\":\"1\"}," DONE "}", NO_ANSWER },
	{ "no cluster", 200, "{\"header\":{\"revision\":\"1\"}," DONE "}", NO_ANSWER },
	{ "a number that is no string", 200,
	  "{\"header\":{\"cluster_id\":\"1\",\"revision\":3}," DONE "}", NO_ANSWER },
	{ "a negative revision", 200,
	  "{\"header\":{\"cluster_id\":\"1\",\"revision\":\"-3\"}," DONE "}", NO_ANSWER },
	{ "a revision beyond uint64", 200,
	  "{\"header\":{\"cluster_id\":\"1\",\"revision\":\"18446744073709551616\"}," DONE "}",
	  NO_ANSWER },
	{ "a header twice", 200, "{" HEADER("3") "," HEADER("4") "," DONE "}", NO_ANSWER },
	{ "a header and an error", 200, "{\"error\":\"etcdserver: request timed out\",\"code\":14}",
	  NO_ANSWER },
	{ "succeeded, but read", 200, "{" HEADER("3") ",\"succeeded\":true," THERE "}", NO_ANSWER },
	{ "failed, but wrote", 200, "{" HEADER("3") ",\"responses\":[{\"response_put\":{}}]}",
	  NO_ANSWER },
	{ "succeeded is a text", 200,
	  "{" HEADER("3") ",\"succeeded\":\"true\",\"responses\":[{\"response_put\":{}}]}",
	  NO_ANSWER },
	{ "no responses", 200, "{" HEADER("3") ",\"succeeded\":true}", NO_ANSWER },
	{ "two responses", 200,
	  "{" HEADER("3") ",\"succeeded\":true,\"responses\":[{\"response_put\":{}},"
			  "{\"response_put\":{}}]}",
	  NO_ANSWER },
	{ "another key", 200,
	  "{" HEADER("3") "," FAILED("\"kvs\":[" KV("L2I=", "2", "dg==") "]") "}", NO_ANSWER },
	{ "two rows", 200,
	  "{" HEADER("3") "," FAILED(
		  "\"kvs\":[" KV("L2E=", "2", "dg==") "," KV("L2E=", "2", "dg==") "]") "}",
	  NO_ANSWER },
	{ "a row without a revision", 200,
	  "{" HEADER("3") "," FAILED("\"kvs\":[{\"key\":\"L2E=\"}]") "}", NO_ANSWER },
	{ "a value that is not base64", 200,
	  "{" HEADER("3") "," FAILED("\"kvs\":[" KV("L2E=", "2", "dg=") "]") "}", NO_ANSWER },
	{ "a row that is no object", 200, "{" HEADER("3") "," FAILED("\"kvs\":[7]") "}",
	  NO_ANSWER },
	{ "rows that are no array", 200, "{" HEADER("3") "," FAILED("\"kvs\":{}") "}", NO_ANSWER },
};

START_TEST(answers_to_one_swap)
{
	struct etcd_cas c = cas("/a", 1, "w");
	struct etcd_reply reply = { single[_i].status, span_str(single[_i].body) };
	struct etcd_txn txn = { 0 };
	struct arena a;

	arena_init(&a);
	int rc = etcd_take_txn(&reply, &c, 1, &a, &txn);
	ck_assert_msg((rc == ERR_BAD_INPUT) == (single[_i].fate == NO_ANSWER), "%s: %d",
		      single[_i].what, rc);
	if (rc == OK) {
		ck_assert_uint_eq(txn.header.cluster, 14841639068965178418u);
		ck_assert_uint_eq(txn.header.revision, 3);
		ck_assert_int_eq(txn.outcomes[0].succeeded, single[_i].fate == SUCCEEDED);
		ck_assert_int_eq(txn.outcomes[0].exists, single[_i].fate == STANDS);
	}
	if (rc == OK && txn.outcomes[0].exists) {
		ck_assert_uint_eq(txn.outcomes[0].row.mod_revision, 2);
		ck_assert(span_eq(txn.outcomes[0].row.value, span_str("v")));
	}
	arena_free(&a);
}
END_TEST

#define BATCH(inner) "{" HEADER("3") ",\"succeeded\":true,\"responses\":[" inner "]}"
#define INNER(what)  "{\"response_txn\":{\"header\":{}," what "}}"

static const struct {
	const char *body;
	int rc;
} batches[] = {
	{ BATCH(INNER(THERE) "," INNER(DONE)), OK },
	{ BATCH(INNER(DONE) "," INNER(DONE)), OK },
	{ BATCH(INNER(DONE)), ERR_BAD_INPUT },
	{ BATCH(INNER(DONE) "," INNER(DONE) "," INNER(DONE)), ERR_BAD_INPUT },
	{ BATCH(INNER(DONE) "," INNER(THERE)), ERR_BAD_INPUT }, /* the other key */
	{ BATCH(INNER(DONE) ",{}"), ERR_BAD_INPUT },
	{ BATCH(INNER(DONE) ",{\"response_put\":{}}"), ERR_BAD_INPUT },
	{ "{" HEADER("3") ",\"responses\":[" INNER(DONE) "," INNER(DONE) "]}", ERR_BAD_INPUT },
	{ "{" HEADER("3") "," DONE "}", ERR_BAD_INPUT },
};

START_TEST(answers_to_two_swaps)
{
	struct etcd_cas c[2] = { cas("/a", 1, "w"), cas("/b", 1, "w") };
	struct etcd_reply reply = { 200, span_str(batches[_i].body) };
	struct etcd_txn txn;
	struct arena a;

	arena_init(&a);
	ck_assert_int_eq(etcd_take_txn(&reply, c, 2, &a, &txn), batches[_i].rc);
	if (batches[_i].rc == OK) {
		ck_assert_int_eq(txn.outcomes[0].succeeded, _i != 0);
		ck_assert(txn.outcomes[1].succeeded);
	}
	arena_free(&a);
}
END_TEST

/* No cut of an answer is an answer, and none harms. */
START_TEST(cut_answers)
{
	const char *whole = batches[0].body;
	struct etcd_cas c[2] = { cas("/a", 1, "w"), cas("/b", 1, "w") };
	struct etcd_txn txn;
	struct arena a;

	arena_init(&a);
	for (size_t n = 0; n < strlen(whole); n++) {
		char *cut = malloc(n + 1); /* of exactly that size, for ASan */

		memcpy(cut, whole, n);
		struct etcd_reply reply = { 200, span_of(cut, n) };
		ck_assert_int_eq(etcd_take_txn(&reply, c, 2, &a, &txn), ERR_BAD_INPUT);
		free(cut);
	}
	arena_free(&a);
}
END_TEST

/* ---- other answers ---- */

static int take_range(const char *body, struct arena *a, struct etcd_rows *ret)
{
	return etcd_take_range(&(struct etcd_reply){ 200, span_str(body) }, a, ret);
}

START_TEST(answers_to_a_range)
{
	struct etcd_rows r;
	struct arena a;

	arena_init(&a);
	ck_assert_int_eq(take_range("{" HEADER("9") "}", &a, &r), OK);
	ck_assert_uint_eq(r.count, 0);
	ck_assert(!r.more);
	ck_assert_int_eq(take_range("{" HEADER("9") ",\"kvs\":[" KV(
					    "L2E=", "2",
					    "dg==") ","
						    "{\"key\":\"L2I=\",\"mod_revision\":\"3\"}],"
						    "\"more\":true,\"count\":\"7\"}",
				    &a, &r),
			 OK);
	ck_assert_uint_eq(r.count, 2);
	ck_assert(r.more);
	ck_assert_uint_eq(r.header.revision, 9);
	ck_assert(span_eq(r.rows[0].key, span_str("/a")));
	ck_assert_uint_eq(r.rows[1].value.bytes, 0); /* empty is absent */
	ck_assert_int_eq(take_range("{" HEADER("9") ",\"more\":true}", &a, &r), ERR_BAD_INPUT);
	ck_assert_int_eq(take_range("{" HEADER("9") ",\"kvs\":[null]}", &a, &r), ERR_BAD_INPUT);
	ck_assert_int_eq(take_range("{\"kvs\":[]}", &a, &r), ERR_BAD_INPUT);
	arena_free(&a);
}
END_TEST

START_TEST(more_rows_than_a_page)
{
	struct buf b = { 0 };
	struct etcd_rows r;
	struct arena a;

	arena_init(&a);
	buf_puts(&b, "{" HEADER("9") ",\"kvs\":[" KV("L2E=", "2", "dg=="));
	for (int i = 1; i < ETCD_PAGE_MAX_ROWS; i++)
		buf_puts(&b, "," KV("L2E=", "2", "dg=="));
	size_t bytes = b.bytes;
	buf_puts(&b, "]}");
	ck_assert_int_eq(etcd_take_range(&(struct etcd_reply){ 200, buf_span(&b) }, &a, &r), OK);
	b.bytes = bytes;
	buf_puts(&b, "," KV("L2E=", "2", "dg==") "]}");
	ck_assert_int_eq(etcd_take_range(&(struct etcd_reply){ 200, buf_span(&b) }, &a, &r),
			 ERR_BAD_INPUT);
	buf_free(&b);
	arena_free(&a);
}
END_TEST

START_TEST(answers_about_leases)
{
	struct etcd_lease l;
	struct etcd_reply granted = { 200,
				      span_str("{" HEADER("3") ",\"ID\":\"3761528293243982090\","
							       "\"TTL\":\"10\"}") };
	struct etcd_reply alive = { 200, span_str("{\"result\":{" HEADER("3") ",\"ID\":\"123\","
									      "\"TTL\":\"9\"}}") };
	struct etcd_reply gone = { 200, span_str("{\"result\":{" HEADER("3") ",\"ID\":\"123\"}}") };
	struct etcd_reply odd = { 200, span_str("{\"error\":{\"message\":\"no leader\"}}") };

	ck_assert_int_eq(etcd_take_lease_grant(&granted, &l), OK);
	ck_assert_uint_eq(l.id, 3761528293243982090u);
	ck_assert_uint_eq(l.seconds, 10);
	ck_assert_int_eq(etcd_take_lease_keepalive(&alive, &l), OK);
	ck_assert_uint_eq(l.seconds, 9);
	ck_assert_int_eq(etcd_take_lease_keepalive(&gone, &l), OK);
	ck_assert_uint_eq(l.seconds, 0);
	ck_assert_int_eq(etcd_take_lease_keepalive(&odd, &l), ERR_BAD_INPUT);
	ck_assert_int_eq(etcd_take_lease_keepalive(&granted, &l), ERR_BAD_INPUT);
	ck_assert_int_eq(etcd_take_lease_grant(&alive, &l), ERR_BAD_INPUT);
}
END_TEST

START_TEST(answers_about_members)
{
	struct etcd_members m;
	struct arena a;
	struct etcd_reply three = {
		200,
		span_str("{\"header\":{\"cluster_id\":\"7\",\"member_id\":\"1\"},\"members\":["
			 "{\"ID\":\"1\",\"name\":\"a\",\"peerURLs\":[\"https://a:2\"],"
			 "\"clientURLs\":[\"https://a:1\",\"https://b:1\"]},"
			 "{\"ID\":\"2\",\"peerURLs\":[\"https://c:2\"]},"
			 "{\"ID\":\"3\",\"clientURLs\":[\"https://d:1\"],\"isLearner\":true}]}")
	};
	struct etcd_reply odd = { 200, span_str("{\"header\":{\"cluster_id\":\"7\"},"
						"\"members\":[{\"clientURLs\":[3]}]}") };
	struct etcd_reply refused = { 400, span_str("{\"error\":\"no\",\"code\":3}") };

	arena_init(&a);
	ck_assert_int_eq(etcd_take_members(&three, &a, &m), OK);
	ck_assert_uint_eq(m.cluster, 7);
	ck_assert_uint_eq(m.count, 2);
	ck_assert_uint_eq(m.voters, 2);
	ck_assert_str_eq(m.urls[0], "https://a:1");
	ck_assert_str_eq(m.urls[1], "https://b:1");
	ck_assert_int_eq(etcd_take_members(&odd, &a, &m), ERR_BAD_INPUT);
	ck_assert_int_eq(etcd_take_members(&refused, &a, &m), ERR_BAD_INPUT);
	arena_free(&a);
}
END_TEST

#define RESULT(what) "{\"result\":{" HEADER("9") what "}}"

static const struct {
	const char *line;
	int rc;
	bool created, ended;
	uint64_t compacted;
	size_t events;
} news[] = {
	{ RESULT(",\"created\":true"), OK, true, false, 0, 0 },
	{ RESULT(""), OK, false, false, 0, 0 },
	{ RESULT(",\"events\":[{\"kv\":" KV("L2E=", "8",
					    "dg==") "},{\"type\":\"DELETE\",\"kv\":"
						    "{\"key\":\"L2I=\",\"mod_revision\":\"9\"}}]"),
	  OK, false, false, 0, 2 },
	{ RESULT(",\"canceled\":true"), OK, false, true, 0, 0 },
	{ RESULT(",\"canceled\":true,\"compact_revision\":\"5\""), OK, false, true, 5, 0 },
	{ RESULT(",\"compact_revision\":\"5\""), OK, false, true, 5, 0 },
	/* as etcd 3.4.23 says it */
	{ "{\"result\":{\"header\":{\"cluster_id\":\"2764082080246360336\",\"member_id\":"
	  "\"2992434467316642867\",\"raft_term\":\"2\"},\"canceled\":true,"
	  "\"compact_revision\":\"5\"}}",
	  OK, false, true, 5, 0 },
	{ "{\"result\":{\"header\":{\"cluster_id\":\"2764082080246360336\"}}}", ERR_BAD_INPUT,
	  false, false, 0, 0 },
	{ "{\"error\":{\"grpc_code\":14,\"message\":\"etcdserver: no leader\"}}", OK, false, true,
	  0, 0 },
	{ "{\"result\":{}}", ERR_BAD_INPUT, false, false, 0, 0 },
	{ "{}", ERR_BAD_INPUT, false, false, 0, 0 },
	{ "", ERR_BAD_INPUT, false, false, 0, 0 },
	{ RESULT(",\"events\":[{}]"), ERR_BAD_INPUT, false, false, 0, 0 },
	{ RESULT(",\"events\":7"), ERR_BAD_INPUT, false, false, 0, 0 },
	{ RESULT(",\"created\":1"), ERR_BAD_INPUT, false, false, 0, 0 },
};

START_TEST(messages_of_a_watch)
{
	struct etcd_watch_news n;
	struct arena a;

	arena_init(&a);
	ck_assert_int_eq(etcd_take_watch(span_str(news[_i].line), &a, &n), news[_i].rc);
	if (news[_i].rc == OK) {
		ck_assert_int_eq(n.created, news[_i].created);
		ck_assert_int_eq(n.ended, news[_i].ended);
		ck_assert_uint_eq(n.compact_revision, news[_i].compacted);
		ck_assert_uint_eq(n.count, news[_i].events);
	}
	if (news[_i].rc == OK && n.count == 2) {
		ck_assert(!n.events[0].deleted);
		ck_assert(n.events[1].deleted);
		ck_assert_uint_eq(n.events[1].row.mod_revision, 9);
	}
	arena_free(&a);
}
END_TEST

START_TEST(errors)
{
	struct etcd_error e;

	e = etcd_take_error(&(struct etcd_reply){
		429, span_str("{\"error\":\"x\",\"message\":\"etcdserver: mvcc: database space "
			      "exceeded\",\"code\":8}") });
	ck_assert_int_eq(e.code, ETCD_CODE_EXHAUSTED);
	ck_assert_str_eq(e.why, "etcdserver: mvcc: database space exceeded");
	e = etcd_take_error(&(struct etcd_reply){ 503, span_str("<html>") });
	ck_assert_int_eq(e.code, 0);
	ck_assert_str_eq(e.why, "HTTP status 503");
	e = etcd_take_error(&(struct etcd_reply){ 400, span_str("{\"message\":7}") });
	ck_assert_int_eq(e.code, 0);
	e = etcd_take_error(&(struct etcd_reply){ 200, span_str("{}") });
	ck_assert_str_eq(e.why, "unreadable response");
}
END_TEST

/* ---- keys and values ---- */

static const char uuid[] = "1b4e28ba-2fa1-41d2-883f-0016d3cca427";
static const char boot[] = "00112233445566778899aabbccddeeff";

START_TEST(configuration_and_back)
{
	struct configuration c = {
		.version = 5,
		.leader = { 1 },
		.followers = { { 2 }, { 3 } },
		.follower_count = 2,
		.learner = { 4 },
		.former = { { { 4 }, 3 }, { { 9 }, 2 } },
		.former_count = 2,
		.loss = 4,
	};
	struct configuration back;
	struct swap_name name = swap_name_make((node_id){ 1 }, boot, 17), found;
	struct buf b = { 0 };

	row_put_config(&b, &c, &name);
	ck_assert_int_eq(row_take_config(buf_span(&b), &back, &found), OK);
	ck_assert(configuration_eq(&c, &back));
	ck_assert_str_eq(found.text, name.text);
	ck_assert(swap_id_eq(&back.by, &(struct swap_id){ { 1 }, 0x0011223344556677, 17 }));
	check_buf(&b, "{\"version\":5,\"leader\":1,\"followers\":[2,3],\"learner\":4,"
		      "\"former\":[[4,3],[9,2]],\"loss\":4,"
		      "\"swap\":\"1:00112233445566778899aabbccddeeff:17\"}");
	c.learner.v = 0;
	c.follower_count = 0;
	c.former_count = 0;
	c.loss = 0; /* as a release before writes it */
	row_put_config(&b, &c, &name);
	check_buf(&b, "{\"version\":5,\"leader\":1,\"followers\":[],"
		      "\"swap\":\"1:00112233445566778899aabbccddeeff:17\"}");
}
END_TEST

START_TEST(the_largest_values_fit)
{
	struct configuration c = {
		.version = INT64_MAX,
		.leader = { UINT32_MAX },
		.followers = { { UINT32_MAX - 1 }, { UINT32_MAX - 2 }, { UINT32_MAX - 4 } },
		.follower_count = 3,
		.learner = { UINT32_MAX - 3 },
		.former_count = FORMER_MEMBERS_MAX,
		.loss = INT64_MAX,
	};
	struct swap_name name = swap_name_make((node_id){ UINT32_MAX }, boot, UINT64_MAX);
	struct node_row n = { .id = { 9 }, .protocol = INT32_MAX, .state = NODE_DRAINING }, found;
	struct buf b = { 0 };

	for (uint32_t i = 0; i < FORMER_MEMBERS_MAX; i++)
		c.former[i] = (struct former_member){ { UINT32_MAX - 5 - i }, INT64_MAX - 1 };
	row_put_config(&b, &c, &name);
	ck_assert_uint_le(b.bytes, COORDINATOR_VALUE_MAX_BYTES);
	buf_reset(&b);
	memcpy(n.boot, boot, sizeof(n.boot));
	memset(n.address, 'a', NODE_ADDRESS_MAX_BYTES);
	memset(n.zone, 'z', NODE_ZONE_MAX_BYTES);
	n.disk_bytes = n.weight_bytes = INT64_MAX;
	row_put_node(&b, &n);
	found.id.v = 9;
	ck_assert_int_eq(row_take_node(buf_span(&b), &found), OK);
	ck_assert_str_eq(found.address, n.address);
	ck_assert_str_eq(found.zone, n.zone);
	ck_assert_int_eq(found.state, NODE_DRAINING);
	ck_assert(found.disk_bytes == INT64_MAX && found.weight_bytes == INT64_MAX);
	buf_free(&b);

	struct cluster_meta meta = { .by_size = true };

	/* The rows of 0.15.0 have no weights. */
	ck_assert_int_eq(row_take_node(span_str("{\"protocol\":11,\"state\":\"member\"}"), &found),
			 OK);
	ck_assert(found.disk_bytes == 0 && found.weight_bytes == 0);
	ck_assert_int_eq(
		row_take_meta(span_str("{\"partitions\":4,\"protocol\":11,\"keys\":1}"), &meta),
		OK);
	ck_assert(!meta.by_size);
}
END_TEST

static const struct {
	const char *value;
	bool fine;
} configs[] = {
	{ "{\"version\":1,\"leader\":1,\"followers\":[]}", true },
	{ "{\"version\":1,\"leader\":1,\"followers\":[2],\"later\":{\"x\":1}}", true },
	{ "", false },
	{ "null", false },
	{ "[]", false },
	{ "{}", false },
	{ "{\"version\":1,\"leader\":1}", false },
	{ "{\"version\":0,\"leader\":1,\"followers\":[]}", false },
	{ "{\"version\":-1,\"leader\":1,\"followers\":[]}", false },
	{ "{\"version\":1.5,\"leader\":1,\"followers\":[]}", false },
	{ "{\"version\":9223372036854775808,\"leader\":1,\"followers\":[]}", false },
	{ "{\"version\":\"1\",\"leader\":1,\"followers\":[]}", false },
	{ "{\"version\":1,\"leader\":0,\"followers\":[]}", false },
	{ "{\"version\":1,\"followers\":[]}", false },
	{ "{\"version\":1,\"leader\":4294967296,\"followers\":[]}", false },
	{ "{\"version\":1,\"leader\":1,\"followers\":[1]}", false },
	{ "{\"version\":1,\"leader\":1,\"followers\":[2,2]}", false },
	{ "{\"version\":1,\"leader\":1,\"followers\":[0]}", false },
	{ "{\"version\":1,\"leader\":1,\"followers\":[2,3,4,5]}", false },
	{ "{\"version\":1,\"leader\":1,\"followers\":[\"2\"]}", false },
	{ "{\"version\":1,\"leader\":1,\"followers\":{\"a\":2}}", false },
	{ "{\"version\":1,\"leader\":1,\"followers\":[2],\"learner\":2}", false },
	{ "{\"version\":1,\"leader\":1,\"followers\":[],\"learner\":null}", false },
	{ "{\"version\":1,\"leader\":1,\"followers\":[],\"swap\":7}", false },
	{ "{\"version\":1,\"leader\":1,\"followers\":[],\"version\":2}", false },
	{ "{\"version\":1,\"leader\":1,\"followers\":[]} x", false },
};

START_TEST(odd_configurations)
{
	struct configuration c;
	struct swap_name name;
	int rc = row_take_config(span_str(configs[_i].value), &c, &name);

	ck_assert_msg(rc == (configs[_i].fine ? OK : ERR_BAD_INPUT), "%s", configs[_i].value);
	if (rc == OK)
		ck_assert_str_eq(name.text, "");
}
END_TEST

START_TEST(long_values_and_names)
{
	struct configuration c;
	struct swap_name name;
	struct buf b = { 0 };

	buf_puts(&b, "{\"version\":1,\"leader\":1,\"followers\":[],\"swap\":\"");
	for (size_t i = 0; i < SWAP_NAME_BYTES; i++)
		buf_putc(&b, 'x');
	buf_puts(&b, "\"}");
	ck_assert_int_eq(row_take_config(buf_span(&b), &c, &name), ERR_BAD_INPUT);
	buf_reset(&b);
	buf_puts(&b, "{\"version\":1,\"leader\":1,\"followers\":[]}");
	while (b.bytes < COORDINATOR_VALUE_MAX_BYTES)
		buf_putc(&b, ' ');
	ck_assert_int_eq(row_take_config(buf_span(&b), &c, &name), OK);
	buf_putc(&b, ' ');
	ck_assert_int_eq(row_take_config(buf_span(&b), &c, &name), ERR_BAD_INPUT);
	buf_free(&b);
}
END_TEST

START_TEST(meta_has_a_secret)
{
	struct cluster_meta m = { .partitions = 256, .secret = "0123" }, back = { 0 };
	struct buf b = { 0 };

	row_put_meta(&b, &m);
	ck_assert_int_eq(row_take_meta(buf_span(&b), &back), OK);
	ck_assert_str_eq(back.secret, "0123");
	buf_free(&b);
}
END_TEST

START_TEST(meta_and_back)
{
	struct cluster_meta m = { .partitions = 256, .protocol = 3, .keys = 2 }, back = { 0 };
	struct buf b = { 0 };

	row_put_meta(&b, &m);
	ck_assert_int_eq(row_take_meta(buf_span(&b), &back), OK);
	ck_assert_uint_eq(back.partitions, 256);
	ck_assert_uint_eq(back.protocol, 3);
	ck_assert_uint_eq(back.keys, 2);
	ck_assert_str_eq(back.secret, ""); /* of a version before */
	check_buf(&b, "{\"partitions\":256,\"protocol\":3,\"keys\":2}");
	b = (struct buf){ 0 };
	m.recovered = 1766225687000;
	row_put_meta(&b, &m);
	ck_assert_int_eq(row_take_meta(buf_span(&b), &back), OK);
	ck_assert_uint_eq(back.recovered, 1766225687000);
	buf_free(&b);
	ck_assert_int_eq(
		row_take_meta(span_str("{\"partitions\":0,\"protocol\":3,\"keys\":2}"), &back),
		ERR_BAD_INPUT);
	ck_assert_int_eq(
		row_take_meta(span_str("{\"partitions\":65535,\"protocol\":3,\"keys\":2}"), &back),
		ERR_BAD_INPUT);
	ck_assert_uint_eq(back.partitions, 256);
}
END_TEST

static const struct {
	const char *key; /* behind the cluster's prefix */
	int kind;        /* -1: nothing that we know */
	unsigned id;
} keys[] = {
	{ "meta", COORDINATOR_ROW_META, 0 },
	{ "node/1", COORDINATOR_ROW_NODE, 1 },
	{ "node/999999999", COORDINATOR_ROW_NODE, 999999999 },
	{ "part/00000", COORDINATOR_ROW_PARTITION, 0 },
	{ "part/65534", COORDINATOR_ROW_PARTITION, 65534 },
	{ "part/65535", -1, 0 },
	{ "part/1", -1, 0 },
	{ "part/000001", -1, 0 },
	{ "part/0000x", -1, 0 },
	{ "part/", -1, 0 },
	{ "node/0", -1, 0 },
	{ "node/01", -1, 0 },
	{ "node/1000000000", -1, 0 },
	{ "node/-1", -1, 0 },
	{ "metal", -1, 0 },
	{ "met", -1, 0 },
	{ "placer", -1, 0 },
	{ "", -1, 0 },
};

START_TEST(what_a_key_names)
{
	struct coordinator_row row = { 0 };
	struct buf b = { 0 };

	buf_printf(&b, "/tidemark/%s/%s", uuid, keys[_i].key);
	int rc = row_key_take(buf_span(&b), uuid, &row);
	ck_assert_msg((rc == OK) == (keys[_i].kind >= 0), "%s", keys[_i].key);
	if (rc == OK)
		ck_assert_int_eq((int)row.kind, keys[_i].kind);
	if (rc == OK && row.kind == COORDINATOR_ROW_NODE)
		ck_assert_uint_eq(row.node.id.v, keys[_i].id);
	if (rc == OK && row.kind == COORDINATOR_ROW_PARTITION)
		ck_assert_uint_eq(row.partition.v, keys[_i].id);
	ck_assert_int_eq(row_key_take(buf_span(&b), "another", &row), ERR_NOT_FOUND);
	buf_free(&b);
}
END_TEST

static bool between(const struct buf *from, const struct buf *to, const char *tail)
{
	struct buf b = { 0 };

	buf_printf(&b, "/tidemark/%s/%s", uuid, tail);
	buf_putc(&b, '\0');
	bool in = strcmp(b.at, from->at) >= 0 && strcmp(b.at, to->at) < 0;
	buf_free(&b);
	return in;
}

START_TEST(keys_of_everything)
{
	struct buf from = { 0 }, to = { 0 }, b = { 0 };

	row_key_all(&from, &to, uuid);
	buf_putc(&from, '\0');
	buf_putc(&to, '\0');
	ck_assert(between(&from, &to, "meta"));
	ck_assert(between(&from, &to, "node/1"));
	ck_assert(between(&from, &to, "part/65534"));
	ck_assert(!between(&from, &to, "placer"));
	row_key_part(&b, uuid, (partition_id){ 17 });
	check_buf(&b, "/tidemark/1b4e28ba-2fa1-41d2-883f-0016d3cca427/part/00017");
	row_key_node(&b, uuid, (node_id){ 3 });
	check_buf(&b, "/tidemark/1b4e28ba-2fa1-41d2-883f-0016d3cca427/node/3");
	row_key_placer(&b, uuid);
	check_buf(&b, "/tidemark/1b4e28ba-2fa1-41d2-883f-0016d3cca427/placer");
	buf_free(&from);
	buf_free(&to);
}
END_TEST

#define LOOP(tc, test, table) tcase_add_loop_test(tc, test, 0, sizeof(table) / sizeof((table)[0]))

int main(void)
{
	Suite *s = suite_create("etcd_json");
	TCase *tc = tcase_create("bodies");

	tcase_add_test(tc, one_swap);
	tcase_add_test(tc, one_creation_under_a_lease);
	tcase_add_test(tc, two_swaps);
	tcase_add_test(tc, other_bodies);
	suite_add_tcase(s, tc);
	tc = tcase_create("answers");
	LOOP(tc, answers_to_one_swap, single);
	LOOP(tc, answers_to_two_swaps, batches);
	tcase_add_test(tc, cut_answers);
	tcase_add_test(tc, answers_to_a_range);
	tcase_add_test(tc, more_rows_than_a_page);
	tcase_add_test(tc, answers_about_leases);
	tcase_add_test(tc, answers_about_members);
	LOOP(tc, messages_of_a_watch, news);
	tcase_add_test(tc, errors);
	suite_add_tcase(s, tc);
	tc = tcase_create("rows");
	tcase_add_test(tc, configuration_and_back);
	tcase_add_test(tc, the_largest_values_fit);
	LOOP(tc, odd_configurations, configs);
	tcase_add_test(tc, long_values_and_names);
	tcase_add_test(tc, meta_has_a_secret);
	tcase_add_test(tc, meta_and_back);
	LOOP(tc, what_a_key_names, keys);
	tcase_add_test(tc, keys_of_everything);
	suite_add_tcase(s, tc);

	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
