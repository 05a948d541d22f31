/* mail_methods.h: the methods of urn:ietf:params:jmap:mail (RFC 8621), and what they share.
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_METHODS_H
#define SERVER_JMAP_MAIL_METHODS_H

#include "server/jmap/method.h"
#include "storage/base/ids.h"

void jmap_mailbox_get(struct jmap_call *c);
void jmap_mailbox_set(struct jmap_call *c);
void jmap_mailbox_query(struct jmap_call *c);
void jmap_mailbox_query_changes(struct jmap_call *c);
void jmap_thread_get(struct jmap_call *c);
void jmap_email_get(struct jmap_call *c);
void jmap_email_set(struct jmap_call *c);
void jmap_email_copy(struct jmap_call *c);
void jmap_email_parse(struct jmap_call *c);
void jmap_email_import(struct jmap_call *c);
void jmap_changes(struct jmap_call *c);
void jmap_email_query(struct jmap_call *c);
void jmap_email_query_changes(struct jmap_call *c);
void jmap_snippet_get(struct jmap_call *c);

/* The partition of the account, which stands in the ids of its mailboxes. */
partition_id jmap_partition(const struct jmap_call *c);
/* Put the state of a frame about Emails into the answer, as `member`. */
void jmap_set_state(struct jmap_call *c, const Tm__ReadFrame *f, const char *member);
/* What the argument `ids` names, and no object in `list` has as its `id`, is in `notFound`. */
void jmap_set_missing(struct jmap_call *c, const char *ids, const char *id);
/* The answer to a /get, with that. */
void jmap_answer_found(struct jmap_call *c);
/* Ask for the Emails with these ids, each once. What can't be one is not found. */
void email_guids_put(struct arena *a, const json_t *ids, Tm__ReadEmails *what);

#endif
