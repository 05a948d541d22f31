#include "server/admin/reports/node_round.h"

#include <assert.h>

struct node_round {
	struct ask *ask;
	char *account;
	account_id account_id;
	struct node_choice nodes;
	size_t asked;
	node_round_then *then;
	void *data;
};

void node_choose(const json_t *cluster, struct node_choice *ret)
{
	json_int_t self = json_integer_value(json_object_get(cluster, "node"));
	size_t at;
	const json_t *n;

	ret->count = 0;
	json_array_foreach (json_object_get(cluster, "nodes"), at, n) {
		json_int_t id = json_integer_value(json_object_get(n, "id"));

		if (id != self && json_is_true(json_object_get(n, "reached")) &&
		    ret->count < HEARTBEAT_PEERS_MAX)
			ret->ids[ret->count++] = (uint32_t)id;
	}
}

static void on_node(void *data, struct ask *a, const Tm__ReadFrame *f);

static void ask_next(struct node_round *w)
{
	Tm__Read *read = ask_read(w->ask, NULL, TM__READ__WHAT_NODE);

	read->node->node = w->nodes.ids[w->asked++];
	read->node->account = w->account;
	read->node->account_id = w->account_id.v;
	ask_needs(w->ask, w->account[0] == '\0' ? FEATURE_SILENT : FEATURE_SEEN);
	ask_send_read(w->ask, on_node, w);
}

static void on_node(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct node_round *w = data;

	(void)a;
	if (f->outcome == TM__OUTCOME__CANNOT) {
		w->then(w->data, NULL, f->outcome);
		return;
	}
	if (f->node != NULL)
		w->then(w->data, f->node, TM__OUTCOME__DONE);
	if (w->asked < w->nodes.count)
		ask_next(w);
	else
		w->then(w->data, NULL, TM__OUTCOME__DONE);
}

void node_round_begin(struct ask *a, const struct node_choice *nodes, const char *account,
		      account_id id, node_round_then *then, void *data)
{
	struct node_round *w = arena_zalloc(ask_arena(a), sizeof(*w));

	assert(nodes->count > 0);
	w->ask = a;
	w->nodes = *nodes;
	w->account = arena_strdup(ask_arena(a), span_str(account));
	w->account_id = id;
	w->then = then;
	w->data = data;
	ask_next(w);
}
