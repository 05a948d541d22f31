#include "server/imap/command/note_all.h"

#include "storage/base/limits.h"

#include <glib.h>

/* One partition that is told. Each has its own client id, because a loop of the leader drops the
 * retry of an op once it has seen a later one of the same client, even for another partition. */
struct noting {
	struct op_call call; /* first */
	struct front_client client;
	struct note_all *all;
	char *account;
};

struct note_all {
	char *identifier, *owner;
	Tm__NoteShare what;
	struct noting at[NOTES_AT_ONCE];
	unsigned next; /* partition */
	unsigned outstanding;
	bool has_reported; /* `done` was called */
	Tm__Outcome outcome;
	void (*done)(void *data, Tm__Outcome outcome);
	void *data;
	bool dropped;
};

static void note_free(struct note_all *n)
{
	for (unsigned i = 0; i < NOTES_AT_ONCE; i++)
		front_client_done(&n->at[i].client);
	g_free(n->identifier);
	g_free(n->owner);
	g_free(n);
}

/* False: all have been told, or it makes no sense any more. */
static bool tell_next(struct note_all *n, struct noting *one)
{
	const struct router *r = front_router(one->client.front);

	one->account = n->outcome != TM__OUTCOME__DONE
			       ? NULL
			       : router_system_account(r, n->next, n->identifier);
	if (one->account == NULL)
		return false;
	n->next++;
	one->call = (struct op_call){ 0 };
	tm__op__init(&one->call.op);
	one->call.op.account = one->account;
	one->call.op.what_case = TM__OP__WHAT_NOTE_SHARE;
	one->call.op.note_share = &n->what;
	n->outstanding++;
	front_op(&one->client, &one->call);
	return true;
}

static void report_notes(struct note_all *n)
{
	if (n->has_reported)
		return;
	n->has_reported = true;
	n->done(n->data, n->outcome);
}

static void on_told(struct front_client *k, struct op_call *c, const Tm__OpResult *r)
{
	struct noting *one = (struct noting *)c;
	struct note_all *n = one->all;

	(void)k;
	if (r->outcome != TM__OUTCOME__DONE)
		n->outcome = r->outcome == TM__OUTCOME__UNKNOWN_FATE ? TM__OUTCOME__UNAVAILABLE
								     : r->outcome;
	g_free(one->account);
	n->outstanding--;
	if (tell_next(n, one) || n->outstanding > 0)
		return;
	if (n->dropped)
		note_free(n);
	else
		report_notes(n);
}

/* The owner drops it, and it lingers until the router is done with all ops. */
static void on_note_late(struct front_client *k, struct op_call *c)
{
	struct note_all *n = ((struct noting *)c)->all;

	(void)k;
	n->outcome = TM__OUTCOME__UNAVAILABLE;
	if (!n->dropped)
		report_notes(n);
}

static const struct front_client_ops ops = { .op_done = on_told, .op_late = on_note_late };

struct note_all *note_all_begin(struct session *s, const char *identifier,
				const Tm__NoteShare *what,
				void (*done)(void *data, Tm__Outcome outcome), void *data)
{
	struct note_all *n = g_new0(struct note_all, 1);

	n->identifier = g_strdup(identifier);
	n->owner = g_strdup(what->owner);
	n->what = *what;
	n->what.owner = n->owner;
	n->outcome = TM__OUTCOME__DONE;
	n->done = done;
	n->data = data;
	for (struct noting *one = n->at; one < n->at + NOTES_AT_ONCE; one++) {
		one->all = n;
		front_client_init(&one->client, s->dialog.client.front, &ops, client_id_draw());
		if (!tell_next(n, one))
			break;
	}
	return n;
}

void note_all_drop(struct note_all **nn)
{
	struct note_all *n = *nn;

	if (n == NULL)
		return;
	*nn = NULL;
	n->dropped = true;
	if (n->outstanding == 0)
		note_free(n);
}
