/* master_audit.h: records the logins of master users in the audit log of the account, in the
 * background.
 *
 * A node writes one entry per hour for the same master user, account, service and address. The
 * entries are readings, which displace no other entry (rules AD1 and AD2). If a write fails, the
 * next login tries again.
 *
 * Thread: any loop. */
#ifndef SERVER_AUTH_MASTER_AUDIT_H
#define SERVER_AUTH_MASTER_AUDIT_H

#include "server/auth/auth.h"

#include <stdatomic.h>

enum { MASTER_AUDIT_SLOTS = 16384 };

/* {0} is valid. It must outlive the loops. */
struct master_audit {
	_Atomic uint64_t recorded[MASTER_AUDIT_SLOTS]; /* hashes; a collision repeats an entry */
};

/* `key`, `name` and `id` are those of the account that `master` has entered. */
void master_audit_note(struct master_audit *m, const struct auth_peer *peer, const char *master,
		       const char *key, const char *name, account_id id);

#endif
