/* permissions.h: what this server keeps is for its own user only. Thread: main, before others run.
 */
#ifndef SERVER_MAIN_PERMISSIONS_H
#define SERVER_MAIN_PERMISSIONS_H

#include "server/config/config.h"

/* New files are nobody else's, whatever the shell said, and what is in memory (passwords, mail,
 * keys) gets into no core dump; the hard limit stays: root can allow one (prlimit --core). */
void permissions_begin(void);

/* A data directory that others can enter is closed. ERR_DENIED: it is not ours, and open to
 * everybody. Keys that everybody can read are named in the log. */
int permissions_check(const struct config *c);

#endif
