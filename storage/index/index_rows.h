/* index_rows.h: the rows of the index of words. An owner is an account or a mailbox (partition 2,
 * id 8, UIDVALIDITY 4; of an account 0); numbers are big-endian in keys, and varints in values:
 *
 *	format                        of all rows, and how texts are prepared
 *	U mailbox                     struct index_known
 *	N mailbox chunk               struct index_numbers: which bodies its mails have
 *	S mailbox uid                 what SORT compares of the mails from the row before up to
 *	                              this UID (storage/mailbox/sort_chunk.h)
 *	B account body's id           its number
 *	D account number              the body's id
 *	M account                     struct index_list
 *	H account segment             struct segment_head
 *	W account segment block       about INDEX_BLOCK_BYTES of sorted tokens, "\n" around each
 *	P account segment block       how long the posts of each are, one by one; then these
 *	C partition                   the marker of an import (index_copy.h): its generation
 *
 * In the format before, M, H, W and P were a mailbox's, and its mails were numbered by their UIDs.
 *
 * A post is a mail's place in its segment from 0, as the distance from the one before (the first:
 * from -1) minus 1, times 4, plus where the token is: 0 in a part, 1 in a field of the message's
 * header, 2 in both; 3: the next byte has a set of enum index_place.
 * Pure; any thread. */
#ifndef STORAGE_INDEX_INDEX_ROWS_H
#define STORAGE_INDEX_INDEX_ROWS_H

#include "storage/base/buf.h"
#include "storage/index/text_index.h"
#include "storage/kv/kv.h"

enum index_place {
	IN_PART = 1,
	IN_FIELD = 2,
	IN_NAMED = 4, /* where only HEADER looks (mail_texts.h) */
	IN_PLACES = 7,
};

/* ---- keys ---- */

#define INDEX_FORMAT_KEY "format"

enum index_table {
	INDEX_MAILBOXES = 'U',
	INDEX_NUMBERS = 'N',
	INDEX_SORTED = 'S',
	INDEX_BODIES = 'B',
	INDEX_IDS = 'D',
	INDEX_LISTS = 'M',
	INDEX_HEADS = 'H',
	INDEX_WORDS = 'W',
	INDEX_POSTS = 'P',
	INDEX_IMPORTS = 'C',
};
enum {
	INDEX_PARTITION_BYTES = 3,
	INDEX_OWNER_BYTES = 15,
	INDEX_BLOCK_KEY_BYTES = INDEX_OWNER_BYTES + 8,
	INDEX_KEY_BYTES = INDEX_OWNER_BYTES + 16,
};

struct index_owner {
	partition_id partition;
	uint64_t id;
	uint32_t uidvalidity;
};

static inline struct index_owner owner_mailbox(struct indexed_mailbox m)
{
	return (struct index_owner){ m.partition, m.mailbox.v, m.uidvalidity };
}

static inline struct index_owner owner_account(partition_id p, account_id a)
{
	return (struct index_owner){ p, a.v, 0 };
}

struct index_key {
	uint8_t at[INDEX_KEY_BYTES];
};

struct span index_key_owner(struct index_key *k, enum index_table t, struct index_owner o);
/* Also of a chunk, and of a body by its number. */
struct span index_key_segment(struct index_key *k, enum index_table t, struct index_owner o,
			      uint32_t segment);
struct span index_key_block(struct index_key *k, enum index_table t, struct index_owner o,
			    uint32_t segment, uint32_t block);
struct span index_key_body(struct index_key *k, struct index_owner o, guid body);
/* Returns the range of a partition's rows in a table. Its bounds are stored in `k`. */
struct kv_range index_key_range(struct index_key k[static 2], enum index_table t, partition_id p);
/* False if it is none. */
bool index_key_get(struct span key, struct index_owner *ret);

/* ---- values; false: damaged ---- */

struct index_segment {
	uint32_t id;
	uint32_t mails;
	uint32_t lo, hi; /* numbers, of bodies that may be gone */
};

/* What there is of an account, oldest first. */
struct index_list {
	uint32_t known; /* the highest number */
	uint32_t next_id;
	uint32_t unfinished; /* a segment that is being merged, or was; 0: none */
	uint32_t count;
	struct index_segment *at;
};
void index_list_put(const struct index_list *l, struct buf *out);
bool index_list_get(struct span row, struct index_list *ret);
void index_list_free(struct index_list *l);
void index_list_replace(struct index_list *l, uint32_t at, uint32_t count,
			const struct index_segment *with);

struct segment_head {
	struct uidset numbers; /* the n-th of them is the n-th mail of posts */
	struct uidset header;  /* mails whose header, */
	struct uidset parts;   /* ... or other texts have more than what is here: never sure */
	uint32_t blocks;       /* first those of words, */
	uint32_t dense;        /* ... from this one on dense tokens (tokens.h) */
	struct buf firsts;     /* each block's first token, with a NUL behind */
};
void segment_head_put(const struct segment_head *h, struct buf *out);
bool segment_head_get(struct span row, struct segment_head *ret);
void segment_head_free(struct segment_head *h);

/* ---- posts ---- */

struct post {
	uint32_t mail;
	unsigned places;
};
/* `before`: the number behind the last one, from 0. */
void post_put(struct buf *out, uint32_t *before, struct post p);
bool post_get(const uint8_t **at, const uint8_t *end, uint32_t *before, struct post *ret);

#endif
