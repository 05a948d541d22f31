#include "storage/read/sort_facts.h"

#include "storage/base/err.h"
#include "storage/mail/base_subject.h"
#include "storage/mail/collation.h"
#include "storage/mail/date.h"
#include "storage/mail/decode.h"

void sort_maker_free(struct sort_maker *m)
{
	buf_free(&m->texts);
	buf_free(&m->text);
}

/* The last character there is: what can't be converted comes after all else (RFC 5255, 4.6). */
static const char unreadable[] = "\364\217\277\277";

static void begin_text(struct sort_maker *m)
{
	buf_reset(&m->text);
	m->readable = true;
}

static void add_header(struct sort_maker *m, struct span raw)
{
	m->readable = decode_header_well(raw, &m->text) && m->readable;
}

/* m->text is complete: as it is compared. Returns its length. */
static size_t put_text(struct sort_maker *m)
{
	size_t before = m->texts.bytes;

	if (m->readable) {
		collation_put(buf_span(&m->text), &m->texts);
	} else if (m->text.bytes > 0) {
		buf_puts(&m->texts, unreadable);
		buf_put_span(&m->texts, buf_span(&m->text));
	}
	return m->texts.bytes - before;
}

static size_t put_mailbox(struct sort_maker *m, const struct address_list *list)
{
	begin_text(m);
	if (list->count > 0)
		add_header(m, list->at[0].mailbox);
	return put_text(m);
}

/* RFC 5957, 3: the name, else the address. */
static size_t put_display(struct sort_maker *m, const struct address_list *list)
{
	const struct mail_address *a = list->at;

	begin_text(m);
	if (list->count > 0)
		add_header(m, a->name);
	if (list->count > 0 && m->text.bytes == 0) {
		add_header(m, a->mailbox);
		if (a->mailbox.at != NULL && a->host.at != NULL) {
			buf_putc(&m->text, '@');
			add_header(m, a->host);
		}
	}
	return put_text(m);
}

/* How many hashes the first id of an In-Reply-To has: a quoted one has two (mime_fields.c). */
static uint32_t first_id(const struct shape_hashes *ids, struct span text)
{
	const char *open = text.bytes == 0 ? NULL : memchr(text.at, '<', text.bytes);

	if (ids->count < 2 || open == NULL)
		return (uint32_t)ids->count;
	size_t left = (size_t)(text.at + text.bytes - open);
	const char *close = memchr(open, '>', left);

	return close != NULL && memchr(open, '"', (size_t)(close - open)) != NULL ? 2 : 1;
}

void sort_facts_make_lost(struct sort_facts *f)
{
	f->sent = f->arrival;
	for (unsigned i = 0; i < SORT_TEXTS; i++)
		f->texts[i] = span_of("", 0);
}

void sort_facts_make(struct sort_maker *m, const struct shape *s, struct sort_facts *f)
{
	const struct shape_envelope *e = s->root->envelope;
	const struct shape_hashes *parents = &s->references;
	struct mail_date date;
	size_t bytes[SORT_TEXTS], at = 0;

	f->sent = mail_date_parse(e->date, &date) == OK ? date.unix_seconds : f->arrival;
	buf_reset(&m->texts);
	begin_text(m);
	add_header(m, e->subject);
	f->reply = base_subject_make(&m->text);
	bytes[SORT_TEXT_SUBJECT] = put_text(m);
	bytes[SORT_TEXT_FROM] = put_mailbox(m, &e->from);
	bytes[SORT_TEXT_TO] = put_mailbox(m, &e->to);
	bytes[SORT_TEXT_CC] = put_mailbox(m, &e->cc);
	bytes[SORT_TEXT_DISPLAY_FROM] = put_display(m, &e->from);
	bytes[SORT_TEXT_DISPLAY_TO] = put_display(m, &e->to);
	for (unsigned i = 0; i < SORT_TEXTS; at += bytes[i++])
		f->texts[i] = span_of(m->texts.at + at, bytes[i]);
	f->message_id = s->message_id.count > 0 ? s->message_id.at[0] : 0;
	f->parents = parents->count > 0 ? parents->at : s->in_reply_to.at;
	f->parent_count = parents->count > 0 ? (uint32_t)parents->count
					     : first_id(&s->in_reply_to, e->in_reply_to);
}
