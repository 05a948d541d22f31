/* sending_report.h: the recipient counters of an account or a domain, as the schema Sending.
 * Private to server/admin. */
#ifndef SERVER_ADMIN_REPORTS_SENDING_REPORT_H
#define SERVER_ADMIN_REPORTS_SENDING_REPORT_H

#include "server/admin/pending.h"

/* Takes over `report`, which is NULL unless the outcome is DONE. It may use the request's ask. */
typedef void sending_report_then(void *data, Tm__Outcome outcome, json_t *report);

/* Reports on `domain`, or on the account of `p` if that is NULL. An account's report includes its
 * domain's counter if that answers quickly and staff has asked. Thread: as for p->ask. */
void sending_report_read(struct pending *p, const char *domain, sending_report_then *then,
			 void *data);

#endif
