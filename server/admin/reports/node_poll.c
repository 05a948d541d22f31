#include "server/admin/reports/node_poll.h"

#include "server/admin/reports/admin_json.h"
#include "storage/base/loop.h"

enum { FIRST_PAUSE_MILLISECONDS = 30, RETRIES_MAX = 5 };

/* In the arena of the pending request. */
struct running_poll {
	struct node_poll poll;
	struct ask *owner;
	struct loop *loop;
	size_t unanswered;
	Tm__Outcome outcome;
};

struct node_query {
	struct running_poll *poll;
	uint32_t node;
	unsigned retries;
	struct loop_timer *pause;
};

struct node_choice node_choose(const json_t *cluster)
{
	struct node_choice nodes = { .count = 0 };
	const json_t *node;
	size_t i;

	json_array_foreach (json_object_get(cluster, "nodes"), i, node)
		if (admin_json_number(node, "id") != admin_json_number(cluster, "node") &&
		    json_is_true(json_object_get(node, "reached")) &&
		    nodes.count < HEARTBEAT_PEERS_MAX)
			nodes.ids[nodes.count++] = (uint32_t)admin_json_number(node, "id");
	return nodes;
}

json_t *node_silent_json(const Tm__NodeAnswer *answer)
{
	json_t *silent = json_array();

	for (size_t i = 0; i < answer->n_silent; i++)
		(void)json_array_append_new(silent, json_integer(answer->silent[i]));
	return json_pack("{s:I, s:o}", "node", (json_int_t)answer->node, "silent", silent);
}

static void end_poll(struct running_poll *w)
{
	struct ask *owner = w->owner;

	w->poll.done(w->poll.data, w->outcome);
	ask_release(owner);
}

static void on_polled(void *data, struct ask *a, const Tm__ReadFrame *f);

static void send_query(struct node_query *q)
{
	struct ask *a = ask_new(q->poll->loop);
	Tm__ReadNode *read = ask_read(a, NULL, TM__READ__WHAT_NODE)->node;

	*read = q->poll->poll.read;
	read->node = q->node;
	ask_needs(a, q->poll->poll.needs);
	ask_within(a, q->poll->poll.within_ms);
	ask_send_read(a, on_polled, q);
}

static void on_pause_over(void *data)
{
	struct node_query *q = data;

	loop_timer_free(&q->pause);
	send_query(q);
}

static void on_polled(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct node_query *q = data;
	struct running_poll *w = q->poll;

	(void)a;
	/* The first request only makes the node take a sample. */
	if (f->node != NULL && w->poll.read.summary && f->node->summary[0] == '\0' &&
	    q->retries < RETRIES_MAX) {
		q->pause = loop_timer_new(w->loop, on_pause_over, q);
		loop_timer_start(q->pause, (uint64_t)FIRST_PAUSE_MILLISECONDS << q->retries++, 0);
		return;
	}
	if (f->node != NULL && w->poll.each != NULL)
		w->poll.each(w->poll.data, f->node);
	if (f->outcome == TM__OUTCOME__CANNOT)
		w->outcome = f->outcome;
	if (--w->unanswered == 0)
		end_poll(w);
}

void node_poll_start(struct pending *p, struct node_choice nodes, const struct node_poll *poll)
{
	struct running_poll *w = arena_alloc(ask_arena(p->ask), sizeof(*w));

	ask_hold(p->ask);
	*w = (struct running_poll){ *poll, p->ask, p->accounts->loop, nodes.count,
				    TM__OUTCOME__DONE };
	if (nodes.count == 0) {
		end_poll(w);
		return;
	}
	struct node_query *queries = arena_alloc(ask_arena(p->ask), nodes.count * sizeof(*queries));

	for (size_t i = 0; i < nodes.count; i++) {
		queries[i] = (struct node_query){ .poll = w, .node = nodes.ids[i] };
		send_query(&queries[i]);
	}
}
