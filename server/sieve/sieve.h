/* sieve.h: Sieve scripts (RFC 5228) are checked and run by worker processes, so that one that never
 * ends, or breaks the library, takes nothing with it. They have no files and no network: what a
 * script wants done is told to who asked, who does it.
 *
 * In the flow: ManageSieve, a delivery -> [sieve] -> a worker -> back to the loop that asked.
 *
 * A worker that takes too long, or dies, is replaced; what it was doing is tried once more if it
 * died. There are as many as cores, and more while some do what takes long, which gives way to the
 * others. Each account has its share of them (shares.h). */
#ifndef SERVER_SIEVE_SIEVE_H
#define SERVER_SIEVE_SIEVE_H

#include "proto/sieve.pb-c.h"
#include "server/sieve/frame.h"
#include "storage/base/buf.h"
#include "storage/base/loop.h"
#include "storage/base/metrics.h"

#include <stdbool.h>
#include <stdint.h>

struct sieve; /* the workers of this node */

/* Strings outlive it. */
struct sieve_options {
	const char *hostname;
	const char *delimiters;  /* for the extension subaddress; NULL: "+" */
	const char *worker;      /* the program; NULL: where it is installed */
	const char *data;        /* a directory for large mails of scripts; NULL: memory */
	uint64_t timeout_ms;     /* processor time for one message, or check */
	const char *spam_header; /* for the test spamtest; NULL: there is none */
	uint64_t spam_score;     /* that stands there for certain spam */
	bool sends;              /* there is a relay for what scripts send */
	unsigned redirects_max;  /* of one run; 0: the default */
	struct metrics *metrics; /* may be NULL */
};

/* On 0 *ret owns it: sieve_close(), when no loop runs any more and before they are destroyed. Waits
 * until the first worker has said what it can. If none can be started, the log says why, it is
 * tried again later, and until then nothing can be asked. ERR_IO: there is no thread. Thread: main,
 * as of the next. */
int sieve_open(const struct sieve_options *o, struct sieve **ret);
/* The server ends: who waits is told that no worker can say. Accepts NULL. */
void sieve_stop(struct sieve *s);
/* Accepts NULL, leaves NULL. */
void sieve_close(struct sieve **s);

/* "fileinto reject envelope ...", as workers know them; empty until there was one. Thread: any. */
const char *sieve_extensions(const struct sieve *s);
/* Returns how many redirects one run may make: 0 without a relay. Thread: any. */
unsigned sieve_redirects_max(const struct sieve *s);

/* ---- does it compile? ---- */

enum sieve_verdict { SIEVE_GOOD, SIEVE_BAD, SIEVE_UNAVAILABLE };
struct sieve_check; /* opaque: one question */

/* `text`: for people, lines like "line 3: error: ...", also warnings; valid during the call. done()
 * comes on the loop that asked, once, never from within the call. `account`: who takes the time for
 * it. It and `script` are copied. Thread: the loop's, as of all that follows. */
struct sieve_check *sieve_check(struct sieve *s, struct loop *l, const char *account,
				struct span script,
				void (*done)(void *data, enum sieve_verdict v, struct span text),
				void *data);
/* No done(). Accepts NULL, leaves NULL. */
void sieve_check_drop(struct sieve_check **c);

/* The same of several at once, without a loop that runs: waits for the answer. `text` gets it.
 * Thread: any but a loop's. */
enum sieve_verdict sieve_check_all(struct sieve *s, Tm__SieveScript *const *scripts, size_t count,
				   struct buf *text);

/* ---- what is to be done with this message? ---- */

struct sieve_run;

enum sieve_end {
	SIEVE_RAN,
	SIEVE_STOPPED, /* the scripts take too much time or memory */
	SIEVE_ABSENT,  /* no worker can say; later one may */
};

struct sieve_owner {
	void *data;
	const char *account; /* whose mail it is: who takes the time for it; copied */
	/* Does the account have this mailbox, or with "\\Junk" one for that? To be answered with
	 * sieve_run_tell(). */
	void (*asks)(void *data, const char *mailbox);
	/* Once, never from within a call; the run is gone. If it has ended as SIEVE_RAN, the owner
	 * has the answer from now on, else NULL, and what is in `texts`. */
	void (*done)(void *data, enum sieve_end end, Tm__SieveAnswer *a,
		     const struct frame_files *texts);
};

/* `q` is copied, and so is the descriptor `message`, if the message does not stand in `q`; with
 * neither (-1) it ends as SIEVE_ABSENT. */
struct sieve_run *sieve_run(struct sieve *s, struct loop *l, const Tm__SieveRequest *q, int message,
			    const struct sieve_owner *o);
/* `use`: what the mailbox is for, "\\Junk", or "". */
void sieve_run_tell(struct sieve_run *r, bool exists, const char *use);

#endif
