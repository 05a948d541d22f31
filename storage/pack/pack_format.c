#include "storage/pack/pack_format.h"

#include "storage/base/aes_gcm.h"
#include "storage/base/cluster_lineage.h"
#include "storage/base/err.h"
#include "storage/base/hex.h"
#include "storage/base/limits.h"

#include <assert.h>
#include <glib.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <zstd.h>

enum {
	COMPRESSION_LEVEL = 3,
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

void pack_cluster_prefix(char ret[static PACK_OBJECT_NAME_BYTES], const char *cluster)
{
	(void)snprintf(ret, PACK_OBJECT_NAME_BYTES, "%s/",
		       cluster + cluster_lineage_offset(cluster));
}

void pack_identity_name(char ret[static PACK_OBJECT_NAME_BYTES], const char *cluster,
			uint64_t identity)
{
	int length =
		snprintf(ret, PACK_OBJECT_NAME_BYTES, "%s/identity/%016llx",
			 cluster + cluster_lineage_offset(cluster), (unsigned long long)identity);

	assert(length > 0 && length < PACK_OBJECT_NAME_BYTES);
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

/* Calls aes_gcm() with the key, the nonce and the associated data of chunk `n`. */
static bool apply_chunk_cipher(const struct pack_body *b, uint32_t n, uint8_t *text, size_t bytes,
			       bool encrypts)
{
	uint8_t nonce[GCM_NONCE_BYTES] = { 0 }, associated[ASSOCIATED_BYTES] = { PACK_FORMAT };

	be32_put(nonce + GCM_NONCE_BYTES - 4, n);
	memcpy(associated + 1, b->guid.b, sizeof(b->guid.b));
	be64_put(associated + 1 + sizeof(b->guid.b), b->size);
	return aes_gcm(span_of(b->key, sizeof(b->key)), nonce,
		       span_of(associated, sizeof(associated)), text, bytes, encrypts);
}

uint32_t pack_seal_chunk(const struct pack_body *b, uint32_t n, struct span plain, struct buf *out)
{
	assert(plain.bytes == pack_chunk_bytes(b->size, n));
	size_t bound = ZSTD_compressBound(plain.bytes);

	buf_reserve(out, bound + GCM_TAG_BYTES);
	uint8_t *stored = (uint8_t *)out->at + out->bytes;
	size_t bytes = ZSTD_compress(stored, bound, plain.at, plain.bytes, COMPRESSION_LEVEL);

	require(!ZSTD_isError(bytes) && apply_chunk_cipher(b, n, stored, bytes, true));
	out->bytes += bytes + GCM_TAG_BYTES;
	return (uint32_t)(bytes + GCM_TAG_BYTES);
}

int pack_open_chunk(const struct pack_body *b, uint32_t n, struct span stored, struct buf *out)
{
	if (n >= pack_chunk_count(b->size) || stored.bytes <= GCM_TAG_BYTES ||
	    stored.bytes > COMPRESSED_MAX_BYTES + GCM_TAG_BYTES)
		return ERR_CORRUPT;
	size_t expected = pack_chunk_bytes(b->size, n), bytes = stored.bytes - GCM_TAG_BYTES;
	uint8_t *compressed = g_memdup2(stored.at, stored.bytes);

	buf_reserve(out, expected + 1);
	bool is_intact =
		apply_chunk_cipher(b, n, compressed, bytes, false) &&
		ZSTD_decompress(out->at + out->bytes, expected, compressed, bytes) == expected;

	g_free(compressed);
	if (!is_intact)
		return ERR_CORRUPT;
	out->bytes += expected;
	return OK;
}
