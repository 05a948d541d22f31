/* send_methods.h: the methods of urn:ietf:params:jmap:submission and
 * urn:ietf:params:jmap:vacationresponse (RFC 8621 6 to 8). Thread: the loop of the connection. */
#ifndef SERVER_JMAP_SEND_SEND_METHODS_H
#define SERVER_JMAP_SEND_SEND_METHODS_H

#include "server/jmap/send/object_call.h"
#include "server/jmap/send/vacation.h"

extern const struct object_type identity_type, submission_type;
extern const struct object_rules identity_rules, submission_rules, vacation_rules;

void jmap_submission_set(struct jmap_call *c);
void jmap_submission_query(struct jmap_call *c);
void jmap_submission_query_changes(struct jmap_call *c);

#endif
