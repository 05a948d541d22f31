#include "server/admin/routes/cold_route.h"

#include <string.h>

void cold_post_check(struct account_routes *a, struct request *r)
{
	json_t *body = r->body.bytes == 0 ? json_object() : request_body(r);
	int reads = 0;

	(void)a;
	if (json_unpack(body, "{s?b!}", "read", &reads) == 0)
		request_json(r, HTTP_ACCEPTED, r->options->cold_check(r->options->data, reads));
	else
		request_error(r, HTTP_BAD_REQUEST, "send {} or {\"read\":true}");
	json_decref(body);
}

void cold_get(struct account_routes *a, struct request *r)
{
	(void)a;
	request_json(r, HTTP_OK, r->options->cold_report(r->options->data));
}
