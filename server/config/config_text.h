/* config_text.h: how the text of a configuration file is written, before it is YAML. Lines and
 * columns are counted from 0, columns in characters. Private to server/config. */
#ifndef SERVER_CONFIG_CONFIG_TEXT_H
#define SERVER_CONFIG_CONFIG_TEXT_H

#include "storage/base/arena.h"
#include "storage/base/buf.h"
#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stddef.h>

/* ERR_BAD_INPUT: `errors` has a line that says why. */
int text_read_file(const char *file, struct buf *out, struct buf *errors);
/* Take away a byte-order mark. NULL, or what is wrong with the whole. */
const char *text_strip(struct span *text);
/* The place of a byte. */
void text_place(struct span text, size_t offset, size_t *ret_line, size_t *ret_column);
/* Returns a copy in which no-break spaces, as pasted from web pages, are ordinary spaces. */
struct span text_with_plain_spaces(struct arena *a, struct span text);
/* Returns true if a colon follows at character `index`, possibly after spaces. */
bool text_has_colon_at(struct span text, size_t index);
/* What stands in this line and is no space to YAML: a tab that indents it, a no-break space; NULL:
 * nothing. */
const char *text_odd_space(struct span text, size_t line, size_t *ret_column);

#endif
