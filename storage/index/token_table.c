/* token_table.c: open addressing. A slot holds a token's number plus one, below the highest bits of
 * its hash, so that a collision rarely has to read the token. */
#include "storage/index/token_table.h"

#include "storage/base/mem.h"
#include "storage/base/prefetch.h"

#include <assert.h>
#include <stdlib.h>
#include <xxhash.h>

enum {
	FIRST_CAPACITY = 1024,
	SLOTS_PER_TOKEN = 4,
	NUMBER_BITS = 24,
	NUMBER_MASK = (1 << NUMBER_BITS) - 1,
	PREFETCH_DISTANCE = 16,
};

bool token_batch_add(struct token_batch *b, enum token_class class, struct span text)
{
	assert(b->count < TOKEN_BATCH_MAX && text.bytes <= TOKEN_MAX_BYTES);
	struct batched_token *token = &b->at[b->count++];

	memset(token->text, 0, TOKEN_HEAD_BYTES);
	memcpy(token->text, text.at, text.bytes);
	token->bytes = (uint8_t)text.bytes;
	token->class = (uint8_t) class;
	return b->count == TOKEN_BATCH_MAX;
}

struct span token_table_text(const struct token_table *t, uint32_t number)
{
	const struct table_token *token = &t->tokens[number];

	if (token->bytes <= TOKEN_HEAD_BYTES)
		return span_of(token->head, token->bytes);
	return span_of(t->texts.at + token->text, token->bytes);
}

/* ---- numbering ---- */

static uint32_t *slot_at(const struct token_table *t, uint32_t position)
{
	return &t->slots[position & (t->capacity * SLOTS_PER_TOKEN - 1)];
}

static uint32_t slot_value(uint32_t hash, uint32_t number)
{
	return (hash & ~(uint32_t)NUMBER_MASK) | (number + 1);
}

static void grow_table(struct token_table *t)
{
	t->capacity = t->capacity == 0 ? FIRST_CAPACITY : t->capacity * 2;
	assert(t->capacity <= NUMBER_MASK);
	t->tokens = mem_resize(t->tokens, t->capacity, sizeof(*t->tokens));
	free(t->slots);
	t->slots = mem_zalloc((size_t)t->capacity * SLOTS_PER_TOKEN, sizeof(*t->slots));
	for (uint32_t i = 0; i < t->count; i++) {
		uint32_t position = t->tokens[i].hash;

		if (i + PREFETCH_DISTANCE < t->count)
			prefetch(slot_at(t, t->tokens[i + PREFETCH_DISTANCE].hash), 1);
		while (*slot_at(t, position) != 0)
			position++;
		*slot_at(t, position) = slot_value(t->tokens[i].hash, i);
	}
}

/* A text has only one class, so the class is not compared. */
static bool slot_holds(const struct token_table *t, uint32_t slot, const struct batched_token *b)
{
	const struct table_token *token = &t->tokens[(slot & NUMBER_MASK) - 1];

	return (slot ^ b->hash) <= NUMBER_MASK && token->bytes == b->bytes &&
	       memcmp(token->head, b->text, TOKEN_HEAD_BYTES) == 0 &&
	       (b->bytes <= TOKEN_HEAD_BYTES ||
		memcmp(t->texts.at + token->text, b->text, b->bytes) == 0);
}

static uint32_t find_or_add_token(struct token_table *t, const struct batched_token *b)
{
	uint32_t position = b->hash;

	for (; *slot_at(t, position) != 0; position++)
		if (slot_holds(t, *slot_at(t, position), b))
			return (*slot_at(t, position) & NUMBER_MASK) - 1;
	struct table_token *token = &t->tokens[t->count];

	*token = (struct table_token){ .text = (uint32_t)t->texts.bytes,
				       .hash = b->hash,
				       .bytes = b->bytes,
				       .class = b->class };
	memcpy(token->head, b->text, TOKEN_HEAD_BYTES);
	if (b->bytes > TOKEN_HEAD_BYTES)
		buf_put(&t->texts, b->text, b->bytes);
	*slot_at(t, position) = slot_value(b->hash, t->count);
	return t->count++;
}

void token_table_number(struct token_table *t, struct token_batch *b)
{
	const struct batched_token *end = b->at + b->count;

	if (t->count + b->count >= t->capacity)
		grow_table(t);
	for (struct batched_token *token = b->at; token < end; token++) {
		/* With their padding, all short tokens take the same branches. */
		size_t bytes = token->bytes < TOKEN_HEAD_BYTES ? TOKEN_HEAD_BYTES : token->bytes;

		token->hash = (uint32_t)XXH3_64bits(token->text, bytes);
		prefetch(slot_at(t, token->hash), 1);
	}
	for (const struct batched_token *token = b->at; token < end; token++) {
		uint32_t held = *slot_at(t, token->hash) & NUMBER_MASK;

		prefetch(&t->tokens[held - (held != 0)], 1);
	}
	for (struct batched_token *token = b->at; token < end; token++)
		token->number = find_or_add_token(t, token);
}

/* ---- sorting ---- */

/* Returns the class and as much of the text as fits, above the number. */
static uint64_t sort_key_of(const struct token_table *t, uint32_t number)
{
	const struct table_token *token = &t->tokens[number];
	uint64_t prefix = (uint64_t)token->class << 63 | be64_get(token->head) >> 1;

	return prefix >> NUMBER_BITS << NUMBER_BITS | number;
}

/* Copies the keys in the order of one of their bytes, and otherwise keeps their order. */
static void radix_pass(const uint64_t *from, uint64_t *to, uint32_t count, unsigned shift)
{
	uint32_t starts[UINT8_MAX + 2] = { 0 };

	for (uint32_t i = 0; i < count; i++)
		starts[(uint8_t)(from[i] >> shift) + 1]++;
	for (unsigned byte = 0; byte < UINT8_MAX; byte++)
		starts[byte + 1] += starts[byte];
	for (uint32_t i = 0; i < count; i++)
		to[starts[(uint8_t)(from[i] >> shift)]++] = from[i];
}

static uint64_t *sorted_keys_of(const struct token_table *t)
{
	uint64_t *keys = mem_alloc(t->count * sizeof(*keys));
	uint64_t *spare = mem_alloc(t->count * sizeof(*spare));

	for (uint32_t i = 0; i < t->count; i++)
		keys[i] = sort_key_of(t, i);
	for (unsigned shift = NUMBER_BITS; shift < 64; shift += 8) {
		uint64_t *from = keys;

		radix_pass(from, spare, t->count, shift);
		keys = spare;
		spare = from;
	}
	free(spare);
	return keys;
}

static int by_token_text(const void *a, const void *b, void *table)
{
	return span_compare(token_table_text(table, *(const uint32_t *)a),
			    token_table_text(table, *(const uint32_t *)b));
}

uint32_t *token_table_sort(const struct token_table *t)
{
	uint64_t *keys = sorted_keys_of(t);
	uint32_t *numbers = mem_alloc(t->count * sizeof(*numbers));

	for (uint32_t from = 0, to = 0; from < t->count; from = to) {
		for (; to < t->count && (keys[to] ^ keys[from]) <= NUMBER_MASK; to++)
			numbers[to] = keys[to] & NUMBER_MASK;
		if (to - from > 1)
			qsort_r(numbers + from, to - from, sizeof(*numbers), by_token_text,
				(void *)(uintptr_t)t);
	}
	free(keys);
	return numbers;
}

/* ---- memory ---- */

size_t token_table_bytes(const struct token_table *t)
{
	return t->capacity * (sizeof(*t->tokens) + SLOTS_PER_TOKEN * sizeof(*t->slots)) +
	       t->count * (2 * sizeof(uint64_t)) + t->texts.capacity;
}

void token_table_free(struct token_table *t)
{
	free(t->tokens);
	free(t->slots);
	buf_free(&t->texts);
	*t = (struct token_table){ 0 };
}
