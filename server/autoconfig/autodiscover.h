/* autodiscover.h: answers Outlook's request for the IMAP and SMTP settings of an address
 * (MS-OXDSCLI).
 *
 * The answer repeats the address as the login name, and is otherwise the same for every address.
 * No account is read, so neither its text nor its delay reveals which accounts exist. */
#ifndef SERVER_AUTOCONFIG_AUTODISCOVER_H
#define SERVER_AUTOCONFIG_AUTODISCOVER_H

#include "server/http/http.h"

/* Outlook sends about 400 bytes. */
enum { AUTODISCOVER_REQUEST_MAX_BYTES = 4096 };

/* Thread: the loop of the connection. */
void autodiscover_post(struct http_session *s);

#endif
