/* arguments.h: are the arguments of a call what its method wants? Pure. */
#ifndef SERVER_JMAP_CALL_ARGUMENTS_H
#define SERVER_JMAP_CALL_ARGUMENTS_H

#include "server/jmap/call/method.h"
#include "storage/base/buf.h"

/* NULL: they are, and those that are null have been taken out. Else the type of an error, and why.
 * `want` NULL: anything is. */
const char *jmap_arguments_check(const struct jmap_argument *want, json_t *arguments,
				 struct buf *why);

#endif
