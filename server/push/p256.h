/* p256.h: keys on the curve P-256, as web push encodes them. Pure; thread: any. */
#ifndef SERVER_PUSH_P256_H
#define SERVER_PUSH_P256_H

#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

enum { P256_SECRET_BYTES = 32, P256_POINT_BYTES = 65 };

struct p256_key {
	uint8_t secret[P256_SECRET_BYTES]; /* big-endian */
	uint8_t point[P256_POINT_BYTES];   /* the public key, uncompressed */
};

/* Computes key->point from key->secret. */
void p256_complete(struct p256_key *key);
/* Makes a key from bytes that are random or as good as random. */
void p256_from_seed(const uint8_t seed[static P256_SECRET_BYTES], struct p256_key *ret);
/* Returns whether the bytes are an uncompressed point on the curve. */
bool p256_is_point(struct span bytes);
/* Computes the ECDH secret. Returns false if `peer` is not a point. */
bool p256_agree(const struct p256_key *own, struct span peer,
		uint8_t ret[static P256_SECRET_BYTES]);

#endif
