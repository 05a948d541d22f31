#include "server/auth/stored_name.h"

#include "server/auth/account_name.h"

#include <glib.h>

/* Allocated in the arena of the ask. */
struct name_lookup {
	const char *given;
	const char *other; /* NULL: there is only one spelling */
	stored_name_then *then;
	void *data;
};

static void on_other(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	const struct name_lookup *l = data;

	l->then(l->data, a, f->outcome, f->outcome == TM__OUTCOME__DONE ? l->other : l->given);
}

static void on_given(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct name_lookup *l = data;

	if (f->outcome != TM__OUTCOME__NO_ACCOUNT || l->other == NULL) {
		l->then(l->data, a, f->outcome, l->given);
		return;
	}
	(void)ask_read(a, l->other, TM__READ__WHAT_ACCOUNT_ROW);
	ask_send_read(a, on_other, l);
}

void stored_name_find(struct ask *a, const char *name, stored_name_then *then, void *data)
{
	struct name_lookup *l = arena_alloc(ask_arena(a), sizeof(*l));
	char *other = account_name_respelled(name);

	*l = (struct name_lookup){
		.given = arena_strdup(ask_arena(a), span_str(name)),
		.other = other == NULL ? NULL : arena_strdup(ask_arena(a), span_str(other)),
		.then = then,
		.data = data,
	};
	g_free(other);
	(void)ask_read(a, name, TM__READ__WHAT_ACCOUNT_ROW);
	ask_send_read(a, on_given, l);
}
