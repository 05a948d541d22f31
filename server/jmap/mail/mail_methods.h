/* mail_methods.h: the methods of urn:ietf:params:jmap:mail (RFC 8621), and what they share.
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_MAIL_METHODS_H
#define SERVER_JMAP_MAIL_MAIL_METHODS_H

#include "server/jmap/call/get.h"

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

/* Ask for the Emails with these ids, each once. What can't be one is not found. */
void email_guids_put(struct arena *a, const json_t *ids, Tm__ReadEmails *what);

#endif
