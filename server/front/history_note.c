#include "server/front/history_note.h"

#include "server/front/ask.h"

#include <assert.h>

void history_note_send(struct front *f, const struct history_note *note)
{
	bool has_causes = router_knows(front_router(f), FEATURE_CAUSES);

	assert(note->kind != TM__HISTORY_KIND__NO_EVENT && note->message != NULL);
	if (!router_remembers(front_router(f)) ||
	    (note->kind == TM__HISTORY_KIND__SUBMITTED && !has_causes))
		return;
	struct ask *a = ask_new(front_loop(f));
	Tm__Op *op = ask_op(a, note->account, TM__OP__WHAT_NOTE_HISTORY);

	op->account_id = note->account_id.v;
	op->note_history->arrival = arena_copy_message(ask_arena(a), &note->message->base);
	if (has_causes)
		op->note_history->kind = note->kind;
	else
		op->note_history->arrival->n_actions = 0;
	if (note->who != NULL) {
		op->who = arena_copy_message(ask_arena(a), &note->who->base);
		op->who->once = true;
	}
	ask_needs(a, FEATURE_HISTORY);
	ask_send_op(a, NULL, NULL);
}
