#include "storage/change/undo.h"

#include "storage/change/threads.h"

#include <assert.h>

/* A work state as it was. */
struct kept_pages {
	struct mailbox_pages **at;
	struct mailbox_pages *was; /* a pin; NULL: there was none */
};

static void keep_pages(struct evaluation *e, struct undo *u, struct mailbox_pages **at)
{
	u->pages = arena_more(e->arena, u->pages, u->page_count, sizeof(*u->pages));
	u->pages[u->page_count++] = (struct kept_pages){ at, *at == NULL ? NULL : pages_pin(*at) };
}

void undo_begin(struct evaluation *e, struct account *a, struct undo *u)
{
	*u = (struct undo){ .account = a,
			    .was_touched = a->touched,
			    .usage = a->work_usage,
			    .number = a->work_number,
			    .values = e->accounts->work,
			    .touched = e->batch->touched,
			    .record_count = e->record_count };
	for (struct mailbox *m = u->touched; m != NULL; m = m->next_touched) {
		if (m->account != a)
			continue;
		keep_pages(e, u, &m->work);
		for (struct own_state *o = m->own; o != NULL; o = o->next)
			keep_pages(e, u, &o->work);
	}
}

static void forget_touched(struct evaluation *e, const struct undo *u)
{
	struct batch *b = e->batch;

	while (b->touched != u->touched) {
		struct mailbox *m = b->touched;

		b->touched = m->next_touched;
		mailbox_drop_work(m);
	}
	if (u->account->touched && !u->was_touched) {
		assert(b->touched_accounts == u->account && !u->account->names_in_flight);
		b->touched_accounts = u->account->next_touched;
		u->account->touched = u->account->has_work = false;
	}
	u->account->work_usage = u->usage;
	u->account->work_number = u->number;
}

/* What the batch knows of conversations is what its records say: an id without a row in them would
 * never get one. */
static void restore_threads(const struct evaluation *e)
{
	const struct batch *b = e->batch;

	threads_clear(b->threads);
	for (size_t i = 0; i < b->entry.n_changes; i++)
		for (size_t k = 0; k < b->changes[i]->n_records; k++)
			threads_apply(b->threads, b->changes[i]->records[k], (log_seq){ 0 });
	for (unsigned i = 0; i < e->record_count; i++)
		threads_apply(b->threads, e->records[i], (log_seq){ 0 });
}

void undo_end(struct evaluation *e, struct undo *u, bool done)
{
	if (!done) {
		forget_touched(e, u);
		e->accounts->work = u->values;
		e->record_count = u->record_count;
		restore_threads(e);
	}
	for (size_t i = 0; i < u->page_count; i++) {
		struct kept_pages *k = &u->pages[i];

		if (done) {
			pages_drop(&k->was);
		} else {
			pages_drop(k->at);
			*k->at = k->was;
		}
	}
}
