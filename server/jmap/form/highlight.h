/* highlight.h: a text with what was searched for between <mark> and </mark> (RFC 8621 5). Pure. */
#ifndef SERVER_JMAP_FORM_HIGHLIGHT_H
#define SERVER_JMAP_FORM_HIGHLIGHT_H

#include "storage/base/arena.h"
#include "storage/base/buf.h"

#include <stdbool.h>
#include <stddef.h>

/* Words and phrases; {0} is an empty list. */
struct highlights {
	struct marked_word *at;
	size_t count;
};

void highlight_add(struct highlights *m, struct arena *a, struct span phrase);
/* Append the text in one line, as HTML: all of it, or, if it would be longer, at most `max_bytes`
 * around the first hit. False: there is none, and nothing was appended. Case and accents do not
 * count. */
bool highlight_put(const struct highlights *m, struct span utf8, size_t max_bytes, struct buf *out);

#endif
