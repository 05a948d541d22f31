#include "server/jmap/share_watch.h"

#include "server/front/ask.h"
#include "storage/base/encode.h"

#include <glib.h>
#include <xxhash.h>

struct watched_owner {
	struct front_client watch; /* first; all changes of the account */
	struct share_watches *all;
	char *name;
	char id[JMAP_ID_BYTES]; /* "": it shares nothing */
	uint64_t asked_as;      /* a hash of the Asker */
	struct ask *ask;        /* NULL: none is under way */
	bool is_due;
	bool is_first; /* it was there from the beginning, and has not answered yet */
};

struct share_watches {
	struct share_watcher watcher;
	GPtrArray *owners; /* struct watched_owner; NULL: before the first look */
};

struct share_watches *share_watches_new(const struct share_watcher *w)
{
	struct share_watches *all = g_new0(struct share_watches, 1);

	all->watcher = *w;
	return all;
}

static void free_owner(gpointer data)
{
	struct watched_owner *o = data;

	ask_drop(&o->ask);
	front_client_done(&o->watch);
	g_free(o->name);
	g_free(o);
}

void share_watches_free(struct share_watches **all)
{
	if (*all != NULL && (*all)->owners != NULL)
		(void)g_ptr_array_free((*all)->owners, TRUE);
	g_free(*all);
	*all = NULL;
}

/* ---- one owner ---- */

static void on_changed(struct front_client *k, modseq newest)
{
	struct watched_owner *o = (struct watched_owner *)k;

	(void)newest;
	o->is_due = true;
	o->all->watcher.is_due(o->all->watcher.data);
}

static const struct front_client_ops watch_ops = { .mailbox_changed = on_changed };

/* True: it has begun or ceased to share. */
static bool take_answer(struct watched_owner *o, const Tm__ReadFrame *f)
{
	const struct share_watcher *w = &o->all->watcher;
	char id[JMAP_ID_BYTES] = "";

	if (f->overview != NULL)
		(void)jmap_account_id(w->front, o->name, f->overview->account, id);
	bool differs = !o->is_first && strcmp(id, o->id) != 0;

	if (differs)
		told_states_forget(w->told, o->id);
	if (f->overview != NULL)
		told_states_take_mail(w->told, id, f->state, f->overview->arrived, !o->is_first);
	memcpy(o->id, id, sizeof(id));
	o->is_first = false;
	return differs;
}

static void on_answer(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct watched_owner *o = data;
	const struct share_watcher *w = &o->all->watcher;
	bool is_answer = f->overview != NULL || f->outcome == TM__OUTCOME__NO_MAILBOX;
	bool differs = is_answer && take_answer(o, f);

	(void)a;
	o->ask = NULL;
	o->is_due = o->is_due || !is_answer;
	if (o->is_due)
		w->is_due(w->data);
	w->answered(w->data, differs);
}

/* Groups, subscriptions and what is declined count for the state, too. */
static uint64_t hash_of(const Tm__Asker *asker, struct arena *a)
{
	struct span packed = encode_arena(a, &asker->base);

	return XXH3_64bits(packed.at, packed.bytes);
}

/* The watch comes first (rule W7). */
static void look(struct watched_owner *o, const struct jmap_guest *g, struct arena *scratch)
{
	struct front *front = o->all->watcher.front;
	const Tm__Asker *asker = &jmap_shared_make(g, o->name, 0, scratch)->asker;
	uint64_t hash = hash_of(asker, scratch);

	if (o->watch.front == NULL) {
		front_client_init(&o->watch, front, &watch_ops, (client_id){ { 0 } });
		front_watch(&o->watch, o->name, asker, account_all_as_watched(o->name),
			    (modseq){ 0 });
	}
	o->is_due = o->is_due || hash != o->asked_as;
	if (!o->is_due || o->ask != NULL)
		return;
	o->is_due = false;
	o->asked_as = hash;
	o->ask = ask_new(front_loop(front));
	Tm__Read *read = ask_read(o->ask, o->name, TM__READ__WHAT_OVERVIEW);

	read->asker = arena_copy_message(ask_arena(o->ask), &asker->base);
	read->overview->state = true;
	ask_send_read(o->ask, on_answer, o);
}

/* ---- all ---- */

/* It keeps what is known of it. */
static struct watched_owner *take_owner(struct share_watches *all, const char *name)
{
	for (guint i = 0; all->owners != NULL && i < all->owners->len; i++)
		if (strcmp(((struct watched_owner *)all->owners->pdata[i])->name, name) == 0)
			return g_ptr_array_steal_index(all->owners, i);
	struct watched_owner *o = g_new0(struct watched_owner, 1);

	o->all = all;
	o->name = g_strdup(name);
	o->is_due = true;
	o->is_first = all->owners == NULL;
	return o;
}

void share_watches_look(struct share_watches *all, const struct jmap_guest *g)
{
	GPtrArray *now = g_ptr_array_new_with_free_func(free_owner);
	struct arena scratch;
	size_t count;

	arena_init(&scratch);
	char **names = jmap_owners(g, &scratch, &count);

	for (size_t i = 0; i < count && i < NOTIFY_ACCOUNTS_MAX; i++)
		g_ptr_array_add(now, take_owner(all, names[i]));
	for (guint i = 0; all->owners != NULL && i < all->owners->len; i++)
		told_states_forget(all->watcher.told,
				   ((struct watched_owner *)all->owners->pdata[i])->id);
	if (all->owners != NULL)
		(void)g_ptr_array_free(all->owners, TRUE);
	all->owners = now;
	for (guint i = 0; i < now->len; i++)
		look(now->pdata[i], g, &scratch);
	arena_free(&scratch);
}

unsigned share_watches_count(const struct share_watches *all)
{
	return all->owners == NULL ? 0 : all->owners->len;
}

bool share_watches_are_asking(const struct share_watches *all)
{
	for (guint i = 0; all->owners != NULL && i < all->owners->len; i++)
		if (((const struct watched_owner *)all->owners->pdata[i])->ask != NULL)
			return true;
	return false;
}
