#include "server/imap/session/notify.h"

#include "server/config/config.h"
#include "server/imap/session/arrivals.h"
#include "server/imap/session/followed.h"
#include "server/imap/session/owners.h"
#include "server/imap/session/place.h"
#include "server/imap/session/state_charge.h"
#include "storage/base/limits.h"

#include <glib.h>
#include <stdlib.h>

struct notify {
	unsigned selected; /* enum notify_event */
	bool delayed;      /* SELECTED-DELAYED */
	struct buf items;
	struct notify_filter *filter; /* NULL: no other mailbox */
	struct followed *first;       /* one's own account, then others' */
	unsigned count;
	bool selected_due;
	struct memory_charge charge; /* for the names of all that are followed */

	/* While it is told. */
	struct followed *at; /* who is asked */
	plain_then *done;
	Tm__ListMailboxes list;
	bool setting, with_status; /* by NOTIFY SET */
	plain_then *set_done;
	Tm__Outcome outcome; /* of that */
	bool established;    /* one was successful */
};

/* ---- whose mailboxes ---- */

static struct followed *find(const struct notify *n, const char *account)
{
	struct followed *f = n == NULL ? NULL : n->first;

	while (f != NULL && strcmp(f->account, account) != 0)
		f = f->next;
	return f;
}

static void follow(struct session *s, const char *account)
{
	struct notify *n = s->notify;
	struct followed **end = &n->first, *f = find(n, account);

	while (f == NULL && *end != NULL)
		end = &(*end)->next;
	if (f == NULL) {
		*end = f = followed_new(s, account, n->first, n->filter);
		f->seq = n->setting ? 0 : 1; /* somebody shares now: all that he has is news */
		n->count++;
	}
	f->named = true;
}

/* After another NOTIFY SET some may not be meant any more. */
static void drop_unnamed(struct notify *n)
{
	for (struct followed **at = &n->first; *at != NULL;) {
		struct followed *f = *at;

		if (f->named) {
			at = &f->next;
			continue;
		}
		*at = f->next;
		followed_free(f);
		n->count--;
	}
}

/* "Other Users" and "Shared", of which only some subtree can be watched. */
static bool is_level(struct span name, const char *level)
{
	return span_eq(name, span_str(level));
}

struct named {
	struct session *session;
	const Tm__MailboxList *own;
};

static void follow_owners(struct session *s, struct span level, const Tm__MailboxList *own)
{
	const struct config_strings *shared = place_shared_accounts(s);

	for (size_t i = 0; i < shared->count && is_level(level, NAMESPACE_SHARED); i++)
		follow(s, shared->at[i]);
	for (size_t i = 0; i < own->n_owners && is_level(level, NAMESPACE_OTHERS); i++)
		follow(s, own->owners[i]);
}

static void follow_named(void *data, struct span name, bool below)
{
	struct named *d = data;
	struct place p = place_of(d->session, name, &d->session->command->arena);

	if (p.account != NULL)
		follow(d->session, p.account);
	else if (below)
		follow_owners(d->session, name, d->own);
}

/* Whose mailboxes may be watched, by what one's own account says. */
static void follow_others(struct session *s, const Tm__MailboxList *own)
{
	struct notify *n = s->notify;
	struct named d = { s, own };
	bool subscribed = notify_filter_wants_subscribed(n->filter) ||
			  (notify_filter_events(n->filter) & NOTIFY_SUBSCRIPTION_CHANGE) != 0;

	notify_filter_each_name(n->filter, follow_named, &d);
	for (size_t i = 0; i < own->n_subscriptions && subscribed; i++)
		follow_named(&d, span_str(own->subscriptions[i]), false);
	for (struct followed *f = n->first->next;
	     f != NULL && notify_filter_wants_subscribed(n->filter); f = f->next)
		followed_filter(f, n->filter);
}

/* ---- the end ---- */

static void clear(struct notify *n)
{
	while (n->first != NULL) {
		struct followed *f = n->first;

		n->first = f->next;
		followed_free(f);
	}
	memory_charge_lower(&n->charge, 0);
	n->count = 0;
	n->at = NULL;
	notify_filter_free(&n->filter);
	buf_free(&n->items);
	n->selected = 0;
	n->delayed = n->selected_due = false;
}

void notify_free(struct session *s)
{
	if (s->notify == NULL)
		return;
	clear(s->notify);
	g_free(s->notify);
	s->notify = NULL;
}

void notify_none(struct session *s)
{
	if (s->notify == NULL)
		s->notify = g_new0(struct notify, 1);
	s->notify->established = true;
	clear(s->notify);
}

/* 5.8: as after NOTIFY NONE, for who relies on an earlier NOTIFY SET. */
static void give_up(struct session *s)
{
	if (s->notify->established)
		response_status(session_out(s), (struct span){ 0 }, RESPONSE_OK,
				"NOTIFICATIONOVERFLOW",
				"Notifications have been turned off for all mailboxes");
	clear(s->notify);
}

/* ---- a round: each account of which something is due is asked once ---- */

static void next(struct session *s, struct command *c);

/* Subscriptions of others' mailboxes: by now it is known what these are. */
static void put_elsewhere(struct session *s)
{
	struct followed *own = s->notify->first;
	char **all = own == NULL ? NULL : own->elsewhere;

	for (size_t i = 0; all != NULL && all[i] != NULL; i++) {
		struct place p = place_of(s, span_str(all[i]), &s->command->arena);
		const struct followed *f = p.account == NULL ? NULL : find(s->notify, p.account);

		if (f != NULL && p.name != NULL)
			followed_put_list(f, p.name, NULL);
	}
	g_strfreev(all);
	if (own != NULL)
		own->elsewhere = NULL;
}

static void end(struct session *s, struct command *c)
{
	struct notify *n = s->notify;

	put_elsewhere(s);
	for (const struct followed *f = n->first; f != NULL && n->with_status; f = f->next)
		followed_put_status(f);
	n->with_status = false;
	n->at = NULL;
	n->done(s, c);
}

static size_t count_mailboxes(const struct notify *n)
{
	size_t count = 0;

	for (const struct followed *f = n->first; f != NULL; f = f->next)
		count += f->count;
	return count;
}

/* Returns false if the account has no memory left for the names. */
static bool charge(struct session *s)
{
	size_t bytes = 0;

	for (const struct followed *f = s->notify->first; f != NULL; f = f->next)
		bytes += f->name_bytes;
	return state_charge_set(s, &s->notify->charge, bytes);
}

/* Who has no account, or shares nothing, has no mailboxes as far as a guest knows. */
static bool has_none(const struct followed *f, Tm__Outcome outcome)
{
	return f != f->own &&
	       (outcome == TM__OUTCOME__NO_MAILBOX || outcome == TM__OUTCOME__NO_ACCOUNT ||
		outcome == TM__OUTCOME__NO_PERMISSION);
}

/* The subscriptions and the filter refer to the owner by name, so the round starts again. */
static void restart_with_new_name(struct session *s, struct command *c)
{
	struct notify *n = s->notify;

	followed_filter(n->at, n->filter);
	n->first->listseq = 0;
	n->first->due = true;
	n->at = NULL;
	next(s, c);
}

static void on_list(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct notify *n = s->notify;
	const Tm__MailboxList *list = f->list;
	Tm__MailboxList nothing = TM__MAILBOX_LIST__INIT;

	if (!f->end)
		return; /* there is one frame */
	if (has_none(n->at, f->outcome))
		list = &nothing;
	nothing.seq = 1; /* so that what comes is news */
	if (list == NULL) {
		if (n->at == n->first) /* without others' mailboxes NOTIFY SET goes on */
			n->outcome = f->outcome == TM__OUTCOME__DONE ? TM__OUTCOME__UNAVAILABLE
								     : f->outcome;
		n->at->due = n->at->due || c->hurried;
		front_ask_again(&n->at->watch);
		next(s, c);
		return;
	}
	if (list->n_mailboxes > 0 && owners_learn(s, n->at->account, f->current_name)) {
		restart_with_new_name(s, c);
		return;
	}
	if (n->at == n->first)
		list = place_told(s, list, &c->arena);
	followed_take(n->at, list);
	if (n->at == n->first && !list->only_changed)
		follow_others(s, list);
	if (n->count > NOTIFY_ACCOUNTS_MAX || count_mailboxes(n) > NOTIFY_MAILBOXES_MAX ||
	    !charge(s)) {
		n->outcome = TM__OUTCOME__LIMIT;
		if (!n->setting)
			give_up(s);
		n->done(s, c);
		return;
	}
	next(s, c);
}

static void ask(struct session *s, struct followed *f)
{
	struct notify *n = s->notify;
	Tm__Read *r = session_read_of(s, f->account);

	f->due = false;
	n->at = f;
	tm__list_mailboxes__init(&n->list);
	n->list.status = true;
	n->list.since = f->seq;
	n->list.known = f->listseq;
	r->what_case = TM__READ__WHAT_LIST;
	r->list = &n->list;
	session_send_read(s, on_list);
}

/* Those that come to be followed meanwhile stand behind the others. */
static void next(struct session *s, struct command *c)
{
	struct notify *n = s->notify;
	struct followed *f = n->at == NULL ? n->first : n->at->next;

	for (; f != NULL; f = f->next) {
		followed_watch(f); /* register first, ask afterwards */
		if (f->due)
			break;
	}
	if (f == NULL || c->hurried)
		end(s, c);
	else
		ask(s, f);
}

void notify_tell(struct session *s, plain_then *done)
{
	struct notify *n = s->notify;

	if (n == NULL || n->first == NULL) {
		done(s, s->command);
		return;
	}
	n->done = done;
	n->at = NULL;
	next(s, s->command);
}

/* ---- NOTIFY SET ---- */

static void on_set(struct session *s, struct command *c)
{
	struct notify *n = s->notify;
	n->setting = false;
	if (n->outcome == TM__OUTCOME__DONE) {
		n->established = true;
		drop_unnamed(n);
		(void)charge(s);
	} else {
		give_up(s);
	}
	n->set_done(s, c);
}

static void take_selected(struct session *s, const struct args_notify *a)
{
	struct notify *n = s->notify;

	n->selected = 0;
	n->delayed = false;
	buf_free(&n->items);
	for (uint32_t i = 0; i < a->group_count; i++) {
		const struct notify_group *g = &a->groups[i];

		if (g->of != NOTIFY_SELECTED && g->of != NOTIFY_SELECTED_DELAYED)
			continue;
		n->selected = g->events;
		n->delayed = g->of == NOTIFY_SELECTED_DELAYED;
	}
	if (a->has_items)
		fetch_items_encode(&a->items, &n->items);
	if (notify_tells_flags(s) && session_is_selected(s))
		view_release(&s->selected.view);
}

/* What was watched before goes on from where it was. */
void notify_set(struct session *s, const struct args_notify *a, plain_then *done)
{
	if (s->notify == NULL)
		s->notify = g_new0(struct notify, 1);
	struct notify *n = s->notify;
	struct notify_filter *filter = notify_filter_new(a);

	take_selected(s, a);
	for (struct followed *f = n->first; f != NULL; f = f->next) {
		followed_filter(f, filter);
		f->named = false;
	}
	if (n->first != NULL)
		n->first->listseq = 0; /* all names, to find who else is meant */
	notify_filter_free(&n->filter);
	n->filter = filter;
	n->outcome = TM__OUTCOME__DONE;
	n->setting = true;
	n->with_status = a->status;
	n->set_done = done;
	if (notify_filter_events(filter) != 0)
		follow(s, s->dialog.who.account);
	notify_tell(s, on_set);
}

Tm__Outcome notify_end_set(struct session *s)
{
	Tm__Outcome outcome = s->notify->outcome;

	if (!s->notify->established)
		notify_free(s);
	return outcome;
}

/* ---- the selected mailbox ---- */

bool notify_hides_selected(const struct session *s)
{
	return s->notify != NULL && s->notify->selected == 0;
}

bool notify_tells_flags(const struct session *s)
{
	return s->notify == NULL || (s->notify->selected & NOTIFY_FLAG_CHANGE) != 0;
}

bool notify_tells_notes(const struct session *s)
{
	return s->notify == NULL ? s->selected.annotate
				 : (s->notify->selected & NOTIFY_ANNOTATION_CHANGE) != 0;
}

struct span notify_items(const struct session *s)
{
	return s->notify == NULL ? (struct span){ 0 } : buf_span(&s->notify->items);
}

void notify_hint_selected(struct session *s, modseq newest)
{
	if (s->notify != NULL && session_is_selected(s) &&
	    (newest.v == 0 || newest.v > view_seen(&s->selected.view).v))
		s->notify->selected_due = true;
}

void notify_left(struct session *s)
{
	struct followed *f = find(s->notify, s->selected.account);

	if (f != NULL)
		followed_left(f, &s->selected);
}

/* ---- between commands ---- */

static void watch_selected(struct session *s)
{
	struct notify *n = s->notify;
	const struct selected *sel = &s->selected;

	if (n->selected == 0 || !session_is_selected(s) || s->dialog.client.watched != NULL)
		return;
	front_watch(&s->dialog.client, sel->account, session_asker(s, sel->account), sel->mailbox,
		    view_seen(&sel->view));
	n->selected_due = true;
}

bool notify_is_due(struct session *s)
{
	struct notify *n = s->notify;
	bool due = false;

	if (n == NULL)
		return false;
	watch_selected(s);
	for (struct followed *f = n->first; f != NULL; f = f->next) {
		followed_watch(f);
		due = due || f->due;
	}
	return due || n->selected_due;
}

enum cmd_tells notify_begin(struct session *s, bool *ret_selected)
{
	struct notify *n = s->notify;

	*ret_selected = n->selected_due && n->selected != 0 && session_is_selected(s);
	n->selected_due = false;
	return n->delayed ? TELLS_NO_EXPUNGE : TELLS_ALL;
}

void notify_again(struct session *s)
{
	struct notify *n = s->notify;

	n->selected_due = true;
	if (n->first != NULL)
		n->first->due = true; /* metadata_news.h comes behind it */
}

void notify_leave_loop(struct session *s)
{
	for (struct followed *f = s->notify == NULL ? NULL : s->notify->first; f != NULL;
	     f = f->next)
		followed_unwatch(f);
}

/* ---- annotations ---- */

bool notify_tells_metadata(struct session *s, const char *name)
{
	const struct notify *n = s->notify;

	if (n == NULL)
		return true;
	if (*name == '\0')
		return (notify_filter_events(n->filter) & NOTIFY_SERVER_METADATA) != 0;
	return n->first != NULL && (followed_wants(n->first, name) & NOTIFY_MAILBOX_METADATA) != 0;
}

static bool is_annotated(const struct followed *f)
{
	for (size_t i = 0; i < f->count; i++)
		if ((f->at[i].events & NOTIFY_MAILBOX_METADATA) != 0)
			return true;
	return false;
}

struct followed *notify_next_annotated(const struct session *s, struct followed *f)
{
	if (f == NULL)
		f = s->notify == NULL ? NULL : s->notify->first;
	if (f != NULL)
		f = f->next;
	while (f != NULL && !is_annotated(f))
		f = f->next;
	return f;
}

bool notify_has_metadata_news(const struct session *s, modseq known)
{
	return s->notify != NULL && s->notify->first != NULL &&
	       s->notify->first->listseq != known.v;
}

/* ---- what the session did itself ---- */

void notify_own_created(struct session *s, const char *account, const char *name, uint64_t id,
			uint32_t uidvalidity)
{
	struct followed *f = find(s->notify, account);

	if (f != NULL)
		followed_own_created(f, name, id, uidvalidity);
}

void notify_own_deleted(struct session *s, const char *account, const char *name)
{
	struct followed *f = find(s->notify, account);

	if (f != NULL)
		followed_own_deleted(f, name);
}

void notify_own_renamed(struct session *s, const char *account, const char *from, const char *to)
{
	struct followed *f = find(s->notify, account);

	if (f != NULL)
		followed_own_renamed(f, from, to);
}

void notify_own_subscribed(struct session *s, const char *name, bool on)
{
	struct followed *f = find(s->notify, s->dialog.who.account);

	if (f != NULL)
		followed_own_subscribed(f, name, on);
}

void notify_own_added(struct session *s, const char *account, const Tm__UidResult *r,
		      uint32_t messages)
{
	struct followed *f = find(s->notify, account);

	if (session_has_selected(s, account, r->mailbox))
		arrivals_own(s, r->first_uid, r->first_uid + messages - 1);
	else if (f != NULL)
		followed_own_added(f, r, messages);
}
