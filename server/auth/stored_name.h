/* stored_name.h: finds the account that answers to a name in either spelling of its domain
 * (account_name_respelled()). Thread: as in ask.h. */
#ifndef SERVER_AUTH_STORED_NAME_H
#define SERVER_AUTH_STORED_NAME_H

#include "server/front/name_read.h"

/* `f` is the answer to name_read() for `name`. That is the other spelling if only the other
 * spelling is an account or an alias, and the requested name otherwise. It is allocated in the
 * arena of `a`, which the callback may use for further requests (AK2). */
typedef void stored_name_then(void *data, struct ask *a, const Tm__ReadFrame *f, const char *name);

/* Reads q->name and, if nothing has that name, its other spelling. */
void stored_name_find(struct ask *a, const struct name_query *q, stored_name_then *then,
		      void *data);

#endif
