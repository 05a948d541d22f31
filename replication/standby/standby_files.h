/* standby_files.h: the two files that make a data directory a standby's.
 *
 *	DIR/standby        the addresses of the main site, and the key (standby_link.h)
 *	DIR/standby-point  the point that the copy has reached (proto/standby.proto)
 *
 * Either one suffices, so that the loss of a file cannot start a second active site.
 *
 * Thread: any that may block. */
#ifndef REPLICATION_STANDBY_STANDBY_FILES_H
#define REPLICATION_STANDBY_STANDBY_FILES_H

#include "proto/standby.pb-c.h"
#include "storage/base/arena.h"

#include <stdbool.h>

bool standby_files_exist(const char *dir);
/* Makes the directory an ordinary one, durably. */
int standby_files_remove(const char *dir);

/* Returns the text for g_free(), which is empty if the file is unreadable. */
char *standby_token_load(const char *dir);
int standby_token_save(const char *dir, struct span token);

/* Returns the state in `a`. That of a missing or damaged file is empty. */
Tm__StandbyState *standby_state_load(const char *dir, unsigned partitions, struct arena *a);
int standby_state_save(const char *dir, const Tm__StandbyState *state);

#endif
