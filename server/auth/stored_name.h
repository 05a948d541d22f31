/* stored_name.h: finds the spelling under which an account is stored (account_name_respelled()).
 * Thread: as in ask.h. */
#ifndef SERVER_AUTH_STORED_NAME_H
#define SERVER_AUTH_STORED_NAME_H

#include "server/front/ask.h"

/* With DONE, `name` is the account's name. With NO_ACCOUNT, neither spelling exists. With any other
 * outcome, a partition did not answer. Without DONE, `name` is the requested name. It is allocated
 * in the arena of `a`, which the callback may use for further requests (AK2). */
typedef void stored_name_then(void *data, struct ask *a, Tm__Outcome outcome, const char *name);

/* Reads the row of the normalised `name` and, if it is missing, the row of its other spelling. */
void stored_name_find(struct ask *a, const char *name, stored_name_then *then, void *data);

#endif
