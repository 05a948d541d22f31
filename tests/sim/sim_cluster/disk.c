/* disk.c: a node's disk: the log with its marks, and state/. A write becomes durable as a whole, in
 * order; a crash keeps some prefix of what was on its way. */
#include "tests/sim/sim_cluster/world.h"

#include "storage/base/mistakes.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* ---- a list of entries ---- */

void sim_log_add(struct sim_log *l, struct log_entry *e)
{
	assert(e->seq.v == l->base.seq.v + l->count + 1);
	if (l->count == l->capacity) {
		l->capacity = l->capacity == 0 ? 64 : 2 * l->capacity;
		l->entries = realloc(l->entries, l->capacity * sizeof(struct log_entry *));
	}
	l->entries[l->count++] = log_entry_ref(e);
}

void sim_log_cut(struct sim_log *l, log_seq to)
{
	while (l->count > 0 && l->base.seq.v + l->count > to.v)
		log_entry_unref(&l->entries[--l->count]);
}

void sim_log_truncate(struct sim_log *l, log_seq to)
{
	size_t n = 0;

	while (n < l->count && l->entries[n]->seq.v <= to.v) {
		l->base = (struct log_pos){ l->entries[n]->seq, l->entries[n]->version };
		log_entry_unref(&l->entries[n++]);
	}
	l->count -= n;
	memmove(l->entries, l->entries + n, l->count * sizeof(struct log_entry *));
}

void sim_log_reset(struct sim_log *l, struct log_pos base)
{
	while (l->count > 0)
		log_entry_unref(&l->entries[--l->count]);
	l->base = base;
}

struct log_pos sim_log_last(const struct sim_log *l)
{
	if (l->count == 0)
		return l->base;
	return (struct log_pos){ l->entries[l->count - 1]->seq, l->entries[l->count - 1]->version };
}

struct log_entry *sim_log_at(const struct sim_log *l, log_seq seq)
{
	if (seq.v <= l->base.seq.v || seq.v > l->base.seq.v + l->count)
		return NULL;
	return l->entries[seq.v - l->base.seq.v - 1];
}

/* ---- writes ---- */

/* A place behind the last; an empty queue begins at its beginning again. */
static struct sim_write *place_in(struct sim_disk *d)
{
	if (d->first == d->end)
		d->first = d->end = 0;
	if (d->end == d->capacity) {
		d->capacity = d->capacity == 0 ? 32 : 2 * d->capacity;
		d->queue = realloc(d->queue, d->capacity * sizeof(*d->queue));
	}
	return &d->queue[d->end++];
}

static uint64_t sync_takes(struct world *w, const struct sim_disk *d)
{
	if (w->calm)
		return between(w, 100, 3 * MS);
	if (d->sync_time != 0)
		return d->sync_time;
	if (w->now < d->slow_until)
		return between(w, 10 * MS, d->slow_by);
	return per_mille(w, 10) ? between(w, 10 * MS, 500 * MS) : between(w, 100, 3 * MS);
}

static struct sim_write *enqueue(struct world *w, struct sim_node *n)
{
	struct sim_disk *d = &n->disk;
	uint64_t own_time = sync_takes(w, d), at = w->now + own_time;

	if (d->end > d->first && d->queue[d->end - 1].done_at > at)
		at = d->queue[d->end - 1].done_at;
	struct sim_write *s = place_in(d);

	*s = (struct sim_write){ .since = w->now, .done_at = at, .own_time = own_time };
	node_event(w, n, EV_SYNCED, at - w->now);
	return s;
}

void disk_submit(struct world *w, struct sim_node *n, const struct replica_write *wr,
		 struct log_entry *const *entries, size_t count)
{
	struct sim_write *s = enqueue(w, n);

	s->w = *wr;
	s->config = n->r.config;
	s->committed = n->r.committed;
	s->w.count = count;
	s->entries = calloc(count + 1, sizeof(struct log_entry *));
	for (size_t i = 0; i < count; i++)
		s->entries[i] = log_entry_ref(entries[i]);
}

void disk_install(struct world *w, struct sim_node *n, const struct sim_state *state)
{
	struct sim_write *s = enqueue(w, n);

	s->install = true;
	s->state = *state;
}

/* One that falls is synced at once. */
static void set_mark(struct sim_disk *d, struct log_pos mark)
{
	if (!log_pos_reaches(mark, d->mark))
		d->mark_synced = mark;
	d->mark = mark;
}

static void write_happens(struct sim_disk *d, struct sim_write *s)
{
	if (s->install) {
		d->state = s->state;
		sim_log_reset(&d->log, s->state.applied);
	}
	if (s->install && s->state.applied.seq.v == 0) { /* all of it is gone, the mark as well */
		d->mark = d->mark_synced = s->state.applied;
		d->damaged = false;
	}
	if (s->w.adopt > d->adopted)
		d->adopted = s->w.adopt;
	if (s->w.adopt != 0 && s->config.version == s->w.adopt)
		d->config = s->config;
	if (s->w.begin)
		sim_log_reset(&d->log, s->w.base);
	if (s->w.cut)
		sim_log_cut(&d->log, s->w.cut_to.seq);
	for (size_t i = 0; i < s->w.count; i++)
		sim_log_add(&d->log, s->entries[i]);
	if (!s->w.keep_mark && !s->install)
		set_mark(d, sim_log_last(&d->log));
	if (!s->w.keep_mark || s->install)
		d->committed = s->committed;
}

static void write_free(struct sim_write *s)
{
	for (size_t i = 0; i < s->w.count; i++)
		log_entry_unref(&s->entries[i]);
	free(s->entries);
	s->entries = NULL;
}

void disk_on_synced(struct world *w, struct sim_node *n)
{
	struct sim_disk *d = &n->disk;
	struct sim_write *s = &d->queue[d->first];

	assert(d->end > d->first);
	if (w->now < n->full_until) { /* the same bytes again, until there is room */
		uint64_t left = n->full_until - w->now;
		uint64_t next = left < SECOND ? left : SECOND;

		d->queue[d->first].since = w->now + next; /* each try is a write of its own */
		node_event(w, n, EV_SYNCED, next);
		return;
	}
	n->syncs++;
	n->sync_us += s->own_time;
	write_happens(d, s);
	if (s->install || s->w.cut || s->w.begin)
		check_members(w);
	if (per_mille(w, 200))
		d->mark_synced = d->mark;
	struct event *e = node_event(w, n, EV_WRITTEN, between(w, 10, 200));

	e->written = s->w;
	e->flag = s->install;
	write_free(s);
	d->first++;
}

bool disk_is_stuck(const struct world *w, const struct sim_disk *d)
{
	return d->first < d->end &&
	       w->now >= d->queue[d->first].since + HEARTBEAT_STUCK_MILLISECONDS * MS;
}

/* ---- crashes ---- */

/* Log end below C: it begins anew at C (S8). */
static void mend_seam(struct sim_disk *d)
{
	if (sim_log_last(&d->log).seq.v < d->state.applied.seq.v)
		sim_log_reset(&d->log, d->state.applied);
}

void disk_crash(struct world *w, struct sim_node *n, bool power)
{
	struct sim_disk *d = &n->disk;
	size_t kept = d->first + sim_below(&w->random, d->end - d->first + 1);

	for (; d->first < d->end; d->first++) {
		if (d->first < kept)
			write_happens(d, &d->queue[d->first]);
		write_free(&d->queue[d->first]);
	}
	if (power && sim_chance(&w->random, 50))
		d->mark = d->mark_synced;
	mend_seam(d);
	check_members(w);
}

/* The log loses its end, entries and adopted versions that were synced and acknowledged: what
 * follows a damaged record, be it the last or the first. */
void disk_damage(struct world *w, struct sim_node *n)
{
	struct sim_disk *d = &n->disk;
	struct log_pos end = sim_log_last(&d->log);
	uint64_t lost = 1 + sim_below(&w->random, per_mille(w, 700) ? 5 : d->log.count);

	if (d->log.count < lost)
		lost = d->log.count;
	sim_log_cut(&d->log, (log_seq){ end.seq.v - lost });
	if (sim_chance(&w->random, 50))
		d->adopted = sim_log_last(&d->log).version;
	if (d->config.version > d->adopted) /* they stand together */
		d->config = (struct configuration){ 0 };
	mend_seam(d);
	if (mistake_active("mark-within-the-log"))
		d->mark = sim_log_last(&d->log);
	d->mark_synced = d->mark; /* marks and log are not lost together */
	d->damaged = true;
	w->damages++;
	say(w, n, "its log lost %llu entries", (unsigned long long)lost);
}

bool disk_is_damaged(const struct sim_disk *d)
{
	return d->damaged || !log_pos_reaches(sim_log_last(&d->log), d->mark);
}

void disk_copy(struct sim_disk *to, const struct sim_disk *from)
{
	disk_free(to);
	*to = *from;
	to->queue = NULL;
	to->first = to->end = to->capacity = 0;
	to->log = (struct sim_log){ .base = from->log.base };
	for (size_t i = 0; i < from->log.count; i++)
		sim_log_add(&to->log, from->log.entries[i]);
}

void disk_put_back(struct world *w, struct sim_node *n, const struct sim_disk *copy)
{
	disk_copy(&n->disk, copy);
	n->disk.damaged = n->disk.old = !check_has_committed(w, n);
	n->adopted_ever = copy->adopted;
	w->rollback.count++;
	say(w, n, "gets its disk back as it was at %llu",
	    (unsigned long long)sim_log_last(&n->disk.log).seq.v);
}

bool disk_is_old_somewhere(const struct world *w)
{
	for (unsigned i = 1; i <= w->node_count; i++)
		if (w->nodes[i].disk.old)
			return true;
	return false;
}

void disk_free(struct sim_disk *d)
{
	for (; d->first < d->end; d->first++)
		write_free(&d->queue[d->first]);
	sim_log_reset(&d->log, (struct log_pos){ 0 });
	free(d->log.entries);
	free(d->queue);
}
