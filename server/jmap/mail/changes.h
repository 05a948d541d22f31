/* changes.h: what /changes and /queryChanges have in common (RFC 8620 5.2, 5.6).
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_CHANGES_H
#define SERVER_JMAP_MAIL_CHANGES_H

#include "server/jmap/call/method.h"

/* The state that the argument `name` names. NULL: it is none; the call ends. */
Tm__EmailState *changes_since(struct jmap_call *c, const char *name);
/* The last frame did not say DONE. The call ends. */
void changes_refuse(struct jmap_call *c, Tm__Outcome outcome);

/* One of `added` of a /queryChanges. */
void changes_add_item(json_t *added, const char *id, size_t index);
/* The answer to a /queryChanges, if the client takes so many. Takes both references. */
void changes_answer_query(struct jmap_call *c, json_t *removed, json_t *added, uint64_t total);

#endif
