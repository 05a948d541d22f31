/* list_others.h: the mailboxes that others share with somebody, for LIST.
 *
 * The list of the own account says who may have shared something with it. LIST asks all of them,
 * many at once, and they tell what one may look up. If one does not answer there is no list:
 * clients delete what a list leaves out.
 *
 * Thread: the session's loop; it stays there meanwhile. */
#ifndef SERVER_IMAP_COMMAND_LIST_OTHERS_H
#define SERVER_IMAP_COMMAND_LIST_OTHERS_H

#include "server/imap/command/list_tree.h"
#include "server/imap/session/session.h"

struct list_others;

/* `done` comes once, not from within a call: DONE, or why there is no list. */
struct list_others *list_others_new(struct session *s, const Tm__ListMailboxes *what,
				    void (*done)(void *data, Tm__Outcome outcome), void *data);
/* All that may have something for who asks: `own` is the list of the own account. False: there are
 * none, and `done` will not come. */
bool list_others_ask_all(struct list_others *o, struct session *s, const Tm__MailboxList *own);
/* One's own mailboxes, of the own list. */
struct list_source list_own(const struct session *s, const Tm__MailboxList *own);
/* The own list and all that was found, in the command's arena, as list_tree_make() wants them; what
 * they point to lives as long as `o`. Returns how many there are. */
size_t list_others_sources(const struct list_others *o, struct session *s,
			   const Tm__MailboxList *own, struct list_source **ret);
/* Nobody waits for it any more. Accepts NULL, leaves NULL. */
void list_others_drop(struct list_others **o);

#endif
