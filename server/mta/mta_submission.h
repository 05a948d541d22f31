/* mta_submission.h: the policy checks for a client that has logged in.
 *
 *   policy_context  protocol_state  checks
 *   submission      any             the login, which must be known; the sender
 *   sender          any             the login, if it is known (mta_logins.h); the sender
 *   none            RCPT            the login, likewise; whether one more recipient is allowed
 *   none            END-OF-MESSAGE  the login, likewise; counts the accepted recipients
 *
 * Exim configurations of releases before 0.14.0 send the login only with `sender`, for each
 * recipient and without a state. Such a request therefore also counts one recipient.
 *
 * The checks of the login and the sender fail closed, and the limits fail open.
 * Thread: the session's loop. */
#ifndef SERVER_MTA_MTA_SUBMISSION_H
#define SERVER_MTA_MTA_SUBMISSION_H

#include "server/mta/mta_private.h"
#include "server/sending/send_limit.h"

/* `action` is DUNNO or an SMTP reply. */
typedef void mta_submission_then(struct dialog *d, enum mta_outcome outcome, const char *action);

/* Embedded in a session, and initially all zero. */
struct mta_submission {
	struct dialog *dialog;
	mta_submission_then *then;

	/* The request. Its strings are in the dialog's arena. */
	const char *login, *sender, *recipient;
	uint64_t stamp; /* of the login; 0: it is unknown */
	bool checks_login, checks_sender, checks_limits;
	struct send_request limits;
	bool is_recipient_unknown; /* The session sets it if the MTA will refuse the recipient. */

	/* The message. Postfix does not report the number of its recipients before DATA. */
	uint64_t instance;
	uint32_t accepted;
	bool is_traced;       /* Its deferral is in the account's history. */
	bool is_counter_down; /* Further recipients do not wait for it again. */

	struct ask *ask;
	struct sender_check *sender_check;
	struct send_limit *limit;
};

/* Returns whether the request is about the sender, and not about its recipient. */
bool mta_is_sender_request(const struct mta_policy_request *r);
/* Copies what the checks need from the request. */
void mta_submission_prepare(struct mta_submission *s, struct dialog *d,
			    const struct mta_policy_request *r);
/* Runs the prepared checks. Calls `then` once, possibly from within this call. */
void mta_submission_check(struct mta_submission *s, mta_submission_then *then);
/* Cancels the callback, if one is due. */
void mta_submission_drop(struct mta_submission *s);

#endif
