/* standby_status.h: what both sites show of a standby. Pure. */
#ifndef SERVER_STANDBY_STANDBY_STATUS_H
#define SERVER_STANDBY_STANDBY_STATUS_H

#include "proto/read.pb-c.h"

#include <jansson.h>
#include <stdbool.h>

struct metrics;

/* These take the STATUS of partition 0. The caller owns the JSON, the schema "Standby". */
bool standby_is_connected(const Tm__StandbyAnswer *status);
json_t *standby_status_json(const Tm__StandbyAnswer *status, int64_t now_ms);
/* Sets the gauges from that JSON, for a metrics_collector(). */
void standby_status_metrics(const json_t *status, struct metrics *into);

#endif
