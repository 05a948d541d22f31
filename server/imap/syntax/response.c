#include "server/imap/syntax/response.h"

#include "server/imap/syntax/mailbox_name.h"

#include <assert.h>

struct bit_name {
	unsigned bit;
	const char *name;
};

/* Names of the set bits with blanks between; `started` if something stands before. */
static bool put_bits(struct buf *out, const struct bit_name *names, unsigned bits, bool started)
{
	for (; names->name != NULL; names++) {
		if ((bits & names->bit) == 0)
			continue;
		if (started)
			buf_putc(out, ' ');
		buf_puts(out, names->name);
		started = true;
	}
	return started;
}

void response_flag_names(struct buf *out, unsigned system, const struct span *keywords,
			 size_t count, bool recent)
{
	static const struct bit_name names[] = {
		{ FLAG_ANSWERED, "\\Answered" },
		{ FLAG_FLAGGED, "\\Flagged" },
		{ FLAG_DELETED, "\\Deleted" },
		{ FLAG_SEEN, "\\Seen" },
		{ FLAG_DRAFT, "\\Draft" },
		{ FLAG_SYSTEM_ALL + 1, "\\Recent" },
		{ 0, NULL },
	};
	assert((system & ~(unsigned)FLAG_SYSTEM_ALL) == 0);
	bool started = put_bits(out, names, system | (recent ? FLAG_SYSTEM_ALL + 1u : 0), false);

	for (size_t i = 0; i < count; i++) {
		if (started)
			buf_putc(out, ' ');
		buf_put_span(out, keywords[i]);
		started = true;
	}
}

void response_flags(struct buf *out, unsigned system, const struct span *keywords, size_t count,
		    bool recent)
{
	buf_putc(out, '(');
	response_flag_names(out, system, keywords, count, recent);
	buf_putc(out, ')');
}

void response_uids(struct buf *out, const struct uidset *s)
{
	uidset_text(s, out);
}

void response_numbers(struct buf *out, const uint32_t *numbers, size_t count)
{
	for (size_t from = 0, to; from < count; from = to) {
		for (to = from + 1; to < count && numbers[to] == numbers[to - 1] + 1; to++)
			;
		if (from > 0)
			buf_putc(out, ',');
		buf_put_u64(out, numbers[from]);
		if (to - from > 1) {
			buf_putc(out, ':');
			buf_put_u64(out, numbers[to - 1]);
		}
	}
}

static const char *status_name(enum response_status status)
{
	switch (status) {
	case RESPONSE_OK: return "OK";
	case RESPONSE_NO: return "NO";
	case RESPONSE_BAD: return "BAD";
	case RESPONSE_BYE: return "BYE";
	case RESPONSE_PREAUTH: return "PREAUTH";
	}
	assert(false && "a status of unknown kind");
	return "";
}

/* A text that is not ours may hold anything; a line must stay one line. */
static void put_text(struct buf *out, struct span text)
{
	size_t from = out->bytes;

	buf_put_span(out, text.bytes == 0 ? span_str("Done.") : text);
	for (char *at = out->at + from, *end = out->at + out->bytes; at < end; at++)
		if ((unsigned char)*at <= '\r' && (*at == '\r' || *at == '\n' || *at == '\0'))
			*at = ' ';
}

void response_status_code(struct buf *out, struct span tag, enum response_status status,
			  struct span code, const char *text)
{
	buf_put_span(out, tag.bytes == 0 ? span_str("*") : tag);
	buf_putc(out, ' ');
	buf_puts(out, status_name(status));
	buf_putc(out, ' ');
	if (code.bytes != 0) {
		buf_putc(out, '[');
		buf_put_span(out, code);
		buf_puts(out, "] ");
	}
	put_text(out, text == NULL ? span_of(NULL, 0) : span_str(text));
	buf_puts(out, "\r\n");
}

void response_status(struct buf *out, struct span tag, enum response_status status,
		     const char *code, const char *text)
{
	response_status_code(out, tag, status, code == NULL ? span_of(NULL, 0) : span_str(code),
			     text);
}

void response_ok_number(struct buf *out, const char *code, uint64_t number, const char *text)
{
	buf_puts(out, "* OK [");
	buf_puts(out, code);
	buf_putc(out, ' ');
	buf_put_u64(out, number);
	buf_puts(out, "] ");
	put_text(out, span_str(text));
	buf_puts(out, "\r\n");
}

void response_continue(struct buf *out, struct span text)
{
	buf_puts(out, "+ ");
	buf_put_span(out, text);
	buf_puts(out, "\r\n");
}

void response_vanished(struct buf *out, const struct uidset *uids, bool earlier)
{
	if (uids->count == 0)
		return;
	buf_puts(out, earlier ? "* VANISHED (EARLIER) " : "* VANISHED ");
	uidset_text(uids, out);
	buf_puts(out, "\r\n");
}
