/* vacation.h: an account's VacationResponse (RFC 8621 8) for callers outside of JMAP. They read it
 * with objects_ask() and objects_take(). Pure, except for the clock. */
#ifndef SERVER_JMAP_SEND_VACATION_H
#define SERVER_JMAP_SEND_VACATION_H

#include "server/jmap/send/objects.h"

extern const struct object_type vacation_type;

/* The result belongs to `o`. */
json_t *vacation_of(const struct objects *o);
/* Replaces the properties that `changes` contains, and fills in the op that stores the result.
 * Returns NULL, or a SetError that the caller owns. */
json_t *vacation_change(struct objects *o, json_t *changes, bool cannot_send, struct arena *a,
			Tm__SetMetadata *set);

#endif
