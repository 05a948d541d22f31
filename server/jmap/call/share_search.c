#include "server/jmap/call/share_search.h"

#include "server/front/ask.h"
#include "server/jmap/form/jmap_limits.h"
#include "storage/base/clock.h"

#include <glib.h>
#include <xxhash.h>

struct asked_owner {
	struct share_search *search;
	struct share share; /* number 0: it shares nothing */
	Tm__Asker *asker;   /* in the arena of its ask */
	bool is_silent;
};

struct share_search {
	struct share_lists *all;
	struct arena arena;
	struct jmap_guest guest;
	struct share_list *before; /* NULL: there is none */
	uint64_t begun_ns;
	struct asked_owner *owners;
	size_t count, sent, ended;
	void (*done)(void *data);
	void *data;
};

static struct share_key key_of(const struct share_search *s)
{
	return (struct share_key){ s->guest.name, s->guest.own->account };
}

/* ---- the list ---- */

static void add_share(struct share_list *l, const struct share *one)
{
	l->at[l->count] = *one;
	l->at[l->count].name = g_strdup(one->name);
	l->at[l->count++].owner = g_strdup(one->owner);
	if (strcmp(one->name, one->owner) != 0) /* a rename changes the session's state */
		l->hash = XXH3_64bits_withSeed(one->name, strlen(one->name), l->hash);
	l->hash = XXH3_64bits_withSeed(one->id, strlen(one->id), l->hash + one->is_read_only);
}

/* The more owners there are, the more seldom they are asked. */
static void finish(struct share_search *s)
{
	struct share_list *l = share_list_new(s->count);

	l->begun_ns = s->begun_ns;
	l->is_whole = true;
	for (size_t i = 0; i < s->count; i++) {
		const struct asked_owner *o = &s->owners[i];
		const struct share *one =
			o->is_silent ? share_list_owner(s->before, o->share.owner) : &o->share;

		if (one != NULL && one->number != 0)
			add_share(l, one);
		if (o->is_silent && one == NULL && (s->before == NULL || !s->before->is_whole))
			l->is_whole = false;
	}
	share_lists_put(
		s->all, key_of(s), &l,
		MAX(JMAP_SHARES_GOOD_MILLISECONDS, s->count * JMAP_OWNER_GOOD_MILLISECONDS));
	if (s->done != NULL)
		s->done(s->data);
	share_list_drop(&s->before);
	arena_free(&s->arena);
	g_free(s);
}

/* ---- asking ---- */

static void ask_owners(struct share_search *s);

static void end_owner(struct asked_owner *o)
{
	struct share_search *s = o->search;

	if (++s->ended == s->count)
		finish(s);
	else
		ask_owners(s);
}

/* If that has failed, /changes says so and follows it. */
static void on_followed(void *data, struct ask *a, const Tm__OpResult *r)
{
	(void)a;
	(void)r;
	end_owner(data);
}

static void on_overview(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct asked_owner *o = data;
	struct share *one = &o->share;

	if (f->overview == NULL) {
		o->is_silent = f->outcome != TM__OUTCOME__NO_MAILBOX;
		end_owner(o);
		return;
	}
	one->name = f->current_name[0] == '\0'
			    ? one->owner
			    : arena_strdup(&o->search->arena, span_str(f->current_name));
	one->number = f->overview->account;
	one->is_read_only = f->overview->read_only;
	(void)jmap_account_id(o->search->guest.front, one->owner, one->number, one->id);
	const struct share *known = share_list_owner(o->search->before, one->owner);

	if (known != NULL && known->number == one->number) {
		end_owner(o);
		return;
	}
	ask_op(a, one->owner, TM__OP__WHAT_FOLLOW_ACCOUNT)->asker = o->asker;
	ask_send_op(a, on_followed, o);
}

static void ask_owners(struct share_search *s)
{
	while (s->sent < s->count && s->sent - s->ended < LIST_OWNERS_AT_ONCE) {
		struct asked_owner *o = &s->owners[s->sent++];
		struct ask *a = ask_new(front_loop(s->guest.front));

		o->asker = &jmap_shared_make(&s->guest, o->share.owner, 0, ask_arena(a))->asker;
		ask_read(a, o->share.owner, TM__READ__WHAT_OVERVIEW)->asker = o->asker;
		ask_send_read(a, on_overview, o);
	}
}

struct share_search *share_search_begin(struct share_lists *all, const struct jmap_guest *g,
					void (*done)(void *data), void *data)
{
	struct share_search *s = g_new0(struct share_search, 1);
	struct arena *a = &s->arena;

	arena_init(a);
	s->all = all;
	s->guest = (struct jmap_guest){ g->front, arena_strdup(a, span_str(g->name)),
					arena_copy_message(a, &g->own->base) };
	s->before = share_lists_get(all, key_of(s));
	s->begun_ns = clock_boot_ns();
	char **owners = jmap_owners(&s->guest, a, &s->count);

	if (s->count == 0) {
		finish(s);
		return NULL;
	}
	s->done = done;
	s->data = data;
	s->owners = arena_alloc(a, s->count * sizeof(*s->owners));
	for (size_t i = 0; i < s->count; i++)
		s->owners[i] = (struct asked_owner){ .search = s, .share.owner = owners[i] };
	ask_owners(s);
	return s;
}

void share_search_drop(struct share_search **s)
{
	if (*s != NULL)
		(*s)->done = NULL;
	*s = NULL;
}

/* ---- in the background ---- */

struct background {
	struct share_lists *all;
	struct jmap_guest guest;
};

static void on_own(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct background *b = data;

	(void)a;
	b->guest.own = f->overview;
	if (f->overview != NULL && !front_is_stopping(b->guest.front))
		(void)share_search_begin(b->all, &b->guest, NULL, NULL);
}

void share_search_if_due(struct share_lists *all, const struct dialog *d)
{
	if (!share_lists_claim(all, share_key_of(d), loop_now_ms(d->loop)))
		return;
	struct ask *a = ask_new(d->loop);
	struct background *b = arena_alloc(ask_arena(a), sizeof(*b));
	Tm__Read *read = ask_read(a, d->who.account, TM__READ__WHAT_OVERVIEW);

	*b = (struct background){ all, { d->client.front, read->account, NULL } };
	read->asker = arena_copy_message(ask_arena(a), &d->who.asker.base);
	jmap_ask_sharing(read->overview);
	ask_send_read(a, on_own, b);
}
