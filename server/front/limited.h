/* limited.h: the accounts, domains and aliases whose mail this node has recently held back because
 * of a sending limit. server/admin/reports/health_sending.h combines the lists of all nodes.
 *
 * Each kind keeps only its newest names, so the cost is constant, and a flood of aliases cannot
 * hide an account. The lists are lost at a restart. Thread: any; a short lock. */
#ifndef SERVER_FRONT_LIMITED_H
#define SERVER_FRONT_LIMITED_H

#include <jansson.h>

enum { LIMITED_NAMES_MAX = 20 };

/* Nodes exchange these numbers. */
enum limited_kind {
	LIMITED_ACCOUNT = 0,
	LIMITED_FORWARDS = 1, /* an account's forwards and automatic replies */
	LIMITED_DOMAIN = 2,
	LIMITED_ALIAS = 3,
	/* The counts or the limits were changed, which outdates earlier refusals on all nodes. */
	LIMITED_ACCOUNT_RESET = 4,
	LIMITED_DOMAIN_RESET = 5,
	LIMITED_KINDS
};

struct limited *limited_new(void);     /* never NULL */
void limited_free(struct limited **l); /* accepts NULL, leaves NULL */

/* Does nothing if `l` is NULL. */
void limited_note(struct limited *l, enum limited_kind kind, const char *name);
/* Returns an array for the caller, with {"NAME":UNIX_MS} of the last hour for each kind. */
json_t *limited_json(struct limited *l);

#endif
