#include "replication/partition/tail.h"

#include "storage/base/mem.h"

#include <assert.h>
#include <stdlib.h>

enum { TAIL_CAPACITY_MIN = 16, TAIL_PREFETCH_ENTRIES = 8 };

static struct log_entry **slot(const struct tail *t, uint64_t seq)
{
	return &t->ring[seq & (t->capacity - 1)];
}

log_seq tail_end(const struct tail *t)
{
	return (log_seq){ t->first + t->count - 1 };
}

struct log_entry *tail_at(const struct tail *t, log_seq seq)
{
	if (seq.v < t->first || seq.v >= t->first + t->count)
		return NULL;
	return *slot(t, seq.v);
}

static void grow(struct tail *t)
{
	struct tail wider = *t;

	wider.capacity = t->capacity == 0 ? TAIL_CAPACITY_MIN : 2 * t->capacity;
	wider.ring = mem_zalloc(wider.capacity, sizeof(*wider.ring));
	for (uint64_t seq = t->first; seq < t->first + t->count; seq++)
		*slot(&wider, seq) = *slot(t, seq);
	free(t->ring);
	*t = wider;
}

void tail_push(struct tail *t, struct log_entry *e)
{
	assert(e->seq.v == t->first + t->count);
	if (t->count == t->capacity)
		grow(t);
	*slot(t, e->seq.v) = log_entry_ref(e);
	t->count++;
	t->bytes += e->bytes;
}

static void forget(struct tail *t, uint64_t seq)
{
	struct log_entry **e = slot(t, seq);

	t->bytes -= (*e)->bytes;
	t->count--;
	log_entry_unref(e);
}

void tail_drop(struct tail *t, log_seq seq)
{
	while (t->count > 0 && t->first <= seq.v) {
		__builtin_prefetch(*slot(t, t->first + TAIL_PREFETCH_ENTRIES));
		forget(t, t->first);
		t->first++;
	}
}

void tail_cut(struct tail *t, log_seq seq)
{
	while (t->count > 0 && t->first + t->count - 1 > seq.v)
		forget(t, t->first + t->count - 1);
}

void tail_reset(struct tail *t, log_seq base)
{
	tail_cut(t, (log_seq){ 0 });
	t->first = base.v + 1;
}

void tail_free(struct tail *t)
{
	tail_cut(t, (log_seq){ 0 });
	free(t->ring);
	*t = (struct tail){ 0 };
}
