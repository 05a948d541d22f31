/* evaluate_push.h: changes an account's push subscriptions (push_rows.h).
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_EVALUATE_PUSH_H
#define STORAGE_CHANGE_EVALUATE_PUSH_H

#include "storage/change/evaluate.h"
#include "storage/change/logins.h"

enum evaluated evaluate_change_push(struct evaluation *e, const Tm__ChangePush *op);

/* These implement PS1, for an op that gives the account the row `changed` or deletes it. */
void eval_revoke_push(struct evaluation *e, const struct account *a, const Tm__AccountRow *changed,
		      enum revocation revocation);
void eval_delete_push(struct evaluation *e, const struct account *a);

/* Returns the record that counts one more restore (PS3), or NULL if there are no subscriptions. */
Tm__Record *push_restore_record(const struct directory *d, struct arena *a);

#endif
