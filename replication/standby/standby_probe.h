/* standby_probe.h: finds out whether any node of the main site still runs, before a promotion.
 *
 * Thread: any that may block. */
#ifndef REPLICATION_STANDBY_STANDBY_PROBE_H
#define REPLICATION_STANDBY_STANDBY_PROBE_H

#include "replication/standby/standby_link.h"

/* Tries all addresses of the link concurrently. Returns one at which a Tidemark has responded, even
 * with an error, or NULL. */
const char *standby_probe(const struct standby_link *l);

#endif
