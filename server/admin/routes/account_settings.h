/* account_settings.h: the optional keys with which POST /accounts gives a new account its quota and
 * its other settings. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_ACCOUNT_SETTINGS_H
#define SERVER_ADMIN_ROUTES_ACCOUNT_SETTINGS_H

#include "proto/op.pb-c.h"
#include "server/admin/request.h"
#include "storage/base/arena.h"

/* Returns how many of the body's keys are settings. */
size_t account_settings_count(const json_t *body);
/* Sets ret->limits and ret->settings, if the body has any. Answers the request and returns false if
 * a value is invalid or the token may not set it. */
bool account_settings_take(struct request *r, const json_t *body, struct arena *arena,
			   Tm__CreateAccount *ret);
/* Sets the groups of `row`, normalised and each once. Returns false if the list is invalid. */
bool account_groups_take(const json_t *list, struct arena *arena, Tm__AccountRow *row);

#endif
