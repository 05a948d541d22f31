/* evaluate_restore.h: gives a deleted account or domain the settings that it has in a backup.
 *
 * `tidemark restore` creates it with the mark `restoring`, and adds what is stored elsewhere, such
 * as folders, aliases and keys. One op then writes the backup's row and removes the mark, so a
 * repeated run knows whether anything is left to do.
 *
 *   RV1  An account with the mark is blocked, and its mail is deferred. Only RestoreAccount
 *        changes its block and its passwords.
 *   RV2  The backup's row is taken whole, so that a new setting needs no code here. The exceptions
 *        are the fields that identify the new row, or that describe other rows.
 *   RV3  A row without the mark is never overwritten. */
#ifndef STORAGE_CHANGE_EVALUATE_RESTORE_H
#define STORAGE_CHANGE_EVALUATE_RESTORE_H

#include "storage/base/features.h"
#include "storage/change/evaluate.h"

/* Marks the row of a new account. The row then points to `origin`. */
void restore_close_account(Tm__AccountRow *row, char *origin);
/* Before protocol 11, it goes by the reason of the block, which any administrator can give. */
bool restore_is_unfinished(const struct evaluation *e, const Tm__AccountRow *row);
/* Returns the newest feature that restoring this row needs. */
enum feature restore_newest_feature(const Tm__AccountRow *saved);
enum evaluated evaluate_restore_account(struct evaluation *e, const Tm__RestoreAccount *op);
/* Changes `d`, which then points into `saved`. Returns false unless `d` waits for this row. */
bool restore_domain_row(Tm__DomainRow *d, const Tm__DomainRow *saved);

#endif
