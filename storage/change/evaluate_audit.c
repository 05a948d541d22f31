#include "storage/change/evaluate_audit.h"

#include "storage/base/audit_id.h"
#include "storage/change/evaluate_parts.h"

static bool can_record(const struct evaluation *e, const Tm__AuditEntry *entry)
{
	return entry != NULL && eval_knows(e, FEATURE_AUDIT) && entry->id != UINT64_MAX &&
	       (unsigned)entry->kind <= TM__AUDIT_ENTRY__KIND__RESET &&
	       tm__audit_entry__get_packed_size(entry) <= AUDIT_ENTRY_MAX_BYTES;
}

void eval_audit(struct evaluation *e, uint64_t account, const Tm__AuditEntry *entry)
{
	if (!can_record(e, entry))
		return;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_AUDIT_NOTED);

	r->audit_noted->account = account;
	r->audit_noted->counts_once = eval_knows(e, FEATURE_AUDIT_REPLACING);
	r->audit_noted->entry = arena_copy_message(e->arena, &entry->base);
	eval_add(e, r);
}

enum evaluated evaluate_note_audit(struct evaluation *e, const Tm__NoteAudit *op)
{
	struct account *a = NULL;

	if (!can_record(e, op->entry))
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	if (op->entry->account[0] != '\0') {
		enum evaluated rc = eval_account(e, &a);

		if (a == NULL)
			return rc;
	}
	eval_audit(e, a == NULL ? 0 : a->id.v, op->entry);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
