/* group_search.h: is anybody in a group? Only operators put people into groups, so nobody can share
 * with one that he made up: each one with which something is shared has rows in every partition.
 *
 * Thread: the session's loop; it stays there meanwhile. */
#ifndef SERVER_IMAP_COMMAND_GROUP_SEARCH_H
#define SERVER_IMAP_COMMAND_GROUP_SEARCH_H

#include "server/imap/session/session.h"

struct group_search;

/* `group` without "$". `done` comes once, not from within the call. DONE: somebody is; NO_ACCOUNT:
 * nobody is; else it cannot be found out now. */
struct group_search *group_search_begin(struct session *s, const char *group,
					void (*done)(void *data, Tm__Outcome outcome), void *data);
/* Nobody waits for it any more. Accepts NULL, leaves NULL. */
void group_search_drop(struct group_search **g);

#endif
