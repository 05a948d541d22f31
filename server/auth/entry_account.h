/* entry_account.h: finds the account of an entry in the LDAP directory.
 *
 * That is the account that is bound to its id. Without one, it binds the only bindable account that
 * has one of the entry's addresses as its name. Thread: the front's loop. */
#ifndef SERVER_AUTH_ENTRY_ACCOUNT_H
#define SERVER_AUTH_ENTRY_ACCOUNT_H

#include "server/front/front.h"
#include "server/users/entries.h"

enum entry_account {
	ENTRY_BOUND,      /* `row` is its account */
	ENTRY_UNBOUND,    /* its name decides, whether or not an account has it */
	ENTRY_AMBIGUOUS,  /* likewise, because several accounts match */
	ENTRY_NAME_TAKEN, /* `row` has its name, and is bound to another entry */
	ENTRY_UNAVAILABLE,
};

struct entry_requester {
	/* Called once, and never from within entry_account_find(). */
	void (*done)(void *data, enum entry_account how, const Tm__AccountRow *row);
	void (*gone)(void *data); /* instead, if the loop has ended. Thread: main */
	void *data;
};

/* Requires binding_directory(). If `addresses` is NULL, they are read when needed. Copies its
 * arguments. */
void entry_account_find(struct front *f, const char *id, const char *name, char *const *addresses,
			bool may_bind, const struct entry_requester *requester);

#endif
