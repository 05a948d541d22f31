/* show_folders.h: the folders of an account as JSON, whom they are shared with, and whether the
 * others see them, and if not, why. Pure. Private to server/admin. */
#ifndef SERVER_ADMIN_REPORTS_SHOW_FOLDERS_H
#define SERVER_ADMIN_REPORTS_SHOW_FOLDERS_H

#include "proto/read.pb-c.h"

#include <jansson.h>
#include <stdbool.h>

/* Somebody who may see folders of others. */
struct viewer {
	const Tm__Asker *asker;      /* NULL: there is no such account */
	const Tm__MailboxList *list; /* their own, with what is subscribed and declined */
};

/* Whose folders they are. */
struct shown_owner {
	const char *account; /* its key */
	const char *name;
	const char *above;           /* NAMESPACE_OTHERS or NAMESPACE_SHARED */
	bool sharing;                /* is anything shared here? */
	const Tm__MailboxList *list; /* with ListMailboxes.rights */
};

/* [{"name":..,"messages":..,"unread":..,"bytes":..,"special_use":..,"subscribed":..,
 *   "shared_with":[{"who":..,"rights":..},..]},..] */
json_t *show_folders(const Tm__MailboxList *list);

/* Complete in `folders`, of `owner`, each share with the account `guest`: "visible", and if
 * something keeps it from that, "why". */
void show_guest(json_t *folders, const struct shown_owner *owner, const char *guest,
		const struct viewer *v);

/* Append to `to` what `owner` shares with this one:
 * {"owner":..,"folder":..,"rights":..,"visible":..,"why":..} */
void show_received(json_t *to, const struct shown_owner *owner, const struct viewer *v);

#endif
