#include "server/admin/reports/node_poll.h"

#include "server/admin/reports/node_round.h"
#include "storage/base/loop.h"

enum { POLL_MILLISECONDS = 1000, FIRST_PAUSE_MILLISECONDS = 30, RETRIES_MAX = 5 };

/* In the arena of the pending request. */
struct running_poll {
	struct node_poll poll;
	struct ask *owner;
	struct loop *loop;
	size_t unanswered;
};

struct node_query {
	struct running_poll *poll;
	uint32_t node;
	unsigned retries;
	struct loop_timer *pause;
};

static void end_poll(struct running_poll *w)
{
	struct ask *owner = w->owner;

	w->poll.done(w->poll.data);
	ask_drop(&owner);
}

static void on_polled(void *data, struct ask *a, const Tm__ReadFrame *f);

static void send_query(struct node_query *q)
{
	struct ask *a = ask_new(q->poll->loop);
	Tm__ReadNode *read = ask_read(a, NULL, TM__READ__WHAT_NODE)->node;

	*read = q->poll->poll.read;
	read->node = q->node;
	ask_needs(a, FEATURE_ROLES);
	ask_within(a, POLL_MILLISECONDS);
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
		loop_timer_start(q->pause, FIRST_PAUSE_MILLISECONDS << q->retries++, 0);
		return;
	}
	if (f->node != NULL && w->poll.each != NULL)
		w->poll.each(w->poll.data, f->node);
	if (--w->unanswered == 0)
		end_poll(w);
}

void node_poll_start(struct pending *p, const json_t *cluster, const struct node_poll *poll)
{
	struct running_poll *w = arena_alloc(ask_arena(p->ask), sizeof(*w));
	struct node_choice nodes;

	node_choose(cluster, &nodes);
	*w = (struct running_poll){ *poll, p->ask, p->accounts->loop, nodes.count };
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
