#include "server/managesieve/managesieve_parse.h"

enum { QUOTED_MAX_BYTES = 1024 }; /* for clients (RFC 5804 4) */

/* ---- how far ---- */

/* Does the line end with {n} or {n+}? */
static bool ends_with_literal(struct span line, uint64_t *ret)
{
	size_t at = line.bytes;
	uint64_t n = 0, unit = 1;

	if (at == 0 || line.at[--at] != '}')
		return false;
	if (at > 0 && line.at[at - 1] == '+')
		at--;
	size_t end = at;
	for (; at > 0 && line.at[at - 1] >= '0' && line.at[at - 1] <= '9'; at--, unit *= 10)
		if (end - at < 18)
			n += unit * (uint64_t)(line.at[at - 1] - '0');
		else if (line.at[at - 1] != '0')
			n = UINT64_MAX / 2;
	*ret = n;
	return at < end && at > 0 && line.at[at - 1] == '{';
}

enum managesieve_reach managesieve_measure(struct span in, size_t most, size_t *ret,
					   uint64_t *literal)
{
	size_t at = 0;

	while (at <= in.bytes) {
		size_t left = in.bytes - at;
		size_t look = left < MANAGESIEVE_LINE_MAX_BYTES ? left : MANAGESIEVE_LINE_MAX_BYTES;
		const char *lf = look == 0 ? NULL : memchr(in.at + at, '\n', look);

		if (lf == NULL)
			return look == MANAGESIEVE_LINE_MAX_BYTES ? MANAGESIEVE_ENDLESS
								  : MANAGESIEVE_MORE;
		size_t n = (size_t)(lf - in.at) - at;
		struct span line = span_of(in.at + at, n);
		if (n > 0 && line.at[n - 1] == '\r')
			line.bytes--;
		at += n + 1;
		*ret = at;
		if (!ends_with_literal(line, literal))
			return MANAGESIEVE_WHOLE;
		if (at > most || *literal > most - at)
			return MANAGESIEVE_TOO_BIG;
		at += (size_t)*literal;
	}
	return MANAGESIEVE_MORE;
}

/* ---- words ---- */

/* What is left of a whole command. */
struct reading {
	struct span in;
	struct arena *arena;
	const char *fault; /* the first one */
};

static void drop(struct reading *r, size_t n)
{
	r->in = span_of(r->in.at + n, r->in.bytes - n);
}

static bool fail(struct reading *r, const char *fault)
{
	if (r->fault == NULL)
		r->fault = fault;
	return false;
}

/* A blank, and then a word: is there one more? */
static bool has_more(struct reading *r)
{
	size_t n = 0;

	while (n < r->in.bytes && (r->in.at[n] == ' ' || r->in.at[n] == '\t'))
		n++;
	drop(r, n);
	return r->in.bytes > 0 && r->in.at[0] != '\r' && r->in.at[0] != '\n';
}

static bool take_quoted(struct reading *r, struct span *ret)
{
	const char *lf = memchr(r->in.at, '\n', r->in.bytes);
	size_t line = lf == NULL ? r->in.bytes : (size_t)(lf - r->in.at), n = 0;
	char *to = arena_alloc(r->arena, line);

	for (size_t i = 1; i < line && r->in.at[i] != '\r'; i++) {
		if (r->in.at[i] == '"') {
			*ret = span_of(to, n);
			drop(r, i + 1);
			return true;
		}
		if (r->in.at[i] == '\\' && i + 1 < line)
			i++;
		to[n++] = r->in.at[i];
	}
	return fail(r, "a quoted string is not terminated");
}

static bool take_literal(struct reading *r, struct span *ret)
{
	const char *lf = memchr(r->in.at, '\n', r->in.bytes);
	size_t n = lf == NULL ? 0 : (size_t)(lf - r->in.at);
	uint64_t bytes = 0;

	if (n > 0 && r->in.at[n - 1] == '\r')
		n--;
	/* Only one that ends its line was measured. */
	if (n == 0 || !ends_with_literal(span_of(r->in.at, n), &bytes) ||
	    memchr(r->in.at + 1, '{', n - 1) != NULL)
		return fail(r, "a literal is malformed");
	drop(r, (size_t)(lf - r->in.at) + 1);
	if (bytes > r->in.bytes)
		return fail(r, "a literal is malformed");
	*ret = span_of(r->in.at, (size_t)bytes);
	drop(r, (size_t)bytes);
	return true;
}

static bool take_word(struct reading *r, struct span *ret)
{
	size_t n = 0;

	while (n < r->in.bytes && (unsigned char)r->in.at[n] > ' ' && r->in.at[n] != '"' &&
	       r->in.at[n] != '{')
		n++;
	*ret = span_of(r->in.at, n);
	drop(r, n);
	return n > 0 || fail(r, "a string is malformed");
}

static bool take_string(struct reading *r, struct span *ret)
{
	if (!has_more(r))
		return fail(r, "an argument is missing");
	if (r->in.at[0] == '"')
		return take_quoted(r, ret);
	if (r->in.at[0] == '{')
		return take_literal(r, ret);
	return take_word(r, ret);
}

static bool take_number(struct reading *r, uint32_t *ret)
{
	struct span word = { 0 };
	uint64_t n = 0;

	if (!take_string(r, &word))
		return false;
	for (size_t i = 0; i < word.bytes; i++) {
		if (word.at[i] < '0' || word.at[i] > '9' || n > UINT32_MAX)
			return fail(r, "a number is malformed");
		n = n * 10 + (uint64_t)(word.at[i] - '0');
	}
	*ret = (uint32_t)n;
	return (word.bytes > 0 && n <= UINT32_MAX) || fail(r, "a number is malformed");
}

/* ---- commands ---- */

/* s: a string, n: a number, ?: a string that may be left out. */
static const struct verb_def {
	const char *name, *args;
} verbs[MANAGESIEVE_VERBS] = {
	[MANAGESIEVE_AUTHENTICATE] = { "AUTHENTICATE", "s?" },
	[MANAGESIEVE_STARTTLS] = { "STARTTLS", "" },
	[MANAGESIEVE_LOGOUT] = { "LOGOUT", "" },
	[MANAGESIEVE_CAPABILITY] = { "CAPABILITY", "" },
	[MANAGESIEVE_NOOP] = { "NOOP", "?" },
	[MANAGESIEVE_HAVESPACE] = { "HAVESPACE", "sn" },
	[MANAGESIEVE_PUTSCRIPT] = { "PUTSCRIPT", "ss" },
	[MANAGESIEVE_CHECKSCRIPT] = { "CHECKSCRIPT", "s" },
	[MANAGESIEVE_LISTSCRIPTS] = { "LISTSCRIPTS", "" },
	[MANAGESIEVE_SETACTIVE] = { "SETACTIVE", "s" },
	[MANAGESIEVE_GETSCRIPT] = { "GETSCRIPT", "s" },
	[MANAGESIEVE_DELETESCRIPT] = { "DELETESCRIPT", "s" },
	[MANAGESIEVE_RENAMESCRIPT] = { "RENAMESCRIPT", "ss" },
	[MANAGESIEVE_UNAUTHENTICATE] = { "UNAUTHENTICATE", "" },
	[MANAGESIEVE_UNKNOWN] = { "unknown", "" },
};

const char *managesieve_verb_name(enum managesieve_verb v)
{
	return verbs[v].name;
}

static enum managesieve_verb find_verb(struct span word)
{
	enum managesieve_verb v = 0;

	while (v < MANAGESIEVE_UNKNOWN && !span_is(word, verbs[v].name))
		v++;
	return v;
}

static void take_args(struct reading *r, struct managesieve_command *ret)
{
	struct span *arg = ret->args;

	for (const char *kind = verbs[ret->verb].args; *kind != '\0' && r->fault == NULL; kind++) {
		if (*kind == 'n')
			(void)take_number(r, &ret->number);
		else if (*kind == 's' || has_more(r))
			(void)take_string(r, arg++);
	}
	if (r->fault == NULL && has_more(r))
		(void)fail(r, "too many arguments");
}

void managesieve_parse(struct span whole, struct arena *a, struct managesieve_command *ret)
{
	struct reading r = { .in = whole, .arena = a };
	struct span word = { 0 };

	*ret = (struct managesieve_command){ .verb = MANAGESIEVE_UNKNOWN };
	if (has_more(&r) && take_word(&r, &word))
		ret->verb = find_verb(word);
	if (ret->verb == MANAGESIEVE_UNKNOWN)
		(void)fail(&r, "unknown command");
	else
		take_args(&r, ret);
	ret->fault = r.fault;
}

bool managesieve_parse_response(struct span whole, struct arena *a, struct span *ret)
{
	struct reading r = { .in = whole, .arena = a };

	return take_string(&r, ret) && !has_more(&r);
}

/* ---- what the server says ---- */

void managesieve_put_string(struct buf *out, struct span s)
{
	bool quoted = s.bytes <= QUOTED_MAX_BYTES;

	for (size_t i = 0; quoted && i < s.bytes; i++)
		quoted = s.at[i] != '\r' && s.at[i] != '\n' && s.at[i] != '\0';
	if (!quoted) {
		buf_printf(out, "{%zu}\r\n", s.bytes);
		buf_put_span(out, s);
		return;
	}
	buf_putc(out, '"');
	for (size_t i = 0; i < s.bytes; i++) {
		if (s.at[i] == '"' || s.at[i] == '\\')
			buf_putc(out, '\\');
		buf_putc(out, s.at[i]);
	}
	buf_putc(out, '"');
}
