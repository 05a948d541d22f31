#include "server/admin/routes/erase_routes.h"

#include "server/admin/pending.h"
#include "server/admin/reports/node_poll.h"
#include "server/directory/directory_ask.h"
#include "server/standby/standby_status.h"
#include "storage/base/clock.h"
#include "storage/base/logfmt.h"
#include "storage/change/domain_rows.h"
#include "storage/erase/erasure_id.h"

#include <glib.h>
#include <string.h>

struct erasing_node {
	uint32_t id;
	bool is_reachable, is_done;
	const char *activity; /* NULL: it has not answered */
};

/* Allocated in the arena of the pending request. */
struct erasure_poll {
	struct pending *pending;
	uint64_t id;
	bool allows_existing;
	int status; /* of the answer */
	struct erasing_node *nodes;
	size_t node_count;
};

/* ---- asking all nodes ---- */

static void on_node_answer(void *data, const Tm__NodeAnswer *answer)
{
	struct erasure_poll *q = data;

	for (size_t i = 0; i < q->node_count; i++) {
		if (q->nodes[i].id != answer->node)
			continue;
		q->nodes[i].is_done = answer->erasure_done;
		q->nodes[i].activity = arena_strdup(ask_arena(q->pending->ask),
						    span_str(answer->erasure_activity));
	}
}

static bool are_nodes_done(const struct erasure_poll *q)
{
	for (size_t i = 0; i < q->node_count; i++)
		if (!q->nodes[i].is_done)
			return false;
	return true;
}

/* Returns NULL if the site has no standby. Accepts NULL. */
static const char *standby_progress(const Tm__StandbyAnswer *status, uint64_t id)
{
	if (status == NULL || status->row == NULL || !status->row->claimed)
		return NULL;
	if (status->report == NULL)
		return "unreachable";
	for (size_t i = 0; i < status->report->n_erased; i++)
		if (status->report->erased[i] == id)
			return "done";
	return standby_is_connected(status) && !status->report->diverged ? "pending"
									 : "unreachable";
}

static void on_standby_status(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	const struct erasure_poll *q = data;
	const char *standby = standby_progress(f->standby, q->id);
	bool is_known = f->standby != NULL || f->outcome == TM__OUTCOME__CANNOT;
	bool is_done =
		are_nodes_done(q) && is_known && (standby == NULL || strcmp(standby, "done") == 0);
	json_t *nodes = json_array();

	(void)a;
	for (size_t i = 0; i < q->node_count; i++) {
		const struct erasing_node *n = &q->nodes[i];

		(void)json_array_append_new(
			nodes,
			json_pack("{s:I, s:b, s:b, s:s}", "node", (json_int_t)n->id, "reached",
				  n->activity != NULL, "done", n->is_done, "activity",
				  n->activity != NULL ? n->activity : "unreachable"));
	}
	pending_json(q->pending, q->status,
		     json_pack("{s:I, s:b, s:o, s:s*}", "id", (json_int_t)q->id, "done", is_done,
			       "nodes", nodes, "standby", standby));
}

/* The standby starts after the nodes, whose collections delete rows in all partitions. */
static void on_all_answers(void *data, Tm__Outcome outcome)
{
	struct erasure_poll *q = data;
	struct ask *a = q->pending->ask;

	if (outcome != TM__OUTCOME__DONE) {
		pending_failed(q->pending, outcome);
		return;
	}
	ask_read(a, NULL, TM__READ__WHAT_STANDBY)->standby->erasure = are_nodes_done(q) ? q->id : 0;
	ask_needs(a, FEATURE_STANDBY);
	ask_within(a, NODE_POLL_BRIEF_MILLISECONDS);
	ask_send_read(a, on_standby_status, q);
}

static void ask_all_nodes(struct erasure_poll *q, int status)
{
	struct node_poll poll = { .read = TM__READ_NODE__INIT,
				  .needs = FEATURE_ERASURE,
				  .each = on_node_answer,
				  .done = on_all_answers,
				  .data = q };
	struct node_choice reachable = { .count = 0 };

	for (size_t i = 0; i < q->node_count && reachable.count < HEARTBEAT_PEERS_MAX; i++)
		if (q->nodes[i].is_reachable)
			reachable.ids[reachable.count++] = q->nodes[i].id;
	q->status = status;
	poll.read.erasure = q->id;
	node_poll_start(q->pending, reachable, &poll);
}

/* Returns NULL after answering the request if the cluster's nodes are unknown. */
static struct erasure_poll *poll_new(struct pending *p, uint64_t id)
{
	const struct account_routes *a = p->accounts;
	json_t *cluster = a->cluster == NULL ? NULL : a->cluster(a->data);
	const json_t *nodes = json_object_get(cluster, "nodes"), *node;
	bool is_alone = cluster != NULL && json_object_get(cluster, "copies") == NULL;
	struct erasure_poll *q = arena_zalloc(ask_arena(p->ask), sizeof(*q));
	size_t i;

	q->pending = p;
	q->id = id;
	q->nodes = arena_alloc(ask_arena(p->ask), (json_array_size(nodes) + 1) * sizeof(*q->nodes));
	if (is_alone)
		q->nodes[q->node_count++] =
			(struct erasing_node){ .id = a->node, .is_reachable = true };
	json_array_foreach (is_alone ? NULL : nodes, i, node)
		if (g_strcmp0(json_string_value(json_object_get(node, "state")), "removed") != 0)
			q->nodes[q->node_count++] = (struct erasing_node){
				.id = (uint32_t)json_integer_value(json_object_get(node, "id")),
				.is_reachable = json_is_true(json_object_get(node, "reached"))
			};
	json_decref(cluster);
	if (q->node_count > 0)
		return q;
	struct ask *unused = p->ask;

	pending_failed(p, TM__OUTCOME__UNAVAILABLE);
	ask_drop(&unused);
	return NULL;
}

/* ---- POST /accounts/NAME/erase ---- */

static void begin_erasure(struct erasure_poll *q)
{
	log_info("erasure requested", LOG_U64("id", q->id));
	ask_all_nodes(q, HTTP_ACCEPTED);
}

static void on_deleted_name(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct erasure_poll *q = data;

	(void)a;
	if (f->outcome != TM__OUTCOME__DONE)
		pending_failed(q->pending, f->outcome);
	else if (directory_row_of(f) == NULL)
		pending_error(q->pending, HTTP_NOT_FOUND, "no account with this name was deleted");
	else
		begin_erasure(q);
}

static void on_deleted_count(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct erasure_poll *q = data;

	if (f->outcome != TM__OUTCOME__DONE || f->guests == NULL) {
		pending_failed(q->pending, f->outcome);
	} else if (f->guests->deleted_count == 0) { /* a renamed account is in another partition */
		directory_ask_row(a, q->pending->given, DELETED_NAME_KEY);
		ask_send_read(a, on_deleted_name, q);
	} else {
		begin_erasure(q);
	}
}

static void on_account_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct erasure_poll *q = data;
	struct pending *p = q->pending;

	if (f->outcome == TM__OUTCOME__DONE && !q->allows_existing) {
		pending_error(
			p, HTTP_CONFLICT,
			"the account exists; delete it first, or specify \"earlier\" to erase "
			"only the deleted accounts that had this name");
		return;
	}
	if (f->outcome != TM__OUTCOME__DONE && f->outcome != TM__OUTCOME__NO_ACCOUNT) {
		pending_failed(p, f->outcome);
		return;
	}
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_GUESTS);

	read->partition = ask_partition_of(a, p->given).v;
	read->guests->count_deleted = true;
	ask_send_read(a, on_deleted_count, q);
}

/* Returns false if the body is invalid. */
static bool take_earlier(const struct request *r, bool *ret)
{
	json_t *body = r->body.bytes == 0 ? json_object() : request_body(r);
	const json_t *earlier = json_object_get(body, "earlier");
	bool is_valid = json_is_object(body) &&
			json_object_size(body) == (json_is_boolean(earlier) ? 1 : 0);

	*ret = json_is_true(earlier);
	json_decref(body);
	return is_valid;
}

void erase_post(struct account_routes *a, struct request *r)
{
	uint64_t id = erasure_id_make(clock_real_seconds(), g_random_int());
	bool earlier;

	if (!take_earlier(r, &earlier)) {
		request_error(r, HTTP_BAD_REQUEST, "send {} or {\"earlier\":true}");
		return;
	}
	struct pending *p = pending_about(a, r, r->name);
	struct erasure_poll *q = p == NULL ? NULL : poll_new(p, id);

	if (q == NULL)
		return;
	q->allows_existing = earlier;
	(void)ask_read(p->ask, p->key, TM__READ__WHAT_ACCOUNT_ROW);
	ask_needs(p->ask, FEATURE_ERASURE);
	ask_send_read(p->ask, on_account_row, q);
}

/* ---- GET /erasures/ID ---- */

void erasure_get(struct account_routes *a, struct request *r)
{
	guint64 id = 0;

	if (!g_ascii_string_to_unsigned(r->item, 10, 1, ERASURE_ID_MAX, &id, NULL)) {
		request_error(r, HTTP_BAD_REQUEST, "invalid erasure id");
		return;
	}
	struct pending *p = pending_about_all(a, r);
	struct erasure_poll *q = p == NULL ? NULL : poll_new(p, id);

	if (q != NULL)
		ask_all_nodes(q, HTTP_OK);
}
