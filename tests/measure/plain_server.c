/* plain_server.c: the least that a server must do for a durable change, to show what a machine
 * allows (tests/measure/ceiling).
 *
 *	plain_server DIR PORT NODES
 *
 * Each node is a process at a port from PORT on. It takes NOOP and a small APPEND for a change: the
 * leader of the account sends a record to all nodes, each writes and syncs it, and then the client
 * gets its OK. One sync serves all that came meanwhile. There are no mailboxes, no rows and no
 * sealed frames. All other commands get OK at once. STATUS finds one message, and UID FETCH always
 * gets the same. */
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { NODES_MAX = 3, CLIENTS_MAX = 256, PAGE_BYTES = 4096, LOG_BYTES = 16 << 20 };
enum { COMMAND_MAX_BYTES = 8192, MAIL_BYTES = 2560, QUEUE_BYTES = 1 << 20 };
enum kind { CHANGE, APPEND, SYNCED, DONE, MAIL };

struct record {
	enum kind kind;
	int origin, client, leader;
	unsigned mail;    /* records of kind MAIL that follow a CHANGE or an APPEND */
	char change[108]; /* about what the log has of a STORE */
};

struct queue {
	size_t count;
	struct record at[QUEUE_BYTES / sizeof(struct record)];
};

struct node {
	int self, count, epoll, listener, log;
	int peers[NODES_MAX];
	int to_writer[2], from_writer[2];
	struct queue out[NODES_MAX], unwritten;
	int syncs[NODES_MAX][CLIENTS_MAX]; /* of each change that this node leads */
	int leaders[CLIENTS_MAX];
	char tags[CLIENTS_MAX][32];
};

static void send_queue(int fd, struct queue *q)
{
	if (q->count > 0 && write(fd, q->at, q->count * sizeof(q->at[0])) < 0)
		err(1, "write");
	q->count = 0;
}

static void read_queue(int fd, struct queue *q)
{
	ssize_t bytes = read(fd, q->at, sizeof(q->at));

	if (bytes <= 0)
		errx(1, "a node has ended");
	q->count = ((size_t)bytes - 1) / sizeof(q->at[0]) + 1;
	size_t rest = q->count * sizeof(q->at[0]) - (size_t)bytes;

	if (rest > 0 && recv(fd, (char *)q->at + bytes, rest, MSG_WAITALL) != (ssize_t)rest)
		errx(1, "a node has ended");
}

static void put(struct queue *q, struct record r)
{
	unsigned mail = r.kind == CHANGE || r.kind == APPEND ? r.mail : 0;

	q->at[q->count++] = r;
	for (unsigned i = 0; i < mail; i++)
		q->at[q->count++].kind = MAIL;
}

static void drop_mail(struct queue *q)
{
	size_t kept = 0;

	for (size_t i = 0; i < q->count; i++)
		if (q->at[i].kind != MAIL)
			q->at[kept++] = q->at[i];
	q->count = kept;
}

static void *write_log(void *data)
{
	struct node *n = data;
	static struct queue batch;

	for (size_t at = 0;;) {
		read_queue(n->to_writer[0], &batch);
		size_t bytes = batch.count * sizeof(batch.at[0]);

		if (pwrite(n->log, batch.at, bytes, (off_t)at) < 0 || fdatasync(n->log) < 0)
			err(1, "log");
		at = (at + bytes) % (LOG_BYTES / 2);
		drop_mail(&batch);
		send_queue(n->from_writer[1], &batch);
	}
	return NULL;
}

static void answer(int client, const char *before, const char *tag)
{
	char text[COMMAND_MAX_BYTES];
	int bytes = snprintf(text, sizeof(text), "%s%s OK done\r\n", before, tag);

	(void)send(client, text, (size_t)bytes, MSG_NOSIGNAL);
}

static void pass(struct node *n, int to, enum kind kind, struct record r)
{
	r.kind = kind;
	if (to != n->self) {
		put(&n->out[to], r);
	} else if (kind == CHANGE) {
		n->syncs[r.origin][r.client] = 0;
		for (int i = 0; i < n->count; i++)
			pass(n, i, APPEND, r);
	} else if (kind == APPEND) {
		put(&n->unwritten, r);
	} else if (kind == DONE) {
		answer(r.client, "", n->tags[r.client]);
	} else if (++n->syncs[r.origin][r.client] == n->count) {
		pass(n, r.origin, DONE, r);
	}
}

static const char *untagged(const char *command)
{
	static char fetch[MAIL_BYTES + 64];

	if (fetch[0] == '\0')
		(void)snprintf(fetch, sizeof(fetch), "* 1 FETCH (BODY[] {%d}\r\n%*s)\r\n",
			       MAIL_BYTES, MAIL_BYTES, "");
	if (strncmp(command, " UID FETCH", 10) == 0)
		return fetch;
	if (strncmp(command, " STATUS", 7) == 0)
		return "* STATUS x (MESSAGES 1 UIDNEXT 2)\r\n";
	return strncmp(command, " CAPABILITY", 11) == 0 ? "* CAPABILITY LITERAL+\r\n" : "";
}

/* The load generator sends a command with one call, and loopback does not cut it. */
static void take_command(struct node *n, int client)
{
	static char line[COMMAND_MAX_BYTES];
	char *tag = n->tags[client];
	ssize_t bytes = recv(client, line, sizeof(line) - 1, 0);

	if (bytes <= 0) {
		close(client);
		return;
	}
	line[bytes] = '\0';
	const char *command = line + strcspn(line, " ");

	(void)snprintf(tag, sizeof(n->tags[0]), "%.*s", (int)(command - line), line);
	if (strncmp(command, " NOOP", 5) == 0 || strncmp(command, " APPEND", 7) == 0) {
		struct record r = { .origin = n->self, .client = client };

		r.leader = n->leaders[client];
		r.mail = (unsigned)((size_t)bytes / sizeof(r));
		pass(n, r.leader, CHANGE, r);
		return;
	}
	if (strncmp(command, " LOGIN", 6) == 0) {
		const char *number = command + strcspn(command, "0123456789");

		n->leaders[client] = (int)strtol(number, NULL, 10) / 3 % n->count;
	}
	answer(client, untagged(command), tag);
}

static void watch(const struct node *n, int fd)
{
	struct epoll_event e = { .events = EPOLLIN, .data.fd = fd };
	int on = 1, room = QUEUE_BYTES;

	(void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &room, sizeof(room));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	if (fd >= CLIENTS_MAX || epoll_ctl(n->epoll, EPOLL_CTL_ADD, fd, &e) < 0)
		errx(1, "too many connections");
}

static void take(struct node *n, int fd)
{
	static struct queue in;

	if (fd == n->listener) {
		int client = accept(fd, NULL, NULL);

		watch(n, client);
		answer(client, "", "*");
	} else if (fd == n->from_writer[0]) {
		read_queue(fd, &in);
		for (size_t i = 0; i < in.count; i++)
			pass(n, in.at[i].leader, SYNCED, in.at[i]);
	} else if (fd == n->peers[0] || fd == n->peers[1] || fd == n->peers[2]) {
		read_queue(fd, &in);
		drop_mail(&in);
		for (size_t i = 0; i < in.count; i++)
			pass(n, n->self, in.at[i].kind, in.at[i]);
	} else {
		take_command(n, fd);
	}
}

static void open_log(struct node *n, const char *dir)
{
	static const char zeros[16 * PAGE_BYTES];
	char path[4096];

	(void)snprintf(path, sizeof(path), "%s/plain-%d-of-%d", dir, n->self, n->count);
	n->log = open(path, O_RDWR | O_CREAT, 0600);
	for (size_t done = 0; done < LOG_BYTES; done += sizeof(zeros))
		if (write(n->log, zeros, sizeof(zeros)) < 0)
			err(1, "%s", path);
	if (fsync(n->log) < 0)
		err(1, "%s", path);
}

static void run(struct node *n)
{
	struct epoll_event events[CLIENTS_MAX];
	pthread_t writer;

	n->epoll = epoll_create1(0);
	if (pipe(n->to_writer) < 0 || pipe(n->from_writer) < 0 ||
	    fcntl(n->to_writer[1], F_SETPIPE_SZ, QUEUE_BYTES) < 0 ||
	    pthread_create(&writer, NULL, write_log, n) != 0)
		err(1, "the writer");
	watch(n, n->listener);
	watch(n, n->from_writer[0]);
	for (int i = 0; i < n->count; i++)
		if (i != n->self)
			watch(n, n->peers[i]);
	for (;;) {
		int count = epoll_wait(n->epoll, events, CLIENTS_MAX, -1);

		for (int i = 0; i < count; i++)
			take(n, events[i].data.fd);
		for (int i = 0; i < n->count; i++)
			send_queue(n->peers[i], &n->out[i]);
		send_queue(n->to_writer[1], &n->unwritten);
	}
}

/* It listens, and is connected to the nodes before it. */
static void open_node(struct node *nodes, int self, int count, int port)
{
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	struct node *n = &nodes[self];
	int on = 1;

	n->self = self;
	n->count = count;
	n->listener = socket(AF_INET, SOCK_STREAM, 0);
	at.sin_port = htons((uint16_t)(port + self));
	(void)setsockopt(n->listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (bind(n->listener, (struct sockaddr *)&at, sizeof(at)) < 0 ||
	    listen(n->listener, CLIENTS_MAX) < 0)
		err(1, "port %d", port + self);
	for (int i = 0; i < self; i++) {
		nodes[i].peers[self] = socket(AF_INET, SOCK_STREAM, 0);
		if (connect(nodes[i].peers[self], (struct sockaddr *)&at, sizeof(at)) < 0)
			err(1, "port %d", port + self);
		n->peers[i] = accept(n->listener, NULL, NULL);
	}
}

int main(int argc, char **argv)
{
	static struct node nodes[NODES_MAX];
	int count = argc == 4 ? (int)strtol(argv[3], NULL, 10) : 0, self = 0;

	if (count < 1 || count > NODES_MAX)
		errx(2, "usage: plain_server DIR PORT NODES");
	for (int i = 0; i < count; i++) {
		open_node(nodes, i, count, (int)strtol(argv[2], NULL, 10));
		open_log(&nodes[i], argv[1]);
	}
	if (puts("ready") < 0 || fflush(stdout) != 0)
		return 1;
	for (int i = 1; i < count && self == 0; i++)
		self = fork() == 0 ? i : 0;
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	run(&nodes[self]);
}
