/* sending.h: one mail leaves (rules JS3 to JS5).
 *
 *	the account notes it, as of unknown fate --> the relay --> the account notes the answer
 *
 * It ends by itself, also if the client is gone, and the server waits for it.
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_SEND_SENDING_H
#define SERVER_JMAP_SEND_SENDING_H

#include "server/jmap/call/blob_load.h"
#include "server/jmap/send/outgoing.h"

struct dialog;
struct relay;
struct sending;

/* What all connections share. */
struct sending_service;
/* `m` may be NULL. Never NULL. */
struct sending_service *sending_service_new(struct relay *r, struct metrics *m);
/* Accepts NULL, leaves NULL. */
void sending_service_free(struct sending_service **s);

struct sending_order {
	struct sending_service *service;
	struct front *front;
	struct dialog *dialog; /* valid until done() or sending_leave() */
	const char *account;
	const char *name; /* the account's current name; copied */
	account_id account_id;
	const Tm__Visitor *who; /* for the history; copied. May be NULL */
	json_t *submission;     /* identityId, emailId, threadId, envelope */
	bool is_draft;
	bool is_filed;       /* a draft, which the call changes or destroys once it is sent */
	const json_t *state; /* of the account's submissions, as the caller knows it */
	bool needs_state;    /* nothing is done in another one */

	/* Taken over. */
	struct kept_blob **stored;
	struct outgoing *mail;
};

struct sending_result {
	json_t *error;      /* a SetError, the callee's; NULL: it is sent */
	json_t *submission; /* with all its properties */
	json_t *state;
	bool has_changed;   /* the state is another by this sending */
	bool has_others;    /* ... by another client */
	bool is_mismatch;   /* needs_state; there is no error and no submission */
	bool is_relay_down; /* further mails would wait in vain */
};

/* done() comes once, never from within this call. The sending is gone then. */
struct sending *sending_begin(const struct sending_order *o,
			      void (*done)(void *data, const struct sending_result *r), void *data);
/* No done(); it goes on. Accepts NULL, leaves NULL. */
void sending_leave(struct sending **s);

#endif
