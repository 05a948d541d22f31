/* told_states.h: the states that the client of an event stream knows, and what it is still to be
 * told (RFC 8620 7.1, 7.3).
 *
 * All of them are the id of an event, by which a client that comes back says what it knows: that of
 * its own mail first, then ";A3-12=STATE" for others' mail and ";Quota=STATE" for other types.
 * Pure. */
#ifndef SERVER_JMAP_TOLD_STATES_H
#define SERVER_JMAP_TOLD_STATES_H

#include "proto/read.pb-c.h"
#include "storage/base/buf.h"

#include <jansson.h>

/* The id of a client that has been here, but knows no state. */
#define TOLD_STATES_NONE "0"

struct told_states {
	char *own;     /* the id of the client's account */
	char **types;  /* that it wants to hear of; NULL: all */
	json_t *known; /* states by the id of an account, or by type */
	json_t *news;  /* `changed` of the next StateChange */
	bool was_here; /* it has said what it knows */
};

/* `types`: "Email,Mailbox" or "*". `last_id`: Last-Event-ID; no bytes: there is none. */
void told_states_begin(struct told_states *t, const char *own, const char *types,
		       struct span last_id);
void told_states_end(struct told_states *t); /* accepts {0} */
bool told_states_want(const struct told_states *t, const char *type);

/* The state of an account's mail, and Overview.arrived. The first that is taken of an account is no
 * news to a new client, unless the account itself `is_new`. */
void told_states_take_mail(struct told_states *t, const char *account, const Tm__EmailState *state,
			   uint64_t arrived, bool is_new);
/* That of another type of the client's own account. Takes the reference. */
void told_states_take(struct told_states *t, const char *type, json_t *state);
/* Takes all states of an account from its entry in the `news` of a client that wants all types. */
void told_states_take_account(struct told_states *t, const char *account, json_t *states);
/* The account is not shared any more. */
void told_states_forget(struct told_states *t, const char *account);

/* Returns the id, for g_free(). */
char *told_states_id(const struct told_states *t);
/* Returns a StateChange with all news, which are none then, or NULL if there are none. */
json_t *told_states_take_change(struct told_states *t);
/* Append the line with the id. */
void told_states_put_id(const struct told_states *t, struct buf *out);
/* Append an event with all news, which are none then. False: there are none. */
bool told_states_put_news(struct told_states *t, struct buf *out);

#endif
