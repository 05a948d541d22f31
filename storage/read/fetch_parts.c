/* fetch_parts.c: BODY[...] and BINARY[...]: which bytes of a mail they are, and as many of them as
 * the frame has room for. Those of HEADER.FIELDS and BINARY run through a filter. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/read/fetch_private.h"

enum { SLICE_BYTES = 32 * 1024 };

bool fetch_is_whole(const struct fetch_part *p)
{
	return p->section.kind == SECTION_WHOLE && p->section.part_count == 0;
}

static int find_range(const struct fetch_reader *f, const struct looked_up *m,
		      const struct fetch_part *p, struct section_range *ret)
{
	if (fetch_is_whole(p)) {
		*ret = (struct section_range){ 0, m->info.size };
		return OK;
	}
	return section_find(f->shape, &p->section, ret);
}

/* ---- HEADER.FIELDS and BINARY: the bytes run through a filter ---- */

static enum transfer_kind encoding_of(const struct fetch_reader *f, const struct fetch_part *p)
{
	return fetch_is_whole(p) ? TRANSFER_AS_IT_IS : transfer_kind_of(f->shape, &p->section);
}

static void filter_start(struct fetch_reader *f, const struct fetch_part *p,
			 struct section_range source)
{
	f->source = source;
	buf_reset(&f->filtered);
	f->decoding = fetch_part_is_decoded(p);
	if (f->decoding)
		transfer_init(&f->transfer, encoding_of(f, p));
	else
		header_filter_init(&f->filter, &p->section, &f->filtered);
}

static void filter_feed(struct fetch_reader *f, struct span bytes, bool end)
{
	if (f->decoding) {
		transfer_feed(&f->transfer, bytes, &f->filtered);
		if (end)
			transfer_finish(&f->transfer, &f->filtered);
		return;
	}
	header_filter_feed(&f->filter, bytes);
	if (end)
		header_filter_finish(&f->filter);
}

static int filter_more(struct fetch_reader *f, const struct looked_up *m)
{
	size_t n = f->source.bytes < SLICE_BYTES ? (size_t)f->source.bytes : SLICE_BYTES;

	if (f->r.stop != NULL && *f->r.stop)
		return ERR_CLOSED;
	f->late = clock_boot_ms() >= f->until;
	buf_reset(&f->slice);
	int rc = store_body(f->r.store, f->r.partition, m->info.guid, f->source.offset, n,
			    &f->slice);
	if (rc != OK)
		return rc;
	f->source.offset += n;
	f->source.bytes -= n;
	filter_feed(f, buf_span(&f->slice), f->source.bytes == 0);
	return OK;
}

/* Is there a NUL in what is wanted of the filtered bytes, which begin at `at`? */
static bool finds_nul(const struct fetch_reader *f, const struct fetch_part *p, uint64_t at)
{
	struct section_range r = { 0, f->filtered.bytes };
	uint64_t end = p->partial ? (uint64_t)p->offset + p->length : UINT64_MAX;

	if (p->partial && p->offset > at)
		r.offset = p->offset - at < r.bytes ? p->offset - at : r.bytes;
	if (end < at + r.bytes)
		r.bytes = end > at ? end - at : 0;
	return r.offset < r.bytes &&
	       memchr(f->filtered.at + r.offset, '\0', r.bytes - r.offset) != NULL;
}

/* The literal's length must be known first: what is longer than a slice runs through the filter
 * twice, so that neither a monstrous header nor an attachment is ever held. */
static int filter_begin(struct fetch_reader *f, const struct looked_up *m,
			const struct fetch_part *p, struct section_range *range)
{
	uint64_t total = 0, most = UINT64_MAX;
	int rc = OK;

	f->has_nul = false;
	filter_start(f, p, *range);
	if (f->decoding && p->partial)
		most = (uint64_t)p->offset + p->length; /* what is behind it does not matter */
	while (rc == OK && f->source.bytes > 0 && total < most) {
		buf_reset(&f->filtered);
		rc = filter_more(f, m);
		f->has_nul = f->has_nul || (f->decoding && finds_nul(f, p, total));
		total += f->filtered.bytes;
	}
	if (rc == OK && range->bytes > SLICE_BYTES)
		filter_start(f, p, *range);
	*range = (struct section_range){ 0, total };
	return rc;
}

/* Write up to `max` bytes of what the filter gives, beginning at f->rest; *ret is how many. */
static int filter_put(struct fetch_reader *f, const struct looked_up *m, size_t max, size_t *ret)
{
	while (f->rest.offset >= f->filtered.bytes) {
		if (f->source.bytes == 0)
			return ERR_CORRUPT; /* less than at the first time */
		f->rest.offset -= f->filtered.bytes;
		buf_reset(&f->filtered);
		int rc = filter_more(f, m);
		if (rc != OK)
			return rc;
	}
	size_t n = f->filtered.bytes - (size_t)f->rest.offset;
	if (n > max)
		n = max;
	buf_put(&f->out, f->filtered.at + f->rest.offset, n);
	*ret = n;
	return OK;
}

static void cut_partial(const struct fetch_part *p, struct section_range *r)
{
	if (!p->partial)
		return;
	uint64_t skip = p->offset < r->bytes ? p->offset : r->bytes;

	r->offset += skip;
	r->bytes -= skip;
	if (r->bytes > p->length)
		r->bytes = p->length;
}

struct section_range fetch_stored_range(const struct shape *shape, const struct message_info *m,
					const struct fetch_part *p)
{
	enum { ENCODED_PER_DECODED = 4 }; /* more than quoted-printable with its line breaks */
	struct section_range r = { 0, m->size };
	enum transfer_kind kind = TRANSFER_AS_IT_IS;

	if (!fetch_is_whole(p) && section_find(shape, &p->section, &r) != OK)
		return (struct section_range){ 0, 0 };
	if (!fetch_is_whole(p) && fetch_part_is_decoded(p))
		kind = transfer_kind_of(shape, &p->section);
	if (kind == TRANSFER_UNKNOWN ||
	    (p->form == FETCH_FORM_BINARY_SIZE && kind == TRANSFER_AS_IT_IS))
		r.bytes = 0;
	else if (fetch_part_is_decoded(p) && p->partial)
		r.bytes = MIN(r.bytes, ENCODED_PER_DECODED * ((uint64_t)p->offset + p->length));
	else if (!section_is_filtered(&p->section))
		cut_partial(p, &r);
	return r;
}

/* ERR_NOT_FOUND: there is no such part. */
static int open_literal(struct fetch_reader *f, const struct looked_up *m,
			const struct fetch_part *p)
{
	int rc;

	if (find_range(f, m, p, &f->rest) != OK)
		return ERR_NOT_FOUND;
	f->filtering = section_is_filtered(&p->section) || fetch_part_is_decoded(p);
	if (f->filtering && (rc = filter_begin(f, m, p, &f->rest)) != OK)
		return rc == ERR_NOT_FOUND ? ERR_IO : rc;
	cut_partial(p, &f->rest);
	f->in_literal = true;
	f->literal_sent = 0;
	return OK;
}

/* What is not encoded needs no look to know its size. */
static int put_decoded_size(struct fetch_reader *f, const struct looked_up *m,
			    const struct fetch_part *p)
{
	struct section_range range = { 0, 0 };
	int rc = OK;

	if (find_range(f, m, p, &range) == OK && encoding_of(f, p) != TRANSFER_AS_IT_IS)
		rc = filter_begin(f, m, p, &range);
	buf_printf(&f->out, " %llu", (unsigned long long)range.bytes);
	return rc == ERR_NOT_FOUND ? ERR_IO : rc;
}

int fetch_begin_part(struct fetch_reader *f, const struct looked_up *m, const struct fetch_part *p)
{
	if (fetch_part_is_decoded(p) && encoding_of(f, p) == TRANSFER_UNKNOWN) {
		f->unknown_encoding = true;
		return OK;
	}
	buf_putc(&f->out, ' ');
	fetch_part_name(p, &f->out);
	if (p->form == FETCH_FORM_BINARY_SIZE)
		return put_decoded_size(f, m, p);
	int rc = open_literal(f, m, p);

	if (rc == OK)
		buf_printf(&f->out, " %s{%llu}\r\n",
			   fetch_part_is_decoded(p) && f->has_nul ? "~" : "",
			   (unsigned long long)f->rest.bytes);
	else if (rc == ERR_NOT_FOUND)
		buf_puts(&f->out, " NIL");
	return rc == ERR_NOT_FOUND ? OK : rc;
}

/* No string of IMAP but a literal8 holds NUL (RFC 3501, 4.3): it becomes 0x80, as others do. */
static void hide_nuls(char *at, size_t bytes)
{
	char *nul;

	while (bytes > 0 && (nul = memchr(at, '\0', bytes)) != NULL) {
		*nul = (char)0x80;
		bytes -= (size_t)(nul + 1 - at);
		at = nul + 1;
	}
}

int fetch_go_on_with_part(struct fetch_reader *f, const struct looked_up *m)
{
	size_t room = f->out.bytes < READ_FRAME_MAX_BYTES ? READ_FRAME_MAX_BYTES - f->out.bytes : 0;
	size_t n = f->rest.bytes < room ? (size_t)f->rest.bytes : room;
	size_t before = f->out.bytes;
	int rc = OK;

	if (n > 0 && f->filtering)
		rc = filter_put(f, m, n, &n);
	else if (n > 0)
		rc = store_body(f->r.store, f->r.partition, m->info.guid, f->rest.offset, n,
				&f->out);
	if (rc != OK)
		return rc;
	if (!f->filtering || !f->decoding)
		hide_nuls(f->out.at + before, f->out.bytes - before);
	f->rest.offset += n;
	f->rest.bytes -= n;
	f->literal_sent += n;
	f->in_literal = f->rest.bytes > 0;
	return OK;
}

int fetch_reopen_part(struct fetch_reader *f, const struct looked_up *m)
{
	const Tm__ReadPosition *from = f->from;

	f->from = NULL;
	if (m->entry->uid != from->uid || from->part > f->items.part_count)
		return ERR_NOT_FOUND;
	f->open = true;
	f->part = from->part;
	f->in_literal = false;
	if (!from->in_literal)
		return OK;
	int rc = from->part == 0 ? ERR_BAD_INPUT
				 : open_literal(f, m, &f->items.parts[from->part - 1]);
	if (rc != OK || from->offset > f->rest.bytes)
		return rc != OK ? rc : ERR_BAD_INPUT;
	f->rest.offset += from->offset;
	f->rest.bytes -= from->offset;
	f->literal_sent = from->offset;
	return OK;
}
