/* passwords.h: tidemarkd --passwords: with what people log in, out of a copy of a data directory.
 * A line of JSON for each account:
 *
 *	{"name":"joe", "hash":"{SCRAM-SHA-256}..", "app_passwords":[{"name":"phone", "hash":".."}]}
 *
 * An account with a second factor also has "second_factor", with its secret.
 * "hash" is null if there is no password. No route of the admin port says as much; who can read the
 * directory knows it anyway. Thread: main; nothing runs. */
#ifndef SERVER_MAIN_PASSWORDS_H
#define SERVER_MAIN_PASSWORDS_H

#include "storage/datadir/db.h"

/* On stdout. 0 or ERR_*. */
int passwords_print(struct db *db);

#endif
