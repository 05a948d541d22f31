/* audit.h: the log line for a request that changes something. Private to server/admin.
 * Thread: admin's. */
#ifndef SERVER_ADMIN_AUDIT_H
#define SERVER_ADMIN_AUDIT_H

#include "server/admin/request.h"

/* Logs who made the request, from which address, and what it changed. The request has its answer.
 * Passwords and hashes are never logged. */
void audit_log(const struct request *r);
/* Returns whether the value of this key in a body must stay out of all logs. */
bool audit_is_secret(const char *key);

#endif
