/* health_options.h: compares the nodes' digests of their options (server/config/config_digest.h).
 * Private to server/admin. Thread: any. */
#ifndef SERVER_ADMIN_REPORTS_HEALTH_OPTIONS_H
#define SERVER_ADMIN_REPORTS_HEALTH_OPTIONS_H

#include "server/admin/reports/health_checks.h"

/* Reports one warning for all options that divide the nodes in the same way. Its text is the same
 * on every node. A node without a digest is unknown, which alone causes no warning. */
void health_check_options(const struct health *h);

#endif
