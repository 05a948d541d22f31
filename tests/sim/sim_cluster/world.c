/* world.c: time, the network, and the life of one seed. */
#include "tests/sim/sim_cluster/world.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FAULTS_SECONDS = 16, TROUBLES_SECONDS = 80, CALM_SECONDS = 90, EVENTS_MAX = 3000000 };
enum { RELEASE_SECONDS = 20 };

uint64_t between(struct world *w, uint64_t from, uint64_t to)
{
	return from + sim_below(&w->random, to - from + 1);
}

bool per_mille(struct world *w, unsigned n)
{
	return sim_below(&w->random, 1000) < n;
}

void say(struct world *w, const struct sim_node *n, const char *format, ...)
{
	va_list args;

	if (!w->verbose)
		return;
	printf("%9.4f ", (double)w->now / SECOND);
	if (n != NULL)
		printf("node %u: ", n->id.v);
	va_start(args, format);
	vprintf(format, args);
	va_end(args);
	printf("\n");
}

/* ---- events: a binary heap by (at, order) ---- */

static bool before(const struct heap_place *a, const struct heap_place *b)
{
	return a->at < b->at || (a->at == b->at && a->order < b->order);
}

static void push(struct world *w, struct event *e)
{
	struct heap_place new = { e->at, e->order, e };

	if (w->heap_count == w->heap_capacity) {
		w->heap_capacity = w->heap_capacity == 0 ? 1024 : 2 * w->heap_capacity;
		w->heap = realloc(w->heap, w->heap_capacity * sizeof(*w->heap));
	}
	size_t i = w->heap_count++;

	for (; i > 0 && before(&new, &w->heap[(i - 1) / 2]); i = (i - 1) / 2)
		w->heap[i] = w->heap[(i - 1) / 2];
	w->heap[i] = new;
}

static struct event *pop(struct world *w)
{
	struct event *top = w->heap[0].e;
	struct heap_place last = w->heap[--w->heap_count];
	size_t i = 0;

	for (size_t child = 1; child < w->heap_count; child = 2 * i + 1) {
		if (child + 1 < w->heap_count && before(&w->heap[child + 1], &w->heap[child]))
			child++;
		if (!before(&w->heap[child], &last))
			break;
		w->heap[i] = w->heap[child];
		i = child;
	}
	w->heap[i] = last;
	return top;
}

static void event_free(struct world *w, struct event *e)
{
	for (size_t i = 0; e->entries != NULL && i < e->message.count; i++)
		log_entry_unref(&e->entries[i]);
	free(e->entries);
	e->next = w->spare;
	w->spare = e;
}

static struct event *event_new(struct world *w)
{
	struct event *e = w->spare;

	if (e == NULL)
		return calloc(1, sizeof(*e));
	w->spare = e->next;
	memset(e, 0, sizeof(*e));
	return e;
}

/* ---- making events ---- */

struct event *world_event(struct world *w, enum event_kind kind, uint64_t delay)
{
	struct event *e = event_new(w);

	e->at = w->now + delay;
	e->order = ++w->order;
	e->kind = kind;
	push(w, e);
	return e;
}

struct event *node_event(struct world *w, struct sim_node *n, enum event_kind kind, uint64_t delay)
{
	struct event *e = world_event(w, kind, delay);

	e->node = n->id.v;
	e->boot = n->boot;
	return e;
}

static uint64_t travel(struct world *w)
{
	if (per_mille(w, w->slow))
		return between(w, 10 * MS, 5 * SECOND);
	return between(w, 50, 2 * MS);
}

struct event *net_event_after(struct world *w, enum event_kind kind, unsigned from, unsigned to,
			      uint64_t delay)
{
	if (w->cut[from][to] || w->now < w->dialing_until[from][to] || per_mille(w, w->loss))
		return NULL;
	if (w->now < w->mute_until[from][to] && kind != EV_BEAT && kind != EV_BEAT_ANSWER)
		return NULL;
	bool sealed = w->rolls_back && kind == EV_MESSAGE;

	if (sealed && !w->nodes[to].up)
		return NULL;
	struct event *e = world_event(w, kind, delay + travel(w));

	e->from = from;
	e->node = to;
	e->boot = sealed ? w->nodes[to].boot : 0;
	return e;
}

struct event *net_event(struct world *w, enum event_kind kind, unsigned from, unsigned to)
{
	return net_event_after(w, kind, from, to, 0);
}

/* ---- what happens ---- */

static void start_again(struct world *w, const struct event *e)
{
	struct sim_node *n = &w->nodes[e->from];

	if (!n->up && n->id.v != w->lost.v)
		node_start(w, n);
}

static void carry_out(struct world *w, struct event *e)
{
	struct sim_node *n = e->node == 0 ? NULL : &w->nodes[e->node];

	switch (e->kind) {
	case EV_TICK: node_on_tick(w, n); return;
	case EV_BEAT_TIMER: heart_on_timer(w, n); return;
	case EV_BEAT: heart_on_beat(w, n, e); return;
	case EV_BEAT_ANSWER: heart_on_answer(w, n, e); return;
	case EV_MESSAGE: node_on_message(w, n, e); return;
	case EV_SNAPSHOT: node_on_snapshot(w, n, e); return;
	case EV_SYNCED: disk_on_synced(w, n); return;
	case EV_WRITTEN: node_on_written(w, n, e); return;
	case EV_FLUSH: node_on_flush(w, n); return;
	case EV_REQUEST: service_on_request(w, n, e); return;
	case EV_READ: service_on_read(w, n, e); return;
	case EV_ANSWER: client_on_answer(w, e); return;
	case EV_CLIENT: client_on_timer(w, e); return;
	case EV_HINT: client_on_hint(w, n, e); return;
	case EV_ORDER: place_on_order(w, n, e); return;
	case EV_ETCD_SWAP: etcd_on_swap(w, e); return;
	case EV_ETCD_READ: etcd_on_read(w, e); return;
	case EV_SWAP_TIMER: etcd_on_timer(w, n, e); return;
	case EV_WATCH: etcd_on_watch(w, n); return;
	case EV_CONFIG: node_on_config(w, n, e); return;
	case EV_FAULT: fault_on_event(w, e); return;
	case EV_TROUBLE: trouble_on_event(w); return;
	case EV_ROLLBACK: rollback_on_event(w, e); return;
	case EV_LOOK: avail_on_look(w); return;
	case EV_LINK_FAULT: link_fault_on_event(w); return;
	case EV_LINK_LOOK: link_fault_on_look(w); return;
	case EV_SLOW_FAULT: slow_fault_on_event(w); return;
	case EV_SLOW_LOOK: slow_fault_on_look(w); return;
	case EV_START: start_again(w, e); return;
	case EV_RECOVER: recover_on_event(w); return;
	}
}

/* The network delivers some things twice, and late: but in a patient life not so late that who has
 * stopped seems to answer. */
static void repeat(struct world *w, const struct event *e)
{
	bool carried = e->kind == EV_BEAT || e->kind == EV_BEAT_ANSWER || e->kind == EV_MESSAGE ||
		       e->kind == EV_REQUEST || e->kind == EV_SNAPSHOT;

	if (!carried || w->calm || !per_mille(w, w->doubles))
		return;
	bool late = per_mille(w, 300) && !w->patient;
	struct event *twin = world_event(w, e->kind, between(w, 0, late ? 8 * SECOND : SECOND));
	uint64_t at = twin->at, order = twin->order;

	*twin = *e;
	twin->at = at;
	twin->order = order;
	if (e->entries == NULL)
		return;
	twin->entries = calloc(e->message.count + 1, sizeof(struct log_entry *));
	for (size_t i = 0; i < e->message.count; i++)
		twin->entries[i] = log_entry_ref(e->entries[i]);
	twin->message.entries = twin->entries;
}

/* When it can happen at its node. In steps, since a pause may end early. */
static uint64_t waits_until(const struct world *w, const struct sim_node *n, const struct event *e)
{
	bool beats = e->kind == EV_BEAT_TIMER || e->kind == EV_BEAT || e->kind == EV_BEAT_ANSWER;
	uint64_t until = n->paused_until, hungry = beats ? 0 : fault_starves_until(w, n);

	if (e->kind == EV_SYNCED)
		return 0;
	if (hungry > until)
		until = hungry;
	return until < w->now + SECOND ? until : w->now + SECOND;
}

static void happen(struct world *w, struct event *e)
{
	struct sim_node *n = e->node == 0 ? NULL : &w->nodes[e->node];
	uint64_t until;

	w->now = e->at;
	if (++w->events > EVENTS_MAX)
		check_fail(w, "live", "messages without end");
	if (n != NULL &&
	    (!n->up || (e->boot != 0 && e->boot != n->boot) || link_fault_drops(w, e))) {
		event_free(w, e);
		return;
	}
	if (n != NULL && (until = waits_until(w, n, e)) > w->now) {
		e->at = until;
		e->order = ++w->order;
		push(w, e);
		return;
	}
	repeat(w, e);
	carry_out(w, e);
	event_free(w, e);
}

/* ---- one life ---- */

/* Each kind of trouble is frequent in some worlds, so that rare things meet. */
static void choose_kind(struct world *w)
{
	w->doubles = per_mille(w, 200) ? 100 : 10;
	w->min_insync = per_mille(w, 850) ? 2 : 1;
	w->frame = per_mille(w, 300) ? 2 : per_mille(w, 300) ? 300 : 20;
	if (w->has_link_fault && w->frame == 2)
		w->frame = 20; /* an upload would delay clients as long as a fault does */
	w->uploads = per_mille(w, 300) ? 150 : 20;
	w->restless = per_mille(w, 300) ? 300 : 30;
	w->blind = per_mille(w, 300) ? 1000 : 300;
	w->strict = per_mille(w, 100);
	w->rolls_back = w->seed % 8 == 1 && !w->has_link_fault;
	w->patient = per_mille(w, 300) || w->rolls_back || w->has_link_fault;
	if (w->patient)
		w->restless = w->blind = 0;
	w->forgets = !w->patient && w->seed % 4 == 0;
	w->snapshot_seconds = per_mille(w, 700) ? 0 : (unsigned)between(w, 1, 15);
	w->keeps = w->snapshot_seconds == 0 ? 40 : 10000;
}

static void found(struct world *w)
{
	w->node_count = 3 + (unsigned)sim_below(&w->random, 3);
	choose_kind(w);
	if (w->is_narrow)
		narrow_plan(w);
	w->written = calloc(KEYS, sizeof(*w->written));
	w->etcd = (struct configuration){
		.version = 1, .leader = { 1 }, .followers = { { 2 }, { 3 } }, .follower_count = 2
	};
	if (w->is_pair) {
		w->node_count = 2;
		w->min_insync = per_mille(w, 750) ? 1 : 2;
		w->etcd.followers[--w->etcd.follower_count] = (node_id){ 0 };
	}
	if (w->seed % 16 == 13 && w->node_count > 3 && !w->has_link_fault)
		w->min_insync = 3; /* two members are too few, and enough while it grows */
	/* The first node of a cluster begins alone. */
	if (w->seed % 8 == 5 && !w->is_narrow && !w->has_link_fault)
		w->etcd = (struct configuration){ .version = 1,
						  .leader = { 1 },
						  .growing = w->min_insync > 1 };
	w->history[1] = w->etcd;
	for (unsigned i = 1; i <= w->node_count; i++) {
		struct sim_node *n = &w->nodes[i];

		n->id = (node_id){ i };
		n->clock_offset = (int64_t)between(w, 1000 * 1000, 9000 * 1000);
		/* In a third of the lives, the nodes begin to use streams one by one. */
		n->streams_at = w->seed % 3 == 0 ? (w->seed / 3 + 5 * i) % 20 * SECOND : 0;
		n->drift_ppm = (int)between(w, 0, 20000) - 10000;
		node_start(w, n);
	}
	for (unsigned c = 0; c < CLIENTS; c++)
		client_start(w, c);
}

/* Each client has finished ops since then; updates `numbers`. */
static bool all_are_served(const struct world *w, uint64_t numbers[static CLIENTS])
{
	bool served = true;

	for (unsigned c = 0; c < CLIENTS; c++) {
		served = served && w->clients[c].op.number > numbers[c] + 1;
		numbers[c] = w->clients[c].op.number;
	}
	return served;
}

static bool run_until(struct world *w, uint64_t at)
{
	while (w->heap_count > 0 && w->heap[0].at <= at && w->failure[0] == '\0' && !w->excused)
		happen(w, pop(w));
	w->now = at;
	return w->failure[0] == '\0' && !w->excused;
}

/* From calm on everything becomes available again. */
static void settle(struct world *w)
{
	uint64_t numbers[CLIENTS];

	memset(numbers, 0, sizeof(numbers));
	(void)all_are_served(w, numbers);
	for (unsigned s = 0; s < CALM_SECONDS; s++) {
		if (!run_until(w, w->now + SECOND))
			return;
		w->excused = w->excused || check_is_lost(w);
		w->settled_after = s + 1;
		if (s >= RELEASE_SECONDS)
			rollback_release_lost(w);
		if (all_are_served(w, numbers) && check_is_available(w))
			return;
	}
	check_fail(w, "live", "not available %d s after the faults have stopped", CALM_SECONDS);
}

/* Returns when the faults stop. */
static uint64_t plan_faults(struct world *w)
{
	if (w->has_slow_fault)
		return slow_fault_plan(w);
	if (w->has_link_fault)
		return link_fault_plan(w);
	if (w->rolls_back)
		world_event(w, EV_ROLLBACK, 2 * SECOND);
	else if (!w->patient)
		fault_plan(w);
	else if (!w->is_narrow)
		trouble_plan(w);
	if (w->patient && !w->is_narrow)
		world_event(w, EV_LOOK, SECOND);
	return (w->patient ? TROUBLES_SECONDS : FAULTS_SECONDS) * (uint64_t)SECOND;
}

void world_run(struct world *w)
{
	w->random.state = w->seed;
	found(w);
	if (!run_until(w, plan_faults(w)))
		return;
	fault_calm(w);
	settle(w);
}

void world_free(struct world *w)
{
	while (w->heap_count > 0)
		event_free(w, pop(w));
	while (w->spare != NULL) {
		struct event *e = w->spare;

		w->spare = e->next;
		free(e);
	}
	free(w->heap);
	for (unsigned i = 1; i <= w->node_count; i++) {
		place_stop(&w->nodes[i]);
		disk_free(&w->nodes[i].disk);
		disk_free(&w->nodes[i].copy);
		sim_log_reset(&w->nodes[i].log, (struct log_pos){ 0 });
		free(w->nodes[i].log.entries);
	}
	check_free(w);
	free(w);
}
