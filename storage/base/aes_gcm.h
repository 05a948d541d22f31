/* aes_gcm.h: AES-GCM for one text at a time. Thread: any. */
#ifndef STORAGE_BASE_AES_GCM_H
#define STORAGE_BASE_AES_GCM_H

#include "storage/base/buf.h"

enum { GCM_NONCE_BYTES = 12, GCM_TAG_BYTES = 16 };

/* Encrypts or decrypts `bytes` of `text` in place. The tag follows them. The key has 16 or 32
 * bytes. Returns false if the tag does not match, or if memory has run out. */
bool aes_gcm(struct span key, const uint8_t nonce[static GCM_NONCE_BYTES], struct span associated,
	     uint8_t *text, size_t bytes, bool encrypts);

#endif
