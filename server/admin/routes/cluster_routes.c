#include "server/admin/routes/cluster_routes.h"

#include "server/admin/audit_entry.h"
#include "server/admin/pending.h"
#include "server/auth/account_name.h"
#include "storage/base/err.h"

#include <stdlib.h>
#include <string.h>

#define WEIGHT_MIN_BYTES (UINT64_C(1) << 20)
#define WEIGHT_MAX_BYTES (UINT64_C(1) << 60)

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

/* Returns 0 if the text is not the id of a node. */
static uint32_t parse_node_id(const char *id)
{
	char *end = NULL;
	unsigned long node = strtoul(id, &end, 10);

	return *id < '1' || *id > '9' || *end != '\0' || node > UINT32_MAX ? 0 : (uint32_t)node;
}

/* Its peers ignore a removed node, so the entry cannot follow the change. */
static void record_own_removal(struct account_routes *a, struct request *r)
{
	g_autofree char *text = g_strdup_printf("requested the removal of node %u", a->node);

	audit_entry_store_first(a, r, text);
}

void cluster_post_node(struct account_routes *a, struct request *r)
{
	json_t *j = request_body(r);
	struct admin_wish w = { .node = parse_node_id(r->item) };

	if (w.node == 0)
		request_error(r, HTTP_NOT_FOUND, "no such node");
	else if (!json_is_object(j) || json_object_size(j) != 1 ||
		 !take_state(json_string_value(json_object_get(j, "state")), &w))
		request_error(r, HTTP_BAD_REQUEST,
			      "send {\"state\":\"member\"|\"draining\"|\"removed\"|\"lost\"|"
			      "\"aside\"|\"not-aside\"}");
	else if (w.kind == ADMIN_WISH_REMOVED && w.node == a->node && !r->is_audited)
		record_own_removal(a, r);
	else
		wish(r, &w);
	json_decref(j);
}

void cluster_post_weight(struct account_routes *a, struct request *r)
{
	json_t *j = request_body(r), *bytes = json_object_get(j, "bytes");
	struct admin_wish w = { .kind = ADMIN_WISH_WEIGHT,
				.node = parse_node_id(r->item),
				.weight_bytes = (uint64_t)json_integer_value(bytes) };
	bool is_in_range = w.weight_bytes >= WEIGHT_MIN_BYTES && w.weight_bytes <= WEIGHT_MAX_BYTES;

	(void)a;
	if (w.node == 0)
		request_error(r, HTTP_NOT_FOUND, "no such node");
	else if (json_object_size(j) != 1 || !(json_is_null(bytes) || is_in_range))
		request_error(r, HTTP_BAD_REQUEST,
			      "send {\"bytes\":N} with a weight between 1 MiB and 1 EiB, or with "
			      "null for the size of the disk");
	else
		wish(r, &w);
	json_decref(j);
}

static bool is_basis(const char *by)
{
	return by != NULL && (strcmp(by, "size") == 0 || strcmp(by, "count") == 0);
}

void cluster_post_balance(struct account_routes *a, struct request *r)
{
	json_t *j = request_body(r);
	const char *by = json_string_value(json_object_get(j, "by"));

	(void)a;
	if (json_object_size(j) != 1 || !is_basis(by))
		request_error(r, HTTP_BAD_REQUEST, "send {\"by\":\"size\"|\"count\"}");
	else
		wish(r,
		     &(struct admin_wish){ .kind = strcmp(by, "size") == 0 ? ADMIN_WISH_BY_SIZE
									   : ADMIN_WISH_BY_COUNT });
	json_decref(j);
}

void cluster_get_plan(struct account_routes *a, struct request *r)
{
	const struct admin_options *o = r->options;
	const char *drain = request_parameter(r, "drain");
	struct admin_preview change = { .drained = drain == NULL ? 0 : parse_node_id(drain),
					.by = request_parameter(r, "by") };
	json_t *plan = NULL;

	(void)a;
	if (request_parameter_count(r) != (unsigned)(change.drained != 0) + is_basis(change.by)) {
		request_error(r, HTTP_BAD_REQUEST,
			      "the only parameters are drain=NODE and by=size|count, once each");
		return;
	}
	int rc = o->cluster_plan == NULL ? ERR_UNSUPPORTED
					 : o->cluster_plan(o->data, &change, &plan);

	if (rc == OK)
		request_json(r, HTTP_OK, plan);
	else if (rc == ERR_BUSY)
		request_error(r, HTTP_SERVICE_UNAVAILABLE,
			      "the cluster's state is not available yet; try again");
	else
		answer_wish(r, rc, "");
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
