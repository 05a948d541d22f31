#include "server/standby/site_sessions.h"

#include "server/front/front.h"

#include <glib.h>

struct retirement {
	struct message message; /* first */
	struct loop *loop;
	bool ends_all;
};

static void drop_retirement(struct message *m)
{
	g_free(m);
}

static void deliver_retirement(struct message *m, void *receiver)
{
	const struct retirement *r = (struct retirement *)m;

	(void)receiver;
	front_retire(front_of(r->loop), r->ends_all);
	drop_retirement(m);
}

void site_end_sessions(const struct node *n, bool ends_all)
{
	for (unsigned i = 0; i < n->loop_count; i++) {
		struct retirement *r = g_new0(struct retirement, 1);

		r->message.deliver = deliver_retirement;
		r->message.drop = drop_retirement;
		r->loop = n->loops[i];
		r->ends_all = ends_all;
		inbox_force_one(loop_inbox(r->loop), &r->message);
	}
}
