#include "server/admin/exchange.h"

#include "server/admin/audit.h"
#include "server/admin/audit_entry.h"
#include "server/admin/dispatch.h"
#include "server/admin/gate.h"
#include "server/front/audit_backlog.h"
#include "server/http/http.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/base/workpool.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

/* These limit customers. Only the listener limits staff. */
static const struct fair_limits lengthy_limits = { .lanes[FAIR_USERS].capacity = 128 };
static const struct fair_limits slot_limits = { .lanes[FAIR_USERS].capacity = 128 };
static const struct fair_limits trust_limits = { .lanes[FAIR_USERS].capacity = 128 };
static const struct fair_limits turn_limits = {
	.lanes[FAIR_USERS].capacity = EXCHANGE_TURNS - 1,
	.lanes[FAIR_RESERVED].capacity = SIZE_MAX,
};

struct request_worker {
	struct workpool *pool;
	struct access access;    /* the worker's, as is the next */
	struct fair_pool *slots; /* of the requests that were dispatched */
	unsigned requests;       /* the loop's */
};

struct exchanges {
	struct http_service http; /* first */

	/* Fixed. */
	const struct admin_options *options;
	struct account_routes *accounts;
	struct loop *loop;
	struct counter *received;
	unsigned requests_max; /* of each worker */

	struct request_worker api, health;
	struct workpool *refiner; /* EX3 */
	_Atomic bool is_stopping;

	/* The loop's. */
	struct message stop;
	bool has_stopped;
	unsigned away;             /* requests that are with a worker, suspended or in `queue` */
	struct fair_pool *queue;   /* of the lengthy operations */
	struct fair_pool *running; /* those of them that have a turn */
	struct fair_pool *trusted; /* the connections that are exempt from eviction */
	unsigned turns;
};

struct admin_session {
	struct http_session http; /* first */
	struct exchange *exchange;
	struct fair_share *trust;
};

struct exchange {
	struct request request; /* first */

	/* Fixed. */
	struct exchanges *all;
	struct request_worker *worker;
	struct admin_session *session;
	char *method;

	_Atomic bool is_abandoned; /* the connection has closed */

	/* Of the thread that has the request (EX1). */
	bool is_checked, awaits_body, is_trusted, is_in_backlog;
	uint64_t announced_bytes; /* Content-Length */
	size_t body_max_bytes;
	struct job job, refining;
	struct message trusted, returned;
	struct fair_key trusted_client; /* fixed once `trusted` is sent */
	struct fair_item lengthy;
	struct fair_share *slot, *turn;
};

#define EXCHANGE_OF(pointer, member) \
	exchange_of((struct request *)((char *)(pointer)-offsetof(struct exchange, member)))

static const char too_many_requests[] = "too many concurrent requests; try again later";
static const char shutting_down[] = "the server is shutting down";

static struct exchange *exchange_of(struct request *r)
{
	assert(r != NULL && r->magic == REQUEST_MAGIC);
	return (struct exchange *)r;
}

struct fair_key exchange_client(const struct request *r)
{
	const struct admin_user *u = &r->user;

	if (u->right == ADMIN_DOMAIN)
		return fair_key_of(FAIR_USERS, u->domain, u->name);
	return fair_account_key(u->right == ADMIN_SELF ? FAIR_USERS : FAIR_RESERVED, u->name);
}

/* ---- on the worker ---- */

/* Exempts the connection from eviction. The customers who use the web console could fill its
 * listener, so only staff is trusted there. */
static void trust_if_known(struct exchange *x)
{
	enum admin_right right = x->request.user.right;
	bool is_known = x->all->options->gate == NULL
				? right != ADMIN_NOTHING
				: right == ADMIN_ALL || right == ADMIN_SUPPORT;

	if (is_known && !x->is_trusted) {
		x->is_trusted = true;
		x->trusted_client = exchange_client(&x->request);
		inbox_force_one(loop_inbox(x->all->loop), &x->trusted);
	}
}

static void check_header(struct exchange *x)
{
	const struct admin_options *o = x->all->options;
	struct access *access = &x->worker->access;
	struct request *r = &x->request;

	x->is_checked = true;
	if (o->gate != NULL)
		o->gate->begin(o->gate->data, access, r, x->method);
	else if (!o->only_open_pages && (!dispatch_is_public(r) || access->only_tokens))
		access_check(access, r, x->method);
	trust_if_known(x);
	x->body_max_bytes = dispatch_body_max_bytes(r);
	r->too_big = x->announced_bytes > x->body_max_bytes;
	x->awaits_body = x->awaits_body && !r->too_big;
}

/* A waiting request occupies the listener even after an eviction. A gate has its own slots. */
static bool take_slot(struct exchange *x)
{
	if (x->slot != NULL || x->all->options->gate != NULL ||
	    x->request.user.right != ADMIN_DOMAIN)
		return true;
	x->slot = fair_claim(x->worker->slots, exchange_client(&x->request), 1);
	if (x->slot == NULL)
		request_error(&x->request, HTTP_TOO_MANY_REQUESTS, too_many_requests);
	return x->slot != NULL;
}

/* AE4 */
static bool enter_backlog(struct exchange *x)
{
	if (x->is_in_backlog || !audit_entry_is_change(&x->request, x->method))
		return true;
	x->is_in_backlog = audit_backlog_admit(x->all->options->audits);
	if (!x->is_in_backlog)
		request_error(&x->request, HTTP_SERVICE_UNAVAILABLE, shutting_down);
	return x->is_in_backlog;
}

static void admit_and_dispatch(struct exchange *x)
{
	const struct admin_gate *gate = x->all->options->gate;
	struct account_routes *accounts = x->all->accounts;
	struct request *r = &x->request;

	if (gate != NULL ? gate->admit(accounts, r, x->method)
			 : access_confirm(&x->worker->access, accounts, r, x->method)) {
		trust_if_known(x);
		if (take_slot(x) && enter_backlog(x))
			dispatch(accounts, r, x->method);
	}
}

static void refine_answer(struct exchange *x)
{
	struct request *r = &x->request;

	if (x->all->is_stopping || (x->is_abandoned && request_is_get(x->method)))
		request_error(r, HTTP_SERVICE_UNAVAILABLE, shutting_down);
	else
		request_json(r, HTTP_OK, r->refine(r, r->gathered));
	json_decref(g_steal_pointer(&r->gathered));
}

static void run_on_refiner(struct job *j, unsigned thread)
{
	struct exchange *x = EXCHANGE_OF(j, refining);

	(void)thread;
	refine_answer(x);
	exchange_resume(&x->request);
}

static void complete_response(struct exchange *x)
{
	struct request *r = &x->request;

	fair_release(x->worker->slots, &x->slot, 1);
	if (x->is_in_backlog)
		audit_backlog_remove(r->options->audits);
	if (r->gathered != NULL)
		refine_answer(x);
	if (r->method[0] != '\0' && r->user.right != ADMIN_NOTHING &&
	    r->status != HTTP_FORBIDDEN) /* The log has a refusal already. */
		audit_log(r);
	if (r->status == HTTP_UNAUTHORIZED)
		request_add_header(r, "WWW-Authenticate", "Bearer");
	if (r->allow != NULL)
		request_add_header(r, "Allow", r->allow);
	if (x->is_checked && r->options->gate != NULL)
		r->options->gate->respond(r);
}

/* A request that has a status was refused, or was answered while it was suspended. */
static void run_on_worker(struct job *j, unsigned thread)
{
	struct exchange *x = EXCHANGE_OF(j, job);
	struct request *r = &x->request;

	(void)thread;
	if (r->status == 0 && x->all->is_stopping)
		request_error(r, HTTP_SERVICE_UNAVAILABLE, shutting_down);
	if (r->status == 0 && x->is_abandoned && request_is_get(x->method))
		r->status = HTTP_SERVICE_UNAVAILABLE;
	if (r->status == 0 && !x->is_checked)
		check_header(x);
	if (r->status == 0 && !x->awaits_body)
		admit_and_dispatch(x);
	if (r->suspended) {
		r->suspended = false;
		return;
	}
	if (r->gathered != NULL && r->turn == TURN_GIVEN) {
		int rc = workpool_offer(x->all->refiner, &x->refining);

		assert(rc == OK); /* The queue has room for all turns. */
		return;
	}
	if (r->status == 0 && !x->awaits_body && r->turn != TURN_WANTED)
		request_error(r, HTTP_INTERNAL_ERROR, "the handler has not answered");
	if (r->status != 0 && r->turn != TURN_GIVEN) { /* EX4 */
		if (audit_entry_store(x->all->accounts, r, x->method)) {
			r->suspended = false;
			return;
		}
		complete_response(x);
	}
	inbox_force_one(loop_inbox(x->all->loop), &x->returned);
}

void exchange_resume(struct request *r)
{
	struct exchange *x = exchange_of(r);
	int rc = workpool_offer(x->worker->pool, &x->job);

	assert(rc == OK); /* The queue has room for all requests. */
}

/* ---- on the loop ---- */

static void end_exchange(struct http_session *s)
{
	struct exchange *x = g_steal_pointer(&((struct admin_session *)s)->exchange);

	if (x == NULL)
		return;
	if (x->is_checked && x->all->options->gate != NULL)
		x->all->options->gate->end(&x->request);
	x->worker->requests--;
	request_end(&x->request);
	g_free(x->method);
	free(x);
}

static void end_admin_session(struct http_session *s)
{
	const struct exchanges *all = (struct exchanges *)s->dialog.service;

	end_exchange(s);
	fair_release(all->trusted, &((struct admin_session *)s)->trust, 1);
}

static void send_response(struct exchange *x)
{
	struct http_session *s = &x->session->http;
	const struct request *r = &x->request;

	http_add_fields(s, buf_span(&r->answer_headers));
	http_answer(s, (unsigned)r->status, r->type, buf_span(&r->answer));
	end_exchange(s);
}

static void send_to_worker(struct exchange *x)
{
	if (x->worker->requests > x->all->requests_max || x->all->is_stopping) {
		request_error(&x->request, HTTP_SERVICE_UNAVAILABLE,
			      x->all->is_stopping ? shutting_down : too_many_requests);
		send_response(x);
		return;
	}
	x->request.command_ms = loop_now_ms(x->all->loop);
	x->all->away++;
	dialog_wait(&x->session->http.dialog);
	exchange_resume(&x->request);
}

static void stop_loop_if_idle(const struct exchanges *all)
{
	if (all->has_stopped && all->away == 0)
		loop_stop(all->loop);
}

static struct fair_share *claim_for(struct fair_pool *pool, struct fair_key client)
{
	return client.lane == FAIR_RESERVED ? fair_force(pool, client, 1)
					    : fair_claim(pool, client, 1);
}

static void on_trusted(struct message *m, void *loop)
{
	const struct exchange *x = EXCHANGE_OF(m, trusted);
	struct admin_session *s = x->session;

	(void)loop;
	if (s->http.dialog.conn == NULL || s->trust != NULL)
		return;
	s->trust = claim_for(x->all->trusted, x->trusted_client);
	if (s->trust != NULL)
		conn_has_logged_in(s->http.dialog.conn);
}

static void give_turns(struct exchanges *all)
{
	for (; all->turns < EXCHANGE_TURNS; all->turns++) {
		struct exchange *x = fair_next(all->queue, fair_least_busy, all->running);

		if (x == NULL)
			return;
		fair_dequeue(&x->lengthy);
		x->turn = fair_force(all->running, fair_item_key(&x->lengthy), 1);
		x->request.turn = TURN_GIVEN;
		exchange_resume(&x->request);
	}
}

static void queue_for_turn(struct exchange *x)
{
	struct fair_share *share = claim_for(x->all->queue, exchange_client(&x->request));

	if (share != NULL) {
		fair_enqueue(&x->lengthy, share, x);
		give_turns(x->all);
		return;
	}
	x->request.turn = TURN_NONE;
	request_error(&x->request, HTTP_TOO_MANY_REQUESTS, too_many_requests);
	exchange_resume(&x->request);
}

/* EX4 */
static void end_turn(struct exchange *x)
{
	struct exchanges *all = x->all;

	assert(x->request.status != 0);
	fair_release(all->queue, &x->lengthy.share, 1);
	fair_release(all->running, &x->turn, 1);
	all->turns--;
	x->request.turn = TURN_NONE;
	exchange_resume(&x->request);
	give_turns(all);
}

static void on_returned(struct message *m, void *loop)
{
	struct exchange *x = EXCHANGE_OF(m, returned);
	struct exchanges *all = x->all;
	struct http_session *s = &x->session->http;

	(void)loop;
	if (x->request.turn == TURN_WANTED) {
		queue_for_turn(x);
		return;
	}
	if (x->request.turn == TURN_GIVEN) {
		end_turn(x);
		return;
	}
	all->away--;
	if (x->request.status != 0)
		send_response(x);
	else
		http_stream_body(s);
	dialog_go_on(&s->dialog);
	stop_loop_if_idle(all);
}

static bool is_health_check(const struct request *r)
{
	static const char *const paths[] = { "/healthz", "/readyz", "/serving", "/status", NULL };

	return g_strv_contains(paths, r->path.at);
}

static void on_header(struct http_session *s)
{
	struct exchanges *all = (struct exchanges *)s->dialog.service;
	const struct http_head *h = http_head_of(s);
	struct exchange *x = mem_zalloc(1, sizeof(*x));

	request_begin(&x->request, h, s->dialog.conn);
	x->request.options = all->options;
	x->all = all;
	x->worker = is_health_check(&x->request) ? &all->health : &all->api;
	x->session = (struct admin_session *)s;
	x->method = g_strndup(h->method_name.at, h->method_name.bytes);
	x->awaits_body = h->is_chunked || h->body_bytes > 0;
	x->announced_bytes = h->body_bytes;
	x->job.run = run_on_worker;
	x->refining.run = run_on_refiner;
	x->trusted.deliver = on_trusted;
	x->returned.deliver = on_returned;
	if (!request_is_get(x->method))
		(void)g_strlcpy(x->request.method, x->method, sizeof(x->request.method));

	assert(x->session->exchange == NULL);
	x->session->exchange = x;
	x->worker->requests++;
	counter_add(all->received, 1);
	send_to_worker(x);
}

static void on_body(struct http_session *s, struct span piece, bool is_last)
{
	struct exchange *x = ((struct admin_session *)s)->exchange;
	struct request *r = &x->request;

	r->too_big = r->body.bytes + piece.bytes > x->body_max_bytes;
	if (!r->too_big)
		buf_put_span(&r->body, piece);
	x->awaits_body = !is_last && !r->too_big;
	if (!x->awaits_body)
		send_to_worker(x);
}

static void on_closed(struct http_session *s)
{
	struct exchange *x = ((struct admin_session *)s)->exchange;

	if (x != NULL)
		x->is_abandoned = true;
}

static void on_stop(struct message *m, void *loop)
{
	struct exchanges *all = (struct exchanges *)((char *)m - offsetof(struct exchanges, stop));

	all->has_stopped = true;
	front_stop(front_of(loop), false);
	stop_loop_if_idle(all);
}

/* ---- life ---- */

#define ANY_REQUEST \
	.methods = HTTP_GET | HTTP_POST | HTTP_OPTIONS | HTTP_OTHER, .is_public = true, \
	.body_max_bytes = SIZE_MAX, .run = on_header, .take_body = on_body

static const struct http_route all_paths[] = {
	{ .path = "/", ANY_REQUEST },
	{ .path = "*", ANY_REQUEST },
	{ .path = NULL },
};

static const struct http_site admin_site = {
	.name = "admin",
	.session_bytes = sizeof(struct admin_session),
	.routes = all_paths,
	.fields = "Cache-Control: no-store\r\n",
	.idle_seconds = ADMIN_IDLE_MAX_SECONDS,
	.is_lenient = true,
	.closed = on_closed,
	.end = end_admin_session,
};

static int open_worker(struct exchanges *all, const char *name, struct request_worker *w)
{
	const struct admin_options *o = all->options;
	int rc = workpool_open(name, 1, all->requests_max, &w->pool);

	w->slots = fair_new(&slot_limits);
	fair_measure(w->slots, all->options->metrics, "admin");
	if (rc != OK)
		return rc;
	workpool_limit_substitutes(w->pool, 0); /* EX2 */
	w->access = (struct access){ .token_file = o->token_file,
				     .tokens_file = o->tokens_file,
				     .is_private = o->socket != NULL,
				     .only_tokens = o->key != NULL };
	return OK;
}

int exchanges_open(const struct admin_options *o, struct loop *loop, unsigned requests_max,
		   struct exchanges **ret)
{
	struct exchanges *all = *ret = mem_zalloc(1, sizeof(*all));

	http_service_begin(&all->http, &admin_site, NULL, NULL);
	all->options = o;
	all->accounts = account_routes_new(o);
	all->loop = loop;
	all->received = metrics_counter(o->metrics, "tidemark_admin_requests_total", NULL,
					"HTTP requests to the admin port.");
	all->requests_max = requests_max;
	all->queue = fair_new(&lengthy_limits);
	all->running = fair_new(&turn_limits);
	all->trusted = fair_new(&trust_limits);
	fair_measure(all->queue, o->metrics, "admin");
	all->stop.deliver = on_stop;
	int rc = open_worker(all, "admin-api", &all->api);

	if (rc == OK)
		rc = workpool_open("admin-refine", 1, EXCHANGE_TURNS, &all->refiner);
	return rc != OK ? rc : open_worker(all, "admin-health", &all->health);
}

struct dialog_service *exchanges_service(struct exchanges *all)
{
	return &all->http.dialog;
}

void exchanges_stop(struct exchanges *all)
{
	all->is_stopping = true;
	account_routes_stop(all->accounts);
	inbox_force_one(loop_inbox(all->loop), &all->stop);
}

void exchanges_close(struct exchanges **all)
{
	struct exchanges *gone = g_steal_pointer(all);

	if (gone == NULL)
		return;
	assert(gone->api.requests == 0 && gone->health.requests == 0);
	workpool_close(&gone->refiner);
	workpool_close(&gone->api.pool);
	workpool_close(&gone->health.pool);
	account_routes_free(&gone->accounts);
	http_service_end(&gone->http);
	fair_free(&gone->api.slots);
	fair_free(&gone->health.slots);
	fair_free(&gone->queue);
	fair_free(&gone->running);
	fair_free(&gone->trusted);
	free(gone);
}
