/* health_sending.h: names the accounts, domains and aliases that have reached a sending limit on
 * any node (server/front/limited.h). It reads no counter. Thread: any. */
#ifndef SERVER_ADMIN_REPORTS_HEALTH_SENDING_H
#define SERVER_ADMIN_REPORTS_HEALTH_SENDING_H

#include "server/admin/reports/health_checks.h"

void health_check_sending(const struct health *h);

#endif
