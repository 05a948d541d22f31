/* sort_slice.h: what SORT and THREAD compare of the next messages of a mailbox (sort_facts.h), for
 * some thousand at a time: their rows are read in the order of UIDs, and their structure in the
 * order of their bodies' ids. So both stand one behind the other on the disk.
 *
 * Thread: one at a time. */
#ifndef STORAGE_READ_SORT_SLICE_H
#define STORAGE_READ_SORT_SLICE_H

#include "storage/mailbox/sort_index.h"
#include "storage/read/reader_kinds.h"
#include "storage/read/sort_facts.h"

struct sliced;
struct by_body;

struct sort_slice {
	struct sliced *at; /* by UID */
	struct by_body *by_body;
	uint32_t count, capacity, most;
	uint32_t with_row; /* so many were looked for, */
	uint32_t found;    /* ... so many of these are there, */
	uint32_t made;     /* ... and of so many the structure was read, in the order of bodies */
	bool has_lost;     /* the structure of some message is lost (sort_facts_make_lost()) */
	struct buf texts;  /* of all */
	size_t most_bytes; /* of these */
	struct sort_maker maker;
	struct arena arena; /* of the shape at hand */
};
void sort_slice_init(struct sort_slice *s);
void sort_slice_free(struct sort_slice *s);

/* The next messages of the walk. False: there are no more. */
bool sort_slice_take(struct sort_slice *s, struct pages_walk *w);
/* Read some of them. 1: call again; 0: all are read, or too much was taken, and there is none. */
int sort_slice_read(struct sort_slice *s, struct reader *r);

/* Instead of both, for who has the rows: messages are put in ascending, behind a beginning. */
void sort_slice_begin(struct sort_slice *s);
void sort_slice_put(struct sort_slice *s, uint32_t uid, const struct message_info *info);
int sort_slice_read_shapes(struct sort_slice *s, struct store *store, partition_id p);

/* Put into the index, which is locked, what another reader has not added meanwhile. */
void sort_slice_add(struct sort_slice *s, struct sort_index *x);

#endif
