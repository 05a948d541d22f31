/* sort_order.h: how rows of a sort index compare, and many of them put in order. Keys are enum
 * sort_key, with SORT_REVERSE; SORT_NOTE and SORT_RELEVANCY are not among them. Rows that are equal
 * in all keys go by UID.
 *
 * The caller holds the index's lock. */
#ifndef STORAGE_MAILBOX_SORT_ORDER_H
#define STORAGE_MAILBOX_SORT_ORDER_H

#include "storage/mailbox/sort_index.h"

/* By one key, without SORT_REVERSE: as memcmp(). */
int sort_order_compare(const struct sort_index *x, enum sort_key key, const struct sort_row *a,
		       const struct sort_row *b);
/* Does row `a` come before row `b`? */
bool sort_order_precedes(const struct sort_index *x, const uint8_t *keys, size_t key_count,
			 const struct sort_row *a, const struct sort_row *b);
/* Put rows from sort_index_rows() in order. */
void sort_order_make(const struct sort_index *x, const uint8_t *keys, size_t key_count,
		     const struct sort_row **rows, uint32_t count);

#endif
