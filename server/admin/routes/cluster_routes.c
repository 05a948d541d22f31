#include "server/admin/routes/cluster_routes.h"

#include "server/admin/pending.h"
#include "server/auth/account_name.h"
#include "storage/base/err.h"

#include <stdlib.h>
#include <string.h>

/* What follows `prefix` in the path; NULL: it does not begin so. */
static const char *rest_of(const struct request *r, const char *prefix)
{
	size_t n = strlen(prefix);

	return strncmp(r->path.at, prefix, n) == 0 ? r->path.at + n : NULL;
}

static void get_cluster(struct request *r, const struct admin_options *o)
{
	json_t *j = o->cluster == NULL ? NULL : o->cluster(o->data);

	if (j == NULL)
		request_error(r, HTTP_SERVICE_UNAVAILABLE,
			      "the server is overloaded: a thread is not responding");
	else
		request_json(r, HTTP_OK, j);
}

static void get_owner(struct account_routes *a, struct request *r, const struct admin_options *o,
		      struct span name)
{
	struct buf normal = { 0 };
	json_t *j = NULL;

	if (!pending_resolve_briefly(a, r, &name))
		return;
	if (r->bad_path || account_name_normalise(name, &normal) < 0) {
		request_error(r, HTTP_BAD_REQUEST, "invalid account name");
		buf_free(&normal);
		return;
	}
	buf_putc(&normal, '\0');
	if (o->cluster_owner != NULL)
		j = o->cluster_owner(o->data, r->account_name != NULL ? r->account_key : normal.at);
	buf_free(&normal);
	if (j == NULL)
		request_error(r, HTTP_SERVICE_UNAVAILABLE,
			      "the server is overloaded: a thread is not responding");
	else
		request_json(r, HTTP_OK, j);
}

static void answer_wish(struct request *r, int rc, const char *why)
{
	if (rc == OK)
		r->status = HTTP_NO_CONTENT;
	else if (rc == ERR_NOT_FOUND)
		request_error(r, HTTP_NOT_FOUND, "no such node");
	else if (rc == ERR_BAD_INPUT)
		request_error(r, HTTP_CONFLICT, why);
	else if (rc == ERR_UNSUPPORTED)
		request_error(r, HTTP_CONFLICT, "this node is not in a cluster");
	else
		request_error(r, HTTP_SERVICE_UNAVAILABLE, "etcd does not answer");
}

static void wish(struct request *r, const struct admin_options *o, const struct admin_wish *w)
{
	const char *why = "the cluster cannot make this change";
	int rc = o->cluster_wish == NULL ? ERR_UNSUPPORTED : o->cluster_wish(o->data, w, &why);

	answer_wish(r, rc, why);
}

static bool take_state(const char *name, struct admin_wish *w)
{
	static const struct {
		const char *name;
		enum admin_wish_kind kind;
	} states[] = {
		{ "member", ADMIN_WISH_MEMBER },
		{ "draining", ADMIN_WISH_DRAINING },
		{ "removed", ADMIN_WISH_REMOVED },
		{ "lost", ADMIN_WISH_LOST },
	};

	for (size_t i = 0; name != NULL && i < sizeof(states) / sizeof(states[0]); i++)
		if (strcmp(states[i].name, name) == 0) {
			w->kind = states[i].kind;
			return true;
		}
	return false;
}

static void post_node(struct request *r, const struct admin_options *o, const char *id)
{
	char *end = NULL;
	unsigned long node = strtoul(id, &end, 10);
	json_t *j = request_body(r);
	struct admin_wish w = { .node = (uint32_t)node };

	if (*id < '1' || *id > '9' || *end != '\0' || node > UINT32_MAX)
		request_error(r, HTTP_NOT_FOUND, "no such node");
	else if (!json_is_object(j) || json_object_size(j) != 1 ||
		 !take_state(json_string_value(json_object_get(j, "state")), &w))
		request_error(r, HTTP_BAD_REQUEST,
			      "send {\"state\":\"member\"|\"draining\"|\"removed\"|\"lost\"}");
	else
		wish(r, o, &w);
	json_decref(j);
}

static void post_accept(struct request *r, const struct admin_options *o)
{
	json_t *j = request_body(r), *etcd = json_object_get(j, "etcd");
	struct admin_wish w = { .kind = ADMIN_WISH_ACCEPT, .etcd = json_string_value(etcd) };

	if (etcd != NULL && w.etcd == NULL)
		request_error(r, HTTP_BAD_REQUEST, "send {\"etcd\":\"https://HOST:PORT\"} or {}");
	else
		wish(r, o, &w);
	json_decref(j);
}

static void post_finalize(struct request *r, const struct admin_options *o)
{
	wish(r, o, &(struct admin_wish){ .kind = ADMIN_WISH_FINALIZE });
}

static void post(struct request *r, const struct admin_options *o, const char *method,
		 void (*take)(struct request *r, const struct admin_options *o))
{
	if (strcmp(method, "POST") == 0)
		take(r, o);
	else
		request_not_allowed(r, "POST");
}

bool cluster_route(struct account_routes *a, struct request *r, const struct admin_options *o,
		   const char *method)
{
	bool is_get = request_is_get(method);
	const char *rest = request_below(r, "/cluster");
	const char *name;

	if (rest == NULL)
		return false;
	if (*rest == '\0' && is_get)
		get_cluster(r, o);
	else if (*rest == '\0')
		request_not_allowed(r, "GET, HEAD");
	else if ((name = rest_of(r, "/cluster/owner/")) != NULL && is_get)
		get_owner(a, r, o, span_str(name));
	else if (name != NULL)
		request_not_allowed(r, "GET, HEAD");
	else if ((name = rest_of(r, "/cluster/nodes/")) != NULL && strcmp(method, "POST") == 0)
		post_node(r, o, name);
	else if (name != NULL)
		request_not_allowed(r, "POST");
	else if (strcmp(rest, "/accept") == 0)
		post(r, o, method, post_accept);
	else if (strcmp(rest, "/finalize") == 0)
		post(r, o, method, post_finalize);
	else
		request_error(r, HTTP_NOT_FOUND, "not found");
	return true;
}
