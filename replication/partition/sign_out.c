#include "replication/partition/sign_out.h"

#include "replication/partition/owner.h"
#include "replication/partition/peers.h"
#include "replication/partition/shared.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/transport.h"
#include "storage/base/limits.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"

#include <glib.h>

/* Between nodes, big-endian: account (8) | credentials (8); the partition is the message's. */
enum { SIGN_OUT_BYTES = 16 };

struct sign_out {
	partition_id partition;
	account_id account;
	uint64_t credentials; /* that are good from now on; 0: it is gone */
};

struct repeated {
	struct sign_out what;
	unsigned age, next; /* seconds: since it was applied here, and when it is said again */
};

struct sign_outs {
	GArray *repeated; /* struct repeated, the oldest first */
};

struct sign_outs *sign_outs_new(void)
{
	struct sign_outs *s = g_new0(struct sign_outs, 1);

	s->repeated = g_array_new(FALSE, FALSE, sizeof(struct repeated));
	return s;
}

void sign_outs_free(struct sign_outs **s)
{
	if (*s == NULL)
		return;
	g_array_free((*s)->repeated, TRUE);
	g_free(*s);
	*s = NULL;
}

/* ---- to the loops of this node ---- */

struct news {
	struct message message; /* first */
	const struct router_door *door;
	struct router *router;
	struct sign_out what;
};

static void news_drop(struct message *m)
{
	free(m);
}

static void news_deliver(struct message *m, void *receiver)
{
	const struct news *n = (struct news *)m;

	(void)receiver;
	n->door->signed_out(n->router, n->what.partition, n->what.account, n->what.credentials);
	free(m);
}

static void tell_loops(const struct node *node, const struct sign_out *what)
{
	for (unsigned i = 0; i < node->loop_count; i++) {
		struct news *n = mem_zalloc(1, sizeof(*n));

		n->message = (struct message){ .deliver = news_deliver, .drop = news_drop };
		n->door = node->door;
		n->router = node->routers[i];
		n->what = *what;
		inbox_force_one(loop_inbox(node->loops[i]), &n->message);
	}
}

/* ---- to other nodes ---- */

static void tell_peer(const struct owner *o, node_id peer, const struct sign_out *what)
{
	struct transport_message *t = transport_message_new(SIGN_OUT_BYTES);

	t->node = peer;
	t->target = TO_PARTITION;
	t->to = what->partition.v;
	t->kind = PEER_SIGN_OUT;
	be64_put(t->at, what->account.v);
	be64_put(t->at + 8, what->credentials);
	loop_send_forced(o->loop, transport_inbox(peers_transport(o->node->peers), LANE_CONTROL, t),
			 &t->message);
}

static void tell_peers(const struct owner *o, const struct sign_out *what)
{
	node_id peers[HEARTBEAT_PEERS_MAX];
	unsigned count = 0;

	if (o->node->peers != NULL)
		count = heartbeat_peers(peers_heartbeat(o->node->peers), peers);
	for (unsigned i = 0; i < count; i++)
		tell_peer(o, peers[i], what);
}

void sign_out_take(const struct partition *p, const struct transport_message *m)
{
	if (m->bytes != SIGN_OUT_BYTES)
		return;
	tell_loops(p->owner->node, &(struct sign_out){ .partition = p->id,
						       .account = { be64_get(m->at) },
						       .credentials = be64_get(m->at + 8) });
}

/* ---- what was applied ---- */

/* Only the newest of an account is said again: the one before would end new sessions. */
static void remember(const struct sign_outs *s, const struct sign_out *what)
{
	struct repeated new = { .what = *what, .next = 1 };

	for (guint i = 0; i < s->repeated->len; i++) {
		const struct sign_out *old = &g_array_index(s->repeated, struct repeated, i).what;

		if (old->partition.v == what->partition.v && old->account.v == what->account.v) {
			g_array_remove_index(s->repeated, i);
			break;
		}
	}
	if (s->repeated->len == SIGN_OUTS_MAX)
		g_array_remove_index(s->repeated, 0);
	g_array_append_val(s->repeated, new);
}

static void tell_all(const struct owner *o, const struct sign_out *what)
{
	tell_loops(o->node, what);
	tell_peers(o, what);
}

void sign_out_applied(struct partition *p, const Tm__Record *r, bool now)
{
	struct sign_out what = { .partition = p->id };

	if (r->what_case == TM__RECORD__WHAT_ACCOUNT_DELETED) {
		what.account.v = r->account_deleted->account;
	} else if (r->what_case == TM__RECORD__WHAT_ACCOUNT_CHANGED &&
		   !r->account_changed->same_credentials &&
		   (r->account_changed->usage == NULL ||
		    r->account_changed->partition == NULL)) { /* else it is new */
		what.account.v = r->account_changed->row->id;
		what.credentials = account_credentials(r->account_changed->row);
	} else {
		return;
	}
	remember(p->owner->sign_outs, &what);
	if (now)
		tell_all(p->owner, &what);
}

void sign_out_forget_changes(const struct partition *p)
{
	GArray *list = p->owner->sign_outs->repeated;

	for (guint i = list->len; i-- > 0;) {
		const struct sign_out *old = &g_array_index(list, struct repeated, i).what;

		if (old->partition.v == p->id.v && old->credentials != 0)
			g_array_remove_index(list, i);
	}
}

/* By who leads now, which need not be who led then. */
static void repeat(const struct owner *o, struct repeated *r)
{
	const struct partition *p = node_partition(o->node, r->what.partition);

	if (++r->age < r->next || !partition_recovered(p) || p->stopped)
		return;
	tell_all(o, &r->what);
	r->next = 2 * r->age;
}

void sign_out_repeat(struct owner *o)
{
	GArray *list = o->sign_outs->repeated;

	for (guint i = 0; i < list->len;) {
		struct repeated *r = &g_array_index(list, struct repeated, i);

		repeat(o, r);
		if (r->age >= SIGN_OUT_KEEP_SECONDS)
			g_array_remove_index(list, i);
		else
			i++;
	}
}
