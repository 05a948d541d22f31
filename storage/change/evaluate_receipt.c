#include "storage/change/evaluate_receipt.h"

#include "storage/base/expiry_clock.h"
#include "storage/base/limits.h"
#include "storage/base/time_units.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/threads.h"

static bool is_recordable(const struct evaluation *e, const Tm__Receipt *r)
{
	return r != NULL && r->key != 0 && eval_knows(e, FEATURE_RECEIPTS);
}

enum receipt_state eval_find_receipt(struct evaluation *e, const struct account *a,
				     const Tm__Receipt *r)
{
	if (!is_recordable(e, r))
		return RECEIPT_NEW;
	const struct thread_key k = { a->id.v, r->key, true };
	struct threads *committed = e->accounts->threads;
	uint64_t check = 0;
	enum thread_answer found = threads_look(e->batch->threads, k, &check);

	if (found == THREAD_UNKNOWN)
		found = threads_look(committed, k, &check);
	if (found == THREAD_UNKNOWN) {
		if (!threads_find(committed, k))
			return RECEIPT_LOADING;
		found = threads_look(committed, k, &check);
	}
	return found == THREAD_KNOWN && check == r->check ? RECEIPT_KNOWN : RECEIPT_NEW;
}

void eval_add_receipt(struct evaluation *e, const struct account *a, const Tm__Receipt *r)
{
	if (!is_recordable(e, r))
		return;
	Tm__Record *record = eval_record(e, TM__RECORD__WHAT_RECEIPT_NOTED);
	Tm__Receipt *copy = arena_alloc(e->arena, sizeof(*copy));
	/* The janitor also judges receipts by this period, which is longer than theirs. */
	int64_t lag = expiry_lag((int64_t)DEPARTURES_DAYS * DAY_SECONDS);

	tm__receipt__init(copy);
	copy->key = r->key;
	copy->check = r->check;
	record->receipt_noted->account = a->id.v;
	record->receipt_noted->receipt = copy;
	if (lag > 0 && eval_knows(e, FEATURE_EXPIRY_TIME))
		record->receipt_noted->expiry_time = e->now - lag;
	eval_add(e, record);
	threads_put(e->batch->threads, (struct thread_key){ a->id.v, r->key, true }, r->check);
}

void eval_note_retry(struct evaluation *e, struct account *a, const Tm__Arrival *message)
{
	static char what[] = "repeated";
	static char decision[] = "not stored again, because it was already delivered";

	if (message == NULL)
		return;
	Tm__Arrival retry = *message;
	Tm__MailAction action = TM__MAIL_ACTION__INIT, *actions = &action;

	action.what = what;
	action.detail = message->sender;
	retry.decision = decision;
	retry.actions = &actions;
	retry.n_actions = 1;
	(void)eval_note_history(e, a, &retry, TM__HISTORY_KIND__NOT_KEPT);
}

enum evaluated evaluate_note_receipt(struct evaluation *e, const Tm__NoteReceipt *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	switch (eval_find_receipt(e, a, op->receipt)) {
	case RECEIPT_NEW: break;
	case RECEIPT_LOADING: return NEEDS_THREADS;
	case RECEIPT_KNOWN:
		eval_note_retry(e, a, op->arrival);
		return evaluated(e, TM__OUTCOME__NAME_EXISTS, NULL);
	}
	if (!op->only_look)
		eval_add_receipt(e, a, op->receipt);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
