/* standby_commands.h: tidemarkd --standby ACTION, which works on the data directory of a stopped
 * server. An action that succeeds prints one line of JSON. Thread: main. */
#ifndef SERVER_MAIN_STANDBY_COMMANDS_H
#define SERVER_MAIN_STANDBY_COMMANDS_H

#include "server/config/config.h"

/* Returns OK, or an error with a line for the operator in `why`. */
int standby_command(const struct config *c, const char *action, struct buf *why);

#endif
