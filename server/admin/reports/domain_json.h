/* domain_json.h: domains in the requests and responses of the admin API. Pure. Private to
 * server/admin. */
#ifndef SERVER_ADMIN_REPORTS_DOMAIN_JSON_H
#define SERVER_ADMIN_REPORTS_DOMAIN_JSON_H

#include "proto/op.pb-c.h"
#include "storage/base/arena.h"

#include <jansson.h>

json_t *domain_json(const Tm__DomainRow *d);
const char *domain_state_name(const Tm__DomainRow *d);
/* Returns the limit as a number, or null. */
json_t *domain_limit_json(const Tm__QuotaLimit *l);

/* These fill `ret` from a request's body. They return NULL, or a message about what is wrong. */
const char *domain_json_take_settings(json_t *body, struct arena *a, Tm__ChangeDomain *ret);
const char *domain_json_take_suspension(const json_t *body, Tm__ChangeDomain *ret);

#endif
