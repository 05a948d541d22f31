/* encryption.h: implements the option `encryption`. Thread: main. */
#ifndef SERVER_MAIN_ENCRYPTION_H
#define SERVER_MAIN_ENCRYPTION_H

#include "server/config/config.h"
#include "storage/base/metrics.h"

/* Returns ERR_DENIED, with the reason in `why`, if the data directory must be encrypted but is
 * not. */
int encryption_check(const struct config *c, struct buf *why);
void encryption_metrics_register(struct metrics *m, const struct config *c);
/* Implements `tidemarkd --encryption-of PATH`, and returns the exit code. */
int encryption_print(const char *path);

#endif
