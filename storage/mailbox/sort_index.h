/* sort_index.h: what SORT and THREAD compare of each message of a mailbox in use, in memory, and
 * the orders that were asked for. Derived from what never changes of a message, so it is never
 * wrong: a reader that sorts adds the messages that are new.
 *
 * In the flow: storage/read/read_sort.c reads envelopes -> [sort_index] -> UIDs in order.
 *
 * A row stays when its message is expunged, until sort_index_tidy(); who asks names those that
 * exist.
 *
 * Threads: the owner's loop holds one reference with the mailbox, each reader under way another.
 * Between sort_index_lock() and sort_index_unlock() it is the caller's; sort_index_ref(),
 * sort_index_unref() and sort_index_bytes() need no lock. */
#ifndef STORAGE_MAILBOX_SORT_INDEX_H
#define STORAGE_MAILBOX_SORT_INDEX_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"
#include "storage/base/sort_key.h"
#include "storage/base/uidset.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum sort_text {
	SORT_TEXT_SUBJECT,
	SORT_TEXT_FROM,
	SORT_TEXT_TO,
	SORT_TEXT_CC,
	SORT_TEXT_DISPLAY_FROM,
	SORT_TEXT_DISPLAY_TO,
	SORT_TEXTS
};

/* A message as it is put in. Texts are compared as bytes. */
struct sort_facts {
	uint32_t uid;
	uint32_t size;
	int64_t arrival, sent; /* unix seconds */
	struct span texts[SORT_TEXTS];
	bool reply;              /* its subject says so */
	uint64_t message_id;     /* a hash; 0: none */
	const uint64_t *parents; /* hashes of References, oldest first, or of In-Reply-To */
	uint32_t parent_count;
};

/* The same as it is kept. Equal texts have equal numbers, and the empty one has 0. */
struct sort_row {
	uint32_t uid;
	uint32_t size;
	int64_t arrival, sent;
	uint32_t texts[SORT_TEXTS];
	uint32_t parents_at; /* sort_index_parents() */
	uint64_t message_id;
	uint32_t parent_count;
	bool reply;
};

/* A text as it is kept: of a long one only the beginning counts for the order, but all of it for
 * whether two are equal. `room` has SORT_TEXT_MAX_BYTES. */
struct span sort_text_cut(struct span text, char *room);

struct sort_index;

struct sort_index *sort_index_new(void);
struct sort_index *sort_index_ref(struct sort_index *x);
void sort_index_unref(struct sort_index **x); /* accepts NULL, leaves NULL */
size_t sort_index_bytes(const struct sort_index *x);

void sort_index_lock(struct sort_index *x);
void sort_index_unlock(struct sort_index *x);

/* All messages up to this UID have been looked at; 0: none. */
uint32_t sort_index_known(const struct sort_index *x);
/* ... also those that turned out to be gone. */
void sort_index_know(struct sort_index *x, uint32_t uid);
/* A message above all that are there. */
void sort_index_add(struct sort_index *x, const struct sort_facts *f);
/* The same of texts that are there already. */
uint32_t sort_index_intern(struct sort_index *x, struct span text);
void sort_index_add_row(struct sort_index *x, const struct sort_row *r, const uint64_t *parents);
/* These texts come next. Their places are fetched from memory all at once, not one by one. */
void sort_index_expect(struct sort_index *x, const struct span *texts, uint32_t count);
/* Only `exists` messages are left: forget the others if they are too many. `has` says which are
 * there, and is asked ascending. */
void sort_index_tidy(struct sort_index *x, uint32_t exists, bool (*has)(void *data, uint32_t uid),
		     void *data);

/* The rows of `uids`, ascending; those without a row are left out. Returns how many; *ret is
 * malloc'ed, and the rows are valid until the lock is given back. */
uint32_t sort_index_rows(struct sort_index *x, const struct uidset *uids,
			 const struct sort_row ***ret);
/* How many that are. */
uint32_t sort_index_count(const struct sort_index *x, const struct uidset *uids);
/* NULL: this one has none. */
const struct sort_row *sort_index_row(const struct sort_index *x, uint32_t uid);
const uint64_t *sort_index_parents(const struct sort_index *x, const struct sort_row *r);
struct span sort_index_text(const struct sort_index *x, uint32_t n);
/* One above the highest number of a text. */
uint32_t sort_index_texts(const struct sort_index *x);

/* Those of `uids` that have a row, in the order of `keys`, which is kept (kept_orders.h): only what
 * has changed since the last time costs anything. All of `uids` have been looked at. Returns how
 * many; *ret is valid until the lock is given back. */
uint32_t sort_index_sorted(struct sort_index *x, const uint8_t *keys, size_t key_count,
			   const struct uidset *uids, const uint32_t **ret);

/* The last answer to THREAD of each kind, kept as long as the same messages are asked for. False:
 * it is not there. */
bool sort_index_threads(const struct sort_index *x, enum thread_kind kind,
			const struct uidset *uids, struct buf *out);
void sort_index_keep_threads(struct sort_index *x, enum thread_kind kind, const struct uidset *uids,
			     struct span answer);

#endif
