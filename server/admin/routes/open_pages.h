/* open_pages.h: the pages for monitoring and load balancers. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_OPEN_PAGES_H
#define SERVER_ADMIN_ROUTES_OPEN_PAGES_H

#include "server/admin/pending.h"

void open_page_health(struct account_routes *a, struct request *r);
void open_page_ready(struct account_routes *a, struct request *r);
void open_page_serving(struct account_routes *a, struct request *r);
void open_page_metrics(struct account_routes *a, struct request *r);
void open_page_status(struct account_routes *a, struct request *r);

#endif
