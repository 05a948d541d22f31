/* jmap.h: programs read mail by JMAP (RFC 8620, 8621), over HTTP.
 *
 * In the flow: conn -> server/http -> a route -> request -> method.h -> the leader of the account.
 *
 *	/.well-known/jmap                      the session resource: session.c
 *	/jmap/api                              requests: api.c, parse.c, request.c
 *	/jmap/download/ACCOUNT/BLOB/NAME       mails and their parts: download.c
 *	/jmap/events                           an event whenever the account changes: events.c
 *	/jmap/upload/ACCOUNT                   files for new mails and scripts: upload.c
 *
 * call/ processes requests, and opens accounts and blobs; call/method.h explains how to add a
 * method. The methods are in mail/ (Mailbox, Thread, Email), send/ (Identity, EmailSubmission,
 * VacationResponse) and script/ (SieveScript). form/ has pure functions for ids, states, patches
 * and header fields. docs/jmap.md defines the rules. */
#ifndef SERVER_JMAP_JMAP_H
#define SERVER_JMAP_JMAP_H

#include "storage/base/ids.h"
#include "storage/base/metrics.h"

struct account_sessions;
struct jmap;
struct relay;
struct sieve;

struct workpool;

struct jmap_options {
	/* Parses large requests. Close it after the loops have ended, and before they are
	 * destroyed. NULL: the loops parse all requests. */
	struct workpool *parsers;
	struct account_sessions *accounts;
	struct sieve *sieve;     /* NULL: scripts are off */
	struct relay *relay;     /* NULL: no mail is sent */
	struct metrics *metrics; /* may be NULL */
};

/* What all connections of the process share; the data of their listeners, as a struct
 * dialog_service. Never NULL. Thread: main. */
struct jmap *jmap_create(const struct jmap_options *o);
/* An account has these credentials now: forget its logins with others. Thread: any. */
void jmap_sign_out(struct jmap *j, partition_id p, account_id a, uint64_t credentials);
/* After the loops ended. Accepts NULL, leaves NULL. */
void jmap_free(struct jmap **j);

#endif
