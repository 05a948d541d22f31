/* show_push.h: an account's push subscriptions, for account_show.h. They include the push service's
 * origin, but neither the rest of the URL nor keys or codes. Pure; thread: any. */
#ifndef SERVER_ADMIN_REPORTS_SHOW_PUSH_H
#define SERVER_ADMIN_REPORTS_SHOW_PUSH_H

#include "proto/row.pb-c.h"

#include <jansson.h>

/* Returns an array. `row` may be NULL. Subscriptions from before `restores` restores are paused. */
json_t *show_push(const Tm__AccountRow *account, const Tm__PushRow *row, uint32_t restores);

#endif
