/* noted_states.h: for events, the states of the types that an account keeps in its annotations:
 * Identity, EmailSubmission and VacationResponse (objects.h), and SieveScript (script_book.h). They
 * change only with the account's listseq. Pure. */
#ifndef SERVER_JMAP_NOTED_STATES_H
#define SERVER_JMAP_NOTED_STATES_H

#include "server/jmap/told_states.h"
#include "storage/base/arena.h"

struct config;

struct noted_account {
	const struct config *config;
	unsigned capabilities; /* enum jmap_capability */
	const char *key, *name;
};

/* One read for each, in this order. */
enum noted_part { NOTED_OBJECTS, NOTED_SCRIPTS, NOTED_PARTS };

/* Fills in the read. False: the client wants none of these types, or the node has none. */
bool noted_states_ask(const struct noted_account *a, const struct told_states *t,
		      enum noted_part part, struct arena *arena, Tm__ReadMetadata *what);
/* Its answer. */
void noted_states_take(const struct noted_account *a, struct told_states *t, enum noted_part part,
		       const Tm__MetadataList *read);

#endif
