/* LMTP's bytes: nothing a stranger sends crashes the parser, and how it is cut does not change what
 * is understood. The input is played as a session of its own: lines, and after DATA a message. */
#include "server/lmtp/lmtp_parse.h"
#include "server/net/line.h"
#include "storage/base/limits.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

struct play {
	struct buf in; /* not yet taken */
	struct buf told;
	struct lmtp_data data;
	struct line_reader lines;
	bool in_data;
	uint64_t chunk;
};

static void check_inside(struct span line, struct span part)
{
	if (part.bytes != 0 && (part.at < line.at || part.at + part.bytes > line.at + line.bytes))
		abort();
}

static void tell(struct play *p, struct span line)
{
	struct lmtp_command c;

	lmtp_parse_command(line, &c);
	check_inside(line, c.name);
	check_inside(line, c.address.whole);
	check_inside(c.address.whole, c.address.local);
	check_inside(c.address.whole, c.address.domain);
	buf_printf(&p->told, "%d %d %llu %d %d ", (int)c.verb, (int)c.fault,
		   (unsigned long long)c.size, c.last, c.utf8);
	buf_put_span(&p->told, c.address.whole);
	lmtp_put_local(&p->told, &c.address);
	check_inside(line, c.original);
	lmtp_put_original(&p->told, c.original);
	check_inside(line, c.client_name);
	check_inside(line, c.client_address);
	lmtp_put_xtext(&p->told, c.client_name);
	lmtp_put_xtext(&p->told, c.client_address);
	buf_putc(&p->told, '\n');
	if (c.fault == LMTP_FINE && c.verb == LMTP_DATA) {
		p->data = (struct lmtp_data){ 0 };
		p->in_data = true;
	}
	if (c.fault == LMTP_FINE && c.verb == LMTP_BDAT)
		p->chunk = c.size;
}

/* How much was taken; 0: it needs more. */
static size_t take_line(struct play *p)
{
	struct span line = { 0 };
	size_t used = 0;

	switch (line_take(&p->lines, buf_span(&p->in), LMTP_LINE_MAX_BYTES, &line, &used)) {
	case LINE_WHOLE: tell(p, line); break;
	case LINE_BARE_LF: buf_puts(&p->told, "bare\n"); break;
	case LINE_TOO_LONG: buf_puts(&p->told, "too long\n"); break;
	case LINE_MORE: break;
	}
	return used;
}

static size_t take(struct play *p)
{
	if (p->in.bytes == 0)
		return 0;
	if (p->in_data) {
		bool end = false;
		size_t used = lmtp_data_feed(&p->data, buf_span(&p->in), &p->told, &end);
		p->in_data = !end;
		return used;
	}
	if (p->chunk > 0) {
		size_t used = p->in.bytes < p->chunk ? p->in.bytes : (size_t)p->chunk;
		lmtp_put_text(&p->told, span_of(p->in.at, used));
		p->chunk -= used;
		return used;
	}
	return take_line(p);
}

#include "tests/fuzz/cut.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	play_whole_and_cut(data, bytes);
	return 0;
}
