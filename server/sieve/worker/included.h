/* included.h: `include` (RFC 6609) of another script of the account, which is requested from the
 * server. dovecot.h registers these functions with Pigeonhole as a storage driver. */
#ifndef SERVER_SIEVE_WORKER_INCLUDED_H
#define SERVER_SIEVE_WORKER_INCLUDED_H

#include <stdbool.h>

#define INCLUDED_DRIVER "tidemark"

struct istream;
struct sieve_script;
struct sieve_storage;

/* Both return a copy of `driver` in a pool of its own, which Pigeonhole releases. */
struct sieve_storage *included_storage_new(const struct sieve_storage *driver);
struct sieve_script *included_script_new(const struct sieve_script *driver);
/* Requests the script's text. If the script does not exist, sets its error and returns false. */
bool included_load(struct sieve_script *script);
/* Returns a new stream over the text of a loaded script. */
struct istream *included_stream(const struct sieve_script *script);
void included_destroy(struct sieve_script *script);

#endif
