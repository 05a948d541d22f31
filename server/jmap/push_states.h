/* push_states.h: reads the current states of all types that an account's user sees, including those
 * of shared accounts, which it also watches. It needs no client and no login.
 * Thread: the front's loop. */
#ifndef SERVER_JMAP_PUSH_STATES_H
#define SERVER_JMAP_PUSH_STATES_H

#include "server/front/ask.h"
#include "server/jmap/told_states.h"

struct front;
struct push_states; /* opaque */

struct push_states_owner {
	struct front *front;
	const char *account;   /* its key; outlives the states */
	unsigned capabilities; /* enum jmap_capability */
	void *data;
	/* Ends push_states_read(), as a callback of its ask. */
	void (*has_read)(void *data, struct ask *a, Tm__Outcome outcome);
	/* A shared account has changed; the next push_states_read() asks for its state. */
	void (*share_changed)(void *data);
	/* The state of a shared account has arrived, independently of has_read(). */
	void (*share_answered)(void *data, bool differs);
};

struct push_states *push_states_new(const struct push_states_owner *owner);
/* The owner must have dropped its ask. Accepts NULL, leaves NULL. */
void push_states_free(struct push_states **s);

void push_states_read(struct push_states *s, struct ask *a);

/* Returns the account's id as of the last read, or 0 if there is no such account. */
uint64_t push_states_account(const struct push_states *s);
/* Returns the states for told_states_take_account(). Requires an account. */
const struct told_states *push_states_current(const struct push_states *s);
/* Returns whether another account may share mailboxes with this one. */
bool push_states_watch_shares(const struct push_states *s);
/* Returns whether the state of a shared account is still being read. */
bool push_states_are_partial(const struct push_states *s);

#endif
