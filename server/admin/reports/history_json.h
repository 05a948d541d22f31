/* history_json.h: what happened to an account's mail, as /accounts/NAME/history tells it. Private
 * to server/admin. Pure. */
#ifndef SERVER_ADMIN_REPORTS_HISTORY_JSON_H
#define SERVER_ADMIN_REPORTS_HISTORY_JSON_H

#include "proto/read.pb-c.h"
#include "server/admin/user.h"

#include <jansson.h>

/* One of the events of this entry; the caller owns the result. */
json_t *history_event_json(const struct admin_user *user, const Tm__HistoryEntry *entry,
			   const Tm__HistoryEvent *e);
/* Likewise, flags that changed. */
json_t *history_flagging_json(const Tm__FlaggingEntry *entry, const Tm__Flagging *e);

#endif
