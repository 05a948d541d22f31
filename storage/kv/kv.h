/* kv.h: an ordered key-value store: all that the rest of storage/ knows of the disk.
 *
 * Two instances a node: log/ (one family, written with sync: kv_journal.h) and state/ (four
 * families, flushed atomically: kv_rocksdb.h, under kv_bulk.h). Simulations have a disk of their
 * own under both, which crashes between any two writes and loses what was not synced or flushed. A
 * batch is all or nothing, also over families, also after a crash.
 *
 * Errors everywhere: ERR_NO_SPACE (nothing was written; the same call may succeed later), ERR_IO,
 * ERR_CORRUPT (a checksum does not fit: never silent).
 *
 * Thread: any, if nothing else is said. A batch is one thread's at a time. */
#ifndef STORAGE_KV_KV_H
#define STORAGE_KV_KV_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

enum kv_family {
	KV_SMALL,
	KV_MESSAGE,
	KV_FLAGS,
	KV_BODY,
	KV_FAMILIES,
	KV_LOG = KV_SMALL,       /* the one family of log/ */
	KV_PLACES = KV_FAMILIES, /* of bodies in bulk/; for kv_bulk.h alone */
	KV_FAMILIES_STORED,
};

/* How far a read of the newest state goes. */
enum kv_tier {
	KV_ALL,
	KV_PERSISTED, /* only what would be there after a crash (rule S6) */
	KV_MEMORY,    /* ERR_WOULD_WAIT instead of a look at the disk */
};

struct bulk_place;
struct kv;
struct kv_file;
struct kv_snapshot;
struct kv_batch;

struct kv_range {
	struct span lo; /* inclusive */
	struct span hi; /* exclusive */
};

/* A row of an iteration, ascending by key; the spans are valid during the call. 0: go on; positive:
 * stop, kv_iterate() returns OK; negative: stop, it returns that. */
typedef int (*kv_row_fn)(void *data, struct span key, struct span value);
/* The i-th key of a kv_get_many() has this value. Keys that are not there are left out. */
typedef int (*kv_found_fn)(void *data, size_t i, struct span value);

/* The progress of kv_erase(); {0} at the start. To resume after a restart, keep the first three
 * fields and any prefix of `next`. The owner frees `next`. */
struct kv_erasure {
	unsigned stage;
	unsigned family;
	uint64_t last_file; /* files up to this number have to be replaced */
	struct buf next;    /* the key at which the next step continues */

	uint64_t sequence;  /* of the newest write at the start */
	uint64_t last_blob; /* blob files up to this number are being copied */

	const _Atomic bool *cancel; /* ends a step early when it becomes true; may be NULL */
	uint64_t written_bytes;     /* by the last step */
};

struct kv_ops {
	void (*close)(struct kv *kv);
	int (*snapshot)(struct kv *kv, struct kv_snapshot **ret);
	void (*release)(struct kv *kv, struct kv_snapshot *s);
	int (*get)(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct span key,
		   struct buf *ret);
	int (*get_tier)(struct kv *kv, enum kv_tier t, enum kv_family f, struct span key,
			struct buf *ret);
	int (*get_many)(struct kv *kv, enum kv_tier t, enum kv_family f, const struct span *keys,
			size_t count, kv_found_fn fn, void *data);
	int (*iterate)(struct kv *kv, const struct kv_snapshot *s, enum kv_family f,
		       struct kv_range range, kv_row_fn fn, void *data);
	int (*last)(struct kv *kv, enum kv_family f, struct kv_range range, kv_row_fn fn,
		    void *data);
	struct kv_batch *(*batch_new)(struct kv *kv);
	void (*batch_free)(struct kv_batch *b);
	void (*batch_clear)(struct kv_batch *b);
	void (*batch_put)(struct kv_batch *b, enum kv_family f, struct span key, struct span head,
			  struct span tail);
	void (*batch_put_place)(struct kv_batch *b, enum kv_family f, struct span key,
				const struct bulk_place *p);
	void (*batch_delete)(struct kv_batch *b, enum kv_family f, struct span key);
	void (*batch_delete_range)(struct kv_batch *b, enum kv_family f, struct kv_range range);
	int (*write)(struct kv *kv, struct kv_batch *b, bool sync);
	int (*flush)(struct kv *kv);
	uint64_t (*tidy)(struct kv *kv, bool hurry);
	int (*compact)(struct kv *kv, enum kv_family f, struct kv_range range);
	int (*copy)(struct kv *kv, const char *to);
	bool (*figure)(struct kv *kv, const char *name, uint64_t *ret);
	/* NULL: never needed. */
	int (*has)(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct span key);
	int (*get_prefix)(struct kv *kv, enum kv_tier t, struct span key, size_t wanted,
			  struct buf *ret);
	int (*get_place)(struct kv *kv, struct span key, const struct bulk_place *p,
			 struct buf *ret);
	void (*rest)(struct kv *kv, bool rests);
	int (*must_reopen)(struct kv *kv);
	int (*reopen)(struct kv *kv, struct kv **ret);
	int (*replace)(struct kv *kv, struct kv **with);
	uint32_t (*epoch)(struct kv *kv);
	int (*erase)(struct kv *kv, struct kv_erasure *e);
	int (*new_manifest)(struct kv *kv);
	bool (*is_damaged)(struct kv *kv);
	size_t (*files)(struct kv *kv, struct kv_file **ret);
	int (*create_beside)(struct kv *kv, struct kv **ret);
	int (*renew)(struct kv *kv, uint32_t last);
};

/* The head of every back end's own struct. */
struct kv {
	const struct kv_ops *ops;
	bool is_log; /* which of the two it is, for fault points */
	_Atomic bool unreadable;
};
struct kv_batch {
	struct kv *kv;
};

/* Accepts NULL, leaves NULL. Snapshots and batches are gone before. */
void kv_close(struct kv **kv);

/* The state of this moment, for reads; the caller kv_release()s it. */
int kv_snapshot(struct kv *kv, struct kv_snapshot **ret);
void kv_release(struct kv *kv, struct kv_snapshot **s); /* accepts NULL, leaves NULL */

/* *ret is replaced by the value; ERR_NOT_FOUND. `s` NULL: the newest state. */
int kv_get(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct span key,
	   struct buf *ret);
int kv_get_tier(struct kv *kv, enum kv_tier t, enum kv_family f, struct span key, struct buf *ret);
/* Works like kv_get_tier() in KV_BODY, but the value may end anywhere after `wanted` bytes. */
int kv_get_prefix(struct kv *kv, enum kv_tier t, struct span key, size_t wanted, struct buf *ret);
/* Returns 1 if the row exists, or 0. Reads nothing from bulk/. `s` NULL: the newest state. */
int kv_has(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct span key);
/* Reads the value that kv_batch_put_place() would give the row `key`. */
int kv_get_place(struct kv *kv, struct span key, const struct bulk_place *p, struct buf *ret);
/* Many at once, keys ascending, of the newest state. */
int kv_get_many(struct kv *kv, enum kv_tier t, enum kv_family f, const struct span *keys,
		size_t count, kv_found_fn fn, void *data);
/* The same for keys that stand near each other, which is several times faster: it walks from one to
 * the next. If too many others are between them, it looks the rest up. */
int kv_get_near(struct kv *kv, enum kv_family f, const struct span *keys, size_t count,
		kv_found_fn fn, void *data);
/* All rows of a range; `s` NULL: the newest state as of now. */
int kv_iterate(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct kv_range range,
	       kv_row_fn fn, void *data);
/* The last row of a range of the newest state: one call of fn, or ERR_NOT_FOUND. */
int kv_last(struct kv *kv, enum kv_family f, struct kv_range range, kv_row_fn fn, void *data);

/* A batch keeps its memory over kv_batch_clear(). Its operations take effect in their order. */
struct kv_batch *kv_batch_new(struct kv *kv);
void kv_batch_free(struct kv_batch **b); /* accepts NULL, leaves NULL */
void kv_batch_clear(struct kv_batch *b);
void kv_batch_put(struct kv_batch *b, enum kv_family f, struct span key, struct span value);
/* The value is `head` and `tail` behind each other. */
void kv_batch_put2(struct kv_batch *b, enum kv_family f, struct span key, struct span head,
		   struct span tail);
/* The value is what stands at a place in bulk/ (state/ only, and only where places come from). */
void kv_batch_put_place(struct kv_batch *b, enum kv_family f, struct span key,
			const struct bulk_place *p);
void kv_batch_delete(struct kv_batch *b, enum kv_family f, struct span key);
void kv_batch_delete_range(struct kv_batch *b, enum kv_family f, struct kv_range range);
/* `sync`: on the disk when it returns (log/ only). The batch stays as it is. */
int kv_write(struct kv *kv, struct kv_batch *b, bool sync);

/* Bring everything written so far to the disk, all families at once (rule S7). Blocks. OK: it is
 * there. ERR_NO_SPACE: it is not, or not all. */
int kv_flush(struct kv *kv);

/* ---- after an error that may pass (state/ only) ---- */

/* Not OK: writes are refused for good, whatever becomes of the disk: it has to be opened again.
 * Reads go on. The cause is ERR_NO_SPACE, ERR_IO, or ERR_CORRUPT: it met something that it cannot
 * read. Thread: the flusher. */
int kv_must_reopen(struct kv *kv);
/* What a crash would leave of it now, opened beside it: the caller brings it up to date and then
 * kv_replace()s or kv_close()s it. ERR_NO_SPACE: not now. */
int kv_reopen(struct kv *kv, struct kv **ret);
/* From now on `kv` is what *with is, which is taken over: OK, or it stays the caller's. Snapshots
 * from before stay what they are. */
int kv_replace(struct kv *kv, struct kv **with);
/* Rises with each kv_replace(): rows that stand in no log, and were written in another epoch than
 * they were flushed in, may be gone. */
uint32_t kv_epoch(struct kv *kv);
/* kv_flush() of what was written since the epoch was this one. ERR_MISSING: it is another now. */
int kv_flush_since(struct kv *kv, uint32_t epoch);
/* Look whether room is to be won back from what was deleted; every second or so. `hurry`: there is
 * little, so also what is hardly worth it. Says how much room copies of what lives may take for a
 * while; UINT64_MAX: there is not enough, and with the reserve (room.h) there is. Thread: the one
 * that writes. */
uint64_t kv_tidy(struct kv *kv, bool hurry);
/* While it rests it begins nothing by itself that needs room; not for long, or writes have to wait.
 * Thread: as for kv_tidy(). */
void kv_rest(struct kv *kv, bool rests);
/* Win back at once what was deleted of a range. Blocks (RocksDB only). */
int kv_compact(struct kv *kv, enum kv_family f, struct kv_range range);
/* Everything that was written so far, once more, as directories below `to`: state/ and what it
 * refers to in bulk/. Files are linked, so it takes a moment and no room. Blocks (state/ only). */
int kv_copy(struct kv *kv, const char *to);
/* Has the disk failed a read, or given back what was never written? Then others may have what is
 * missing; rows that arrive whole and make no sense are another matter. */
bool kv_is_unreadable(const struct kv *kv);
/* A number of the back end for /metrics ("rocksdb.estimate-live-data-size"), all families summed;
 * false if it does not know it. */
bool kv_figure(struct kv *kv, const char *name, uint64_t *ret);

/* ---- erasure: deleted rows leave the files ---- */

/* Takes one step toward removing all rows that were deleted before the first step from the files.
 * Returns 1 if more steps are needed and 0 at the end. After an error the step can be repeated;
 * ERR_BUSY means that a reader still needs old data, and ERR_CORRUPT that the store awaits a
 * rebuild or is being rebuilt. After a rebuild it starts again, even if it had ended. Blocks.
 * Thread: for log/ the log writer, otherwise any one. */
int kv_erase(struct kv *kv, struct kv_erasure *e);
/* Replaces the RocksDB instance without losing a row, because its manifest quotes keys of files
 * that no longer exist. The old directory is gone when rocks_undeleted() is 0. Thread: as for
 * kv_tidy(); holding the flusher also excludes flusher_replace(). */
int kv_new_manifest(struct kv *kv);

/* ---- finding and repairing damage ---- */

/* Returns true if a read or a compaction has met damage in the store's own files. Unlike
 * kv_is_unreadable(), it ignores bulk/ and becomes false when the store is rebuilt. */
bool kv_is_damaged(struct kv *kv);
/* Lists the files that the store needs (kv_file.h), ascending by number, and returns their count.
 * The caller frees *ret. */
size_t kv_files(struct kv *kv, struct kv_file **ret);
/* Creates an empty store in the directory DIR.rebuilt (state/ only). The caller fills it and passes
 * it to kv_replace(), or calls kv_close(), which deletes it. */
int kv_create_beside(struct kv *kv, struct kv **ret);
/* Moves some rows out of the segments with numbers up to `last` (log/ only). Returns 1 if it must
 * be called again, and OK when a restart would read neither these segments nor any that kv_files()
 * omits. ERR_CORRUPT means that a row is unreadable, and must be overwritten or deleted first.
 * Thread: the one that writes. */
int kv_renew(struct kv *kv, uint32_t last);

/* Where a walk goes on behind a key: *ret becomes the lowest key above it. */
static inline void kv_key_above(struct buf *ret, struct span key)
{
	buf_reset(ret);
	buf_put_span(ret, key);
	buf_putc(ret, '\0');
}

#endif
