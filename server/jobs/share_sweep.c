#include "server/jobs/share_sweep.h"

#include "storage/base/limits.h"

#include <string.h>

/* The notes of one account; in the arena of its page. */
struct notes {
	struct sweep *sweep;
	const Tm__ListedAccount *holder;
	size_t next;
};

static void list(const struct front *f, Tm__ListAccounts *l)
{
	(void)f;
	l->shares = true;
}

static void on_rights(void *data, struct ask *a, const Tm__ReadFrame *f);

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

	(void)data;
	*n = (struct notes){ .sweep = s, .holder = holder };
	ask_next(n, a);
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
