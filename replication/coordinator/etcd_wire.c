/* etcd_wire.c: curl's multi interface driven by libuv: curl says which sockets and which time-out
 * it waits for, we watch them and call it. Nothing of the callers is called from within curl:
 * parts and ends are noted and told when curl has returned. */
#include "replication/coordinator/etcd_wire.h"

#include "storage/base/curl_why.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/base/resolve.h"

#include <assert.h>
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

/* A socket of curl's that we watch. */
struct watched {
	uv_poll_t poll; /* first */
	struct etcd_wire *wire;
	curl_socket_t fd;
	struct watched *next;
};

struct etcd_wire {
	struct loop *loop;
	struct etcd_tls tls;
	struct loop_timer *timer;
	struct curl_slist *headers;
	CURLM *multi;
	struct etcd_call *calls; /* that are running, or whose end is not told yet */
	struct watched *sockets;
	bool dropping;
};

/* ---- what curl waits for ---- */

static void run(struct etcd_wire *w, curl_socket_t fd, int flags);

static void on_ready(uv_poll_t *poll, int status, int events)
{
	struct watched *s = (struct watched *)poll;
	int flags = status < 0 ? CURL_CSELECT_ERR : 0;

	if (events & UV_READABLE)
		flags |= CURL_CSELECT_IN;
	if (events & UV_WRITABLE)
		flags |= CURL_CSELECT_OUT;
	run(s->wire, s->fd, flags);
}

static void on_timer(void *data)
{
	run(data, CURL_SOCKET_TIMEOUT, 0);
}

static void on_closed(uv_handle_t *h)
{
	free(h);
}

static void unwatch(struct watched *s)
{
	struct watched **at = &s->wire->sockets;

	while (*at != s)
		at = &(*at)->next;
	*at = s->next;
	uv_poll_stop(&s->poll);
	uv_close((uv_handle_t *)&s->poll, on_closed);
}

static struct watched *watch(struct etcd_wire *w, curl_socket_t fd)
{
	struct watched *s = mem_zalloc(1, sizeof(*s));

	if (uv_poll_init_socket(loop_uv(w->loop), &s->poll, fd) != 0) {
		free(s);
		return NULL;
	}
	s->wire = w;
	s->fd = fd;
	s->next = w->sockets;
	w->sockets = s;
	curl_multi_assign(w->multi, fd, s);
	return s;
}

static int on_socket(CURL *easy, curl_socket_t fd, int what, void *data, void *of_socket)
{
	struct etcd_wire *w = data;
	struct watched *s = of_socket;
	int events = 0;

	(void)easy;
	if (w->dropping)
		return 0;
	if (what == CURL_POLL_REMOVE) {
		if (s != NULL) {
			unwatch(s);
			curl_multi_assign(w->multi, fd, NULL);
		}
		return 0;
	}
	if (what & CURL_POLL_IN)
		events |= UV_READABLE;
	if (what & CURL_POLL_OUT)
		events |= UV_WRITABLE;
	if (s == NULL)
		s = watch(w, fd);
	return s != NULL && uv_poll_start(&s->poll, events, on_ready) == 0 ? 0 : -1;
}

static int on_timeout(CURLM *multi, long after_ms, void *data)
{
	struct etcd_wire *w = data;

	(void)multi;
	if (w->dropping)
		return 0;
	if (after_ms < 0)
		loop_timer_stop(w->timer);
	else
		loop_timer_start(w->timer, (uint64_t)after_ms, 0);
	return 0;
}

/* ---- what became of the calls ---- */

static struct etcd_call *call_of(CURL *easy)
{
	char *c = NULL;

	curl_easy_getinfo(easy, CURLINFO_PRIVATE, &c);
	return (struct etcd_call *)(void *)c;
}

static void forget(struct etcd_wire *w, struct etcd_call *c)
{
	struct etcd_call **at = &w->calls;

	while (*at != c)
		at = &(*at)->next;
	*at = c->next;
	curl_multi_remove_handle(w->multi, c->easy);
	curl_easy_cleanup(c->easy);
	curl_slist_free_all(c->addresses);
	c->addresses = NULL;
	c->easy = NULL;
	c->wire = NULL;
}

static bool uses_tls(const struct etcd_call *c)
{
	return ((const struct etcd_wire *)c->wire)->tls.ca != NULL;
}

static void note_end(struct etcd_call *c, CURLcode rc)
{
	long version = 0;

	c->over = true;
	curl_easy_getinfo(c->easy, CURLINFO_RESPONSE_CODE, &c->status);
	curl_easy_getinfo(c->easy, CURLINFO_HTTP_VERSION, &version);
	c->never_left = rc == CURLE_COULDNT_CONNECT;
	if (rc == CURLE_OK && (version == CURL_HTTP_VERSION_2_0 || !uses_tls(c)))
		return;
	c->status = 0;
	if (c->why[0] == '\0')
		snprintf(c->why, sizeof(c->why), "%s",
			 rc == CURLE_OK ? "no HTTP/2 support" : curl_why(c->easy, rc));
}

static struct etcd_call *first_to_tell(struct etcd_wire *w)
{
	struct etcd_call *c = w->calls;

	while (c != NULL && !c->over && !(c->fresh && c->part != NULL))
		c = c->next;
	return c;
}

/* A callee may cancel any call, so each time we begin anew. */
static void tell(struct etcd_wire *w)
{
	struct etcd_call *c;

	while ((c = first_to_tell(w)) != NULL) {
		if (c->fresh && c->part != NULL) {
			c->fresh = false;
			c->part(c);
			continue;
		}
		forget(w, c);
		c->ended(c);
	}
}

static void run(struct etcd_wire *w, curl_socket_t fd, int flags)
{
	int running = 0, left = 0;
	const CURLMsg *m;

	curl_multi_socket_action(w->multi, fd, flags, &running);
	while ((m = curl_multi_info_read(w->multi, &left)) != NULL)
		if (m->msg == CURLMSG_DONE)
			note_end(call_of(m->easy_handle), m->data.result);
	tell(w);
}

static size_t on_bytes(char *at, size_t size, size_t n, void *data)
{
	struct etcd_call *c = data;

	if (c->reply.bytes + size * n > c->reply_max_bytes) {
		snprintf(c->why, sizeof(c->why), "response too large");
		return 0;
	}
	buf_put(&c->reply, at, size * n);
	c->fresh = true;
	return size * n;
}

/* ---- calls ---- */

/* A call that may not connect is one whose bytes must only reach an etcd that was looked at when
 * the connection was made; curl would connect again by itself. */
static curl_socket_t open_socket(void *data, curlsocktype purpose, struct curl_sockaddr *a)
{
	struct etcd_call *c = data;

	(void)purpose;
	if (c->nowhere)
		snprintf(c->why, sizeof(c->why), "host name not resolved");
	if (!c->may_connect || c->nowhere)
		return CURL_SOCKET_BAD;
	return socket(a->family, a->socktype | SOCK_CLOEXEC, a->protocol);
}

/* curl is told the address of the host, and asks no name server: it would wait for the end of a
 * look-up, whatever its time-outs are. The certificate has to be the name's all the same. Of a name
 * without an address it is told one that is nobody's, and goes no further than open_socket(). */
static void set_address(CURL *easy, struct etcd_call *c)
{
	char host[ETCD_ENDPOINT_MAX_BYTES], entry[ETCD_ENDPOINT_MAX_BYTES + RESOLVED_BYTES + 8];
	char at[RESOLVED_BYTES] = "192.0.2.1";
	unsigned port = uses_tls(c) ? 443 : 80;
	int end = 0;

	static_assert(ETCD_ENDPOINT_MAX_BYTES > 255, "the width below");
	if (sscanf(c->url, "%*[a-z]://%255[^][:/]%n", host, &end) != 1)
		return;                            /* an IPv6 address, or nothing that curl takes */
	(void)sscanf(c->url + end, ":%5u", &port); /* NOLINT(cert-err34-c): the width bounds it */
	c->nowhere = !resolve_look(host, at) && !resolve_wait(host, RESOLVE_FIRST_MILLISECONDS, at);
	snprintf(entry, sizeof(entry), "%s:%u:%s", host, port, at);
	c->addresses = curl_slist_append(NULL, entry);
	curl_easy_setopt(easy, CURLOPT_RESOLVE, c->addresses);
}

static void set_tls(CURL *easy, const struct etcd_tls *tls)
{
	curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, tls->ca != NULL ? "https" : "http");
	if (tls->ca == NULL)
		return;
	curl_easy_setopt(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
	curl_easy_setopt(easy, CURLOPT_CAINFO, tls->ca);
	curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
	curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, 0L);
	curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 1L);
	curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 2L);
	if (tls->certificate == NULL)
		return;
	curl_easy_setopt(easy, CURLOPT_SSLCERT, tls->certificate);
	curl_easy_setopt(easy, CURLOPT_SSLKEY, tls->key);
}

static void set_http(CURL *easy, const struct etcd_wire *w, const struct etcd_call *c)
{
	curl_easy_setopt(easy, CURLOPT_URL, c->url);
	curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_2TLS);
	curl_easy_setopt(easy, CURLOPT_PIPEWAIT, 1L); /* join the connection that is being made */
	curl_easy_setopt(easy, CURLOPT_HTTPHEADER, w->headers);
	curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)c->body.bytes);
	curl_easy_setopt(easy, CURLOPT_POSTFIELDS, c->body.at);
	curl_easy_setopt(easy, CURLOPT_NOPROXY, "*");
	curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS,
			 (long)(c->limit_ms != 0 ? c->limit_ms : c->connect_ms));
	curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)c->limit_ms);
	/* A watch can be idle for minutes, in which a proxy or a NAT would forget it. */
	curl_easy_setopt(easy, CURLOPT_TCP_KEEPALIVE, c->limit_ms == 0 ? 1L : 0L);
	curl_easy_setopt(easy, CURLOPT_TCP_KEEPIDLE, 2L);
	curl_easy_setopt(easy, CURLOPT_TCP_KEEPINTVL, 1L);
	curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
}

static void set_callbacks(CURL *easy, struct etcd_call *c)
{
	curl_easy_setopt(easy, CURLOPT_PRIVATE, c);
	curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_bytes);
	curl_easy_setopt(easy, CURLOPT_WRITEDATA, c);
	curl_easy_setopt(easy, CURLOPT_OPENSOCKETFUNCTION, open_socket);
	curl_easy_setopt(easy, CURLOPT_OPENSOCKETDATA, c);
}

void etcd_wire_start(struct etcd_wire *w, struct etcd_call *c)
{
	CURL *easy = curl_easy_init();

	assert(c->easy == NULL);
	assert(c->limit_ms != 0 || c->connect_ms != 0);
	if (easy == NULL)
		abort();
	c->easy = easy;
	c->wire = w;
	c->status = 0;
	c->why[0] = '\0';
	c->never_left = c->fresh = c->over = c->nowhere = false;
	buf_reset(&c->reply);
	set_tls(easy, &w->tls);
	set_http(easy, w, c);
	set_address(easy, c);
	set_callbacks(easy, c);
	c->next = w->calls;
	w->calls = c;
	curl_multi_add_handle(w->multi, easy); /* begins at curl's next time-out, which is now */
}

void etcd_wire_cancel(struct etcd_wire *w, struct etcd_call *c)
{
	if (c->easy == NULL)
		return;
	assert(c->wire == w);
	forget(w, c);
	buf_free(&c->reply);
}

/* ---- life ---- */

static void open_multi(struct etcd_wire *w)
{
	w->multi = curl_multi_init();
	if (w->multi == NULL)
		abort();
	curl_multi_setopt(w->multi, CURLMOPT_SOCKETFUNCTION, on_socket);
	curl_multi_setopt(w->multi, CURLMOPT_SOCKETDATA, w);
	curl_multi_setopt(w->multi, CURLMOPT_TIMERFUNCTION, on_timeout);
	curl_multi_setopt(w->multi, CURLMOPT_TIMERDATA, w);
	curl_multi_setopt(w->multi, CURLMOPT_MAX_TOTAL_CONNECTIONS, 1L);
}

static void close_multi(struct etcd_wire *w)
{
	while (w->calls != NULL)
		etcd_wire_cancel(w, w->calls);
	w->dropping = true;
	while (w->sockets != NULL)
		unwatch(w->sockets);
	curl_multi_cleanup(w->multi);
	w->dropping = false;
	loop_timer_stop(w->timer);
}

struct etcd_wire *etcd_wire_new(struct loop *l, const struct etcd_tls *tls)
{
	struct etcd_wire *w = mem_zalloc(1, sizeof(*w));

	if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
		abort();
	w->loop = l;
	w->tls = *tls;
	w->timer = loop_timer_new(l, on_timer, w);
	w->headers = curl_slist_append(NULL, "Content-Type: application/json");
	/* A member without a leader ends a watch instead of keeping silent. */
	w->headers = curl_slist_append(w->headers, "Grpc-Metadata-hasleader: true");
	w->headers = curl_slist_append(w->headers, "Expect:");
	if (w->headers == NULL)
		abort();
	open_multi(w);
	return w;
}

void etcd_wire_drop(struct etcd_wire *w)
{
	close_multi(w);
	open_multi(w);
}

void etcd_wire_free(struct etcd_wire **ww)
{
	struct etcd_wire *w = *ww;

	if (w == NULL)
		return;
	close_multi(w);
	loop_timer_free(&w->timer);
	curl_slist_free_all(w->headers);
	curl_global_cleanup();
	free(w);
	*ww = NULL;
}
