/* account_memory.h: what an account remembers of what its scripts did: marks (marks.h) and how much
 * they have sent (send_counter.h). They are annotations of the account, so all nodes know them. Of
 * several deliveries at once each change is made to what is there by then, and none is lost.
 * Thread: the front's loop. */
#ifndef SERVER_SIEVE_ACCOUNT_MEMORY_H
#define SERVER_SIEVE_ACCOUNT_MEMORY_H

#include "proto/op.pb-c.h"
#include "server/sieve/marks.h"
#include "storage/base/ids.h"
#include "storage/base/send_counter.h"

struct account_memory; /* as one delivery knows it */
struct front;

struct memory {
	int64_t now; /* unix seconds */
	struct marks marks;
	struct send_counter sent;
};

/* Nothing is read yet. `account` is copied. */
struct account_memory *account_memory_new(struct front *f, const char *account, account_id id);
/* Not while a call is under way. Accepts NULL, leaves NULL. */
void account_memory_free(struct account_memory **m);

/* As it was after the last call. */
const struct memory *account_memory_get(const struct account_memory *m);

/* Once, never from within the call. If it is not DONE, nothing was read, or perhaps changed. */
typedef void account_memory_done(void *data, Tm__Outcome outcome);

void account_memory_read(struct account_memory *m, account_memory_done *done, void *data);
/* change() gets it as it is and changes it. False: it has not, and there is nothing to write. It is
 * called again when somebody else was quicker. */
void account_memory_change(struct account_memory *m, bool (*change)(void *data, struct memory *now),
			   account_memory_done *done, void *data);

#endif
