#include "server/admin/node_poll.h"

#include "server/admin/node_round.h"

enum { POLL_MILLISECONDS = 1000 };

/* In the arena of the pending request. */
struct running_poll {
	struct node_poll poll;
	struct ask *owner;
	size_t unanswered;
};

static void end_poll(struct running_poll *w)
{
	struct ask *owner = w->owner;

	w->poll.done(w->poll.data);
	ask_drop(&owner);
}

static void on_polled(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct running_poll *w = data;

	(void)a;
	if (f->node != NULL && w->poll.each != NULL)
		w->poll.each(w->poll.data, f->node);
	if (--w->unanswered == 0)
		end_poll(w);
}

void node_poll_start(struct pending *p, const json_t *cluster, const struct node_poll *poll)
{
	struct running_poll *w = arena_alloc(ask_arena(p->ask), sizeof(*w));
	struct loop *loop = p->accounts->loop;
	struct node_choice nodes;

	node_choose(cluster, &nodes);
	*w = (struct running_poll){ *poll, p->ask, nodes.count };
	if (nodes.count == 0)
		end_poll(w);
	for (size_t i = 0; i < nodes.count; i++) {
		struct ask *a = ask_new(loop);
		Tm__ReadNode *read = ask_read(a, NULL, TM__READ__WHAT_NODE)->node;

		*read = poll->read;
		read->node = nodes.ids[i];
		ask_needs(a, FEATURE_ROLES);
		ask_within(a, POLL_MILLISECONDS);
		ask_send_read(a, on_polled, w);
	}
}
