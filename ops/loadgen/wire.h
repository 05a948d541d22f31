/* wire.h: one connection of the load generator, with TLS or without, and the responses that come in
 * on it: whole ones, with their literals. It never blocks, except in wire_open() and wire_wait().
 * Thread: one at a time. */
#ifndef OPS_LOADGEN_WIRE_H
#define OPS_LOADGEN_WIRE_H

#include "storage/base/buf.h"

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

struct endpoint {
	const char *host, *port;
	struct sockaddr_storage address;
	socklen_t address_bytes;
};

struct wire {
	int fd;
	SSL *tls;             /* NULL: none */
	SSL_SESSION *session; /* for the next wire_open() to resume, or NULL */
	struct buf in, out;
	size_t taken; /* of `in`: responses that were handed out */
	size_t sent;  /* of `out`, which is emptied when all is sent */
	uint64_t tag; /* the last */
};

/* "HOST:PORT"; ends the program if there is no such address. `text` is kept, and cut. */
void endpoint_parse(struct endpoint *e, char *text);

/* Connect, and begin TLS if `tls` is not NULL. False: it cannot be done within five seconds. */
bool wire_open(struct wire *w, const struct endpoint *e, SSL_CTX *tls);
void wire_close(struct wire *w);
/* Closes a connection with TLS, so that the next wire_open() offers its session. */
void wire_close_resumable(struct wire *w);

/* Queue a command with a new tag; `text` is without tag and CRLF. */
void wire_command(struct wire *w, const char *text);
/* Send what is queued, as much as the socket takes. False: the connection is broken. */
bool wire_flush(struct wire *w);
/* Take what has come. False: the connection is broken, or the other side has closed it. */
bool wire_receive(struct wire *w);
/* The next whole response, ended with NUL instead of CRLF; NULL: none. Valid until the next
 * wire_receive(). */
char *wire_next(struct wire *w, size_t *bytes);
/* Wait until something can be received (or sent, if something is queued). False: time is over. */
bool wire_wait(struct wire *w, int timeout_ms);

/* The number behind `word` in a response, 0 if it is not there. */
uint64_t response_number(const char *line, const char *word);
/* Is this tagged response (or SMTP reply) an OK? */
bool response_ok(const char *line);

/* Stop the program. */
_Noreturn void bench_die(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* calloc() that ends the program. */
void *bench_alloc(size_t count, size_t bytes);

#endif
