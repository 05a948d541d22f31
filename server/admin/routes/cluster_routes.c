#include "server/admin/routes/cluster_routes.h"

#include "server/admin/pending.h"
#include "server/auth/account_name.h"
#include "storage/base/err.h"

#include <stdlib.h>
#include <string.h>

void cluster_get(struct account_routes *a, struct request *r)
{
	json_t *j = r->options->cluster == NULL ? NULL : r->options->cluster(r->options->data);

	(void)a;
	if (j == NULL)
		request_error(r, HTTP_SERVICE_UNAVAILABLE,
			      "the server is overloaded: a thread is not responding");
	else
		request_json(r, HTTP_OK, j);
}

void cluster_get_owner(struct account_routes *a, struct request *r)
{
	struct buf normal = { 0 };
	json_t *j = NULL;

	if (!pending_resolve_briefly(a, r, &r->name))
		return;
	if (account_name_normalise(r->name, &normal) < 0) {
		request_error(r, HTTP_BAD_REQUEST, "invalid account name");
		buf_free(&normal);
		return;
	}
	buf_putc(&normal, '\0');
	if (r->options->cluster_owner != NULL)
		j = r->options->cluster_owner(r->options->data,
					      r->account_name != NULL ? r->account_key : normal.at);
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

static void wish(struct request *r, const struct admin_wish *w)
{
	const struct admin_options *o = r->options;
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
		{ "member", ADMIN_WISH_MEMBER },   { "draining", ADMIN_WISH_DRAINING },
		{ "removed", ADMIN_WISH_REMOVED }, { "lost", ADMIN_WISH_LOST },
		{ "aside", ADMIN_WISH_ASIDE },     { "not-aside", ADMIN_WISH_NOT_ASIDE },
	};

	for (size_t i = 0; name != NULL && i < sizeof(states) / sizeof(states[0]); i++)
		if (strcmp(states[i].name, name) == 0) {
			w->kind = states[i].kind;
			return true;
		}
	return false;
}

void cluster_post_node(struct account_routes *a, struct request *r)
{
	const char *id = r->item;
	char *end = NULL;
	unsigned long node = strtoul(id, &end, 10);
	json_t *j = request_body(r);
	struct admin_wish w = { .node = (uint32_t)node };

	(void)a;
	if (*id < '1' || *id > '9' || *end != '\0' || node > UINT32_MAX)
		request_error(r, HTTP_NOT_FOUND, "no such node");
	else if (!json_is_object(j) || json_object_size(j) != 1 ||
		 !take_state(json_string_value(json_object_get(j, "state")), &w))
		request_error(r, HTTP_BAD_REQUEST,
			      "send {\"state\":\"member\"|\"draining\"|\"removed\"|\"lost\"|"
			      "\"aside\"|\"not-aside\"}");
	else
		wish(r, &w);
	json_decref(j);
}

void cluster_post_accept(struct account_routes *a, struct request *r)
{
	json_t *j = request_body(r), *etcd = json_object_get(j, "etcd");
	struct admin_wish w = { .kind = ADMIN_WISH_ACCEPT, .etcd = json_string_value(etcd) };

	(void)a;
	if (etcd != NULL && w.etcd == NULL)
		request_error(r, HTTP_BAD_REQUEST, "send {\"etcd\":\"https://HOST:PORT\"} or {}");
	else
		wish(r, &w);
	json_decref(j);
}

void cluster_post_finalize(struct account_routes *a, struct request *r)
{
	(void)a;
	wish(r, &(struct admin_wish){ .kind = ADMIN_WISH_FINALIZE });
}
