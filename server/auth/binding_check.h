/* binding_check.h: compares one account with the LDAP directory, past all caches, and applies what
 * it finds. It binds the account, records or ends a departure, renames the account, and notes its
 * problem (binding_problems.h).
 *
 * A missing entry is a removal with users.follow-userdb, or if another entry has the account's
 * name, but never while many are missing (vanishing.h). An orphan is an account whose user has
 * logged in, and has lost the entry before it could be bound. It is bound to an id that no entry
 * has, so that a later namesake is another person.
 *
 * Thread: the front's loop. */
#ifndef SERVER_AUTH_BINDING_CHECK_H
#define SERVER_AUTH_BINDING_CHECK_H

#include "server/front/front.h"
#include "server/users/entries.h"
#include "storage/base/fair.h"

enum binding_finding {
	BINDING_NONE, /* the account is not bound, or its missing entry does not matter */
	BINDING_PRESENT,
	BINDING_DISABLED,
	BINDING_REMOVED,
	BINDING_INHERITED, /* removed, and the name is a further address of another user */
	BINDING_REPLACED,  /* removed, and a new user needs the name */
	BINDING_UNKNOWN,   /* no server can tell now */
};

struct binding_result {
	enum binding_finding finding;
	bool has_changed; /* the account's row */
	/* PRESENT: another entry has `used_name` instead. UNKNOWN: its own entry is missing. */
	bool is_name_doubtful;
	const char *entry; /* PRESENT and DISABLED: its id */
	const char *name;  /* likewise the entry's name; INHERITED: that of the other account */
};

struct binding_request {
	const char *key;
	account_id id;
	const char *used_name;          /* under which the account is wanted; may be NULL */
	const struct entry_list *found; /* a fresh answer to entry_list_want(); NULL: it is read */
	struct fair_key login;          /* as in struct users_question */

	/* Called once, and never from within binding_check(). May be NULL, as may the next. */
	void (*done)(void *data, const struct binding_result *r);
	void (*gone)(void *data); /* instead, if the loop has ended. Thread: main */
	void *data;
};

/* Returns whether an unbound account without an entry may be that of a user who has left. */
bool binding_may_be_orphan(const struct front *f, int64_t last_login);
/* Requires binding_directory(). Copies the request. */
void binding_check(struct front *f, const struct binding_request *request);

#endif
