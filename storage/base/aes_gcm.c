#include "storage/base/aes_gcm.h"

#include <assert.h>
#include <openssl/evp.h>

bool aes_gcm(struct span key, const uint8_t nonce[static GCM_NONCE_BYTES], struct span associated,
	     uint8_t *text, size_t bytes, bool encrypts)
{
	assert((key.bytes == 16 || key.bytes == 32) && bytes <= INT32_MAX);
	const EVP_CIPHER *kind = key.bytes == 16 ? EVP_aes_128_gcm() : EVP_aes_256_gcm();
	const uint8_t *data = (const uint8_t *)associated.at;
	EVP_CIPHER_CTX *x = EVP_CIPHER_CTX_new();
	uint8_t *tag = text + bytes;
	int n;
	bool is_done =
		x != NULL &&
		EVP_CipherInit_ex(x, kind, NULL, (const uint8_t *)key.at, nonce, encrypts) == 1 &&
		EVP_CipherUpdate(x, NULL, &n, data, (int)associated.bytes) == 1 &&
		EVP_CipherUpdate(x, text, &n, text, (int)bytes) == 1 &&
		(encrypts ||
		 EVP_CIPHER_CTX_ctrl(x, EVP_CTRL_GCM_SET_TAG, GCM_TAG_BYTES, tag) == 1) &&
		EVP_CipherFinal_ex(x, tag, &n) == 1 &&
		(!encrypts ||
		 EVP_CIPHER_CTX_ctrl(x, EVP_CTRL_GCM_GET_TAG, GCM_TAG_BYTES, tag) == 1);

	EVP_CIPHER_CTX_free(x);
	return is_done;
}
