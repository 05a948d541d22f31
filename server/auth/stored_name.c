#include "server/auth/stored_name.h"

#include "server/auth/account_name.h"

#include <glib.h>

/* Allocated in the arena of the ask. */
struct name_lookup {
	struct name_query given;
	const char *other;           /* NULL: there is only one spelling */
	const Tm__ReadFrame *answer; /* for the given spelling, while the other one is read */
	stored_name_then *then;
	void *data;
};

static bool is_unknown(const Tm__ReadFrame *f)
{
	return f->outcome == TM__OUTCOME__NO_ACCOUNT && !name_row_is_alias(f->name_row);
}

static void on_other(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	const struct name_lookup *l = data;
	bool exists = f->account != NULL || name_row_is_alias(f->name_row);

	l->then(l->data, a, is_unknown(f) ? l->answer : f, exists ? l->other : l->given.name);
}

static void on_given(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct name_lookup *l = data;
	struct name_query other = l->given;

	if (!is_unknown(f) || l->other == NULL) {
		l->then(l->data, a, f, l->given.name);
		return;
	}
	l->answer = arena_copy_message(ask_arena(a), &f->base);
	other.name = l->other;
	name_read(a, &other, on_other, l);
}

void stored_name_find(struct ask *a, const struct name_query *q, stored_name_then *then, void *data)
{
	struct name_lookup *l = arena_alloc(ask_arena(a), sizeof(*l));
	char *other = account_name_respelled(q->name);

	*l = (struct name_lookup){
		.given = *q,
		.other = other == NULL ? NULL : arena_strdup(ask_arena(a), span_str(other)),
		.then = then,
		.data = data,
	};
	l->given.name = arena_strdup(ask_arena(a), span_str(q->name));
	g_free(other);
	name_read(a, &l->given, on_given, l);
}
