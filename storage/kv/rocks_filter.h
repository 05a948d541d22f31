/* rocks_filter.h: recognizes the read errors that only a damaged filter has caused (RK5).
 *
 * Thread: any that may block. */
#ifndef STORAGE_KV_ROCKS_FILTER_H
#define STORAGE_KV_ROCKS_FILTER_H

#include <stdbool.h>

/* Returns true if RocksDB's message names a partition of the filter of a table in the directory. */
bool rocks_filter_is_named(int dir_fd, const char *message);

#endif
