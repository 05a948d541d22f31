/* noted_states.h: for events, the states of the types that an account keeps in its annotations:
 * Identity, EmailSubmission and VacationResponse (objects.h), and SieveScript (script_book.h). They
 * change only with the account's listseq. Thread: the loop of the connection. */
#ifndef SERVER_JMAP_NOTED_STATES_H
#define SERVER_JMAP_NOTED_STATES_H

#include "server/jmap/call/service.h"
#include "server/jmap/told_states.h"

/* One read for each, in this order. */
enum noted_part { NOTED_OBJECTS, NOTED_SCRIPTS, NOTED_PARTS };

/* Fill in the dialog's read. False: the client wants none of these types, or the node has none. */
bool noted_states_ask(struct jmap_session *s, const struct told_states *t, enum noted_part part);
/* Its answer. */
void noted_states_take(struct jmap_session *s, struct told_states *t, enum noted_part part,
		       const Tm__MetadataList *read);

#endif
