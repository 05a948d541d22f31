/* lmtp_origin.h: where a message comes from, and what became of it, for the history of accounts:
 * its envelope, the client that brings it, and the queue id that this client's mail server gave it,
 * from the topmost Received field. Private to server/lmtp. Thread: the connection's loop. */
#ifndef SERVER_LMTP_LMTP_ORIGIN_H
#define SERVER_LMTP_LMTP_ORIGIN_H

#include "proto/op.pb-c.h"
#include "server/front/front.h"
#include "server/lmtp/lmtp_seen.h"
#include "storage/base/arena.h"
#include "storage/base/buf.h"

struct lmtp_digest;

struct lmtp_origin {
	Tm__Visitor *who;           /* of each op that stores it */
	char *sender;               /* empty: <> */
	struct buf head;            /* how the message begins, until its end */
	uint64_t bytes;             /* of all of it, so far */
	char *queue_id;             /* NULL: not looked for yet */
	struct lmtp_digest *digest; /* NULL: retries cannot be recognized */
};

/* `who` and `digest` are taken over. Never NULL. */
struct lmtp_origin *lmtp_origin_new(Tm__Visitor *who, struct span sender,
				    struct lmtp_digest *digest);
/* Accepts NULL, leaves NULL. */
void lmtp_origin_free(struct lmtp_origin **o);
/* The next bytes of the message, as it came. */
void lmtp_origin_hear(struct lmtp_origin *o, struct span bytes);
/* Returns the time of the topmost Received field in Unix seconds, or 0 if there is none. */
int64_t lmtp_origin_received(const struct lmtp_origin *o);

/* Describes the message, which was uploaded as `m`, with its envelope and the report, for an op
 * that stores it. *to borrows from all of them. */
void lmtp_origin_tell(struct lmtp_origin *o, const struct front *f, const Tm__AppendMessage *m,
		      struct lmtp_report *report, Tm__Arrival *to);
/* Works like lmtp_origin_tell(), but copies into the arena, and reads the header if `m` is NULL. */
Tm__Arrival *lmtp_origin_describe(struct lmtp_origin *o, const struct front *f,
				  const Tm__AppendMessage *m, struct lmtp_report *report,
				  struct arena *a);
/* Records the same in the history if the message is in no mailbox of the account. `m` may be NULL.
 * `kind` is NOT_KEPT or DEFERRED. */
void lmtp_origin_note(struct lmtp_origin *o, struct front *f, const Tm__AppendMessage *m,
		      struct lmtp_report *report, Tm__HistoryKind kind);

#endif
