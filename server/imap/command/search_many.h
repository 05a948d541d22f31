/* search_many.h: one search in several mailboxes, for ESEARCH (RFC 7377): some of them at a time,
 * wherever they are led, and each that has something gets its ESEARCH response.
 *
 * UIDs and UIDVALIDITY come from one state of the mailbox. Message numbers, "*" and \Recent mean
 * what they would to somebody who examines it now; "$" is of the selected mailbox, and empty here.
 * What does not exist, or may not be read, is left out.
 *
 * Thread: the session's loop; it stays there meanwhile. */
#ifndef SERVER_IMAP_COMMAND_SEARCH_MANY_H
#define SERVER_IMAP_COMMAND_SEARCH_MANY_H

#include "server/imap/command/searching.h"

struct search_many;

struct search_place {
	const char *account; /* session->dialog.who.account itself, if it is one's own */
	const char *mailbox;
	struct span name; /* as the client knows it */
};

/* `done` comes once, not from within a call: DONE, or why some mailbox could not be searched. The
 * places and what they point to live in the command's arena. */
struct search_many *search_many_new(struct session *s, struct command *c,
				    const struct search_place *places, size_t count,
				    void (*done)(struct session *s, Tm__Outcome outcome));
/* Go on, if the client has taken enough of the answers. */
void search_many_go_on(struct search_many *m);
/* Nobody waits for it any more. Accepts NULL, leaves NULL. */
void search_many_drop(struct search_many **m);

#endif
