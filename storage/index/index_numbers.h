/* index_numbers.h: which words a mailbox's mails have: each body of an account has a number there,
 * and mails with the same body have the same one. So a copy costs the index a few bytes.
 * Thread: as for text_index.h. */
#ifndef STORAGE_INDEX_INDEX_NUMBERS_H
#define STORAGE_INDEX_INDEX_NUMBERS_H

#include "storage/index/index_rows.h"

/* `count` mails from `uid` on have the numbers from `number` on. */
struct number_run {
	uint32_t uid, number, count;
};
/* By UID. {0} is a valid empty one. */
struct index_numbers {
	struct number_run *at;
	uint32_t count, capacity;
};
void index_numbers_free(struct index_numbers *n);
void index_numbers_add(struct index_numbers *n, uint32_t uid, uint32_t number);

/* Does a mail have one of these? */
bool index_numbers_meet(const struct index_numbers *n, uint32_t lo, uint32_t hi);
/* Add the mails that have one of `numbers`. */
void index_numbers_uids(const struct index_numbers *n, const struct uidset *numbers,
			struct uidset *uids);

/* What is known of a mailbox. */
struct index_known {
	account_id account;
	uint32_t known;  /* all mails up to this UID are in it; 0: none */
	uint32_t chunks; /* rows of its numbers */
	uint32_t kept;   /* ... that were left when expunged mails were last dropped */
};
/* `s` NULL: the newest state. Nothing is known: all 0. */
int index_known_read(struct kv *kv, const struct kv_snapshot *s, struct indexed_mailbox m,
		     struct index_known *ret);
bool index_known_get(struct span row, struct index_known *ret);

int index_numbers_read(struct kv *kv, const struct kv_snapshot *s, struct indexed_mailbox m,
		       struct index_numbers *ret);
/* Put `more` behind what there is, and *k with it. */
int index_numbers_append(struct kv *kv, struct kv_batch *b, struct indexed_mailbox m,
			 struct index_known *k, const struct index_numbers *more);
/* Everything about a mailbox. */
void index_numbers_delete(struct kv_batch *b, struct indexed_mailbox m);
/* Does the same, but keeps an empty row, so that text_index_tidy() spares the account's words. */
void index_numbers_reset(struct kv_batch *b, struct indexed_mailbox m);

/* Would it be worth it to drop the expunged ones? */
bool index_numbers_are_many(const struct index_known *k);
int index_numbers_drop(struct kv *kv, struct kv_batch *b, struct indexed_mailbox m,
		       struct index_known *k, const struct uidset *exist);

#endif
