/* pauses.h: securing pauses the settings through which an intruder could still get mail, or send it
 * in the account's name. They stay stored, and take effect again when they are confirmed.
 *
 *   PA1  The op that secures an account also pauses its forwarding, scripts and vacation reply, in
 *        AccountRow.paused. It pauses only those that exist, so later ones are not affected.
 *   PA2  Setting or removing the forwarding or the vacation reply ends its pause. That of the
 *        scripts ends only if none can send mail any more, because webmail rewrites all rules when
 *        the user edits one.
 *   PA3  Shares follow in an op of their own, which may take many log entries. An intruder's
 *        folders can therefore not delay the new password.
 *   PA4  A paused entry of an ACL has no rights. SetRights replaces it as if it were absent.
 *   PA5  A script that files into another account sends mail, because that account may be the
 *        intruder's. So does one that rejects, because the MTA then sends its text in a bounce.
 *
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_PAUSES_H
#define STORAGE_CHANGE_PAUSES_H

#include "storage/base/pause.h"
#include "storage/change/evaluate.h"

/* Returns whether this annotation of an account is a script that may send mail. Thread: any. */
bool pauses_is_sending_script(const char *entry, struct span text);
/* Returns the bits of enum pause for the settings that the account has (PA1). */
uint32_t pauses_due(const struct account *a);
/* Applies PA2 to a change of the account's own annotations. */
void pauses_end_replaced(struct evaluation *e, struct account *a, const Tm__SetMetadata *op);
/* Returns whether such a change may make the account send mail. It errs toward true, but allows
 * deactivating all scripts, and then deleting any. */
bool pauses_may_start_sending(const struct account *a, const Tm__SetMetadata *op);
enum evaluated evaluate_change_pause(struct evaluation *e, const Tm__ChangePause *op);

#endif
