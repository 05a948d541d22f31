#include "server/jmap/form/phrase.h"

/* The quote that ends what begins at `at`; NULL: it is no phrase, but an apostrophe. */
static const char *end_of_quote(const char *at)
{
	const char *end = at + 1;

	while (*end != *at && *end != '\0')
		end += *end == '\\' && end[1] != '\0' ? 2 : 1;
	return *end == '\0' ? NULL : end;
}

static void put_quoted(struct buf *ret, const char *at, const char *end)
{
	for (at++; at < end; at++) {
		at += *at == '\\';
		buf_putc(ret, *at);
	}
}

/* "" says nothing. */
bool phrase_next(const char **text, struct buf *ret)
{
	const char *at = *text, *end = at;

	buf_reset(ret);
	while (ret->bytes == 0 && end != NULL) {
		at = *text + strspn(*text, " \t\r\n");
		end = *at == '"' || *at == '\'' ? end_of_quote(at) : NULL;
		if (end != NULL)
			put_quoted(ret, at, end);
		*text = end != NULL ? end + 1 : at + strcspn(at, " \t\r\n");
	}
	if (end == NULL)
		buf_put(ret, at, (size_t)(*text - at));
	if (end == NULL && ret->bytes > 1 && ret->at[ret->bytes - 1] == '*')
		ret->bytes--; /* a word is found within longer ones anyway */
	return ret->bytes > 0;
}
