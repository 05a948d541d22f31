#include "server/imap/command/note_parts.h"

#include "server/imap/session/sync.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/mail/section.h"
#include "storage/mail/shape.h"

/* "1.2" -> 1, 2. The grammar has looked at it. */
static struct section section_of(struct span text, struct arena *a)
{
	struct cursor c = cursor_of(text);
	uint32_t *numbers = arena_alloc(a, text.bytes * sizeof(*numbers));
	struct section s = { .kind = SECTION_WHOLE, .parts = numbers };
	uint64_t n = 0;

	for (; c.at < c.end; c.at++) {
		if (*c.at != '.') {
			n = n > UINT32_MAX ? n : n * 10 + (uint64_t)(*c.at - '0');
			if (c.at + 1 < c.end)
				continue;
		}
		numbers[s.part_count++] = n > UINT32_MAX ? UINT32_MAX : (uint32_t)n;
		n = 0;
	}
	return s;
}

static bool is_same(const struct section *a, const struct section *b)
{
	return a->part_count == b->part_count &&
	       memcmp(a->parts, b->parts, a->part_count * sizeof(a->parts[0])) == 0;
}

void note_parts_add(struct command *c, struct note_parts *p, struct span name)
{
	struct fetch_items *items = &p->items;
	struct span text;

	if (note_name_is_pattern(name) || !note_name_part(name, &text))
		return;
	struct fetch_part part = { .form = FETCH_FORM_SECTION,
				   .peek = true,
				   .section = section_of(text, &c->arena),
				   .partial = true,
				   .length = 1 };
	for (uint32_t i = 0; i < items->part_count; i++)
		if (is_same(&items->parts[i].section, &part.section))
			return;
	if (items->part_count == FETCH_ITEMS_MAX)
		return;
	items->parts = arena_more(&c->arena, items->parts, items->part_count, sizeof(part));
	items->parts[items->part_count++] = part;
}

/* A part that is not there is NIL; of others there is one byte at most. */
static void on_frame(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct note_parts *p = c->state;

	for (size_t i = 0; i < f->n_pieces; i++) {
		const ProtobufCBinaryData *text = &f->pieces[i]->text;
		bool lacks = text->len > 0 && memmem(text->data, text->len, " NIL", 4) != NULL;

		p->answered = true;
		p->good = p->of_all ? p->good && !lacks : p->good || !lacks;
	}
	if (!f->end)
		return;
	if (f->outcome == TM__OUTCOME__DONE && p->answered && !p->good)
		session_answer(s, RESPONSE_BAD, NULL, "The message has no such part");
	else
		p->then(s, c);
}

void note_parts_check(struct session *s, struct command *c, const struct uidset *uids,
		      plain_then *then)
{
	struct note_parts *p = c->state;
	Tm__FetchMessages *f = arena_alloc(&c->arena, sizeof(*f));
	struct buf *text = &session_scratch(s)->text;
	Tm__Read *r = session_read(s);

	p->then = then;
	p->good = p->of_all;
	tm__fetch_messages__init(f);
	buf_reset(text);
	fetch_items_encode(&p->items, text);
	struct span copy = arena_copy(&c->arena, buf_span(text));
	f->items = (ProtobufCBinaryData){ copy.bytes, (uint8_t *)(uintptr_t)copy.at };
	f->uids = uidset_encode_arena(uids, &c->arena);
	r->what_case = TM__READ__WHAT_FETCH;
	r->fetch = f;
	sync_send_silent_read(s, on_frame);
}

bool note_parts_exist(struct command *c, const struct note_list *l, ProtobufCBinaryData shape)
{
	const struct shape *decoded = NULL;
	struct section_range range;
	struct span text;
	bool good = true;

	if (l->count == 0 || shape.len == 0 || /* a large one went ahead */
	    shape_decode(span_of(shape.data, shape.len), &c->arena, &decoded) != OK)
		return true;
	for (uint32_t i = 0; good && i < l->count; i++) {
		struct section s;

		if (!note_name_part(l->at[i].name, &text))
			continue;
		s = section_of(text, &c->arena);
		good = section_find(decoded, &s, &range) == OK;
	}
	return good;
}
