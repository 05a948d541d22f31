/* push_encrypt.h: encrypts a push message (RFC 8291) as one record of the content coding aes128gcm
 * (RFC 8188). Thread: any. */
#ifndef SERVER_PUSH_PUSH_ENCRYPT_H
#define SERVER_PUSH_PUSH_ENCRYPT_H

#include "server/push/p256.h"
#include "storage/base/buf.h"

enum {
	PUSH_AUTH_BYTES = 16,
	PUSH_SALT_BYTES = 16,
	PUSH_TEXT_MAX_BYTES = 3993, /* every push service accepts the resulting 4,096 bytes */
};

/* The keys of a subscription. */
struct push_keys {
	struct span p256dh, auth;
};

/* The values that must differ for each message. */
struct push_nonce {
	struct p256_key key;
	uint8_t salt[PUSH_SALT_BYTES];
};

void push_nonce_generate(struct push_nonce *ret);
/* Appends the body of the request. Returns false, and appends nothing, if the keys are invalid or
 * the text is too long. */
bool push_encrypt(const struct push_keys *keys, const struct push_nonce *nonce, struct span text,
		  struct buf *out);

#endif
