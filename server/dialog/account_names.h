/* account_names.h: how an account's programs, and its scripts, see the names of its mailboxes.
 * Thread: the front's loop. */
#ifndef SERVER_DIALOG_ACCOUNT_NAMES_H
#define SERVER_DIALOG_ACCOUNT_NAMES_H

#include <stdint.h>

struct front;

/* enum name_style. `own`: AccountRow.names; without one the configuration says it. */
unsigned account_names(const struct front *f, uint32_t own);

#endif
