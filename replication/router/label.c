#include "replication/router/label.h"

#include "storage/base/limits.h"
#include "storage/mail/encoded_words.h"
#include "storage/mail/mime_scan.h"

#include <glib.h>

/* Most texts: nothing has to be decoded or checked. */
static bool is_plain(struct span s)
{
	for (size_t i = 0; i < s.bytes; i++)
		if (s.at[i] < ' ' || s.at[i] > '~')
			return false;
	return s.bytes <= HISTORY_TEXT_MAX_BYTES;
}

char *label_text(struct span s)
{
	if (is_plain(s))
		return g_strndup(s.at == NULL ? "" : s.at, s.bytes);
	struct span begin = utf8_cut(s, HISTORY_TEXT_MAX_BYTES);
	char *text = g_utf8_make_valid(s.at == NULL ? "" : s.at, (gssize)begin.bytes);

	/* What was not valid may have become longer. */
	text[utf8_cut(span_str(text), HISTORY_TEXT_MAX_BYTES).bytes] = '\0';
	return text;
}

/* "<a@b>" -> a@b */
static char *id_text(struct span s)
{
	const char *open = s.bytes == 0 ? NULL : memchr(s.at, '<', s.bytes);
	const char *end = span_end(s);
	const char *close = open == NULL ? NULL : memchr(open, '>', (size_t)(end - open));

	return label_text(close == NULL ? s : span_of(open + 1, (size_t)(close - open) - 1));
}

static char *decoded_text(struct span s)
{
	struct buf out = { 0 };

	if (is_plain(s) && memchr(s.at == NULL ? "" : s.at, '=', s.bytes) == NULL)
		return label_text(s);
	if (s.at != NULL)
		(void)encoded_words_decode(s, &out);
	char *text = label_text(buf_span(&out));
	buf_free(&out);
	return text;
}

static char *sender_text(const struct address_list *from)
{
	struct buf out = { 0 };

	if (from->count > 0 && from->at[0].host.at != NULL && from->at[0].mailbox.at != NULL) {
		buf_put_span(&out, from->at[0].mailbox);
		buf_putc(&out, '@');
		buf_put_span(&out, from->at[0].host);
	}
	char *text = label_text(buf_span(&out));
	buf_free(&out);
	return text;
}

void label_take(struct label *l, const struct shape *s)
{
	const struct shape_envelope *e = s->root->envelope;

	if (e == NULL)
		return;
	l->message_id = id_text(e->message_id);
	l->subject = decoded_text(e->subject);
	l->from = sender_text(&e->from);
	l->from_name = decoded_text(e->from.count > 0 ? e->from.at[0].name : span_str(""));
}

void label_read(struct label *l, struct span header)
{
	struct arena a;

	arena_init(&a);
	struct mime_scan *scan = mime_scan_new(&a);
	mime_scan_feed(scan, header);
	label_take(l, mime_scan_finish(scan));
	mime_scan_free(&scan);
	arena_free(&a);
}

void label_fill(const struct label *l, uint64_t bytes, Tm__Arrival *to)
{
	tm__arrival__init(to);
	to->size = bytes;
	to->message_id = l->message_id;
	to->subject = l->subject;
	to->from = l->from;
	to->from_name = l->from_name;
}

void label_free(struct label *l)
{
	g_free(l->message_id);
	g_free(l->subject);
	g_free(l->from);
	g_free(l->from_name);
	*l = (struct label){ 0 };
}
