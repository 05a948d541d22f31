#include "server/admin/dispatch.h"

#include "server/directory/domain_find.h"

#include <assert.h>
#include <glib.h>

const struct operation *dispatch_operation(const struct request *r, const char *method)
{
	struct path_parameters unused;

	return r->bad_path ? NULL : operation_find(r->options->api, method, r->path.at, &unused);
}

bool dispatch_is_public(const struct request *r)
{
	const struct operation *o = dispatch_operation(r, r->method[0] == '\0' ? "GET" : r->method);

	if (o == NULL) /* The answer to a wrong method is public, too. */
		o = dispatch_operation(r, NULL);
	return o != NULL && o->is_public;
}

bool dispatch_permits(const struct request *r, const char *method)
{
	return operation_permits(r->options->api, &r->user, method, r->path.at);
}

size_t dispatch_body_max_bytes(const struct request *r)
{
	const struct operation *o = dispatch_operation(r, r->method);

	return ADMIN_BODY_MAX_BYTES + (o == NULL ? 0 : o->extra_body_bytes);
}

static void refuse_method(struct request *r)
{
	static const char *const methods[] = { "GET", "HEAD", "POST", "PUT", "DELETE" };
	GString *allow = g_string_new(NULL);

	for (size_t i = 0; i < G_N_ELEMENTS(methods); i++)
		if (dispatch_operation(r, methods[i]) != NULL)
			g_string_append_printf(allow, "%s%s", allow->len == 0 ? "" : ", ",
					       methods[i]);
	assert(allow->len > 0);
	request_not_allowed(r, g_intern_string(allow->str));
	(void)g_string_free(allow, TRUE);
}

static bool take_domain(struct request *r, struct span given)
{
	struct arena arena;

	arena_init(&arena);
	const char *name = domain_normalise(&arena, arena_strdup(&arena, given));
	bool is_valid =
		name != NULL && g_strlcpy(r->domain, name, sizeof(r->domain)) < sizeof(r->domain);

	arena_free(&arena);
	if (!is_valid)
		request_error(r, HTTP_BAD_REQUEST, "invalid domain name");
	return is_valid;
}

/* Returns false if the request is answered or suspended. */
static bool take_parameters(struct account_routes *a, struct request *r,
			    const struct path_parameters *p)
{
	/* Browsers and proxies resolve ".." in a path, so such an item comes in the query. */
	const char *item = request_parameter(r, "item");

	r->item = item != NULL && g_strcmp0(p->item, "") == 0 ? item : p->item;
	if (p->domain.at != NULL && !take_domain(r, p->domain))
		return false;
	if (p->name.at == NULL)
		return true;
	r->name = p->name;
	return request_below(r, "/accounts") == NULL || pending_resolve(a, r, &r->name);
}

static void refuse_path(struct request *r)
{
	const char *rest =
		r->bad_path || r->options->only_open_pages ? NULL : request_below(r, "/accounts");

	request_error(r, HTTP_NOT_FOUND,
		      rest != NULL && strlen(rest) > 1
			      ? "no such route; note that account names cannot contain a slash"
			      : "not found");
}

void dispatch(struct account_routes *a, struct request *r, const char *method)
{
	struct path_parameters p;
	const struct operation *o = operation_find(r->options->api, method, r->path.at, &p);
	bool has_path = o != NULL || operation_find(r->options->api, NULL, r->path.at, &p) != NULL;

	if (r->too_big)
		request_error(r, HTTP_CONTENT_TOO_LARGE, "request body too large");
	else if (!has_path || r->bad_path ||
		 (r->options->only_open_pages && !dispatch_is_public(r)))
		refuse_path(r);
	else if (!take_parameters(a, r, &p))
		return;
	else if (o == NULL)
		refuse_method(r);
	else if (o->is_lengthy && r->turn != TURN_GIVEN)
		r->turn = TURN_WANTED;
	else
		o->run(a, r);
}
