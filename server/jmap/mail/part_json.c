#include "server/jmap/mail/part_json.h"

#include "server/jmap/form/blob.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/json_text.h"
#include "storage/base/mem.h"
#include "storage/mail/decode.h"
#include "storage/mail/transfer.h"

#include <glib.h>

/* ---- header fields ---- */

/* The raw values of all header fields that have one name, in order. */
struct field_values {
	struct span *at;
	size_t count;
};

/* Builds the value of a property, and charges the call for that value. */
static json_t *property_json(struct jmap_call *c, const struct header_wanted *w,
			     const struct field_values *values)
{
	json_t *value = w->all ? json_array()
			: values->count == 0
				? json_null()
				: header_form_json(values->at[values->count - 1], w->form);

	(void)jmap_charge(c, json_member_cost_bytes(w->property, value));
	for (size_t i = 0; w->all && i < values->count && !c->is_out_of_memory; i++)
		jmap_append(c, value, header_form_json(values->at[i], w->form));
	return value;
}

/* Reads the header once, and parses a field once for all spellings of a property. */
void headers_to_json(struct jmap_call *c, const struct headers_wanted *w, struct span header,
		     json_t *into)
{
	if (w->count == 0 || c->is_out_of_memory)
		return;
	struct field_values *found = mem_zalloc(w->count, sizeof(*found));
	json_t *value = NULL;
	struct header_field f;
	struct arena a;

	arena_init(&a);
	while (header_field_next(&header, &f)) {
		size_t i = headers_wanted_find(w, f.name);

		if (i == w->count)
			continue;
		found[i].at = arena_more(&a, found[i].at, found[i].count, sizeof(*found[i].at));
		found[i].at[found[i].count++] = f.value;
	}
	for (size_t i = 0; i < w->count && !c->is_out_of_memory; i++) {
		const struct header_wanted *h = &w->at[i];
		bool is_same_field = i > 0 && span_eq_nocase(h->field, h[-1].field);

		if (is_same_field)
			found[i] = found[i - 1];
		if (is_same_field && h->form == h[-1].form && h->all == h[-1].all)
			(void)jmap_charge(c,
					  json_member_cost_bytes(h->property, json_incref(value)));
		else
			value = property_json(c, h, &found[i]);
		(void)json_object_set_new(into, h->property, value);
	}
	arena_free(&a);
	free(found);
}

json_t *all_headers_json(struct jmap_call *c, struct span header)
{
	json_t *all = json_array();
	struct header_field f;

	while (!c->is_out_of_memory && header_field_next(&header, &f))
		jmap_append(c, all,
			    json_pack("{s:o, s:o}", "name", header_text_json(f.name), "value",
				      header_text_json(f.value)));
	return all;
}

/* ---- which part it is ---- */

/* Of the mail that it belongs to, which may be a part itself. */
static const struct shape_part *root_of(const struct shape_part *p)
{
	while (p->parent != NULL && p->parent->kind != SHAPE_MESSAGE)
		p = p->parent;
	return p;
}

/* Its numbers as in BODY[1.2], behind those of the mail; none: it is a multipart that is the whole
 * mail. */
static struct jmap_blob blob_of(const struct part_maker *m, const struct shape_part *root,
				const struct shape_part *p)
{
	struct jmap_blob b = m->of;
	size_t levels = 0;

	for (const struct shape_part *up = p; up != root; up = up->parent)
		levels++;
	if (b.part_count + levels + 1 > MIME_NESTING_MAX_LEVELS)
		levels = 0;
	b.part_count += levels;
	for (size_t i = b.part_count; levels > 0; levels--, p = p->parent)
		b.parts[--i] = p->index + 1;
	if (b.part_count == m->of.part_count && p->kind != SHAPE_MULTIPART)
		b.parts[b.part_count++] = 1;
	return b;
}

/* "1.2" */
static const char *part_id(const struct part_maker *m, const struct shape_part *p)
{
	struct jmap_blob b = blob_of(m, root_of(p), p);
	struct buf text = { 0 };

	for (size_t i = m->of.part_count; i < b.part_count; i++)
		buf_printf(&text, i == m->of.part_count ? "%u" : ".%u", b.parts[i]);
	const char *id = arena_strdup(jmap_arena(m->call), buf_span(&text));
	buf_free(&text);
	return id;
}

static json_t *blob_json(const struct part_maker *m, const struct shape_part *p)
{
	struct jmap_blob b = blob_of(m, root_of(p), p);
	struct buf text = { 0 };

	jmap_blob_put_id(&b, &text);
	json_t *j = header_text_json(buf_span(&text));
	buf_free(&text);
	return j;
}

/* ---- its size without its encoding ---- */

/* Lines of base64 are full but for the last ones, which are looked at. */
enum { BASE64_END_BYTES = 160 };

struct size_wanted {
	struct wanted_bytes bytes;
	json_t *part;
	bool is_base64;
	int64_t size; /* of base64: characters, until the end */
	struct quoted_body quoted;
};

static void take_base64_end(struct size_wanted *s, struct span piece, bool end)
{
	for (size_t i = 0; i < piece.bytes; i++) {
		if (g_ascii_isalnum(piece.at[i]) || piece.at[i] == '+' || piece.at[i] == '/')
			s->size++;
		else if (piece.at[i] == '\n')
			s->size += 2; /* was subtracted with all others */
	}
	if (end)
		s->size = MAX(s->size, 0) * 3 / 4;
}

static void take_quoted(struct size_wanted *s, struct span piece, bool end)
{
	struct buf text = { 0 };

	quoted_body_feed(&s->quoted, piece, &text);
	if (end)
		quoted_body_finish(&s->quoted, &text);
	s->size += (int64_t)text.bytes;
	buf_free(&text);
}

static void take_size(struct wanted_bytes *w, struct span piece, bool end)
{
	struct size_wanted *s = (struct size_wanted *)w;

	if (s->is_base64)
		take_base64_end(s, piece, end);
	else
		take_quoted(s, piece, end);
	if (end)
		(void)json_object_set_new(s->part, "size", json_integer(s->size));
}

static void want_size(const struct part_maker *m, const struct shape_part *p, json_t *part)
{
	enum transfer_kind kind = transfer_kind_of_part(p);
	uint64_t bytes = p->body_bytes;

	(void)json_object_set_new(part, "size", json_integer((json_int_t)bytes));
	if ((kind != TRANSFER_BASE64 && kind != TRANSFER_QUOTED) || bytes == 0)
		return;
	struct size_wanted *s = arena_zalloc(jmap_arena(m->call), sizeof(*s));

	s->bytes = (struct wanted_bytes){ m->of.mail, shape_body_at(p), bytes, take_size,
					  .next = NULL };
	s->part = part;
	s->is_base64 = kind == TRANSFER_BASE64;
	if (s->is_base64) {
		uint64_t end = MIN(bytes, BASE64_END_BYTES);

		s->size = (int64_t)(bytes - end) - (int64_t)(2 * p->body_lines);
		s->bytes.at += bytes - end;
		s->bytes.bytes = end;
	}
	mail_bytes_add(m->bytes, &s->bytes);
}

/* ---- its header ---- */

struct header_bytes {
	struct wanted_bytes bytes;
	struct jmap_call *call;
	const struct email_wanted *wanted;
	json_t *part;
	struct buf header;
};

static void drop_header(void *data)
{
	buf_free(&((struct header_bytes *)data)->header);
}

static void take_header(struct wanted_bytes *w, struct span piece, bool end)
{
	struct header_bytes *h = (struct header_bytes *)w;

	buf_put_span(&h->header, piece);
	if (!end)
		return;
	headers_to_json(h->call, &h->wanted->part_headers, buf_span(&h->header), h->part);
	if ((h->wanted->part & PART_HEADERS) != 0)
		(void)json_object_set_new(h->part, "headers",
					  all_headers_json(h->call, buf_span(&h->header)));
	buf_free(&h->header);
}

static void want_header(const struct part_maker *m, const struct shape_part *p, json_t *part)
{
	struct header_bytes *h = arena_zalloc(jmap_arena(m->call), sizeof(*h));

	h->bytes = (struct wanted_bytes){ m->of.mail, p->header_at,
					  MIN(p->header_bytes, EMAIL_HEADER_MAX_BYTES), take_header,
					  .next = NULL };
	h->call = m->call;
	h->wanted = m->wanted;
	h->part = part;
	jmap_at_end(m->call, drop_header, h);
	mail_bytes_add(m->bytes, &h->bytes);
}

/* ---- what its structure says ---- */

static json_t *lower_json(struct span s)
{
	if (s.at == NULL)
		return json_null();
	char *lower = g_ascii_strdown(s.at, (gssize)s.bytes);
	json_t *j = header_text_json(span_str(lower));

	g_free(lower);
	return j;
}

static json_t *name_json(const struct shape_part *p)
{
	struct buf name = { 0 };
	bool has = decode_param(&p->disposition_params, "filename", &name) ||
		   decode_param(&p->params, "name", &name);
	json_t *j = has ? header_text_json(buf_span(&name)) : json_null();

	buf_free(&name);
	return j;
}

static json_t *type_json(const struct shape_part *p)
{
	struct buf type = { 0 };

	buf_put_span(&type, shape_type(p));
	buf_putc(&type, '/');
	buf_put_span(&type, shape_subtype(p));
	json_t *j = lower_json(buf_span(&type));
	buf_free(&type);
	return j;
}

static json_t *charset_json(const struct shape_part *p)
{
	struct span charset = shape_param(&p->params, "charset");

	if (charset.at != NULL)
		return header_text_json(charset);
	return p->kind == SHAPE_TEXT ? json_string("us-ascii") : json_null();
}

static json_t *cid_json(const struct shape_part *p)
{
	struct span id = p->id;

	while (id.bytes > 0 && strchr(" \t<", id.at[0]) != NULL && id.at[0] != '\0')
		id = span_of(id.at + 1, id.bytes - 1);
	while (id.bytes > 0 && strchr(" \t>", id.at[id.bytes - 1]) != NULL &&
	       id.at[id.bytes - 1] != '\0')
		id.bytes--;
	return id.at == NULL ? json_null() : header_text_json(id);
}

static json_t *languages_json(const struct shape_part *p)
{
	if (p->language_count == 0)
		return json_null();
	json_t *list = json_array();

	for (size_t i = 0; i < p->language_count; i++)
		(void)json_array_append_new(list, header_text_json(p->languages[i]));
	return list;
}

static json_t *location_json(const struct shape_part *p)
{
	return p->location.at == NULL ? json_null() : header_text_json(p->location);
}

static const struct {
	enum part_property bit;
	const char *name;
	json_t *(*json)(const struct shape_part *p);
} facts[] = {
	{ PART_NAME, "name", name_json },
	{ PART_TYPE, "type", type_json },
	{ PART_CHARSET, "charset", charset_json },
	{ PART_CID, "cid", cid_json },
	{ PART_LANGUAGE, "language", languages_json },
	{ PART_LOCATION, "location", location_json },
};

static void set_ids(const struct part_maker *m, const struct shape_part *p, json_t *part)
{
	bool has = p->kind != SHAPE_MULTIPART;

	if ((m->wanted->part & PART_ID) != 0)
		(void)json_object_set_new(part, "partId",
					  has ? json_string(part_id(m, p)) : json_null());
	if ((m->wanted->part & PART_BLOB_ID) != 0)
		(void)json_object_set_new(part, "blobId", has ? blob_json(m, p) : json_null());
}

json_t *part_json(const struct part_maker *m, const struct shape_part *p, bool deep)
{
	const struct email_wanted *w = m->wanted;
	json_t *part = json_object();
	const struct arena *arena = jmap_arena(m->call);
	size_t arena_bytes = arena->used_bytes;

	set_ids(m, p, part);
	for (size_t i = 0; i < G_N_ELEMENTS(facts); i++)
		if ((w->part & facts[i].bit) != 0)
			(void)json_object_set_new(part, facts[i].name, facts[i].json(p));
	if ((w->part & PART_DISPOSITION) != 0)
		(void)json_object_set_new(part, "disposition", lower_json(p->disposition));
	if ((w->part & PART_SIZE) != 0)
		want_size(m, p, part);
	if (w->part_headers.count > 0 || (w->part & PART_HEADERS) != 0)
		want_header(m, p, part);
	if (!jmap_charge(m->call,
			 json_member_cost_bytes(NULL, part) + arena->used_bytes - arena_bytes) ||
	    (!deep && (w->part & PART_SUB_PARTS) == 0))
		return part;
	json_t *below = p->kind == SHAPE_MULTIPART ? json_array() : json_null();

	for (const struct shape_part *s = p->child;
	     p->kind == SHAPE_MULTIPART && s != NULL && !m->call->is_out_of_memory; s = s->next)
		(void)json_array_append_new(below, part_json(m, s, true));
	(void)json_object_set_new(part, "subParts", below);
	return part;
}

/* ---- its text ---- */

struct value_wanted {
	struct wanted_bytes bytes;
	struct jmap_call *call;
	struct shape_part part; /* what its decoder wants to know of it */
	struct shape_param charset;
	struct text_decoder *decoder; /* NULL: nothing has come yet */
	struct buf text;
	uint64_t max_bytes;
	uint64_t *room;
	json_t *value;
};

static void drop_value(void *data)
{
	struct value_wanted *v = data;

	text_decoder_free(&v->decoder);
	buf_free(&v->text);
}

/* A line ends with a line feed alone. */
static void unify_lines(struct buf *text)
{
	size_t n = 0;

	for (size_t i = 0; i < text->bytes; i++)
		if (text->at[i] != '\r' || i + 1 == text->bytes || text->at[i + 1] != '\n')
			text->at[n++] = text->at[i];
	text->bytes = n;
}

/* Not within a character, nor within a tag of a page. */
static struct span cut_text(struct span text, uint64_t max_bytes, bool is_page)
{
	if (text.bytes <= max_bytes)
		return text;
	text = utf8_cut(text, (size_t)max_bytes);
	const char *tag = is_page && text.bytes > 0 ? memrchr(text.at, '<', text.bytes) : NULL;

	if (tag != NULL && memchr(tag, '>', (size_t)(text.at + text.bytes - tag)) == NULL)
		text.bytes = (size_t)(tag - text.at);
	return text;
}

static bool is_odd(const struct value_wanted *v, struct span text)
{
	struct span charset = shape_param(&v->part.params, "charset");

	return transfer_kind_of_part(&v->part) == TRANSFER_UNKNOWN ||
	       (charset.at != NULL && !decode_charset_known(charset)) ||
	       (text.bytes > 0 && memmem(text.at, text.bytes, "\xef\xbf\xbd", 3) != NULL);
}

static void finish_value(struct value_wanted *v)
{
	bool has_all = v->bytes.bytes == v->part.body_bytes && !v->bytes.is_missing;

	if (v->decoder != NULL)
		text_decoder_finish(v->decoder, &v->text);
	unify_lines(&v->text);
	struct span all = buf_span(&v->text);
	struct span text = cut_text(all, MIN(v->max_bytes, *v->room), shape_is_page(&v->part));

	*v->room -= text.bytes;
	(void)json_object_set_new(v->value, "value", header_text_json(text));
	(void)json_object_set_new(v->value, "isEncodingProblem",
				  json_boolean(is_odd(v, text) || v->bytes.is_missing));
	(void)json_object_set_new(v->value, "isTruncated",
				  json_boolean(!has_all || text.bytes < all.bytes));
	drop_value(v);
}

static void take_value(struct wanted_bytes *w, struct span piece, bool end)
{
	struct value_wanted *v = (struct value_wanted *)w;
	uint64_t max_bytes = MIN(v->max_bytes, *v->room);
	uint64_t charged_bytes = MIN(v->text.bytes, max_bytes);

	if (v->call->is_out_of_memory)
		return;
	if (v->decoder == NULL)
		v->decoder = text_decoder_new(&v->part);
	if (v->text.bytes / 2 <= max_bytes) /* else there is no room for more of it */
		text_decoder_feed(v->decoder, piece, &v->text);
	if (jmap_charge(v->call, MIN(v->text.bytes, max_bytes) - charged_bytes) && end)
		finish_value(v);
}

/* The structure is gone when the bytes come. */
static void keep_part(struct arena *a, const struct shape_part *p, struct value_wanted *v)
{
	struct span charset = shape_param(&p->params, "charset");

	v->part = (struct shape_part){ .kind = p->kind, .body_bytes = p->body_bytes };
	v->part.type = arena_copy(a, shape_type(p));
	v->part.subtype = arena_copy(a, shape_subtype(p));
	if (p->encoding.at != NULL)
		v->part.encoding = arena_copy(a, p->encoding);
	if (charset.at == NULL)
		return;
	v->charset = (struct shape_param){ span_str("charset"), arena_copy(a, charset) };
	v->part.params = (struct shape_params){ &v->charset, 1 };
}

void part_add_value(const struct part_maker *m, const struct shape_part *p, json_t *values)
{
	/* No encoding takes more than so many bytes for one. */
	enum { STORED_TIMES = 12, STORED_MORE_BYTES = 4096 };
	enum { OBJECT_BYTES = 640 }; /* of an EmailBodyValue without its text */
	uint64_t max = m->wanted->value_max_bytes;
	const struct arena *arena = jmap_arena(m->call);
	size_t arena_bytes = arena->used_bytes;

	if (p->kind != SHAPE_TEXT || m->call->is_out_of_memory)
		return;
	const char *id = part_id(m, p);

	if (json_object_get(values, id) != NULL)
		return;
	struct value_wanted *v = arena_zalloc(jmap_arena(m->call), sizeof(*v));

	v->max_bytes = max == 0 ? JMAP_VALUES_MAX_BYTES : MIN(max, JMAP_VALUES_MAX_BYTES);
	v->bytes = (struct wanted_bytes){ m->of.mail, shape_body_at(p),
					  MIN(p->body_bytes,
					      v->max_bytes * STORED_TIMES + STORED_MORE_BYTES),
					  take_value, .next = NULL };
	keep_part(jmap_arena(m->call), p, v);
	v->call = m->call;
	v->room = m->room;
	v->value = json_object();
	(void)json_object_set_new(values, id, v->value);
	jmap_at_end(m->call, drop_value, v);
	mail_bytes_add(m->bytes, &v->bytes);
	(void)jmap_charge(m->call, OBJECT_BYTES + arena->used_bytes - arena_bytes);
}
