/* health_advice.h: the severity, impact and advice of each health check. Their only definition is
 * ops/python/tidemark/health_advice.json, which the server embeds and `tidemark status` reads:
 *
 *   checks  The lines of "advice" are alternatives. A key "if_..." replaces them in a special case.
 *   words   The text for each {word}, by how the nodes were started: "node" (systemd, and the
 *           default), "orchestrated", "cluster" or "run". A word may use those after it.
 *
 * {id} is the node, {me} the command that manages it, and {dir} the directory of a trial server.
 * Private to server/admin. Thread: any. */
#ifndef SERVER_ADMIN_REPORTS_HEALTH_ADVICE_H
#define SERVER_ADMIN_REPORTS_HEALTH_ADVICE_H

#include "server/admin/reports/health_checks.h"

/* Returns {"severity":..,"impact":..,"advice":..}, which the caller owns. The check must be in the
 * table. `node` is 0 if the problem is not that of one node. */
json_t *health_advice(const struct health *h, const char *check, json_int_t node);

/* Returns true if this node runs in a container, or under another supervisor. */
bool health_is_orchestrated(const struct health *h);

#endif
