/* relay.h: mails that scripts and JMAP clients send go to one SMTP server, which the operator
 * names; it sends them on. In the flow: a delivery, a submission -> [relay] -> that server -> back
 * to the loop that asked. A mail goes to all of its recipients or to none, and is tried once.
 * Several mails are on their way at a time; each has an answer within the timeout. */
#ifndef SERVER_RELAY_RELAY_H
#define SERVER_RELAY_RELAY_H

#include "storage/base/bytes.h"
#include "storage/base/loop.h"
#include "storage/base/metrics.h"

#include <stddef.h>
#include <stdint.h>

/* Submissions and the scripts of deliveries each have this much room. */
enum { RELAY_CONNECTIONS_MAX = 16, RELAY_QUEUE_MAX_MESSAGES = 4096 };

/* Precedes the EHLO name for a message whose From field its account may use. A header field would
 * not do, because a redirected message can have any. ops/python/tidemark/mta/dkim.lua reads it. */
#define RELAY_CHECKED_PREFIX "author-checked."

struct relay;

/* Strings outlive it. */
struct relay_options {
	const char *url;      /* smtp://HOST[:PORT] */
	const char *hostname; /* what we call ourselves */
	bool has_signer;      /* The relay signs mail that arrives with RELAY_CHECKED_PREFIX. */
	uint64_t timeout_ms;
	struct metrics *metrics; /* may be NULL */
};

/* On 0 *ret owns it: relay_close(), when no loop runs any more and before they are destroyed.
 * ERR_IO: there is no thread. Thread: main, as of the next. */
int relay_open(const struct relay_options *o, struct relay **ret);
/* The server ends: within about a second all is answered, as unavailable if it must be. Accepts
 * NULL. */
void relay_stop(struct relay *r);
/* Accepts NULL, leaves NULL. */
void relay_close(struct relay **r);

enum relay_said {
	RELAY_SENT,
	RELAY_REFUSED,     /* for good */
	RELAY_UNAVAILABLE, /* later it may take it; it may also have taken it */
};

struct relay_mail {
	const char *account; /* whose share it uses; read only during relay_send() */
	const char *sender;  /* empty: <> */
	char *const *recipients;
	size_t count;
	int text;                 /* a descriptor; or -1, and the text is */
	struct span header, body; /* ... these two, which stay until done() */
	bool is_submission; /* no script sends it; the server has to offer what its text needs */
	bool is_author_checked;
};

enum { RELAY_REPLY_BYTES = 256 };

/* "550 5.1.1 no such user": one line of ASCII. */
struct relay_reply {
	char text[RELAY_REPLY_BYTES];
};

struct relay_answer {
	enum relay_said said;
	bool may_be_sent;  /* RELAY_UNAVAILABLE: it has got all of the mail, and has not answered */
	bool is_too_large; /* RELAY_REFUSED, since it takes no more than: */
	uint64_t max_bytes;
	struct relay_reply reply;    /* that has decided, or why there is none */
	struct relay_reply *replies; /* to each recipient; empty: it was not asked */
};

/* Returns whether the relay has permanently refused the recipient at `index`, of `count`, because
 * of that recipient's address and not because of the sender or this server. */
bool relay_refuses_recipient(const struct relay_answer *a, size_t count, size_t index);

/* The rest of `m` is copied. done() comes on the loop, once, never from within this call; the
 * answer is valid during the call. Thread: any. */
void relay_send(struct relay *r, struct loop *l, const struct relay_mail *m,
		void (*done)(void *data, const struct relay_answer *a), void *data);
/* For the metrics: one was not sent, since its account sends too many. Accepts NULL. */
void relay_tell_limited(struct relay *r);

#endif
