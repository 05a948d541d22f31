/* evaluate_audit.h: adds entries to the audit log (storage/state/audit_rows.h).
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_EVALUATE_AUDIT_H
#define STORAGE_CHANGE_EVALUATE_AUDIT_H

#include "storage/change/evaluate.h"

enum evaluated evaluate_note_audit(struct evaluation *e, const Tm__NoteAudit *op);
/* Makes the entry a part of the op's change. Does nothing for NULL, or before FEATURE_AUDIT. */
void eval_audit(struct evaluation *e, uint64_t account, const Tm__AuditEntry *entry);

#endif
