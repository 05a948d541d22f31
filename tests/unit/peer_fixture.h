/* peer_fixture.h: nodes that talk over loopback, and strangers that talk to them. */
#ifndef TESTS_UNIT_PEER_FIXTURE_H
#define TESTS_UNIT_PEER_FIXTURE_H

#include "tests/unit/await.h"

#include "replication/transport/transport.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/loop.h"
#include "storage/base/metrics.h"

#include <arpa/inet.h>
#include <check.h>
#include <errno.h>
#include <openssl/rand.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define PEER_CLUSTER "5f0c9fd0-3e6f-4c38-bb0e-2f8f4e7d0b01"

/* ---- nodes ---- */

struct peer_node {
	struct transport *t;
	struct loop *host; /* of the control lane, if the node's id is odd */
	struct metrics *metrics;
	struct transport_options o;
	struct inbox inbox;          /* everything that came, until it is looked at */
	struct message_list rest;    /* of it, what was looked at and not taken */
	struct transport_message *m; /* the last one that was taken */
};

static inline struct seal_keys peer_keys(uint8_t seals, int also)
{
	uint8_t a[SEAL_KEY_BYTES], b[SEAL_KEY_BYTES];
	struct seal_keys keys;

	memset(a, seals, sizeof(a));
	memset(b, also, sizeof(b));
	seal_keys_set(&keys, a, also < 0 ? NULL : b);
	return keys;
}

/* Partition 999 is nowhere. */
static inline struct inbox *peer_route(void *data, const struct transport_message *m)
{
	struct peer_node *n = data;

	return m->target == TO_PARTITION && m->to == 999 ? NULL : &n->inbox;
}

static inline void peer_deliver(struct message *m, void *receiver)
{
	struct peer_node *n = receiver;

	transport_message_free(n->m);
	n->m = (struct transport_message *)m;
}

/* Such a node loses no message while the machine stalls. */
static inline struct transport_options peer_options(uint32_t id)
{
	struct transport_options o = { .cluster = PEER_CLUSTER,
				       .self = { id },
				       .by_lines = id % 2 == 0,
				       .is_patient = true,
				       .keys = peer_keys(7, -1),
				       .bind_host = "127.0.0.1",
				       .route = peer_route,
				       .deliver = peer_deliver };

	ck_assert_int_eq(RAND_bytes(o.boot.b, sizeof(o.boot.b)), 1);
	return o;
}

static inline void peer_start_with(struct peer_node *n, struct transport_options o)
{
	*n = (struct peer_node){ .metrics = metrics_create() };
	inbox_init(&n->inbox, 65536, n, NULL, NULL);
	o.data = n;
	o.metrics = n->metrics;
	if (o.self.v % 2 == 1 && o.channels[LANE_CONTROL] <= 1)
		ck_assert_int_eq(loop_create(0, &n->host), OK);
	o.control_hosts = n->host != NULL ? &n->host : NULL;
	n->o = o;
	ck_assert_int_eq(transport_open(&n->o, &n->t), OK);
	ck_assert_int_eq(transport_start(n->t), OK);
	if (n->host != NULL)
		ck_assert_int_eq(loop_start(n->host), OK);
	n->o.control_port = transport_port(n->t, LANE_CONTROL);
	n->o.bulk_port = transport_port(n->t, LANE_BULK);
}

static inline void peer_start(struct peer_node *n, uint32_t id)
{
	peer_start_with(n, peer_options(id));
}

/* Starts a node with a server's time limits, which drops what has waited for a second. */
static inline void peer_start_impatient(struct peer_node *n, uint32_t id)
{
	struct transport_options o = peer_options(id);

	o.is_patient = false;
	peer_start_with(n, o);
}

static inline void peer_end(struct peer_node *n)
{
	if (n->host != NULL) {
		loop_stop(n->host);
		loop_join(n->host);
	}
	transport_stop(n->t);
	inbox_drop(&n->inbox);
	for (struct message *m; (m = message_list_take(&n->rest)) != NULL;)
		transport_message_free((struct transport_message *)m);
	transport_message_free(n->m);
	transport_close(&n->t);
	loop_destroy(&n->host);
	metrics_free(&n->metrics);
}

/* The same node, in another incarnation, at the same ports. */
static inline void peer_restart(struct peer_node *n)
{
	struct transport_options o = n->o;

	peer_end(n);
	ck_assert_int_eq(RAND_bytes(o.boot.b, sizeof(o.boot.b)), 1);
	peer_start_with(n, o);
}

static inline const char *peer_at(uint16_t port)
{
	static char text[4][32];
	static unsigned next;

	next = (next + 1) % 4;
	(void)snprintf(text[next], sizeof(text[next]), "127.0.0.1:%u", port);
	return text[next];
}

static inline void peer_knows(struct peer_node *n, const struct peer_node *other)
{
	ck_assert_int_eq(transport_set_peer(n->t, other->o.self, peer_at(other->o.control_port),
					    peer_at(other->o.bulk_port)),
			 OK);
}

static inline void peer_acquaint(struct peer_node *a, struct peer_node *b)
{
	peer_knows(a, b);
	peer_knows(b, a);
}

static inline struct transport_message *peer_message(uint32_t to, size_t bytes, uint64_t number)
{
	struct transport_message *m = transport_message_new(bytes);

	memset(m->at, 'x', bytes);
	if (bytes >= sizeof(number))
		memcpy(m->at, &number, sizeof(number));
	m->node.v = to;
	m->target = TO_PARTITION;
	m->to = 5;
	m->kind = 3;
	return m;
}

static inline void peer_send(struct peer_node *n, enum peer_lane lane, uint32_t to, size_t bytes,
			     uint64_t number)
{
	struct transport_message *m = peer_message(to, bytes, number);

	ck_assert(inbox_offer_one(transport_inbox(n->t, lane, m), &m->message));
}

/* The next message that came, until the next call; NULL: none within the time. */
static inline struct transport_message *peer_take(struct peer_node *n, int64_t timeout_ms)
{
	uint64_t until = clock_boot_ms() + (uint64_t)timeout_ms;

	for (;;) {
		struct message *m = message_list_take(&n->rest);
		uint64_t now = clock_boot_ms();

		if (m != NULL) {
			m->deliver(m, n);
			return n->m;
		}
		n->rest = inbox_take(&n->inbox);
		if (n->rest.count == 0 && now >= until)
			return NULL;
		if (n->rest.count == 0)
			(void)inbox_wait(&n->inbox, (int64_t)(until - now));
	}
}

static inline uint64_t peer_number(const struct transport_message *m)
{
	uint64_t number;

	ck_assert(m != NULL && m->bytes >= sizeof(number));
	memcpy(&number, m->at, sizeof(number));
	return number;
}

static inline uint64_t metric(struct metrics *m, const char *name, const char *lane,
			      const char *reason)
{
	char labels[80];

	(void)snprintf(labels, sizeof(labels),
		       reason == NULL ? "lane=\"%s\"" : "lane=\"%s\",reason=\"%s\"", lane, reason);
	return counter_value(metrics_counter(m, name, labels, "?"));
}

static inline uint64_t peer_drops(struct peer_node *n, enum peer_lane lane, enum peer_drop why)
{
	return metric(n->metrics, "tidemark_peer_drops_total", peer_lane_name(lane),
		      peer_drop_name(why));
}

/* Wait until it is at least `least`. */
static inline void peer_await_drops(struct peer_node *n, enum peer_lane lane, enum peer_drop why,
				    uint64_t least)
{
	await(peer_drops(n, lane, why) >= least);
}

/* Send until the last one arrives: a to b, in the control lane. None is under way then. */
static inline void peer_await_way(struct peer_node *a, struct peer_node *b)
{
	uint64_t until = clock_boot_ms() + AWAIT_MILLISECONDS;

	for (uint64_t last = UINT64_MAX / 2; clock_boot_ms() < until; last++) {
		const struct transport_message *m;

		peer_send(a, LANE_CONTROL, b->o.self.v, 8, last);
		while ((m = peer_take(b, 50)) != NULL)
			if (peer_number(m) == last)
				return;
	}
	ck_abort_msg("no way from %u to %u", a->o.self.v, b->o.self.v);
}

/* ---- strangers ---- */

static inline int stranger_connect(uint16_t port)
{
	struct sockaddr_in to = { .sin_family = AF_INET,
				  .sin_port = htons(port),
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	int s = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	ck_assert_int_ge(s, 0);
	/* A lane that binds anew refuses for a moment. */
	await(connect(s, (struct sockaddr *)&to, sizeof(to)) == 0);
	return s;
}

static inline void stranger_say(int s, const void *at, size_t bytes)
{
	(void)!send(s, at, bytes, MSG_NOSIGNAL); /* it may be closed by now */
}

/* As a PUSH socket of nanomsg begins. */
static inline int stranger_push(uint16_t port)
{
	static const char hello[8] = { 0, 'S', 'P', 0, 0, 0x50, 0, 0 };
	int s = stranger_connect(port);

	stranger_say(s, hello, sizeof(hello));
	return s;
}

static inline void stranger_size(int s, uint64_t size)
{
	uint8_t header[8];

	be64_put(header, size);
	stranger_say(s, header, sizeof(header));
}

static inline void stranger_frame(int s, const void *at, size_t bytes)
{
	stranger_size(s, bytes);
	stranger_say(s, at, bytes);
}

/* Is it closed by the other side? */
static inline bool stranger_is_closed(int s)
{
	uint64_t until = clock_boot_ms() + AWAIT_MILLISECONDS;
	char bytes[256];

	while (clock_boot_ms() < until) {
		struct pollfd fd = { .fd = s, .events = POLLIN };

		if (poll(&fd, 1, 100) == 1 && recv(s, bytes, sizeof(bytes), 0) <= 0)
			return true;
	}
	return false;
}

#endif
