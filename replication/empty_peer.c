#include "replication/empty_peer.h"

#include "replication/cluster_setup.h"
#include "replication/coordinator/peer_address.h"
#include "replication/transport/link_door.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/base/random.h"
#include "storage/base/thread.h"

#include <assert.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
	NONCE_BYTES = 32,
	PROOF_BYTES = 32,
	REQUEST_MILLISECONDS = 300, /* an idle connection delays the others this long */
	RESPONSE_MILLISECONDS = 2000,
};

struct empty_response {
	char address[NODE_ADDRESS_MAX_BYTES + 1];
	uint8_t proof[PROOF_BYTES];
};
static_assert(sizeof(struct empty_response) == 129 + 32, "the format in the header");

struct empty_peer {
	const struct node_cluster_options *options;
	const char *peers;
	int listen_fd;
	pthread_t thread;
	_Atomic bool was_queried;
};

static void make_proof(const uint8_t key[static SEAL_KEY_BYTES],
		       const uint8_t nonce[static NONCE_BYTES], const char *peers,
		       const struct empty_response *r, uint8_t ret[static PROOF_BYTES])
{
	struct buf text = { 0 };

	buf_puts(&text, "tidemark empty peer");
	buf_put(&text, nonce, NONCE_BYTES);
	buf_put(&text, r->address, sizeof(r->address));
	buf_puts(&text, peers);
	if (HMAC(EVP_sha256(), key, SEAL_KEY_BYTES, (const uint8_t *)text.at, text.bytes, ret,
		 NULL) == NULL)
		abort();
	buf_free(&text);
}

static bool receive_within(int fd, void *to, size_t bytes, uint64_t milliseconds)
{
	uint64_t end = clock_boot_ms() + milliseconds;

	for (size_t have = 0; have < bytes;) {
		struct pollfd p = { .fd = fd, .events = POLLIN };
		uint64_t now = clock_boot_ms();

		if (poll(&p, 1, now < end ? (int)(end - now) : 0) != 1)
			return false;
		ssize_t n = recv(fd, (char *)to + have, bytes - have, MSG_DONTWAIT);

		if (n <= 0)
			return false;
		have += (size_t)n;
	}
	return true;
}

static void answer_query(struct empty_peer *p, int fd)
{
	struct empty_response r = { 0 };
	uint8_t nonce[NONCE_BYTES];

	if (!receive_within(fd, nonce, sizeof(nonce), REQUEST_MILLISECONDS))
		return;
	p->was_queried = true;
	cluster_address(r.address, p->options);
	make_proof(p->options->keys.at[0].key, nonce, p->peers, &r, r.proof);
	(void)send(fd, &r, sizeof(r), MSG_NOSIGNAL | MSG_DONTWAIT);
}

/* Runs until the listening socket is shut down. */
static void *answer_queries(void *data)
{
	struct empty_peer *p = data;
	struct pollfd ready = { .fd = p->listen_fd, .events = POLLIN };

	while (poll(&ready, 1, -1) < 0 || (ready.revents & POLLHUP) == 0) {
		int fd = accept4(p->listen_fd, NULL, NULL, SOCK_CLOEXEC);

		if (fd < 0)
			continue;
		answer_query(p, fd);
		(void)close(fd);
	}
	return NULL;
}

int empty_peer_open(const struct node_cluster_options *o, const char *peers,
		    struct empty_peer **ret)
{
	uint16_t port = o->control_port;
	int fd = -1, rc = link_door_listen(o->bind_host, &port, &fd);

	if (rc != OK)
		return rc;
	struct empty_peer *p = mem_zalloc(1, sizeof(*p));

	*p = (struct empty_peer){ .options = o, .peers = peers, .listen_fd = fd };
	rc = thread_start(&p->thread, answer_queries, p);
	if (rc == OK) {
		*ret = p;
		return OK;
	}
	(void)close(fd);
	free(p);
	return rc;
}

bool empty_peer_was_queried(const struct empty_peer *p)
{
	return p->was_queried;
}

void empty_peer_close(struct empty_peer **p)
{
	if (*p == NULL)
		return;
	(void)shutdown((*p)->listen_fd, SHUT_RDWR);
	(void)pthread_join((*p)->thread, NULL);
	(void)close((*p)->listen_fd);
	free(*p);
	*p = NULL;
}

const char *empty_peer_query(const struct node_cluster_options *o, const char *peers,
			     const char *peer, char ret[static NODE_ADDRESS_MAX_BYTES + 1])
{
	uint8_t nonce[NONCE_BYTES], proof[PROOF_BYTES];
	struct empty_response r;
	int fd = peer_address_connect(peer);

	if (fd < 0)
		return "is not reachable";
	random_fill(nonce, sizeof(nonce));
	bool has_answered = send(fd, nonce, sizeof(nonce), MSG_NOSIGNAL) == sizeof(nonce) &&
			    receive_within(fd, &r, sizeof(r), RESPONSE_MILLISECONDS);

	(void)close(fd);
	if (!has_answered)
		return "does not answer that it is empty; if it has data, recover etcd";
	for (unsigned i = 0; i < o->keys.count; i++) {
		make_proof(o->keys.at[i].key, nonce, peers, &r, proof);
		if (CRYPTO_memcmp(proof, r.proof, sizeof(proof)) != 0)
			continue;
		memcpy(ret, r.address, NODE_ADDRESS_MAX_BYTES);
		ret[NODE_ADDRESS_MAX_BYTES] = '\0';
		return NULL;
	}
	return "has a different cluster key or different cluster.initial-peers";
}
