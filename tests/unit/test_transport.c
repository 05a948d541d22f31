/* test_transport.c: two and three transports over loopback: what arrives, and what is lost and
 * counted. */
#include "tests/unit/peer_fixture.h"

#include "replication/transport/transport_wire.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>

/* ---- the envelope ---- */

START_TEST(envelope_is_read_back)
{
	struct envelope in = { .to_loop = true, .kind = 9, .to = 513, .body = span_str("body") };
	struct buf out = { 0 };
	struct envelope got;

	wire_put_envelope(&out, &in, 0, _i == 1);
	in.body = span_of("", 0);
	in.to_loop = false;
	wire_put_envelope(&out, &in, 0, _i == 1);
	for (size_t cut = 1; cut < out.bytes; cut++) {
		struct span rest = span_of(out.at, cut);
		int rc = OK;

		while ((rc = wire_get_envelope(&rest, &got)) == OK)
			;
		ck_assert_int_eq(rc, cut == (_i == 1 ? 4 : ENVELOPE_BYTES) + 4 ? ERR_NOT_FOUND
									       : ERR_BAD_INPUT);
	}
	struct span rest = buf_span(&out);
	ck_assert_int_eq(wire_get_envelope(&rest, &got), OK);
	ck_assert(got.to_loop && got.kind == 9 && got.to == 513 && span_is(got.body, "body"));
	ck_assert_int_eq(wire_get_envelope(&rest, &got), OK);
	ck_assert(!got.to_loop && got.body.bytes == 0);
	ck_assert_int_eq(wire_get_envelope(&rest, &got), ERR_NOT_FOUND);
	out.at[0] = 2;
	rest = buf_span(&out);
	ck_assert_int_eq(wire_get_envelope(&rest, &got), ERR_BAD_INPUT);
	buf_free(&out);
}
END_TEST

/* ---- what arrives ---- */

START_TEST(messages_arrive_in_order)
{
	struct peer_node a, b;
	enum { COUNT = 3000 };

	peer_start(&a, 1);
	peer_start(&b, 2);
	peer_acquaint(&a, &b);
	for (enum peer_lane lane = LANE_CONTROL; lane <= LANE_BULK; lane++) {
		for (uint64_t i = 0; i < COUNT; i++)
			peer_send(&a, lane, 2, 8 + i % 300, i);
		for (uint64_t i = 0; i < COUNT; i++) {
			const struct transport_message *m = peer_take(&b, AWAIT_MILLISECONDS);

			ck_assert_uint_eq(peer_number(m), i);
			ck_assert_uint_eq(m->bytes, 8 + i % 300);
			ck_assert(m->node.v == 1 && boot_id_eq(m->boot, a.o.boot));
			ck_assert(m->target == TO_PARTITION && m->to == 5 && m->kind == 3);
			ck_assert_uint_eq(m->version, PEER_FRAMES);
		}
	}
	/* The first frame waits for the handshake; what gathers meanwhile goes together. */
	ck_assert_uint_lt(metric(a.metrics, "tidemark_peer_frames_sent_total", "control", NULL),
			  COUNT / 2);
	peer_end(&a);
	peer_end(&b);
}
END_TEST

START_TEST(both_directions_at_once)
{
	struct peer_node a, b;
	enum { COUNT = 1000 };

	peer_start(&a, 1);
	peer_start(&b, 2);
	peer_acquaint(&a, &b);
	for (uint64_t i = 0; i < COUNT; i++) {
		peer_send(&a, LANE_CONTROL, 2, 100, i);
		peer_send(&b, LANE_CONTROL, 1, 100, i);
	}
	for (uint64_t i = 0; i < COUNT; i++)
		ck_assert_uint_eq(peer_number(peer_take(&a, AWAIT_MILLISECONDS)), i);
	for (uint64_t i = 0; i < COUNT; i++)
		ck_assert_uint_eq(peer_number(peer_take(&b, AWAIT_MILLISECONDS)), i);
	peer_end(&a);
	peer_end(&b);
}
END_TEST

START_TEST(sizes_from_nothing_to_the_largest)
{
	struct peer_node a, b;

	peer_start(&a, 1);
	peer_start(&b, 2);
	peer_acquaint(&a, &b);
	for (enum peer_lane lane = LANE_CONTROL; lane <= LANE_BULK; lane++) {
		size_t most = transport_message_max(lane);
		size_t detoured = transport_message_max(LANE_CONTROL); /* N9 */
		size_t sizes[] = { 0, 1, most - 1, most, 1, most, 0, detoured, 1 };

		for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++)
			peer_send(&a, lane, 2, sizes[i], i);
		for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
			const struct transport_message *m = peer_take(&b, AWAIT_MILLISECONDS);

			ck_assert_ptr_nonnull(m);
			ck_assert_uint_eq(m->bytes, sizes[i]);
			ck_assert(m->bytes == 0 || m->at[m->bytes - 1] == 'x' || m->bytes <= 8);
		}
	}
	ck_assert_uint_ge(transport_message_max(LANE_CONTROL), LOG_ENTRY_MAX_BYTES);
	ck_assert_uint_ge(transport_message_max(LANE_BULK), TRANSPORT_BULK_CHUNK_BYTES);
	peer_end(&a);
	peer_end(&b);
}
END_TEST

static unsigned three_channels(void *data, node_id peer, enum peer_lane lane)
{
	(void)data, (void)peer, (void)lane;
	return 3;
}

static bool always_compact(void *data)
{
	(void)data;
	return true;
}

static void start_with_channels(struct peer_node *n, uint32_t id, unsigned channels)
{
	struct transport_options o = peer_options(id);

	o.channels[LANE_CONTROL] = o.channels[LANE_BULK] = channels;
	o.peer_channels = three_channels;
	o.is_compact = always_compact;
	peer_start_with(n, o);
}

/* Each has its number, and a tail of one of two sizes. */
static void check_channels(struct peer_node *from, struct peer_node *to, enum peer_lane lane)
{
	enum { COUNT = 60, PARTITIONS = 5, LARGE = 40000 };
	static char tail[LARGE];
	uint64_t next[PARTITIONS] = { 0, 1, 2, 3, 4 };

	memset(tail, 't', sizeof(tail));
	for (uint64_t i = 0; i < COUNT; i++) {
		struct transport_message *m = peer_message(to->o.self.v, 8, i);

		m->to = (uint16_t)(i % PARTITIONS);
		m->tail = span_of(tail, i % 2 == 0 ? LARGE : 10);
		ck_assert(inbox_offer_one(transport_inbox(from->t, lane, m), &m->message));
	}
	for (uint64_t i = 0; i < COUNT; i++) {
		const struct transport_message *m = peer_take(to, AWAIT_MILLISECONDS);
		uint64_t number = peer_number(m);

		ck_assert_uint_eq(number, next[m->to]);
		next[m->to] += PARTITIONS;
		ck_assert_uint_eq(m->bytes, 8 + (number % 2 == 0 ? LARGE : 10));
		ck_assert_mem_eq(m->at + 8, tail, m->bytes - 8);
	}
}

START_TEST(channels_share_a_port)
{
	struct peer_node a, b;

	start_with_channels(&a, 1, 4);
	start_with_channels(&b, 2, 3);
	peer_acquaint(&a, &b);
	for (enum peer_lane lane = LANE_CONTROL; lane <= LANE_BULK; lane++) {
		check_channels(&a, &b, lane);
		check_channels(&b, &a, lane);
		ck_assert_uint_eq(metric(b.metrics, "tidemark_peer_sessions_total",
					 peer_lane_name(lane), NULL),
				  3);
	}
	transport_redial(a.t, b.o.self); /* new connections begin with a compact frame */
	check_channels(&a, &b, LANE_CONTROL);
	peer_end(&a);
	peer_end(&b);
}
END_TEST

START_TEST(what_has_no_place_is_counted)
{
	struct peer_node a, b;
	struct transport_message *m;

	peer_start(&a, 1);
	peer_start(&b, 2);
	peer_acquaint(&a, &b);
	m = peer_message(2, 10, 1);
	m->to = 999;
	ck_assert(inbox_offer_one(transport_inbox(a.t, LANE_CONTROL, m), &m->message));
	m = peer_message(2, 10, 2);
	m->target = TO_LOOP;
	m->to = 999;
	ck_assert(inbox_offer_one(transport_inbox(a.t, LANE_CONTROL, m), &m->message));
	ck_assert_uint_eq(peer_number(peer_take(&b, AWAIT_MILLISECONDS)), 2);
	ck_assert_uint_eq(peer_drops(&b, LANE_CONTROL, DROP_NOWHERE), 1);
	peer_send(&a, LANE_CONTROL, 77, 10, 3);
	peer_await_drops(&a, LANE_CONTROL, DROP_NO_PEER, 1);
	ck_assert_int_eq(transport_set_peer(a.t, (node_id){ 3 }, "nowhere", "h:1"), ERR_BAD_INPUT);
	ck_assert_int_eq(transport_set_peer(a.t, (node_id){ 3 }, "h:0", "h:1"), ERR_BAD_INPUT);
	ck_assert_int_eq(transport_set_peer(a.t, (node_id){ 3 }, "h:1", "h:65536"), ERR_BAD_INPUT);
	ck_assert_int_eq(transport_set_peer(a.t, (node_id){ 3 }, "h:1", "h x:1"), ERR_BAD_INPUT);
	peer_end(&a);
	peer_end(&b);
}
END_TEST

START_TEST(port_that_is_in_use)
{
	struct peer_node a;
	struct transport *t = NULL;

	peer_start(&a, 1);
	struct transport_options o = peer_options(2);
	o.control_port = a.o.control_port;
	ck_assert_int_eq(transport_open(&o, &t), ERR_EXISTS);
	o = peer_options(2);
	o.bulk_port = a.o.bulk_port;
	ck_assert_int_eq(transport_open(&o, &t), ERR_EXISTS);
	o = peer_options(2);
	o.bind_host = "not an address";
	ck_assert_int_eq(transport_open(&o, &t), ERR_BAD_INPUT);
	peer_end(&a);
}
END_TEST

/* ---- peers that go and come ---- */

START_TEST(peer_restarts)
{
	struct peer_node a, b;
	unsigned quick = 0, i = 0;

	peer_start(&a, 1);
	peer_start(&b, 2);
	peer_acquaint(&a, &b);
	peer_await_way(&a, &b);
	while (quick < 3) {
		ck_assert_uint_lt(i++, 30); /* a busy machine's are slow, but not all */
		struct boot_id before = b.o.boot;
		peer_restart(&b);
		peer_knows(&b, &a);
		uint64_t began = clock_boot_ms();
		peer_await_way(&a, &b); /* a has to learn it */
		quick += clock_boot_ms() - began < 2000;
		peer_await_way(&b, &a);
		peer_send(&b, LANE_CONTROL, 1, 8, 1);
		const struct transport_message *m = peer_take(&a, AWAIT_MILLISECONDS);
		ck_assert(m != NULL && boot_id_eq(m->boot, b.o.boot));
		ck_assert(!boot_id_eq(m->boot, before));
	}
	peer_end(&a);
	peer_end(&b);
}
END_TEST

/* All at once: on a busy machine the first would be too late before the last is there. */
static void send_together(struct peer_node *n, uint32_t to, size_t bytes, size_t count)
{
	struct message_list all = { 0 };

	for (size_t i = 0; i < count; i++)
		message_list_put(&all, &peer_message(to, bytes, i)->message);
	struct inbox *inbox =
		transport_inbox(n->t, LANE_CONTROL, (struct transport_message *)all.first);

	ck_assert(inbox_reserve(inbox, count));
	inbox_put_reserved(inbox, &all);
}

START_TEST(dead_peer_costs_a_bounded_queue)
{
	struct peer_node a, b;
	enum { EACH = 100 * 1024, COUNT = 2 * TRANSPORT_PEER_QUEUE_MAX_BYTES / EACH };

	peer_start_impatient(&a, 1);
	peer_start(&b, 2);
	peer_acquaint(&a, &b);
	peer_await_way(&a, &b);
	struct transport_options o = b.o;
	peer_end(&b);
	send_together(&a, 2, EACH, COUNT);
	peer_await_drops(&a, LANE_CONTROL, DROP_QUEUE_FULL, COUNT / 3);
	peer_await_drops(&a, LANE_CONTROL, DROP_TOO_LATE, COUNT / 3);
	peer_start_with(&b,
			o); /* it comes back in the same incarnation: not likely, but harmless */
	peer_knows(&b, &a);
	peer_await_way(&a, &b);
	peer_end(&a);
	peer_end(&b);
}
END_TEST

/* b ignores the challenges of nodes that it does not know yet. */
START_TEST(stalled_handshake_drops_a_message_unless_the_sender_is_patient)
{
	struct peer_node patient, impatient, b;

	peer_start(&patient, 1);
	peer_start(&b, 2);
	peer_start_impatient(&impatient, 3);
	peer_knows(&patient, &b);
	peer_knows(&impatient, &b);
	peer_send(&patient, LANE_CONTROL, 2, 8, 1);
	for (uint64_t drops = 1; drops <= 2;
	     drops++) { /* the second shows that a second has passed */
		peer_send(&impatient, LANE_CONTROL, 2, 8, 3);
		peer_await_drops(&impatient, LANE_CONTROL, DROP_TOO_LATE, drops);
	}
	peer_knows(&b, &patient);
	ck_assert_uint_eq(peer_number(peer_take(&b, AWAIT_MILLISECONDS)), 1);
	peer_end(&patient);
	peer_end(&impatient);
	peer_end(&b);
}
END_TEST

START_TEST(peer_moves_to_another_address)
{
	struct peer_node a, b;

	peer_start(&a, 1);
	peer_start(&b, 2);
	peer_acquaint(&a, &b);
	peer_await_way(&a, &b);
	struct transport_options o = b.o;
	peer_end(&b);
	o.control_port = 0;
	o.bulk_port = 0;
	o.boot.b[0] ^= 1;
	peer_start_with(&b, o);
	peer_acquaint(&a, &b);
	peer_await_way(&a, &b);
	transport_remove_peer(a.t, b.o.self);
	peer_send(&a, LANE_CONTROL, 2, 8, 1);
	peer_await_drops(&a, LANE_CONTROL, DROP_NO_PEER, 1);
	peer_send(&b, LANE_CONTROL, 1, 8, 1);
	peer_await_drops(&a, LANE_CONTROL, DROP_UNKNOWN_NODE, 1);
	peer_knows(&a, &b);
	peer_await_way(&a, &b);
	peer_end(&a);
	peer_end(&b);
}
END_TEST

START_TEST(redial_loses_no_session)
{
	struct peer_node a, b;

	peer_start(&a, 1);
	peer_start(&b, 2);
	peer_acquaint(&a, &b);
	peer_await_way(&a, &b);
	uint64_t sessions = metric(a.metrics, "tidemark_peer_sessions_total", "control", NULL);
	for (uint64_t i = 0; i < 20; i++) {
		transport_redial(a.t, b.o.self);
		peer_send(&a, LANE_CONTROL, 2, 8, i);
		ck_assert_uint_eq(peer_number(peer_take(&b, AWAIT_MILLISECONDS)), i);
	}
	ck_assert_uint_eq(metric(a.metrics, "tidemark_peer_sessions_total", "control", NULL),
			  sessions);
	peer_end(&a);
	peer_end(&b);
}
END_TEST

/* More peers than nanomsg has sockets for; all but one are dead. */
START_TEST(more_peers_than_nanomsg_has_sockets)
{
	struct peer_node a, b;
	enum { DEAD = LINK_BULK_SOCKETS_MAX + 30 };
	int closed = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0); /* bound, not listening */
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t bytes = sizeof(at);

	ck_assert_int_eq(bind(closed, (struct sockaddr *)&at, sizeof(at)), 0);
	ck_assert_int_eq(getsockname(closed, (struct sockaddr *)&at, &bytes), 0);
	peer_start_impatient(&a, 1);
	peer_start(&b, 2);
	peer_acquaint(&a, &b);
	for (uint32_t i = 0; i < DEAD; i++) {
		const char *where = peer_at(ntohs(at.sin_port));
		ck_assert_int_eq(transport_set_peer(a.t, (node_id){ 100 + i }, where, where), OK);
		peer_send(&a, LANE_BULK, 100 + i, 8, i);
	}
	const struct transport_message *m = NULL;
	for (int i = 0; i < 300 && m == NULL; i++) {
		peer_send(&a, LANE_BULK, 2, 8, 1);
		m = peer_take(&b, 100);
	}
	ck_assert_uint_eq(peer_number(m), 1);
	peer_await_drops(&a, LANE_BULK, DROP_TOO_LATE, DEAD);
	for (uint32_t i = 0; i < DEAD; i++) /* and once more, with a socket for each to be had */
		peer_send(&a, LANE_BULK, 100 + i, 8, i);
	await((peer_send(&a, LANE_BULK, 2, 8, 2), m = peer_take(&b, 100)) != NULL &&
	      peer_number(m) == 2);
	peer_await_drops(&a, LANE_BULK, DROP_TOO_LATE, 2 * DEAD);
	(void)close(closed);
	peer_end(&a);
	peer_end(&b);
}
END_TEST

/* ---- keys, clusters, versions, node ids ---- */

/* a and b know each other and do not get on: b counts why. */
static void check_refused(struct transport_options ob, enum peer_drop why)
{
	struct peer_node a, b;

	peer_start(&a, 1);
	peer_start_with(&b, ob);
	peer_acquaint(&a, &b);
	peer_send(&a, LANE_CONTROL, 2, 8, 1);
	peer_send(&a, LANE_BULK, 2, 8, 1);
	peer_await_drops(&b, LANE_CONTROL, why, 1);
	peer_await_drops(&b, LANE_BULK, why, 1);
	ck_assert_ptr_null(peer_take(&b, 100));
	peer_end(&a);
	peer_end(&b);
}

START_TEST(other_clusters_are_refused)
{
	struct transport_options o = peer_options(2);

	o.keys = peer_keys(8, -1);
	check_refused(o, DROP_UNKNOWN_KEY);
	o = peer_options(2);
	o.cluster = "another";
	check_refused(o, DROP_OTHER_CLUSTER);
	o = peer_options(2);
	o.version = PEER_FRAMES + 2;
	check_refused(o, DROP_VERSION);
}
END_TEST

START_TEST(neighbouring_versions_talk)
{
	struct peer_node a, b;
	struct transport_options o = peer_options(2);

	o.version = PEER_FRAMES + 1;
	peer_start(&a, 1);
	peer_start_with(&b, o);
	peer_acquaint(&a, &b);
	peer_send(&a, LANE_CONTROL, 2, 8, 1);
	const struct transport_message *m = peer_take(&b, AWAIT_MILLISECONDS);
	ck_assert(m != NULL && m->version == PEER_FRAMES);
	peer_send(&b, LANE_CONTROL, 1, 8, 1);
	m = peer_take(&a, AWAIT_MILLISECONDS);
	ck_assert(m != NULL && m->version == PEER_FRAMES);
	peer_end(&a);
	peer_end(&b);
}
END_TEST

struct loader {
	struct peer_node *from;
	_Atomic uint64_t sent, taken;
	_Atomic bool stop;
};

/* On a slow machine, an unlimited sender would overflow the peer's queue, which then drops. */
static void *load_main(void *data)
{
	enum { IN_FLIGHT_MAX = 2000 };
	struct loader *l = data;

	while (!atomic_load(&l->stop)) {
		for (int i = 0; i < 20 && l->sent - l->taken < IN_FLIGHT_MAX; i++)
			peer_send(l->from, LANE_CONTROL, 2, 300, l->sent++);
		(void)usleep(1000);
	}
	return NULL;
}

START_TEST(key_is_exchanged_under_load)
{
	struct peer_node a, b;
	struct loader l = { .from = &a };
	pthread_t thread;
	const struct {
		bool at_a;
		uint8_t seals;
		int also;
	} steps[] = { { true, 7, 8 },  { false, 7, 8 }, { true, 8, 7 },
		      { false, 8, 7 }, { true, 8, -1 }, { false, 8, -1 } };

	peer_start(&a, 1);
	peer_start(&b, 2);
	peer_acquaint(&a, &b);
	ck_assert_int_eq(pthread_create(&thread, NULL, load_main, &l), 0);
	for (size_t i = 0; i < sizeof(steps) / sizeof(*steps); i++) {
		struct seal_keys keys = peer_keys(steps[i].seals, steps[i].also);
		struct peer_node *n = steps[i].at_a ? &a : &b;

		transport_set_keys(n->t, &keys);
		peer_send(n, LANE_CONTROL, 77, 8, 0); /* is dropped after the keys have changed */
		peer_await_drops(n, LANE_CONTROL, DROP_NO_PEER, i / 2 + 1);
		for (uint64_t end = l.sent + 200; l.taken < end; l.taken++)
			ck_assert_uint_eq(peer_number(peer_take(&b, AWAIT_MILLISECONDS)), l.taken);
	}
	atomic_store(&l.stop, true);
	(void)pthread_join(thread, NULL);
	for (uint64_t i = l.taken; i < l.sent; i++) /* all of them, in order */
		ck_assert_uint_eq(peer_number(peer_take(&b, AWAIT_MILLISECONDS)), i);
	ck_assert_uint_eq(metric(b.metrics, "tidemark_peer_sessions_total", "control", NULL), 1);
	peer_end(&a);
	peer_end(&b);
}
END_TEST

START_TEST(node_id_that_is_taken)
{
	struct peer_node a, b, twin;

	peer_start(&a, 1);
	peer_start(&b, 2);
	peer_start_impatient(&twin, 1);
	peer_acquaint(&a, &b);
	peer_knows(&twin, &b);
	peer_await_way(&a, &b);
	for (int i = 0; i < 20; i++)
		peer_send(&twin, LANE_CONTROL, 2, 8, 666);
	peer_await_drops(&a, LANE_CONTROL, DROP_TAKEN, 1); /* b answers to whom the map names */
	peer_await_drops(&twin, LANE_CONTROL, DROP_TOO_LATE, 20);
	peer_send(&a, LANE_CONTROL, 2, 8, 1);
	ck_assert_uint_eq(peer_number(peer_take(&b, AWAIT_MILLISECONDS)), 1);
	peer_end(&twin);
	peer_end(&a);
	peer_end(&b);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("transport");
	TCase *c = tcase_create("transport");
	SRunner *r = srunner_create(s);

	if (getenv("TEST_LOG") == NULL)
		log_set_fd(open("/dev/null", O_WRONLY | O_CLOEXEC));
	tcase_set_timeout(c, 120);
	tcase_add_loop_test(c, envelope_is_read_back, 0, 2);
	tcase_add_test(c, messages_arrive_in_order);
	tcase_add_test(c, both_directions_at_once);
	tcase_add_test(c, sizes_from_nothing_to_the_largest);
	tcase_add_test(c, channels_share_a_port);
	tcase_add_test(c, what_has_no_place_is_counted);
	tcase_add_test(c, port_that_is_in_use);
	tcase_add_test(c, peer_restarts);
	tcase_add_test(c, dead_peer_costs_a_bounded_queue);
	tcase_add_test(c, stalled_handshake_drops_a_message_unless_the_sender_is_patient);
	tcase_add_test(c, peer_moves_to_another_address);
	tcase_add_test(c, redial_loses_no_session);
	tcase_add_test(c, more_peers_than_nanomsg_has_sockets);
	tcase_add_test(c, other_clusters_are_refused);
	tcase_add_test(c, neighbouring_versions_talk);
	tcase_add_test(c, key_is_exchanged_under_load);
	tcase_add_test(c, node_id_that_is_taken);
	suite_add_tcase(s, c);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
