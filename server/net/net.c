/* net.c: who may come, how many are there, and what the connections of one loop share. */
#include "server/net/net.h"

#include "server/net/conn_private.h"
#include "server/net/net_private.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"

#include <arpa/inet.h>
#include <assert.h>
#include <netinet/in.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

struct address_count {
	struct address_count *next;
	uint8_t key[16];
	uint64_t connections;
	uint64_t strangers; /* of these */
};

/* ---- who may come ---- */

/* An IPv4 address as ::ffff:a.b.c.d */
static void full_address(const union net_address *from, uint8_t ret[static 16])
{
	memset(ret, 0, 16);
	if (from->family == AF_INET) {
		ret[10] = ret[11] = 0xff;
		memcpy(ret + 12, &from->v4.sin_addr, 4);
	} else if (from->family == AF_INET6) {
		memcpy(ret, &from->v6.sin6_addr, 16);
	}
}

/* Of an IPv6 address the /64, which is what one customer has. */
static void address_key(const union net_address *from, uint8_t key[static 16])
{
	full_address(from, key);
	if (from->family == AF_INET6 && !IN6_IS_ADDR_V4MAPPED(&from->v6.sin6_addr))
		memset(key + 8, 0, 8);
}

bool net_is_loopback(const union net_address *from)
{
	const struct in6_addr *v6 = &from->v6.sin6_addr;

	if (from->family == AF_UNIX)
		return true;
	if (from->family == AF_INET)
		return ntohl(from->v4.sin_addr.s_addr) >> 24 == 127;
	return from->family == AF_INET6 &&
	       (IN6_IS_ADDR_LOOPBACK(v6) || (IN6_IS_ADDR_V4MAPPED(v6) && v6->s6_addr[12] == 127));
}

const char *net_address_text(const union net_address *a, char text[static CONN_ADDRESS_BYTES])
{
	const void *at = a->family == AF_INET ? (const void *)&a->v4.sin_addr
					      : (const void *)&a->v6.sin6_addr;

	if (a->family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&a->v6.sin6_addr))
		return inet_ntop(AF_INET, a->v6.sin6_addr.s6_addr + 12, text, CONN_ADDRESS_BYTES);
	if ((a->family != AF_INET && a->family != AF_INET6) ||
	    inet_ntop(a->family, at, text, CONN_ADDRESS_BYTES) == NULL)
		(void)snprintf(text, CONN_ADDRESS_BYTES, "unknown");
	return text;
}

/* Under the lock. NULL if nobody is here from there; with `make` never. */
static struct address_count **address_find(struct net *n, const uint8_t key[static 16])
{
	size_t i = XXH3_64bits_withSeed(key, 16, n->hash_seed) % ADDRESS_BUCKETS;
	struct address_count **at = &n->buckets[i];

	while (*at != NULL && memcmp((*at)->key, key, 16) != 0)
		at = &(*at)->next;
	return at;
}

static bool is_in(const struct network *at, size_t count, const union net_address *from)
{
	uint8_t address[16];

	full_address(from, address);
	for (size_t i = 0; i < count; i++)
		if (network_has(&at[i], address))
			return true;
	return false;
}

/* Under the lock. */
static bool is_trusted(const struct net *n, const union net_address *from)
{
	return net_is_loopback(from) || is_in(n->trusted, n->trusted_count, from);
}

bool net_is_trusted(struct net *n, const union net_address *from)
{
	pthread_mutex_lock(&n->lock);
	bool yes = is_trusted(n, from);
	pthread_mutex_unlock(&n->lock);
	return yes;
}

/* Under the lock. */
static bool is_proxy_port(const struct net *n, uint16_t port)
{
	for (size_t i = 0; i < n->proxy_port_count; i++)
		if (n->proxy_ports[i] == port)
			return true;
	return n->proxy_port_count == 0;
}

bool net_is_proxy(struct net *n, const union net_address *from, uint16_t port)
{
	if (!atomic_load(&n->has_proxies) || from->family == AF_UNIX)
		return false;
	pthread_mutex_lock(&n->lock);
	bool yes = is_in(n->proxies, n->proxy_count, from) && is_proxy_port(n, port);
	pthread_mutex_unlock(&n->lock);
	return yes;
}

static struct address_count *address_add(struct address_count **at, const uint8_t key[static 16])
{
	if (*at == NULL) {
		*at = mem_zalloc(1, sizeof(**at));
		memcpy((*at)->key, key, 16);
	}
	return *at;
}

static bool address_admit(struct net *n, const union net_address *from, bool logs_in,
			  struct net_guest *g)
{
	uint64_t max = atomic_load(&n->per_address_max);
	uint64_t strangers_max = atomic_load(&n->strangers_max);
	uint8_t key[16];

	address_key(from, key);
	pthread_mutex_lock(&n->lock);
	struct address_count **at = address_find(n, key);
	uint64_t here = *at == NULL ? 0 : (*at)->connections;
	uint64_t strangers = *at == NULL ? 0 : (*at)->strangers;

	g->trusted = is_trusted(n, from);
	g->stranger = logs_in && (!g->trusted || n->evicts_from > 0);
	bool crowd = g->stranger && strangers >= strangers_max;
	bool ok = here < max && !crowd;
	if (ok) {
		struct address_count *a = address_add(at, key);

		a->connections++;
		a->strangers += g->stranger;
	}
	pthread_mutex_unlock(&n->lock);
	if (crowd)
		atomic_fetch_add(&n->refused_strangers, 1);
	return ok;
}

static void address_leave(struct net *n, const union net_address *from, bool stranger, bool leaves)
{
	uint8_t key[16];

	address_key(from, key);
	pthread_mutex_lock(&n->lock);
	struct address_count **at = address_find(n, key);
	struct address_count *a = *at;
	assert(a != NULL && a->connections > 0 && a->strangers >= stranger);
	a->strangers -= stranger;
	a->connections -= leaves;
	if (a->connections == 0) {
		*at = a->next;
		free(a);
	}
	pthread_mutex_unlock(&n->lock);
}

bool net_admit(struct net *n, const union net_address *from, bool logs_in, struct net_guest *ret)
{
	uint64_t before = atomic_fetch_add(&n->connections, 1);

	if (before < atomic_load(&n->connections_max) && address_admit(n, from, logs_in, ret)) {
		atomic_fetch_add(&n->accepted, 1);
		return true;
	}
	atomic_fetch_sub(&n->connections, 1);
	atomic_fetch_add(&n->refused, 1);
	return false;
}

void net_leave(struct net *n, const union net_address *from, const struct net_guest *g)
{
	address_leave(n, from, g->stranger, true);
	atomic_fetch_sub(&n->connections, 1);
}

void net_know(struct net *n, const union net_address *from, struct net_guest *g)
{
	if (g->stranger)
		address_leave(n, from, true, false);
	g->stranger = false;
}

void net_make_room(struct loop *l)
{
	struct net_loop *nl = net_loop_of(l);
	struct net *n = nl->net;
	struct conn *victim = NULL;
	uint64_t most = 0;
	uint8_t key[16];

	if (n->evicts_from == 0 || atomic_load(&n->connections) < n->evicts_from)
		return;
	pthread_mutex_lock(&n->lock);
	for (struct conn_link *at = nl->conns; at != NULL; at = at->next) { /* the newest first */
		if (!at->conn->admitted || !at->conn->guest.stranger)
			continue;
		address_key(&at->conn->peer, key);
		uint64_t strangers = (*address_find(n, key))->strangers;

		if (strangers >= most) {
			most = strangers;
			victim = at->conn;
		}
	}
	pthread_mutex_unlock(&n->lock);
	if (victim == NULL)
		return;
	net_leave(n, &victim->peer, &victim->guest); /* now, because more may arrive in this turn */
	victim->admitted = victim->guest.stranger = false;
	conn_abort(victim, CONN_END_CLOSED);
}

void net_set_eviction(struct net *n, uint64_t connections)
{
	assert(n->count == 1);
	n->evicts_from = connections;
}

void net_set_strangers(struct net *n, uint64_t per_address)
{
	atomic_store(&n->strangers_max, per_address);
}

/* Never NULL. */
static void *copy_of(const void *at, size_t count, size_t bytes)
{
	void *copy = mem_zalloc(count + 1, bytes);

	if (count > 0)
		memcpy(copy, at, count * bytes);
	return copy;
}

void net_set_trusted(struct net *n, const struct network *at, size_t count)
{
	struct network *copy = copy_of(at, count, sizeof(*copy));

	pthread_mutex_lock(&n->lock);
	struct network *old = n->trusted;
	n->trusted = copy;
	n->trusted_count = count;
	pthread_mutex_unlock(&n->lock);
	free(old);
}

void net_set_proxies(struct net *n, const struct network *at, size_t count, const uint16_t *ports,
		     size_t port_count)
{
	struct network *networks = copy_of(at, count, sizeof(*networks));
	uint16_t *numbers = copy_of(ports, port_count, sizeof(*numbers));

	pthread_mutex_lock(&n->lock);
	struct network *old = n->proxies;
	uint16_t *old_ports = n->proxy_ports;
	n->proxies = networks;
	n->proxy_count = count;
	n->proxy_ports = numbers;
	n->proxy_port_count = port_count;
	pthread_mutex_unlock(&n->lock);
	atomic_store(&n->has_proxies, count > 0);
	free(old);
	free(old_ports);
}

void net_set_limits(struct net *n, uint64_t connections, uint64_t per_address)
{
	atomic_store(&n->connections_max, connections);
	atomic_store(&n->per_address_max, per_address);
}

void net_set_patience(struct net *n, uint64_t handshake_ms, uint64_t stall_ms)
{
	atomic_store(&n->handshake_ms, handshake_ms);
	atomic_store(&n->stall_ms, stall_ms);
}

/* ---- lists and buffers ---- */

void conn_link_put(struct conn_link **list, struct conn_link *link)
{
	if (link->pprev != NULL)
		return;
	link->next = *list;
	link->pprev = list;
	if (link->next != NULL)
		link->next->pprev = &link->next;
	*list = link;
}

void conn_link_cut(struct conn_link *link)
{
	if (link->pprev == NULL)
		return;
	*link->pprev = link->next;
	if (link->next != NULL)
		link->next->pprev = link->pprev;
	link->next = NULL;
	link->pprev = NULL;
}

void conn_link_move(struct conn_link **list, struct conn_link **to)
{
	*to = *list;
	*list = NULL;
	if (*to != NULL)
		(*to)->pprev = to;
}

void net_buf_take(struct net_loop *nl, struct buf *b)
{
	assert(b->at == NULL);
	if (nl->spare_count > 0)
		*b = nl->spare[--nl->spare_count];
	else
		buf_reserve(b, 4096);
}

void net_buf_give(struct net_loop *nl, struct buf *b)
{
	if (b->capacity > NET_BUF_KEEP_BYTES || nl->spare_count == NET_BUFS_MAX || b->at == NULL) {
		buf_free(b);
		return;
	}
	buf_reset(b);
	nl->spare[nl->spare_count++] = *b;
	*b = (struct buf){ 0 };
}

/* ---- life ---- */

static void net_loop_init(struct net_loop *nl, struct net *n, struct loop *l)
{
	nl->net = n;
	nl->loop = l;
	nl->read_at = mem_alloc(CONN_READ_BYTES);
	nl->plain_at = mem_alloc(CONN_READ_BYTES);
	nl->inflated_at = mem_alloc(CONN_READ_BYTES);
	loop_set_slot(l, LOOP_SLOT_NET, nl);
	loop_add_phase(l, LOOP_FLUSH, conn_flush_phase, nl);
	loop_on_stop(l, conn_stop_all, nl);
}

static void net_loop_free(struct net_loop *nl)
{
	assert(nl->conns == NULL);
	while (nl->spare_count > 0)
		buf_free(&nl->spare[--nl->spare_count]);
	buf_free(&nl->deflated);
	free(nl->read_at);
	free(nl->plain_at);
	free(nl->inflated_at);
}

int net_create(struct loop *const *loops, size_t count, struct net **ret)
{
	struct net *n = mem_zalloc(1, sizeof(*n));
	struct net_loop *nls = mem_aligned(_Alignof(struct net_loop), count * sizeof(*nls));

	assert(count > 0);
	if (RAND_bytes((unsigned char *)&n->hash_seed, sizeof(n->hash_seed)) != 1) {
		free(n);
		free(nls);
		return ERR_IO;
	}
	n->loops = nls;
	n->count = count;
	pthread_mutex_init(&n->lock, NULL);
	net_set_limits(n, CONNECTIONS_MAX, CONNECTIONS_PER_ADDRESS_MAX);
	net_set_strangers(n, CONNECTIONS_PER_ADDRESS_MAX);
	net_set_patience(n, TLS_HANDSHAKE_MAX_SECONDS * UINT64_C(1000),
			 SESSION_WRITE_STALL_MAX_SECONDS * UINT64_C(1000));
	for (size_t i = 0; i < count; i++)
		net_loop_init(&nls[i], n, loops[i]);
	*ret = n;
	return OK;
}

void net_free(struct net **net)
{
	struct net *n = *net;

	if (n == NULL)
		return;
	for (size_t i = 0; i < n->count; i++)
		net_loop_free(&n->loops[i]);
	for (size_t i = 0; i < ADDRESS_BUCKETS; i++)
		assert(n->buckets[i] == NULL); /* every connection has left */
	pthread_mutex_destroy(&n->lock);
	free(n->trusted);
	free(n->proxies);
	free(n->proxy_ports);
	free(n->loops);
	free(n);
	*net = NULL;
}

void net_drop_all(struct loop *l)
{
	conn_stop_all(l, net_loop_of(l));
}

struct loop *net_loop(const struct net *n, size_t index)
{
	assert(index < n->count);
	return n->loops[index].loop;
}

struct net_loop *net_loop_of(struct loop *l)
{
	struct net_loop *nl = loop_slot(l, LOOP_SLOT_NET);

	assert(nl != NULL && nl->loop == l);
	return nl;
}

/* ---- figures ---- */

void net_count(_Atomic uint64_t *counter, uint64_t n)
{
	uint64_t v = atomic_load_explicit(counter, memory_order_relaxed);

	atomic_store_explicit(counter, v + n, memory_order_relaxed);
}

void net_figures(const struct net *n, struct net_figures *ret)
{
	*ret = (struct net_figures){
		.connections = atomic_load(&n->connections),
		.tls_connections = atomic_load(&n->tls_connections),
		.accepted = atomic_load(&n->accepted),
		.refused = atomic_load(&n->refused),
		.refused_strangers = atomic_load(&n->refused_strangers),
		.accept_failures = atomic_load(&n->accept_failures),
		.full_handshakes = atomic_load(&n->full_handshakes),
		.resumed_handshakes = atomic_load(&n->resumed_handshakes),
		.handshake_failures = atomic_load(&n->handshake_failures),
		.moves = atomic_load(&n->moves),
		.stalled = atomic_load(&n->stalled),
	};
	ret->handshakes = ret->full_handshakes + ret->resumed_handshakes;
	for (size_t i = 0; i < n->count; i++) {
		const struct net_loop *nl = &n->loops[i];

		ret->bytes_in += atomic_load_explicit(&nl->bytes_in, memory_order_relaxed);
		ret->bytes_out += atomic_load_explicit(&nl->bytes_out, memory_order_relaxed);
	}
}
