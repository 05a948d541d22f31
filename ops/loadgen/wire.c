#include "ops/loadgen/wire.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { READ_BYTES = 64 * 1024, OPEN_TIMEOUT_MS = 5000 };

_Noreturn void bench_die(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)fputs("bench: ", stderr);
	(void)vfprintf(stderr, format, args);
	(void)fputc('\n', stderr);
	va_end(args);
	_exit(2); /* other threads may be at work */
}

void *bench_alloc(size_t count, size_t bytes)
{
	void *p = calloc(count > 0 ? count : 1, bytes);

	if (p == NULL)
		bench_die("out of memory");
	return p;
}

uint64_t response_number(const char *line, const char *word)
{
	const char *at = strstr(line, word);

	return at == NULL ? 0 : strtoull(at + strlen(word), NULL, 10);
}

bool response_ok(const char *line)
{
	const char *word = strchr(line, ' ');

	return line[0] == '2' || (word != NULL && strncmp(word, " OK", 3) == 0);
}

/* ---- opening and closing ---- */

void endpoint_parse(struct endpoint *e, char *text)
{
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *list;
	char *colon = strrchr(text, ':');

	if (colon == NULL)
		bench_die("'%s' is not HOST:PORT", text);
	*colon = '\0';
	e->host = text;
	e->port = colon + 1;
	if (getaddrinfo(e->host, e->port, &hints, &list) != 0)
		bench_die("cannot resolve %s:%s", e->host, e->port);
	memcpy(&e->address, list->ai_addr, list->ai_addrlen);
	e->address_bytes = list->ai_addrlen;
	freeaddrinfo(list);
}

static bool connect_socket(struct wire *w, const struct endpoint *e)
{
	struct pollfd p = { .events = POLLOUT };
	int on = 1, error = 0;
	socklen_t bytes = sizeof(error);

	w->fd = socket(e->address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (w->fd < 0)
		bench_die("socket: %s", strerror(errno));
	(void)setsockopt(w->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	if (connect(w->fd, (const struct sockaddr *)&e->address, e->address_bytes) == 0)
		return true;
	p.fd = w->fd;
	return errno == EINPROGRESS && poll(&p, 1, OPEN_TIMEOUT_MS) == 1 &&
	       getsockopt(w->fd, SOL_SOCKET, SO_ERROR, &error, &bytes) == 0 && error == 0;
}

/* The server's greeting comes behind the handshake, so whoever waits for it goes on with that. */
static bool begin_tls(struct wire *w, SSL_CTX *tls)
{
	w->tls = SSL_new(tls);
	if (w->tls == NULL || SSL_set_fd(w->tls, w->fd) != 1)
		bench_die("out of memory for TLS");
	if (w->session != NULL)
		(void)SSL_set_session(w->tls, w->session);
	int rc = SSL_connect(w->tls);

	if (rc == 1 || SSL_get_error(w->tls, rc) == SSL_ERROR_WANT_READ)
		return true;
	ERR_clear_error();
	return false;
}

bool wire_open(struct wire *w, const struct endpoint *e, SSL_CTX *tls)
{
	buf_reset(&w->in);
	buf_reset(&w->out);
	w->taken = w->sent = 0;
	w->tls = NULL;
	if (connect_socket(w, e) && (tls == NULL || begin_tls(w, tls)))
		return true;
	wire_close(w);
	return false;
}

void wire_close(struct wire *w)
{
	if (w->tls != NULL)
		SSL_free(w->tls);
	w->tls = NULL;
	SSL_SESSION_free(w->session);
	w->session = NULL;
	if (w->fd > 0)
		(void)close(w->fd);
	w->fd = 0;
	buf_free(&w->in);
	buf_free(&w->out);
	w->taken = w->sent = 0;
}

void wire_close_resumable(struct wire *w)
{
	SSL_SESSION *session = SSL_get1_session(w->tls);

	SSL_set_shutdown(w->tls, SSL_SENT_SHUTDOWN); /* or SSL_free() invalidates the session */
	wire_close(w);
	w->session = session;
}

/* ---- bytes ---- */

/* As send(): -1 with EAGAIN if the socket takes nothing now. */
static ssize_t send_some(struct wire *w)
{
	const char *at = w->out.at + w->sent;
	size_t bytes = w->out.bytes - w->sent;

	if (w->tls == NULL)
		return send(w->fd, at, bytes, MSG_NOSIGNAL);
	int rc = SSL_write(w->tls, at, (int)bytes);

	if (rc > 0)
		return rc;
	int why = SSL_get_error(w->tls, rc);

	ERR_clear_error();
	errno = why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE ? EAGAIN : ECONNRESET;
	return -1;
}

static ssize_t receive_some(struct wire *w, char *to, size_t room)
{
	if (w->tls == NULL)
		return recv(w->fd, to, room, 0);
	int rc = SSL_read(w->tls, to, (int)room);

	if (rc > 0)
		return rc;
	int why = SSL_get_error(w->tls, rc);

	ERR_clear_error();
	errno = why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE ? EAGAIN : ECONNRESET;
	return -1;
}

bool wire_flush(struct wire *w)
{
	while (w->sent < w->out.bytes) {
		ssize_t n = send_some(w);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return errno == EAGAIN;
		w->sent += (size_t)n;
	}
	buf_reset(&w->out);
	w->sent = 0;
	return true;
}

bool wire_receive(struct wire *w)
{
	ssize_t n;

	if (w->taken > 0)
		buf_drop_front(&w->in, w->taken);
	w->taken = 0;
	do {
		buf_reserve(&w->in, READ_BYTES);
		n = receive_some(w, w->in.at + w->in.bytes, READ_BYTES);
		if (n > 0)
			w->in.bytes += (size_t)n;
		/* TLS may hold more than the socket shows; a full read tells that there is more. */
	} while ((n < 0 && errno == EINTR) || (n > 0 && (w->tls != NULL || n == READ_BYTES)));
	return n > 0 || (n < 0 && errno == EAGAIN);
}

bool wire_wait(struct wire *w, int timeout_ms)
{
	struct pollfd p = { .fd = w->fd, .events = POLLIN };

	if (w->out.bytes > 0)
		p.events |= POLLOUT;
	return poll(&p, 1, timeout_ms) != 0;
}

/* ---- responses ---- */

/* The bytes of the literal that `line` ends with; -1: none. */
static int64_t literal_of(const char *line, size_t bytes)
{
	const char *open;

	if (bytes == 0 || line[bytes - 1] != '}')
		return -1;
	open = memrchr(line, '{', bytes);
	return open == NULL ? -1 : strtoll(open + 1, NULL, 10);
}

/* The bytes of a whole response with its CRLF, 0 if it is not there yet. */
static size_t whole_response(const char *at, size_t bytes)
{
	size_t from = 0;

	for (;;) {
		const char *end = memchr(at + from, '\n', bytes - from);
		int64_t literal;

		if (end == NULL)
			return 0;
		size_t line = (size_t)(end - at) - from;

		if (line > 0 && at[from + line - 1] == '\r')
			line--;
		literal = literal_of(at + from, line);
		from = (size_t)(end - at) + 1;
		if (literal < 0)
			return from;
		if (bytes - from < (size_t)literal)
			return 0;
		from += (size_t)literal;
	}
}

char *wire_next(struct wire *w, size_t *bytes)
{
	size_t left = w->in.bytes - w->taken;
	char *at = w->in.at + w->taken;
	size_t n = left == 0 ? 0 : whole_response(at, left);

	if (n == 0)
		return NULL;
	w->taken += n;
	at[n - 1] = '\0';
	if (n >= 2 && at[n - 2] == '\r')
		at[--n - 1] = '\0';
	*bytes = n - 1;
	return at;
}

void wire_command(struct wire *w, const char *text)
{
	buf_printf(&w->out, "a%llu %s\r\n", (unsigned long long)++w->tag, text);
}
