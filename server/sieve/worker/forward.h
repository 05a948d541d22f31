/* forward.h: turns the account's forwarding into a script, so that it gets the loop detection and
 * the duplicate records of `redirect`. */
#ifndef SERVER_SIEVE_WORKER_FORWARD_H
#define SERVER_SIEVE_WORKER_FORWARD_H

#include "server/sieve/worker/run.h"
#include "storage/base/buf.h"

/* Appends a redirect for each address to which the scripts have not redirected the message. */
void forward_put_script(struct buf *out, const struct run *r);

#endif
