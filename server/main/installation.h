/* installation.h: keeps a node from mistaking a missing disk for a new installation. The file that
 * the option installation-record names is outside the data directory, and has three lines:
 *
 *	cluster 1b4e28ba-2fa1-41d2-883f-0016d3cca427
 *	node 1
 *	role standalone          (or cluster, or standby)
 *
 *   IR1  Only the record's existence decides, so a damaged or unreadable one protects as well.
 *   IR2  The record never keeps a directory with data from starting.
 *   IR3  A refusal changes no file.
 *   IR4  If the option names a configuration or a key by mistake, that file stays as it is.
 *
 * Thread: main. */
#ifndef SERVER_MAIN_INSTALLATION_H
#define SERVER_MAIN_INSTALLATION_H

#include "server/config/config.h"

/* These return OK, or ERR_DENIED with the reason and the remedy in `why`. */

/* Refuses a data directory in which `tidemark restore --to` has not finished. */
int installation_check_restore(const struct config *c, struct buf *why);
/* Refuses an empty data directory that would replace the recorded installation. */
int installation_check_empty(const struct config *c, struct buf *why);
/* Refuses a place where the record cannot be written. */
int installation_check_place(const struct config *c, struct buf *why);
/* Makes the checks that apply to a start. */
int installation_check_start(const struct config *c, struct buf *why);

/* Records the data directory's identity and role, or logs why it cannot (IR2). */
void installation_update(const struct config *c);
/* Deletes the record durably. A missing one is no error. */
int installation_forget(const struct config *c, struct buf *why);

#endif
