#include "server/admin/routes/copy_routes.h"

#include "storage/base/err.h"

#include <string.h>

static void answer(struct request *r, int rc, int status)
{
	if (rc == OK)
		r->status = status;
	else if (rc == ERR_BUSY)
		request_error(r, HTTP_CONFLICT,
			      "a copy of the data directory is already in progress");
	else if (rc == ERR_NOT_FOUND)
		request_error(r, HTTP_NOT_FOUND, "no copy of the data directory exists");
	else if (rc == ERR_BAD_INPUT)
		request_error(r, HTTP_BAD_REQUEST, "invalid backup name");
	else
		request_error(r, HTTP_SERVICE_UNAVAILABLE,
			      rc == ERR_NO_SPACE ? "the disk is full" : err_name(rc));
}

static void put(struct request *r, const struct admin_options *o)
{
	json_t *j = request_body(r);
	const char *name = json_string_value(json_object_get(j, "taken"));
	const json_t *oldest = json_object_get(j, "oldest");
	bool good = oldest == NULL || (json_is_integer(oldest) && json_integer_value(oldest) >= 0);
	const json_t *complete = json_object_get(j, "complete");

	if (name == NULL || !good || (complete != NULL && !json_is_boolean(complete)) ||
	    json_object_size(j) != 1u + (oldest != NULL) + (complete != NULL))
		request_error(r, HTTP_BAD_REQUEST,
			      "send {\"taken\":NAME}, optionally with \"oldest\":SECONDS and "
			      "\"complete\":false");
	else
		answer(r,
		       o->copy_taken(o->data, name, json_integer_value(oldest),
				     !json_is_false(complete)),
		       HTTP_NO_CONTENT);
	json_decref(j);
}

bool copy_route(struct request *r, const struct admin_options *o, const char *method)
{
	const char *rest = request_below(r, "/copy");

	if (rest == NULL || *rest != '\0' || o->copy_look == NULL)
		return false;
	if (request_is_get(method))
		request_json(r, HTTP_OK, o->copy_look(o->data));
	else if (strcmp(method, "POST") == 0)
		answer(r, o->copy_begin(o->data), HTTP_ACCEPTED);
	else if (strcmp(method, "PUT") == 0)
		put(r, o);
	else if (strcmp(method, "DELETE") == 0)
		answer(r, o->copy_end(o->data), HTTP_NO_CONTENT);
	else
		request_not_allowed(r, "GET, HEAD, POST, PUT, DELETE");
	return true;
}
