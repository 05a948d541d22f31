#include "server/console/console_private.h"
#include "server/front/front.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/file.h"

#include <openssl/crypto.h>
#include <unistd.h>

enum {
	ENDED_SESSIONS_MAX = 500000,
	USER_REQUESTS_MAX = 16,
	PROVIDER_THREADS = 8,
	PROVIDER_CALLS_MAX = 64, /* each holds a slot, and most slots must remain for passwords */
};

/* All lanes together stay below CONSOLE_CONNECTIONS_SPARE. A page sends several requests. */
static const struct fair_limits slot_limits = {
	.lanes[FAIR_USERS] = { .capacity = 256, .client_max = USER_REQUESTS_MAX, .modest = 4 },
	.lanes[FAIR_RESERVED] = { .capacity = 128, .client_max = USER_REQUESTS_MAX, .modest = 4 },
	.lanes[FAIR_UNVERIFIED] = { .capacity = 256, .client_max = USER_REQUESTS_MAX },
	.lanes[FAIR_FAILING] = { .capacity = 256, .client_max = USER_REQUESTS_MAX },
};

const struct config *console_config(const struct console *c)
{
	return front_config(c->options.front);
}

bool console_knows(const struct console *c, enum feature f)
{
	return router_knows(front_router(c->options.front), f);
}

/* ---- sessions that were signed out (WC3 to WC5) ---- */

Tm__ConsoleSession console_session_identity(const struct console_session *s)
{
	Tm__ConsoleSession identity = TM__CONSOLE_SESSION__INIT;

	identity.id = s->id;
	identity.issued_ms = s->issued_ms;
	return identity;
}

void console_end_session(struct console *c, uint64_t id)
{
	pthread_mutex_lock(&c->lock);
	if (g_hash_table_size(c->ended) >= ENDED_SESSIONS_MAX) {
		g_hash_table_remove_all(c->ended);
		c->not_before_ms = c->local_not_before_ms = (int64_t)(clock_real_us() / 1000);
	}
	g_hash_table_add(c->ended, g_memdup2(&id, sizeof(id)));
	pthread_mutex_unlock(&c->lock);
}

void console_sign_out(struct console *c, const struct console_session *s)
{
	console_end_session(c, s->id);
	if (s->is_local && c->sessions_file != NULL)
		(void)unlink(c->sessions_file);
}

/* Returns the time in the file (WC4), which is created with `now_ms` if it is missing. */
static int64_t load_sessions_file(const char *path, int64_t now_ms)
{
	char *text = NULL, line[24];
	int64_t since_ms =
		g_file_get_contents(path, &text, NULL, NULL) ? g_ascii_strtoll(text, NULL, 10) : 0;

	g_free(text);
	if (since_ms > 0 && since_ms <= now_ms)
		return since_ms;
	(void)file_replace(path, line,
			   (size_t)g_snprintf(line, sizeof(line), "%lld\n", (long long)now_ms));
	return now_ms;
}

bool console_has_ended(struct console *c, const struct console_session *s)
{
	pthread_mutex_lock(&c->lock);
	int64_t not_before_ms = s->is_local ? c->local_not_before_ms : c->not_before_ms;
	bool has_ended = (!s->is_replicated && s->issued_ms < not_before_ms) ||
			 g_hash_table_contains(c->ended, &s->id);

	pthread_mutex_unlock(&c->lock);
	return has_ended || clock_real_seconds() >= s->expires;
}

/* ---- concurrent requests ---- */

bool console_take_slot(struct request *r, struct fair_key client)
{
	struct visit *v = r->gate_state;
	struct console *c = v->console;

	v->slot_key = client;
	pthread_mutex_lock(&c->lock);
	v->slot = fair_claim(c->slots, client, 1);
	pthread_mutex_unlock(&c->lock);
	if (v->slot == NULL)
		access_refuse(v->access, r, HTTP_TOO_MANY_REQUESTS,
			      "too many concurrent requests; try again later");
	return v->slot != NULL;
}

static void release_slot(struct visit *v)
{
	struct console *c = v->console;

	if (v->slot == NULL)
		return;
	pthread_mutex_lock(&c->lock);
	fair_release(c->slots, &v->slot, 1);
	pthread_mutex_unlock(&c->lock);
}

/* ---- the gate ---- */

static void begin_visit(void *data, struct access *a, struct request *r, const char *method)
{
	struct visit *v = g_new0(struct visit, 1);

	v->console = data;
	v->access = a;
	v->is_api = request_below(r, "/api") != NULL;
	r->gate_state = v;
	if (v->is_api)
		buf_drop_front(&r->path, strlen("/api"));
	browser_check(r, method);
}

static void add_visit_headers(struct request *r)
{
	struct visit *v = r->gate_state;

	release_slot(v); /* a client that reads slowly holds only its connection */
	if (r->renewed != 0) {
		v->session.credentials = r->renewed;
		v->cookie = COOKIE_SET;
	}
	browser_add_headers(r);
	cookie_write(r);
}

static void end_visit(struct request *r)
{
	struct visit *v = r->gate_state;

	release_slot(v);
	g_free(v->login.key);
	OPENSSL_cleanse(v, sizeof(*v));
	g_free(v);
}

/* The loop may end before it has delivered the message of console_stop(). */
static void on_loop_end(struct loop *loop, void *console)
{
	(void)loop;
	console_cancel_logins(console);
	console_cancel_sign_outs(console);
}

int console_open(const struct console_options *o, struct console **ret)
{
	struct workpool *provider_calls = NULL;
	int rc = o->openid.issuer == NULL ? OK
					  : workpool_open("openid", PROVIDER_THREADS,
							  PROVIDER_CALLS_MAX, &provider_calls);

	if (rc != OK)
		return rc;
	struct console *c = g_new0(struct console, 1);

	c->options = *o;
	c->provider_calls = provider_calls;
	c->gate =
		(struct admin_gate){ c, begin_visit, console_admit, add_visit_headers, end_visit };
	pthread_mutex_init(&c->lock, NULL);
	c->ended = g_hash_table_new_full(g_int64_hash, g_int64_equal, g_free, NULL);
	c->not_before_ms = (int64_t)(clock_real_us() / 1000);
	c->local_not_before_ms = c->not_before_ms;
	if (o->data != NULL) {
		c->sessions_file = g_build_filename(o->data, CONSOLE_SESSIONS_FILE, NULL);
		c->local_not_before_ms = load_sessions_file(c->sessions_file, c->not_before_ms);
	}
	c->slots = fair_new(&slot_limits);
	fair_measure(c->slots, o->metrics, "console");
	loop_on_stop(front_loop(o->front), on_loop_end, c);
	*ret = c;
	return OK;
}

const struct admin_gate *console_gate(const struct console *c)
{
	return &c->gate;
}

static void stop_on_loop(struct message *m, void *loop)
{
	on_loop_end(loop, (char *)m - offsetof(struct console, stop));
}

void console_stop(struct console *c)
{
	if (c == NULL)
		return;
	atomic_store(&c->is_stopping, true);
	workpool_close(&c->provider_calls);
	c->stop.deliver = stop_on_loop;
	inbox_force_one(loop_inbox(front_loop(c->options.front)), &c->stop);
}

void console_free(struct console **c)
{
	if (*c == NULL)
		return;
	g_hash_table_unref((*c)->ended);
	fair_free(&(*c)->slots);
	g_free((*c)->sessions_file);
	pthread_mutex_destroy(&(*c)->lock);
	g_free(*c);
	*c = NULL;
}
