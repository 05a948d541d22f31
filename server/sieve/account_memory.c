/* account_memory.c
 *
 *	read ----> decide: change() ----> write ----> done
 *	  ^                                 |
 *	  '------- wait a little <--- CHANGED
 *
 * The first change begins with what was read before. */
#include "server/sieve/account_memory.h"

#include "server/front/account_entry.h"
#include "server/front/ask.h"
#include "server/front/front.h"
#include "storage/base/clock.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

#define MEMORY_MAGIC 0x3a54c411u

enum { ATTEMPTS_MAX = 100, PAUSE_MILLISECONDS = 5 };

struct account_memory {
	uint32_t magic;
	struct front *front;
	char *account;
	account_id account_id;
	struct memory now;
	bool known;       /* `now` is as the account had it... */
	uint64_t listseq; /* ...at this one */

	/* A call. */
	bool (*change)(void *data, struct memory *now); /* NULL: it only reads */
	account_memory_done *done;                      /* NULL: there is none */
	void *data;
	unsigned attempts;
	struct loop_timer *pause;
	struct loop_deferred deferred;
};

static char marks_entry[] = MARKS_ENTRY, sent_entry[] = ENTRY_SIEVE_SENT;

struct account_memory *account_memory_new(struct front *f, const char *account, account_id id)
{
	struct account_memory *m = mem_zalloc(1, sizeof(*m));

	m->magic = MEMORY_MAGIC;
	m->front = f;
	m->account = g_strdup(account);
	m->account_id = id;
	return m;
}

void account_memory_free(struct account_memory **m)
{
	if (*m == NULL)
		return;
	assert((*m)->magic == MEMORY_MAGIC && (*m)->done == NULL);
	(*m)->magic = 0;
	g_free((*m)->account);
	free(*m);
	*m = NULL;
}

const struct memory *account_memory_get(const struct account_memory *m)
{
	return &m->now;
}

static void end(struct account_memory *m, Tm__Outcome outcome)
{
	account_memory_done *done = m->done;

	m->done = NULL;
	done(m->data, outcome);
}

/* ---- writing ---- */

static void read_all(struct account_memory *m);

static void on_pause(void *data)
{
	struct account_memory *m = data;

	loop_timer_free(&m->pause);
	read_all(m);
}

static void on_written(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct account_memory *m = data;

	(void)a;
	m->known = r->outcome == TM__OUTCOME__DONE && r->metadata != NULL;
	if (m->known)
		m->listseq = r->metadata->changed;
	if (r->outcome != TM__OUTCOME__CHANGED || ++m->attempts == ATTEMPTS_MAX) {
		end(m, r->outcome == TM__OUTCOME__CHANGED ? TM__OUTCOME__UNAVAILABLE : r->outcome);
		return;
	}
	/* The more there are, the longer they have to stay out of each other's way. */
	int32_t longest = PAUSE_MILLISECONDS * (int32_t)m->attempts;

	m->pause = loop_timer_new(front_loop(m->front), on_pause, m);
	loop_timer_start(m->pause, (uint64_t)g_random_int_range(0, longest), 0);
}

static Tm__SetMetadataEntry *new_entry(struct ask *a, char *name, struct buf *value)
{
	Tm__SetMetadataEntry *e = arena_alloc(ask_arena(a), sizeof(*e));

	tm__set_metadata_entry__init(e);
	e->name = name;
	e->value = arena_copy_bytes(ask_arena(a), buf_span(value));
	buf_free(value);
	return e;
}

static void write_all(struct account_memory *m)
{
	struct ask *a = ask_new(front_loop(m->front));
	Tm__Op *op = ask_op(a, m->account, TM__OP__WHAT_SET_METADATA);
	Tm__SetMetadata *set = op->set_metadata;
	struct buf marks = { 0 }, sent = { 0 };

	op->account_id = m->account_id.v;
	marks_put(&m->now.marks, &marks);
	if (send_counter_used(&m->now.sent, SEND_DAY) > 0 || m->now.sent.refused != 0)
		send_counter_put(&m->now.sent, &sent);
	set->entries = arena_alloc(ask_arena(a), 2 * sizeof(*set->entries));
	set->entries[set->n_entries++] = new_entry(a, marks_entry, &marks);
	if (sent.bytes > 0)
		set->entries[set->n_entries++] = new_entry(a, sent_entry, &sent);
	set->expected = m->listseq + 1;
	ask_send_op(a, on_written, m);
}

static void decide(struct account_memory *m)
{
	if (m->change != NULL && m->change(m->data, &m->now))
		write_all(m);
	else
		end(m, TM__OUTCOME__DONE);
}

/* ---- reading ---- */

static void on_read(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct account_memory *m = data;

	(void)a;
	if (f->outcome != TM__OUTCOME__DONE || f->metadata == NULL) {
		end(m, f->outcome == TM__OUTCOME__DONE ? TM__OUTCOME__UNAVAILABLE : f->outcome);
		return;
	}
	m->known = true;
	m->listseq = f->metadata->changed;
	m->now.now = (int64_t)clock_real_seconds();
	marks_parse(account_entry(f->metadata, marks_entry), m->now.now, &m->now.marks);
	send_counter_parse(account_entry(f->metadata, sent_entry), m->now.now, &m->now.sent);
	decide(m);
}

static void read_all(struct account_memory *m)
{
	static char *entries[] = { marks_entry, sent_entry };
	struct ask *a = ask_new(front_loop(m->front));
	Tm__ReadMetadata *what = ask_read(a, m->account, TM__READ__WHAT_METADATA)->metadata;

	what->entries = entries;
	what->n_entries = sizeof(entries) / sizeof(entries[0]);
	ask_send_read(a, on_read, m);
}

/* Not all nodes know annotations yet: there is nothing to read, and nothing can be kept. */
static void on_nothing(struct loop_deferred *d)
{
	struct account_memory *m =
		(struct account_memory *)((char *)d - offsetof(struct account_memory, deferred));

	end(m, m->change == NULL ? TM__OUTCOME__DONE : TM__OUTCOME__CANNOT);
}

static void begin(struct account_memory *m, account_memory_done *done, void *data)
{
	assert(m->magic == MEMORY_MAGIC && m->done == NULL);
	m->done = done;
	m->data = data;
	m->attempts = 0;
}

void account_memory_read(struct account_memory *m, account_memory_done *done, void *data)
{
	begin(m, done, data);
	m->change = NULL;
	if (router_knows(front_router(m->front), FEATURE_METADATA))
		read_all(m);
	else
		loop_defer(front_loop(m->front), &m->deferred, on_nothing);
}

static void on_deferred(struct loop_deferred *d)
{
	decide((struct account_memory *)((char *)d - offsetof(struct account_memory, deferred)));
}

void account_memory_change(struct account_memory *m, bool (*change)(void *data, struct memory *now),
			   account_memory_done *done, void *data)
{
	begin(m, done, data);
	m->change = change;
	if (!router_knows(front_router(m->front), FEATURE_METADATA))
		loop_defer(front_loop(m->front), &m->deferred, on_nothing);
	else if (m->known)
		loop_defer(front_loop(m->front), &m->deferred, on_deferred);
	else
		read_all(m);
}
