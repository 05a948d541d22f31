/* link_socket.c: nanomsg, as a link uses it. */
#include "replication/transport/link_socket.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/resolve.h"

#include <assert.h>
#include <errno.h>
#include <glib.h>
#include <nanomsg/nn.h>
#include <nanomsg/pipeline.h>
#include <nanomsg/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>

bool link_address_is_good(const char *address)
{
	const char *colon = strrchr(address, ':');

	if (colon == NULL || strlen(address) > PEER_ADDRESS_MAX_BYTES ||
	    resolve_flaw(span_of(address, (size_t)(colon - address))) != NULL)
		return false;
	char *end;
	unsigned long port = strtoul(colon + 1, &end, 10);
	return g_ascii_isdigit(colon[1]) && *end == '\0' && port > 0 && port <= UINT16_MAX;
}

static void set_option(int s, int level, int option, int value)
{
	int rc = nn_setsockopt(s, level, option, &value, sizeof(value));

	assert(rc == 0);
}

static int fd_of(int s, int option)
{
	int fd = -1;
	size_t bytes = sizeof(fd);
	int rc = nn_getsockopt(s, NN_SOL_SOCKET, option, &fd, &bytes);

	assert(rc == 0);
	return fd;
}

static int errno_to_err(void)
{
	switch (errno) {
	case EADDRINUSE: return ERR_EXISTS;
	case EINVAL:
	case ENODEV:
	case EADDRNOTAVAIL:
	case ENAMETOOLONG: return ERR_BAD_INPUT;
	default: return ERR_IO;
	}
}

/* `at` is an address without brackets, `port` has a colon before it. */
static int connect_nanomsg(const char *at, const char *port, int send_bytes,
			   struct link_socket *ret)
{
	char text[RESOLVED_BYTES + 16];
	bool v6 = strchr(at, ':') != NULL;

	(void)snprintf(text, sizeof(text), v6 ? "tcp://[%s]%s" : "tcp://%s%s", at, port);
	int s = nn_socket(AF_SP, NN_PUSH);
	if (s < 0)
		return errno_to_err();
	set_option(s, NN_SOL_SOCKET, NN_RECONNECT_IVL, LINK_RECONNECT_MILLISECONDS);
	set_option(s, NN_SOL_SOCKET, NN_IPV4ONLY, !v6);
	set_option(s, NN_SOL_SOCKET, NN_SNDBUF, send_bytes);
	set_option(s, NN_TCP, NN_TCP_NODELAY, 1);
	if (nn_connect(s, text) < 0) {
		int rc = errno_to_err();

		(void)nn_close(s);
		return rc;
	}
	*ret = LINK_NO_SOCKET;
	ret->s = s;
	ret->ready_fd = fd_of(s, NN_SNDFD);
	ret->ready_events = EPOLLIN;
	return OK;
}

static int connect_line(const char *at, const char *port, struct link_socket *ret)
{
	struct link_socket s = LINK_NO_SOCKET;
	int rc = link_line_open(at, port + 1, &s.line);

	if (rc != OK)
		return rc;
	s.ready_fd = s.line.fd;
	s.ready_events = EPOLLOUT;
	*ret = s;
	return OK;
}

int link_socket_connect(const char *address, bool by_nanomsg, int send_bytes,
			struct link_socket *ret)
{
	char host[PEER_ADDRESS_MAX_BYTES + 1], at[RESOLVED_BYTES];
	const char *colon = strrchr(address, ':');

	(void)snprintf(host, sizeof(host), "%.*s", (int)(colon - address), address);
	if (!resolve_look(host, at))
		return ERR_NOT_FOUND;
	return by_nanomsg ? connect_nanomsg(at, colon, send_bytes, ret)
			  : connect_line(at, colon, ret);
}

void link_socket_close(struct link_socket *s)
{
	if (s->s >= 0)
		(void)nn_close(s->s);
	link_line_close(&s->line);
	*s = LINK_NO_SOCKET;
}

bool link_socket_is_open(const struct link_socket *s)
{
	return s->ready_fd >= 0;
}

bool link_socket_is_broken(const struct link_socket *s)
{
	return s->line.broken;
}

bool link_socket_is_sending(const struct link_socket *s)
{
	return s->line.rest.bytes > 0;
}

void link_socket_flush(struct link_socket *s)
{
	if (s->line.fd >= 0)
		(void)link_line_flush(&s->line);
}

bool link_socket_is_ready(struct link_socket *s)
{
	struct pollfd fd = { .fd = s->ready_fd, .events = POLLIN };

	return s->line.fd >= 0 ? link_line_is_ready(&s->line) : poll(&fd, 1, 0) == 1;
}

struct link_frame link_frame_new(size_t bytes)
{
	struct link_frame f = { nn_allocmsg(bytes, 0), bytes };

	if (f.at == NULL)
		mem_exhausted();
	return f;
}

void link_frame_free(struct link_frame *f)
{
	if (f->at != NULL)
		(void)nn_freemsg(f->at);
	*f = (struct link_frame){ 0 };
}

bool link_socket_send(struct link_socket *s, struct link_frame *f)
{
	if (s->line.fd >= 0) {
		if (!link_line_send(&s->line, f->at, f->bytes))
			return false;
		link_frame_free(f);
		return true;
	}
	if (nn_send(s->s, &f->at, NN_MSG, NN_DONTWAIT) < 0)
		return false;
	*f = (struct link_frame){ 0 };
	return true;
}
