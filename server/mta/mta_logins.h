/* mta_logins.h: remembers the credentials with which each SMTP connection has logged in, so that
 * the policy service can stop it after they have changed.
 *
 * An MTA sends SASL neither a session id nor the client's port. It does send its process id, which
 * policy requests also contain, and a process serves one connection at a time. The latest login of
 * a process is therefore that of its current connection.
 *
 * The table holds only hashes. It forgets the least recently used logins, and survives a clean
 * restart in the file `smtp-logins`. Thread: any. */
#ifndef SERVER_MTA_MTA_LOGINS_H
#define SERVER_MTA_MTA_LOGINS_H

#include "storage/base/bytes.h"

#include <stdint.h>

struct mta_logins;

struct mta_client {
	uint32_t process;
	const char *address; /* from mta_parse_client_address() */
	struct span login;
};

/* Loads and deletes the file in the data directory. Never returns NULL. Thread: main. */
struct mta_logins *mta_logins_open(const char *data);
/* Writes the file and frees the table. Accepts NULL, leaves NULL. Thread: main. */
void mta_logins_close(struct mta_logins **logins);

/* Returns a number that changes whenever the account's sessions end. It is never 0. */
uint64_t mta_login_stamp(uint64_t account, uint64_t credentials, uint64_t access_version);
void mta_logins_put(struct mta_logins *l, const struct mta_client *c, uint64_t stamp);
/* Returns 0 if the login is unknown. */
uint64_t mta_logins_find(struct mta_logins *l, const struct mta_client *c);

#endif
