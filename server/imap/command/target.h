/* target.h: may messages be put into a mailbox? Asked before their bodies are sent there;
 * evaluation decides again. */
#ifndef SERVER_IMAP_COMMAND_TARGET_H
#define SERVER_IMAP_COMMAND_TARGET_H

#include "server/imap/session/place.h"

struct target {
	Tm__ListMailboxes list;
	Tm__Outcome outcome;      /* DONE: they may */
	uint64_t messages, bytes; /* that shall be put there; bytes: not 0 */
};

/* Its leader is asked, also whether the quota has room for all that; `then` gets the frames. */
void target_ask(struct session *s, struct target *t, const struct place *place, read_then *then);
/* True: that was the last frame, and `outcome` is known. */
bool target_take(struct target *t, const Tm__ReadFrame *f);

#endif
