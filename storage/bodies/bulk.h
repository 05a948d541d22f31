/* bulk.h: the files of large chunks of bodies. Rows of log/ and of state/ only have their *places*.
 *
 *	DIR/00000001.bulk   a landing file: plain chunks of all partitions, as they arrive. Each
 *	                    begins at a page, with zeros before it; in the files of older versions
 *	                    nothing is between them
 *	DIR/00000002.zst    a compressed file: records of one partition (chunk_record.h) and
 *	                    one group (bulk_groups.h). It is written once, by bulk_mover.h
 *
 * In the flow: body writer -> [landing file] -> rows in log/ -> flusher -> rows in state/
 * (kv_bulk.h) -> sweep (bulk_sweep.h) -> [compressed file].
 *
 * Invariants:
 *   BU1  a row says where a chunk stands only when the chunk is on the disk.
 *   BU2  a file is removed when no row that is on the disk refers to it, and nobody reads who may
 *        have seen such a row (bulk_sweep.h).
 *   BU3  no number is used for a second file, even if the first one is missing (bulk_ledger.h).
 *   BU4  the log refers only to landing files.
 *
 * A run of the program begins a landing file of its own; one that is long enough is followed by
 * another. Each place has the checksum of the plain chunk. */
#ifndef STORAGE_BODIES_BULK_H
#define STORAGE_BODIES_BULK_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct bulk; /* opaque */

/* A file is identified by its number, which rises, and by this bit if it is compressed. */
#define BULK_COMPRESSED UINT32_C(0x80000000)

struct bulk_place {
	uint32_t file; /* 0: nowhere */
	uint32_t bytes;
	uint64_t at;
	uint64_t sum;          /* XXH3 */
	uint32_t record_bytes; /* in a compressed file; otherwise 0 */
};

enum {
	BULK_CHUNK_MIN_BYTES = 32 * 1024, /* smaller ones stand in rows themselves */
	BULK_PLACE_BYTES = 24,
};
/* Big-endian: file (4) | bytes (4) | record_bytes (3) | at (5) | sum (8) */
void bulk_place_put(uint8_t out[static BULK_PLACE_BYTES], const struct bulk_place *p);
/* False: bytes that are no place. */
bool bulk_place_get(struct span bytes, struct bulk_place *ret);

/* The place of a chunk that is lost. To older releases it is a place in a missing file. */
#define BULK_PLACE_LOST ((struct bulk_place){ .file = UINT32_MAX })
static inline bool bulk_place_is_lost(const struct bulk_place *p)
{
	return p->file == UINT32_MAX;
}

static inline bool bulk_is_compressed(uint32_t file)
{
	return file != UINT32_MAX && (file & BULK_COMPRESSED) != 0;
}

static inline uint32_t bulk_file_number(uint32_t file)
{
	return file & ~BULK_COMPRESSED;
}

/* Returns how much of its file the chunk occupies. */
static inline uint32_t bulk_place_extent(const struct bulk_place *p)
{
	return p->record_bytes != 0 ? p->record_bytes : p->bytes;
}

static inline uint64_t bulk_place_end(const struct bulk_place *p)
{
	return p->at + bulk_place_extent(p);
}

/* Writes DIR/NAME of a file to `ret`, and returns that. */
const char *bulk_path(char ret[static PATH_MAX], const char *dir, uint32_t file);
/* Returns the file that has this name, or 0. */
uint32_t bulk_file_named(const char *name);

/* Thread: any; best the one that has the bytes in its cache. */
uint64_t bulk_sum(struct span chunk);

/* Makes the directory; its parent must exist. On failure `why` says what failed. On 0 *ret owns it:
 * bulk_close(). */
int bulk_open(const char *dir, struct bulk **ret, struct buf *why);
/* Works like bulk_open(), but creates nothing. A missing directory is empty. */
int bulk_open_read_only(const char *dir, struct bulk **ret, struct buf *why);
void bulk_close(struct bulk **b); /* accepts NULL, leaves NULL */

/* Keeps new files above the number of this one (BU3). Call it before the first bulk_add(). */
void bulk_reserve(struct bulk *b, uint32_t file);
/* Returns the highest number that is reserved or has a file. */
uint32_t bulk_highest(struct bulk *b);

/* ---- the log writer's, which lends bulk_write() to the body writer (log_bodies.h) ---- */

/* Where bulk_write() will put these bytes, which are the caller's until then. `sum` is their
 * bulk_sum(). */
struct bulk_place bulk_add(struct bulk *b, struct span chunk, uint64_t sum);
/* Write what was added, and sync it. OK, ERR_NO_SPACE (call again: the same places), ERR_IO. */
int bulk_write(struct bulk *b);
/* Counts the references of log/ to a file, which does not settle while it has any. The first one
 * precedes bulk_write(). */
void bulk_log_ref(struct bulk *b, uint32_t file);
void bulk_log_unref(struct bulk *b, uint32_t file);
/* Returns the size of the files that log/ refers to, from this one on. */
uint64_t bulk_log_bytes_from(struct bulk *b, uint32_t file);
/* Returns the newest of them that does not fit into `bytes` together with the later ones, or 0. The
 * last file always fits, because it cannot be removed while it is written. */
uint32_t bulk_log_excess_file(struct bulk *b, uint64_t bytes);

/* ---- compressed files, for bulk_mover.h; any thread ---- */

/* Decides from when on there may be compressed files. */
struct compression_gate {
	bool (*is_open)(void *data); /* must not block */
	/* Locks older releases out, before the first file. Returns OK or the disk's error. */
	int (*announce)(void *data);
	void *data;
	/* The same for groups (bulk_groups.h). Without them, all files are everyone's. */
	bool (*allows_groups)(void *data);
	int (*announce_groups)(void *data);
};
/* Without a gate, nothing is compressed. It stays valid until the last mover has ended. */
void bulk_set_gate(struct bulk *b, const struct compression_gate *gate);
/* Once it has returned true, it always does. */
bool bulk_compresses(struct bulk *b);
/* Returns true if files may have groups. Once it has, it always does. */
bool bulk_has_groups(struct bulk *b);
/* Records that an earlier process has announced groups, which then need no gate. */
void bulk_inherit_groups(struct bulk *b);
/* Creates an empty file. The caller closes *ret_fd, and ends or discards the file. */
int bulk_create_compressed(struct bulk *b, uint32_t *ret_file, int *ret_fd);
/* Records the length of the synced file, and syncs its name. */
int bulk_fill_compressed(struct bulk *b, uint32_t file, uint64_t bytes);
/* No further rows will refer to the file. */
void bulk_end_compressed(struct bulk *b, uint32_t file);
/* Removes a file to which no row has ever referred. */
void bulk_discard_compressed(struct bulk *b, uint32_t file);

/* ---- reading; any thread ---- */

/* Around looking up a place and reading what stands there. */
struct bulk_reader {
	uint64_t began;
	struct bulk_reader *next;
};
void bulk_enter(struct bulk *b, struct bulk_reader *r);
void bulk_leave(struct bulk *b, struct bulk_reader *r);
/* All p->bytes of it. ERR_CORRUPT: it is not what was written, or its file is gone; ERR_IO;
 * ERR_NO_MEMORY: too many files are open. */
int bulk_read(struct bulk *b, const struct bulk_place *p, void *to);
/* Works like bulk_read(), but may stop anywhere after the first `wanted` bytes. It still verifies
 * all that is stored. *ret_bytes is what it has written. */
int bulk_read_prefix(struct bulk *b, const struct bulk_place *p, size_t wanted, void *to,
		     size_t *ret_bytes);
/* Works like bulk_read() in a compressed file, but replaces *ret with the record. */
int bulk_read_record(struct bulk *b, struct span key, const struct bulk_place *p, struct buf *ret);
/* Works like bulk_read() without a checksum. Zeros follow the end of the file. */
int bulk_read_bytes(struct bulk *b, uint32_t file, uint64_t at, void *to, size_t bytes);
/* Works like bulk_read(), but bypasses all caches, and returns no data. */
int bulk_verify(struct bulk *b, const struct bulk_place *p);
struct bulk_check {
	struct bulk_place place;
	int result;
};
/* Works like bulk_verify() for each place, and sets its result. Without `decodes` it still finds
 * all damage on the disk, but is no reason to delete other data or to call a chunk repaired. */
void bulk_verify_many(struct bulk *b, struct bulk_check *checks, size_t count, bool decodes);
/* Returns true if the file existed and reached to the end of the place when it was last listed. */
bool bulk_holds(struct bulk *b, const struct bulk_place *p);
/* Overwrites a damaged chunk with a copy that has its checksum, and syncs it. Returns
 * ERR_UNSUPPORTED unless this process has written the landing file and it is still there, because
 * only then is it certain that no other chunk is at that place. */
int bulk_repair(struct bulk *b, const struct bulk_place *p, struct span copy);

/* ---- files, for bulk_sweep.h ---- */

struct bulk_file {
	uint32_t number; /* with BULK_COMPRESSED */
	uint64_t bytes;
	bool ended;   /* nothing more is written to it */
	bool settled; /* ... and no more rows will refer to it than do */
};
/* All that are in the directory now, ascending, so landing files first; the caller frees *ret. */
size_t bulk_files(struct bulk *b, struct bulk_file **ret);
bool bulk_is_settled(struct bulk *b, uint32_t file);
/* What is written from now on goes into another file, so that this one can settle. */
void bulk_end_file(struct bulk *b, uint32_t file);
uint64_t bulk_bytes(struct bulk *b); /* of all files */
struct bulk_totals {
	uint64_t bytes;
	uint64_t landing_bytes;
	uint64_t settled_landing_bytes;
	struct bulk_file open; /* the landing file that is being written; number 0: none */
};
/* Reads no directory. */
struct bulk_totals bulk_totals(struct bulk *b);
/* How long a file gets, about: on a small disk it is short, so that what lives in it can be moved
 * when little is free. */
uint64_t bulk_file_bytes(const struct bulk *b);
uint64_t bulk_free_bytes(const struct bulk *b); /* of the disk */
/* Links to all of them but the compressed ones that are being written, in a new directory TO/bulk.
 * Some may grow, but only behind what they have. TO/bulk/sizes says how much of each counts, and
 * when the file was made, since a name may come again ("NAME BYTES NANOSECONDS", one a line; 0: the
 * file system does not say it). */
int bulk_link(struct bulk *b, const char *to);
/* A moment, to compare readers with. */
uint64_t bulk_now(struct bulk *b);
/* Returns true while a reader that began before that moment is still there. */
bool bulk_has_reader_before(struct bulk *b, uint64_t since);
/* Removes a settled file that neither a row nor a reader needs (BU2). After an error, the next
 * listing finds it again. */
int bulk_remove(struct bulk *b, uint32_t file);
/* Works like bulk_remove(), but keeps the bytes at the given places: the file is replaced by one
 * that has holes everywhere else. */
int bulk_trim(struct bulk *b, uint32_t file, const struct bulk_place *kept, size_t count);

#endif
