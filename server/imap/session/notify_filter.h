/* notify_filter.h: which events of which mailbox a NOTIFY SET asks for (RFC 5465 6), but for the
 * selected one. Pure.
 *
 * All groups that name a mailbox count together. NONE hides what less exact groups ask for: those
 * that name the mailbox (MAILBOXES, SUBTREE) are more exact than PERSONAL and SUBSCRIBED. */
#ifndef SERVER_IMAP_SESSION_NOTIFY_FILTER_H
#define SERVER_IMAP_SESSION_NOTIFY_FILTER_H

#include "server/imap/syntax/command.h"

struct notify_filter; /* opaque */

/* A copy of what the command says. */
struct notify_filter *notify_filter_new(const struct args_notify *a);
void notify_filter_free(struct notify_filter **f); /* accepts NULL, leaves NULL */

/* enum notify_event. `personal`: it is one's own. */
unsigned notify_filter_of(const struct notify_filter *f, struct span name, bool personal,
			  bool subscribed);
/* All events of all groups. */
unsigned notify_filter_events(const struct notify_filter *f);
/* Is there a group SUBSCRIBED? */
bool notify_filter_wants_subscribed(const struct notify_filter *f);
/* Calls `fn` for each name; `below`: also what is below it is meant. */
void notify_filter_each_name(const struct notify_filter *f,
			     void (*fn)(void *data, struct span name, bool below), void *data);

#endif
