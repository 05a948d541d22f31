/* HTTP's bytes: nothing that strangers send crashes the parser, all that it finds lies in what was
 * sent, and how the bytes are cut changes neither what a request is nor where it ends. */
#include "server/http/http_parse.h"

#include <stdlib.h>

struct play {
	struct buf in, told;
	struct http_body body;
	bool in_body, is_over;
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static void check_inside(struct span whole, struct span part)
{
	if (part.bytes != 0 &&
	    (part.at < whole.at || part.at + part.bytes > whole.at + whole.bytes))
		abort();
}

static void tell_head(struct play *p, struct span text)
{
	struct http_head h;
	struct buf decoded = { 0 };
	int status = http_parse_head(text, &h);

	buf_printf(&p->told, "[%d]", status);
	p->is_over = status < 0;
	if (p->is_over)
		return;
	check_inside(text, h.path);
	check_inside(text, h.query);
	check_inside(text, h.host);
	for (size_t i = 0; i < h.field_count; i++) {
		check_inside(text, h.fields[i].name);
		check_inside(text, h.fields[i].value);
	}
	(void)http_decode(h.path, &decoded);
	(void)http_query(h.query, "a", &decoded);
	buf_free(&decoded);
	http_body_begin(&p->body, &h);
	p->in_body = !p->body.is_complete;
}

static size_t take_head(struct play *p)
{
	int n = http_head_end(buf_span(&p->in));

	if (n < 0) {
		buf_printf(&p->told, "[%d]", n);
		p->is_over = true;
		return 0;
	}
	if (n > 0)
		tell_head(p, span_of(p->in.at, (size_t)n));
	return (size_t)n;
}

static size_t take(struct play *p)
{
	struct span part;

	if (p->is_over || p->in.bytes == 0)
		return 0;
	if (!p->in_body)
		return take_head(p);
	ssize_t used = http_body_take(&p->body, buf_span(&p->in), &part);

	if (used < 0) {
		buf_puts(&p->told, "[bad]");
		p->is_over = true;
		return 0;
	}
	buf_put_span(&p->told, part);
	p->in_body = !p->body.is_complete;
	return (size_t)used;
}

#include "tests/fuzz/cut.h"

/* A lenient site finds the same head wherever a strict one finds any. */
static void check_lenient(struct span in)
{
	struct buf text = { 0 };
	struct http_head h;
	int strict = http_head_end(in), n = http_copy_lenient_head(in, &text);

	if (n > 0 && (size_t)n > in.bytes)
		abort();
	if (n > 0)
		(void)http_parse_lenient_head(buf_span(&text), &h);
	if (strict > 0 && http_parse_head(span_of(in.at, (size_t)strict), &h) == 0 &&
	    (n != strict || !span_eq(buf_span(&text), span_of(in.at, (size_t)strict))))
		abort();
	buf_free(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	check_lenient(span_of(data, bytes));
	play_whole_and_cut(data, bytes);
	return 0;
}
