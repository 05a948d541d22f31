#include "server/jobs/share_sweep.h"

#include "storage/base/limits.h"

#include <glib.h>
#include <string.h>

struct share_cleaner {
	struct sweep *sweep;
	unsigned partition;
	share_cleaner_then *then;
	void *data;
	bool has_failed;
	const Tm__AccountList *page; /* lives as long as its ask */
	size_t next;                 /* of its accounts */
};

/* The notes of one account; in the arena of its page. */
struct notes {
	struct sweep *sweep;
	struct share_cleaner *cleaner; /* NULL: the sweep lists the accounts itself */
	const Tm__ListedAccount *holder;
	size_t next;
};

static void list(const struct front *f, Tm__ListAccounts *l)
{
	(void)f;
	l->shares = true;
}

static void on_rights(void *data, struct ask *a, const Tm__ReadFrame *f);
static void next_holder(struct share_cleaner *s, struct ask *a);

static void record_outcome(const struct notes *n, Tm__Outcome outcome)
{
	if (n->cleaner != NULL && outcome != TM__OUTCOME__DONE &&
	    outcome != TM__OUTCOME__NO_ACCOUNT)
		n->cleaner->has_failed = true;
}

/* "anyone" of "/anyone/3"; else the account's name itself. */
static char *identifier_of(struct ask *a, const char *holder)
{
	const char *end = strrchr(holder, '/');

	return arena_strdup(ask_arena(a),
			    end == NULL || end == holder
				    ? span_str(holder)
				    : span_of(holder + 1, (size_t)(end - holder - 1)));
}

static void ask_next(struct notes *n, struct ask *a)
{
	const Tm__ListedAccount *holder = n->holder;

	if (n->next == holder->n_shares || front_is_stopping(sweep_front(n->sweep))) {
		if (n->cleaner != NULL)
			next_holder(n->cleaner, a);
		else
			sweep_next(n->sweep, a);
		return;
	}
	Tm__ReadRights *rights =
		ask_read(a, holder->shares[n->next]->owner, TM__READ__WHAT_RIGHTS)->rights;
	rights->identifier = identifier_of(a, holder->name);
	rights->account = holder->name[0] == '/' ? 0 : holder->id;
	ask_send_read(a, on_rights, n);
}

static void on_forgotten(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct notes *n = data;

	record_outcome(n, r->outcome);
	sweep_count(n->sweep, r->outcome == TM__OUTCOME__DONE);
	n->next++;
	ask_next(n, a);
}

static void forget(struct notes *n, struct ask *a, const Tm__ListedShare *note)
{
	Tm__NoteShare *gone = ask_op(a, n->holder->name, TM__OP__WHAT_NOTE_SHARE)->note_share;

	gone->owner = note->owner;
	gone->account = note->account;
	gone->listseq = note->listseq;
	gone->forget = true;
	ask_send_op(a, on_forgotten, n);
}

/* Has the owner nothing for it, as of later than the note? */
static bool is_over(const Tm__ListedShare *note, const Tm__ReadFrame *f)
{
	const Tm__RightsAnswer *r = f->rights;

	if (f->outcome == TM__OUTCOME__NO_ACCOUNT)
		return true;
	return f->outcome == TM__OUTCOME__DONE && r != NULL && r->anywhere == 0 &&
	       (note->account < r->account ||
		(note->account == r->account && note->listseq < r->listseq));
}

static void on_rights(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct notes *n = data;
	const Tm__ListedShare *note = n->holder->shares[n->next];

	record_outcome(n, f->outcome);
	if (is_over(note, f)) {
		forget(n, a, note);
	} else {
		n->next++;
		ask_next(n, a);
	}
}

static void look(void *data, struct sweep *s, struct ask *a, const Tm__ListedAccount *holder)
{
	struct notes *n = arena_alloc(ask_arena(a), sizeof(*n));

	*n = (struct notes){ .sweep = s, .cleaner = data, .holder = holder };
	ask_next(n, a);
}

/* ---- one partition, for another sweep ---- */

static void on_holders(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct share_cleaner *s = data;

	if (f->outcome != TM__OUTCOME__DONE || f->accounts == NULL) {
		s->then(s->data, false);
		return;
	}
	s->page = arena_copy_message(ask_arena(a), &f->accounts->base);
	s->next = 0;
	next_holder(s, a);
}

static void ask_holders(struct share_cleaner *s, const char *after)
{
	struct ask *a = ask_new(front_loop(sweep_front(s->sweep)));
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_ACCOUNTS);

	read->partition = s->partition;
	read->accounts->after = arena_strdup(ask_arena(a), span_str(after));
	read->accounts->shares = true;
	ask_send_read(a, on_holders, s);
}

static void next_holder(struct share_cleaner *s, struct ask *a)
{
	const Tm__AccountList *page = s->page;

	if (front_is_stopping(sweep_front(s->sweep)))
		s->then(s->data, false);
	else if (s->next < page->n_accounts)
		look(s, s->sweep, a, page->accounts[s->next++]);
	else if (page->more && page->n_accounts > 0)
		ask_holders(s, page->accounts[page->n_accounts - 1]->name);
	else
		s->then(s->data, !s->has_failed);
}

struct share_cleaner *share_cleaner_new(void)
{
	return g_new0(struct share_cleaner, 1);
}

void share_cleaner_run(struct share_cleaner *s, struct sweep *sweep, unsigned partition,
		       share_cleaner_then *then, void *data)
{
	*s = (struct share_cleaner){
		.sweep = sweep, .partition = partition, .then = then, .data = data
	};
	ask_holders(s, "");
}

static const struct sweep_kind kind = {
	.seconds = SHARE_SWEEP_SECONDS,
	.needs = FEATURE_SHARING,
	.said = "notes of who shares mailboxes removed",
	.counted = "notes",
	.list = list,
	.account = look,
};

struct sweep *share_sweep_new(struct front *f, unsigned seconds)
{
	return sweep_new(f, &kind, seconds, NULL);
}
