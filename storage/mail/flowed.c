#include "storage/mail/flowed.h"

/* The text of a line begins here. */
static void begin_line(struct flowed *f, struct buf *out)
{
	f->in_line = true;
	f->begun = 0;
	f->dashes = true;
	if (f->open && f->depth == f->open_depth)
		return;
	if (f->open)
		buf_putc(out, '\n');
	for (unsigned i = 0; i < f->depth; i++)
		buf_putc(out, '>');
	if (f->depth > 0)
		buf_putc(out, ' ');
}

static void end_line(struct flowed *f, struct buf *out)
{
	f->open = f->blank && !(f->begun == 2 && f->dashes);
	f->open_depth = f->depth;
	if (!f->open)
		buf_putc(out, '\n');
	else if (!f->delsp)
		buf_putc(out, ' ');
	f->blank = f->in_line = false;
	f->depth = 0;
}

static void put_run(struct flowed *f, struct span run, struct buf *out)
{
	if (f->blank)
		buf_putc(out, ' ');
	for (size_t i = 0; i < run.bytes && f->begun < 3; i++, f->begun++)
		f->dashes = f->dashes && run.at[i] == '-';
	f->blank = false;
	buf_put_span(out, run);
}

void flowed_feed(struct flowed *f, struct span utf8, struct buf *out)
{
	const char *end = span_end(utf8);

	for (const char *at = utf8.at, *next; at < end; at = next) {
		next = at + 1;
		if (!f->in_line && *at == '>') {
			f->depth++;
			continue;
		}
		if (!f->in_line) {
			begin_line(f, out);
			if (*at == ' ')
				continue; /* stuffing */
		}
		if (*at == '\r')
			continue;
		if (*at == '\n') {
			end_line(f, out);
			continue;
		}
		if (*at == ' ') {
			if (f->blank)
				buf_putc(out, ' ');
			f->blank = true;
			continue;
		}
		while (next < end && *next != ' ' && *next != '\r' && *next != '\n')
			next++;
		put_run(f, span_of(at, (size_t)(next - at)), out);
	}
}
