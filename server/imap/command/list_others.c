#include "server/imap/command/list_others.h"

#include "server/config/config.h"
#include "server/imap/session/owners.h"
#include "server/imap/session/place.h"
#include "storage/base/limits.h"

#include <assert.h>
#include <glib.h>

/* One account that is asked. */
struct asked {
	struct read_call call; /* first */
	char *account;
	const char *current_name; /* with `list`; as in ReadFrame */
	Tm__MailboxList *list;    /* in the arena; NULL: nothing */
};

struct list_others {
	struct front_client client; /* first */
	struct arena arena;
	Tm__Asker *asker;
	Tm__ListMailboxes what;
	GHashTable *known; /* char *: accounts that were or will be asked */
	GPtrArray *asked;  /* struct asked *; the first `sent` were sent */
	guint sent, ended;
	Tm__Outcome outcome;
	void (*done)(void *data, Tm__Outcome outcome);
	void *data;
	bool dropped;
};

static void asked_free(gpointer data)
{
	struct asked *a = data;

	g_free(a->account);
	g_free(a);
}

static void others_free(struct list_others *o)
{
	front_client_done(&o->client);
	g_hash_table_destroy(o->known);
	g_ptr_array_free(o->asked, TRUE);
	arena_free(&o->arena);
	g_free(o);
}

static void send_next(struct list_others *o)
{
	while (o->sent < o->asked->len && o->sent - o->ended < LIST_OWNERS_AT_ONCE) {
		struct asked *a = g_ptr_array_index(o->asked, o->sent++);

		tm__read__init(&a->call.read);
		a->call.read.account = a->account;
		a->call.read.asker = o->asker;
		a->call.read.what_case = TM__READ__WHAT_LIST;
		a->call.read.list = &o->what;
		front_read(&o->client, &a->call);
	}
}

static void take_list(struct list_others *o, struct asked *a, const Tm__ReadFrame *f)
{
	if (f->list->n_mailboxes == 0)
		return;
	a->list = arena_copy_message(&o->arena, &f->list->base);
	a->current_name = arena_strdup(&o->arena, span_str(f->current_name));
}

static void on_frame(struct front_client *k, struct read_call *c, const Tm__ReadFrame *f)
{
	struct list_others *o = (struct list_others *)k;

	if (f->list != NULL && !o->dropped)
		take_list(o, (struct asked *)c, f);
	if (!f->end)
		return;
	o->ended++;
	if (f->outcome != TM__OUTCOME__DONE && f->outcome != TM__OUTCOME__NO_MAILBOX)
		o->outcome = f->outcome;
	if (!o->dropped)
		send_next(o);
	if (o->ended < o->sent)
		return;
	if (o->dropped)
		others_free(o);
	else
		o->done(o->data, o->outcome);
}

static const struct front_client_ops ops = { .read_frame = on_frame };

struct list_others *list_others_new(struct session *s, const Tm__ListMailboxes *what,
				    void (*done)(void *data, Tm__Outcome outcome), void *data)
{
	struct list_others *o = g_new0(struct list_others, 1);

	arena_init(&o->arena);
	o->asker = arena_copy_message(&o->arena, &s->guest.base);
	tm__list_mailboxes__init(&o->what);
	o->what.status = what->status;
	o->known = g_hash_table_new(g_str_hash, g_str_equal);
	o->asked = g_ptr_array_new_with_free_func(asked_free);
	o->outcome = TM__OUTCOME__DONE;
	o->done = done;
	o->data = data;
	front_client_init(&o->client, s->dialog.client.front, &ops, client_id_draw());
	return o;
}

/* Ask this one, too; once, however often it is said. */
static void add(struct list_others *o, const char *account)
{
	if (strcmp(account, o->asker->name) == 0 || g_hash_table_contains(o->known, account))
		return;
	struct asked *a = g_new0(struct asked, 1);

	a->account = g_strdup(account);
	g_hash_table_add(o->known, a->account);
	g_ptr_array_add(o->asked, a);
}

bool list_others_ask_all(struct list_others *o, struct session *s, const Tm__MailboxList *own)
{
	const struct config_strings *shared = place_shared_accounts(s);

	for (size_t i = 0; i < shared->count; i++)
		add(o, shared->at[i]);
	for (size_t i = 0; i < own->n_owners; i++)
		add(o, own->owners[i]);
	send_next(o);
	return o->sent > 0;
}

struct list_source list_own(const struct session *s, const Tm__MailboxList *own)
{
	return (struct list_source){ .account = s->dialog.who.account,
				     .names = s->parser.dialect.names,
				     .list = place_told(s, own, &s->command->arena) };
}

size_t list_others_sources(const struct list_others *o, struct session *s,
			   const Tm__MailboxList *own, struct list_source **ret)
{
	static const Tm__MailboxList nothing = TM__MAILBOX_LIST__INIT;
	size_t count = o->asked->len;
	struct list_source *to =
		arena_alloc(&s->command->arena, (count + 1) * sizeof(struct list_source));

	for (size_t i = 0; i < count; i++) {
		const struct asked *a = g_ptr_array_index(o->asked, i);

		if (a->list != NULL)
			(void)owners_learn(s, a->account, a->current_name);
		to[i + 1] = (struct list_source){
			.account = a->account,
			.name = arena_strdup(&s->command->arena,
					     span_str(place_account_name(s, a->account))),
			.list = a->list != NULL ? a->list : &nothing,
			.above = place_namespace(s, a->account)
		};
	}
	to[0] = list_own(s, own);
	*ret = to;
	return count + 1;
}

void list_others_drop(struct list_others **oo)
{
	struct list_others *o = *oo;

	if (o == NULL)
		return;
	*oo = NULL;
	o->dropped = true;
	if (o->ended == o->sent) {
		others_free(o);
		return;
	}
	for (guint i = 0; i < o->sent; i++) /* their ends come later */
		front_read_cancel(&o->client,
				  &((struct asked *)g_ptr_array_index(o->asked, i))->call);
}
