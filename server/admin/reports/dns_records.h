/* dns_records.h: the DNS records that lead mail servers and mail clients to this server, for the
 * admin API and for `tidemarkd --dns-records`. Pure; thread: any. */
#ifndef SERVER_ADMIN_REPORTS_DNS_RECORDS_H
#define SERVER_ADMIN_REPORTS_DNS_RECORDS_H

#include "server/config/config.h"

#include <jansson.h>

/* Returns {"records":[{"name":..,"type":..,"value":..},..],"warning":..} for the caller, or NULL if
 * `domain` is not valid text. `domain` is in the ASCII spelling. */
json_t *dns_records_json(const struct config *c, const char *domain);

#endif
