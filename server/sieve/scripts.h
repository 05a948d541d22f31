/* scripts.h: the Sieve scripts of an account. They are annotations of the account itself
 * (script_list.h), so they are replicated, moved and backed up with it.
 *
 * In the flow: ManageSieve, or a delivery -> [scripts] -> the account's leader, by front_read() and
 * front_op(). What changes them is worked out here from the list as it was read, and is done only
 * if nothing else has changed by then; else it is worked out anew. So of several clients each
 * change is whole, and none is lost.
 *
 * done() is called once, never from within the call that asked. It is the end: what was asked then
 * is not there any more and must not be dropped, and what done() is told is valid during the call
 * only. Thread: the front's loop. */
#ifndef SERVER_SIEVE_SCRIPTS_H
#define SERVER_SIEVE_SCRIPTS_H

#include "proto/op.pb-c.h"
#include "server/sieve/script_list.h"

struct front;
struct scripts_call;

enum scripts_verb {
	SCRIPTS_LIST,
	SCRIPTS_GET,
	SCRIPTS_GET_ACTIVE, /* one read, or two if another than the account's first one is active */
	SCRIPTS_HAVE_SPACE, /* for `bytes` of this name? */
	SCRIPTS_PUT,        /* new, or instead of the one of that name */
	SCRIPTS_ACTIVATE,   /* instead of the one that is; without a name: none */
	SCRIPTS_DELETE,
	SCRIPTS_RENAME,
};

/* Names are good ones (script_name_put()). All of it is copied. */
struct scripts_wish {
	enum scripts_verb verb;
	const char *account;
	const Tm__Asker *asker; /* the account's own session; NULL: the server itself */
	struct span name;
	struct span to; /* RENAME */
	struct span text;
	uint64_t bytes;
	bool with_away; /* GET_ACTIVE */
};

enum scripts_answer {
	SCRIPTS_DONE,
	SCRIPTS_MISSING,  /* no script is called so; none is active */
	SCRIPTS_EXISTS,   /* one is called so already */
	SCRIPTS_IN_USE,   /* it is the active one */
	SCRIPTS_TOO_MANY, /* SCRIPTS_MAX */
	SCRIPTS_TOO_BIG,  /* SCRIPT_MAX_BYTES */
	SCRIPTS_FULL,     /* the account has no room for more annotations */
	SCRIPTS_FAILED,   /* see `outcome`; with UNKNOWN_FATE it may have been done */
};

struct scripts_result {
	enum scripts_answer answer;
	Tm__Outcome outcome;
	struct script_list *list; /* LIST */
	struct span name, text;   /* GET, GET_ACTIVE */
	struct span away;         /* with_away: away_put_script(), also with SCRIPTS_MISSING */
	struct span forwarding;   /* likewise: the annotation of forwarding.h */
};

typedef void scripts_done(void *data, const struct scripts_result *r);

struct scripts_call *scripts_ask(struct front *f, const struct scripts_wish *wish,
				 scripts_done *done, void *data);
/* No done(). Accepts NULL, leaves NULL. A change that is under way may still happen. */
void scripts_drop(struct scripts_call **c);

#endif
