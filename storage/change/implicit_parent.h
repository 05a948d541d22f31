/* implicit_parent.h: a name that exists only as the parent of other mailboxes. It becomes a mailbox
 * when a message is stored there (M4). Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_IMPLICIT_PARENT_H
#define STORAGE_CHANGE_IMPLICIT_PARENT_H

#include "storage/change/evaluate.h"

/* Returns whether `name` is such a parent, and `who` may create it and insert messages. */
bool implicit_parent_is_usable(const struct account *a, const char *name, const Tm__Asker *who);
/* Evaluates an op whose target, given by `id` or else by `name`, does not exist. Returns
 * AFTER_RECORDS if it has created the target, and otherwise refuses the op. */
enum evaluated eval_missing_target(struct evaluation *e, const struct account *a, uint64_t id,
				   char *name);

#endif
