/* resolve.h: names of hosts become addresses, and nobody waits for it. While no name server
 * answers, getaddrinfo() takes as long as /etc/resolv.conf says, which is 10 s and more; so it runs
 * on threads of its own, and the last good address of a name is kept.
 *
 * Thread: any. */
#ifndef STORAGE_BASE_RESOLVE_H
#define STORAGE_BASE_RESOLVE_H

#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

enum { RESOLVED_BYTES = 46 }; /* an address as text, with NUL */

/* The address of `host`, without brackets; of one that is an address (IPv6 with or without
 * brackets) that itself. False: none is known, and *ret is as it was; it is being looked up. What
 * is known for longer than RESOLVE_AGAIN_MILLISECONDS is looked up again meanwhile. Never blocks.
 */
bool resolve_look(const char *host, char ret[static RESOLVED_BYTES]);
/* As above, but wait so long, at most, for what is found in this run. */
bool resolve_wait(const char *host, uint64_t milliseconds, char ret[static RESOLVED_BYTES]);

/* Waits like resolve_wait(), and lists up to `max` addresses of the last answer, that function's
 * first. Returns how many. */
unsigned resolve_all(const char *host, uint64_t milliseconds, char (*ret)[RESOLVED_BYTES],
		     unsigned max);

/* For a name that grants access. Starts a lookup, unless one has just ended. Never blocks. */
void resolve_refresh(const char *host);
/* Returns true if the last answer for `host` had this address. An answer expires after a minute
 * without a name server, and immediately if the name no longer exists. Starts no lookup. */
bool resolve_has_address(const char *host, const char *address);

/* From now on this file has what was found, "HOST ADDRESS" a line, and what an earlier run found is
 * known until it is looked up: a node that starts while no name server answers finds the others. */
void resolve_keep(const char *path);

/* What is wrong with it as a name or an address (IPv6 in brackets) by which others reach a machine;
 * NULL: nothing. */
const char *resolve_flaw(struct span host);

#endif
