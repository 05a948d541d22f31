/* show_history.h: summarizes an account's history as the lists "changes" and "filters" of
 * GET /accounts/NAME. Private to server/admin. Pure. */
#ifndef SERVER_ADMIN_REPORTS_SHOW_HISTORY_H
#define SERVER_ADMIN_REPORTS_SHOW_HISTORY_H

#include "proto/read.pb-c.h"
#include "server/admin/user.h"

#include <jansson.h>

struct show_history;

/* `account` and `user` must outlive the summary. Never NULL. */
struct show_history *show_history_new(const Tm__AccountRow *account, const struct admin_user *user);
/* Accepts NULL, leaves NULL. */
void show_history_free(struct show_history **h);
/* Adds the next page of the history. */
void show_history_add(struct show_history *h, const Tm__HistoryAnswer *page);
/* Replaces the "changes" of the report `to`, and completes its "filters", in which the nodes have
 * reported also the deliveries that the history could not record. */
void show_history_put(struct show_history *h, json_t *to);

#endif
