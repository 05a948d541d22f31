/* sign_out.c: makes a sign-out known to the cluster (WC3, WC5). */
#include "server/admin/reports/node_poll.h"
#include "server/admin/stored_token.h"
#include "server/console/console_private.h"
#include "server/front/front.h"
#include "storage/base/clock.h"

enum {
	RETRY_MILLISECONDS = 1000,
	RETRIES_BEFORE_ANSWER = 5,
	BACKGROUND_SIGN_OUTS_MAX = 4096,
};

/* Thread: the console's loop, once it has been sent there. */
struct running_sign_out {
	struct message to_loop; /* first */
	struct console *console;
	struct console_session session; /* without its token */
	struct node_choice nodes;
	struct pending *pending; /* NULL: it continues in the background */

	GList link;      /* in console.sign_outs */
	struct ask *ask; /* NULL between two attempts */
	struct loop_timer *timer;
	unsigned retries;
};

/* ---- in the nodes' memory ---- */

static void answer_signed_out(void *pending, Tm__Outcome outcome)
{
	(void)outcome;
	pending_no_content(pending);
}

static void answer_not_stored_yet(void *pending, Tm__Outcome outcome)
{
	(void)outcome;
	pending_json(pending, HTTP_ACCEPTED, json_object());
}

static void inform_nodes(struct pending *p, struct node_choice nodes,
			 const struct console_session *s)
{
	struct node_poll poll = { .read = TM__READ_NODE__INIT,
				  .needs = FEATURE_ROLES,
				  .within_ms = NODE_POLL_BRIEF_MILLISECONDS,
				  .done = s->is_replicated ? answer_not_stored_yet
							   : answer_signed_out,
				  .data = p };

	poll.read.ended_session = s->id;
	node_poll_start(p, nodes, &poll);
}

/* ---- in the row of the account or the token ---- */

static void free_sign_out(struct running_sign_out *o, Tm__Outcome outcome)
{
	if (o->pending != NULL) {
		struct ask *owner = o->pending->ask;

		if (outcome == TM__OUTCOME__DONE)
			pending_no_content(o->pending);
		else
			pending_failed(o->pending, outcome);
		ask_drop(&owner);
	}
	g_free(o);
}

static void finish_sign_out(struct running_sign_out *o, Tm__Outcome outcome)
{
	g_queue_unlink(&o->console->sign_outs, &o->link);
	loop_timer_free(&o->timer);
	ask_drop(&o->ask);
	free_sign_out(o, outcome);
}

static void on_sign_out_result(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct running_sign_out *o = data;

	(void)a;
	o->ask = NULL;
	if (r->outcome == TM__OUTCOME__DONE || r->outcome == TM__OUTCOME__NO_ACCOUNT)
		finish_sign_out(o, TM__OUTCOME__DONE);
}

static void send_sign_out(struct running_sign_out *o)
{
	const struct console_session *s = &o->session;
	const Tm__ConsoleSession identity = console_session_identity(s);

	o->ask = ask_new(front_loop(o->console->options.front));
	Tm__Op *op = s->key[0] != '\0' ? ask_op(o->ask, s->key, TM__OP__WHAT_END_SESSION)
				       : stored_token_ask_sign_out(o->ask, s->name);

	op->account_id = s->account;
	op->end_session->session = arena_copy_message(ask_arena(o->ask), &identity.base);
	ask_needs(o->ask, FEATURE_SIGN_OUTS);
	ask_send_op(o->ask, on_sign_out_result, o);
}

static void retry_sign_out(void *data)
{
	struct running_sign_out *o = data;

	if (++o->retries == RETRIES_BEFORE_ANSWER)
		inform_nodes(g_steal_pointer(&o->pending), o->nodes, &o->session);
	if (clock_real_seconds() >= o->session.expires)
		finish_sign_out(o, TM__OUTCOME__DONE);
	else if (o->retries == RETRIES_BEFORE_ANSWER &&
		 o->console->sign_outs.length > BACKGROUND_SIGN_OUTS_MAX)
		finish_sign_out(o, TM__OUTCOME__UNKNOWN_FATE);
	else if (o->ask == NULL)
		send_sign_out(o);
}

static void start_sign_out(struct message *m, void *loop)
{
	struct running_sign_out *o = (struct running_sign_out *)m;

	(void)loop;
	o->link.data = o;
	g_queue_push_tail_link(&o->console->sign_outs, &o->link);
	o->timer = loop_timer_new(front_loop(o->console->options.front), retry_sign_out, o);
	loop_timer_start(o->timer, RETRY_MILLISECONDS, RETRY_MILLISECONDS);
	send_sign_out(o);
}

static void abandon_sign_out(struct message *m)
{
	free_sign_out((struct running_sign_out *)m, TM__OUTCOME__UNAVAILABLE);
}

void console_cancel_sign_outs(struct console *c)
{
	for (struct running_sign_out *o; (o = g_queue_peek_head(&c->sign_outs)) != NULL;)
		finish_sign_out(o, TM__OUTCOME__UNKNOWN_FATE);
}

void console_spread_sign_out(struct account_routes *routes, struct request *r)
{
	const struct visit *v = r->gate_state;
	json_t *cluster = routes->cluster(routes->data);
	struct node_choice nodes = node_choose(cluster);
	struct pending *p = pending_about_all(routes, r);

	json_decref(cluster);
	if (p == NULL)
		return;
	if (!v->session.is_replicated) {
		inform_nodes(p, nodes, &v->session);
		return;
	}
	struct running_sign_out *o = g_new(struct running_sign_out, 1);

	*o = (struct running_sign_out){
		.to_loop = { .deliver = start_sign_out, .drop = abandon_sign_out },
		.console = v->console,
		.session = v->session,
		.nodes = nodes,
		.pending = p,
	};
	explicit_bzero(o->session.token, sizeof(o->session.token));
	inbox_force_one(loop_inbox(front_loop(v->console->options.front)), &o->to_loop);
}
