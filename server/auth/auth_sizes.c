#include "server/auth/auth_sizes.h"

#include "storage/base/limits.h"

#include <glib.h>

enum {
	THREADS_MIN = 2,
	/* Guessers can keep all hash threads busy, so these get only a part of the machine. */
	CORES_PER_HASH_THREAD = 2,
	MEMORY_KIB_PER_HASH_THREAD = 8 * PASSWORD_HASH_KIB,
	MEMORY_KIB_PER_KNOWN_LOGIN = 32, /* the tables take less than 1 % of this */
};

struct auth_sizes auth_sizes_for(unsigned cores, uint64_t memory_bytes)
{
	uint64_t kib = memory_bytes / 1024;
	uint64_t hashes = MIN(cores / CORES_PER_HASH_THREAD, kib / MEMORY_KIB_PER_HASH_THREAD);
	uint64_t logins =
		MIN((uint64_t)cores * KNOWN_LOGINS_PER_CORE, kib / MEMORY_KIB_PER_KNOWN_LOGIN);

	return (struct auth_sizes){ .threads = MAX(cores, THREADS_MIN),
				    .hash_threads = (unsigned)MAX(hashes, THREADS_MIN),
				    .known_logins = MAX(logins, KNOWN_LOGINS_PER_CORE) };
}
