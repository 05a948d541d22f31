/* jmap_marks.h: clients that set and clear $seen by Email/set, each on mails of its own, and what
 * IMAP must say of these at the end.
 *
 * Thread: the main one makes, verifies and frees; a mail belongs to the worker of its client. */
#ifndef OPS_LOADGEN_JMAP_MARKS_H
#define OPS_LOADGEN_JMAP_MARKS_H

#include "ops/loadgen/jmap.h"

enum mark { MARK_UNREAD, MARK_SEEN, MARK_UNKNOWN };

struct marks {
	struct jmap_account *accounts;
	uint8_t *of; /* enum mark; --messages for each account */
};

/* What a client does to one account. */
struct marker {
	const struct jmap_account *account;
	uint8_t *marks;
	unsigned first, step; /* the mails first, first + step, ... are its */
	unsigned n;           /* the mail that it changes, or has changed last */
	enum mark wanted;
	bool is_certain;              /* that the request changes something */
	char state[JMAP_STATE_BYTES]; /* newState of its last change; empty: none yet */
};

/* All mails are unread afterwards. Takes `accounts`. */
void marks_make(struct load *l, struct marks *m, struct jmap_account *accounts);
void marks_verify(struct load *l, const struct marks *m);
void marks_free(const struct load *l, struct marks *m);

/* The `first` of `sharers` markers in an account, both from 0 on. */
struct marker marker_of(const struct load *l, const struct marks *m, unsigned account,
			unsigned first, unsigned sharers);
/* That of a client, which shares its account with others if there are not enough. */
struct marker marker_of_client(const struct client *c, const struct marks *m);

/* Queue the change of its next mail. The mail's mark is unknown until the answer has come. */
void marker_post(struct marker *k, struct client *c);
/* False: the change was refused. */
bool marker_answered(struct marker *k, struct client *c, const char *answer);

#endif
