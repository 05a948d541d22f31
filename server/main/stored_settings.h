/* stored_settings.h: tidemarkd --get-settings prints everything but the mail of a data directory,
 * for `tidemark restore`. Each partition has these lines of JSON, with rows as in row_json.h:
 *
 *	{"partition":3, "position":[VERSION,SEQ]}
 *	{"key":"domain/example.org", "row":DirectoryRow}
 *	{"account":AccountRow, "quota":QuotaRow, "annotations":{NAME:BASE64}, "subscriptions":[..],
 *	 "declined":[..], "scripts_send":false,
 *	 "folders":{NAME:{"id":7, "kept":false, "rights":RightsRow, "annotations":{..}}}}
 *
 * A folder's special use and its choice of \Seen are annotations, as in IMAP. The output contains
 * secrets that no route reveals. Thread: main; nothing runs. */
#ifndef SERVER_MAIN_STORED_SETTINGS_H
#define SERVER_MAIN_STORED_SETTINGS_H

#include "storage/datadir/db.h"

#include <jansson.h>

/* Writes to stdout. Returns 0 or ERR_*. */
int stored_settings_print(struct db *db);
/* Steals `j`, which is NULL if a stored name is not UTF-8. */
int stored_settings_print_line(json_t *j);

#endif
