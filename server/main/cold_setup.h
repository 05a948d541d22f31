/* cold_setup.h: turns the `cold:` section into object stores, and probes them. Thread: main. */
#ifndef SERVER_MAIN_COLD_SETUP_H
#define SERVER_MAIN_COLD_SETUP_H

#include "server/config/config.h"
#include "storage/objects/object_stores.h"

/* Configures the stores without making a request. A store whose credentials cannot be read is
 * logged and fails all requests. On a reload, such a store leaves the whole set unchanged. */
void cold_setup_apply(const struct config *c, struct object_stores *all, bool is_reload);

/* Appends a line for each store that does not work, is the wrong one, has a harmful lifecycle rule,
 * or holds mail and is not configured. Returns within five seconds. `file` is the name of the
 * configuration file. */
void cold_setup_probe(const struct config *c, const char *file, struct buf *warnings);

#endif
