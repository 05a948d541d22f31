/* journal_row.h: how a row of log/ is written (format 1, big-endian):
 *
 *	checksum (8) | stamp (4) | value's bytes (4) | kind (1) | key's bytes (1) |
 *	second key's bytes (1) | is it the last of its batch (1) | key | second key | value
 *
 * The checksum is XXH3 over all behind it, seeded with the row's place, so that what a file held in
 * a former life is no row. The stamps of batches rise within a segment: what a failed write left
 * behind a newer batch has a lower one. Pure; any thread. */
#ifndef STORAGE_KV_JOURNAL_ROW_H
#define STORAGE_KV_JOURNAL_ROW_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

enum { JOURNAL_ROW_HEAD_BYTES = 20 };

enum journal_kind {
	JOURNAL_PUT = 1,
	JOURNAL_DELETE = 2, /* the keys from the first to before the second */
};

struct journal_row {
	enum journal_kind kind;
	uint32_t stamp;
	bool last;
	struct span key, second, value;
	size_t bytes; /* of all of it */
};

/* Append a row; the value is `head` and `tail` behind each other. It is none before it is sealed.
 */
void journal_row_put(struct buf *to, enum journal_kind kind, struct span key, struct span second,
		     struct span head, struct span tail);
/* Make one batch of the rows that stand there, to be written to this place. */
void journal_rows_seal(uint8_t *rows, size_t bytes, uint32_t segment, uint32_t at, uint32_t stamp);

/* How long the row is that begins here, if one does; 0: there is not even a head. */
size_t journal_row_length(const uint8_t *at, size_t bytes);
/* Take apart the row that begins here; false if there is none whose checksum fits. */
bool journal_row_get(const uint8_t *at, size_t bytes, uint32_t segment, uint32_t offset,
		     struct journal_row *ret);
/* The same without a look at the checksum, for rows that we have just made. */
void journal_row_parse(const uint8_t *at, struct journal_row *ret);

#endif
