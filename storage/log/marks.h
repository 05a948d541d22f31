/* marks.h: what this replica acknowledged, kept apart from the log, so that a log that lost its end
 * is noticed (rules S8 and R11). One small preallocated file, two checksummed slots of 64 bytes per
 * partition, written in turns: a torn write costs the newer of two, never both.
 *
 * A mark is written after the log's sync and before the write is posted back, and synced once a
 * second: it costs no fsync, and survives any death of the process.
 *
 * The file is synced immediately only when a partition is added or its mark is lowered. It is
 * loaded only at startup, which corrects a single flipped bit in the header and in each slot.
 *
 * Thread: the log writer; before that, who opens. */
#ifndef STORAGE_LOG_MARKS_H
#define STORAGE_LOG_MARKS_H

#include "storage/base/bytes.h"
#include "storage/log/log.h"

struct marks;

/* Where the bytes go; tests/sim has one that loses what was not synced. */
struct marks_file {
	int (*read)(void *data, uint64_t offset, void *at, size_t bytes); /* short: zeros */
	int (*write)(void *data, uint64_t offset, const void *at, size_t bytes);
	int (*sync)(void *data);
	void (*close)(void *data);
	void *data;
};

/* Open or make the file for `partitions` partitions. OK, ERR_IO, ERR_NO_SPACE, ERR_CORRUPT (not a
 * file of marks). On 0 *ret owns it: marks_close(). */
int marks_open(const char *path, unsigned partitions, struct marks **ret);
/* Works like marks_open(), but never changes the file. Returns ERR_NOT_FOUND if there is none. */
int marks_open_read_only(const char *path, unsigned partitions, struct marks **ret);
/* Returns the number of partitions on which the file's header and size agree, or 0. */
unsigned marks_stored_partitions(const char *path);
/* Make a file in which every mark is damaged of one that cannot be opened any more. */
int marks_renew(const char *path, unsigned partitions);
/* The same over another file, which it closes. */
int marks_open_file(struct marks_file file, unsigned partitions, struct marks **ret);
void marks_close(struct marks **m); /* accepts NULL, leaves NULL; does not sync */

/* The newest valid mark; {0, 0}: none was ever written, or both slots are damaged. */
struct log_pos marks_get(const struct marks *m, partition_id p);
/* Returns the entry of marks_get(). Thread: any that may block. */
log_seq marks_acknowledged(struct marks *m, partition_id p);
/* It was written at least once, and can be read. */
bool marks_has(const struct marks *m, partition_id p);
/* Both slots are damaged: what was acknowledged is not known. */
bool marks_damaged(const struct marks *m, partition_id p);
/* Prefetches the memory that marks_set() changes. */
void marks_prefetch(const struct marks *m, partition_id p);
/* Set it (lower, too: after a cut); marks_write() brings all that were set to the file. */
void marks_set(struct marks *m, partition_id p, struct log_pos pos);
/* R22: the log is committed up to `seq`. This is a hint, which is stored with the partition's next
 * mark and is 0 if none was stored. Thread: any. */
void marks_note_committed(struct marks *m, partition_id p, log_seq seq);
log_seq marks_committed(const struct marks *m, partition_id p);
/* Sets the marks again whose hint has risen. Returns whether there were any. */
bool marks_catch_up(struct marks *m);
/* OK; ERR_IO or ERR_NO_SPACE: they wait for the next call. */
int marks_write(struct marks *m);
int marks_sync(struct marks *m);
/* A partition got its first mark, or a lower one: until that is on the disk, nothing may be
 * acknowledged. So a partition with entries and without a mark has lost it, and no power cut brings
 * back a mark that a whole log falls short of. */
bool marks_must_sync(const struct marks *m);

/* These are for the marks of marks_open(), with the same `path`. Thread: any that may block. */

/* Returns true if the file was removed or replaced, or does not contain what was written. */
bool marks_file_differs(struct marks *m, const char *path);
/* Replaces the file durably with the marks in memory. Returns OK, ERR_NO_SPACE or ERR_IO. */
int marks_rewrite(struct marks *m, const char *path);

#endif
