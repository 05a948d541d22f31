/* parse.h: the text of a request becomes a Request object (RFC 8620 3.3), whatever strangers send.
 * Pure; fuzzed. */
#ifndef SERVER_JMAP_PARSE_H
#define SERVER_JMAP_PARSE_H

#include "storage/base/buf.h"

#include <jansson.h>

/* Why a whole request is refused (RFC 8620 3.6.1). */
struct jmap_problem {
	const char *type;  /* "notJSON", behind "urn:ietf:params:jmap:error:" */
	const char *limit; /* of "limit": its name; else NULL */
	struct buf why;    /* for programmers */
};

/* The object, of which the caller owns a reference; its types are right, all the capabilities that
 * it uses are here, and `using` are their bits. NULL: `problem` says why, and its text is the
 * caller's. */
json_t *jmap_parse(struct span text, unsigned *using, struct jmap_problem *problem);
/* Estimates the memory that jmap_parse() will allocate for this text. */
size_t jmap_parse_cost_bytes(struct span text);

#endif
