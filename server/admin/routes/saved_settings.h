/* saved_settings.h: the routes with which `tidemark restore` writes the rows of a backup
 * (storage/change/evaluate_restore.h). The body is {"content":ROW}, with a row as in row_json.h.
 * The log hides that key. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_SAVED_SETTINGS_H
#define SERVER_ADMIN_ROUTES_SAVED_SETTINGS_H

#include "server/admin/pending.h"

void saved_account_put(struct account_routes *a, struct request *r);
void saved_domain_post(struct account_routes *a, struct request *r);
void saved_domain_put(struct account_routes *a, struct request *r);
void saved_dkim_put(struct account_routes *a, struct request *r);

#endif
