/* arrival.h: new messages of a mailbox as a record, whether APPEND brings them or a copy from
 * another account. For evaluate_*.c alone; thread: the partition's loop. */
#ifndef STORAGE_CHANGE_ARRIVAL_H
#define STORAGE_CHANGE_ARRIVAL_H

#include "storage/change/noting.h"

struct arrival {
	struct account *account;
	struct mailbox *mailbox;
	Tm__AddedMessage **messages; /* in the arena */
	size_t count;
	const struct slots *names; /* keywords that are new to the mailbox */
	const struct new_notes *notes;
	Tm__Cause *cause; /* for the history; may be NULL */
};

/* Makes the record, with what the messages count, and the op's result: their UIDs. */
const Tm__MessagesAdded *eval_arrive(struct evaluation *e, const struct arrival *a);

#endif
