/* health_links.h: the checks of the links between nodes (server/status/link_report.h). */
#ifndef SERVER_ADMIN_REPORTS_HEALTH_LINKS_H
#define SERVER_ADMIN_REPORTS_HEALTH_LINKS_H

#include "server/admin/reports/health_checks.h"

/* Reports each bad link once, whichever of its ends knows of it. */
void health_check_links(const struct health *h);
/* Returns true if the link between two nodes has recent faults, which explain their silence. */
bool health_is_bad_link(const struct health *h, json_int_t one, json_int_t other);

#endif
