#include "server/jmap/call/account_open.h"

#include "server/dialog/mailbox_ref.h"
#include "server/jmap/call/share_search.h"

/* In dialog_arena(). */
struct account_opening {
	const char *id; /* NULL: none is wanted */
	account_then *then;
	struct jmap_guest guest;
	struct share_search *search;
};

static void finish(struct jmap_session *s, Tm__Outcome outcome, struct jmap_shared *account)
{
	account_then *then = s->opening->then;

	s->opening = NULL;
	then(s, outcome, account);
}

/* NULL: the list has no such id. *ret_is_whole: then there is none. */
static struct jmap_shared *find(struct jmap_session *s, bool *ret_is_whole)
{
	const struct account_opening *o = s->opening;
	struct dialog *d = &s->http.dialog;
	struct share_list *l = share_lists_get(jmap_of(s)->shares, share_key_of(d));
	const struct share *one = o->id == NULL ? NULL : share_list_find(l, o->id);
	struct jmap_shared *account = NULL;

	if (one != NULL && place_sharing_on(d->client.front))
		account = jmap_shared_make(&o->guest, one->owner, one->number, dialog_arena(d));
	*ret_is_whole = l != NULL && l->is_whole;
	share_list_drop(&l);
	return account;
}

static void on_searched(void *data)
{
	struct jmap_session *s = data;
	bool is_whole;
	struct jmap_shared *account = find(s, &is_whole);

	s->opening->search = NULL;
	if (!dialog_is_heard(&s->http.dialog))
		return;
	if (account != NULL || (is_whole && s->opening->id == NULL))
		finish(s, TM__OUTCOME__DONE, account);
	else
		finish(s, is_whole ? TM__OUTCOME__NO_MAILBOX : TM__OUTCOME__UNAVAILABLE, NULL);
}

static void on_own(struct dialog *d, const Tm__ReadFrame *f)
{
	struct jmap_session *s = (struct jmap_session *)d;
	struct account_opening *o = s->opening;
	bool is_whole;

	if (f->overview == NULL) {
		finish(s, TM__OUTCOME__UNAVAILABLE, NULL);
		return;
	}
	o->guest = (struct jmap_guest){ d->client.front, d->who.account, f->overview };
	struct jmap_shared *account = find(s, &is_whole);

	if (account != NULL) {
		finish(s, TM__OUTCOME__DONE, account);
		return;
	}
	o->guest.own = arena_copy_message(dialog_arena(d), &f->overview->base);
	o->search = share_search_begin(jmap_of(s)->shares, &o->guest, on_searched, s);
	if (o->search == NULL)
		on_searched(s);
}

static void begin(struct jmap_session *s, const char *id, account_then *then)
{
	struct dialog *d = &s->http.dialog;

	s->opening = arena_alloc(dialog_arena(d), sizeof(*s->opening));
	*s->opening = (struct account_opening){ .id = id, .then = then };
	if (!dialog_is_heard(d))
		return; /* account_open_closed() follows */
	jmap_ask_sharing(dialog_read(d, TM__READ__WHAT_OVERVIEW)->overview);
	dialog_send_read(d, on_own);
}

void account_open(struct jmap_session *s, const char *id, account_then *then)
{
	struct dialog *d = &s->http.dialog;

	if (jmap_is_own_id(d, id))
		then(s, TM__OUTCOME__DONE, NULL);
	else
		begin(s, arena_strdup(dialog_arena(d), span_str(id)), then);
}

void account_list(struct jmap_session *s, account_then *then)
{
	begin(s, NULL, then);
}

void account_open_closed(struct jmap_session *s)
{
	if (s->opening == NULL)
		return;
	share_search_drop(&s->opening->search);
	s->opening = NULL;
	dialog_go_on(&s->http.dialog);
}

Tm__Read *account_read(struct jmap_session *s, Tm__Read__WhatCase what)
{
	Tm__Read *read = dialog_read(&s->http.dialog, what);

	if (s->shared != NULL) {
		read->account = (char *)(uintptr_t)s->shared->name;
		read->asker = &s->shared->asker;
	}
	return read;
}
