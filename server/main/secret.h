/* secret.h: 32 random bytes in DIR/secret (mode 0600), made when missing. Salts that are shown for
 * unknown accounts come from it, so they stay the same over restarts. In a cluster it is one for
 * all nodes: the coordinator has it, and here it is kept. */
#ifndef SERVER_MAIN_SECRET_H
#define SERVER_MAIN_SECRET_H

#include <stdint.h>

/* Replaces a file that is too short or unreadable. Returns OK, ERR_NO_SPACE or ERR_IO. */
int secret_load(const char *dir, uint8_t ret[32]);
/* Another from now on. OK, ERR_NO_SPACE or ERR_IO. Thread: any, one at a time. */
int secret_keep(const char *dir, const uint8_t secret[32]);

#endif
