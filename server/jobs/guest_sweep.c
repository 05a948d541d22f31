#include "server/jobs/guest_sweep.h"

#include "storage/base/limits.h"

#include <glib.h>

enum { PARTITION_SHIFT = 48 }; /* of a guest's number: his partition, and his account's number */

struct guests {
	struct sweep *sweep;
	struct front *front;
	unsigned partition;
	unsigned forgotten;
	bool has_failed;
	guests_then *then;
	void *data;

	/* Of a page of guests, which lives as long as its ask. */
	const Tm__GuestsAnswer *guests; /* ascending, so those of one partition stand together */
	size_t next;                    /* of them, to be asked about */
	uint64_t *gone;
	size_t gone_count;
	const Tm__GuestsAnswer *places;
	size_t place;         /* the next of these */
	unsigned before_them; /* `forgotten` */
};

/* To be filled in. */
static Tm__ReadGuests *question(struct ask *a, unsigned partition)
{
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_GUESTS);

	read->partition = partition;
	return read->guests;
}

/* What could not be read has nothing that is to be done now. */
static const Tm__GuestsAnswer *answer_of(struct guests *s, struct ask *a, const Tm__ReadFrame *f)
{
	static const Tm__GuestsAnswer nothing = TM__GUESTS_ANSWER__INIT;
	bool there = f->outcome == TM__OUTCOME__DONE && f->guests != NULL;

	s->has_failed = s->has_failed || !there;
	return arena_copy_message(ask_arena(a), there ? &f->guests->base : &nothing.base);
}

/* ---- who has something for himself in a partition? ---- */

static void on_guests(void *data, struct ask *a, const Tm__ReadFrame *f);

static void ask_who(struct guests *s, uint64_t after)
{
	struct ask *a = ask_new(front_loop(s->front));

	question(a, s->partition)->after = after;
	ask_send_read(a, on_guests, s);
}

static void end(struct guests *s)
{
	sweep_count(s->sweep, s->forgotten);
	s->then(s->data, !s->has_failed && !front_is_stopping(s->front));
}

static void end_page(struct guests *s)
{
	const Tm__GuestsAnswer *g = s->guests;

	if (g->more && g->n_readers > 0 && !front_is_stopping(s->front)) {
		ask_who(s, g->readers[g->n_readers - 1]);
	} else {
		end(s);
	}
}

/* ---- where have the deleted ones something? It goes, one by one ---- */

static void on_places(void *data, struct ask *a, const Tm__ReadFrame *f);
static void forget_next(struct guests *s, struct ask *a);

static void ask_where(struct guests *s, struct ask *a)
{
	Tm__ReadGuests *where = question(a, s->partition);

	where->n_where = s->gone_count;
	where->where = s->gone;
	ask_send_read(a, on_places, s);
}

static void on_forgotten(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct guests *s = data;

	if (r->outcome != TM__OUTCOME__TOO_MANY) { /* else once more */
		s->forgotten += r->outcome == TM__OUTCOME__DONE;
		s->has_failed = s->has_failed || r->outcome != TM__OUTCOME__DONE;
		s->place++;
	}
	forget_next(s, a);
}

static void forget_next(struct guests *s, struct ask *a)
{
	const Tm__GuestsAnswer *p = s->places;

	if (front_is_stopping(s->front)) {
		end(s);
	} else if (s->place < p->n_places) {
		const Tm__GuestPlace *place = p->places[s->place];
		Tm__ForgetGuest *forget =
			ask_op(a, place->account, TM__OP__WHAT_FORGET_GUEST)->forget_guest;

		forget->mailbox = place->mailbox;
		forget->reader = place->reader;
		ask_send_op(a, on_forgotten, s);
	} else if (p->more && s->forgotten > s->before_them) { /* else it would never end */
		ask_where(s, a);
	} else {
		end_page(s);
	}
}

static void on_places(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct guests *s = data;

	s->places = answer_of(s, a, f);
	s->place = 0;
	s->before_them = s->forgotten;
	forget_next(s, a);
}

/* ---- which of them were deleted? Those of one partition at a time ---- */

static void on_deleted(void *data, struct ask *a, const Tm__ReadFrame *f);

static uint64_t home_of(uint64_t reader)
{
	return reader >> PARTITION_SHIFT;
}

static void ask_deleted(struct guests *s, struct ask *a)
{
	const Tm__GuestsAnswer *g = s->guests;
	uint64_t home = s->next < g->n_readers ? home_of(g->readers[s->next]) : UINT64_MAX;

	if (front_is_stopping(s->front)) {
		end(s);
	} else if (home < router_partitions(front_router(s->front))) {
		Tm__ReadGuests *q = question(a, (unsigned)home);

		q->deleted = arena_alloc(ask_arena(a), (g->n_readers - s->next) * sizeof(uint64_t));
		for (; s->next < g->n_readers && home_of(g->readers[s->next]) == home; s->next++)
			q->deleted[q->n_deleted++] =
				g->readers[s->next] & ((UINT64_C(1) << PARTITION_SHIFT) - 1);
		ask_send_read(a, on_deleted, s);
	} else if (s->gone_count > 0) {
		ask_where(s, a);
	} else {
		end_page(s);
	}
}

static void on_deleted(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct guests *s = data;
	const Tm__GuestsAnswer *deleted = answer_of(s, a, f);
	uint64_t home = home_of(s->guests->readers[s->next - 1]);

	for (size_t i = 0; i < deleted->n_readers && s->gone_count < s->guests->n_readers; i++)
		s->gone[s->gone_count++] = home << PARTITION_SHIFT | deleted->readers[i];
	ask_deleted(s, a);
}

static void on_guests(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct guests *s = data;

	s->guests = answer_of(s, a, f);
	s->gone = arena_alloc(ask_arena(a), s->guests->n_readers * sizeof(uint64_t));
	s->next = s->gone_count = 0;
	ask_deleted(s, a);
}

/* ---- rounds ---- */

struct guests *guests_new(void)
{
	return g_new0(struct guests, 1);
}

void guests_clean_up(struct guests *s, struct sweep *sweep, unsigned partition, guests_then *then,
		     void *data)
{
	*s = (struct guests){ .sweep = sweep,
			      .front = sweep_front(sweep),
			      .partition = partition,
			      .then = then,
			      .data = data };
	ask_who(s, 0);
}

static void on_cleaned_up(void *sweep, bool is_complete)
{
	(void)is_complete; /* the next round tries again */
	sweep_next(sweep, NULL);
}

static void look(void *data, struct sweep *sweep, unsigned partition)
{
	guests_clean_up(data, sweep, partition, on_cleaned_up, sweep);
}

static const struct sweep_kind kind = {
	.seconds = GUEST_SWEEP_SECONDS,
	.needs = FEATURE_SHARING,
	.said = "what deleted accounts had in others' mailboxes removed",
	.counted = "mailboxes",
	.partition = look,
	.free = g_free,
};

struct sweep *guest_sweep_new(struct front *f, unsigned seconds)
{
	return sweep_new(f, &kind, seconds, guests_new());
}
