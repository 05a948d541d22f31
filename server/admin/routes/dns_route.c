#include "server/admin/routes/dns_route.h"

#include "server/admin/pending.h"
#include "server/admin/reports/dns_records.h"
#include "server/front/front.h"

void dns_get(struct account_routes *a, struct request *r)
{
	request_json(r, HTTP_OK, dns_records_json(front_config(a->front), r->domain));
}
