/* search_match.h: does one message match a search program? (RFC 3501, 6.4.4.) What a criterion
 * needs of the store (shape, bytes) is read when the first one asks for it; what the pin decides
 * needs nothing of it, and what the index of words (storage/index) decides no message.
 * Thread: one at a time. */
#ifndef STORAGE_READ_SEARCH_MATCH_H
#define STORAGE_READ_SEARCH_MATCH_H

#include "storage/base/uidset.h"
#include "storage/index/text_index.h"
#include "storage/mailbox/pages.h"
#include "storage/query/search_program.h"
#include "storage/state/store.h"

struct search_matcher; /* opaque */

struct search_context {
	const struct mailbox_pages *pin;
	struct store *store; /* NULL: no criterion needs it */
	partition_id partition;
	uint64_t asker; /* whose private annotations count (notes.h) */
	const struct uidset *recent;
	int64_t now;              /* unix seconds, for OLDER and YOUNGER */
	const _Atomic bool *stop; /* true: read no more of bodies; may be NULL */
	struct text_index *index; /* NULL: all texts are read */
	struct indexed_mailbox indexed;
	bool only_tries; /* read bodies with store_body_try() */
};

/* Decode a program. ERR_BAD_INPUT: it cannot be, or its strings are not of its charset. On 0 *ret
 * owns it: search_matcher_free(). */
int search_matcher_new(struct span program, struct search_matcher **ret);
void search_matcher_free(struct search_matcher **m); /* accepts NULL, leaves NULL */

/* True if some criterion needs the store. */
bool search_matcher_needs_store(const struct search_matcher *m);
/* Messages with a lower modseq cannot match (0: nothing is known). */
uint64_t search_matcher_least_modseq(const struct search_matcher *m);
/* True if all messages of the pin match, which its summaries tell at once. Asks for no modseq. */
bool search_matcher_takes_all(const struct search_matcher *m, const struct mailbox_pages *pin);

/* What the pin and the index say of a message. */
enum match { MATCH_NO, MATCH_YES, MATCH_UNKNOWN };
enum match search_matcher_glance(struct search_matcher *m, const struct search_context *c,
				 const struct page_entry *e);

/* The whole test, for what is MATCH_UNKNOWN. `info`: the message's row, which the caller has read
 * for many at once. OK and the answer in *ret; ERR_NOT_FOUND: the message is gone from the store.
 */
int search_matcher_test(struct search_matcher *m, const struct search_context *c,
			const struct page_entry *e, const struct message_info *info, bool *ret);

/* How good is the match of a message that matches (RFC 6203, 4)? From 1 to 100, by its FUZZY texts;
 * errors as above. */
int search_matcher_score(struct search_matcher *m, const struct search_context *c,
			 const struct page_entry *e, const struct message_info *info,
			 unsigned *ret);

#endif
