/* link_door.c: SP over TCP, as much as a PULL socket needs: both sides say a header of 8 bytes,
 * then each frame comes behind its length (8 bytes, big-endian). */
#include "replication/transport/link_door.h"

#include "storage/base/buf.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <errno.h>
#include <glib.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
	SP_HEADER_BYTES = 8,
	SP_LENGTH_BYTES = 8,
	DOOR_READ_BYTES = 32 * 1024,
	DOOR_EVENTS_MAX = 64, /* for one frame; then others have their turn */
	DOOR_POLL_EVENTS = 16,
	DOOR_BACKLOG = 128,
	FRAMES_PER_ACK = 4, /* well below the initial congestion window of ten segments */
};

static const uint8_t push_header[SP_HEADER_BYTES] = { 0, 'S', 'P', 0, 0, 0x50, 0, 0 };
static const uint8_t pull_header[SP_HEADER_BYTES] = { 0, 'S', 'P', 0, 0, 0x51, 0, 0 };

struct door_caller {
	int fd;
	node_id node; /* 0: a stranger */
	struct in6_addr address;
	bool has_greeted;
	unsigned frames; /* link_door_save_acks() counts them */
	struct buf in;
	size_t taken; /* of `in` */
};

struct link_door {
	int listen_fd; /* < 0: it does not listen */
	int ready_fd;  /* epoll */
	size_t frame_max_bytes;
	GPtrArray *callers;          /* in the order in which they came */
	struct door_caller *current; /* what it sent is looked at first; NULL */
	unsigned strangers, strangers_max, sent_away;
	bool is_resting;  /* there was no descriptor for the next caller */
	struct buf spare; /* the last receive buffer that became empty, for the next node */

	/* The last poll. Each link_door_take() that finds nothing more ends a round, and a round
	 * polls once unless a connection has filled the buffer. */
	struct epoll_event events[DOOR_POLL_EVENTS];
	int event_count, next_event;
	bool has_polled;
};

/* ---- who is here ---- */

void door_caller_free(struct door_caller *c)
{
	(void)close(c->fd); /* epoll forgets it */
	buf_free(&c->in);
	free(c);
}

static void forget_caller(struct link_door *d, struct door_caller *c)
{
	if (d->current == c)
		d->current = NULL;
	if (c->node.v == 0)
		d->strangers--;
	for (int i = d->next_event; i < d->event_count; i++)
		if (d->events[i].data.ptr == c)
			d->events[i].data.ptr = NULL;
	(void)g_ptr_array_remove(d->callers, c);
}

static void caller_free(struct link_door *d, struct door_caller *c)
{
	forget_caller(d, c);
	door_caller_free(c);
}

static unsigned count_from(const struct link_door *d, const struct in6_addr *address)
{
	unsigned n = 0;

	for (guint i = 0; i < d->callers->len; i++) {
		const struct door_caller *c = g_ptr_array_index(d->callers, i);
		n += c->node.v == 0 && IN6_ARE_ADDR_EQUAL(&c->address, address);
	}
	return n;
}

static void send_one_away(struct link_door *d)
{
	struct door_caller *worst = NULL;
	unsigned most = 0;

	for (guint i = 0; i < d->callers->len; i++) {
		struct door_caller *c = g_ptr_array_index(d->callers, i);
		unsigned n = c->node.v == 0 ? count_from(d, &c->address) : 0;
		if (n > most) {
			worst = c;
			most = n;
		}
	}
	if (worst == NULL)
		return;
	caller_free(d, worst);
	d->sent_away++;
}

void link_door_trust(struct link_door *d, node_id node)
{
	struct door_caller *now = d->current, *oldest = NULL;
	unsigned n = 0;

	if (now == NULL || now->node.v != 0)
		return;
	now->node = node;
	d->strangers--;
	for (guint i = 0; i < d->callers->len; i++) {
		struct door_caller *c = g_ptr_array_index(d->callers, i);
		if (c->node.v != node.v)
			continue;
		n++;
		if (oldest == NULL)
			oldest = c;
	}
	if (n > LINK_NODE_CONNECTIONS_MAX && oldest != now)
		caller_free(d, oldest);
}

static void address_of_caller(const struct sockaddr_storage *from, struct in6_addr *ret)
{
	*ret = (struct in6_addr){ 0 };
	if (from->ss_family == AF_INET6)
		*ret = ((const struct sockaddr_in6 *)from)->sin6_addr;
	else
		memcpy(ret->s6_addr + 12, &((const struct sockaddr_in *)from)->sin_addr, 4);
}

static int watch_door_fd(const struct link_door *d, int fd, void *data)
{
	struct epoll_event e = { .events = EPOLLIN, .data.ptr = data };

	return epoll_ctl(d->ready_fd, EPOLL_CTL_ADD, fd, &e);
}

/* Without a descriptor for who calls, listening would wake us for ever. */
static void rest(struct link_door *d)
{
	if (errno == EAGAIN || errno == ECONNABORTED || errno == EINTR)
		return;
	(void)epoll_ctl(d->ready_fd, EPOLL_CTL_DEL, d->listen_fd, NULL);
	d->is_resting = true;
}

/* Takes the connection over as a stranger. It may be closed immediately. */
static void admit(struct link_door *d, struct door_caller *c)
{
	d->strangers++;
	g_ptr_array_add(d->callers, c);
	if (watch_door_fd(d, c->fd, c) != 0)
		caller_free(d, c);
	while (d->strangers > d->strangers_max)
		send_one_away(d);
}

struct door_caller *link_door_release(struct link_door *d, size_t frame_bytes)
{
	struct door_caller *c = d->current;

	assert(c != NULL && c->taken >= SP_LENGTH_BYTES + frame_bytes);
	if (c->node.v != 0)
		return NULL;
	c->taken -= SP_LENGTH_BYTES + frame_bytes;
	(void)epoll_ctl(d->ready_fd, EPOLL_CTL_DEL, c->fd, NULL);
	forget_caller(d, c);
	return c;
}

void link_door_adopt(struct link_door *d, struct door_caller *c)
{
	assert(!link_door_has_more(d));
	d->current = c;
	admit(d, c);
}

static void let_in(struct link_door *d)
{
	struct sockaddr_storage from = { 0 };
	socklen_t bytes = sizeof(from);
	int fd = accept4(d->listen_fd, (struct sockaddr *)&from, &bytes,
			 SOCK_NONBLOCK | SOCK_CLOEXEC);

	if (fd < 0) {
		rest(d);
		return;
	}
	struct door_caller *c = mem_zalloc(1, sizeof(*c));
	c->fd = fd;
	address_of_caller(&from, &c->address);
	/* A new connection has room for a few bytes. */
	if (send(fd, pull_header, sizeof(pull_header), MSG_NOSIGNAL) == sizeof(pull_header))
		admit(d, c);
	else
		door_caller_free(c);
}

/* ---- what they say ---- */

enum cut { CUT_FRAME, CUT_MORE, CUT_BAD };

/* Is there a whole frame behind what was taken? *ret is its length. */
static enum cut look_at_frame(const struct link_door *d, const struct door_caller *c, uint64_t *ret)
{
	const uint8_t *at = (const uint8_t *)c->in.at + c->taken;
	size_t here = c->in.bytes - c->taken;

	if (!c->has_greeted || here < SP_LENGTH_BYTES)
		return CUT_MORE;
	*ret = be64_get(at);
	if (*ret > d->frame_max_bytes)
		return CUT_BAD;
	return here - SP_LENGTH_BYTES < *ret ? CUT_MORE : CUT_FRAME;
}

/* False: it does not speak our language. */
static bool take_greeting(struct door_caller *c)
{
	if (c->has_greeted || c->in.bytes < SP_HEADER_BYTES)
		return true;
	if (memcmp(c->in.at, push_header, sizeof(push_header)) != 0)
		return false;
	c->taken = SP_HEADER_BYTES;
	c->has_greeted = true;
	return true;
}

/* Returns how many bytes to read. A stranger gets room for an announced frame only as it arrives.
 * Of a node's large frame the rest is read with the next length, so that no bytes have to move. */
static size_t room_for_more(const struct link_door *d, const struct door_caller *c)
{
	uint64_t frame = 0;

	if (c->node.v == 0)
		return c->in.bytes > DOOR_READ_BYTES ? c->in.bytes : DOOR_READ_BYTES;
	if (look_at_frame(d, c, &frame) != CUT_MORE || frame < DOOR_READ_BYTES)
		return DOOR_READ_BYTES;
	return SP_LENGTH_BYTES + frame + SP_LENGTH_BYTES - c->in.bytes;
}

static void hear(struct link_door *d, struct door_caller *c)
{
	if (c->node.v != 0 && c->in.capacity == 0) {
		c->in = d->spare;
		d->spare = (struct buf){ 0 };
	}
	buf_drop_front(&c->in, c->taken);
	c->taken = 0;
	size_t room = room_for_more(d, c);
	buf_reserve(&c->in, room);
	ssize_t n = recv(c->fd, c->in.at + c->in.bytes, room, 0);
	if (n == (ssize_t)room)
		d->has_polled = false;
	if (n > 0)
		c->in.bytes += (size_t)n;
	else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
		caller_free(d, c);
		return;
	}
	if (take_greeting(c))
		d->current = c;
	else
		caller_free(d, c);
}

/* The next frame of who is heard; false: the next one may speak. */
static bool cut_frame(struct link_door *d, uint8_t **ret, size_t *bytes)
{
	struct door_caller *c = d->current;
	uint64_t n = 0;

	if (c == NULL)
		return false;
	enum cut cut = look_at_frame(d, c, &n);
	if (cut == CUT_FRAME) {
		*ret = (uint8_t *)c->in.at + c->taken + SP_LENGTH_BYTES;
		*bytes = (size_t)n;
		c->taken += SP_LENGTH_BYTES + (size_t)n;
		return true;
	}
	d->current = NULL;
	if (cut == CUT_BAD)
		caller_free(d, c);
	else if (c->taken == c->in.bytes) { /* most of them are silent most of the time */
		buf_free(&d->spare);
		d->spare = c->in;
		buf_reset(&d->spare);
		c->in = (struct buf){ 0 };
		c->taken = 0;
	}
	return false;
}

/* Returns false if the round has no more events. */
static bool has_event(struct link_door *d)
{
	if (d->next_event < d->event_count)
		return true;
	if (d->has_polled)
		return false;
	d->has_polled = true;
	d->next_event = 0;
	d->event_count = epoll_wait(d->ready_fd, d->events, DOOR_POLL_EVENTS, 0);
	return d->event_count > 0;
}

bool link_door_take(struct link_door *d, uint8_t **ret, size_t *bytes)
{
	for (int i = 0; !cut_frame(d, ret, bytes); i++) {
		if (i == DOOR_EVENTS_MAX || !has_event(d)) {
			d->has_polled = false;
			return false;
		}
		void *ready = d->events[d->next_event++].data.ptr;

		if (ready == d)
			let_in(d);
		else if (ready != NULL)
			hear(d, ready);
	}
	return true;
}

void link_door_save_acks(struct link_door *d)
{
	/* An even value sends the pending acknowledgment, and delays the following ones. If none is
	 * pending, it has no effect, and only 0 starts the delay. */
	static const int send_and_delay = 2, delay = 0;
	struct door_caller *c = d->current;

	if (++c->frames % FRAMES_PER_ACK != 0)
		return;
	(void)setsockopt(c->fd, IPPROTO_TCP, TCP_QUICKACK, &send_and_delay, sizeof(int));
	(void)setsockopt(c->fd, IPPROTO_TCP, TCP_QUICKACK, &delay, sizeof(int));
}

bool link_door_has_more(const struct link_door *d)
{
	uint64_t n;

	return d->current != NULL && look_at_frame(d, d->current, &n) == CUT_FRAME;
}

/* ---- life ---- */

int link_door_ready_fd(const struct link_door *d)
{
	return d->ready_fd;
}

void link_door_set_room(struct link_door *d, unsigned strangers)
{
	d->strangers_max = strangers;
	if (d->is_resting)
		d->is_resting = watch_door_fd(d, d->listen_fd, d) != 0;
}

unsigned link_door_sent_away(struct link_door *d)
{
	unsigned n = d->sent_away;

	d->sent_away = 0;
	return n;
}

static int door_error(void)
{
	switch (errno) {
	case EADDRINUSE: return ERR_EXISTS;
	case EADDRNOTAVAIL: return ERR_BAD_INPUT;
	default: return ERR_IO;
	}
}

/* `host` is a number, an IPv6 one in brackets, or "*". */
static int find_address(const char *host, struct addrinfo **ret)
{
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM,
				  .ai_flags = AI_PASSIVE | AI_NUMERICHOST };
	char plain[PEER_ADDRESS_MAX_BYTES];
	size_t length = strlen(host);
	bool bracketed = length > 1 && host[0] == '[' && host[length - 1] == ']';

	(void)snprintf(plain, sizeof(plain), "%s",
		       strcmp(host, "*") == 0 ? "0.0.0.0" : host + bracketed);
	if (bracketed)
		plain[length - 2] = '\0';
	return getaddrinfo(plain, "0", &hints, ret) == 0 ? OK : ERR_BAD_INPUT;
}

int link_door_listen(const char *host, uint16_t *port, int *ret)
{
	struct addrinfo *found = NULL;
	struct sockaddr_storage got;
	socklen_t bytes = sizeof(got);
	int one = 1, rc = find_address(host, &found);

	if (rc != OK)
		return rc;
	/* The port stands at the same place in both families. */
	((struct sockaddr_in *)(void *)found->ai_addr)->sin_port = htons(*port);
	int s = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (s < 0 || setsockopt(s, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)) != 0 ||
	    bind(s, found->ai_addr, found->ai_addrlen) != 0 || listen(s, DOOR_BACKLOG) != 0 ||
	    getsockname(s, (struct sockaddr *)&got, &bytes) != 0)
		rc = door_error();
	freeaddrinfo(found);
	if (rc != OK) {
		if (s >= 0)
			(void)close(s);
		return rc;
	}
	*port = ntohs(((struct sockaddr_in *)(void *)&got)->sin_port);
	*ret = s;
	return OK;
}

int link_door_open(const char *host, uint16_t *port, size_t frame_max_bytes, struct link_door **ret)
{
	int s = -1;
	int rc = host == NULL ? OK : link_door_listen(host, port, &s);

	if (rc != OK)
		return rc;
	struct link_door *d = mem_zalloc(1, sizeof(*d));
	d->listen_fd = s;
	d->frame_max_bytes = frame_max_bytes;
	d->strangers_max = LINK_SPARE_CONNECTIONS;
	d->callers = g_ptr_array_new();
	d->ready_fd = epoll_create1(EPOLL_CLOEXEC);
	if (d->ready_fd < 0 || (s >= 0 && watch_door_fd(d, s, d) != 0)) {
		link_door_close(&d);
		return ERR_IO;
	}
	*ret = d;
	return OK;
}

void link_door_close(struct link_door **dd)
{
	struct link_door *d = *dd;

	*dd = NULL;
	if (d == NULL)
		return;
	while (d->callers->len > 0)
		caller_free(d, g_ptr_array_index(d->callers, d->callers->len - 1));
	g_ptr_array_free(d->callers, TRUE);
	if (d->ready_fd >= 0)
		(void)close(d->ready_fd);
	if (d->listen_fd >= 0)
		(void)close(d->listen_fd);
	buf_free(&d->spare);
	free(d);
}
