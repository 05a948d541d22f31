#include "server/admin/routes/dns_route.h"

#include "server/admin/reports/dns_records.h"
#include "server/admin/routes/key_request.h"
#include "server/front/front.h"
#include "server/keys/dkim.h"

/* A domain that has not been added, or a cluster that is not finalized, has no DKIM keys. */
static Tm__Outcome list_dns_records(struct key_request *q)
{
	const Tm__DkimRow *dkim = NULL;
	const char **hosts;
	Tm__Outcome outcome = dkim_apply(q->keys, q->domain, DKIM_READ, q->arena, &dkim);

	if (outcome == TM__OUTCOME__NO_ACCOUNT || outcome == TM__OUTCOME__CANNOT)
		dkim = NULL;
	else if (outcome != TM__OUTCOME__DONE)
		return outcome;
	outcome = domain_keys_mx_hosts(q->keys, q->arena, &hosts);
	if (outcome != TM__OUTCOME__DONE)
		return outcome;
	return key_request_answer(
		q, dns_records_json(front_config(q->keys->o.front), q->domain, hosts, dkim));
}

void dns_get(struct account_routes *a, struct request *r)
{
	key_request_start(a, r, r->options->keys->requests, list_dns_records);
}
