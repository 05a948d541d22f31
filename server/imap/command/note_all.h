/* note_all.h: tells every partition that somebody is about to share a mailbox with "anyone" or with
 * a group, many at once. So LIST finds it in the partition of who asks, whatever happens to others;
 * SETACL, which is rare, pays for that.
 *
 * Thread: the session's loop; it stays there meanwhile. */
#ifndef SERVER_IMAP_COMMAND_NOTE_ALL_H
#define SERVER_IMAP_COMMAND_NOTE_ALL_H

#include "server/imap/session/session.h"

struct note_all;

/* `what` is copied. `done` comes once, not from within the call. DONE: all of them know it. */
struct note_all *note_all_begin(struct session *s, const char *identifier,
				const Tm__NoteShare *what,
				void (*done)(void *data, Tm__Outcome outcome), void *data);
/* Nobody waits for it any more; it goes on. Accepts NULL, leaves NULL. */
void note_all_drop(struct note_all **n);

#endif
