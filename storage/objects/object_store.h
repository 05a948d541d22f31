/* object_store.h: one store of immutable objects, which is an S3 bucket or a directory.
 *
 * Every request blocks, so an event loop must not make one. A request ends within
 * OBJECT_CANCEL_MILLISECONDS after it was cancelled, whatever the store does. Errors:
 *
 *   ERR_NOT_FOUND    GET only: the store reports that the object does not exist
 *   ERR_CORRUPT      GET only: the object ends before the requested range does
 *   ERR_UNSUPPORTED  GET only: the object is archived, and must be restored first
 *   ERR_DENIED       the store refuses the credentials, or cold.read-only forbids the request
 *   ERR_NO_SPACE     the store is full
 *   ERR_TIMED_OUT    the store is unreachable, or did not answer in time
 *   ERR_BUSY         the store asks for fewer requests, or reports an internal error
 *   ERR_IO           any other failure, such as a missing bucket or an unmounted directory
 *   ERR_CLOSED       the request was cancelled, or the node is stopping
 *   OS1  A PUT is sent once. After a failure the object may exist or appear later, so the caller
 *        retries under a new name. The others are retried for cold.timeout. All obey Retry-After.
 *   OS2  While a store answers nothing, a request other than PUT waits only half a second for an
 *        answer and is not retried. Now and then one waits longer, in case the store is slow.
 *   OS3  Nothing that a store returns is trusted: callers authenticate the bytes.
 *
 * Thread: any, except an event loop. The functions that make no request may run on a loop. */
#ifndef STORAGE_OBJECTS_OBJECT_STORE_H
#define STORAGE_OBJECTS_OBJECT_STORE_H

#include "storage/base/buf.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	OBJECT_NAME_MAX_BYTES = 127,
	OBJECT_WHY_BYTES = 256,
	OBJECT_CANCEL_MILLISECONDS = 50,
};

struct object_store; /* owned by struct object_stores, and valid as long as that is */

/* The limits of one request, and the reason for its failure. {0} is valid. */
struct object_call {
	const _Atomic bool *cancel; /* any thread sets it to end the request; may be NULL */
	/* The limit for the request with its retries, and for each page of a listing. 0 selects
	 * the limit for background work: cold.timeout, plus one second for every 256 KiB. */
	uint64_t timeout_ms;
	size_t received;            /* GET: the valid bytes, also with ERR_CORRUPT */
	char why[OBJECT_WHY_BYTES]; /* after a failure: one printable line without secrets */
};

/* Returns true for at most OBJECT_NAME_MAX_BYTES letters, digits, - and _, in non-empty segments
 * that are separated by /. The requests below assert this, and listings omit all other names. */
bool object_name_is_valid(struct span name);

int object_put(struct object_store *s, const char *name, struct span data, struct object_call *c);
/* Reads exactly `bytes` (at least 1) into `to`, which may be overwritten on failure too. */
int object_get(struct object_store *s, const char *name, uint64_t offset, size_t bytes, void *to,
	       struct object_call *c);
/* Succeeds also if the object does not exist. */
int object_delete(struct object_store *s, const char *name, struct object_call *c);

/* Receives an object's whole name and its size. A result other than OK ends the listing. */
typedef int object_found_fn(void *data, const char *name, uint64_t bytes);
/* Reports each object directly below `prefix`, a valid name followed by /, once and in the order
 * of strcmp(). The listing is complete only if the result is OK. */
int object_list(struct object_store *s, const char *prefix, struct object_call *c,
		object_found_fn *found, void *data);

/* In ascending order of harm. */
enum rules_verdict { RULES_HARMLESS, RULES_UNREADABLE, RULES_ARCHIVE, RULES_DELETE };

/* What the last object_lifecycle() has found. */
struct store_rules {
	enum rules_verdict verdict;
	char text[2 * OBJECT_WHY_BYTES]; /* for the operator; empty if they are harmless */
	uint64_t read_ms;                /* by clock_boot_ms(); 0: they must be read again */
};

/* Appends a line for each lifecycle rule that may expire or archive objects below `prefix`. */
int object_lifecycle(struct object_store *s, const char *prefix, struct buf *rules,
		     struct object_call *c);
struct store_rules object_store_rules(struct object_store *s);

/* Returns a hash of the store's name and URL, which is never 0. */
uint64_t object_store_address(const struct object_store *s);
/* Counts the reloads that have changed the URL. All requests between two calls with the same result
 * have used the same URL. */
uint64_t object_store_moves(struct object_store *s);
const char *object_store_name(const struct object_store *s);
/* Copies the reason why the last request has failed, or "" if the store works. */
void object_store_failure(struct object_store *s, char ret[static OBJECT_WHY_BYTES]);
/* Returns true if the configuration sets `drain: true` for the store. */
bool object_store_drains(const struct object_store *s);

#endif
