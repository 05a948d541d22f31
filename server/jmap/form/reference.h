/* reference.h: arguments that are taken from the responses before (RFC 8620 3.7). Pure. */
#ifndef SERVER_JMAP_FORM_REFERENCE_H
#define SERVER_JMAP_FORM_REFERENCE_H

#include "storage/base/buf.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

struct jmap_references {
	const json_t *responses; /* to the calls before */
	/* So many bytes may all references of a request still bring. What a response has can be
	 * named many times, the next response likewise, and so on: 60 calls that double it would
	 * write more than any disk holds. */
	size_t *left;
};

/* Take what it weighs, about, as text and in memory. False: that is more than is left. */
bool jmap_weigh(const json_t *v, size_t *left);

/* Put the arguments of a call into `ret`, an empty object, with what each "#name" among them means.
 * What they have in common with `given` and the responses is shared. NULL: done; else the type of
 * an error, and why. */
const char *jmap_references_resolve(const json_t *given, const struct jmap_references *r,
				    json_t *ret, struct buf *why);

#endif
