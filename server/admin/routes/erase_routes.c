#include "server/admin/routes/erase_routes.h"

#include "server/admin/pending.h"
#include "server/directory/directory_ask.h"
#include "storage/base/logfmt.h"
#include "storage/change/domain_rows.h"

#include <glib.h>
#include <string.h>

/* Ids have 53 bits, so that every JSON library reads them exactly. */
#define ERASURE_ID_MAX ((UINT64_C(1) << 53) - 1)

struct node_to_ask {
	uint32_t id;
	bool is_reached;
};

/* Allocated in the arena of the pending request. */
struct erasure_poll {
	struct pending *pending;
	uint64_t id;
	bool allows_existing;
	int status; /* of the answer */
	struct node_to_ask *nodes;
	size_t node_count, asked_count;
	json_t *answers;
	bool is_done;
};

/* ---- asking all nodes ---- */

/* `answer` is NULL if the node did not answer. */
static void add_answer(struct erasure_poll *q, const Tm__NodeAnswer *answer)
{
	bool is_done = answer != NULL && answer->erasure_done;

	(void)json_array_append_new(
		q->answers,
		json_pack("{s:I, s:b, s:b, s:s}", "node", (json_int_t)q->nodes[q->asked_count++].id,
			  "reached", answer != NULL, "done", is_done, "activity",
			  answer != NULL ? answer->erasure_activity : "unreachable"));
	q->is_done = q->is_done && is_done;
}

static void on_node_answer(void *data, struct ask *a, const Tm__ReadFrame *f);

static void ask_next_node(struct erasure_poll *q)
{
	struct pending *p = q->pending;

	while (q->asked_count < q->node_count && !q->nodes[q->asked_count].is_reached)
		add_answer(q, NULL);
	if (q->asked_count == q->node_count) {
		pending_json(p, q->status,
			     json_pack("{s:I, s:b, s:o}", "id", (json_int_t)q->id, "done",
				       q->is_done, "nodes", q->answers));
		return;
	}
	Tm__ReadNode *read = ask_read(p->ask, NULL, TM__READ__WHAT_NODE)->node;

	read->node = q->nodes[q->asked_count].id;
	read->erasure = q->id;
	ask_needs(p->ask, FEATURE_ERASURE);
	ask_send_read(p->ask, on_node_answer, q);
}

static void on_node_answer(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct erasure_poll *q = data;

	(void)a;
	if (f->outcome == TM__OUTCOME__CANNOT) {
		json_decref(q->answers);
		pending_failed(q->pending, f->outcome);
		return;
	}
	add_answer(q, f->outcome == TM__OUTCOME__DONE ? f->node : NULL);
	ask_next_node(q);
}

static void ask_all_nodes(struct erasure_poll *q, int status)
{
	q->status = status;
	q->answers = json_array();
	q->is_done = true;
	ask_next_node(q);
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
		q->nodes[q->node_count++] = (struct node_to_ask){ a->node, true };
	json_array_foreach (is_alone ? NULL : nodes, i, node)
		if (g_strcmp0(json_string_value(json_object_get(node, "state")), "removed") != 0)
			q->nodes[q->node_count++] = (struct node_to_ask){
				(uint32_t)json_integer_value(json_object_get(node, "id")),
				json_is_true(json_object_get(node, "reached"))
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
	client_id random = client_id_draw();
	bool earlier;

	if (!take_earlier(r, &earlier)) {
		request_error(r, HTTP_BAD_REQUEST, "send {} or {\"earlier\":true}");
		return;
	}
	struct pending *p = pending_about(a, r, r->name);
	struct erasure_poll *q =
		p == NULL ? NULL : poll_new(p, be64_get(random.b) % ERASURE_ID_MAX + 1);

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
