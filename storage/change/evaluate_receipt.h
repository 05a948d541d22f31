/* evaluate_receipt.h: recognizes a delivery that the MTA retries because it got no reply (O13).
 *
 * A receipt is the digest of a delivery (server/lmtp/lmtp_receipt.h). It is recorded in the same
 * change as the message, so a replica has either both or neither. It outlives the message, and
 * expires as storage/state/receipt_rows.h describes. The leader looks receipts up through the
 * partition's `threads`. Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_EVALUATE_RECEIPT_H
#define STORAGE_CHANGE_EVALUATE_RECEIPT_H

#include "storage/change/evaluate.h"

enum receipt_state {
	RECEIPT_NEW,
	RECEIPT_KNOWN,
	RECEIPT_LOADING, /* the evaluation must return NEEDS_THREADS */
};

/* A receipt that is NULL, or that the cluster cannot record yet, is always new. */
enum receipt_state eval_find_receipt(struct evaluation *e, const struct account *a,
				     const Tm__Receipt *r);
/* Records a new receipt, unless it is NULL or the cluster cannot record it yet. */
void eval_add_receipt(struct evaluation *e, const struct account *a, const Tm__Receipt *r);
/* Records in the account history that a retry was not stored. `message` may be NULL. */
void eval_note_retry(struct evaluation *e, struct account *a, const Tm__Arrival *message);

enum evaluated evaluate_note_receipt(struct evaluation *e, const Tm__NoteReceipt *op);

#endif
