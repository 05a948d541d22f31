/* passlib_hash.h: the password hashes of Python's Passlib, which Mailu stores:
 *
 *	$bcrypt-sha256$v=2,t=2b,r=COST$SALT$DIGEST    bcrypt of an HMAC-SHA-256 of the password
 *	$bcrypt-sha256$2b,COST$SALT$DIGEST            bcrypt of a SHA-256 of the password
 *	$pbkdf2-sha256$ROUNDS$SALT$DIGEST             also $pbkdf2-sha512$, and $pbkdf2$ for SHA-1
 *
 * Thread: any. passlib_hash_check() computes for up to seconds. */
#ifndef SERVER_AUTH_PASSLIB_HASH_H
#define SERVER_AUTH_PASSLIB_HASH_H

#include "storage/base/bytes.h"

#include <stdbool.h>

/* Returns true if `hash` starts like one of these hashes. */
bool passlib_hash_is(const char *hash);
/* Returns why such a hash is malformed or too expensive, or NULL if it can be used. */
const char *passlib_hash_fault(const char *hash);
/* Returns true if `password` matches a hash that has no fault. */
bool passlib_hash_check(const char *hash, struct span password);

#endif
