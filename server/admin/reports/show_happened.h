/* show_happened.h: what the nodes have seen of an account (activity.h), put together as JSON. Pure.
 * Private to server/admin. */
#ifndef SERVER_ADMIN_REPORTS_SHOW_HAPPENED_H
#define SERVER_ADMIN_REPORTS_SHOW_HAPPENED_H

#include "proto/read.pb-c.h"
#include "server/admin/user.h"

#include <jansson.h>

/* Add the lists "sessions", "logins", "failures", "filters" and "changes" to the object `to`. */
void show_happened_begin(json_t *to);
/* ... and to these what one node says. What several have seen is counted together. Events and
 * details that `user` may not see are omitted. `to` must already have the account's "name" and
 * "created". */
void show_happened_add(json_t *to, const struct admin_user *user, const Tm__NodeAnswer *node);
/* Counts `h` in one of the lists, and returns the item, which the list owns. */
json_t *show_happened_put(json_t *list, const struct admin_user *user, const Tm__Happening *h);
/* Adds the items of `more` to `list`. Both lists count the same events, so of two equal items the
 * one with the higher count remains. */
void show_happened_unite(json_t *list, const json_t *more);
/* The newest first. */
void show_happened_end(json_t *to);

#endif
