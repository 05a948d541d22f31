/* peer_user.c: asks by netlink (sock_diag(7)), which finds one socket among many at once; where
 * that is not to be had, the table in /proc is read.
 *
 *   PU1  a socket that was closed but still sends has no owner any more, and the kernel shows it as
 *        root's. It has no inode then either, and never gets one again: who has an inode both
 *        before and after its user was read was that user's. */
#include "server/admin/peer_user.h"

#include "storage/base/err.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdalign.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* As sock_diag has them: the address in network order, an IPv4 one in the first word. */
struct socket_end {
	uint32_t address[4];
	uint16_t port;
};

struct ends {
	int family;
	struct socket_end there, here;
};

struct opener {
	uint32_t user;
	uint64_t inode; /* 0: nobody has it open */
};

/* IPv4 in IPv6 (a listener at "*") is IPv4: so the other end sees it. */
static int end_of(const struct sockaddr_storage *a, struct socket_end *ret)
{
	const struct sockaddr_in *four = (const struct sockaddr_in *)a;
	const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)a;

	memset(ret, 0, sizeof(*ret));
	if (a->ss_family == AF_INET) {
		ret->address[0] = four->sin_addr.s_addr;
		ret->port = four->sin_port;
		return AF_INET;
	}
	if (a->ss_family != AF_INET6)
		return AF_UNSPEC;
	ret->port = six->sin6_port;
	if (IN6_IS_ADDR_V4MAPPED(&six->sin6_addr)) {
		memcpy(ret->address, six->sin6_addr.s6_addr + 12, 4);
		return AF_INET;
	}
	memcpy(ret->address, six->sin6_addr.s6_addr, sizeof(ret->address));
	return AF_INET6;
}

static bool find_ends(int fd, struct ends *ret)
{
	struct sockaddr_storage there, here;
	socklen_t there_bytes = sizeof(there), here_bytes = sizeof(here);

	if (getpeername(fd, (struct sockaddr *)&there, &there_bytes) < 0 ||
	    getsockname(fd, (struct sockaddr *)&here, &here_bytes) < 0)
		return false;
	ret->family = end_of(&here, &ret->here);
	return end_of(&there, &ret->there) == ret->family && ret->family != AF_UNSPEC;
}

/* ---- netlink ---- */

static int read_diag(int fd, const struct ends *e, struct opener *ret)
{
	alignas(struct nlmsghdr) char bytes[1024];
	ssize_t n = recv(fd, bytes, sizeof(bytes), MSG_DONTWAIT); /* send() has put it there */
	const struct nlmsghdr *head = (const struct nlmsghdr *)bytes;

	if (n < (ssize_t)NLMSG_LENGTH(sizeof(int)))
		return ERR_UNSUPPORTED;
	if (head->nlmsg_type == NLMSG_ERROR)
		return *(const int *)NLMSG_DATA(head) == -ENOENT ? ERR_NOT_FOUND : ERR_UNSUPPORTED;
	if (n < (ssize_t)NLMSG_LENGTH(sizeof(struct inet_diag_msg)))
		return ERR_UNSUPPORTED;
	const struct inet_diag_msg *m = NLMSG_DATA(head);
	/* Without a connection the kernel answers with who listens at that address. */
	if (m->idiag_state == TCP_LISTEN || m->id.idiag_sport != e->there.port ||
	    m->id.idiag_dport != e->here.port)
		return ERR_NOT_FOUND;
	*ret = (struct opener){ .user = m->idiag_uid, .inode = m->idiag_inode };
	return OK;
}

static int ask_diag(const struct ends *e, struct opener *ret)
{
	struct {
		struct nlmsghdr head;
		struct inet_diag_req_v2 ask;
	} q = {
		.head = { .nlmsg_len = sizeof(q),
			  .nlmsg_type = SOCK_DIAG_BY_FAMILY,
			  .nlmsg_flags = NLM_F_REQUEST },
		.ask = { .sdiag_family = (uint8_t)e->family,
			 .sdiag_protocol = IPPROTO_TCP,
			 .idiag_states = UINT32_MAX,
			 .id = { .idiag_sport = e->there.port,
				 .idiag_dport = e->here.port,
				 .idiag_cookie = { INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE } } },
	};
	int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	int rc = ERR_UNSUPPORTED;

	if (fd < 0)
		return rc;
	memcpy(q.ask.id.idiag_src, e->there.address, sizeof(e->there.address));
	memcpy(q.ask.id.idiag_dst, e->here.address, sizeof(e->here.address));
	if (send(fd, &q, sizeof(q), 0) == (ssize_t)sizeof(q))
		rc = read_diag(fd, e, ret);
	(void)close(fd);
	return rc;
}

/* ---- /proc ---- */

/* How /proc writes an end: words in the machine's order. */
static void write_end(const struct socket_end *e, int words, char *out, size_t room)
{
	size_t n = 0;

	for (int i = 0; i < words; i++)
		n += (size_t)snprintf(out + n, room - n, "%08X", e->address[i]);
	(void)snprintf(out + n, room - n, ":%04X", ntohs(e->port));
}

/* "... TX:RX TR:WHEN RETRANSMITS USER TIMEOUT INODE ...", from the state on. */
static int read_row(const char *rest, struct opener *ret)
{
	unsigned user;
	unsigned long long inode;

	if (sscanf(rest, " %*x %*x:%*x %*x:%*x %*x %u %*d %llu", &user, &inode) != 2) /* NOLINT */
		return ERR_UNSUPPORTED;
	*ret = (struct opener){ .user = user, .inode = inode };
	return OK;
}

static int search_table(const char *table, const char *wanted, struct opener *ret)
{
	FILE *f = fopen(table, "re");
	char *line = NULL;
	size_t room = 0;
	int rc = ERR_NOT_FOUND;

	if (f == NULL)
		return rc;
	while (rc == ERR_NOT_FOUND && getline(&line, &room, f) > 0) {
		const char *at = strstr(line, wanted);
		if (at != NULL)
			rc = read_row(at + strlen(wanted), ret);
	}
	free(line);
	(void)fclose(f);
	return rc;
}

/* An IPv4 connection may be that of an IPv6 socket. */
static int ask_proc(const struct ends *e, struct opener *ret)
{
	int words = e->family == AF_INET ? 1 : 4;
	char there[64], here[64], wanted[200];

	write_end(&e->there, words, there, sizeof(there));
	write_end(&e->here, words, here, sizeof(here));
	(void)snprintf(wanted, sizeof(wanted), "%s %s ", there, here);
	int rc = search_table(words == 1 ? "/proc/self/net/tcp" : "/proc/self/net/tcp6", wanted,
			      ret);
	if (rc != ERR_NOT_FOUND || words == 4)
		return rc;
	char mapped[32];
	(void)snprintf(mapped, sizeof(mapped), "%08X%08X%08X", 0, 0, htonl(0xffff));
	(void)snprintf(wanted, sizeof(wanted), "%s%s %s%s ", mapped, there, mapped, here);
	return search_table("/proc/self/net/tcp6", wanted, ret);
}

/* PU1 */
static int find_user(int fd, int (*ask)(const struct ends *e, struct opener *ret), uid_t *ret)
{
	struct ends ends;
	struct opener first, again;

	if (!find_ends(fd, &ends))
		return ERR_NOT_FOUND;
	int rc = ask(&ends, &first);
	if (rc == OK)
		rc = ask(&ends, &again);
	if (rc != OK)
		return rc;
	if (first.inode == 0 || first.inode != again.inode)
		return ERR_NOT_FOUND;
	*ret = first.user;
	return OK;
}

int peer_user_of_table(int fd, uid_t *ret)
{
	return find_user(fd, ask_proc, ret) == OK ? OK : ERR_NOT_FOUND;
}

int peer_user(int fd, uid_t *ret)
{
	int rc = find_user(fd, ask_diag, ret);

	return rc == ERR_UNSUPPORTED ? peer_user_of_table(fd, ret) : rc;
}

bool peer_is_local_and_closed(int fd)
{
	struct pollfd closed = { .fd = fd, .events = POLLRDHUP };
	struct ends e;

	if (!find_ends(fd, &e))
		return false;
	bool is_loopback = e.family == AF_INET && ntohl(e.there.address[0]) >> 24 == IN_LOOPBACKNET;

	return (is_loopback ||
		memcmp(e.there.address, e.here.address, sizeof(e.here.address)) == 0) &&
	       poll(&closed, 1, 0) == 1;
}
