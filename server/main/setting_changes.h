/* setting_changes.h: changes of settings as lines of JSON, by which `tidemark restore` keeps later
 * revocations (ops/python/tidemark/backup/revocations.py). Each line has one record of
 * proto/record.proto, in the form of row_json.h:
 *
 *	{"partition":3, "position":[VERSION,SEQ], "rights_changed":RightsChanged}
 *
 * Thread: main; nothing runs. */
#ifndef SERVER_MAIN_SETTING_CHANGES_H
#define SERVER_MAIN_SETTING_CHANGES_H

#include "storage/datadir/db.h"

/* tidemarkd --get-changes: prints the records about accounts, folders, rights, annotations and the
 * directory from a backup's file of changes. They contain secrets. Returns 0 or ERR_*. */
int setting_changes_print(const char *path);
/* tidemarkd --put-settings: stores the rows of the records account_changed, rights_changed,
 * metadata_changed and directory_changed from stdin, which need no position. It writes
 * no log entries, so the data must be a restored copy that has no other replicas yet. After a
 * failure, the directory is of no use. Returns 0 or ERR_*. */
int setting_changes_put(struct db *db);

#endif
