/* process_memory.h: how much memory the process may use, and what happens when it runs out.
 * Thread: main. */
#ifndef SERVER_MAIN_PROCESS_MEMORY_H
#define SERVER_MAIN_PROCESS_MEMORY_H

#include <stdint.h>

/* Returns the smallest of the machine's memory, the limits of the process's control groups, and its
 * resource limits. */
uint64_t process_memory_max_bytes(void);

/* Makes a failed allocation, also in GLib or Jansson, end the process with a log line. Call it
 * before any thread starts. */
void process_memory_log_exhaustion(void);

#endif
