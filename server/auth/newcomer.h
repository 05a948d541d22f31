/* newcomer.h: an account that only another server knows (server/users) is made here when it first
 * logs in or gets mail, if the configuration wants it. Thread: the front's loop. */
#ifndef SERVER_AUTH_NEWCOMER_H
#define SERVER_AUTH_NEWCOMER_H

#include "server/front/front.h"
#include "server/users/users.h"

enum newcomer {
	NEWCOMER_HERE,        /* the account exists now */
	NEWCOMER_UNKNOWN,     /* nobody knows it */
	NEWCOMER_UNAVAILABLE, /* nobody can say, or it cannot be made now */
};

struct newcomer_asker {
	/* Exactly once, and never from within the call that asked; on the loop. `account`: what the
	 * other server calls it, and so is it called here; valid during the call. */
	void (*done)(void *data, enum newcomer how, const char *account);
	void (*gone)(void *data); /* instead: the loop has ended. Free it. Thread: main */
	void *data;
};

/* Returns the server for newcomer_find(), or NULL if it would find nothing. */
struct users *newcomer_server(const struct front *f);
/* Ask whether it exists, and make it. `account`: normalised; copied. Without users.create-accounts,
 * it finds only a bound account whose entry has got that name, and an outage is no obstacle. */
void newcomer_find(struct users *u, struct front *f, const char *account,
		   const struct newcomer_asker *a);
/* Makes it, unless the name belongs to an LDAP entry that already has an account. */
void newcomer_find_or_make(struct users *u, struct front *f, const char *account,
			   const struct newcomer_asker *a);
/* It does: its owner has just logged in there. */
void newcomer_make(struct front *f, const char *account, const struct newcomer_asker *a);

#endif
