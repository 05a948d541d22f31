/* coordinator_etcd.c: the thread of the etcd back end: what it is asked (its inbox), when it goes
 * on with what (its turns and ticks), whether etcd is well, and that etcd never goes back. */
#include "replication/coordinator/coordinator_etcd.h"

#include "replication/coordinator/etcd_state.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TICK_MILLISECONDS = 500, COORDINATOR_LOOP_INDEX = 900 };

/* ---- telling ---- */

void etcd_tell(struct etcd *e, enum coordinator_event_kind kind, const struct coordinator_row *row)
{
	struct coordinator_event event = { .kind = kind };

	if (e->closing)
		return;
	if (row != NULL)
		event.row = *row;
	coordinator_tell_event(e->sink, &event);
}

/* ---- health ---- */

static enum coordinator_health health_of(const struct etcd *e, const char **why)
{
	struct etcd_client_figures f;
	uint64_t now = loop_now_ms(e->loop), since = etcd_writes_since_ms(e);

	etcd_client_figures(e->client, &f);
	*why = "";
	if (e->stopped) {
		*why = e->stopped_why;
		return COORDINATOR_STOPPED;
	}
	if (e->full) {
		*why = "etcd: database space exceeded";
		return COORDINATOR_FULL;
	}
	if ((f.troubled_since_ms != 0 && now - f.troubled_since_ms >= ETCD_SILENT_MILLISECONDS) ||
	    (since != 0 && now - since >= ETCD_SILENT_MILLISECONDS)) {
		*why = f.why;
		return COORDINATOR_SILENT;
	}
	return COORDINATOR_WELL;
}

/* Look at everything that status() shows; tell if the health is another one. */
static void look_at_health(struct etcd *e)
{
	struct coordinator_event event = { .kind = COORDINATOR_HEALTH };
	struct etcd_client_figures f;
	const char *why;

	event.health = health_of(e, &why);
	snprintf(event.why, sizeof(event.why), "%s", why);
	etcd_client_figures(e->client, &f);
	pthread_mutex_lock(&e->mutex);
	bool changed = e->status.health != event.health;
	e->status.health = event.health;
	memcpy(e->status.why, event.why, sizeof(e->status.why));
	e->status.open_writes = etcd_writes_open(e);
	e->status.repeats = f.repeats;
	e->status.history = e->mark.cluster;
	e->status.revision = e->mark.revision;
	e->status.protocol = (unsigned)e->mark.protocol;
	e->status.recovered = e->mark.recovered;
	pthread_mutex_unlock(&e->mutex);
	if (changed && !e->closing)
		coordinator_tell_event(e->sink, &event);
}

/* ---- no going back ---- */

void etcd_went_back(struct etcd *e, const char *why)
{
	if (e->stopped)
		return;
	e->stopped = true;
	snprintf(e->stopped_why, sizeof(e->stopped_why),
		 "etcd was reset or restored from a backup: %s", why);
	etcd_client_halt(e->client);
	etcd_watch_stop(e->watch);
	look_at_health(e);
}

/* It is another one, or its history is shorter: the one that we know may come back. */
static void is_another(struct etcd *e, const char *why)
{
	if (!e->stopped)
		e->successor.may_return = true;
	etcd_went_back(e, why);
}

bool etcd_answered(struct etcd *e, const struct etcd_header *h, uint64_t floor)
{
	struct etcd_mark before = e->mark;
	const char *why = etcd_mark_check(&e->mark, h, floor);

	if (why != NULL) {
		is_another(e, why);
		return false;
	}
	/* On a full disk we go on: then it counts in this incarnation only. */
	if ((before.revision != e->mark.revision || before.cluster != e->mark.cluster) &&
	    etcd_mark_save(&e->mark) < 0)
		log_warn("cannot save the last seen etcd revision; will retry", LOG_ERRNO(errno));
	look_at_health(e);
	return true;
}

static uint64_t floor_now(void *data)
{
	return ((struct etcd *)data)->mark.revision;
}

static bool greeted(void *data, const struct etcd_header *h, uint64_t floor)
{
	return etcd_answered(data, h, floor);
}

/* All that etcd was asked, but for this node's own row. */
static void forget_requests(struct etcd *e)
{
	etcd_list_forget(e);
	etcd_read_forget(e, &e->probe);
	etcd_members_forget(e);
	etcd_checks_forget(e);
	etcd_rival_forget(e);
	etcd_writes_forget(e);
	etcd_swaps_forget(e);
	etcd_placer_forget(e);
}

/* Everything that was under way is asked anew, at `endpoint` first: etcd may still run as it was
 * before at others. What is known of rows still holds. */
static void begin_anew(struct etcd *e, unsigned endpoint)
{
	forget_requests(e);
	etcd_successor_forget(e);
	etcd_watch_stop(e->watch);
	e->stopped = e->full = false;
	etcd_client_resume(e->client, endpoint);
	etcd_register_forget(e);
	etcd_list_start(e);
	look_at_health(e);
}

/* Etcd begins anew for us. */
static void accept_anew(struct etcd *e, unsigned endpoint, uint64_t cluster)
{
	etcd_rows_forget(e);
	(void)etcd_mark_forget(&e->mark, cluster);
	begin_anew(e, endpoint);
}

/* ---- what is asked ---- */

enum ask_kind { ASK_READ, ASK_SWAP, ASK_REGISTER, ASK_WRITE, ASK_PLACER, ASK_ACCEPT };

struct ask {
	struct message message; /* first */
	struct etcd *e;
	enum ask_kind kind;
	partition_id partition;
	struct configuration wanted;
	struct coordinator_row row;
	bool stand;
	char url[ETCD_ENDPOINT_MAX_BYTES]; /* empty: none */
};

static void obey(struct etcd *e, const struct ask *a)
{
	switch (a->kind) {
	case ASK_READ: etcd_swaps_read(e, a->partition); return;
	case ASK_SWAP: etcd_swaps_swap(e, a->partition, &a->wanted); return;
	case ASK_REGISTER: etcd_register_start(e, &a->row.node); return;
	case ASK_WRITE: etcd_rows_write(e, &a->row); return;
	case ASK_PLACER: etcd_placer_stand(e, a->stand); return;
	case ASK_ACCEPT:
		accept_anew(e,
			    a->url[0] == '\0' ? etcd_client_endpoint(e->client)
					      : etcd_members_add(e, a->url),
			    0);
		return;
	}
}

static void deliver_ask(struct message *m, void *receiver)
{
	struct ask *a = (struct ask *)m;

	(void)receiver;
	obey(a->e, a);
	free(a);
}

static void drop_ask(struct message *m)
{
	free(m);
}

/* Forced: their number is bounded by what may be asked at a time (coordinator.h). */
static void post(struct coordinator *c, const struct ask *what)
{
	struct ask *a = mem_alloc(sizeof(*a));

	*a = *what;
	a->message = (struct message){ .deliver = deliver_ask, .drop = drop_ask };
	a->e = (struct etcd *)c;
	inbox_force_one(loop_inbox(a->e->loop), &a->message);
}

static void ask_read(struct coordinator *c, partition_id p)
{
	assert(p.v < ((struct etcd *)c)->options.partitions);
	post(c, &(struct ask){ .kind = ASK_READ, .partition = p });
}

static void ask_swap(struct coordinator *c, partition_id p, const struct configuration *wanted)
{
	assert(p.v < ((struct etcd *)c)->options.partitions);
	post(c, &(struct ask){ .kind = ASK_SWAP, .partition = p, .wanted = *wanted });
}

static void ask_register(struct coordinator *c, const struct node_row *self)
{
	post(c, &(struct ask){ .kind = ASK_REGISTER, .row.node = *self });
}

static int ask_write(struct coordinator *c, const struct coordinator_row *row)
{
	struct etcd *e = (struct etcd *)c;

	if (atomic_fetch_add(&e->rows_waiting, 1) >= ETCD_WRITES_MAX) {
		atomic_fetch_sub(&e->rows_waiting, 1);
		return ERR_BUSY;
	}
	post(c, &(struct ask){ .kind = ASK_WRITE, .row = *row });
	return OK;
}

static void ask_placer(struct coordinator *c, bool stand)
{
	post(c, &(struct ask){ .kind = ASK_PLACER, .stand = stand });
}

static void ask_accept(struct coordinator *c, const char *url)
{
	struct ask a = { .kind = ASK_ACCEPT };

	snprintf(a.url, sizeof(a.url), "%s", url == NULL ? "" : url);
	post(c, &a);
}

static void read_status(struct coordinator *c, struct coordinator_status *ret)
{
	struct etcd *e = (struct etcd *)c;

	pthread_mutex_lock(&e->mutex);
	*ret = e->status;
	pthread_mutex_unlock(&e->mutex);
	ret->unsettled_swaps = atomic_load(&e->unsettled_swaps);
}

/* ---- turns ---- */

void etcd_turn_soon(struct etcd *e)
{
	loop_mark(e->loop, LOOP_EVALUATE);
}

/* All that came in this turn is here: it goes together. */
static void on_turn(struct loop *l, void *data)
{
	struct etcd *e = data;

	(void)l;
	if (e->closing)
		return;
	etcd_swaps_turn(e);
	etcd_writes_turn(e);
	etcd_news_flush(e);
	etcd_nodes_remember(e);
	look_at_health(e);
}

static void on_client_turn(struct loop *l, void *data)
{
	struct etcd *e = data;

	(void)l;
	if (e->closing)
		return;
	etcd_client_turn(e->client);
	etcd_successor_turn(e);
}

static void on_tick(void *data)
{
	struct etcd *e = data;
	uint64_t now = loop_now_ms(e->loop);

	const struct etcd_successor *s = &e->successor;

	switch (etcd_successor_tick(e)) {
	case ETCD_AWAY: break;
	case ETCD_RECOVERED: accept_anew(e, s->endpoint, s->cluster); break;
	case ETCD_BACK: begin_anew(e, s->endpoint); break;
	}
	if (e->mark.unsaved && !e->stopped)
		(void)etcd_mark_save(&e->mark);
	etcd_placer_tick(e, now);
	if (!e->stopped && !e->list.running && now >= e->list_due_ms)
		etcd_list_start(e);
	if (!e->stopped)
		etcd_checks_tick(e, now);
	etcd_rival_tick(e, now);
	look_at_health(e);
}

/* ---- life ---- */

/* Thread: the loop's, at its end. */
static void on_stop(struct loop *l, void *data)
{
	struct etcd *e = data;

	(void)l;
	e->closing = true;
	loop_timer_free(&e->tick);
	forget_requests(e);
	etcd_register_forget(e);
	etcd_successor_forget(e);
	etcd_watch_free(&e->watch);
	etcd_client_free(&e->client);
}

static void etcd_free(struct etcd *e)
{
	loop_destroy(&e->loop);
	etcd_mark_close(&e->mark);
	buf_free(&e->key_meta);
	buf_free(&e->key_from);
	buf_free(&e->key_to);
	buf_free(&e->list.from);
	buf_free(&e->list.request.body);
	buf_free(&e->list.request.call.reply);
	free(e->slots);
	g_array_free(e->want, TRUE);
	g_array_free(e->news, TRUE);
	g_hash_table_destroy(e->nodes);
	free(e->nodes_path);
	free((char *)(uintptr_t)e->options.tls.ca);
	free((char *)(uintptr_t)e->options.tls.certificate);
	free((char *)(uintptr_t)e->options.tls.key);
	pthread_mutex_destroy(&e->mutex);
	free(e);
}

static void etcd_close(struct coordinator **c)
{
	struct etcd *e = (struct etcd *)*c;

	loop_stop(e->loop);
	loop_join(e->loop);
	etcd_free(e);
	*c = NULL;
}

static const struct coordinator functions = {
	.read = ask_read,
	.swap = ask_swap,
	.register_node = ask_register,
	.write = ask_write,
	.placer = ask_placer,
	.accept = ask_accept,
	.status = read_status,
	.close = etcd_close,
};

static char *copy_of(const char *z)
{
	return z == NULL ? NULL : g_strdup(z);
}

static void copy_options(struct etcd *e, const struct coordinator_etcd_options *o)
{
	e->options = *o;
	e->options.tls.ca = copy_of(o->tls.ca);
	e->options.tls.certificate = copy_of(o->tls.certificate);
	e->options.tls.key = copy_of(o->tls.key);
	snprintf(e->cluster, sizeof(e->cluster), "%s", o->cluster);
	snprintf(e->boot, sizeof(e->boot), "%s", o->boot);
	e->options.cluster = e->cluster;
	e->options.boot = e->boot;
	e->options.endpoints = NULL; /* they are in e->endpoints */
	e->options.mark_path = NULL;
	e->nodes_path = copy_of(o->nodes_path);
	e->options.nodes_path = NULL;
	e->endpoints.count = o->endpoint_count;
	e->endpoints.next = o->endpoint_count % ETCD_ENDPOINTS_MAX;
	for (unsigned i = 0; i < o->endpoint_count; i++)
		snprintf(e->endpoints.urls[i], sizeof(e->endpoints.urls[i]), "%s", o->endpoints[i]);
	row_key_meta(&e->key_meta, e->cluster);
	row_key_all(&e->key_from, &e->key_to, e->cluster);
}

static struct etcd *etcd_alloc(const struct coordinator_etcd_options *o,
			       const struct coordinator_sink *sink)
{
	struct etcd *e = mem_zalloc(1, sizeof(*e));

	e->c = functions;
	e->sink = sink;
	copy_options(e, o);
	e->slots = mem_zalloc(o->partitions, sizeof(*e->slots));
	e->mark.fd = -1;
	e->writes_end = &e->writes;
	e->want = g_array_new(FALSE, FALSE, sizeof(partition_id));
	e->news = g_array_new(FALSE, FALSE, sizeof(struct news_item));
	e->nodes = g_hash_table_new_full(NULL, NULL, NULL, free);
	pthread_mutex_init(&e->mutex, NULL);
	return e;
}

/* What runs on the loop; the loop does not run yet. */
static void prepare(struct etcd *e)
{
	struct etcd_client_options o = {
		.endpoints = &e->endpoints,
		.tls = e->options.tls,
		.greeting_key = buf_span(&e->key_meta),
		.hooks = { e, floor_now, greeted },
	};

	e->client = etcd_client_new(e->loop, &o);
	etcd_watch_open(e);
	e->tick = loop_timer_new(e->loop, on_tick, e);
	loop_timer_start(e->tick, TICK_MILLISECONDS, TICK_MILLISECONDS);
	loop_add_phase(e->loop, LOOP_EVALUATE, on_turn, e);
	loop_add_phase(e->loop, LOOP_ANSWER, on_client_turn, e);
	loop_on_stop(e->loop, on_stop, e);
	etcd_list_start(e);
}

static int options_check(const struct coordinator_etcd_options *o, struct buf *why)
{
	if (o->endpoint_count == 0 || o->endpoint_count > ETCD_ENDPOINTS_MAX) {
		buf_printf(why, "etcd: the number of endpoints must be between 1 and %d",
			   ETCD_ENDPOINTS_MAX);
		return ERR_BAD_INPUT;
	}
	for (unsigned i = 0; i < o->endpoint_count; i++) {
		if (etcd_endpoint_is_good(o->endpoints[i], &o->tls))
			continue;
		buf_printf(why, "etcd: '%.100s' is not https://HOST:PORT", o->endpoints[i]);
		return ERR_BAD_INPUT;
	}
	return OK;
}

int coordinator_etcd_new(const struct coordinator_etcd_options *o,
			 const struct coordinator_sink *sink, struct coordinator **ret,
			 struct buf *why)
{
	int rc = options_check(o, why);

	if (rc < 0)
		return rc;
	struct etcd *e = etcd_alloc(o, sink);
	if (o->mark_path != NULL)
		rc = etcd_mark_open(o->mark_path, &e->mark);
	if (rc < 0)
		buf_printf(why, "%s: %s", o->mark_path,
			   rc == ERR_CORRUPT ? "not a valid record of the last seen etcd revision"
					     : strerror(errno));
	if (rc == OK)
		rc = loop_create(COORDINATOR_LOOP_INDEX, &e->loop);
	if (rc == OK) {
		e->status.protocol = (unsigned)e->mark.protocol;
		prepare(e);
		rc = loop_start(e->loop);
	}
	if (rc < 0)
		etcd_free(e);
	else
		*ret = &e->c;
	return rc;
}
