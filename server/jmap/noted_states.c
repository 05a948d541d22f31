#include "server/jmap/noted_states.h"

#include "server/jmap/call/script_book.h"
#include "server/jmap/send/send_methods.h"
#include "server/jmap/send/senders.h"

#include <glib.h>

static const struct {
	const struct object_type *type;
	enum jmap_capability needs;
} kinds[] = {
	{ &identity_type, JMAP_SUBMISSION },
	{ &submission_type, JMAP_SUBMISSION },
	{ &vacation_type, JMAP_VACATION },
};

static bool is_told(const struct noted_account *a, const struct told_states *t, const char *type,
		    enum jmap_capability needs)
{
	return (a->capabilities & needs) != 0 && told_states_want(t, type);
}

bool noted_states_ask(const struct noted_account *a, const struct told_states *t,
		      enum noted_part part, struct arena *arena, Tm__ReadMetadata *what)
{
	if (part == NOTED_SCRIPTS && is_told(a, t, "SieveScript", JMAP_SIEVE))
		script_entries_ask_all(arena, what);
	for (size_t i = 0; part == NOTED_OBJECTS && i < G_N_ELEMENTS(kinds); i++)
		if (is_told(a, t, kinds[i].type->name, kinds[i].needs))
			objects_ask(arena, what, kinds[i].type, false);
	return what->n_entries > 0;
}

static void take_objects(const struct noted_account *a, struct told_states *t,
			 const Tm__MetadataList *read)
{
	json_t *listed = senders_listed(a->config, a->key, a->name, read);
	struct objects o = { .type = NULL };

	for (size_t i = 0; i < G_N_ELEMENTS(kinds); i++) {
		if (!is_told(a, t, kinds[i].type->name, kinds[i].needs))
			continue;
		objects_take(&o, kinds[i].type, read, listed);
		told_states_take(t, kinds[i].type->name, objects_state(&o));
	}
	objects_free(&o);
	json_decref(listed);
}

void noted_states_take(const struct noted_account *a, struct told_states *t, enum noted_part part,
		       const Tm__MetadataList *read)
{
	struct arena arena;

	if (part == NOTED_OBJECTS) {
		take_objects(a, t, read);
		return;
	}
	arena_init(&arena);
	told_states_take(t, "SieveScript", script_book_state(script_book_read(&arena, read)));
	arena_free(&arena);
}
