/* activity.h: what this node has seen of each account lately, for people who are asked "I can't log
 * in" or "my mail is gone": who is here, logins, failures with their real reason, what filters did,
 * and changes after which programs show or fetch something else.
 *
 * It is a memory of ACTIVITY_MAX_BYTES, lost at the end of the process: accounts that were quiet
 * for the longest time are forgotten first. What happens again is counted, not repeated. Names that
 * no account has are kept apart, so that who guesses names makes nobody else forgotten.
 *
 * Thread: any, for everything here; a short lock. All accept a NULL for the activity. */
#ifndef SERVER_FRONT_ACTIVITY_H
#define SERVER_FRONT_ACTIVITY_H

#include "proto/read.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/bytes.h"
#include "storage/base/ids.h"

#include <stdbool.h>
#include <stdint.h>

struct activity;
struct activity_session; /* of who is here */

/* As in Happening.kind, between nodes: for ever. */
enum activity_kind {
	ACTIVITY_LOGIN = 0,
	ACTIVITY_FAILURE = 1, /* of a login */
	ACTIVITY_FILTER = 2,
	ACTIVITY_CHANGE = 3, /* by people and programs, of mails and folders */
	ACTIVITY_LARGE = 4,  /* likewise, of ACTIVITY_LARGE_MESSAGES at once: each stands alone */
	ACTIVITY_KINDS
};

struct activity_event {
	enum activity_kind kind;
	/* Set this if it is known. Otherwise only the time of the event distinguishes accounts that
	 * had the same name. */
	account_id account_id;
	const char *what;    /* a constant, as the next */
	const char *service; /* NULL: none */
	const char *address; /* NULL: none */
	const char *program; /* as it calls itself; NULL: it did not */
	struct span detail;  /* cut to ACTIVITY_TEXT_MAX_BYTES */
	uint64_t messages;
};

struct activity *activity_new(void);     /* never NULL */
void activity_free(struct activity **a); /* accepts NULL, leaves NULL */

/* `account`: normalised, without a NUL. */
void activity_note(struct activity *a, struct span account, const struct activity_event *e);
/* Records a login or a delivery that found no account for this name. It is reported with the
 * accounts that may have been meant: joe@example.org with joe, and the other way round. */
void activity_note_stranger(struct activity *a, struct span name, const struct activity_event *e);

/* Somebody has logged in; that is noted, too. `program` may be NULL. The caller owns what it gets:
 * activity_leave(). */
struct activity_session *activity_enter(struct activity *a, const char *account,
					const struct activity_event *login);
/* It says only now what it is called. */
void activity_name(struct activity *a, struct activity_session *s, const char *program);
/* Accepts NULL, leaves NULL. */
void activity_leave(struct activity_session **s);

/* Adds the records and sessions of the name to `out`, allocated in the arena. Unless `id` is 0,
 * omits those that belong to an account with a different id. */
void activity_tell(struct activity *a, const char *account, account_id id, struct arena *arena,
		   Tm__NodeAnswer *out);

#endif
