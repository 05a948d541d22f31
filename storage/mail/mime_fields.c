#include "storage/mail/mime_fields.h"

#include "storage/base/limits.h"
#include "storage/mail/mime_params.h"
#include "storage/mail/rfc822.h"

#include <xxhash.h>

static bool is_wsp(char c)
{
	return c == ' ' || c == '\t';
}

/* Keep text in the shape; what does not fit is cut off. */
static struct span keep(struct mime_fields *f, struct span s)
{
	if (f->room < SHAPE_STRING_OVERHEAD_BYTES)
		return (struct span){ NULL, 0 };
	f->room -= SHAPE_STRING_OVERHEAD_BYTES;
	if (s.bytes > f->room)
		s.bytes = f->room;
	f->room -= s.bytes;
	return arena_copy(f->arena, s);
}

/* What becomes of the white space around a line break. */
enum fold { FOLD_IS_SPACE, FOLD_KEEPS_SPACE };

/* Unfold into f->scratch: a line break goes, and the white space around it becomes one space or
 * stays; white space at the ends goes; NUL, which IMAP cannot say, becomes 0x80. */
static struct span unfold_as(struct mime_fields *f, struct span raw, enum fold fold)
{
	struct buf *b = &f->scratch;

	buf_reset(b);
	for (size_t i = 0; i < raw.bytes; i++) {
		char c = raw.at[i];

		if (c == '\n' && fold == FOLD_KEEPS_SPACE)
			continue;
		if (c == '\n') {
			while (i + 1 < raw.bytes && is_wsp(raw.at[i + 1]))
				i++;
			while (b->bytes != 0 && is_wsp(b->at[b->bytes - 1]))
				b->bytes--;
			buf_putc(b, ' ');
		} else if (c != '\r' || i + 1 == raw.bytes || raw.at[i + 1] != '\n') {
			buf_putc(b, (char)(c == '\0' ? 0x80 : c));
		}
	}
	struct span s = buf_span(b);
	while (s.bytes != 0 && is_wsp(s.at[s.bytes - 1]))
		s.bytes--;
	while (s.bytes != 0 && is_wsp(*s.at))
		s = span_of(s.at + 1, s.bytes - 1);
	return s;
}

static struct span unfold(struct mime_fields *f, struct span raw)
{
	return unfold_as(f, raw, FOLD_IS_SPACE);
}

static void text_field(struct mime_fields *f, struct span raw, struct span *ret)
{
	if (ret->at == NULL)
		*ret = keep(f, unfold(f, raw));
}

static void address_field(struct mime_fields *f, struct span raw, struct address_list *list)
{
	f->room -= address_parse(f->arena, unfold(f, raw), f->room, list);
}

static void params_field(struct mime_fields *f, struct rfc822 *r, struct shape_params *ret)
{
	f->room -= mime_params_parse(f->arena, r, f->room, ret);
}

/* type "/" subtype *(";" parameter) */
static void type_field(struct mime_fields *f, struct span raw)
{
	struct shape_part *p = f->part;
	struct buf token = { 0 };

	if (p->type.at != NULL)
		return;
	struct rfc822 r = rfc822_of(unfold(f, raw), NULL);
	enum rfc822_found found = rfc822_skip(&r);
	if (found == RFC822_MORE)
		found = rfc822_token(&r, &token);
	if (token.bytes != 0)
		p->type = keep(f, buf_span(&token));
	if (token.bytes != 0 && found == RFC822_MORE && *r.at == '/') {
		r.at++;
		buf_reset(&token);
		found = rfc822_skip(&r);
		if (found == RFC822_MORE)
			found = rfc822_token(&r, &token);
		if (token.bytes != 0)
			p->subtype = keep(f, buf_span(&token));
		if (found == RFC822_MORE)
			params_field(f, &r, &p->params);
	}
	buf_free(&token);
	if (span_is(p->type, "multipart") && p->subtype.at == NULL) {
		/* Not valid, so the default holds (RFC 2045, 5.2): clients expect parts in all that
		 * is called a multipart. */
		p->type = (struct span){ NULL, 0 };
		p->params.count = 0;
	}
}

/* What "quoted printable", "7-bit", "base64;" and "'8bits'" mean; NULL: nobody knows. */
static const char *meant_encoding(struct span raw)
{
	static const struct {
		const char *begins;
		const char *name;
	} names[] = {
		{ "7bit", "7bit" },
		{ "8bit", "8bit" },
		{ "binary", "binary" },
		{ "base64", "base64" },
		{ "quotedprintable", "quoted-printable" },
		{ "xuuencode", "x-uuencode" },
	};
	char simple[24];
	size_t n = 0;

	for (size_t i = 0; i < raw.bytes && raw.at[i] != ';' && n + 1 < sizeof(simple); i++)
		if (strchr(" \t-_\"'", raw.at[i]) == NULL)
			simple[n++] = (char)ascii_lower((unsigned char)raw.at[i]);
	simple[n] = '\0';
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (strncmp(simple, names[i].begins, strlen(names[i].begins)) == 0)
			return names[i].name;
	return NULL;
}

/* A token, as it came. If it is none, or an unknown one, what it means. */
static void encoding_field(struct mime_fields *f, struct span raw)
{
	struct buf token = { 0 };

	if (f->part->encoding.at != NULL)
		return;
	raw = unfold(f, raw);
	struct rfc822 r = rfc822_of(raw, NULL);
	bool is_token = rfc822_skip(&r) == RFC822_MORE && rfc822_token(&r, &token) == RFC822_END &&
			token.bytes != 0;
	const char *meant = meant_encoding(raw);

	if (meant != NULL && !span_is(buf_span(&token), meant))
		f->part->encoding = keep(f, span_str(meant));
	else if (is_token || meant != NULL)
		f->part->encoding = keep(f, buf_span(&token));
	buf_free(&token);
}

static void disposition_field(struct mime_fields *f, struct span raw)
{
	struct shape_part *p = f->part;
	struct buf token = { 0 };

	if (p->disposition.at != NULL)
		return;
	struct rfc822 r = rfc822_of(unfold(f, raw), NULL);
	enum rfc822_found found = rfc822_skip(&r);
	if (found == RFC822_MORE)
		found = rfc822_token(&r, &token);
	if (token.bytes != 0) {
		p->disposition = keep(f, buf_span(&token));
		if (found == RFC822_MORE)
			params_field(f, &r, &p->disposition_params);
	}
	buf_free(&token);
}

static void language_field(struct mime_fields *f, struct span raw)
{
	struct span list[MIME_PARAMS_MAX];
	struct buf tag = { 0 };
	size_t count = 0;

	if (f->part->language_count != 0)
		return;
	struct rfc822 r = rfc822_of(unfold(f, raw), NULL);
	enum rfc822_found found = rfc822_skip(&r);
	while (found == RFC822_MORE && count < MIME_PARAMS_MAX) {
		buf_reset(&tag);
		found = rfc822_atom(&r, &tag);
		if (found == RFC822_BAD || tag.bytes + SHAPE_STRING_OVERHEAD_BYTES > f->room)
			break;
		list[count++] = keep(f, buf_span(&tag));
		if (found != RFC822_MORE || *r.at != ',')
			break;
		r.at++;
		found = rfc822_skip(&r);
	}
	buf_free(&tag);
	if (count == 0)
		return;
	f->part->languages = arena_alloc(f->arena, count * sizeof(*list));
	memcpy(f->part->languages, list, count * sizeof(*list));
	f->part->language_count = count;
}

/* The hash of an id without the white space that folding puts into it. */
static uint64_t id_hash(struct buf *scratch, const char *at, const char *end)
{
	buf_reset(scratch);
	for (; at < end; at++)
		if (strchr(" \t\r\n", *at) == NULL)
			buf_putc(scratch, *at);
	return XXH64(scratch->at, scratch->bytes, 0);
}

/* "a"@x is a@x (RFC 5256, 3). False: nothing was quoted. */
static bool unquote(struct buf *id)
{
	size_t n = 0;

	if (id->bytes == 0 || memchr(id->at, '"', id->bytes) == NULL)
		return false;
	for (size_t i = 0; i < id->bytes; i++) {
		if (id->at[i] == '\\' && i + 1 < id->bytes)
			i++;
		else if (id->at[i] == '"')
			continue;
		id->at[n++] = id->at[i];
	}
	id->bytes = n;
	return true;
}

struct ids {
	uint64_t at[THREAD_IDS_MAX];
	size_t count, max;
};

/* Of too many, the first stays and the last ones: the nearest says most. */
static void put_hash(struct ids *ids, uint64_t hash)
{
	if (ids->count == ids->max) {
		ids->count--;
		memmove(ids->at + 1, ids->at + 2, (ids->count - 1) * sizeof(*ids->at));
	}
	ids->at[ids->count++] = hash;
}

/* "<>", "<@>", "<null>" and their like are what programs write that have none. */
static bool is_id(const struct buf *id)
{
	bool says_something = false, is_unique = false;

	for (size_t i = 0; i < id->bytes; i++) {
		says_something |= strchr("@.\"\\", id->at[i]) == NULL;
		is_unique |= id->at[i] == '@' || (id->at[i] >= '0' && id->at[i] <= '9');
	}
	return says_something && is_unique;
}

/* A quoted id that is referred to is there as it came, too: so it was stored once. */
static void put_id(struct ids *ids, struct buf *scratch, const char *at, const char *end)
{
	uint64_t hash = id_hash(scratch, at, end);

	if (!is_id(scratch))
		return;
	bool quoted = unquote(scratch);

	if (!quoted || ids->max > 1)
		put_hash(ids, hash);
	if (quoted)
		put_hash(ids, XXH64(scratch->at, scratch->bytes, 0));
}

/* Without brackets, as some programs write it: "a@b (added by c@d)". Other words are no id, but the
 * same in mails that have nothing to do with each other: "unknown". */
static void put_bare_id(struct ids *ids, struct buf *scratch, struct span s)
{
	const char *at = s.at, *end = span_end(s), *behind;

	while (at < end && (*at == ' ' || *at == '\t'))
		at++;
	for (behind = at; behind < end && *behind != ' ' && *behind != '\t';)
		behind++;
	if (memchr(at, '@', (size_t)(behind - at)) != NULL)
		put_id(ids, scratch, at, behind);
}

/* No bytes: there is none left. */
static struct span next_word(struct span *s)
{
	static const char blanks[] = " \t\r\n,";
	const char *at = s->at, *end = s->at + s->bytes, *behind;

	while (at < end && strchr(blanks, *at) != NULL)
		at++;
	for (behind = at; behind < end && strchr(blanks, *behind) == NULL;)
		behind++;
	*s = span_of(behind, (size_t)(end - behind));
	return span_of(at, (size_t)(behind - at));
}

static bool has_digit_before_at(struct span word)
{
	const char *at = memchr(word.at, '@', word.bytes);

	for (const char *c = word.at; at != NULL && c < at; c++)
		if (*c >= '0' && *c <= '9')
			return true;
	return false;
}

/* Who answers a mail with a bare id repeats it so. Where other words stand, or what looks like a
 * mail address ("ann@example.org's message"), there is none. */
static void put_bare_references(struct ids *ids, struct buf *scratch, struct span s)
{
	struct span word, rest = s;

	while ((word = next_word(&rest)).bytes > 0)
		if (!has_digit_before_at(word))
			return;
	while ((word = next_word(&s)).bytes > 0)
		put_id(ids, scratch, word.at, word.at + word.bytes);
}

/* All "<...>" of a field. */
static void ids_field(struct mime_fields *f, struct span s, size_t max, struct shape_hashes *ret)
{
	struct ids ids = { .max = max };
	struct buf id = { 0 };

	if (s.bytes == 0 || ret->count != 0)
		return;
	const char *end = span_end(s);

	for (const char *at = s.at; at < end && (max > 1 || ids.count == 0);) {
		const char *open = memchr(at, '<', (size_t)(end - at));
		const char *close = open == NULL ? NULL : memchr(open, '>', (size_t)(end - open));
		if (close == NULL)
			break;
		put_id(&ids, &id, open + 1, close);
		at = close + 1;
	}
	bool bare = memchr(s.at, '<', s.bytes) == NULL;

	if (bare && max == 1)
		put_bare_id(&ids, &id, s);
	else if (bare)
		put_bare_references(&ids, &id, s);
	buf_free(&id);
	if (ids.count == 0)
		return;
	ret->at = arena_alloc(f->arena, ids.count * sizeof(*ids.at));
	memcpy(ret->at, ids.at, ids.count * sizeof(*ids.at));
	ret->count = ids.count;
}

static void content_field(struct mime_fields *f, struct span name, struct span raw)
{
	struct shape_part *p = f->part;

	if (span_is(name, "type"))
		type_field(f, raw);
	else if (span_is(name, "transfer-encoding"))
		encoding_field(f, raw);
	else if (span_is(name, "id"))
		text_field(f, raw, &p->id);
	else if (span_is(name, "description"))
		text_field(f, raw, &p->description);
	else if (span_is(name, "disposition"))
		disposition_field(f, raw);
	else if (span_is(name, "md5"))
		text_field(f, raw, &p->md5);
	else if (span_is(name, "language"))
		language_field(f, raw);
	else if (span_is(name, "location"))
		text_field(f, raw, &p->location);
}

/* Of these fields the last one counts, as in Dovecot; so they are held until the header ends. Of a
 * date only the line breaks go (RFC 5322, 2.2.3), as elsewhere; a subject is nicer in one line. */
static void latest_field(struct mime_fields *f, enum mime_latest which, struct span raw)
{
	struct span s = unfold_as(f, raw, which == MIME_DATE ? FOLD_KEEPS_SPACE : FOLD_IS_SPACE);

	buf_reset(&f->latest[which]);
	buf_put_span(&f->latest[which], s);
	f->has_latest |= 1U << which;
}

static void envelope_field(struct mime_fields *f, struct span name, struct span raw)
{
	struct shape_envelope *e = f->part->envelope;

	if (span_is(name, "date"))
		latest_field(f, MIME_DATE, raw);
	else if (span_is(name, "subject"))
		latest_field(f, MIME_SUBJECT, raw);
	else if (span_is(name, "from"))
		address_field(f, raw, &e->from);
	else if (span_is(name, "sender"))
		address_field(f, raw, &e->sender);
	else if (span_is(name, "reply-to"))
		address_field(f, raw, &e->reply_to);
	else if (span_is(name, "to"))
		address_field(f, raw, &e->to);
	else if (span_is(name, "cc"))
		address_field(f, raw, &e->cc);
	else if (span_is(name, "bcc"))
		address_field(f, raw, &e->bcc);
	else if (span_is(name, "in-reply-to"))
		latest_field(f, MIME_IN_REPLY_TO, raw);
	else if (span_is(name, "message-id"))
		latest_field(f, MIME_MESSAGE_ID, raw);
	else if (span_is(name, "references") && f->part->parent == NULL)
		ids_field(f, unfold(f, raw), THREAD_IDS_MAX, &f->shape->references);
}

void mime_header_begin(struct mime_fields *f, struct shape_part *part, size_t room)
{
	f->part = part;
	f->room = room;
	f->has_latest = 0;
}

void mime_header_end(struct mime_fields *f)
{
	struct shape_envelope *e = f->part->envelope;
	struct shape *s = f->shape;

	if (e == NULL)
		return;
	struct span *const to[] = { [MIME_DATE] = &e->date,
				    [MIME_SUBJECT] = &e->subject,
				    [MIME_IN_REPLY_TO] = &e->in_reply_to,
				    [MIME_MESSAGE_ID] = &e->message_id };
	for (unsigned i = 0; i < MIME_LATEST_COUNT; i++)
		if ((f->has_latest & 1U << i) != 0)
			*to[i] = keep(f, buf_span(&f->latest[i]));
	if (f->part->parent != NULL)
		return;
	ids_field(f, e->message_id, 1, &s->message_id);
	ids_field(f, e->in_reply_to, THREAD_IDS_MAX, &s->in_reply_to);
}

void mime_fields_free(struct mime_fields *f)
{
	buf_free(&f->scratch);
	for (unsigned i = 0; i < MIME_LATEST_COUNT; i++)
		buf_free(&f->latest[i]);
}

void mime_field(struct mime_fields *f, struct span raw)
{
	const char *colon = raw.bytes == 0 ? NULL : memchr(raw.at, ':', raw.bytes);
	if (colon == NULL)
		return;

	struct span name = span_of(raw.at, (size_t)(colon - raw.at));
	struct span value = span_of(colon + 1, raw.bytes - name.bytes - 1);
	while (name.bytes != 0 && is_wsp(name.at[name.bytes - 1]))
		name.bytes--;
	if (name.bytes > 8 && span_is(span_of(name.at, 8), "content-"))
		content_field(f, span_of(name.at + 8, name.bytes - 8), value);
	else if (f->part->envelope != NULL)
		envelope_field(f, name, value);
}

/* charset'language'%xx (RFC 2231, 4); a boundary is ASCII, whatever the charset. */
static size_t extended_boundary(struct span b, char *text)
{
	size_t n = 0;

	for (int quotes = 0; quotes < 2 && b.bytes != 0;) {
		quotes += *b.at == '\'';
		b = span_of(b.at + 1, b.bytes - 1);
	}
	while (b.bytes != 0 && n < MIME_BOUNDARY_MAX_BYTES) {
		bool escaped = *b.at == '%' && b.bytes > 2 && hex_digit(b.at[1]) >= 0 &&
			       hex_digit(b.at[2]) >= 0;

		text[n++] = escaped ? (char)(hex_digit(b.at[1]) * 16 + hex_digit(b.at[2])) : *b.at;
		b = span_of(b.at + (escaped ? 3 : 1), b.bytes - (escaped ? 3 : 1));
	}
	return n;
}

size_t mime_boundary(const struct shape_params *params, char *text)
{
	struct span b = shape_param(params, "boundary");

	if (b.at == NULL)
		return extended_boundary(shape_param(params, "boundary*"), text);
	if (b.bytes > MIME_BOUNDARY_MAX_BYTES)
		b.bytes = MIME_BOUNDARY_MAX_BYTES;
	if (b.bytes != 0)
		memcpy(text, b.at, b.bytes);
	return b.bytes;
}

enum shape_kind mime_kind(const struct shape_part *p)
{
	if (p->type.at == NULL) {
		bool digest = p->parent != NULL && p->parent->kind == SHAPE_MULTIPART &&
			      span_is(shape_subtype(p->parent), "digest");
		return digest ? SHAPE_MESSAGE : SHAPE_TEXT;
	}
	if (span_is(p->type, "text"))
		return SHAPE_TEXT;
	if (span_is(p->type, "message") &&
	    (span_is(shape_subtype(p), "rfc822") || span_is(shape_subtype(p), "global")))
		return SHAPE_MESSAGE;
	return span_is(p->type, "multipart") ? SHAPE_MULTIPART : SHAPE_LEAF;
}
