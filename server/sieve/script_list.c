#include "server/sieve/script_list.h"

#include <assert.h>
#include <glib.h>

enum { NUMBERS_BYTES = 48 }; /* what a script's lines have beside the name, at most */
static_assert(SCRIPTS_MAX * (SCRIPT_NAME_MAX_BYTES + NUMBERS_BYTES) < METADATA_VALUE_MAX_BYTES,
	      "the list is one annotation");

/* ---- names ---- */

static bool is_allowed(gunichar c)
{
	return c > 0x1f && (c < 0x7f || c > 0x9f) && c != 0x2028 && c != 0x2029;
}

bool script_name_put(struct span raw, struct buf *out)
{
	if (raw.bytes == 0 || raw.bytes > SCRIPT_NAME_MAX_BYTES ||
	    !g_utf8_validate(raw.at, (gssize)raw.bytes, NULL))
		return false;
	char *name = g_utf8_normalize(raw.at, (gssize)raw.bytes, G_NORMALIZE_NFC);
	bool good = strlen(name) <= SCRIPT_NAME_MAX_BYTES;

	for (const char *p = name; good && *p != '\0'; p = g_utf8_next_char(p))
		good = is_allowed(g_utf8_get_char(p));
	if (good)
		buf_puts(out, name);
	g_free(name);
	return good;
}

static bool is_kept_name(struct span name)
{
	struct buf kept = { 0 };
	bool same = script_name_put(name, &kept) && span_eq(buf_span(&kept), name);

	buf_free(&kept);
	return same;
}

/* ---- the text ---- */

/* A number and the blank behind it. */
static bool take_number(struct span *s, uint32_t most, uint32_t *ret)
{
	uint32_t v = 0;
	size_t n = 0;

	for (; n < s->bytes && s->at[n] >= '0' && s->at[n] <= '9' && v <= most; n++)
		v = v * 10 + (uint32_t)(s->at[n] - '0');
	if (n == 0 || v > most || n == s->bytes || s->at[n] != ' ')
		return false;
	*s = span_of(s->at + n + 1, s->bytes - n - 1);
	*ret = v;
	return true;
}

static bool parse_line(struct span line, struct script *ret)
{
	uint32_t number = 0;

	*ret = (struct script){ 0 };
	if (!take_number(&line, SCRIPTS_MAX, &number) || number == 0 ||
	    !take_number(&line, SCRIPT_MAX_BYTES, &ret->bytes))
		return false;
	if (line.bytes < 2 || (line.at[0] != '*' && line.at[0] != '-') || line.at[1] != ' ')
		return false;
	ret->number = number;
	ret->active = line.at[0] == '*';
	ret->name = span_of(line.at + 2, line.bytes - 2);
	return is_kept_name(ret->name);
}

/* "+ 77"; 0: it is another line. */
static uint64_t parse_made(struct span line)
{
	uint64_t made = 0;

	if (line.bytes < 3 || line.bytes > 2 + 19 || line.at[0] != '+' || line.at[1] != ' ')
		return 0;
	for (size_t i = 2; i < line.bytes; i++) {
		if (line.at[i] < '0' || line.at[i] > '9')
			return 0;
		made = made * 10 + (uint64_t)(line.at[i] - '0');
	}
	return made;
}

static bool has_number(const struct script_list *l, unsigned number)
{
	for (size_t i = 0; i < l->count; i++)
		if (l->at[i].number == number)
			return true;
	return false;
}

void script_list_parse(struct span text, struct script_list *ret)
{
	struct script s, *above = NULL;

	ret->count = 0;
	while (text.bytes > 0) {
		const char *lf = memchr(text.at, '\n', text.bytes);
		size_t n = lf == NULL ? text.bytes : (size_t)(lf - text.at);

		if (above != NULL)
			above->made = parse_made(span_of(text.at, n));
		above = NULL;
		if (parse_line(span_of(text.at, n), &s) && !has_number(ret, s.number) &&
		    script_list_find(ret, s.name) == NULL) {
			s.active = s.active && script_list_active(ret) == NULL;
			above = &ret->at[ret->count++]; /* each number is there once */
			*above = s;
		}
		n += lf != NULL;
		text = span_of(text.at + n, text.bytes - n);
	}
}

void script_list_put(const struct script_list *l, struct buf *out)
{
	for (size_t i = 0; i < l->count; i++) {
		const struct script *s = &l->at[i];

		buf_printf(out, "%u %u %c ", s->number, s->bytes, s->active ? '*' : '-');
		buf_put_span(out, s->name);
		buf_putc(out, '\n');
		if (s->made != 0)
			buf_printf(out, "+ %llu\n", (unsigned long long)s->made);
	}
}

/* ---- the list ---- */

struct script *script_list_find(struct script_list *l, struct span name)
{
	for (size_t i = 0; i < l->count; i++)
		if (span_eq(l->at[i].name, name))
			return &l->at[i];
	return NULL;
}

struct script *script_list_active(struct script_list *l)
{
	for (size_t i = 0; i < l->count; i++)
		if (l->at[i].active)
			return &l->at[i];
	return NULL;
}

struct script *script_list_add(struct script_list *l, uint64_t made)
{
	unsigned number = 1;

	assert(l->count < SCRIPTS_MAX);
	while (has_number(l, number))
		number++;
	l->at[l->count] = (struct script){ .number = number, .made = made };
	return &l->at[l->count++];
}

void script_list_remove(struct script_list *l, struct script *s)
{
	size_t behind = (size_t)(l->at + --l->count - s);

	memmove(s, s + 1, behind * sizeof(*s));
}

uint64_t script_list_bytes(const struct script_list *l, const struct script *except)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < l->count; i++)
		sum += &l->at[i] == except ? 0 : l->at[i].bytes;
	return sum;
}
