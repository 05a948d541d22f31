/* userdb_follow.h: implements users.follow-userdb. Before a login or a delivery, it checks that
 * the userdb, which is an LDAP directory or Dovecot's, still knows the account, and copies the
 * quota and the groups from there.
 *
 * The account's row records which limits were copied. Such a limit returns to the default when the
 * userdb no longer specifies it, while a limit that an administrator has set stays.
 *
 * Even without that option, it binds accounts and checks those whose name has lost its entry
 * (binding_check.h).
 *
 * Thread: the front's loop. */
#ifndef SERVER_AUTH_USERDB_FOLLOW_H
#define SERVER_AUTH_USERDB_FOLLOW_H

#include "server/auth/binding.h"

enum userdb_verdict {
	USERDB_KNOWN,
	USERDB_CHANGED, /* known; the row and the quota that were read earlier are out of date */
	USERDB_REMOVED,
	USERDB_INHERITED, /* as in enum binding_finding, as is the next */
	USERDB_REPLACED,
	USERDB_UNAVAILABLE,
};

static inline bool userdb_is_removal(enum userdb_verdict v)
{
	return v == USERDB_REMOVED || v == USERDB_INHERITED || v == USERDB_REPLACED;
}

struct userdb_account {
	const char *key;  /* as in Op.account */
	const char *name; /* under which the userdb knows it */
	account_id id;
	uint32_t userdb_limits; /* as in its row */
	char *const *groups;    /* likewise */
	size_t group_count;
	struct binding_state binding;
	const char *used_name; /* as in struct binding_request */
};

struct userdb_requester {
	/* Called once, and never from within userdb_follow(). `heir` is the name of the account
	 * that gets the mail with USERDB_INHERITED. */
	void (*done)(void *data, enum userdb_verdict verdict, const char *heir);
	void (*gone)(void *data); /* instead, if the loop has ended. Thread: main */
	void *data;
};

/* Returns whether the userdb decides about the account with this row. */
bool userdb_is_followed(const struct front *f, const Tm__AccountRow *row);
/* Requires userdb_is_followed(). Copies its arguments. */
void userdb_follow(struct front *f, const struct userdb_account *account,
		   const struct userdb_requester *requester);

#endif
