/* email_repeated.h: a patch may repeat what cannot change, so that a whole object is a patch, too
 * (RFC 8620 5.3). What it repeats of the mail itself has to be read to be compared.
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_EMAIL_REPEATED_H
#define SERVER_JMAP_MAIL_EMAIL_REPEATED_H

#include "server/jmap/mail/email_get.h"

/* Takes what is right out of the `patches`, an object by id, and leaves what is wrong. Then `then`
 * follows; at once if they name nothing of the kind. */
void email_repeated_drop(struct jmap_call *c, json_t *patches, jmap_step *then);

#endif
