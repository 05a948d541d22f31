#include "storage/pack/pack_format.h"

#include "storage/base/cluster_lineage.h"
#include "storage/base/err.h"
#include "storage/base/hex.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <glib.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <zstd.h>

enum {
	COMPRESSION_LEVEL = 3,
	NONCE_BYTES = 12,
	TAG_BYTES = 16,
	ASSOCIATED_BYTES = 1 + sizeof(guid) + 8,
	COMPRESSED_MAX_BYTES = ZSTD_COMPRESSBOUND(MESSAGE_CHUNK_BYTES),
};

static const char MAGIC[] = "TMPACK1\n";
static_assert(sizeof(MAGIC) - 1 + PACK_ID_BYTES == PACK_HEADER_BYTES, "layout and length agree");

/* OpenSSL and zstd fail on valid arguments only if memory or randomness has run out. */
static void require(bool has_succeeded)
{
	if (!has_succeeded)
		abort();
}

pack_id pack_id_generate(void)
{
	pack_id id;

	require(RAND_bytes(id.b, sizeof(id.b)) == 1);
	return id;
}

void pack_key_generate(uint8_t ret[static PACK_KEY_BYTES])
{
	require(RAND_priv_bytes(ret, PACK_KEY_BYTES) == 1);
}

void pack_object_prefix(char ret[static PACK_OBJECT_NAME_BYTES], const char *cluster,
			partition_id p)
{
	int length = snprintf(ret, PACK_OBJECT_NAME_BYTES, "%s/%u/",
			      cluster + cluster_lineage_offset(cluster), (unsigned)p.v);

	assert(length > 0 && length + 2 * PACK_ID_BYTES < PACK_OBJECT_NAME_BYTES);
}

void pack_object_name(char ret[static PACK_OBJECT_NAME_BYTES], const char *cluster, partition_id p,
		      pack_id id)
{
	pack_object_prefix(ret, cluster, p);
	hex_write(ret + strlen(ret), id.b, sizeof(id.b));
}

bool pack_object_parse(const char *name, const char *prefix, pack_id *ret)
{
	if (!g_str_has_prefix(name, prefix))
		return false;
	const char *digits = name + strlen(prefix);
	size_t count = strspn(digits, "0123456789abcdef");

	if (count != 2 * sizeof(ret->b) || digits[count] != '\0')
		return false;
	for (size_t i = 0; i < sizeof(ret->b); i++)
		ret->b[i] = (uint8_t)(16 * hex_digit(digits[2 * i]) + hex_digit(digits[2 * i + 1]));
	return true;
}

void pack_put_header(struct buf *out, pack_id id)
{
	buf_puts(out, MAGIC);
	buf_put(out, id.b, sizeof(id.b));
}

bool pack_header_matches(struct span header, pack_id id)
{
	return header.bytes == PACK_HEADER_BYTES && memcmp(header.at, MAGIC, strlen(MAGIC)) == 0 &&
	       memcmp(header.at + strlen(MAGIC), id.b, sizeof(id.b)) == 0;
}

uint32_t pack_chunk_count(uint64_t size)
{
	return size == 0 ? 1 : (uint32_t)((size - 1) / MESSAGE_CHUNK_BYTES + 1);
}

size_t pack_chunk_bytes(uint64_t size, uint32_t n)
{
	assert(n < pack_chunk_count(size));
	return (size_t)MIN(size - (uint64_t)n * MESSAGE_CHUNK_BYTES, MESSAGE_CHUNK_BYTES);
}

/* Returns a cipher that has taken the key, the nonce and the associated data of a chunk. */
static EVP_CIPHER_CTX *cipher_new(const struct pack_body *b, uint32_t n, bool encrypts)
{
	EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
	uint8_t nonce[NONCE_BYTES] = { 0 }, associated[ASSOCIATED_BYTES] = { PACK_FORMAT };
	int length;

	be32_put(nonce + NONCE_BYTES - 4, n);
	memcpy(associated + 1, b->guid.b, sizeof(b->guid.b));
	be64_put(associated + 1 + sizeof(b->guid.b), b->size);
	require(cipher != NULL &&
		EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), NULL, b->key, nonce, encrypts) == 1 &&
		EVP_CipherUpdate(cipher, NULL, &length, associated, sizeof(associated)) == 1);
	return cipher;
}

uint32_t pack_seal_chunk(const struct pack_body *b, uint32_t n, struct span plain, struct buf *out)
{
	assert(plain.bytes == pack_chunk_bytes(b->size, n));
	size_t bound = ZSTD_compressBound(plain.bytes);

	buf_reserve(out, bound + TAG_BYTES);
	uint8_t *stored = (uint8_t *)out->at + out->bytes;
	size_t bytes = ZSTD_compress(stored, bound, plain.at, plain.bytes, COMPRESSION_LEVEL);
	EVP_CIPHER_CTX *cipher = cipher_new(b, n, true);
	int length;

	require(!ZSTD_isError(bytes) &&
		EVP_CipherUpdate(cipher, stored, &length, stored, (int)bytes) == 1 &&
		EVP_CipherFinal_ex(cipher, stored + bytes, &length) == 1 &&
		EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, TAG_BYTES, stored + bytes) == 1);
	EVP_CIPHER_CTX_free(cipher);
	out->bytes += bytes + TAG_BYTES;
	return (uint32_t)(bytes + TAG_BYTES);
}

/* Writes all but the tag of `stored` to `ret`, decrypted. Returns false if the tag is wrong. */
static bool decrypt(const struct pack_body *b, uint32_t n, struct span stored, uint8_t *ret)
{
	EVP_CIPHER_CTX *cipher = cipher_new(b, n, false);
	size_t bytes = stored.bytes - TAG_BYTES;
	uint8_t tag[TAG_BYTES];
	int length;

	memcpy(tag, stored.at + bytes, TAG_BYTES);
	require(EVP_CipherUpdate(cipher, ret, &length, (const uint8_t *)stored.at, (int)bytes) ==
			1 &&
		EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, TAG_BYTES, tag) == 1);
	bool is_authentic = EVP_CipherFinal_ex(cipher, ret + bytes, &length) == 1;

	EVP_CIPHER_CTX_free(cipher);
	return is_authentic;
}

int pack_open_chunk(const struct pack_body *b, uint32_t n, struct span stored, struct buf *out)
{
	if (n >= pack_chunk_count(b->size) || stored.bytes <= TAG_BYTES ||
	    stored.bytes > COMPRESSED_MAX_BYTES + TAG_BYTES)
		return ERR_CORRUPT;
	size_t expected = pack_chunk_bytes(b->size, n);
	uint8_t *compressed = mem_alloc(stored.bytes);

	buf_reserve(out, expected + 1);
	bool is_intact = decrypt(b, n, stored, compressed) &&
			 ZSTD_decompress(out->at + out->bytes, expected, compressed,
					 stored.bytes - TAG_BYTES) == expected;

	free(compressed);
	if (!is_intact)
		return ERR_CORRUPT;
	out->bytes += expected;
	return OK;
}
