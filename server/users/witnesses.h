/* witnesses.h: a few entries to which accounts are bound. An LDAP server that has none of them is
 * empty or the wrong one, so its "no entry" proves nothing. Thread: any; a short lock. */
#ifndef SERVER_USERS_WITNESSES_H
#define SERVER_USERS_WITNESSES_H

#include "server/users/entries.h"

enum { WITNESSES_ENOUGH = 8 };

struct witnesses;

struct witnesses *witnesses_new(void);
/* Accepts NULL, leaves NULL. */
void witnesses_free(struct witnesses **w);

/* Replaces them with copies of the entries that have an id. */
void witnesses_set(struct witnesses *w, const struct entry_list *entries);
/* Does nothing if there are enough. */
void witnesses_add(struct witnesses *w, const char *id, const char *name);
/* Returns those that are not called `name`, for entry_list_unref(). */
struct entry_list *witnesses_except(struct witnesses *w, const char *name);

#endif
