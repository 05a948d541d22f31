/* offsite_time.h: reads the file DIR/offsite, in which ops/offsite records the time of the newest
 * complete backup that it has copied to another site. Thread: any. */
#ifndef SERVER_STATUS_OFFSITE_TIME_H
#define SERVER_STATUS_OFFSITE_TIME_H

#include <stdint.h>

/* Returns that time in seconds since 1970, 0 if no copy has succeeded or the file is unreadable,
 * and -1 if there is no such file. */
int64_t offsite_time_read(const char *data_directory);

#endif
