/* get.h: what /get methods have in common (RFC 8620 5.1).
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_CALL_GET_H
#define SERVER_JMAP_CALL_GET_H

#include "server/jmap/call/method.h"
#include "storage/base/ids.h"

/* accountId, ids, properties; and of /changes: accountId, sinceState, maxChanges. */
extern const struct jmap_argument get_arguments[];
extern const struct jmap_argument changes_arguments[];

/* The partition of the account, which stands in the ids of its mailboxes. */
partition_id jmap_partition(const struct jmap_call *c);
/* Put the state of a frame about Emails into the answer, as `member`. */
void jmap_set_state(struct jmap_call *c, const Tm__ReadFrame *f, const char *member);
/* What the argument `ids` names, and no object in `list` has as its `id`, is in `notFound`. */
void jmap_set_missing(struct jmap_call *c, const char *ids, const char *id);
/* The answer to a /get, with that. */
void jmap_answer_found(struct jmap_call *c);

#endif
