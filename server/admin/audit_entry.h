/* audit_entry.h: turns a request into an entry of the replicated audit log, as its row in the
 * table of operations describes it (operation.h). Private to server/admin.
 *
 *   AE1  The entry for a new password or application password is a part of the op that sets it.
 *   AE2  Other entries follow their request's success. The response waits for those of an account
 *        or a domain. It does not wait for the others, because the operator needs those
 *        operations during an outage.
 *   AE3  Only the operator gets subjects whose reading could not be recorded.
 *   AE4  A change is in the node's backlog (audit_backlog.h) from before its handler runs until its
 *        entry is stored. A node that stops refuses new changes, and waits for the others.
 *
 * Thread: admin's. */
#ifndef SERVER_ADMIN_AUDIT_ENTRY_H
#define SERVER_ADMIN_AUDIT_ENTRY_H

#include "server/admin/pending.h"

/* Returns true if the request is a change that gets an entry when it succeeds. */
bool audit_entry_is_change(const struct request *r, const char *method);
/* Returns an entry that has only its id and the request's user. */
Tm__AuditEntry *audit_entry_new(const struct request *r, struct arena *a);
/* Returns the request's entry, which the caller must send with its op (AE1). */
Tm__AuditEntry *audit_entry_take(struct request *r, struct arena *a);
/* Stores the entry of a request that has succeeded, if it still needs one. Returns true if the
 * request is suspended for that. */
bool audit_entry_store(struct account_routes *a, struct request *r, const char *method);
/* Stores the entry with this sentence before the change, and then routes the request again with
 * r->is_audited set. This is for a change after which the node can store nothing. */
void audit_entry_store_first(struct account_routes *a, struct request *r, const char *text);

#endif
