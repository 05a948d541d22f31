#include "server/admin/routes/reach_routes.h"

#include "server/admin/pending.h"
#include "server/admin/reports/node_round.h"

struct reach_question {
	struct pending *pending;
	json_t *said;
};

static void on_node(void *data, const Tm__NodeAnswer *n, Tm__Outcome outcome)
{
	struct reach_question *q = data;

	if (outcome != TM__OUTCOME__DONE) {
		json_decref(q->said);
		pending_failed(q->pending, outcome);
		return;
	}
	if (n == NULL) {
		pending_json(q->pending, HTTP_OK, json_pack("{s:o}", "nodes", q->said));
		return;
	}
	json_t *silent = json_array();

	for (size_t i = 0; i < n->n_silent; i++)
		(void)json_array_append_new(silent, json_integer(n->silent[i]));
	(void)json_array_append_new(q->said, json_pack("{s:i, s:o, s:i}", "node", (int)n->node,
						       "silent", silent, "etcd", (int)n->etcd));
}

static void begin(struct account_routes *a, struct request *r, const json_t *cluster)
{
	struct node_choice nodes;

	node_choose(cluster, &nodes);
	if (nodes.count == 0) {
		request_json(r, HTTP_OK, json_pack("{s:[]}", "nodes"));
		return;
	}
	struct pending *p = pending_about_all(a, r);
	if (p == NULL)
		return;
	struct reach_question *q = arena_zalloc(ask_arena(p->ask), sizeof(*q));
	q->pending = p;
	q->said = json_array();
	node_round_begin(p->ask, &nodes, "", (account_id){ 0 }, on_node, q);
}

void reach_get(struct account_routes *a, struct request *r)
{
	json_t *cluster = a->cluster(a->data);

	begin(a, r, cluster);
	json_decref(cluster);
}
