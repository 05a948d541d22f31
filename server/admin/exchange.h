/* exchange.h: takes a request from server/http to its handler, and the response back.
 *
 *	loop:    header ----.              .-> body ----.                   .-> response
 *	worker:             `-> check -----'            `-> admit, dispatch -'
 *
 * The listener's loop only moves bytes. Checks and handlers read files, hash passwords and wait for
 * the mail loops, so they run on a worker. Health checks have a worker to themselves.
 *
 *   EX1  A request is with the loop, with its worker, or suspended (pending.h). The dialog waits in
 *        the last two cases, so the request outlives its connection.
 *   EX2  A worker has one thread, so a request that is resumed early waits for its handler to
 *        return.
 *   EX3  At most EXCHANGE_TURNS lengthy operations run at a time. The others wait with the loop.
 *        They are refined on a thread of their own, so that they delay no other request.
 *        Users take turns (fair.h), and customers leave one turn for staff.
 *   EX4  A request gives up its turn before it stores its audit entry, which can take 40 s if the
 *        account's partition commits nothing. Its answer then waits like that of a slow client. */
#ifndef SERVER_ADMIN_EXCHANGE_H
#define SERVER_ADMIN_EXCHANGE_H

#include "server/admin/admin.h"
#include "storage/base/fair.h"

enum { EXCHANGE_TURNS = 4 };

struct exchanges;
struct request;

/* Starts the workers of a listener. `o` and `loop` outlive the result. Returns 0 or ERR_IO, and
 * sets *ret in both cases. A worker holds `requests_max` requests; more get status 503.
 * Thread: main. */
int exchanges_open(const struct admin_options *o, struct loop *loop, unsigned requests_max,
		   struct exchanges **ret);
/* Returns the data for dialog_handler. */
struct dialog_service *exchanges_service(struct exchanges *all);
/* Answers all waiting requests, and then stops the loop. Thread: main. */
void exchanges_stop(struct exchanges *all);
/* Ends the workers, once the loop no longer runs. Accepts NULL, leaves NULL. Thread: main. */
void exchanges_close(struct exchanges **all);

/* Returns whose share of a pool the request uses. */
struct fair_key exchange_client(const struct request *r);
/* Hands a suspended request back to its worker. Thread: any. */
void exchange_resume(struct request *r);

#endif
