/* account_show.h: GET /accounts/NAME: one account on one screen, for who is asked "my mail is gone" or
 * "I can't log in". As JSON:
 *
 *	"odd"             [{"what":..,"text":..},..]: what needs attention, the worst first
 *	"name" ..         partition, id, created, password, blocked, networks, groups, app_passwords
 *	"quota"           as the page /accounts/NAME/quota
 *	"folders", "shared_by_others"    show_folders.h
 *	"scripts"         [{"name":..,"bytes":..,"active":..},..]
 *	"push_subscriptions"             show_push.h
 *	"sessions", "logins", "failures", "filters", "changes"     show_happened.h
 *	"nodes_missing"   those that could not say what they have seen
 *
 * Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_ACCOUNT_SHOW_H
#define SERVER_ADMIN_ROUTES_ACCOUNT_SHOW_H

#include "server/admin/pending.h"

void account_show(struct account_routes *a, struct request *r);

#endif
