/* placement_json.h: a forecast (replication/placement/place_forecast.h) as the schema Placement of
 * the admin API. Thread: any but a loop's, which is waited for. */
#ifndef SERVER_STATUS_PLACEMENT_JSON_H
#define SERVER_STATUS_PLACEMENT_JSON_H

#include "server/admin/admin.h"

#include <jansson.h>

struct node;
struct placer_survey;

/* Uses up the survey. The caller owns the result. */
json_t *placement_json(struct placer_survey *s);
/* As of admin_options.cluster_plan. */
int placement_preview(struct node *n, const struct admin_preview *change, json_t **ret);

#endif
