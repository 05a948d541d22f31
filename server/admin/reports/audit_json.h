/* audit_json.h: entries of the audit log for people. Pure. Private to server/admin. */
#ifndef SERVER_ADMIN_REPORTS_AUDIT_JSON_H
#define SERVER_ADMIN_REPORTS_AUDIT_JSON_H

#include "proto/row.pb-c.h"
#include "server/admin/user.h"

#include <jansson.h>

/* Returns "ann@example.org" or "the token panel" for an AuditEntry.by, or null if it is empty. */
json_t *audit_person_json(const char *by);
/* Returns the entry as a user with this right may see it. */
json_t *audit_entry_json(const Tm__AuditEntry *e, enum admin_right right);

#endif
