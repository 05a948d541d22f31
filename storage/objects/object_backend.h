/* object_backend.h: what implements a store: S3, a directory, or a simulation. A backend makes
 * single attempts. object_store.c adds retries, fast failure, counters and cold.read-only.
 * Thread: any; attempts run concurrently. */
#ifndef STORAGE_OBJECTS_OBJECT_BACKEND_H
#define STORAGE_OBJECTS_OBJECT_BACKEND_H

#include "storage/base/buf.h"
#include "storage/base/clock.h"
#include "storage/objects/object_store.h"

enum object_method { OBJECT_PUT, OBJECT_GET, OBJECT_DELETE, OBJECT_LIST, OBJECT_LIFECYCLE };
enum { OBJECT_METHODS = OBJECT_LIFECYCLE + 1 };

struct object_entry {
	char name[OBJECT_NAME_MAX_BYTES + 1];
	uint64_t bytes;
};

/* One page of a listing. */
struct object_page {
	struct buf entries; /* struct object_entry, ascending */
	struct buf next;    /* the `after` of the next page; empty on the last page */
};

struct object_attempt {
	enum object_method method;
	const char *name;         /* LIST and LIFECYCLE: the prefix */
	struct span data;         /* PUT */
	uint64_t offset;          /* GET */
	size_t bytes;             /* GET */
	void *to;                 /* GET */
	const char *after;        /* LIST: names up to this one are omitted; "" at first */
	struct object_page *page; /* LIST: empty when the attempt begins */
	struct buf *rules;        /* LIFECYCLE: gets a line for each rule that endangers objects */
	struct store_rules worst_rule; /* LIFECYCLE: set on success, if there are rules */

	uint64_t deadline_ms; /* by clock_boot_ms() */
	uint64_t silence_ms;  /* the attempt also ends after this time without any progress */
	const _Atomic bool *stopping;
	struct object_call *call;

	/* Set by the backend on failure. */
	bool may_retry;
	bool was_unanswered;     /* no response began to arrive (OS2) */
	uint64_t retry_after_ms; /* the pause that the store has asked for, or 0 */
};

struct object_backend {
	/* Returns OK or an error of object_store.h, with the reason in a->call->why. */
	int (*attempt)(struct object_backend *b, struct object_attempt *a);
	void (*free)(struct object_backend *b);
};

static inline bool object_attempt_is_cancelled(const struct object_attempt *a)
{
	return atomic_load(a->stopping) ||
	       (a->call->cancel != NULL && atomic_load(a->call->cancel));
}

/* `active_ms` is when the attempt last made progress. */
static inline bool object_attempt_is_overdue(const struct object_attempt *a, uint64_t active_ms)
{
	uint64_t now_ms = clock_boot_ms();

	return now_ms >= a->deadline_ms || now_ms >= active_ms + a->silence_ms;
}

/* Writes the reason for a failure into a->call->why, and returns `rc`. */
int object_attempt_fail(struct object_attempt *a, int rc, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

#endif
