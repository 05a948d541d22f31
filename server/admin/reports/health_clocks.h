/* health_clocks.h: reports the clocks that have jumped, or that differ from the other nodes'.
 * Private to server/admin. Thread: any. */
#ifndef SERVER_ADMIN_REPORTS_HEALTH_CLOCKS_H
#define SERVER_ADMIN_REPORTS_HEALTH_CLOCKS_H

#include "server/admin/reports/health_checks.h"

void health_check_clocks(const struct health *h);

#endif
