#include "server/admin/routes/scrub_route.h"

#include "storage/base/err.h"

#include <string.h>

void scrub_post(struct account_routes *a, struct request *r)
{
	json_t *body = r->body.bytes == 0 ? json_object() : request_body(r);
	const json_t *given = json_object_get(body, "node");
	json_int_t node = json_integer_value(given);
	bool valid = json_is_object(body) && json_object_size(body) == (given == NULL ? 0 : 1) &&
		     (given == NULL || (node > 0 && node <= UINT32_MAX));
	int rc = valid ? r->options->scrub_start(r->options->data, (uint32_t)node) : ERR_BAD_INPUT;

	(void)a;
	json_decref(body);
	if (rc == OK)
		r->status = HTTP_ACCEPTED;
	else if (rc == ERR_BAD_INPUT)
		request_error(r, HTTP_BAD_REQUEST, "send {} or {\"node\":ID}");
	else if (rc == ERR_NOT_FOUND)
		request_error(r, HTTP_NOT_FOUND, "there is no such node, or it is unreachable");
	else if (rc == ERR_UNSUPPORTED)
		request_error(r, HTTP_SERVICE_UNAVAILABLE,
			      "the upgrade is not finalized; send the request to that node itself");
	else
		request_error(r, HTTP_SERVICE_UNAVAILABLE, "a node did not answer; try again");
}

void scrub_get(struct account_routes *a, struct request *r)
{
	(void)a;
	request_json(r, HTTP_OK, r->options->scrub_report(r->options->data));
}
