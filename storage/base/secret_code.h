/* secret_code.h: what is kept instead of a password that was right: an HMAC under a random key. The
 * key dies with the process, and neither swap nor a core dump has it. So the codes in a dump are of
 * no use for trying passwords. Thread: any. */
#ifndef STORAGE_BASE_SECRET_CODE_H
#define STORAGE_BASE_SECRET_CODE_H

#include "storage/base/bytes.h"

#include <stdint.h>

struct secret_key;

enum { SECRET_CODE_BYTES = 32 };

/* Never NULL. */
struct secret_key *secret_key_new(void);
/* Accepts NULL, leaves NULL. */
void secret_key_free(struct secret_key **k);

/* The code of a secret together with what it is good for, which may be empty. */
void secret_code(const struct secret_key *k, struct span secret, struct span context,
		 uint8_t ret[static SECRET_CODE_BYTES]);

#endif
