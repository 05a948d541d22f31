/* health_probes.h: the health checks that rest on the nodes' measurements
 * (server/status/probe_report.h). ops/python/tidemark/probes.py reports the same findings in the
 * same words. Private to server/admin. Thread: any. */
#ifndef SERVER_ADMIN_REPORTS_HEALTH_PROBES_H
#define SERVER_ADMIN_REPORTS_HEALTH_PROBES_H

#include "server/admin/reports/health_checks.h"

/* Reports disks that fail or hang, and blocked lanes. */
void health_check_probes(const struct health *h);
/* Reports partitions that cannot commit. */
void health_check_commits(const struct health *h);
/* Reports missing reports and probes without a result. */
void health_check_unknown(const struct health *h);

#endif
