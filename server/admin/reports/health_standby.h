/* health_standby.h: the health checks of the standby site. Private to server/admin. Thread: any. */
#ifndef SERVER_ADMIN_REPORTS_HEALTH_STANDBY_H
#define SERVER_ADMIN_REPORTS_HEALTH_STANDBY_H

#include "server/admin/reports/health_checks.h"

void health_check_standby(const struct health *h);

#endif
