/* standby_wire.h: seals the bodies of the HTTP requests and responses between a standby and its
 * main site, which share a key and need no certificates.
 *
 *	random nonce 12 | encoded message, encrypted with AES-256-GCM | tag 16
 *
 * A response authenticates the nonce of its request, so it cannot be replayed. A request can, so
 * those that change something are conditional.
 *
 * Thread: any. */
#ifndef REPLICATION_STANDBY_STANDBY_WIRE_H
#define REPLICATION_STANDBY_STANDBY_WIRE_H

#include "replication/standby/standby_rules.h"
#include "storage/base/buf.h"

#define STANDBY_PATH         "/standby/pull"
#define STANDBY_CONTENT_TYPE "application/octet-stream"

enum {
	STANDBY_READ_MAX_BYTES = 2 << 20,      /* that one read may ask for */
	STANDBY_RESPONSE_MAX_BYTES = 16 << 20, /* likewise for a request */
};

struct standby_key {
	uint8_t b[STANDBY_KEY_BYTES];
};

struct standby_key standby_key_draw(void);
/* Replaces *ret with a sealed message. `request` is the sealed one that it answers, or empty. */
void standby_seal(const struct standby_key *key, const ProtobufCMessage *m, struct span request,
		  struct buf *ret);
/* Decrypts `sealed` in place, and returns its message in `a`, or NULL if it is not authentic. */
void *standby_unseal(const struct standby_key *key, const ProtobufCMessageDescriptor *type,
		     struct span request, struct buf *sealed, struct arena *a);

#endif
