#include "storage/mail/body_lists.h"

enum family { MIXED, ALTERNATIVE, RELATED };

/* One level of the structure. */
struct level {
	enum family family;
	bool in_alternative;
	bool text, html; /* these lists are still open to it */
};

struct sorter {
	struct arena *arena;
	struct body_lists *to;
};

static bool is_plain(const struct shape_part *p)
{
	return p->kind == SHAPE_TEXT && span_is(shape_subtype(p), "plain");
}

static bool is_media(const struct shape_part *p)
{
	struct span type = shape_type(p);

	return span_is(type, "image") || span_is(type, "audio") || span_is(type, "video");
}

/* Also in the forms of RFC 2231: "name*", "name*0", ... */
static bool has_param(const struct shape_params *params, const char *name)
{
	size_t bytes = strlen(name);

	for (size_t i = 0; i < params->count; i++) {
		struct span s = params->at[i].name;

		if (s.bytes >= bytes && span_is(span_of(s.at, bytes), name) &&
		    (s.bytes == bytes || s.at[bytes] == '*'))
			return true;
	}
	return false;
}

static bool has_name(const struct shape_part *p)
{
	return has_param(&p->disposition_params, "filename") || has_param(&p->params, "name");
}

/* A program can show it where it stands. */
static bool is_shown(const struct shape_part *p, enum family family, bool first)
{
	if (span_is(p->disposition, "attachment") ||
	    !(is_plain(p) || shape_is_page(p) || is_media(p)))
		return false;
	return first || (family != RELATED && (is_media(p) || !has_name(p)));
}

static void add(const struct sorter *s, struct body_list *l, const struct shape_part *p)
{
	l->at = arena_more(s->arena, l->at, l->count, sizeof(*l->at));
	l->at[l->count++] = p;
}

/* One of several forms of the same. */
static void add_form(const struct sorter *s, const struct level *l, const struct shape_part *p)
{
	if (is_plain(p) && l->text)
		add(s, &s->to->text, p);
	else if (shape_is_page(p) && l->html)
		add(s, &s->to->html, p);
	else
		add(s, &s->to->files, p);
}

/* Within one form the first text says which one it is. */
static void add_shown(const struct sorter *s, struct level *l, const struct shape_part *p)
{
	if (l->in_alternative && is_plain(p) && l->text)
		l->html = false;
	else if (l->in_alternative && shape_is_page(p) && l->html)
		l->text = false;
	if (l->text)
		add(s, &s->to->text, p);
	if (l->html)
		add(s, &s->to->html, p);
	if (is_media(p) && !(l->text && l->html))
		add(s, &s->to->files, p);
}

static struct level level_below(const struct level *above, const struct shape_part *p)
{
	struct span subtype = shape_subtype(p);
	struct level l = *above;

	l.family = span_is(subtype, "alternative") ? ALTERNATIVE
		   : span_is(subtype, "related")   ? RELATED
						   : MIXED;
	l.in_alternative = above->in_alternative || l.family == ALTERNATIVE;
	return l;
}

/* The forms from `text` and `html` on: if there is only one, it stands for the other as well. */
static void stand_in(const struct sorter *s, size_t text, size_t html)
{
	struct body_list *t = &s->to->text, *h = &s->to->html;
	size_t texts = t->count, pages = h->count;

	for (size_t i = html; texts == text && i < pages; i++)
		add(s, t, h->at[i]);
	for (size_t i = text; pages == html && i < texts; i++)
		add(s, h, t->at[i]);
}

static void sort_parts(const struct sorter *s, const struct shape_part *first, struct level l)
{
	size_t text = s->to->text.count, html = s->to->html.count;

	for (const struct shape_part *p = first; p != NULL; p = p->next) {
		if (p->kind == SHAPE_MULTIPART)
			sort_parts(s, p->child, level_below(&l, p));
		else if (!is_shown(p, l.family, p == first))
			add(s, &s->to->files, p);
		else if (l.family == ALTERNATIVE)
			add_form(s, &l, p);
		else
			add_shown(s, &l, p);
	}
	if (l.family == ALTERNATIVE && l.text && l.html)
		stand_in(s, text, html);
}

void body_lists_make(const struct shape *s, struct arena *a, struct body_lists *ret)
{
	struct sorter sorter = { a, ret };

	*ret = (struct body_lists){ 0 };
	sort_parts(&sorter, s->root, (struct level){ .text = true, .html = true });
}

/* ---- files ---- */

static bool is_file(const struct shape_part *p)
{
	const struct shape_part *above = p->parent;

	if (above == NULL || span_is(p->disposition, "attachment"))
		return true;
	if (span_is(shape_subtype(above), "signed") && p != above->child)
		return false;
	bool is_related = span_is(shape_subtype(above), "related"), has_id = p->id.at != NULL;
	bool is_inline = span_is(p->disposition, "inline");

	if (!is_inline && !(is_related && has_id))
		return true;
	/* Apple Mail marks documents and photos as inline, and may give documents a Content-ID. */
	if (is_media(p))
		return has_name(p) && !is_related && !has_id;
	return has_name(p) || (!is_related && p->kind != SHAPE_TEXT);
}

bool shape_has_file(const struct shape *s, struct arena *a)
{
	struct body_lists l;

	body_lists_make(s, a, &l);
	for (size_t i = 0; i < l.files.count; i++)
		if (is_file(l.files.at[i]))
			return true;
	return false;
}
