/* cmd_status.c: STATUS (RFC 3501 6.3.10 and what extends it). From the mailbox's rows; of the
 * selected mailbox the news are told first, and what was told is what counts (K2). RECENT is no
 * row: it is counted, only if asked for.
 *
 * Steps: status_run(), with the news first if the mailbox is the selected one; ask() and on_row();
 * count_recent() and on_uids() if needed; end() answers. */
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/status_answer.h"
#include "server/imap/session/place.h"
#include "server/imap/session/sync.h"
#include "storage/base/right_bits.h"

struct status_state {
	struct place place;
	struct status_facts facts;
	bool denied;
	Tm__ListMailboxes list;
	Tm__Known known;
};

static void end(struct session *s, struct command *c)
{
	const struct args_status *a = &c->imap->u.status;
	struct status_state *st = c->state;

	status_put(s, a->mailbox.utf8, a->items, &st->facts);
	session_answer(s, RESPONSE_OK, NULL, "STATUS completed");
}

static void on_uids(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct status_state *st = c->state;

	if (f->changes != NULL)
		st->facts.recent = status_count_recent(f->changes);
	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE)
		answer_failed(s, f->outcome, f->text, ABOUT_MAILBOX);
	else
		end(s, c);
}

static void count_recent(struct session *s, struct command *c)
{
	struct status_state *st = c->state;
	Tm__Read *r = session_read_of(s, st->place.account);

	tm__known__init(&st->known);
	r->name = (char *)(uintptr_t)st->place.name;
	r->known = &st->known;
	session_send_read(s, on_uids);
}

static void on_row(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct status_state *st = c->state;
	bool count = false;

	if (f->list != NULL && f->list->n_mailboxes > 0) {
		const Tm__ListedMailbox *m = f->list->mailboxes[0];

		st->denied = m->counters == NULL && (m->rights & RIGHT_LOOKUP) != 0;
		if (m->counters != NULL) {
			status_facts_fill(s, st->place.account, m, &st->facts);
			count = status_must_count_recent(s, st->place.account, m,
							 c->imap->u.status.items);
		}
	}
	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE)
		answer_failed(s, f->outcome, f->text, ABOUT_MAILBOX);
	else if (st->denied)
		answer_failed(s, TM__OUTCOME__NO_PERMISSION, NULL, ABOUT_MAILBOX);
	else if (st->facts.mailbox == 0)
		answer_failed(s, TM__OUTCOME__NO_MAILBOX, NULL, ABOUT_MAILBOX);
	else if (count)
		count_recent(s, c);
	else
		end(s, c);
}

static void ask(struct session *s, struct command *c)
{
	struct status_state *st = c->state;
	Tm__Read *r = session_read_of(s, st->place.account);

	tm__list_mailboxes__init(&st->list);
	st->list.status = true;
	st->list.only = (char *)(uintptr_t)st->place.name;
	r->what_case = TM__READ__WHAT_LIST;
	r->list = &st->list;
	session_send_read(s, on_row);
}

void status_run(struct session *s, struct command *c)
{
	const struct args_status *a = &c->imap->u.status;

	struct status_state *st = arena_zalloc(&c->arena, sizeof(*st));

	c->state = st;
	if (a->mailbox.fault != MAILBOX_NAME_GOOD) {
		answer_bad_name(s, &a->mailbox);
		return;
	}
	st->place = place_of(s, a->mailbox.utf8, &c->arena);
	if (st->place.name == NULL) {
		answer_no_place(s);
		return;
	}
	if ((a->items & STATUS_HIGHESTMODSEQ) != 0)
		session_become_aware(s);
	if (session_is_selected(s) && span_eq(span_str(s->selected.name), a->mailbox.utf8))
		sync_now(s, ask);
	else
		ask(s, c);
}
