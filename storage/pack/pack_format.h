/* pack_format.h: the names and the bytes of packs, the objects that hold old message bodies.
 *
 * Format 1. A pack is named CLUSTER/PARTITION/ID and contains:
 *
 *	"TMPACK1\n" (8) | id (16) | chunk | chunk | ...
 *
 * A chunk is up to MESSAGE_CHUNK_BYTES of one body, compressed with zstd and encrypted with
 * AES-256-GCM: ciphertext | tag (16). The nonce is the chunk's number. The associated data are
 * format (1) | body id (16) | body size (8). Numbers are big-endian.
 *
 * A pack has no index. Only a body's row knows its offset, its chunk lengths and its key. Each key
 * is used for one body in one pack, so a nonce is never repeated.
 *
 * Thread: any. */
#ifndef STORAGE_PACK_PACK_FORMAT_H
#define STORAGE_PACK_PACK_FORMAT_H

#include "storage/base/buf.h"
#include "storage/base/ids.h"

enum {
	PACK_FORMAT = 1,
	PACK_ID_BYTES = 16,
	PACK_KEY_BYTES = 32,
	PACK_HEADER_BYTES = 8 + PACK_ID_BYTES,
	PACK_OBJECT_NAME_BYTES = 96, /* including the NUL */
};

/* 128 random bits that are used for one PUT only. */
typedef struct pack_id {
	uint8_t b[PACK_ID_BYTES];
} pack_id;

/* What is needed to encrypt or decrypt the chunks of one body. */
struct pack_body {
	guid guid;
	uint64_t size; /* of the whole body, uncompressed */
	uint8_t key[PACK_KEY_BYTES];
};

pack_id pack_id_generate(void);
void pack_key_generate(uint8_t ret[static PACK_KEY_BYTES]);

/* Writes what the names of all packs of a partition begin with. `cluster` is the cluster's UUID,
 * of which the names contain only the lineage (storage/base/cluster_lineage.h). */
void pack_object_prefix(char ret[static PACK_OBJECT_NAME_BYTES], const char *cluster,
			partition_id p);
void pack_object_name(char ret[static PACK_OBJECT_NAME_BYTES], const char *cluster, partition_id p,
		      pack_id id);
/* Returns false unless `name` is `prefix` followed by an id. */
bool pack_object_parse(const char *name, const char *prefix, pack_id *ret);

/* Appends the PACK_HEADER_BYTES that a pack begins with. A heartbeat has no other bytes. */
void pack_put_header(struct buf *out, pack_id id);
bool pack_header_matches(struct span header, pack_id id);

/* Returns the number of chunks of a body. An empty body has one. */
uint32_t pack_chunk_count(uint64_t size);
/* Returns the uncompressed length of chunk `n`, which must exist. */
size_t pack_chunk_bytes(uint64_t size, uint32_t n);

/* Compresses and encrypts chunk `n`, appends it to `out` and returns its stored length. */
uint32_t pack_seal_chunk(const struct pack_body *b, uint32_t n, struct span plain, struct buf *out);
/* Decrypts and decompresses chunk `n` and appends it to `out`. Returns ERR_CORRUPT and appends
 * nothing unless `stored` is exactly what pack_seal_chunk() wrote for this body and number. */
int pack_open_chunk(const struct pack_body *b, uint32_t n, struct span stored, struct buf *out);

/* Writes the prefix of all objects of the cluster. */
void pack_cluster_prefix(char ret[static PACK_OBJECT_NAME_BYTES], const char *cluster);
/* Writes the name of the object that proves a store's identity. It is outside of the partitions'
 * prefixes, so no release lists it. */
void pack_identity_name(char ret[static PACK_OBJECT_NAME_BYTES], const char *cluster,
			uint64_t identity);

#endif
