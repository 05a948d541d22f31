/* rocks_verify.c: verifies the checksums in RocksDB's files, and lists the range tombstones of a
 * table. RocksDB's C API can do neither. This file knows the formats that the options in rocks.c
 * select. All numbers are little-endian.
 *
 *	table     blocks, each followed by its compression type (1) and checksum (4); then a footer
 *	          that locates the index of the data blocks and the index of the meta blocks. Since
 *	          0.15.0, the former and the filter are partitioned: each lists its partitions
 *	blobs     header, records, footer
 *	manifest  records in blocks of 32 KiB */
#include "storage/base/err.h"
#include "storage/kv/kv_file_private.h"

#include <glib.h>
#include <lz4.h>
#include <pthread.h>
#include <xxhash.h>

enum { COMPRESSION_NONE = 0, COMPRESSION_LZ4 = 4 };
enum { CHECKSUM_CRC32C = 1, CHECKSUM_XXH3 = 4 };
enum { TABLE_FORMAT = 5, TRAILER_BYTES = 5, FOOTER_BYTES = 53, FOOTER_FORMAT_AT = 41 };
enum { INDEX_MAX_BYTES = 64 << 20, INDEX_TWO_LEVELS = 2 };
enum { KEY_SEQUENCE_BYTES = 8 }; /* the sequence number and type at the end of a stored key */
enum { BLOB_MAGIC = 2395959, BLOB_HEADER_BYTES = 30, BLOB_RECORD_BYTES = 32 };
enum { BLOB_FOOTER_BYTES = 32, BLOB_MAX_BYTES = 64 << 20 };
enum { MANIFEST_BLOCK_BYTES = 32768, MANIFEST_RECORD_BYTES = 7 };
static const char partitioned_filter[] = "partitionedfilter.";
static const uint64_t table_magic = UINT64_C(0x88e241b785f4cff7);

static uint32_t le32_get(const uint8_t *at)
{
	return at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16 | (uint32_t)at[3] << 24;
}

static uint64_t le64_get(const uint8_t *at)
{
	return le32_get(at) | (uint64_t)le32_get(at + 4) << 32;
}

static bool are_zeros(const uint8_t *at, const uint8_t *end)
{
	while (at < end && *at == 0)
		at++;
	return at == end;
}

/* ---- CRC-32C ---- */

static uint32_t crc_tables[4][256];

static void crc_tables_fill(void)
{
	for (unsigned t = 0; t < 4; t++)
		for (uint32_t byte = 0; byte < 256; byte++) {
			uint32_t crc = byte;

			for (unsigned bit = 0; bit < 8 * (t + 1); bit++)
				crc = crc >> 1 ^ ((crc & 1) != 0 ? 0x82f63b78U : 0);
			crc_tables[t][byte] = crc;
		}
}

/* Returns the CRC in the rotated form in which RocksDB stores it. */
static uint32_t stored_crc(const uint8_t *at, size_t bytes)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	uint32_t crc = UINT32_MAX;

	(void)pthread_once(&once, crc_tables_fill);
	for (; bytes >= 4; at += 4, bytes -= 4) {
		crc ^= le32_get(at);
		crc = crc_tables[3][crc & 0xff] ^ crc_tables[2][crc >> 8 & 0xff] ^
		      crc_tables[1][crc >> 16 & 0xff] ^ crc_tables[0][crc >> 24];
	}
	for (; bytes > 0; at++, bytes--)
		crc = crc >> 8 ^ crc_tables[0][(crc ^ *at) & 0xff];
	crc = ~crc;
	return (crc >> 15 | crc << 17) + 0xa282ead8U;
}

/* ---- tables ---- */

struct block_handle {
	uint64_t offset, bytes;
};

static bool block_handle_get(const uint8_t **at, const uint8_t *end, struct block_handle *ret)
{
	return varint_get(at, end, &ret->offset) && varint_get(at, end, &ret->bytes) &&
	       ret->bytes <= UINT32_MAX;
}

/* Reads a block with its trailer, and verifies it. */
static int table_block_read(struct file_scan *s, unsigned checksum, struct block_handle h,
			    const uint8_t **ret)
{
	int rc = file_scan_read(s, h.offset, h.bytes + TRAILER_BYTES, ret);

	if (rc < 0)
		return rc;
	const uint8_t *trailer = *ret + h.bytes;
	uint32_t sum = checksum == CHECKSUM_CRC32C
			       ? stored_crc(*ret, h.bytes + 1)
			       : (uint32_t)XXH3_64bits(*ret, h.bytes) ^ trailer[0] * 0x6b9083d9U;

	return sum == le32_get(trailer + 1) ? OK : ERR_CORRUPT;
}

/* Copies the entries of an index block into `ret`, without the restart offsets that follow them. */
static int table_index_read(struct file_scan *s, unsigned checksum, struct block_handle h,
			    struct buf *ret)
{
	const uint8_t *at = NULL;
	uint64_t bytes = h.bytes;
	int rc = table_block_read(s, checksum, h, &at);

	if (rc < 0)
		return rc;
	const uint8_t *end = at + h.bytes;
	if (*end == COMPRESSION_NONE) {
		buf_put(ret, at, bytes);
	} else {
		if (*end != COMPRESSION_LZ4 || !varint_get(&at, end, &bytes) ||
		    bytes > INDEX_MAX_BYTES)
			return ERR_CORRUPT;
		buf_reserve(ret, bytes);
		if (LZ4_decompress_safe((const char *)at, ret->at, (int)(end - at), (int)bytes) !=
		    (int)bytes)
			return ERR_CORRUPT;
	}
	if (bytes < 4)
		return ERR_CORRUPT;
	uint64_t restart_bytes = 4 * ((uint64_t)le32_get((const uint8_t *)ret->at + bytes - 4) + 1);
	if (restart_bytes > bytes)
		return ERR_CORRUPT;
	ret->bytes = bytes - restart_bytes;
	return OK;
}

struct table {
	struct file_scan *scan;
	unsigned checksum;
	struct block_handle meta, index;
};

typedef int (*block_fn)(const struct table *t, struct block_handle h, void *data);

/* Calls `fn` for the blocks that an index block lists, and returns its first result that is not 0.
 * An entry consists of the lengths of the shared and the own part of its key, the own part, and a
 * block handle. */
static int table_index_walk(const struct table *t, struct block_handle index, block_fn fn,
			    void *data)
{
	struct buf entries = { 0 };
	int rc = table_index_read(t->scan, t->checksum, index, &entries);
	const uint8_t *at = (const uint8_t *)entries.at;
	const uint8_t *end = rc == OK ? at + entries.bytes : at;

	while (rc == OK && at < end) {
		uint64_t unused, key_bytes;
		struct block_handle h;

		rc = ERR_CORRUPT;
		if (!varint_get(&at, end, &unused) || !varint_get(&at, end, &key_bytes) ||
		    key_bytes > (uint64_t)(end - at))
			break;
		at += key_bytes;
		if (block_handle_get(&at, end, &h))
			rc = fn(t, h, data);
	}
	buf_free(&entries);
	return rc;
}

static int table_open(struct file_scan *s, struct table *ret)
{
	const uint8_t *footer = NULL;
	int rc = file_scan_read(s, s->file->bytes - FOOTER_BYTES, FOOTER_BYTES, &footer);

	if (rc < 0)
		return rc;
	const uint8_t *at = footer + 1, *end = footer + FOOTER_FORMAT_AT;

	ret->scan = s;
	ret->checksum = footer[0];
	if ((ret->checksum != CHECKSUM_CRC32C && ret->checksum != CHECKSUM_XXH3) ||
	    !block_handle_get(&at, end, &ret->meta) || !block_handle_get(&at, end, &ret->index) ||
	    at[-1] == 0 /* a number has grown into the padding */ || !are_zeros(at, end) ||
	    le32_get(end) != TABLE_FORMAT || le64_get(end + 4) != table_magic)
		return ERR_CORRUPT;
	return OK;
}

/* Calls `fn` for the entries of a meta block or of their index, and returns its first result that
 * is not 0. Unlike those of other indexes, the entries also have the length of their value. */
static int meta_block_walk(const struct table *t, struct block_handle h, kv_row_fn fn, void *data)
{
	struct buf entries = { 0 }, key = { 0 };
	int rc = table_index_read(t->scan, t->checksum, h, &entries);
	const uint8_t *at = (const uint8_t *)entries.at;
	const uint8_t *end = rc == OK ? at + entries.bytes : at;

	while (rc == OK && at < end) {
		uint64_t shared, own, value;

		if (!varint_get(&at, end, &shared) || shared > key.bytes ||
		    !varint_get(&at, end, &own) || !varint_get(&at, end, &value) ||
		    own > (uint64_t)(end - at) || value > (uint64_t)(end - at) - own) {
			rc = ERR_CORRUPT;
			break;
		}
		key.bytes = shared;
		buf_put(&key, at, own);
		rc = fn(data, buf_span(&key), span_of(at + own, value));
		at += own + value;
	}
	buf_free(&key);
	buf_free(&entries);
	return rc;
}

struct meta_search {
	const struct table *table;
	struct span prefix;
	block_fn fn;
	void *data;
};

static int on_meta_block(void *data, struct span name, struct span handle)
{
	const struct meta_search *m = data;
	const uint8_t *at = (const uint8_t *)handle.at;
	struct block_handle h;

	if (name.bytes < m->prefix.bytes || !span_eq(span_of(name.at, m->prefix.bytes), m->prefix))
		return OK;
	return block_handle_get(&at, at + handle.bytes, &h) ? m->fn(m->table, h, m->data)
							    : ERR_CORRUPT;
}

/* Calls `fn` for the meta blocks whose names begin with the prefix. */
static int meta_blocks_find(const struct table *t, const char *prefix, block_fn fn, void *data)
{
	struct meta_search m = { t, span_str(prefix), fn, data };

	return meta_block_walk(t, t->meta, on_meta_block, &m);
}

static int verify_block(const struct table *t, struct block_handle h, void *data)
{
	const uint8_t *block;

	(void)data;
	return table_block_read(t->scan, t->checksum, h, &block);
}

static int verify_listed_blocks(const struct table *t, struct block_handle index, void *data)
{
	return table_index_walk(t, index, verify_block, data);
}

static int on_property(void *data, struct span name, struct span value)
{
	bool *is_partitioned = data;

	if (span_eq(name, span_str("rocksdb.block.based.table.index.type")))
		*is_partitioned =
			value.bytes == 4 && le32_get((const uint8_t *)value.at) == INDEX_TWO_LEVELS;
	return OK;
}

static int read_index_type(const struct table *t, struct block_handle properties, void *data)
{
	return meta_block_walk(t, properties, on_property, data);
}

int rocks_verify_table(struct file_scan *s)
{
	struct table t = { 0 };
	bool is_partitioned = false;
	int rc = table_open(s, &t);

	if (rc == OK)
		rc = meta_blocks_find(&t, "", verify_block, NULL);
	if (rc == OK)
		rc = meta_blocks_find(&t, partitioned_filter, verify_listed_blocks, NULL);
	if (rc == OK)
		rc = meta_blocks_find(&t, "rocksdb.properties", read_index_type, &is_partitioned);
	if (rc < 0)
		return rc;
	return table_index_walk(&t, t.index, is_partitioned ? verify_listed_blocks : verify_block,
				NULL);
}

static int includes_offset(const struct table *t, struct block_handle h, void *data)
{
	const uint64_t *offset = data;

	(void)t;
	return *offset >= h.offset && *offset - h.offset < h.bytes + TRAILER_BYTES;
}

static int lists_offset(const struct table *t, struct block_handle index, void *data)
{
	return table_index_walk(t, index, includes_offset, data);
}

bool rocks_table_has_filter_at(struct file_scan *s, uint64_t offset)
{
	struct table t = { 0 };

	return table_open(s, &t) == OK &&
	       meta_blocks_find(&t, partitioned_filter, lists_offset, &offset) > 0;
}

struct tombstone_walk {
	kv_row_fn fn;
	void *data;
};

static int on_tombstone(void *data, struct span start, struct span end)
{
	const struct tombstone_walk *w = data;

	if (start.bytes < KEY_SEQUENCE_BYTES)
		return ERR_CORRUPT;
	return w->fn(w->data, span_of(start.at, start.bytes - KEY_SEQUENCE_BYTES), end);
}

static int walk_tombstones(const struct table *t, struct block_handle h, void *data)
{
	return meta_block_walk(t, h, on_tombstone, data);
}

int rocks_table_tombstones(struct file_scan *s, kv_row_fn fn, void *data)
{
	struct tombstone_walk w = { fn, data };
	struct table t = { 0 };
	int rc = table_open(s, &t);

	return rc < 0 ? rc : meta_blocks_find(&t, "rocksdb.range_del", walk_tombstones, &w);
}

/* ---- blob files ---- */

/* A record is: key length (8), value length (8), expiry (8), the CRC of these three (4), the CRC
 * of key and value (4), key, value. */
static int blob_record_verify(struct file_scan *s, uint64_t *offset)
{
	const uint8_t *at = NULL;
	int rc = file_scan_read(s, *offset, BLOB_RECORD_BYTES, &at);

	if (rc < 0)
		return rc;
	if (stored_crc(at, 24) != le32_get(at + 24))
		return ERR_CORRUPT;
	uint64_t bytes = le64_get(at) + le64_get(at + 8);
	uint32_t crc = le32_get(at + 28);

	rc = file_scan_read(s, *offset + BLOB_RECORD_BYTES, bytes, &at);
	*offset += BLOB_RECORD_BYTES + bytes;
	return rc == OK && stored_crc(at, bytes) != crc ? ERR_CORRUPT : rc;
}

/* The header has no checksum, but we know all its fields: magic, version, column family, flags,
 * compression and the range of expiry times. */
int rocks_verify_blob_ends(struct file_scan *s)
{
	const uint8_t *at = NULL;
	int rc = file_scan_read(s, 0, BLOB_HEADER_BYTES, &at);

	if (rc == OK && (le32_get(at) != BLOB_MAGIC || le32_get(at + 4) != 1 ||
			 le32_get(at + 8) != s->file->family || at[12] != 0 ||
			 at[13] != COMPRESSION_LZ4 || !are_zeros(at + 14, at + BLOB_HEADER_BYTES)))
		rc = ERR_CORRUPT;
	if (rc == OK)
		rc = file_scan_read(s, s->file->bytes - BLOB_FOOTER_BYTES, BLOB_FOOTER_BYTES, &at);
	if (rc == OK && (le32_get(at) != BLOB_MAGIC || stored_crc(at, 28) != le32_get(at + 28)))
		rc = ERR_CORRUPT;
	return rc;
}

int rocks_verify_blobs(struct file_scan *s)
{
	uint64_t offset = BLOB_HEADER_BYTES, end = s->file->bytes - BLOB_FOOTER_BYTES;
	int rc = rocks_verify_blob_ends(s);

	while (rc == OK && offset < end)
		rc = blob_record_verify(s, &offset);
	return rc == OK && offset != end ? ERR_CORRUPT : rc;
}

int rocks_blob_records(struct file_scan *s, blob_record_fn fn, void *data)
{
	const uint8_t *at = NULL;
	int rc = OK;

	/* What is no longer than a record's head is the footer, or the end of a truncated file. */
	for (uint64_t offset = BLOB_HEADER_BYTES;
	     rc == OK && offset + BLOB_RECORD_BYTES < s->file->bytes;) {
		if ((rc = file_scan_read(s, offset, BLOB_RECORD_BYTES, &at)) < 0)
			return rc;
		if (stored_crc(at, 24) != le32_get(at + 24))
			return ERR_CORRUPT;
		uint64_t key_bytes = le64_get(at), value_bytes = le64_get(at + 8);
		uint64_t left = s->file->bytes - offset - BLOB_RECORD_BYTES;

		if (key_bytes > left || value_bytes > left - key_bytes)
			return OK;
		rc = file_scan_read(s, offset + BLOB_RECORD_BYTES, key_bytes, &at);
		if (rc == OK)
			rc = fn(data, span_of(at, key_bytes), offset);
		offset += BLOB_RECORD_BYTES + key_bytes + value_bytes;
	}
	return rc;
}

int rocks_blob_value(struct file_scan *s, uint64_t offset, struct span key, struct buf *ret)
{
	uint64_t next = offset, bytes = 0;
	int rc = blob_record_verify(s, &next);

	if (rc < 0)
		return rc;
	const uint8_t *at = (const uint8_t *)s->data.at;
	const uint8_t *end = at + (next - offset - BLOB_RECORD_BYTES);

	if ((size_t)(end - at) <= key.bytes || !span_eq(span_of(at, key.bytes), key))
		return ERR_CORRUPT;
	at += key.bytes;
	if (!varint_get(&at, end, &bytes) || bytes > BLOB_MAX_BYTES)
		return ERR_CORRUPT;
	buf_reset(ret);
	buf_reserve(ret, bytes);
	if (LZ4_decompress_safe((const char *)at, ret->at, (int)(end - at), (int)bytes) !=
	    (int)bytes)
		return ERR_CORRUPT;
	ret->bytes = bytes;
	return OK;
}

int rocks_blob_keys(struct file_scan *s, blob_record_fn fn, void *data)
{
	const uint8_t *at = NULL;
	int rc = file_scan_read(s, s->file->bytes - BLOB_FOOTER_BYTES, BLOB_FOOTER_BYTES, &at);

	if (rc == OK && le32_get(at) != BLOB_MAGIC)
		rc = ERR_CORRUPT;
	return rc < 0 ? rc : rocks_blob_records(s, fn, data);
}

/* ---- the manifest ---- */

/* A record is: the CRC of type and data (4), the length of the data (2), type (1), data. */
int rocks_verify_manifest(struct file_scan *s)
{
	for (uint64_t offset = 0; offset < s->file->bytes; offset += MANIFEST_BLOCK_BYTES) {
		size_t left = MIN(s->file->bytes - offset, MANIFEST_BLOCK_BYTES);
		const uint8_t *at = NULL;
		int rc = file_scan_read(s, offset, left, &at);

		if (rc < 0)
			return rc;
		while (left >= MANIFEST_RECORD_BYTES) {
			size_t bytes = MANIFEST_RECORD_BYTES + (at[4] | (size_t)at[5] << 8);

			if (bytes > left || stored_crc(at + 6, bytes - 6) != le32_get(at))
				return ERR_CORRUPT;
			at += bytes;
			left -= bytes;
		}
	}
	return OK;
}
