#include "server/admin/routes/cold_route.h"

#include <string.h>

static void post_cold_check(struct request *r, const struct admin_options *o)
{
	json_t *body = r->body.bytes == 0 ? json_object() : request_body(r);
	int reads = 0;

	if (json_unpack(body, "{s?b!}", "read", &reads) == 0)
		request_json(r, HTTP_ACCEPTED, o->cold_check(o->data, reads));
	else
		request_error(r, HTTP_BAD_REQUEST, "send {} or {\"read\":true}");
	json_decref(body);
}

bool cold_route(struct request *r, const struct admin_options *o, const char *method)
{
	const char *rest = o->cold_report == NULL ? NULL : request_below(r, "/cold");

	if (rest == NULL || (*rest != '\0' && strcmp(rest, "/check") != 0))
		return false;
	if (*rest == '\0' && request_is_get(method))
		request_json(r, HTTP_OK, o->cold_report(o->data));
	else if (*rest != '\0' && strcmp(method, "POST") == 0)
		post_cold_check(r, o);
	else
		request_not_allowed(r, *rest == '\0' ? "GET, HEAD" : "POST");
	return true;
}
