#include "server/front/name_read.h"

#include "storage/base/account_key.h"

#include <string.h>

/* Allocated in the arena of the ask. */
struct name_reading {
	struct name_query query;
	const Tm__Read *read;
	Tm__NameRow *name_row; /* from the first read */
	bool key_taken;
	ask_read_then *then;
	void *data;
};

static Tm__Read *make_read(struct ask *a, const char *key, const struct name_query *q)
{
	Tm__Read *read = ask_read(a, key, TM__READ__WHAT_ACCOUNT_ROW);

	read->room_for = q->room_for;
	if (q->entry != NULL)
		read->account_row->entry = (char *)(uintptr_t)q->entry;
	read->account_row->or_entries = (char **)(uintptr_t)q->or_entries;
	while (q->or_entries != NULL && q->or_entries[read->account_row->n_or_entries] != NULL)
		read->account_row->n_or_entries++;
	ask_within(a, q->within_ms);
	return read;
}

static void send_named(struct ask *a, struct name_reading *r, const char *key, ask_read_then *then)
{
	Tm__Read *read = make_read(a, key, &r->query);

	read->account_row->name = (char *)(uintptr_t)r->query.name;
	r->read = read;
	ask_send_read(a, then, r);
}

const char *name_read_redirect(const Tm__Read *read, const Tm__ReadFrame *f)
{
	if (f->outcome != TM__OUTCOME__NO_ACCOUNT || f->name_row == NULL ||
	    name_row_is_alias(f->name_row) || strcmp(f->name_row->key, read->account) == 0)
		return NULL;
	return f->name_row->key;
}

static void on_second(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	const struct name_reading *r = data;
	Tm__ReadFrame both = *f;

	both.name_row = r->name_row;
	both.key_taken = r->key_taken;
	r->then(r->data, a, &both);
}

static void on_first(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct name_reading *r = data;

	if (name_read_redirect(r->read, f) == NULL) {
		r->then(r->data, a, f);
		return;
	}
	r->name_row = arena_copy_message(ask_arena(a), &f->name_row->base);
	r->key_taken = f->key_taken;
	send_named(a, r, r->name_row->key, on_second);
}

void name_read(struct ask *a, const struct name_query *q, ask_read_then *then, void *data)
{
	struct name_reading *r = arena_alloc(ask_arena(a), sizeof(*r));

	*r = (struct name_reading){ .query = *q, .then = then, .data = data };
	r->query.name = arena_strdup(ask_arena(a), span_str(q->name));
	send_named(a, r, r->query.name, on_first);
}

void name_read_key(struct ask *a, const char *key, const struct name_query *q, ask_read_then *then,
		   void *data)
{
	(void)make_read(a, key, q);
	ask_send_read(a, then, data);
}

char *name_read_key_of(const char *name, const Tm__ReadFrame *f, struct arena *arena)
{
	if (f->account != NULL)
		return arena_strdup(arena, span_str(f->account->name));
	return f->key_taken ? account_key_numbered(name, 0, arena)
			    : arena_strdup(arena, span_str(name));
}
