/* engine.h: Pigeonhole, the Sieve of Dovecot. dovecot.h hides the differences between its
 * versions. */
#ifndef SERVER_SIEVE_WORKER_ENGINE_H
#define SERVER_SIEVE_WORKER_ENGINE_H

#include "proto/sieve.pb-c.h"
#include "server/sieve/worker/run.h"

#include <stdbool.h>

struct engine;

/* Strings stay. */
struct engine_options {
	const char *hostname;
	const char *delimiters; /* between the user and the detail of an address */
	unsigned redirects_max; /* 0: there is no relay, and no redirect, vacation or notify */
	const char *spam;       /* for the test spamtest (RFC 5235): a header field; NULL: none */
	const char *spam_max;   /* what stands in it for certain spam */
};

/* Ends the process if Dovecot's library can't be used. */
struct engine *engine_open(const struct engine_options *o);
/* "fileinto reject ..." */
const char *engine_extensions(const struct engine *e);

/* Do r->request; if it is to be run, the message stands in it, or in the descriptor `message`, if
 * that is not -1. Fills r->answer and r->texts. */
void engine_do(struct engine *e, struct run *r, int message);
/* For mailboxes.h: a copy of the mail, if the scripts have changed it. `data` is the struct run. */
bool engine_text(void *data, struct mail *m, uint32_t *ret);

#endif
