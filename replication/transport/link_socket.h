/* link_socket.h: nanomsg, as a link uses it: PUSH sockets that connect, and nothing that blocks.
 * Where they connect to: link_door.h. Beyond what nanomsg has, they are lines of our own
 * (link_line.h).
 *
 * Known of nanomsg 1.1.5, and provided for here: an established connection waits for TCP's
 * retransmissions, a new one for SYN's, which grow with the time that a peer is away: connections
 * that get nowhere are given up and made anew (and so never grow so old that the kernel reports an
 * error nanomsg would abort on).
 *
 * Of nanomsg's 512 sockets, the control lane uses up to 200 and the bulk lane up to 100. The bulk
 * lane requests socket buffers of 2 MiB, which Linux limits to net.core.wmem_max.
 *
 * Thread: the link's. */
#ifndef REPLICATION_TRANSPORT_LINK_SOCKET_H
#define REPLICATION_TRANSPORT_LINK_SOCKET_H

#include "replication/transport/link_line.h"

#include <stdint.h>

struct link_socket {
	int s;                 /* nanomsg's; < 0: it is a line, or there is none */
	struct link_line line; /* fd < 0: likewise */
	int ready_fd;          /* shows these events while the socket can take a frame; < 0: none */
	uint32_t ready_events;
};
#define LINK_NO_SOCKET ((struct link_socket){ .s = -1, .line = { .fd = -1 }, .ready_fd = -1 })

/* 0 or an error. On 0 the caller owns *ret: link_socket_close(). `address` is HOST:PORT. nanomsg
 * goes on connecting in the background, for ever; it is given an address, since nn_close() would
 * wait for the end of a look-up. ERR_NOT_FOUND: none is known of this name, or not yet.
 * `send_bytes` is the size of nanomsg's socket buffer; the kernel sizes that of a line itself. */
int link_socket_connect(const char *address, bool by_nanomsg, int send_bytes,
			struct link_socket *ret);
/* Leaves LINK_NO_SOCKET. What nanomsg has not handed to TCP yet is lost. */
void link_socket_close(struct link_socket *s);

bool link_socket_is_open(const struct link_socket *s);
/* It will never take anything again: close it. */
bool link_socket_is_broken(const struct link_socket *s);
/* Some of what was sent waits for link_socket_flush(). nanomsg sends by itself. */
bool link_socket_is_sending(const struct link_socket *s);
void link_socket_flush(struct link_socket *s);
bool link_socket_is_ready(struct link_socket *s);

/* A frame in memory that nanomsg can send without copying it. {0} is no frame. */
struct link_frame {
	uint8_t *at;
	size_t bytes;
};
struct link_frame link_frame_new(size_t bytes); /* not cleared; never fails */
void link_frame_free(struct link_frame *f);     /* leaves {0} */
/* Takes the frame over, and leaves {0}. False: not ready, and the caller keeps the frame. */
bool link_socket_send(struct link_socket *s, struct link_frame *f);

/* Is it "HOST:PORT"? Thread: any. */
bool link_address_is_good(const char *address);

#endif
