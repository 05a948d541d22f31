/* mta_private.h: what the three protocols share. Thread: the session's loop. */
#ifndef SERVER_MTA_MTA_PRIVATE_H
#define SERVER_MTA_MTA_PRIVATE_H

#include "server/dialog/dialog.h"
#include "server/mta/mta.h"
#include "server/mta/mta_logins.h"
#include "server/mta/mta_parse.h"

#define MTA_TRY_LATER "451 4.3.0 Temporary lookup failure, try again later"

enum { MTA_IDLE_MAX_SECONDS = 600 };

enum mta_outcome {
	MTA_ACCEPTED, /* logged in, found, or no objection */
	MTA_REFUSED,  /* wrong password, not found, or rejected */
	MTA_DEFERRED, /* a rule defers the message, such as lmtp.over-quota */
	MTA_UNAVAILABLE,
	MTA_INVALID,   /* a malformed request */
	MTA_FORBIDDEN, /* a connection that MX1 does not allow */
	MTA_OUTCOMES
};

extern const struct dialog_protocol mta_sasl_protocol, mta_lookup_protocol, mta_policy_protocol;

/* Checks MX1 for a new connection. Returns false after closing it. */
bool mta_admit(struct dialog *d);
/* Only calls mta_admit(), for the protocols in which the client sends first. */
void mta_greet_silently(struct dialog *d);
struct mta_logins *mta_logins_of(const struct dialog *d);
void mta_count(const struct dialog *d, enum mta_outcome outcome);
/* Counts and logs a request that cannot be parsed, and closes the connection. */
void mta_close_malformed(struct dialog *d);

#endif
