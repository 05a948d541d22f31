/* evaluate_history.c: NoteHistory, and what is remembered of a mail that comes. Its texts are the
 * front end's, and bounded here. */
#include "storage/change/evaluate_parts.h"

#include <limits.h>
#include <string.h>

bool eval_records_causes(const struct evaluation *e)
{
	return e->remembers && eval_knows(e, FEATURE_CAUSES);
}

uint64_t eval_flag_run(const struct evaluation *e, struct mailbox *m, uint64_t seq)
{
	if (!e->remembers || !eval_knows(e, FEATURE_FLAG_LOG))
		return 0;
	return flag_run_add(&m->flag_run, seq, e->now);
}

/* Up to HISTORY_TEXT_MAX_BYTES, without half a character. */
char *eval_history_text(const struct evaluation *e, const char *text)
{
	size_t bytes = strnlen(text, HISTORY_TEXT_MAX_BYTES + 1);

	if (bytes <= HISTORY_TEXT_MAX_BYTES)
		return (char *)(uintptr_t)text;
	return arena_strdup(e->arena, utf8_cut(span_of(text, bytes), HISTORY_TEXT_MAX_BYTES));
}

static void take_actions(const struct evaluation *e, const Tm__Arrival *from, Tm__Arrival *to)
{
	to->actions = arena_alloc(e->arena, HISTORY_ACTIONS_MAX * sizeof(*to->actions));
	for (size_t i = 0; i < from->n_actions && i < HISTORY_ACTIONS_MAX; i++) {
		/* The error of a script can quote the subject. */
		if (!e->subjects && strcmp(from->actions[i]->what, "error") == 0)
			continue;
		Tm__MailAction *action = arena_alloc(e->arena, sizeof(*action));

		tm__mail_action__init(action);
		action->what = eval_history_text(e, from->actions[i]->what);
		action->detail = eval_history_text(e, from->actions[i]->detail);
		to->actions[to->n_actions++] = action;
	}
}

Tm__Arrival *eval_arrival(const struct evaluation *e, const Tm__Arrival *said)
{
	static char none[] = "";

	if (!e->remembers || said == NULL)
		return NULL;
	Tm__Arrival *a = arena_alloc(e->arena, sizeof(*a));

	tm__arrival__init(a);
	a->message_id = eval_history_text(e, said->message_id);
	a->subject = e->subjects ? eval_history_text(e, said->subject) : none;
	a->from = eval_history_text(e, said->from);
	if (eval_knows(e, FEATURE_SENDER_NAMES))
		a->from_name = eval_history_text(e, said->from_name);
	a->size = said->size;
	a->sender = eval_history_text(e, said->sender);
	a->recipient = eval_history_text(e, said->recipient);
	a->queue_id = eval_history_text(e, said->queue_id);
	a->decision = eval_history_text(e, said->decision);
	if (said->n_actions > 0 && eval_records_causes(e))
		take_actions(e, said, a);
	return a;
}

bool eval_note_history(struct evaluation *e, struct account *a, const Tm__Arrival *said,
		       Tm__HistoryKind kind)
{
	Tm__Arrival *arrival = eval_arrival(e, said);

	if (arrival == NULL)
		return true;
	unsigned room = kind == TM__HISTORY_KIND__SUBMITTED
				? UINT_MAX
				: undelivered_admit(&a->undelivered, arrival->sender, e->now);
	if (room == 0)
		return false;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_HISTORY_NOTED);

	r->history_noted->account = a->id.v;
	r->history_noted->arrival = arrival;
	if (eval_records_causes(e)) {
		r->history_noted->kind = kind;
		r->history_noted->at_limit = room == 1;
	}
	eval_add(e, r);
	return true;
}

enum evaluated evaluate_note_history(struct evaluation *e, const Tm__NoteHistory *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	bool is_admitted = eval_note_history(e, a, op->arrival, op->kind);

	return evaluated(e, is_admitted ? TM__OUTCOME__DONE : TM__OUTCOME__LIMIT, NULL);
}
