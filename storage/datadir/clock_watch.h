/* clock_watch.h: runs the expiry clock (storage/base/expiry_clock.h) of a server. A thread checks
 * the clock every second, logs its faults, and saves its history in DIR/clock.
 *
 * The file is written after each change, every ten minutes, and at the stop. The next start treats
 * all the time since then as a jump (EC3). An outdated file, for example on a full disk or after an
 * earlier release has run, therefore only delays deletions. Without the file, the node trusts its
 * clock. The file describes this machine, so backups and the standby do not copy it.
 *
 * Thread: main. */
#ifndef STORAGE_DATADIR_CLOCK_WATCH_H
#define STORAGE_DATADIR_CLOCK_WATCH_H

struct clock_watch; /* opaque */

/* The caller holds the lock of the data directory. On 0 it owns *ret. ERR_IO: there is no
 * thread. */
int clock_watch_start(const char *dir, struct clock_watch **ret);
/* Accepts NULL, leaves NULL. */
void clock_watch_stop(struct clock_watch **w);

#endif
