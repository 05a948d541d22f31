/* audit_rows.h: the audit log in table audit. None of it is held in memory.
 *
 * A key consists of a list and the inverted id of an entry, so the newest entry is the first. An
 * account has one list for each kind of entry. Other entries are in a list of their domain, or of
 * the empty domain. The row before the entries of such a list counts them.
 *
 *   AD1  Each list has its own limit, so neither another account nor another kind of entry can
 *        displace an entry.
 *   AD2  Resets and readings are summarized instead of dropped, so their number is never lost.
 *   AD3  An entry has a copy in the partition's index of all entries, and in that of its domain.
 *        A page therefore costs the same with any number of accounts.
 *   AD4  Entries and their copies are deleted with their account or domain.
 *
 * Thread: any. */
#ifndef STORAGE_STATE_AUDIT_ROWS_H
#define STORAGE_STATE_AUDIT_ROWS_H

#include "proto/read.pb-c.h"
#include "storage/kv/keys.h"
#include "storage/state/store.h"

enum {
	AUDIT_KINDS = TM__AUDIT_ENTRY__KIND__RESET + 1,
	AUDIT_INDEX = 255, /* in place of a kind */
	AUDIT_LIST_FIELDS = 3,
	AUDIT_COUNT_BYTES = 4,
	AUDIT_ACCOUNT_MAX_ENTRIES = 200,
	AUDIT_DOMAIN_MAX_ENTRIES = 4000,
};

/* Returns the key of a list's count. `domain` applies only if `account` is 0. */
struct key_parts audit_list(struct pgen p, uint64_t account, const char *domain, unsigned kind);

/* Sets frame->audit, in `a`, to the entries of an account, or of the partition if its id is 0. */
int store_audit(struct store_snapshot *s, partition_id p, account_id account,
		const Tm__ReadAudit *query, struct arena *a, Tm__ReadFrame *frame);

#endif
