#include "storage/query/fetch_items.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/mail/nstring.h"

#include <assert.h>

bool fetch_items_set_seen(const struct fetch_items *items)
{
	for (uint32_t i = 0; i < items->part_count; i++)
		if (!items->parts[i].peek)
			return true;
	return false;
}

bool fetch_items_decoded(const struct fetch_items *items)
{
	for (uint32_t i = 0; i < items->part_count; i++)
		if (fetch_part_is_decoded(&items->parts[i]))
			return true;
	return false;
}

static const char *section_kind_name(enum section_kind kind)
{
	switch (kind) {
	case SECTION_WHOLE: return "";
	case SECTION_HEADER: return "HEADER";
	case SECTION_HEADER_FIELDS: return "HEADER.FIELDS";
	case SECTION_HEADER_FIELDS_NOT: return "HEADER.FIELDS.NOT";
	case SECTION_TEXT: return "TEXT";
	case SECTION_MIME: return "MIME";
	}
	assert(false && "a section of unknown kind");
	return "";
}

static void put_section(const struct section *s, struct buf *out)
{
	for (size_t i = 0; i < s->part_count; i++) {
		if (i != 0)
			buf_putc(out, '.');
		buf_put_u64(out, s->parts[i]);
	}
	if (s->part_count != 0 && s->kind != SECTION_WHOLE)
		buf_putc(out, '.');
	buf_puts(out, section_kind_name(s->kind));
	for (size_t i = 0; i < s->field_count; i++) {
		buf_puts(out, i == 0 ? " (" : " ");
		astring_put(out, s->fields[i]);
	}
	if (s->field_count != 0)
		buf_putc(out, ')');
}

void fetch_part_name(const struct fetch_part *part, struct buf *out)
{
	switch (part->form) {
	case FETCH_FORM_RFC822: buf_puts(out, "RFC822"); return;
	case FETCH_FORM_RFC822_HEADER: buf_puts(out, "RFC822.HEADER"); return;
	case FETCH_FORM_RFC822_TEXT: buf_puts(out, "RFC822.TEXT"); return;
	case FETCH_FORM_SECTION: buf_puts(out, "BODY["); break;
	case FETCH_FORM_BINARY: buf_puts(out, "BINARY["); break;
	case FETCH_FORM_BINARY_SIZE: buf_puts(out, "BINARY.SIZE["); break;
	}
	put_section(&part->section, out);
	buf_putc(out, ']');
	if (!part->partial)
		return;
	buf_putc(out, '<');
	buf_put_u64(out, part->offset);
	buf_putc(out, '>');
}

static bool has_part(const struct fetch_items *items, const struct fetch_part *part)
{
	struct buf name = { 0 }, other = { 0 };
	bool has = false;

	fetch_part_name(part, &name);
	for (uint32_t i = 0; i < items->part_count && !has; i++) {
		buf_reset(&other);
		fetch_part_name(&items->parts[i], &other);
		has = span_eq(buf_span(&name), buf_span(&other)) &&
		      items->parts[i].length == part->length;
	}
	buf_free(&name);
	buf_free(&other);
	return has;
}

bool fetch_items_join(struct fetch_items *items, const struct fetch_items *more, struct arena *a)
{
	uint32_t count = items->part_count + more->part_count;

	if (count > FETCH_ITEMS_MAX || items->note_count + more->note_count > FETCH_NOTES_MAX)
		return false;
	struct fetch_part *parts = arena_alloc(a, (count + 1) * sizeof(*parts));

	if (items->part_count > 0)
		memcpy(parts, items->parts, items->part_count * sizeof(*parts));
	items->parts = parts;
	for (uint32_t i = 0; i < more->part_count; i++)
		if (!has_part(items, &more->parts[i]))
			parts[items->part_count++] = more->parts[i];
	for (uint32_t i = 0; i < more->note_count; i++)
		items->notes[items->note_count++] = more->notes[i];
	items->simple |= more->simple;
	return true;
}

/* Format 1: varint simple | varint parts | for each: form, peek + 2 * partial, section kind |
 * varint numbers, each | varint fields, each with its length | with partial: offset, length. Behind
 * them what is asked of annotations, up to the end. */
void fetch_items_encode(const struct fetch_items *items, struct buf *out)
{
	buf_put_varint(out, items->simple);
	buf_put_varint(out, items->part_count);
	for (uint32_t i = 0; i < items->part_count; i++) {
		const struct fetch_part *part = &items->parts[i];
		const struct section *s = &part->section;

		buf_put_varint(out, part->form);
		buf_put_varint(out, (part->peek ? 1u : 0) + (part->partial ? 2u : 0));
		buf_put_varint(out, s->kind);
		buf_put_varint(out, s->part_count);
		for (size_t n = 0; n < s->part_count; n++)
			buf_put_varint(out, s->parts[n]);
		buf_put_varint(out, s->field_count);
		for (size_t n = 0; n < s->field_count; n++)
			wire_put_bytes(out, s->fields[n]);
		if (!part->partial)
			continue;
		buf_put_varint(out, part->offset);
		buf_put_varint(out, part->length);
	}
	for (uint32_t i = 0; i < items->note_count; i++)
		notes_asked_encode(&items->notes[i], out);
}

static void decode_section(struct wire *w, struct arena *a, struct section *s)
{
	s->kind = (enum section_kind)wire_number(w, SECTION_MIME);
	s->part_count = wire_count(w, UINT32_MAX);
	uint32_t *numbers = arena_alloc(a, s->part_count * sizeof(numbers[0]));
	for (size_t n = 0; n < s->part_count; n++) {
		numbers[n] = (uint32_t)wire_number(w, UINT32_MAX);
		w->bad = w->bad || numbers[n] == 0;
	}
	s->parts = numbers;
	s->field_count = wire_count(w, UINT32_MAX);
	struct span *fields = arena_alloc(a, s->field_count * sizeof(fields[0]));
	for (size_t n = 0; n < s->field_count; n++)
		fields[n] = wire_bytes(w);
	s->fields = fields;
	section_sort_fields(s, a);
	w->bad = w->bad || section_is_filtered(s) != (s->field_count != 0);
	w->bad = w->bad || (s->kind == SECTION_MIME && s->part_count == 0);
}

static void decode_part(struct wire *w, struct arena *a, struct fetch_part *part)
{
	part->form = (enum fetch_form)wire_number(w, FETCH_FORM_LAST);
	uint64_t bits = wire_number(w, 3);
	part->peek = bits & 1;
	part->partial = bits & 2;
	decode_section(w, a, &part->section);
	w->bad = w->bad || (fetch_part_is_decoded(part) && part->section.kind != SECTION_WHOLE);
	if (!part->partial)
		return;
	part->offset = wire_number(w, INT64_MAX);
	part->length = (uint32_t)wire_number(w, UINT32_MAX);
	w->bad = w->bad || part->length == 0;
}

int fetch_items_decode(struct span bytes, struct arena *a, struct fetch_items *ret)
{
	struct wire w = wire_of(bytes);
	struct fetch_items items = { .simple = (unsigned)wire_number(&w, FETCH_SIMPLE_ALL) };

	items.part_count = wire_count(&w, FETCH_ITEMS_MAX);
	items.parts = arena_zalloc(a, items.part_count * sizeof(items.parts[0]));
	for (uint32_t i = 0; i < items.part_count && !w.bad; i++)
		decode_part(&w, a, &items.parts[i]);
	while (!w.bad && w.at != w.end && items.note_count < FETCH_NOTES_MAX)
		notes_asked_decode(&w, a, &items.notes[items.note_count++]);
	if (w.bad || w.at != w.end)
		return ERR_CORRUPT;
	*ret = items;
	return OK;
}
