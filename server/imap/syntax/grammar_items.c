/* grammar_items.c: the items of FETCH. */
#include "server/imap/syntax/grammar_query.h"
#include "storage/base/limits.h"

#include <assert.h>

enum {
	MACRO_FAST = FETCH_FLAGS | FETCH_INTERNALDATE | FETCH_RFC822_SIZE,
	MACRO_ALL = MACRO_FAST | FETCH_ENVELOPE,
	MACRO_FULL = MACRO_ALL | FETCH_BODY,
};

/* What a name asks for: simple items, or with `part` a part of the message. */
struct item_def {
	const char *name;
	unsigned simple;
	bool macro; /* not in a list */
	bool part;
	struct fetch_part what;
};

static const struct item_def item_defs[] = {
	{ .name = "ALL", .simple = MACRO_ALL, .macro = true },
	{ .name = "FAST", .simple = MACRO_FAST, .macro = true },
	{ .name = "FULL", .simple = MACRO_FULL, .macro = true },
	{ .name = "UID", .simple = FETCH_UID },
	{ .name = "FLAGS", .simple = FETCH_FLAGS },
	{ .name = "INTERNALDATE", .simple = FETCH_INTERNALDATE },
	{ .name = "RFC822.SIZE", .simple = FETCH_RFC822_SIZE },
	{ .name = "ENVELOPE", .simple = FETCH_ENVELOPE },
	{ .name = "BODYSTRUCTURE", .simple = FETCH_BODYSTRUCTURE },
	{ .name = "MODSEQ", .simple = FETCH_MODSEQ },
	{ .name = "EMAILID", .simple = FETCH_EMAILID },
	{ .name = "THREADID", .simple = FETCH_THREADID },
	{ .name = "SAVEDATE", .simple = FETCH_SAVEDATE },
	{ .name = "PREVIEW", .simple = FETCH_PREVIEW },
	{ .name = "RFC822", .part = true, .what = { .form = FETCH_FORM_RFC822 } },
	{ .name = "RFC822.HEADER",
	  .part = true,
	  .what = { .form = FETCH_FORM_RFC822_HEADER,
		    .peek = true,
		    .section.kind = SECTION_HEADER } },
	{ .name = "RFC822.TEXT",
	  .part = true,
	  .what = { .form = FETCH_FORM_RFC822_TEXT, .section.kind = SECTION_TEXT } },
	{ .name = "BINARY", .part = true, .what = { .form = FETCH_FORM_BINARY } },
	{ .name = "BINARY.PEEK",
	  .part = true,
	  .what = { .form = FETCH_FORM_BINARY, .peek = true } },
	{ .name = "BINARY.SIZE",
	  .part = true,
	  .what = { .form = FETCH_FORM_BINARY_SIZE, .peek = true } },
};

/* While parsing: `count` parts in an array that grows. */
struct parts {
	struct arena *a;
	struct fetch_items *items;
	uint32_t capacity;
};

static enum parse add_part(struct cursor *c, struct parts *p, struct fetch_part part)
{
	struct fetch_items *items = p->items;

	if (items->part_count == FETCH_ITEMS_MAX)
		return lex_bad(c, "Too many items");
	if (items->part_count == p->capacity) {
		struct fetch_part *old = items->parts;

		p->capacity = p->capacity == 0 ? 4 : 2 * p->capacity;
		items->parts = arena_alloc(p->a, p->capacity * sizeof(part));
		if (old != NULL)
			memcpy(items->parts, old, items->part_count * sizeof(part));
	}
	items->parts[items->part_count++] = part;
	return PARSE_OK;
}

/* "1.2." or "1.2"; *ret_more says that a name follows. */
static enum parse part_numbers(struct cursor *c, struct arena *a, struct section *s, bool *ret_more)
{
	size_t dots = 1;
	uint32_t *numbers = NULL;
	char ch = '\0';

	for (const char *p = c->at; p < c->end && *p != ']'; p++)
		dots += *p == '.';
	numbers = arena_alloc(a, dots * sizeof(numbers[0]));
	s->parts = numbers;
	for (;;) {
		assert(s->part_count < dots);
		TRY(lex_nz_number(c, &numbers[s->part_count++]));
		TRY(lex_if_char(c, '.', ret_more));
		if (!*ret_more)
			return PARSE_OK;
		TRY(lex_peek(c, &ch));
		if (ch < '0' || ch > '9')
			return PARSE_OK;
	}
}

static enum parse header_fields(struct cursor *c, struct arena *a, struct section *s)
{
	struct span *fields = NULL;
	size_t capacity = 0;
	bool more = false;

	TRY(lex_space(c));
	TRY(lex_list_more(c, true, &more));
	if (!more)
		return lex_bad(c, "Expected header field names");
	for (; more;) {
		if (s->field_count == capacity) {
			capacity = capacity == 0 ? 8 : 2 * capacity;
			struct span *larger = arena_alloc(a, capacity * sizeof(larger[0]));
			if (fields != NULL)
				memcpy(larger, fields, s->field_count * sizeof(larger[0]));
			fields = larger;
		}
		TRY(lex_astring(c, a, &fields[s->field_count++]));
		TRY(lex_list_more(c, false, &more));
	}
	s->fields = fields;
	return PARSE_OK;
}

static enum parse section_text(struct cursor *c, struct arena *a, struct section *s)
{
	struct span name = { NULL, 0 };

	TRY(lex_word(c, &name));
	if (span_is(name, "HEADER"))
		s->kind = SECTION_HEADER;
	else if (span_is(name, "TEXT"))
		s->kind = SECTION_TEXT;
	else if (span_is(name, "MIME") && s->part_count != 0)
		s->kind = SECTION_MIME;
	else if (span_is(name, "HEADER.FIELDS"))
		s->kind = SECTION_HEADER_FIELDS;
	else if (span_is(name, "HEADER.FIELDS.NOT"))
		s->kind = SECTION_HEADER_FIELDS_NOT;
	else
		return lex_bad(c, "Unknown section");
	return section_is_filtered(s) ? header_fields(c, a, s) : PARSE_OK;
}

/* From behind "[" to behind "]". */
static enum parse section(struct cursor *c, struct arena *a, struct section *s)
{
	bool more = true;
	char ch = '\0';

	s->kind = SECTION_WHOLE;
	TRY(lex_peek(c, &ch));
	if (ch >= '0' && ch <= '9')
		TRY(part_numbers(c, a, s, &more));
	else
		more = ch != ']';
	if (more)
		TRY(section_text(c, a, s));
	return lex_char(c, ']');
}

/* "<offset.length>", if there is one. */
static enum parse partial(struct cursor *c, struct fetch_part *part)
{
	uint64_t length = 0;

	TRY(lex_if_char(c, '<', &part->partial));
	if (!part->partial)
		return PARSE_OK;
	TRY(lex_number64(c, &part->offset));
	TRY(lex_char(c, '.'));
	TRY(lex_number64(c, &length));
	if (length == 0)
		return lex_bad(c, "Expected a number greater than 0");
	part->length = length < UINT32_MAX ? (uint32_t)length : UINT32_MAX;
	return lex_char(c, '>');
}

/* Behind BODY or BODY.PEEK. */
static enum parse body(struct cursor *c, struct parts *p, bool peek)
{
	struct fetch_part part = { .form = FETCH_FORM_SECTION, .peek = peek };
	bool bracket = false;

	TRY(lex_if_char(c, '[', &bracket));
	if (!bracket && peek)
		return lex_bad(c, "Expected [");
	if (!bracket) {
		p->items->simple |= FETCH_BODY;
		return PARSE_OK;
	}
	TRY(section(c, p->a, &part.section));
	TRY(partial(c, &part));
	return add_part(c, p, part);
}

/* Behind ANNOTATION. */
static enum parse annotation(struct cursor *c, struct parts *p)
{
	struct fetch_items *items = p->items;

	if (items->note_count == FETCH_NOTES_MAX)
		return lex_bad(c, "Too many ANNOTATION items");
	TRY(lex_space(c));
	return notes_asked_parse(c, p->a, &items->notes[items->note_count++]);
}

/* Behind PREVIEW: SP "(LAZY)". What it wants is always done: no preview takes long. Behind a single
 * item the modifiers of FETCH may stand there instead. */
static enum parse preview(struct cursor *c, bool in_list)
{
	struct cursor ahead = *c;
	bool more = false, lazy = false;
	char ch = '\0';

	TRY(lex_peek(&ahead, &ch));
	if (ch != ' ')
		return PARSE_OK;
	TRY(lex_space(&ahead));
	TRY(lex_peek(&ahead, &ch));
	if (ch != '(')
		return PARSE_OK;
	TRY(lex_list_more(&ahead, true, &more));
	while (more) {
		TRY(lex_word_is(&ahead, "LAZY", &lazy));
		if (!lazy)
			return in_list ? lex_bad(c, "Unknown PREVIEW modifier") : PARSE_OK;
		TRY(lex_list_more(&ahead, false, &more));
	}
	if (!lazy)
		return lex_bad(c, "Expected a PREVIEW modifier");
	c->at = ahead.at;
	return PARSE_OK;
}

/* Behind BINARY, BINARY.PEEK or BINARY.SIZE. */
static enum parse binary(struct cursor *c, struct parts *p, struct fetch_part part)
{
	TRY(lex_char(c, '['));
	TRY(section(c, p->a, &part.section));
	if (part.section.kind != SECTION_WHOLE)
		return lex_bad(c, "A BINARY section may contain only part numbers");
	if (part.form == FETCH_FORM_BINARY)
		TRY(partial(c, &part));
	return add_part(c, p, part);
}

static enum parse one_item(struct cursor *c, struct parts *p, bool in_list)
{
	struct span name = { NULL, 0 };

	TRY(lex_word(c, &name));
	if (span_is(name, "BODY") || span_is(name, "BODY.PEEK"))
		return body(c, p, name.bytes != strlen("BODY"));
	if (span_is(name, "ANNOTATION"))
		return annotation(c, p);
	for (size_t i = 0; i < sizeof(item_defs) / sizeof(item_defs[0]); i++) {
		const struct item_def *def = &item_defs[i];

		if (!span_is(name, def->name) || (def->macro && in_list))
			continue;
		p->items->simple |= def->simple;
		if (def->simple == FETCH_PREVIEW)
			return preview(c, in_list);
		if (fetch_part_is_decoded(&def->what))
			return binary(c, p, def->what);
		return def->part ? add_part(c, p, def->what) : PARSE_OK;
	}
	return lex_bad(c, "Unknown FETCH item");
}

enum parse fetch_items_parse(struct cursor *c, struct arena *a, struct fetch_items *ret)
{
	struct cursor in = *c;
	struct fetch_items items = { 0 };
	struct parts p = { a, &items, 0 };
	char ch = '\0';
	bool more = false;

	TRY(lex_peek(&in, &ch));
	enum parse rc = ch == '(' ? lex_list_more(&in, true, &more) : one_item(&in, &p, false);
	if (rc == PARSE_OK && ch == '(' && !more)
		rc = lex_bad(&in, "Expected an item");
	while (rc == PARSE_OK && more) {
		rc = one_item(&in, &p, true);
		if (rc == PARSE_OK)
			rc = lex_list_more(&in, false, &more);
	}
	if (rc == PARSE_BAD)
		return lex_bad(c, in.why);
	if (rc == PARSE_MORE)
		return PARSE_MORE;
	*ret = items;
	c->at = in.at;
	return PARSE_OK;
}
