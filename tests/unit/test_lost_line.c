/* test_lost_line.c: connections between nodes that are lost without a word: both ends take them for
 * whole, and nothing arrives (link_proof.h). The nodes meet through a relay that can swallow. */
#include "tests/unit/peer_fixture.h"

#include "replication/transport/heartbeat.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>

/* ---- the relay ---- */

enum { RELAYED_MAX = 64 };

struct relay {
	uint16_t port, to;
	int listener;
	pthread_t thread;
	_Atomic bool ending;
	_Atomic bool lost; /* the connections that there are swallow what comes from now on */
	_Atomic unsigned accepted;
	unsigned count;
	struct {
		int from, to;
		bool swallows;
	} all[RELAYED_MAX];
};

static void carry(int from, int to, bool swallows)
{
	char bytes[65536];
	ssize_t n = recv(from, bytes, sizeof(bytes), MSG_DONTWAIT);

	for (ssize_t sent = 0; !swallows && sent < n;) {
		ssize_t m = send(to, bytes + sent, (size_t)(n - sent), MSG_NOSIGNAL);
		if (m <= 0)
			return;
		sent += m;
	}
	if (n == 0 && !swallows)
		(void)shutdown(to, SHUT_WR);
}

static void relay_turn(struct relay *r)
{
	struct pollfd fd = { .fd = r->listener, .events = POLLIN };

	if (poll(&fd, 1, 1) == 1 && r->count < RELAYED_MAX) {
		r->all[r->count].from = accept4(r->listener, NULL, NULL, SOCK_CLOEXEC);
		r->all[r->count].to = stranger_connect(r->to);
		r->all[r->count++].swallows = false;
		atomic_fetch_add(&r->accepted, 1);
	}
	bool lost = atomic_exchange(&r->lost, false);
	for (unsigned i = 0; i < r->count; i++) {
		r->all[i].swallows = r->all[i].swallows || lost;
		carry(r->all[i].from, r->all[i].to, r->all[i].swallows);
		carry(r->all[i].to, r->all[i].from, r->all[i].swallows);
	}
}

static void *relay_main(void *data)
{
	struct relay *r = data;

	while (!atomic_load(&r->ending))
		relay_turn(r);
	return NULL;
}

static void relay_start(struct relay *r, uint16_t to)
{
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t bytes = sizeof(at);

	*r = (struct relay){ .to = to, .listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0) };
	ck_assert_int_eq(bind(r->listener, (struct sockaddr *)&at, sizeof(at)), 0);
	ck_assert_int_eq(listen(r->listener, 16), 0);
	ck_assert_int_eq(getsockname(r->listener, (struct sockaddr *)&at, &bytes), 0);
	r->port = ntohs(at.sin_port);
	ck_assert_int_eq(pthread_create(&r->thread, NULL, relay_main, r), 0);
}

static void relay_end(struct relay *r)
{
	atomic_store(&r->ending, true);
	(void)pthread_join(r->thread, NULL);
	for (unsigned i = 0; i < r->count; i++) {
		(void)close(r->all[i].from);
		(void)close(r->all[i].to);
	}
	(void)close(r->listener);
}

/* ---- two nodes ---- */

struct end {
	struct peer_node node; /* first */
	struct heartbeat *h;
	unsigned channels; /* of the control lane */
};

static struct link_proof *proof(void *data, node_id peer, enum peer_lane lane)
{
	return heartbeat_proof(((struct end *)data)->h, peer, lane);
}

static unsigned own_channels(void *data, enum peer_lane lane)
{
	return lane == LANE_CONTROL ? ((struct end *)data)->channels : 1;
}

static unsigned peer_channels(void *data, node_id peer, enum peer_lane lane)
{
	return heartbeat_channels(((struct end *)data)->h, peer, lane);
}

static void end_start(struct end *e, uint32_t id, unsigned channels)
{
	struct transport_options o = peer_options(id);
	struct heartbeat_options h = { .link = { .cluster = o.cluster,
						 .self = o.self,
						 .boot = o.boot,
						 .keys = o.keys,
						 .bind_host = o.bind_host },
				       .partitions = 16,
				       .channels = own_channels,
				       .data = e };

	e->channels = o.channels[LANE_CONTROL] = channels;
	o.peer_channels = peer_channels;
	o.proof = proof;
	o.is_patient = false;
	ck_assert_int_eq(heartbeat_open(&h, &e->h), OK);
	ck_assert_int_eq(heartbeat_start(e->h), OK);
	peer_start_with(&e->node, o);
}

static void end_stop(struct end *e)
{
	heartbeat_stop(e->h);
	peer_end(&e->node);
	heartbeat_close(&e->h);
}

/* a reaches b's control lane and heartbeats at these ports, b reaches a directly. */
static void acquaint(struct end *a, struct end *b, uint16_t control, uint16_t beats)
{
	ck_assert_int_eq(transport_set_peer(a->node.t, b->node.o.self, peer_at(control),
					    peer_at(b->node.o.bulk_port)),
			 OK);
	peer_knows(&b->node, &a->node);
	ck_assert_int_eq(heartbeat_set_peer(a->h, b->node.o.self, peer_at(beats)), OK);
	ck_assert_int_eq(heartbeat_set_peer(b->h, a->node.o.self, peer_at(heartbeat_port(a->h))),
			 OK);
}

static uint64_t redials(struct end *e)
{
	return metric(e->node.metrics, "tidemark_peer_redials_total", "control", NULL);
}

START_TEST(lane_is_dialled_anew)
{
	struct end a, b;
	struct relay r;
	unsigned channels = _i == 0 ? 2 : 1; /* the second of two threads, or a guest */

	end_start(&a, 2 + (uint32_t)_i, channels);
	end_start(&b, 4, channels);
	relay_start(&r, b.node.o.control_port);
	acquaint(&a, &b, r.port, heartbeat_port(b.h));
	await(heartbeat_channels(a.h, b.node.o.self, LANE_CONTROL) == channels);
	peer_await_way(&a.node, &b.node);
	let_time_pass(LINK_PROOF_MILLISECONDS + 500, "the link is older than the limit");
	uint64_t before = redials(&a);
	int log_fd = memfd_create("log", MFD_CLOEXEC);
	char log[8192] = "";

	log_set_fd(log_fd);
	atomic_store(&r.lost, true);
	await(!atomic_load(&r.lost));
	uint64_t began = clock_boot_ms();
	while (peer_take(&b.node, 100) == NULL && clock_boot_ms() < began + AWAIT_MILLISECONDS)
		peer_send(&a.node, LANE_CONTROL, 4, 8, 1);
	ck_assert_uint_lt(clock_boot_ms() - began, AWAIT_MILLISECONDS);
	ck_assert_uint_eq(redials(&a), before + 1);
	while (peer_take(&b.node, 200) != NULL)
		;
	let_time_pass(LINK_PROOF_MILLISECONDS + 500, "an idle link must outlast the limit");
	ck_assert_uint_eq(redials(&a), before + 1);
	ck_assert_int_gt(pread(log_fd, log, sizeof(log) - 1, 0), 0);
	ck_assert_ptr_nonnull(strstr(log, "level=info msg=\"messages to a peer do not arrive"));
	end_stop(&a);
	end_stop(&b);
	relay_end(&r);
}
END_TEST

START_TEST(heartbeats_are_dialled_anew)
{
	struct end a, b;
	struct relay r;

	end_start(&a, 2, 1);
	end_start(&b, 4, 1);
	relay_start(&r, heartbeat_port(b.h));
	acquaint(&a, &b, b.node.o.control_port, r.port);
	struct boot_id boot;
	while (!heartbeat_peer_boot(b.h, (node_id){ 2 }, &boot))
		(void)usleep(1000);
	(void)usleep(300000);
	atomic_store(&r.lost, true);
	await(!atomic_load(&r.lost));
	uint64_t lost_ms = clock_boot_ms();
	await(heartbeat_answered_ms(a.h, b.node.o.self) > lost_ms);
	static_assert(2 * HEARTBEAT_UNHEARD_MILLISECONDS <= HEARTBEAT_SILENT_MILLISECONDS,
		      "b hears a again before it may take anything over");
	ck_assert_uint_ge(atomic_load(&r.accepted), 2);
	end_stop(&a);
	end_stop(&b);
	relay_end(&r);
}
END_TEST

/* ---- when a connection is given up; by the numbers ---- */

START_TEST(patience)
{
	struct link_proof p = { 0 };
	struct link_progress g = { 0 };
	uint64_t now = 50000;

	link_progress_sent(&g, link_mark(7, 1), 100, now);
	ck_assert(link_progress_is_fine(&g, &p)); /* an older version says nothing */
	for (; now <= 60000; now += 100)
		link_proof_told(&p, link_mark(7, 1), now);
	ck_assert(link_progress_is_fine(&g, &p) && !g.waits);
	ck_assert_uint_eq(link_progress_due_ms(&g, now), UINT64_MAX);
	link_progress_sent(&g, link_mark(7, 2), 100, now);
	link_progress_sent(&g, link_mark(7, 3), 100, now + 900); /* the first one counts */
	for (uint64_t i = 0; i < LINK_PROOF_MILLISECONDS; i += 100) {
		link_proof_told(&p, link_mark(7, 1), now + i);
		ck_assert(link_progress_is_fine(&g, &p));
	}
	link_proof_told(&p, link_mark(7, 1), now + LINK_PROOF_MILLISECONDS);
	ck_assert(!link_progress_is_fine(&g, &p));
	link_progress_anew(&g, true);
	now += 2000;
	link_proof_told(&p, link_mark(7, 1), now - 100);
	link_progress_sent(&g, link_mark(7, 4), 100, now); /* it is given twice the time now */
	for (uint64_t i = 0; i < 2 * LINK_PROOF_MILLISECONDS; i += 100) {
		link_proof_told(&p, link_mark(7, 1), now + i);
		ck_assert(link_progress_is_fine(&g, &p));
	}
	link_proof_told(&p, link_mark(7, 4), now + 2100);
	ck_assert(link_progress_is_fine(&g, &p) && g.vain == 0);
}
END_TEST

START_TEST(slow_lines_and_pauses)
{
	struct link_proof p = { 0 };
	struct link_progress g = { 0 };
	uint64_t now = 50000, frame = TRANSPORT_BULK_CHUNK_BYTES;

	link_proof_told(&p, 0, now);
	link_progress_sent(&g, link_mark(7, 50), frame, now);
	for (uint64_t i = 1; i < 50; i++) /* one frame arrives each second and a half */
		for (int tick = 0; tick < 15; tick++, now += 100) {
			link_proof_told(&p, link_mark(7, i), now);
			ck_assert(link_progress_is_fine(&g, &p));
		}
	now += 10000; /* the peer stood still, and has not taken what waited for it */
	link_proof_told(&p, link_mark(7, 49), now);
	ck_assert(link_progress_is_fine(&g, &p));
	for (int tick = 0; tick < 25; tick++)
		link_proof_told(&p, link_mark(7, 49), now += 100);
	ck_assert(!link_progress_is_fine(&g, &p));
}
END_TEST

START_TEST(a_line_moves_while_new_frames_are_reported)
{
	struct link_proof p = { 0 };
	uint64_t now = 50000;

	link_proof_told(&p, 0, now);
	ck_assert(!link_proof_is_moving(&p, now) && !link_proof_is_moving(NULL, now));
	link_proof_told(&p, link_mark(7, 1), now);
	ck_assert(link_proof_is_moving(&p, now + LINK_PROOF_MILLISECONDS - 1));
	link_proof_told(&p, link_mark(7, 1), now + LINK_PROOF_MILLISECONDS);
	ck_assert(!link_proof_is_moving(&p, now + LINK_PROOF_MILLISECONDS));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("lost_line");
	TCase *c = tcase_create("patience");
	TCase *n = tcase_create("nodes");
	SRunner *r = srunner_create(s);

	if (getenv("TEST_LOG") == NULL)
		log_set_fd(open("/dev/null", O_WRONLY | O_CLOEXEC));
	tcase_set_timeout(n, 60);
	tcase_add_test(c, patience);
	tcase_add_test(c, slow_lines_and_pauses);
	tcase_add_test(c, a_line_moves_while_new_frames_are_reported);
	tcase_add_loop_test(n, lane_is_dialled_anew, 0, 2);
	tcase_add_test(n, heartbeats_are_dialled_anew);
	suite_add_tcase(s, c);
	suite_add_tcase(s, n);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
