/* front.c: fans the facts that come up through change_sink out to the clients of one loop.
 *
 * Watches: the router counts one watch per (loop, mailbox); here stands which clients share it.
 *
 * Invariants:
 *   FR1  a client is in the front's list from init (or enter) to done (or leave).
 *   FR2  a struct watched exists if and only if some client watches that mailbox. */
#include "server/front/front.h"

#include "storage/base/crash_point.h"
#include "storage/base/hash_key.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

#define FRONT_MAGIC 0x5e71f207u

struct watched {
	struct mailbox_key key; /* first */
	char *account;
	struct front_client *first;
};

struct front {
	uint32_t magic;
	struct loop *loop;
	struct front_options options;
	const struct config *_Atomic config;
	struct router *router;
	struct front_client *first; /* every client */
	_Atomic uint32_t clients;   /* how many; others read it */
	GHashTable *watches;        /* struct watched, by partition and mailbox */
	struct domain_cache *domains;
	void (*free_domains)(void *c);
	uint64_t sessions;
	uint64_t command_ms; /* 0: it works for no command */
	bool stopping;
	bool stopping_now;
};

static struct front *front_of_void(void *data)
{
	struct front *f = data;

	assert(f != NULL && f->magic == FRONT_MAGIC);
	loop_assert_mine(f->loop);
	return f;
}

static void watched_free(gpointer v)
{
	struct watched *w = v;

	g_free(w->account);
	g_free(w);
}

/* ---- life ---- */

struct front *front_create(struct loop *l, const struct front_options *o)
{
	struct front *f = g_new0(struct front, 1);

	f->magic = FRONT_MAGIC;
	f->loop = l;
	f->options = *o;
	atomic_init(&f->config, o->config);
	f->watches = g_hash_table_new_full(mailbox_key_hash, mailbox_key_equal, NULL, watched_free);
	loop_set_slot(l, LOOP_SLOT_SESSION, f);
	return f;
}

void front_set_router(struct front *f, struct router *r)
{
	f->router = r;
}

void front_stop(struct front *f, bool now)
{
	struct front_client *next;

	f->stopping = true;
	f->stopping_now = f->stopping_now || now;
	for (struct front_client *k = f->first; k != NULL; k = next) {
		next = k->next;
		if (k->ops->stop != NULL)
			k->ops->stop(k, f->stopping_now);
	}
}

void front_retire(struct front *f, bool ends_all)
{
	struct front_client *next;

	for (struct front_client *k = f->first; k != NULL; k = next) {
		next = k->next;
		if (k->ops->retire != NULL)
			k->ops->retire(k, ends_all);
	}
}

void front_free(struct front **f)
{
	if (*f == NULL)
		return;
	/* A client is still there only if a disk hung while it was read for it. */
	g_hash_table_destroy((*f)->watches);
	if ((*f)->domains != NULL)
		(*f)->free_domains((*f)->domains);
	loop_set_slot((*f)->loop, LOOP_SLOT_SESSION, NULL);
	(*f)->magic = 0;
	g_free(*f);
	*f = NULL;
}

struct loop *front_loop(const struct front *f)
{
	return f->loop;
}

struct domain_cache *front_domain_cache(const struct front *f)
{
	return f->domains;
}

void front_set_domain_cache(struct front *f, struct domain_cache *c, void (*destroy)(void *c))
{
	assert(f->domains == NULL);
	f->domains = c;
	f->free_domains = destroy;
}

struct router *front_router(const struct front *f)
{
	return f->router;
}

const struct config *front_config(const struct front *f)
{
	return atomic_load_explicit(&f->config, memory_order_acquire);
}

static void drop_reload(struct message *m)
{
	g_free(m);
}

static void deliver_reload(struct message *m, void *loop)
{
	struct front_client *next;

	for (struct front_client *k = front_of(loop)->first; k != NULL; k = next) {
		next = k->next;
		if (k->ops->reloaded != NULL)
			k->ops->reloaded(k);
	}
	drop_reload(m);
}

void front_set_config(struct front *f, const struct config *c)
{
	struct message *m = g_new0(struct message, 1);

	atomic_store_explicit(&f->config, c, memory_order_release);
	m->deliver = deliver_reload;
	m->drop = drop_reload;
	inbox_force_one(loop_inbox(f->loop), m);
}

const struct front_options *front_options(const struct front *f)
{
	return &f->options;
}

bool front_is_stopping(const struct front *f)
{
	return f->stopping;
}

struct front *front_of(const struct loop *l)
{
	return front_of_void(loop_slot(l, LOOP_SLOT_SESSION));
}

session_id front_draw_session_id(struct front *f)
{
	uint64_t loops = f->options.loop_count > 0 ? f->options.loop_count : 1;

	return (session_id){ ++f->sessions * loops + loop_index(f->loop) };
}

uint32_t front_clients(const struct front *f)
{
	return atomic_load(&f->clients);
}

/* ---- clients ---- */

static void link_client(struct front *f, struct front_client *k)
{
	k->front = f;
	k->prev = NULL;
	k->next = f->first;
	if (f->first != NULL)
		f->first->prev = k;
	f->first = k;
	atomic_fetch_add(&f->clients, 1);
	if (f->stopping && k->ops->stop != NULL)
		k->ops->stop(k, f->stopping_now);
}

void front_client_init(struct front_client *k, struct front *f, const struct front_client_ops *ops,
		       client_id id)
{
	*k = (struct front_client){ .ops = ops, .id = id };
	link_client(f, k);
}

void front_client_leave(struct front_client *k)
{
	struct front *f = k->front;

	assert(k->outstanding == 0);
	front_unwatch(k);
	if (k->prev != NULL)
		k->prev->next = k->next;
	else
		f->first = k->next;
	if (k->next != NULL)
		k->next->prev = k->prev;
	atomic_fetch_sub(&f->clients, 1);
	k->front = NULL;
}

void front_client_enter(struct front_client *k, struct front *to)
{
	assert(k->front == NULL);
	link_client(to, k);
}

void front_client_done(struct front_client *k)
{
	if (k->front != NULL)
		front_client_leave(k);
}

bool front_client_is_busy(const struct front_client *k)
{
	return k->outstanding > 0;
}

/* ---- asking ---- */

uint64_t front_command(const struct front *f)
{
	return f->command_ms != 0 ? f->command_ms : loop_now_ms(f->loop);
}

uint64_t front_set_command(struct front *f, uint64_t command_ms)
{
	uint64_t previous = f->command_ms;

	f->command_ms = command_ms;
	return previous;
}

static uint64_t command_of_client(const struct front_client *k)
{
	return k->command_ms != 0 ? k->command_ms : front_command(k->front);
}

void front_op(struct front_client *k, struct op_call *c)
{
	assert(!c->outstanding && k->ops->op_late != NULL);
	c->owner = k;
	c->command_ms = command_of_client(k);
	c->op.client = (ProtobufCBinaryData){ sizeof(k->id.b), k->id.b };
	c->op.number = ++k->last_number;
	if (k->who != NULL && router_knows(k->front->router, FEATURE_HISTORY))
		c->op.who = k->who;
	k->outstanding++;
	router_op(k->front->router, c);
}

void front_read(struct front_client *k, struct read_call *c)
{
	assert(!c->outstanding);
	c->owner = k;
	c->command_ms = command_of_client(k);
	k->outstanding++;
	router_read(k->front->router, c);
}

void front_read_credit(struct front_client *k, struct read_call *c, unsigned frames)
{
	router_read_credit(k->front->router, c, frames);
}

void front_read_cancel(struct front_client *k, struct read_call *c)
{
	router_read_cancel(k->front->router, c);
}

/* ---- watching ---- */

void front_watch(struct front_client *k, const char *account, const Tm__Asker *asker, mailbox_id m,
		 modseq known)
{
	struct front *f = k->front;
	struct mailbox_key key = { router_partition(f->router, account), m };
	struct watched *w;

	front_unwatch(k);
	w = g_hash_table_lookup(f->watches, &key);
	if (w == NULL) {
		w = g_new0(struct watched, 1);
		w->key = key;
		w->account = g_strdup(account);
		g_hash_table_add(f->watches, w);
	}
	k->watched = w;
	k->reader = router_reader(f->router, asker);
	k->watch_prev = NULL;
	k->watch_next = w->first;
	if (w->first != NULL)
		w->first->watch_prev = k;
	w->first = k;
	router_watch(f->router, account, m, known);
}

void front_unwatch(struct front_client *k)
{
	struct watched *w = k->watched;

	if (w == NULL)
		return;
	if (k->watch_prev != NULL)
		k->watch_prev->watch_next = k->watch_next;
	else
		w->first = k->watch_next;
	if (k->watch_next != NULL)
		k->watch_next->watch_prev = k->watch_prev;
	k->watched = NULL;
	router_unwatch(k->front->router, w->account, w->key.mailbox);
	if (w->first == NULL)
		g_hash_table_remove(k->front->watches, w);
}

void front_ask_again(const struct front_client *k)
{
	if (k->watched != NULL)
		router_watch_again(k->front->router, k->watched->account, k->watched->key.mailbox);
}

/* ---- the sink ---- */

static void sink_op_done(void *front, struct op_call *c, const Tm__OpResult *result)
{
	struct front *f = front_of_void(front);
	struct front_client *k = c->owner;
	uint64_t outer = front_set_command(f, c->command_ms);

	CRASH_POINT("front.op-done");
	assert(k->outstanding > 0);
	k->outstanding--;
	k->ops->op_done(k, c, result);
	f->command_ms = outer;
}

static void sink_op_late(void *front, struct op_call *c)
{
	struct front *f = front_of_void(front);
	struct front_client *k = c->owner;
	uint64_t outer = front_set_command(f, c->command_ms);

	k->ops->op_late(k, c);
	f->command_ms = outer;
}

static void sink_read_frame(void *front, struct read_call *c, const Tm__ReadFrame *frame)
{
	struct front *f = front_of_void(front);
	struct front_client *k = c->owner;
	uint64_t outer = front_set_command(f, c->command_ms);

	if (frame->end) {
		assert(k->outstanding > 0);
		k->outstanding--;
	}
	k->ops->read_frame(k, c, frame);
	f->command_ms = outer;
}

static void sink_mailbox_changed(void *front, partition_id p, mailbox_id m, modseq newest,
				 uint64_t reader)
{
	struct front *f = front_of_void(front);
	struct mailbox_key key = { p, m };
	struct watched *w = g_hash_table_lookup(f->watches, &key);
	struct front_client *next;

	for (struct front_client *k = w != NULL ? w->first : NULL; k != NULL; k = next) {
		next = k->watch_next; /* it may unwatch, but no other than itself */
		if (reader == READER_ALL || reader == k->reader)
			k->ops->mailbox_changed(k, newest);
	}
}

static void sink_signed_out(void *front, partition_id p, account_id a, uint64_t credentials)
{
	struct front *f = front_of_void(front);
	const struct front_options *o = front_options(f);
	struct front_client *next;

	if (o->signed_out != NULL)
		o->signed_out(o->data, p, a, credentials);
	for (struct front_client *k = f->first; k != NULL; k = next) {
		next = k->next; /* it may go, but no other than itself */
		if (k->ops->signed_out != NULL)
			k->ops->signed_out(k, p, a, credentials);
	}
}

static const struct change_sink sink = {
	.op_done = sink_op_done,
	.op_late = sink_op_late,
	.read_frame = sink_read_frame,
	.mailbox_changed = sink_mailbox_changed,
	.signed_out = sink_signed_out,
};

const struct change_sink *front_sink(void)
{
	return &sink;
}
