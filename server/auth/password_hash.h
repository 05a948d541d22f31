/* password_hash.h: passwords as other servers keep them, "{SCHEME}hash", in Dovecot's words:
 *
 *	PLAIN, CLEAR, CLEARTEXT                       the password itself
 *	CRYPT, DES-CRYPT, MD5-CRYPT, BLF-CRYPT,       what crypt(3) knows, yescrypt, too; without a
 *	SHA256-CRYPT, SHA512-CRYPT                    scheme it is one of these
 *	ARGON2, ARGON2I, ARGON2ID                     also without a scheme
 *	CRAM-MD5, HMAC-MD5                            the prepared key of HMAC-MD5
 *	SHA, SHA1, SHA256, SHA512, PLAIN-MD5,         digests; those with an S are salted
 *	LDAP-MD5, SSHA, SSHA256, SSHA512, SMD5
 *	PBKDF2                                        "$1$salt$rounds$hex"
 *	SCRAM-SHA-1, SCRAM-SHA-256                    "rounds,salt,stored key,server key"
 *
 * The hashes of passlib_hash.h need no scheme.
 *
 * Behind the scheme .b64 or .hex says how what follows is written.
 *
 * Thread: any. password_hash_check() computes for up to seconds. */
#ifndef SERVER_AUTH_PASSWORD_HASH_H
#define SERVER_AUTH_PASSWORD_HASH_H

#include "server/auth/scram.h"
#include "storage/base/buf.h"
#include "storage/base/bytes.h"
#include "storage/base/features.h"

#include <stdbool.h>

/* Why it can not be used, for people; NULL: it can. */
const char *password_hash_fault(struct span hash);
/* Returns the feature that all nodes must know before the hash is stored, because any node may have
 * to check it. */
enum feature password_hash_feature(struct span hash);
/* Is it this password, as the client sent it? */
bool password_hash_check(struct span hash, struct span password);

/* Some need not be kept as they are: append the password itself; take over the verifier. False: it
 * is none of these. */
bool password_hash_is_plain(struct span hash, struct buf *password);
bool password_hash_is_scram(struct span hash, struct scram_verifiers *ret);

/* A hash of a password that nobody has to remember. */
void password_hash_make(struct span password, struct buf *out);

#endif
