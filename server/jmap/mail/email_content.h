/* email_content.h: what a mail itself says: the properties of its header and its parts (RFC 8621
 * 4.1.3, 4.1.4). Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_EMAIL_CONTENT_H
#define SERVER_JMAP_MAIL_EMAIL_CONTENT_H

#include "server/jmap/mail/part_json.h"

/* Put them into an Email object. `s` may be NULL, if email_wants_shape() says so. */
void email_content(const struct part_maker *m, struct span header, const struct shape *s,
		   json_t *email);

#endif
