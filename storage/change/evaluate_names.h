/* evaluate_names.h: renaming accounts, and the rows of aliases and other names.
 *
 *   NA1  An account answers only to the names that its own row lists. A name row merely points to
 *        it, so changing the account's row is the commit of a rename.
 *   NA2  A name is free if its partition has no name row for it, and no account that has the name
 *        as its key and answers to it.
 *   NA3  A row that points to an account is deleted only after a fence, which makes every rename
 *        that was prepared before it fail. */
#ifndef STORAGE_CHANGE_EVALUATE_NAMES_H
#define STORAGE_CHANGE_EVALUATE_NAMES_H

#include "storage/change/evaluate.h"

enum evaluated evaluate_change_names(struct evaluation *e, const Tm__ChangeNames *op);
enum evaluated evaluate_put_name(struct evaluation *e, const Tm__PutName *op);

/* Returns true if the name is free (NA2). Otherwise the op ends or waits with *ret. */
bool eval_name_is_free(struct evaluation *e, const char *name, enum evaluated *ret);
/* Records the row that leads from `name` to the account that the op creates. */
void eval_name_new_account(struct evaluation *e, const char *name);

#endif
