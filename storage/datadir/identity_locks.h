/* identity_locks.h: counts the backups that are running. Each has a lock (flock) on DIR/node. The
 * node replaces that file to record a protocol or to repair it, and a lock stays with the replaced
 * file, so this process keeps such a file open while it is locked.
 *
 * Thread: any; a short mutex. */
#ifndef STORAGE_DATADIR_IDENTITY_LOCKS_H
#define STORAGE_DATADIR_IDENTITY_LOCKS_H

/* Takes over a descriptor of a current or former identity file. Accepts -1. */
void identity_locks_watch(int fd);
/* Returns how many of the watched files are locked, and closes the others. */
unsigned identity_locks_count(void);

#endif
