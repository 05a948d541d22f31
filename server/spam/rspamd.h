/* rspamd.h: the HTTP client for the learn commands of rspamd's controller. It blocks, follows no
 * redirect and uses no proxy. Thread: one at a time. */
#ifndef SERVER_SPAM_RSPAMD_H
#define SERVER_SPAM_RSPAMD_H

#include "storage/base/bytes.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct rspamd_server {
	const char *url;
	const char *password; /* NULL if there is none */
	uint64_t timeout_ms;
	const _Atomic bool *is_closing; /* true aborts a request within a second */
};

enum rspamd_outcome {
	RSPAMD_LEARNED,
	RSPAMD_IGNORED,     /* it knows the message already, or finds it too short */
	RSPAMD_FAILED,      /* an error or a timeout */
	RSPAMD_UNREACHABLE, /* the message was not sent */
};

struct rspamd_answer {
	enum rspamd_outcome outcome;
	long status;   /* of HTTP; 0 if there was no response */
	char why[200]; /* for the log */
};

/* Posts one message. `recipient` selects the statistics if rspamd keeps them per user. */
void rspamd_learn(const struct rspamd_server *server, bool is_spam, const char *recipient,
		  struct span message, struct rspamd_answer *ret);

#endif
