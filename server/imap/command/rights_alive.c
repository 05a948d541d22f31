#include "server/imap/command/rights_alive.h"

#include "server/front/ask.h"

#define NO_PARTITION UINT32_MAX /* the entry has no account, or its partition was already asked */

struct rights_alive {
	struct ask *ask; /* NULL: none is under way */
	Tm__RightsRow *row;
	uint32_t *partitions; /* of each entry */
	uint64_t *asked;      /* numbers of accounts, room for all */
	void (*done)(void *data);
	void *data;
};

static void take_out(struct rights_alive *r, uint32_t partition, uint64_t account)
{
	Tm__RightsRow *row = r->row;
	size_t n = 0;

	for (size_t i = 0; i < row->n_entries; i++) {
		if (r->partitions[i] == partition && row->entries[i]->account == account)
			continue;
		r->partitions[n] = r->partitions[i];
		row->entries[n++] = row->entries[i];
	}
	row->n_entries = n;
}

static uint32_t next_partition(const struct rights_alive *r)
{
	for (size_t i = 0; i < r->row->n_entries; i++)
		if (r->partitions[i] != NO_PARTITION)
			return r->partitions[i];
	return NO_PARTITION;
}

static void on_deleted(void *data, struct ask *a, const Tm__ReadFrame *f);

static void ask_next(struct rights_alive *r, struct ask *a)
{
	uint32_t partition = next_partition(r);
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_GUESTS);

	read->partition = partition;
	read->guests->deleted = r->asked;
	for (size_t i = 0; i < r->row->n_entries; i++)
		if (r->partitions[i] == partition)
			r->asked[read->guests->n_deleted++] = r->row->entries[i]->account;
	ask_send_read(a, on_deleted, r);
	r->ask = a;
}

static void on_deleted(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct rights_alive *r = data;
	uint32_t partition = next_partition(r);
	bool answered = f->outcome == TM__OUTCOME__DONE && f->guests != NULL;

	for (size_t i = 0; answered && i < f->guests->n_readers; i++)
		take_out(r, partition, f->guests->readers[i]);
	for (size_t i = 0; i < r->row->n_entries; i++)
		if (r->partitions[i] == partition)
			r->partitions[i] = NO_PARTITION;
	if (answered && next_partition(r) != NO_PARTITION) {
		ask_next(r, a);
		return;
	}
	r->ask = NULL;
	r->done(r->data);
}

struct rights_alive *rights_alive_begin(struct front *f, Tm__RightsRow *row, struct arena *arena,
					void (*done)(void *data), void *data)
{
	struct rights_alive *r = arena_zalloc(arena, sizeof(*r));
	size_t count = row == NULL ? 0 : row->n_entries;

	r->row = row;
	r->partitions = arena_alloc(arena, (count + 1) * sizeof(*r->partitions));
	r->asked = arena_alloc(arena, (count + 1) * sizeof(*r->asked));
	r->done = done;
	r->data = data;
	for (size_t i = 0; i < count; i++)
		r->partitions[i] =
			row->entries[i]->account == 0
				? NO_PARTITION
				: router_partition(front_router(f), row->entries[i]->identifier).v;
	if (count == 0 || next_partition(r) == NO_PARTITION)
		return NULL;
	ask_next(r, ask_new(front_loop(f)));
	return r;
}

void rights_alive_drop(struct rights_alive **r)
{
	if (*r != NULL)
		ask_drop(&(*r)->ask);
	*r = NULL;
}
