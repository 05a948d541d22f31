/* global_script.h: distinguishes the operator's scripts from those of users, for the server and the
 * worker. Pure; thread: any. */
#ifndef SERVER_SIEVE_GLOBAL_SCRIPT_H
#define SERVER_SIEVE_GLOBAL_SCRIPT_H

#include <stdbool.h>
#include <string.h>

/* Returns the file name of the global script that a SieveStep names, or NULL for a user's script.
 * A global script is named by its path, and the names of users' scripts cannot contain a slash. */
static inline const char *global_script_file(const char *script)
{
	const char *slash = strrchr(script, '/');

	return slash == NULL ? NULL : slash + 1;
}

static inline bool script_is_global(const char *script)
{
	return global_script_file(script) != NULL;
}

#endif
