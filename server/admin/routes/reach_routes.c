#include "server/admin/routes/reach_routes.h"

#include "server/admin/pending.h"
#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/node_poll.h"

struct reach_question {
	struct pending *pending;
	json_t *said;
};

static void take_answer(void *data, const Tm__NodeAnswer *answer)
{
	const struct reach_question *q = data;
	json_t *j = node_silent_json(answer);
	size_t at = 0;

	while (at < json_array_size(q->said) &&
	       admin_json_number(json_array_get(q->said, at), "node") < answer->node)
		at++;
	(void)json_object_set_new(j, "etcd", json_integer(answer->etcd));
	(void)json_array_insert_new(q->said, at, j);
}

static void answer_reach(void *data, Tm__Outcome outcome)
{
	const struct reach_question *q = data;

	if (outcome == TM__OUTCOME__DONE) {
		pending_json(q->pending, HTTP_OK, json_pack("{s:o}", "nodes", q->said));
		return;
	}
	json_decref(q->said);
	pending_failed(q->pending, outcome);
}

static void begin(struct account_routes *a, struct request *r, const json_t *cluster)
{
	struct pending *p = pending_about_all(a, r);
	if (p == NULL)
		return;
	struct reach_question *q = arena_zalloc(ask_arena(p->ask), sizeof(*q));
	q->pending = p;
	q->said = json_array();
	node_poll_start(p, node_choose(cluster),
			&(struct node_poll){ .read = TM__READ_NODE__INIT,
					     .needs = FEATURE_SILENT,
					     .each = take_answer,
					     .done = answer_reach,
					     .data = q });
}

void reach_get(struct account_routes *a, struct request *r)
{
	json_t *cluster = a->cluster(a->data);

	begin(a, r, cluster);
	json_decref(cluster);
}
