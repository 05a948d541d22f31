/* objects.h: the objects of one type that an account keeps in its annotations: identities,
 * submissions, the vacation response. So they are replicated, moved and backed up with it.
 *
 *	ENTRY       the last changes, the oldest first: [[NUMBER,"created","i5f3"],...]
 *	ENTRY/ID    an object, as JSON
 *
 * The state is the number of the last change. Numbers come from the clock, and /changes wants one
 * that is in the list: so no state comes twice, not even after a restored backup. A change is
 * worked out from what was read, and done only if the account's annotations are still the same.
 * People can set some annotations by hand: what means nothing is passed over. Pure, but for the
 * clock. */
#ifndef SERVER_JMAP_SEND_OBJECTS_H
#define SERVER_JMAP_SEND_OBJECTS_H

#include "proto/op.pb-c.h"
#include "proto/read.pb-c.h"
#include "storage/base/arena.h"

#include <jansson.h>
#include <stdbool.h>

struct objects;

struct object_type {
	const char *name; /* "Identity" */
	const char *entry;
	/* Mend what was read, and add what every account has. `listed`: senders_listed(). May be
	 * NULL. */
	void (*complete)(struct objects *o, const json_t *listed);
};

/* {0} is empty. */
struct objects {
	const struct object_type *type;
	json_t *all;   /* by id; the oldest first */
	uint32_t base; /* complete(): a hash of what changes the objects from outside */

	/* Those of objects.c. */
	json_t *log, *dirty;
	uint64_t listseq;
};

/* Ask for those of this type, too; without `whole`, for no more than their state. */
void objects_ask(struct arena *a, Tm__ReadMetadata *what, const struct object_type *t, bool whole);
/* Instead of what `o` had. */
void objects_take(struct objects *o, const struct object_type *t, const Tm__MetadataList *read,
		  const json_t *listed);
void objects_free(struct objects *o);

json_t *objects_state(const struct objects *o);
/* All of them as an array. */
json_t *objects_list(const struct objects *o);
/* As it is kept, in bytes; of an object, or of all. */
size_t objects_bytes(const json_t *object);

/* Give it an id that begins with `letter`, and keep it. */
void objects_add(struct objects *o, char letter, json_t *object);
/* Instead of the one with its id, if there is one. */
void objects_put(struct objects *o, json_t *object);
void objects_remove(struct objects *o, const char *id);
bool objects_have_changed(const struct objects *o);
/* The op for all of these changes. Its outcome is CHANGED if they have to be worked out again. */
void objects_write(const struct objects *o, struct arena *a, Tm__SetMetadata *set);

/* The members of an answer to /changes (RFC 8620 5.2), with at most `most` ids. NULL: the state is
 * not known, or not any more. */
json_t *objects_changes(const struct objects *o, const json_t *since, size_t most);

#endif
