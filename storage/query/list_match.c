/* list_match.c: the pattern as a row of states, each waiting at one of its bytes; a name's bytes
 * move all of them at once, so nothing is ever tried twice. A row is a bit for each state, so that
 * one step moves 64 of them.
 *
 * Invariant L1: no two wildcards follow each other, so who enters one enters one more state. */
#include "storage/query/list_match.h"

#include "storage/base/limits.h"

/* More could not match any name: at most every other byte is a wildcard. */
enum { PATTERN_MAX_BYTES = 2 * MAILBOX_NAME_MAX_BYTES + 1 };

enum { ROW_BITS = 64, ROW_MAX_WORDS = PATTERN_MAX_BYTES / ROW_BITS + 1 };

/* Bit i of a row: the pattern's bytes before i are used up. */
struct list_pattern {
	size_t bytes;
	size_t words;         /* of a row */
	const uint64_t *star; /* the states that wait at a "*" */
	const uint64_t *wild; /* at a "*" or "%" */
	const uint64_t *at;   /* rows of the states that wait at a byte; the first is empty */
	uint16_t row_of[256]; /* by byte: which of these */
};

static bool is_wildcard(char ch)
{
	return ch == '*' || ch == '%';
}

/* "*%" and "**" are "*", "%%" is "%". False: too much is left. */
static bool collapse_wildcards(struct span text, char at[static PATTERN_MAX_BYTES], size_t *ret)
{
	size_t n = 0;

	for (size_t i = 0; i < text.bytes; i++) {
		char ch = text.at[i];

		if (n > 0 && is_wildcard(ch) && is_wildcard(at[n - 1])) {
			at[n - 1] = ch == '*' ? '*' : at[n - 1];
			continue;
		}
		if (n == PATTERN_MAX_BYTES)
			return false;
		at[n++] = ch;
	}
	*ret = n;
	return true;
}

static void row_set(uint64_t *row, size_t i)
{
	row[i / ROW_BITS] |= (uint64_t)1 << i % ROW_BITS;
}

static bool row_has(const uint64_t *row, size_t i)
{
	return (row[i / ROW_BITS] >> i % ROW_BITS & 1) != 0;
}

/* The rows of `text`, whose wildcards are collapsed. */
static const struct list_pattern *compile(struct span text, struct arena *a)
{
	struct list_pattern *p = arena_zalloc(a, sizeof(*p));
	size_t row_bytes, rows = 1;

	p->bytes = text.bytes;
	p->words = text.bytes / ROW_BITS + 1;
	row_bytes = p->words * sizeof(uint64_t);
	for (size_t i = 0; i < text.bytes; i++)
		if (p->row_of[(unsigned char)text.at[i]] == 0)
			p->row_of[(unsigned char)text.at[i]] = (uint16_t)rows++;

	uint64_t *at = arena_zalloc(a, rows * row_bytes);
	uint64_t *star = arena_zalloc(a, row_bytes), *wild = arena_zalloc(a, row_bytes);
	for (size_t i = 0; i < text.bytes; i++) {
		if (!is_wildcard(text.at[i]))
			row_set(at + p->row_of[(unsigned char)text.at[i]] * p->words, i);
		else
			row_set(wild, i);
		if (text.at[i] == '*')
			row_set(star, i);
	}
	p->at = at;
	p->star = star;
	p->wild = wild;
	return p;
}

const struct list_pattern *list_pattern_of(struct span text, struct arena *a)
{
	char at[PATTERN_MAX_BYTES];
	size_t bytes = 0;

	return collapse_wildcards(text, at, &bytes) ? compile(span_of(at, bytes), a) : NULL;
}

size_t list_pattern_bytes(const struct list_pattern *p)
{
	return p == NULL ? 0 : p->bytes;
}

size_t list_pattern_steps(const struct list_pattern *p)
{
	return p == NULL ? 0 : p->words;
}

bool list_pattern_is_exact(const struct list_pattern *p)
{
	uint64_t any = 0;

	for (size_t i = 0; i < p->words; i++)
		any |= p->wild[i];
	return any == 0;
}

static const uint64_t *row_of(const struct list_pattern *p, unsigned char ch)
{
	return p->at + p->row_of[ch] * p->words;
}

/* Take one byte of the name: who waits at it goes on, who waits at a wildcard may stay, and who is
 * at a wildcard may take it for nothing (L1). False: no state is left. */
static bool row_take(const struct list_pattern *p, uint64_t *row, unsigned char ch, bool no_case)
{
	unsigned char low = ascii_lower(ch);
	unsigned char high = low >= 'a' && low <= 'z' ? (unsigned char)(low - 'a' + 'A') : low;
	const uint64_t *same = row_of(p, no_case ? low : ch),
		       *also = row_of(p, no_case ? high : ch);
	const uint64_t *stays = ch == '/' ? p->star : p->wild;
	uint64_t moved_out = 0, skipped_out = 0, any = 0;

	for (size_t i = 0; i < p->words; i++) {
		uint64_t moved = row[i] & (same[i] | also[i]);
		uint64_t next = (row[i] & stays[i]) | moved << 1 | moved_out;
		uint64_t skipped = next & p->wild[i];

		moved_out = moved >> (ROW_BITS - 1);
		row[i] = next | skipped << 1 | skipped_out;
		skipped_out = skipped >> (ROW_BITS - 1);
		any |= row[i];
	}
	return any != 0;
}

/* How much of a name is compared without case: INBOX as its first level. */
static size_t inbox_bytes(struct span name)
{
	static const char inbox[] = "INBOX";
	const size_t bytes = sizeof(inbox) - 1;

	if (name.bytes < bytes || memcmp(name.at, inbox, bytes) != 0 ||
	    (name.bytes > bytes && name.at[bytes] != '/'))
		return 0;
	return bytes;
}

enum list_match list_pattern_match(const struct list_pattern *p, struct span utf8)
{
	uint64_t row[ROW_MAX_WORDS];
	size_t no_case = inbox_bytes(utf8);

	if (p == NULL)
		return LIST_NO;
	memset(row, 0, p->words * sizeof(row[0]));
	row[0] = 1 | (p->wild[0] & 1) << 1;
	bool ends_with_star = p->bytes > 0 && row_has(p->star, p->bytes - 1);

	for (size_t i = 0; i < utf8.bytes; i++) {
		if (ends_with_star && row_has(row, p->bytes - 1))
			return LIST_MATCH; /* whatever follows */
		if (!row_take(p, row, (unsigned char)utf8.at[i], i < no_case))
			return LIST_NO;
	}
	if (row_has(row, p->bytes))
		return LIST_MATCH;
	(void)row_take(p, row, '/', false);
	for (size_t i = 0; i < p->bytes; i++)
		if (row_has(row, i))
			return LIST_BELOW;
	return LIST_NO;
}
