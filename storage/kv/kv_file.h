/* kv_file.h: the files of a key-value store, and the verification of their checksums.
 *
 * A read through the store cannot verify a file. It may be answered from a cache, and it skips
 * overwritten rows and the metadata that the store read when it opened the file. Those bytes are
 * needed again after a restart or in a compaction, so this module reads the files themselves.
 *
 * Thread: any that may block. */
#ifndef STORAGE_KV_KV_FILE_H
#define STORAGE_KV_KV_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum kv_file_kind { KV_FILE_TABLE, KV_FILE_BLOB, KV_FILE_MANIFEST, KV_FILE_SEGMENT };
enum { KV_FILE_NAME_BYTES = 40 };

struct kv_file {
	enum kv_file_kind kind;
	uint64_t number; /* unique in its store; a newer file has a higher number */
	uint64_t bytes;  /* the part of the file that is in use */
	uint32_t family; /* of a blob file: the id of its column family */
	char name[KV_FILE_NAME_BYTES];
};

/* Limits the speed of long work. step() is called after each piece with its size, and may sleep.
 * It returns false to cancel the work. */
struct kv_pacer {
	bool (*step)(void *data, size_t bytes);
	void *data;
};

/* Returns a pacer that neither sleeps nor cancels. */
struct kv_pacer kv_pacer_unlimited(void);

/* Reads the file DIR/NAME from the disk, not from the page cache. Returns OK, ERR_CORRUPT (the
 * file is damaged, unreadable or missing), ERR_CLOSED (cancelled) or ERR_NO_MEMORY (no free file
 * descriptor). The store may delete or reuse a file at any time, so a failure means damage only if
 * kv_files() still lists the file afterwards. */
int kv_file_verify(const char *dir, const struct kv_file *f, struct kv_pacer pacer);

#endif
