#include "server/admin/routes/copy_routes.h"

#include "storage/base/err.h"
#include "storage/base/expiry_clock.h"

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

void copy_put(struct account_routes *a, struct request *r)
{
	json_t *j = request_body(r);
	const char *name = json_string_value(json_object_get(j, "taken"));
	const json_t *oldest = json_object_get(j, "oldest");
	bool good = oldest == NULL || (json_is_integer(oldest) && json_integer_value(oldest) >= 0);
	const json_t *complete = json_object_get(j, "complete");

	(void)a;
	if (name == NULL || !good || (complete != NULL && !json_is_boolean(complete)) ||
	    json_object_size(j) != 1u + (oldest != NULL) + (complete != NULL))
		request_error(r, HTTP_BAD_REQUEST,
			      "send {\"taken\":NAME}, optionally with \"oldest\":SECONDS and "
			      "\"complete\":false");
	else
		answer(r,
		       r->options->copy_taken(r->options->data, name, json_integer_value(oldest),
					      !json_is_false(complete)),
		       HTTP_NO_CONTENT);
	json_decref(j);
}

/* The tools apply EC1 to the expiry of backups. */
static json_t *clocks_json(void)
{
	struct clock_history h;
	struct clock_sample now = expiry_clock_history(&h);
	json_t *clocks = json_pack("[{s:I, s:i}]", "time", (json_int_t)now.time, "age", 0);

	for (const struct clock_reading *r = h.readings; r < h.readings + h.count; r++)
		(void)json_array_append_new(clocks,
					    json_pack("{s:I, s:I}", "time",
						      (json_int_t)(now.uptime + r->offset), "age",
						      (json_int_t)(now.uptime - r->seen)));
	return clocks;
}

void copy_get(struct account_routes *a, struct request *r)
{
	json_t *copy = r->options->copy_look(r->options->data);

	(void)a;
	(void)json_object_set_new(copy, "clocks", clocks_json());
	request_json(r, HTTP_OK, copy);
}

void copy_post(struct account_routes *a, struct request *r)
{
	(void)a;
	answer(r, r->options->copy_begin(r->options->data), HTTP_ACCEPTED);
}

void copy_delete(struct account_routes *a, struct request *r)
{
	(void)a;
	answer(r, r->options->copy_end(r->options->data), HTTP_NO_CONTENT);
}
