#include "server/jmap/noted_states.h"

#include "server/jmap/call/script_book.h"
#include "server/jmap/routes.h"
#include "server/jmap/send/send_methods.h"
#include "server/jmap/send/senders.h"

static const struct {
	const struct object_type *type;
	enum jmap_capability needs;
} kinds[] = {
	{ &identity_type, JMAP_SUBMISSION },
	{ &submission_type, JMAP_SUBMISSION },
	{ &vacation_type, JMAP_VACATION },
};

static bool is_told(const struct jmap_session *s, const struct told_states *t, const char *type,
		    enum jmap_capability needs)
{
	return (jmap_offer_of(s).capabilities & needs) != 0 && told_states_want(t, type);
}

bool noted_states_ask(struct jmap_session *s, const struct told_states *t, enum noted_part part)
{
	struct dialog *d = &s->http.dialog;
	Tm__ReadMetadata *what = dialog_read(d, TM__READ__WHAT_METADATA)->metadata;

	if (part == NOTED_SCRIPTS && is_told(s, t, "SieveScript", JMAP_SIEVE))
		script_entries_ask_all(dialog_arena(d), what);
	for (size_t i = 0; part == NOTED_OBJECTS && i < G_N_ELEMENTS(kinds); i++)
		if (is_told(s, t, kinds[i].type->name, kinds[i].needs))
			objects_ask(dialog_arena(d), what, kinds[i].type, false);
	return what->n_entries > 0;
}

static void take_objects(struct jmap_session *s, struct told_states *t,
			 const Tm__MetadataList *read)
{
	const struct dialog *d = &s->http.dialog;
	json_t *listed = senders_listed(d, read);
	struct objects o = { .type = NULL };

	for (size_t i = 0; i < G_N_ELEMENTS(kinds); i++) {
		if (!is_told(s, t, kinds[i].type->name, kinds[i].needs))
			continue;
		objects_take(&o, kinds[i].type, read, listed);
		told_states_take(t, kinds[i].type->name, objects_state(&o));
	}
	objects_free(&o);
	json_decref(listed);
}

void noted_states_take(struct jmap_session *s, struct told_states *t, enum noted_part part,
		       const Tm__MetadataList *read)
{
	struct arena a;

	if (part == NOTED_OBJECTS) {
		take_objects(s, t, read);
		return;
	}
	arena_init(&a);
	told_states_take(t, "SieveScript", script_book_state(script_book_read(&a, read)));
	arena_free(&a);
}
