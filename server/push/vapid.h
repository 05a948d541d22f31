/* vapid.h: identifies this server to push services (RFC 8292).
 *
 * The key is derived from the secret that all nodes share and from the option push.key-version. So
 * every node has the key of every version, and no key is stored or distributed. Thread: any. */
#ifndef SERVER_PUSH_VAPID_H
#define SERVER_PUSH_VAPID_H

#include "server/push/p256.h"
#include "storage/base/buf.h"

struct auth;

enum { VAPID_TOKEN_SECONDS = 12 * 3600 }; /* push services accept at most 24 hours */

/* {0} is valid before the first vapid_key_load(). */
struct vapid_key {
	struct p256_key pair;
	uint64_t hash; /* identifies the key */
	uint8_t seed[P256_SECRET_BYTES];
};

/* Sets *key to the cluster's key of this version. That is cheap if *key is that key already. */
void vapid_key_load(const struct auth *a, uint32_t version, struct vapid_key *key);
/* Appends the public key in base64url. */
void vapid_put_public_key(const struct vapid_key *key, struct buf *out);
/* Appends the value of the Authorization header for a push service at `origin`. `now` is in unix
 * seconds. Returns false if `contact` is not UTF-8. */
bool vapid_put_authorization(const struct vapid_key *key, const char *origin, const char *contact,
			     int64_t now, struct buf *out);

#endif
