#include "server/admin/dispatch.h"

#include "server/admin/open_pages.h"

bool dispatch_is_public(const struct request *r)
{
	return open_page_is(r);
}

size_t dispatch_body_max_bytes(const struct request *r)
{
	return r->options->api->body_max_bytes(r);
}

void dispatch(struct account_routes *a, struct request *r, const char *method)
{
	const struct admin_options *o = r->options;

	if (r->too_big)
		request_error(r, HTTP_CONTENT_TOO_LARGE, "request body too large");
	else if (!open_page_route(r, o, method) &&
		 (o->only_open_pages || !o->api->route(a, r, method)))
		request_error(r, HTTP_NOT_FOUND, "not found");
}
