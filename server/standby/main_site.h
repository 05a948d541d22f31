/* main_site.h: a node's part in serving a standby. While the site has one, a thread keeps its
 * status current and its port open, so adding a standby needs no restart. Once a standby has
 * joined, the file DIR/standby-served keeps the port open, even without leaders or after the
 * standby's removal, so that a promotion notices the running node.
 *
 * Thread: any that may block, unless a function states otherwise. */
#ifndef SERVER_STANDBY_MAIN_SITE_H
#define SERVER_STANDBY_MAIN_SITE_H

#include "server/config/config.h"

#include <jansson.h>

struct main_site; /* opaque */
struct metrics;
struct node;

/* The arguments outlive the result. Thread: main, also for the next three functions. */
struct main_site *main_site_new(struct node *n, const struct config *c, struct metrics *m);
/* The loops run. Returns OK or ERR_IO. */
int main_site_start(struct main_site *s);
/* Call it before the loops end. Accepts NULL. */
void main_site_stop(struct main_site *s);
/* Accepts NULL, leaves NULL. */
void main_site_free(struct main_site **s);

const struct node *main_site_node(const struct main_site *s);
/* Opens or closes the port according to the last status. The loops run. */
void main_site_update_port(struct main_site *s);
/* Reads the status now, and opens or closes the port. Returns false if no leader has answered. */
bool main_site_refresh(struct main_site *s);
/* Returns the port on which this node listens for the standby, or 0. */
uint16_t main_site_port(struct main_site *s);

/* These use the last status, and do not block. The caller owns the JSON (standby_status.h). */
json_t *main_site_json(struct main_site *s);
bool main_site_is_retired(struct main_site *s);

#endif
