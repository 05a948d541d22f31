/* email_get.h: Emails as objects, for Email/get and for what compares them.
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_EMAIL_GET_H
#define SERVER_JMAP_MAIL_EMAIL_GET_H

#include "server/jmap/call/method.h"
#include "server/jmap/mail/email_wanted.h"

/* `list` has those that are there, and lives as long as the call, like `state`. */
typedef void email_objects_then(struct jmap_call *c, json_t *list, const Tm__EmailState *state);
/* `then` is not called if they cannot be read: the call has been refused. */
void email_objects_read(struct jmap_call *c, const json_t *ids, const struct email_wanted *w,
			email_objects_then *then);

#endif
