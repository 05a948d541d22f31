#include "server/imap/syntax/list_pattern.h"

#include "server/imap/syntax/mutf7.h"
#include "storage/base/err.h"

#include <glib.h>

static int take_text(struct span text, bool utf8, struct buf *out)
{
	if (!utf8)
		return mutf7_to_utf8(text, out);
	if (!g_utf8_validate(text.at, (gssize)text.bytes, NULL))
		return ERR_BAD_INPUT;
	buf_put_span(out, text);
	return OK;
}

const struct list_pattern *list_pattern_make(struct span reference, struct span pattern, bool utf8,
					     struct arena *a)
{
	struct buf text = { 0 };
	const struct list_pattern *p = NULL;
	bool absolute = pattern.bytes != 0 && pattern.at[0] == '/';

	int rc = absolute ? OK : take_text(reference, utf8, &text);
	if (rc == OK)
		rc = take_text(pattern, utf8, &text);
	buf_putc(&text, '\0'); /* never empty: at is not NULL */
	char *nfc = rc == OK ? g_utf8_normalize(text.at, -1, G_NORMALIZE_NFC) : NULL;
	if (nfc != NULL)
		p = list_pattern_of(span_str(nfc), a);
	g_free(nfc);
	buf_free(&text);
	return p;
}
