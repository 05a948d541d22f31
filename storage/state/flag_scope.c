#include "storage/state/flag_scope.h"

#include "storage/base/mistakes.h"

/* Primes, because the ids of the accounts' INBOXes often have a common stride. */
enum { ACCOUNT_BITS = 41, MAILBOX_BITS = 23 };

static uint64_t bits_of(uint64_t account, uint64_t mailbox)
{
	uint64_t bits = UINT64_C(1) << account % ACCOUNT_BITS;

	return mailbox == 0 ? bits : bits | UINT64_C(1) << (ACCOUNT_BITS + mailbox % MAILBOX_BITS);
}

/* JMAP reads changes of \Deleted from rows, and the eraser waits for the rows of deleted guests. */
static uint64_t scope_of_record(const Tm__Record *r)
{
	if (r->what_case == TM__RECORD__WHAT_FLAGS_CHANGED &&
	    r->flags_changed->hidden.len + r->flags_changed->shown.len == 0)
		return bits_of(r->flags_changed->account, r->flags_changed->mailbox);
	if (r->what_case == TM__RECORD__WHAT_OWN_CHANGED && !r->own_changed->forgotten)
		return bits_of(r->own_changed->account, r->own_changed->mailbox);
	if (r->what_case == TM__RECORD__WHAT_RECENT_CLAIMED)
		return bits_of(r->recent_claimed->account, r->recent_claimed->mailbox);
	return 0;
}

uint64_t flag_scope_of(const Tm__LogEntry *entry)
{
	uint64_t scope = 0;

	for (size_t i = 0; i < entry->n_changes; i++) {
		for (size_t k = 0; k < entry->changes[i]->n_records; k++) {
			uint64_t bits = scope_of_record(entry->changes[i]->records[k]);

			if (bits == 0 || mistake_active("scope-of-first-record"))
				return bits;
			scope |= bits;
		}
	}
	return scope;
}

bool flag_scope_includes(uint64_t scope, account_id account, mailbox_id mailbox)
{
	uint64_t bits = bits_of(account.v, mailbox.v);

	return scope == 0 || (scope & bits) == bits;
}
