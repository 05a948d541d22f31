/* autoconfig.h: the file from which Thunderbird and other clients configure an account.
 *
 * The file is the same for every address and domain. It therefore needs no login, reveals no
 * account and repeats nothing from the request. The client fills in the placeholders. */
#ifndef SERVER_AUTOCONFIG_AUTOCONFIG_H
#define SERVER_AUTOCONFIG_AUTOCONFIG_H

#include "server/http/http.h"

/* Thread: the loop of the connection. */
void autoconfig_get(struct http_session *s);

#endif
