#include "server/imap/command/group_search.h"

#include "storage/base/limits.h"

#include <glib.h>
#include <string.h>

/* One of the reads that are under way at once. */
struct looking {
	struct read_call call; /* first */
	Tm__ListAccounts what;
	char after[ACCOUNT_NAME_MAX_BYTES + 1];
};

struct group_search {
	struct front_client client; /* first */
	char *group;
	unsigned partitions, next; /* the next that nobody has begun */
	struct looking at[ACCOUNT_LIST_READS];
	bool found;
	Tm__Outcome failure; /* DONE: none */
	void (*done)(void *data, Tm__Outcome outcome);
	void *data;
	bool dropped;
};

static void search_free(struct group_search *g)
{
	front_client_done(&g->client);
	g_free(g->group);
	g_free(g);
}

static bool is_over(const struct group_search *g)
{
	return g->found || g->dropped || g->failure != TM__OUTCOME__DONE;
}

static void ask(struct group_search *g, struct looking *l, unsigned partition)
{
	l->call = (struct read_call){ 0 };
	tm__read__init(&l->call.read);
	tm__list_accounts__init(&l->what);
	l->what.after = l->after;
	l->what.group = g->group;
	l->call.read.partition = partition;
	l->call.read.what_case = TM__READ__WHAT_ACCOUNTS;
	l->call.read.accounts = &l->what;
	front_read(&g->client, &l->call);
}

static void ask_next(struct group_search *g, struct looking *l)
{
	if (is_over(g) || g->next == g->partitions)
		return;
	l->after[0] = '\0';
	ask(g, l, g->next++);
}

static bool is_member(const Tm__ListedAccount *a, const char *group)
{
	for (size_t i = 0; i < a->n_groups; i++)
		if (strcmp(a->groups[i], group) == 0)
			return true;
	return false;
}

/* A leader of an older version names all accounts, page after page. */
static void take(struct group_search *g, struct looking *l, const Tm__AccountList *page)
{
	for (size_t i = 0; i < page->n_accounts && !g->found; i++)
		g->found = is_member(page->accounts[i], g->group);
	if (is_over(g) || !page->more || page->n_accounts == 0) {
		ask_next(g, l);
		return;
	}
	g_strlcpy(l->after, page->accounts[page->n_accounts - 1]->name, sizeof(l->after));
	ask(g, l, l->call.read.partition);
}

static void on_frame(struct front_client *k, struct read_call *c, const Tm__ReadFrame *f)
{
	struct group_search *g = (struct group_search *)k;

	if (!f->end)
		return; /* a page is one frame */
	if (f->outcome != TM__OUTCOME__DONE || f->accounts == NULL)
		g->failure =
			f->outcome != TM__OUTCOME__DONE ? f->outcome : TM__OUTCOME__UNAVAILABLE;
	else
		take(g, (struct looking *)c, f->accounts);
	if (front_client_is_busy(k))
		return;
	if (g->dropped)
		search_free(g);
	else if (g->found)
		g->done(g->data, TM__OUTCOME__DONE);
	else
		g->done(g->data,
			g->failure != TM__OUTCOME__DONE ? g->failure : TM__OUTCOME__NO_ACCOUNT);
}

static const struct front_client_ops ops = { .read_frame = on_frame };

struct group_search *group_search_begin(struct session *s, const char *group,
					void (*done)(void *data, Tm__Outcome outcome), void *data)
{
	struct group_search *g = g_new0(struct group_search, 1);

	g->group = g_strdup(group);
	g->partitions = router_partitions(session_router(s));
	g->failure = TM__OUTCOME__DONE;
	g->done = done;
	g->data = data;
	front_client_init(&g->client, s->dialog.client.front, &ops, client_id_draw());
	for (unsigned i = 0; i < ACCOUNT_LIST_READS; i++)
		ask_next(g, &g->at[i]);
	return g;
}

void group_search_drop(struct group_search **gg)
{
	struct group_search *g = *gg;

	if (g == NULL)
		return;
	*gg = NULL;
	g->dropped = true;
	if (!front_client_is_busy(&g->client))
		search_free(g);
}
