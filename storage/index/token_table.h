/* token_table.h: numbers the distinct tokens of a segment that is being built, and sorts them.
 *
 * The table is larger than a processor's cache, so it looks up many tokens together, and their
 * cache misses overlap. Pure; one owner. */
#ifndef STORAGE_INDEX_TOKEN_TABLE_H
#define STORAGE_INDEX_TOKEN_TABLE_H

#include "storage/index/tokens.h"

enum { TOKEN_HEAD_BYTES = 8, TOKEN_BATCH_MAX = 64 };

struct table_token {
	uint8_t head[TOKEN_HEAD_BYTES]; /* the text's first bytes, padded with zeros */
	uint32_t text;                  /* the offset of a longer text in `texts` */
	uint32_t hash;
	uint32_t last_post; /* the caller's; it starts as 0 */
	uint8_t bytes;
	uint8_t class;
};

/* {0} is an empty table. */
struct token_table {
	struct table_token *tokens; /* by number */
	uint32_t count, capacity;
	uint32_t *slots;
	struct buf texts;
};

struct batched_token {
	char text[TOKEN_MAX_BYTES];
	uint8_t bytes;
	uint8_t class;
	uint32_t hash;
	uint32_t number;
};

struct token_batch {
	unsigned count;
	struct batched_token at[TOKEN_BATCH_MAX];
};

/* Appends a copy of the token. Returns true if the batch is then full. */
bool token_batch_add(struct token_batch *b, enum token_class class, struct span text);
/* Sets the number of each token in the batch, and adds those that are new. */
void token_table_number(struct token_table *t, struct token_batch *b);
/* Returns a token's text, which is valid until the table changes. */
struct span token_table_text(const struct token_table *t, uint32_t number);
/* Returns all numbers, ordered by class and text. The caller frees them. */
uint32_t *token_table_sort(const struct token_table *t);
/* Returns the memory in use, including what sorting will need. */
size_t token_table_bytes(const struct token_table *t);
void token_table_free(struct token_table *t);

#endif
