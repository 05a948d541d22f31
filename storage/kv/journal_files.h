/* journal_files.h: the files of log/, "segments": which there are, what order they have, and how
 * one is written.
 *
 *	DIR/00000001.log   named by the number with which it was made
 *	   header (512 bytes), then rows (journal_row.h)
 *
 * Header, format 1, big-endian: magic (8) | format (4) | number (4) | number of the segment before
 * (4) | where that one ended (4) | number of the oldest that is needed (4) | zeros | XXH3 (8) of
 * what is before it.
 *
 * Numbers rise; a file whose rows are all gone gets the next one and is written anew, so that its
 * blocks are there already. The newest header says which segments are needed. It is synced before
 * anything else is written there, and is within one sector: after a crash the file is either what
 * it was, whole, or the new segment.
 *
 * Thread: one at a time. */
#ifndef STORAGE_KV_JOURNAL_FILES_H
#define STORAGE_KV_JOURNAL_FILES_H

#include "storage/base/buf.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { JOURNAL_HEADER_BYTES = 512, JOURNAL_PAGE_BYTES = 4096 };

struct journal_file {
	int fd;
	uint32_t name;   /* of the file */
	uint32_t number; /* of the segment; 0: it holds none */
	uint32_t previous, previous_end;
	uint32_t oldest;
	uint32_t end;  /* behind the last row; JOURNAL_HEADER_BYTES at first */
	uint64_t size; /* the file's */
	bool may_be_damaged;
};

/* Returns the number of the segment that begins with this header, or 0 if the header is invalid. */
uint32_t journal_header_number(const uint8_t header[static JOURNAL_HEADER_BYTES]);

/* All of them, in any order; the caller closes them and frees *ret. Makes the directory,
 * unless `read_only`. */
int journal_files_open(const char *dir, bool read_only, struct journal_file **ret, size_t *count,
		       struct buf *why);
/* The newest segment whose number is not above `newest`, and those that it needs, become the first
 * of `files`, oldest first; how many is returned. If one is missing, it is an earlier segment that
 * needs none that is; 0: there is none. */
size_t journal_files_chain(struct journal_file *files, size_t count, uint32_t newest);

/* Make a file with this name. OK, ERR_NO_SPACE, ERR_IO. */
int journal_file_make(const char *dir, uint32_t name, struct journal_file *ret);
/* What stands before `end` in the last page, so that whole pages can be written: nothing of the
 * file has to be read for that. */
struct journal_page {
	uint8_t at[JOURNAL_PAGE_BYTES];
};
/* Begin a segment in a file: write and sync the header that stands in *f. What the file has beyond
 * `size_max` is given back. */
int journal_file_begin(struct journal_file *f, uint64_t size_max, struct journal_page *page);
/* Returns false if the file may be damaged, has another hard link (aside.h), or was removed from
 * outside. */
bool journal_file_is_reusable(const struct journal_file *f);
/* Close it and, with `dir`, remove it. */
void journal_file_close(struct journal_file *f, const char *dir);

/* Write sealed rows behind the end; `rows` has JOURNAL_PAGE_BYTES before them, which are ours, and
 * some more behind are. `end` stays where it is: journal_file_advance(). */
int journal_file_write(struct journal_file *f, const struct journal_page *page, struct buf *rows,
		       bool sync);
void journal_file_advance(struct journal_file *f, struct journal_page *page,
			  const struct buf *rows);

#endif
