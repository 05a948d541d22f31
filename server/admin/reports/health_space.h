/* health_space.h: the health checks for replicas that do not fit (G14). Private to server/admin.
 * Thread: any. */
#ifndef SERVER_ADMIN_REPORTS_HEALTH_SPACE_H
#define SERVER_ADMIN_REPORTS_HEALTH_SPACE_H

#include "server/admin/reports/health_checks.h"

/* Returns the number of partitions that it has reported as under-replicated. */
json_int_t health_check_space(const struct health *h);

#endif
