/* health_binding.h: names the accounts that disagree with the LDAP directory, as any node has found
 * (server/auth/binding_problems.h). It reads no account and no entry. Thread: any. */
#ifndef SERVER_ADMIN_REPORTS_HEALTH_BINDING_H
#define SERVER_ADMIN_REPORTS_HEALTH_BINDING_H

#include "server/admin/reports/health_checks.h"

void health_check_bindings(const struct health *h);

#endif
