/* peer_user.h: whose socket the other end of a TCP connection is. Private to server/admin.
 *
 * TCP does not say who calls, but for callers on this machine the kernel knows: it is asked for the
 * socket with the same two ends the other way round. Thread: any. */
#ifndef SERVER_ADMIN_PEER_USER_H
#define SERVER_ADMIN_PEER_USER_H

#include <stdbool.h>
#include <sys/types.h>

/* 0: *ret is the user who opened the other end of `fd`. ERR_NOT_FOUND: nobody in this network
 * namespace has it open (any more): the caller is elsewhere, or gone. */
int peer_user(int fd, uid_t *ret);
/* The same from /proc, for kernels without sock_diag: slow where there are many connections. */
int peer_user_of_table(int fd, uid_t *ret);
/* Returns true if the other end is on this machine, and has closed its side of the connection. */
bool peer_is_local_and_closed(int fd);

#endif
