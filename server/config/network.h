/* network.h: "10.0.0.0/8", "2001:db8::/32", "192.0.2.1": addresses that belong together. Pure. */
#ifndef SERVER_CONFIG_NETWORK_H
#define SERVER_CONFIG_NETWORK_H

#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

/* IPv4 as ::ffff:a.b.c.d */
struct network {
	uint8_t address[16];
	unsigned bits; /* that count */
};

/* ERR_BAD_INPUT: not one, or with bits set behind those that count. */
int network_parse(struct span text, struct network *ret);
bool network_has(const struct network *n, const uint8_t address[static 16]);
/* Returns false also if the text is not an IP address. */
bool network_is_loopback(const char *address);

#endif
