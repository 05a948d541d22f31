#include "server/http/http_range.h"

/* Takes the digits that *text begins with; UINT64_MAX: they are too many. False: there are none. */
static bool take_number(struct span *text, uint64_t *ret)
{
	uint64_t v = 0;
	size_t n = 0;

	for (; n < text->bytes && text->at[n] >= '0' && text->at[n] <= '9'; n++)
		v = v >= UINT64_MAX / 10 ? UINT64_MAX : v * 10 + (uint64_t)(text->at[n] - '0');
	*text = span_of(text->at + n, text->bytes - n);
	if (n > 0)
		*ret = v;
	return n > 0;
}

static bool take_word(struct span *text, const char *word)
{
	size_t n = strlen(word);

	if (text->bytes < n || !span_is(span_of(text->at, n), word))
		return false;
	*text = span_of(text->at + n, text->bytes - n);
	return true;
}

bool http_range_asked(const struct http_head *h, struct span etag, struct http_range *ret)
{
	struct span text = http_field(h, "Range"), condition = http_field(h, "If-Range");

	*ret = (struct http_range){ .last = UINT64_MAX };
	if (h->method != HTTP_GET || !take_word(&text, "bytes=") ||
	    (condition.at != NULL && !span_eq(condition, etag)))
		return false;
	ret->is_suffix = !take_number(&text, &ret->first);
	if (!take_word(&text, "-") || (!take_number(&text, &ret->last) && ret->is_suffix))
		return false;
	return text.bytes == 0 && ret->first <= ret->last;
}

bool http_range_within(const struct http_range *r, uint64_t size, uint64_t *ret_at,
		       uint64_t *ret_bytes)
{
	uint64_t at = !r->is_suffix ? r->first : r->last < size ? size - r->last : 0;
	uint64_t end = !r->is_suffix && r->last < size ? r->last + 1 : size;

	if (at >= end)
		return false;
	*ret_at = at;
	*ret_bytes = end - at;
	return true;
}
