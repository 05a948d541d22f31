/* script_actions.h: finds the commands of a Sieve script that send or divert mail. It reads only
 * the tokens (RFC 5228, section 8.1), so it needs no worker and accepts an invalid script. It
 * evaluates neither conditions nor variables. Pure; any thread. */
#ifndef SERVER_SIEVE_SCRIPT_ACTIONS_H
#define SERVER_SIEVE_SCRIPT_ACTIONS_H

#include "storage/base/bytes.h"

#include <stdbool.h>

struct script_action {
	const char *command; /* in lower case */
	bool sends;          /* to an address of the script's choice */
	bool removes;        /* the message from the account */
	struct span target;  /* an address, a folder or a script, as written; may be empty */
};

/* Finds the next action, and advances *rest past it. Returns false if there is none. */
bool script_next_action(struct span *rest, struct script_action *ret);

#endif
