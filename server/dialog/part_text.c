#include "server/dialog/part_text.h"

void part_text_begin(struct part_text *t, const struct fetch_part *part)
{
	fetch_part_name(part, &t->head);
	t->name_bytes = t->head.bytes + 1; /* and a blank */
	buf_reset(&t->head);
}

/* "BODY[1] {42}" and a line end, or "BODY[1] NIL". False: it is not all there. */
static bool take_head(struct part_text *t)
{
	struct span head = buf_span(&t->head);
	const char *lf;

	if (head.bytes <= t->name_bytes)
		return false;
	head = span_of(head.at + t->name_bytes, head.bytes - t->name_bytes);
	lf = memchr(head.at, '\n', head.bytes);
	if (head.at[0] != '{' || lf == NULL)
		return false;
	for (const char *at = head.at + 1; at < lf && *at >= '0' && *at <= '9'; at++)
		t->left = t->left * 10 + (uint64_t)(*at - '0');
	t->open = true;
	return true;
}

struct span part_text_take(struct part_text *t, const Tm__FetchPiece *p)
{
	struct span text = span_of(p->text.data, p->text.len);

	if (!t->open) {
		size_t had = t->head.bytes;

		buf_put_span(&t->head, text);
		if (!take_head(t))
			return span_of(text.at, 0);
		const char *name = t->head.at + t->name_bytes;
		const char *lf = memchr(name, '\n', t->head.bytes - t->name_bytes);
		size_t head = (size_t)(lf + 1 - t->head.at) - had;

		text = span_of(text.at + head, text.bytes - head);
	}
	if (text.bytes > t->left)
		text.bytes = (size_t)t->left;
	t->left -= text.bytes;
	return text;
}

void part_text_free(struct part_text *t)
{
	buf_free(&t->head);
	*t = (struct part_text){ 0 };
}
