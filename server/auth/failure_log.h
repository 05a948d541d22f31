/* failure_log.h: the log's lines about failed logins, from which people and fail2ban learn who
 * guesses. Nobody may fill the disk with them, and nobody may hide behind others:
 *   of all   LOG_FAILURES_AT_ONCE lines are written at once, then one in LOG_FAILURES_MILLISECONDS
 *   the rest waits for its turn, up to LOG_FAILURES_OF_ADDRESS lines of each address; what it does
 *            beyond that is counted, and told with the next line (left_out=N)
 * So an address is left out only while LOG_FAILURES_WAITING_MAX lines of others wait.
 *
 * Thread: any. */
#ifndef SERVER_AUTH_FAILURE_LOG_H
#define SERVER_AUTH_FAILURE_LOG_H

#include "storage/base/bytes.h"
#include "storage/base/ids.h"

struct failure_log;

struct login_failure {
	session_id session;
	struct span account;
	const char *mechanism; /* a constant, as `outcome` */
	const char *address;
	uint64_t from; /* the address as a number: throttle_address() */
	const char *outcome;
	const char *detail; /* why a token was refused; may be NULL */
};

/* On 0 *ret owns it. ERR_IO: no threads. */
int failure_log_open(struct failure_log **ret);
/* What waits is written. Accepts NULL, leaves NULL. */
void failure_log_close(struct failure_log **l);
void failure_log_add(struct failure_log *l, const struct login_failure *f);

#endif
