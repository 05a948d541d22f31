/* part_text.h: the bytes of one part of one message, out of the pieces of a FETCH that asked for
 * nothing else. Pure. */
#ifndef SERVER_DIALOG_PART_TEXT_H
#define SERVER_DIALOG_PART_TEXT_H

#include "proto/read.pb-c.h"
#include "storage/base/buf.h"
#include "storage/query/fetch_items.h"

#include <stdbool.h>
#include <stdint.h>

struct part_text {
	size_t name_bytes; /* of "BODY[1] ", with which the answer begins */
	struct buf head;   /* what stands before the bytes, while it comes */
	bool open;         /* its head came: */
	uint64_t left;     /* bytes to come */
};

/* What was asked for. {0} before, or freed. */
void part_text_begin(struct part_text *t, const struct fetch_part *part);
/* The bytes of one piece of a frame. */
struct span part_text_take(struct part_text *t, const Tm__FetchPiece *p);
/* All of it came; there may be none. */
static inline bool part_text_is_whole(const struct part_text *t)
{
	return t->open && t->left == 0;
}
void part_text_free(struct part_text *t);

#endif
