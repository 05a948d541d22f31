/* dns_records.h: the DNS records that lead mail servers and mail clients to this server, for the
 * admin API and for `tidemarkd --dns-records`. Pure; thread: any. */
#ifndef SERVER_ADMIN_REPORTS_DNS_RECORDS_H
#define SERVER_ADMIN_REPORTS_DNS_RECORDS_H

#include "proto/row.pb-c.h"
#include "server/config/config.h"

#include <jansson.h>

/* Returns {"records":[{"name":..,"type":..,"value":..},..],"operator_records":[..],"warning":..}
 * for the caller, or NULL if `domain` is not valid text. `domain` is in the ASCII spelling.
 * `mx_hosts` ends with NULL, and `dkim` may be NULL. */
json_t *dns_records_json(const struct config *c, const char *domain, const char *const *mx_hosts,
			 const Tm__DkimRow *dkim);
/* Returns the record that publishes a DKIM key. */
json_t *dns_dkim_record(const char *domain, const Tm__DkimKey *key);

#endif
