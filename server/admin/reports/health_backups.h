/* health_backups.h: checks that every partition has a recent complete backup of a current replica,
 * on whichever node (server/status/backup_coverage.h). Thread: any. */
#ifndef SERVER_ADMIN_REPORTS_HEALTH_BACKUPS_H
#define SERVER_ADMIN_REPORTS_HEALTH_BACKUPS_H

#include "server/admin/reports/health_checks.h"
#include "storage/base/time_units.h"

enum { BACKUP_LATE_SECONDS = 3 * HOUR_SECONDS };

void health_check_backups(const struct health *h);

/* Returns the schema `Backups` of the admin API for the caller, or NULL on a standalone node. */
json_t *health_backups_json(const struct health *h);

#endif
