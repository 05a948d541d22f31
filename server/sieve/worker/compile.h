/* compile.h: a script is compiled as Pigeonhole does it, with what we know better in between:
 *
 *   - `redirect` is in the core of the language, so no `require` names it, and Pigeonhole finds out
 *     while the script runs that it is not allowed. We say so when the script is read.
 *   - The test `string` compares without case, as all tests do that name no comparator (RFC 5228
 *     2.7.3); Pigeonhole 0.5 compares bytes. */
#ifndef SERVER_SIEVE_WORKER_COMPILE_H
#define SERVER_SIEVE_WORKER_COMPILE_H

#include "proto/sieve.pb-c.h"

#include <sieve-types.h>
#include <stdbool.h>

struct sieve_binary;
struct sieve_error_handler;
struct sieve_instance;

/* The caller closes it. NULL: it has errors, which `errors` got. With SIEVE_COMPILE_FLAG_UPLOADED
 * what it includes may come later, and it gets a warning if it can exceed `redirects_max`. */
struct sieve_binary *compile(struct sieve_instance *sieve, const Tm__SieveScript *s,
			     unsigned redirects_max, enum sieve_compile_flags more,
			     struct sieve_error_handler *errors);

#endif
