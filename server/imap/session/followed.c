/* followed.c: the numbers of mailboxes; their names: followed_names.c. */
#include "server/imap/session/followed.h"

#include "server/imap/session/metadata_news.h"
#include "server/imap/session/place.h"
#include "storage/base/bisect.h"

#include <glib.h>
#include <stdlib.h>

/* ---- looking ---- */

struct followed_mailbox *followed_find(const struct followed *f, const char *name)
{
	struct bisect b = bisect_all(f->count);

	while (bisect_next(&b))
		bisect_go(&b, strcmp(f->at[b.at].name, name) < 0);
	return b.lo < f->count && strcmp(f->at[b.lo].name, name) == 0 ? &f->at[b.lo] : NULL;
}

static struct followed_mailbox *find_id(const struct followed *f, uint64_t id)
{
	for (size_t i = 0; i < f->count; i++)
		if (f->at[i].id == id)
			return &f->at[i];
	return NULL;
}

struct span followed_full_name(const struct followed *f, const char *name, struct buf *out)
{
	return place_full_name(f->session, f->account, name, out);
}

/* ---- what is told ---- */

/* What a client has to hear that knows `was` (RFC 5465 5.1 to 5.3). */
static unsigned items_of_news(const struct followed *f, const struct followed_mailbox *m,
			      const struct mailbox_numbers *was)
{
	const struct mailbox_numbers *is = &m->now;
	bool aware = f->session->aware;
	unsigned items = 0;

	if ((m->events & NOTIFY_OF_MESSAGES) == 0)
		return 0;
	if (is->uidvalidity != was->uidvalidity)
		items |= STATUS_UIDVALIDITY | STATUS_MESSAGES | STATUS_UIDNEXT;
	if (is->messages != was->messages || is->uidnext != was->uidnext)
		items |= STATUS_MESSAGES | STATUS_UIDNEXT;
	if ((m->events & (NOTIFY_FLAG_CHANGE | NOTIFY_ANNOTATION_CHANGE)) != 0 && aware &&
	    is->modseq != was->modseq)
		items |= STATUS_UIDVALIDITY;
	if ((m->events & NOTIFY_FLAG_CHANGE) != 0 &&
	    (m->own_unseen ? is->modseq != was->modseq : is->unseen != was->unseen))
		items |= STATUS_UNSEEN;
	return items != 0 && aware ? items | STATUS_HIGHESTMODSEQ : items;
}

static void put_status(const struct followed *f, const struct followed_mailbox *m, unsigned items)
{
	const struct {
		unsigned item;
		const char *name;
		uint64_t v;
	} numbers[] = {
		{ STATUS_MESSAGES, " MESSAGES ", m->now.messages },
		{ STATUS_UIDNEXT, " UIDNEXT ", m->now.uidnext },
		{ STATUS_UIDVALIDITY, " UIDVALIDITY ", m->now.uidvalidity },
		{ STATUS_UNSEEN, " UNSEEN ", m->now.unseen },
		{ STATUS_HIGHESTMODSEQ, " HIGHESTMODSEQ ", m->now.modseq },
	};
	struct buf *out = session_out(f->session);
	struct buf name = { 0 };
	const char *before = " (";

	buf_puts(out, "* STATUS ");
	session_put_name(f->session, followed_full_name(f, m->name, &name));
	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
		if ((items & numbers[i].item) == 0)
			continue;
		buf_puts(out, before);
		buf_puts(out, numbers[i].name + (*before != '\0' ? 1 : 0));
		buf_put_u64(out, numbers[i].v);
		before = "";
	}
	buf_puts(out, ")\r\n");
	buf_free(&name);
}

static bool is_selected(const struct followed *f, const struct followed_mailbox *m)
{
	return session_has_selected(f->session, f->account, m->id);
}

static void put_owed(struct followed_mailbox *m, const struct followed *f)
{
	if (m->owed != 0 && m->readable && !is_selected(f, m))
		put_status(f, m, m->owed);
	m->owed = 0;
}

void followed_put_status(const struct followed *f)
{
	for (size_t i = 0; i < f->count; i++) {
		const struct followed_mailbox *m = &f->at[i];
		unsigned items = STATUS_MESSAGES | STATUS_UIDNEXT | STATUS_UIDVALIDITY;

		if ((m->events & (NOTIFY_FLAG_CHANGE | NOTIFY_ANNOTATION_CHANGE)) != 0)
			items |= STATUS_HIGHESTMODSEQ;
		if ((m->events & NOTIFY_OF_MESSAGES) != 0 && m->readable && !is_selected(f, m))
			put_status(f, m, items);
	}
}

/* ---- taking over ---- */

static void take_numbers(struct followed *f, const Tm__ListedMailbox *from)
{
	struct followed_mailbox *m = followed_find(f, from->row->name);
	const Tm__CountersRow *c = from->counters;
	struct mailbox_numbers was;

	if (m == NULL)
		return; /* a list contradicts itself */
	m->readable = c != NULL;
	if (c == NULL)
		return;
	was = m->now;
	m->now = (struct mailbox_numbers){ c->highestmodseq, from->row->uidvalidity, c->uidnext,
					   c->exists, c->unseen };
	if (m->told)
		m->owed |= (uint8_t)items_of_news(f, m, &was);
	m->told = true;
	m->own_unseen = false;
	put_owed(m, f);
}

void followed_take(struct followed *f, const Tm__MailboxList *list)
{
	if (!list->only_changed)
		followed_take_names(f, list);
	for (size_t i = 0; i < list->n_mailboxes; i++)
		take_numbers(f, list->mailboxes[i]);
	for (size_t i = 0; i < f->count && (f->owes || f->filtered); i++) {
		f->at[i].told = true;
		put_owed(&f->at[i], f);
	}
	f->owes = f->filtered = false;
	f->seq = list->seq;
	f->listseq = list->listseq;
}

void followed_filter(struct followed *f, const struct notify_filter *filter)
{
	f->filter = filter;
	f->filtered = f->due = true;
	for (size_t i = 0; i < f->count; i++) {
		struct followed_mailbox *m = &f->at[i];

		m->told = m->told && (m->events & NOTIFY_OF_MESSAGES) != 0;
		m->events = (uint8_t)followed_wants(f, m->name);
	}
}

/* What it was told there may be more than the last answer has, or less. */
void followed_left(struct followed *f, const struct selected *sel)
{
	struct followed_mailbox *m = find_id(f, sel->mailbox.v);
	struct mailbox_numbers known;

	if (m == NULL || !m->readable)
		return;
	known = (struct mailbox_numbers){ view_told(&sel->view).v, sel->uidvalidity,
					  view_uidnext(&sel->view), view_exists(&sel->view),
					  m->now.unseen };
	m->told = true;
	if (known.modseq >= m->now.modseq) {
		m->own_unseen = m->own_unseen || known.modseq > m->now.modseq;
		m->now = known;
		return;
	}
	m->owed = (uint8_t)items_of_news(f, m, &known);
	if (m->owed != 0)
		f->owes = f->due = true;
}

/* ---- what the session did itself ---- */

/* The answer says what the mod-sequence was before: so it is known whether it was the only op. */
void followed_own_added(struct followed *f, const Tm__UidResult *r, uint32_t messages)
{
	struct followed_mailbox *m = find_id(f, r->mailbox);
	uint64_t before = r->before != 0 ? r->before : r->modseq - 1;

	if (m == NULL || !m->told || m->owed != 0 || m->now.uidvalidity != r->uidvalidity ||
	    m->now.modseq != before || m->now.uidnext != r->first_uid)
		return;
	m->now.modseq = r->modseq;
	m->now.uidnext += messages;
	m->now.messages += messages;
	m->own_unseen = true;
}

/* ---- life ---- */

static void on_changed(struct front_client *k, modseq newest)
{
	struct followed *f = (struct followed *)k;

	if (newest.v != 0 && newest.v == f->seq)
		return; /* known already */
	f->due = true;
	session_wake(f->session);
}

static const struct front_client_ops ops = { .mailbox_changed = on_changed };

struct followed *followed_new(struct session *s, const char *account, const struct followed *own,
			      const struct notify_filter *filter)
{
	struct followed *f = g_new0(struct followed, 1);

	f->session = s;
	f->own = own == NULL ? f : own;
	f->account = account == s->dialog.who.account ? s->dialog.who.account : g_strdup(account);
	f->filter = filter;
	return f;
}

void followed_free_names(struct followed_mailbox *at, size_t count)
{
	for (size_t i = 0; i < count; i++)
		g_free(at[i].name);
	g_free(at);
}

void followed_free(struct followed *f)
{
	followed_unwatch(f);
	if (f->account != f->session->dialog.who.account)
		g_free(f->account);
	metadata_known_free(&f->metadata);
	followed_free_names(f->at, f->count);
	g_strfreev(f->subscriptions);
	g_strfreev(f->declined);
	g_strfreev(f->elsewhere);
	g_free(f);
}

void followed_watch(struct followed *f)
{
	if (f->watch.front != NULL)
		return;
	front_client_init(&f->watch, f->session->dialog.client.front, &ops,
			  f->session->dialog.client.id);
	front_watch(&f->watch, f->account, session_asker(f->session, f->account),
		    account_all_as_watched(f->account), (modseq){ f->seq });
	f->due = true;
}

void followed_unwatch(struct followed *f)
{
	front_client_done(&f->watch);
}
