/* audit_redaction.h: removes the names of deleted accounts from the audit logs of domains, which
 * outlive the accounts. It covers the targets of aliases and catch-alls, released names, and the
 * holders of rights to send.
 *
 * No node keeps the names of deleted accounts, so it shortens each local address that no account or
 * alias has now. Outside addresses stay, because they show where mail was sent. An entry is
 * replaced by storing it again under its id.
 *
 * Thread: the front's loop. */
#ifndef SERVER_JOBS_AUDIT_REDACTION_H
#define SERVER_JOBS_AUDIT_REDACTION_H

#include <stdbool.h>

struct front;

typedef void audit_redaction_then(void *data, bool is_complete);

/* Handles one partition, wherever its leader is. Calls `then` once, never from within this call. */
void audit_redaction_run(struct front *f, unsigned partition, audit_redaction_then *then,
			 void *data);

#endif
