/* quota_json.h: quotas as the admin port says them: storage in bytes, null for no limit. Pure.
 * Private to server/admin. */
#ifndef SERVER_ADMIN_REPORTS_QUOTA_JSON_H
#define SERVER_ADMIN_REPORTS_QUOTA_JSON_H

#include "proto/read.pb-c.h"
#include "storage/base/quota.h"

#include <jansson.h>
#include <stdbool.h>

/* {"storage":{"used":..,"limit":..,"own":true},"messages":..,"mailboxes":..} */
json_t *quota_json(const char *name, const Tm__Quota *q);
/* {"storage":..,"messages":..,"mailboxes":..} */
json_t *quota_limits_json(const struct quota *q);
/* From {"storage":5368709120,"messages":null,"mailboxes":"default"}, one key at least. *about has a
 * bit for each that is named. False: it is something else. */
bool quota_json_take(const json_t *j, struct quota *ret, unsigned *about);

#endif
