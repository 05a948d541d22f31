#include "replication/coordinator/peer_address.h"

#include "replication/coordinator/coordinator.h"
#include "storage/base/resolve.h"

#include <dirent.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PEER_ANSWER_MILLISECONDS = 1000, ACCEPT_LOOKS = 50, ACCEPT_LOOK_MICROSECONDS = 4000 };

/* One end of a connection, in the form of IPv6. */
struct end {
	struct in6_addr at;
	in_port_t port;
};

static bool end_of(int fd, int (*name)(int, struct sockaddr *, socklen_t *), struct end *ret)
{
	struct sockaddr_storage s = { 0 };
	socklen_t bytes = sizeof(s);

	if (name(fd, (struct sockaddr *)&s, &bytes) != 0)
		return false;
	if (s.ss_family == AF_INET6) {
		const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)(const void *)&s;
		*ret = (struct end){ v6->sin6_addr, v6->sin6_port };
		return true;
	}
	const struct sockaddr_in *v4 = (const struct sockaddr_in *)(const void *)&s;
	*ret = (struct end){ .port = v4->sin_port };
	ret->at.s6_addr[10] = ret->at.s6_addr[11] = 0xff;
	memcpy(ret->at.s6_addr + 12, &v4->sin_addr, 4);
	return s.ss_family == AF_INET;
}

static bool end_eq(const struct end *a, const struct end *b)
{
	return a->port == b->port && memcmp(&a->at, &b->at, sizeof(a->at)) == 0;
}

/* Returns whether `fd` listens at the end `there` of a connection, which it may not have accepted
 * yet. A connection within this machine has the same address at both ends. */
static bool listens_at(int fd, const struct end *here, const struct end *there)
{
	static const struct in6_addr any_v4 = { .s6_addr = { [10] = 0xff, [11] = 0xff } };
	struct end mine;
	int listens = 0;
	socklen_t bytes = sizeof(listens);

	if (getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &bytes) != 0 || listens == 0 ||
	    !end_of(fd, getsockname, &mine))
		return false;
	if (IN6_IS_ADDR_UNSPECIFIED(&mine.at) || IN6_ARE_ADDR_EQUAL(&mine.at, &any_v4))
		mine.at = here->at;
	return end_eq(&mine, there);
}

/* Is the other end of this connection in this process? */
static bool ends_here(int fd)
{
	struct end here, there, mine, its;
	DIR *all = opendir("/proc/self/fd");
	bool found = false;

	if (all == NULL)
		return false;
	bool connected = end_of(fd, getsockname, &here) && end_of(fd, getpeername, &there);
	for (struct dirent *e; connected && !found && (e = readdir(all)) != NULL;) {
		int other = (int)strtol(e->d_name, NULL, 10); /* "." and ".." are 0 */

		found = end_of(other, getsockname, &mine) && end_of(other, getpeername, &its) &&
			end_eq(&mine, &there) && end_eq(&its, &here);
		found = found || listens_at(other, &here, &there);
	}
	(void)closedir(all);
	return found;
}

static int connect_briefly(const struct addrinfo *at)
{
	int fd = socket(at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct pollfd p = { .fd = fd, .events = POLLOUT };
	int error = 0;
	socklen_t bytes = sizeof(error);

	if (fd < 0)
		return -1;
	bool done = connect(fd, at->ai_addr, at->ai_addrlen) == 0;
	if (!done && errno == EINPROGRESS)
		done = poll(&p, 1, PEER_ANSWER_MILLISECONDS) == 1 &&
		       getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &bytes) == 0 && error == 0;
	if (done)
		return fd;
	(void)close(fd);
	return -1;
}

/* HOST and the first port. */
static bool split(const char *address, char host[static NODE_ADDRESS_MAX_BYTES + 1],
		  char port[static 6])
{
	const char *colon = strrchr(address, ':');
	size_t bytes = colon == NULL ? 0 : (size_t)(colon - address);

	if (bytes == 0 || bytes > NODE_ADDRESS_MAX_BYTES || sscanf(colon, ":%5[0-9]", port) != 1)
		return false;
	memcpy(host, address, bytes);
	host[bytes] = '\0';
	return true;
}

int peer_address_connect(const char *address)
{
	struct addrinfo wanted = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST }, *found;
	char host[NODE_ADDRESS_MAX_BYTES + 1], at[RESOLVED_BYTES];
	char port[6];

	if (!split(address, host, port) || !resolve_wait(host, PEER_ANSWER_MILLISECONDS, at) ||
	    getaddrinfo(at, port, &wanted, &found) != 0)
		return -1;
	int fd = connect_briefly(found);
	freeaddrinfo(found);
	return fd;
}

enum peer_answer peer_address_ask(const char *address)
{
	int fd = peer_address_connect(address);
	bool ours = false;

	if (fd < 0)
		return PEER_NOBODY;
	for (int i = 0; !ours && i < ACCEPT_LOOKS; i++) {
		ours = ends_here(fd);
		if (!ours)
			(void)usleep(ACCEPT_LOOK_MICROSECONDS);
	}
	(void)close(fd);
	return ours ? PEER_OURSELVES : PEER_ANOTHER;
}
