/* sender_audit.h: records in a domain's audit log which accounts of other domains may send as its
 * addresses. Private to server/admin.
 *
 * Unlike other entries (AE2), a grant is recorded before it takes effect, so that no right exists
 * without its entry. A withdrawal is recorded afterward, so that an outage cannot prevent it.
 *
 * Thread: admin's. */
#ifndef SERVER_ADMIN_SENDER_AUDIT_H
#define SERVER_ADMIN_SENDER_AUDIT_H

#include "server/admin/pending.h"

/* Sends the op of p->ask, which sets the account's ENTRY_ADDRESSES to `lines`. Calls `then` with
 * `p`, or answers the request with a failure. */
void sender_audit_send_op(struct pending *p, const struct request *r, struct span lines,
			  ask_op_then *then);

#endif
