/* snippet.c: SearchSnippet/get (RFC 8621 5): where in a mail stands what was searched for?
 *
 *	subjects and structures --> the text that people read, the first part of it --> highlight.h
 */
#include "server/jmap/form/filter.h"
#include "server/jmap/form/header_form.h"
#include "server/jmap/form/highlight.h"
#include "server/jmap/form/ids.h"
#include "server/jmap/form/phrase.h"
#include "server/jmap/mail/email_filter.h"
#include "server/jmap/mail/mail_bytes.h"
#include "server/jmap/mail/mail_methods.h"
#include "storage/base/err.h"
#include "storage/mail/body_lists.h"
#include "storage/mail/decode.h"
#include "storage/mail/readable.h"

#include <glib.h>

enum {
	SNIPPET_MAX_BYTES = 255,
	TEXT_MAX_BYTES = 256 * 1024, /* as stored; what stands behind it is not found */
};

struct snippets {
	struct mail_bytes bytes; /* first */
	struct highlights subject, body;
};

/* ---- what was searched for ---- */

static void add_words(struct highlights *m, struct arena *a, const json_t *value)
{
	const char *text = json_string_value(value);
	struct buf phrase = { 0 };

	while (text != NULL && phrase_next(&text, &phrase))
		highlight_add(m, a, buf_span(&phrase));
	buf_free(&phrase);
}

/* What must not be there is not marked. */
static void add_filter(struct snippets *s, struct arena *a, const json_t *filter)
{
	const json_t *below = NULL, *one;
	enum filter_kind kind = filter_kind_of(filter, &below);
	size_t i;

	if (kind == FILTER_CONDITION) {
		add_words(&s->subject, a, json_object_get(filter, "text"));
		add_words(&s->subject, a, json_object_get(filter, "subject"));
		add_words(&s->body, a, json_object_get(filter, "text"));
		add_words(&s->body, a, json_object_get(filter, "body"));
	}
	if (kind == FILTER_AND || kind == FILTER_OR)
		json_array_foreach (below, i, one)
			add_filter(s, a, one);
}

/* ---- where it stands ---- */

static json_t *marked_json(const struct highlights *m, struct span text, size_t max_bytes)
{
	struct buf out = { 0 };
	json_t *j = highlight_put(m, text, max_bytes, &out) ? header_text_json(buf_span(&out))
							    : json_null();

	buf_free(&out);
	return j;
}

static json_t *subject_json(const struct snippets *s, struct span header)
{
	struct span subject = { NULL, 0 };
	struct header_field f;
	struct buf text = { 0 };

	while (header_field_next(&header, &f))
		if (span_is(f.name, "Subject"))
			subject = f.value;
	decode_header(subject, &text);
	json_t *j = marked_json(&s->subject, buf_span(&text), SIZE_MAX);
	buf_free(&text);
	return j;
}

struct text_wanted {
	struct wanted_bytes bytes;
	struct readable *readable;
	struct buf text;
	const struct highlights *marks;
	json_t *snippet;
};

static void drop_text(void *data)
{
	struct text_wanted *t = data;

	readable_free(&t->readable);
	buf_free(&t->text);
}

static void take_text(struct wanted_bytes *w, struct span piece, bool end)
{
	struct text_wanted *t = (struct text_wanted *)w;

	readable_feed(t->readable, piece, &t->text);
	if (!end)
		return;
	readable_finish(t->readable, &t->text);
	(void)json_object_set_new(t->snippet, "preview",
				  marked_json(t->marks, buf_span(&t->text), SNIPPET_MAX_BYTES));
	drop_text(t);
}

static void want_text(struct jmap_call *c, const Tm__Email *e, json_t *snippet)
{
	struct snippets *s = c->state;
	struct body_lists l = { .text = { NULL, 0 } };
	const struct shape *shape = NULL;
	struct arena a;

	arena_init(&a);
	if (s->body.count > 0 &&
	    shape_decode(span_of(e->shape.data, e->shape.len), &a, &shape) == OK)
		body_lists_make(shape, &a, &l);
	for (size_t i = 0; i < l.text.count; i++) {
		const struct shape_part *p = l.text.at[i];

		if (p->kind != SHAPE_TEXT)
			continue;
		struct text_wanted *t = arena_zalloc(jmap_arena(c), sizeof(*t));

		memcpy(t->bytes.mail.b, e->guid.data, sizeof(t->bytes.mail.b));
		t->bytes.at = shape_body_at(p);
		t->bytes.bytes = MIN(p->body_bytes, TEXT_MAX_BYTES);
		t->bytes.take = take_text;
		t->readable = readable_new(p, false);
		t->marks = &s->body;
		t->snippet = snippet;
		jmap_at_end(c, drop_text, t);
		mail_bytes_add(&s->bytes, &t->bytes);
		break;
	}
	arena_free(&a);
}

/* ---- the method ---- */

static void answer(struct jmap_call *c)
{
	jmap_set_missing(c, "emailIds", "emailId");
	if (json_array_size(json_object_get(c->result, "notFound")) == 0)
		(void)json_object_set_new(c->result, "notFound", json_null());
	jmap_answer(c);
}

static void on_emails(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct snippets *s = c->state;
	json_t *list = json_object_get(c->result, "list");
	char id[JMAP_ID_BYTES];

	if (f->end && f->outcome != TM__OUTCOME__DONE) {
		jmap_refuse_outcome(c, f->outcome);
		return;
	}
	if (f->emails != NULL && f->emails->begins) {
		(void)json_array_clear(list);
		s->bytes = (struct mail_bytes){ .first = NULL };
		c->charged_bytes = 0;
	}
	for (size_t i = 0; f->emails != NULL && i < f->emails->n_emails && !c->is_out_of_memory;
	     i++) {
		const Tm__Email *e = f->emails->emails[i];
		struct span header = span_of(e->header.data, e->header.len);
		json_t *snippet =
			json_pack("{s:s, s:o, s:n}", "emailId", jmap_email_id(e->guid.data, id),
				  "subject", subject_json(s, header), "preview");

		jmap_append(c, list, snippet);
		if (!c->is_out_of_memory)
			want_text(c, e, snippet);
	}
	s->bytes.tolerates_loss = true;
	if (f->end)
		mail_bytes_read(c, answer);
}

void jmap_snippet_get(struct jmap_call *c)
{
	struct snippets *s = arena_zalloc(jmap_arena(c), sizeof(*s));
	const json_t *filter = json_object_get(c->arguments, "filter");
	Tm__QueryEmails query = TM__QUERY_EMAILS__INIT;
	struct buf why = { 0 };
	const char *error =
		email_filter_read(filter, jmap_partition(c), jmap_arena(c), &query, &why);

	if (error != NULL) {
		jmap_refuse(c, error, "%.*s", (int)why.bytes, why.at);
		buf_free(&why);
		return;
	}
	if (filter != NULL)
		add_filter(s, jmap_arena(c), filter);
	c->state = s;
	(void)json_object_set_new(c->result, "list", json_array());
	Tm__ReadEmails *what = jmap_read(c, TM__READ__WHAT_EMAILS)->emails;

	email_guids_put(jmap_arena(c), json_object_get(c->arguments, "emailIds"), what);
	what->shapes = true;
	what->headers = true;
	what->tolerates_loss = true;
	jmap_send_read(c, on_emails);
}
