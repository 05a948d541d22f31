/* mail_bytes.h: what an answer needs of mails as they are stored, read in one go.
 *
 * In the flow: a method makes its answer and adds what is missing in it -> [mail_bytes] -> the
 * leader of the account -> each piece to who added it -> then().
 *
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_MAIL_BYTES_H
#define SERVER_JMAP_MAIL_MAIL_BYTES_H

#include "server/jmap/call/method.h"
#include "storage/base/bytes.h"
#include "storage/base/ids.h"

#include <stdint.h>

/* First in a larger struct, from jmap_arena(). */
struct wanted_bytes {
	guid mail;
	uint64_t at, bytes;
	/* The next ones, and at last, with `end`, maybe none. The mail may be gone: then there is
	 * nothing but the end. */
	void (*take)(struct wanted_bytes *w, struct span piece, bool end);
	bool is_missing; /* set before the end: the mail is gone or lost */
	struct wanted_bytes *next;
};

/* {0} is an empty list. First in what call->state points to. */
struct mail_bytes {
	struct wanted_bytes *first, *last;
	void (*then)(struct jmap_call *c);
	bool tolerates_loss;  /* a lost mail counts as gone, and does not refuse the call */
	uint64_t taken_bytes; /* of `first`, by mail_bytes_take() */
};

void mail_bytes_add(struct mail_bytes *b, struct wanted_bytes *w);
/* `then` is called when all have their end, at once if there are none; it answers. If they can't be
 * read the call is refused instead. */
void mail_bytes_read(struct jmap_call *c, void (*then)(struct jmap_call *c));

/* The same from the mail itself, for one that the leader does not have. Stops after about
 * `max_bytes`, and returns false if the caller has to call again for the rest. */
bool mail_bytes_take(struct mail_bytes *b, struct span mail, size_t max_bytes);

#endif
