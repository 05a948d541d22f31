/* known_passwords.h: passwords that were right lately. To check one takes milliseconds on purpose,
 * and some programs log in for each click; so a password that was right is known again for
 * KNOWN_PASSWORD_SECONDS. A wrong one takes as long as ever.
 *
 * What is kept is an HMAC of the password and of all that the account has of it, so a changed
 * password, or one of another account, is another one (secret_code.h). The table is bounded: the
 * older one of a few goes first.
 * Thread: any. */
#ifndef SERVER_AUTH_KNOWN_PASSWORDS_H
#define SERVER_AUTH_KNOWN_PASSWORDS_H

#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

struct known_passwords;

/* Creates a table for about `capacity` passwords. Never returns NULL. */
struct known_passwords *known_passwords_new(size_t capacity);
/* Accepts NULL, leaves NULL. */
void known_passwords_free(struct known_passwords **k);

/* `hash`: what the account has of the password, with its salt. */
bool known_passwords_has(struct known_passwords *k, struct span hash, struct span password,
			 uint64_t now_ms);
void known_passwords_add(struct known_passwords *k, struct span hash, struct span password,
			 uint64_t now_ms);

#endif
