#include "server/pop3/pop3_parse.h"

#include <assert.h>

/* ---- words ---- */

static struct span rest_of(struct span s, size_t n)
{
	return span_of(s.at + n, s.bytes - n);
}

static struct span without_blanks(struct span s)
{
	while (s.bytes > 0 && s.at[0] == ' ')
		s = rest_of(s, 1);
	while (s.bytes > 0 && s.at[s.bytes - 1] == ' ')
		s.bytes--;
	return s;
}

/* Up to the next blank; that one goes, too. */
static struct span take_word(struct span *s)
{
	const char *blank = s->bytes == 0 ? NULL : memchr(s->at, ' ', s->bytes);
	size_t n = blank == NULL ? s->bytes : (size_t)(blank - s->at);
	struct span word = span_of(s->at, n);

	*s = rest_of(*s, blank == NULL ? n : n + 1);
	return word;
}

/* Digits; what does not fit is UINT32_MAX. */
static bool take_number(struct span *s, uint32_t *ret)
{
	struct span word = take_word(s);
	uint64_t v = 0;

	*s = without_blanks(*s);
	for (size_t i = 0; i < word.bytes; i++) {
		if (word.at[i] < '0' || word.at[i] > '9')
			return false;
		v = v * 10 + (unsigned)(word.at[i] - '0');
		v = v < UINT32_MAX ? v : UINT32_MAX;
	}
	*ret = (uint32_t)v;
	return word.bytes > 0;
}

/* ---- arguments ---- */

static const char *nothing(struct span args, struct pop3_command *c)
{
	(void)c;
	return without_blanks(args).bytes == 0 ? NULL : "this command takes no arguments";
}

static const char *message(struct span args, struct pop3_command *c)
{
	args = without_blanks(args);
	return take_number(&args, &c->message) && args.bytes == 0 && c->message > 0
		       ? NULL
		       : "expected a message number";
}

static const char *maybe_message(struct span args, struct pop3_command *c)
{
	return without_blanks(args).bytes == 0 ? NULL : message(args, c);
}

static const char *message_and_lines(struct span args, struct pop3_command *c)
{
	args = without_blanks(args);
	return take_number(&args, &c->message) && take_number(&args, &c->lines) &&
			       args.bytes == 0 && c->message > 0
		       ? NULL
		       : "expected a message number and a number of lines";
}

static const char *name(struct span args, struct pop3_command *c)
{
	c->text = without_blanks(args);
	return c->text.bytes > 0 ? NULL : "expected a user name";
}

/* Blanks belong to it (RFC 1939 7). */
static const char *password(struct span args, struct pop3_command *c)
{
	c->text = args;
	return NULL;
}

/* Without a mechanism it asks which there are, in the way of before CAPA. */
static const char *mechanism(struct span args, struct pop3_command *c)
{
	args = without_blanks(args);
	c->text = take_word(&args);
	args = without_blanks(args);
	if (args.bytes > 0)
		c->more = args;
	return NULL;
}

static const char *anything(struct span args, struct pop3_command *c)
{
	(void)args;
	(void)c;
	return NULL;
}

/* ---- commands ---- */

static const struct {
	const char *name;
	const char *(*take)(struct span args, struct pop3_command *c);
} verbs[POP3_VERBS] = {
	[POP3_USER] = { "USER", name },
	[POP3_PASS] = { "PASS", password },
	[POP3_AUTH] = { "AUTH", mechanism },
	[POP3_APOP] = { "APOP", anything },
	[POP3_STLS] = { "STLS", nothing },
	[POP3_UTF8] = { "UTF8", nothing },
	[POP3_CAPA] = { "CAPA", nothing },
	[POP3_QUIT] = { "QUIT", nothing },
	[POP3_STAT] = { "STAT", nothing },
	[POP3_LIST] = { "LIST", maybe_message },
	[POP3_UIDL] = { "UIDL", maybe_message },
	[POP3_RETR] = { "RETR", message },
	[POP3_TOP] = { "TOP", message_and_lines },
	[POP3_DELE] = { "DELE", message },
	[POP3_RSET] = { "RSET", nothing },
	[POP3_NOOP] = { "NOOP", nothing },
	[POP3_UNKNOWN] = { "unknown", anything },
};

void pop3_parse(struct span line, struct pop3_command *ret)
{
	struct span word = take_word(&line);
	enum pop3_verb v = POP3_USER;

	while (v < POP3_UNKNOWN && !span_is(word, verbs[v].name))
		v++;
	*ret = (struct pop3_command){ .verb = v };
	ret->fault = verbs[v].take(line, ret);
}

const char *pop3_verb_name(enum pop3_verb verb)
{
	return verbs[verb].name;
}

/* ---- messages ---- */

void pop3_text_begin(struct pop3_text *t, uint64_t lines)
{
	*t = (struct pop3_text){ .lines_left = lines, .has_crlf = true };
}

/* A line has ended. False: it was the last one that is wanted. */
static bool count_line(struct pop3_text *t, bool crlf)
{
	bool blank = t->line_bytes == (crlf ? 2 : 1);

	t->line_bytes = 0;
	if (t->in_body)
		t->lines_left--;
	t->in_body = t->in_body || blank;
	return !t->in_body || t->lines_left > 0;
}

bool pop3_text_feed(struct pop3_text *t, struct span in, struct buf *out)
{
	while (in.bytes > 0) {
		const char *lf = memchr(in.at, '\n', in.bytes);
		size_t n = lf == NULL ? in.bytes : (size_t)(lf - in.at) + 1;

		if (t->line_bytes == 0 && in.at[0] == '.')
			buf_putc(out, '.');
		buf_put(out, in.at, n);
		t->line_bytes += n;
		t->has_crlf = lf != NULL && (n > 1 ? in.at[n - 2] == '\r' : t->after_cr);
		t->after_cr = in.at[n - 1] == '\r';
		in = rest_of(in, n);
		if (lf != NULL && !count_line(t, t->has_crlf))
			return false;
	}
	return true;
}

void pop3_text_end(const struct pop3_text *t, struct buf *out)
{
	buf_puts(out, t->has_crlf ? ".\r\n" : "\r\n.\r\n");
}
