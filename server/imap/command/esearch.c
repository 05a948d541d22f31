#include "server/imap/command/esearch.h"

#include "server/imap/command/uids.h"

static void put_item(struct buf *out, const char *name, uint64_t n)
{
	buf_puts(out, name);
	buf_put_u64(out, n);
}

/* As the client wrote it. */
static void put_range(struct buf *out, const struct partial_range *p)
{
	const char *sign = p->backwards ? "-" : "";

	buf_printf(out, "%s%u:%s%u", sign, p->from, sign, p->to);
}

struct esearch esearch_of(const struct args_search *a, const struct uidset *found, struct buf *text)
{
	struct esearch e = { .first = uidset_min(found),
			     .last = uidset_max(found),
			     .count = uidset_size(found) };
	struct uidset part = { 0 };
	uint64_t at, n;

	buf_reset(text);
	if ((a->want & SEARCH_RETURN_PARTIAL) != 0) {
		n = esearch_part(&a->partial, e.count, &at);
		uidset_slice(found, at, n, &part);
		response_uids(text, &part);
		uidset_free(&part);
	} else if ((a->want & SEARCH_RETURN_ALL) != 0) {
		response_uids(text, found);
	}
	e.numbers = buf_span(text);
	return e;
}

void esearch_put_scores(const struct args_search *args, const struct uidset *found,
			const Tm__SearchAnswer *a, struct buf *out)
{
	uint64_t first = 0, n = uidset_size(found);
	struct uidset told = { 0 };
	struct uidset_iter it;
	struct uid_range r;
	size_t i = 0;

	if ((args->want & SEARCH_RETURN_RELEVANCY) == 0)
		return;
	if ((args->want & SEARCH_RETURN_PARTIAL) != 0)
		n = esearch_part(&args->partial, n, &first);
	uidset_slice(found, first, n, &told);
	uidset_iter_init(&it, uids_span(a->uids));
	while (uidset_iter_next(&it, &r))
		for (uint64_t uid = r.lo; uid <= r.hi && i < a->scores.len; uid++, i++)
			if (uidset_has(&told, (uint32_t)uid))
				buf_printf(out, out->bytes > 0 ? " %u" : "%u", a->scores.data[i]);
	uidset_free(&told);
}

void esearch_put(struct session *s, const struct command *c, const struct esearch *e)
{
	const struct args_search *a = &c->imap->u.search;
	struct buf *out = session_out(s);
	bool any = e->count > 0;

	if ((a->want & (SEARCH_RETURN_ANSWERED | SEARCH_RETURN_UPDATE)) == 0 ||
	    (e->mailbox.at != NULL && !any))
		return;
	buf_puts(out, "* ESEARCH (TAG \"");
	buf_put_span(out, c->imap->tag);
	buf_putc(out, '"');
	if (e->mailbox.at != NULL)
		session_put_source(s, e->mailbox, e->uidvalidity);
	buf_puts(out, c->imap->uid ? ") UID" : ")");
	if (any && (a->want & SEARCH_RETURN_MIN) != 0)
		put_item(out, " MIN ", e->first);
	if (any && (a->want & SEARCH_RETURN_MAX) != 0)
		put_item(out, " MAX ", e->last);
	if (any && (a->want & SEARCH_RETURN_ALL) != 0) {
		buf_puts(out, " ALL ");
		buf_put_span(out, e->numbers);
	}
	if ((a->want & SEARCH_RETURN_PARTIAL) != 0) {
		buf_puts(out, " PARTIAL (");
		put_range(out, &a->partial);
		buf_putc(out, ' ');
		buf_put_span(out, e->numbers.bytes > 0 ? e->numbers : span_str("NIL"));
		buf_putc(out, ')');
	}
	if ((a->want & SEARCH_RETURN_RELEVANCY) != 0) {
		buf_puts(out, " RELEVANCY (");
		if (e->scores.bytes > 0)
			buf_put_span(out, e->scores);
		buf_putc(out, ')');
	}
	if ((a->want & SEARCH_RETURN_COUNT) != 0)
		put_item(out, " COUNT ", e->count);
	if (any && e->modseq > 0)
		put_item(out, " MODSEQ ", e->modseq);
	buf_puts(out, "\r\n");
}

uint64_t esearch_modseq(unsigned want, uint64_t highest, uint64_t first, uint64_t last)
{
	const unsigned several = SEARCH_RETURN_ALL | SEARCH_RETURN_COUNT | SEARCH_RETURN_PARTIAL;
	uint64_t min = (want & SEARCH_RETURN_MIN) != 0 ? first : 0;
	uint64_t max = (want & SEARCH_RETURN_MAX) != 0 ? last : 0;

	if ((want & several) != 0 || (min == 0 && max == 0))
		return highest;
	return min > max ? min : max;
}

uint64_t esearch_part(const struct partial_range *p, uint64_t count, uint64_t *at)
{
	uint64_t first = p->from < p->to ? p->from : p->to;
	uint64_t last = p->from < p->to ? p->to : p->from;

	if (last > count)
		last = count;
	*at = 0;
	if (first > last)
		return 0;
	*at = p->backwards ? count - last : first - 1;
	return last - first + 1;
}

bool esearch_saves_all(unsigned want)
{
	return (want & (SEARCH_RETURN_ALL | SEARCH_RETURN_COUNT)) != 0 ||
	       (want & (SEARCH_RETURN_MIN | SEARCH_RETURN_MAX | SEARCH_RETURN_PARTIAL)) == 0;
}

void esearch_save(struct session *s, unsigned want, const struct uidset *all,
		  const struct uidset *part, uint32_t first, uint32_t last)
{
	if (esearch_saves_all(want)) {
		uidset_copy(&s->saved, all);
		return;
	}
	uidset_clear(&s->saved);
	if ((want & SEARCH_RETURN_PARTIAL) != 0)
		uidset_copy(&s->saved, part);
	if ((want & SEARCH_RETURN_MIN) != 0 && first > 0)
		uidset_add(&s->saved, first);
	if ((want & SEARCH_RETURN_MAX) != 0 && last > 0)
		uidset_add(&s->saved, last);
}
