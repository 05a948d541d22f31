/* history_note.h: records a delivery or a submission that changed no mailbox in an account's
 * history. Nothing waits for the result, so a note is lost if the partition takes no writes.
 * Thread: the front's loop. */
#ifndef SERVER_FRONT_HISTORY_NOTE_H
#define SERVER_FRONT_HISTORY_NOTE_H

#include "server/front/front.h"

struct history_note {
	const char *account;
	account_id account_id;
	Tm__HistoryKind kind; /* NOT_KEPT, DEFERRED or SUBMITTED */
	const Tm__Arrival *message;
	const Tm__Visitor *who; /* may be NULL */
};

/* Copies the note. Until the cluster is finalized for FEATURE_CAUSES, the actions are omitted, a
 * deferral is recorded as NOT_KEPT, and a submission is not recorded. */
void history_note_send(struct front *f, const struct history_note *note);

#endif
