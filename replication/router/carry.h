/* carry.h: COPY and MOVE to another account, whichever partition and node it is on, all or nothing.
 *
 *	COPY  read the messages; their chunks go ahead; one CopyIn makes them exist
 *	MOVE  the same, but before the CopyIn a BeginMove at the source, from when on nobody changes
 *	      them there, and after it an EndMove, which expunges them
 *
 * A move that was begun is ended by whoever began it, whatever becomes of its session; if he dies,
 * by the leader of the source (carry_finish_move()), who sends the same CopyIn with the same client
 * id and number. A refusal counts only when a Withdraw was answered, since a late copy of the op
 * might still succeed.
 *
 * Thread: the loop of the router. */
#ifndef REPLICATION_ROUTER_CARRY_H
#define REPLICATION_ROUTER_CARRY_H

#include "replication/router/router.h"
#include "storage/base/uidset.h"

struct carry; /* opaque */
struct outgoing;

struct carry_order {
	const char *from_account;
	const Tm__Asker *from_asker; /* may be NULL, as the next */
	mailbox_id mailbox;
	const struct uidset *uids;
	const char *to_account;
	const Tm__Asker *to_asker;
	const char *to_mailbox;
	const Tm__Visitor *who; /* for the history of both accounts; may be NULL */
	uint64_t command_ms;    /* as in struct op_call */
	bool move;
	bool some; /* messages that do not exist are left out; else it is GONE */
	/* Only the chunks go ahead. The caller sends the CopyIn (carry_cargo()), within an op of
	 * its own. */
	bool ahead_only;
};

/* Copies *o. `done` is called once, never from within this call, unless it is dropped before. The
 * result is that of a Copy op within an account (UidResult); valid during the call. */
struct carry *carry_begin(struct router *r, const struct carry_order *o,
			  void (*done)(void *data, const Tm__OpResult *result), void *data);
/* From within `done`, if that is DONE with `ahead_only`: all of the CopyIn but its target. */
const Tm__CopyIn *carry_cargo(const struct carry *c);
/* Nobody waits for it any more. Accepts NULL, leaves NULL. */
void carry_drop(struct carry **c);
/* struct router_door. */
void carry_finish_move(struct router *r, partition_id p, const struct outgoing *m);

#endif
