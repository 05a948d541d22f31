/* auth_sizes.h: the threads and tables that logins get on a machine. Pure. */
#ifndef SERVER_AUTH_AUTH_SIZES_H
#define SERVER_AUTH_AUTH_SIZES_H

#include <stddef.h>
#include <stdint.h>

struct auth_sizes {
	unsigned threads;      /* for SASL steps and the server's own verifiers */
	unsigned hash_threads; /* for imported hashes, which may take PASSWORD_HASH_KIB each */
	size_t known_logins;   /* that the password cache and the throttle each remember */
};

/* Returns the smallest sizes if both arguments are 0. */
struct auth_sizes auth_sizes_for(unsigned cores, uint64_t memory_bytes);

#endif
