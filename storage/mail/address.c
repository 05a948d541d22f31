/* address.c: address lists, recursive descent over storage/mail/rfc822.h.
 *
 * Where an item of the list is broken, it is read again by storage/mail/address_loose.h: "reply to
 * all" must leave nobody out. Of "joe@a.example via List <list@b.example>" the address in angle
 * brackets wins. If there is none at all, what could be read is kept, and what is missing is named
 * (MISSING_MAILBOX, MISSING_DOMAIN, SYNTAX_ERROR), as Dovecot does, since a host of NIL would tell
 * the client that a group begins. */
#include "storage/mail/address.h"

#include "storage/mail/address_loose.h"
#include "storage/mail/rfc822.h"

struct parser {
	struct rfc822 in;
	struct arena *arena;
	struct buf text;    /* the piece at hand */
	struct buf comment; /* the last comment: the name in "a@b (name)" */
	struct buf list;    /* of struct mail_address */
	size_t room;        /* bytes that may still be used */
	bool full;          /* something did not fit: everything after it is left out */
	bool in_group;      /* a beginning was added, its end was not */
};

static void add(struct parser *p, const struct mail_address *a)
{
	size_t bytes = ADDRESS_OVERHEAD_BYTES + a->name.bytes + a->route.bytes + a->mailbox.bytes +
		       a->host.bytes;
	size_t group_end = p->in_group ? ADDRESS_OVERHEAD_BYTES : 0; /* kept free for it */

	if (p->full || bytes + group_end > p->room) {
		p->full = true;
		return;
	}
	p->room -= bytes;
	buf_put(&p->list, a, sizeof(*a));
}

static void group_begin(struct parser *p, struct span name)
{
	p->in_group = true;
	add(p, &(struct mail_address){ .mailbox = name });
	if (p->full)
		p->in_group = false; /* neither beginning nor end */
}

static void group_end(struct parser *p)
{
	if (!p->in_group)
		return;
	bool full = p->full;

	p->full = false; /* its room was kept free */
	p->in_group = false;
	add(p, &(struct mail_address){ { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 } });
	p->full = full;
}

/* What will not fit anyway is not copied: the arena is bounded as the list is. */
static struct span taken(struct parser *p)
{
	if (p->text.bytes > p->room) {
		p->full = true;
		return span_str("");
	}
	return arena_copy(p->arena, buf_span(&p->text));
}

static bool ends_with_dot(const struct buf *b)
{
	return b->bytes != 0 && b->at[b->bytes - 1] == '.';
}

/* Words with dots between them into p->text; words may be quoted (RFC 5322, 4.4). */
static enum rfc822_found local_words(struct parser *p)
{
	enum rfc822_found f = RFC822_MORE;

	buf_reset(&p->text);
	do {
		while (f == RFC822_MORE && *p->in.at == '.') { /* ".joe@example.org" exists */
			p->in.at++;
			buf_putc(&p->text, '.');
			f = rfc822_skip(&p->in);
		}
		if (f == RFC822_MORE)
			f = *p->in.at == '"' ? rfc822_quoted(&p->in, &p->text)
					     : rfc822_dot_atom(&p->in, &p->text);
	} while (f == RFC822_MORE &&
		 (*p->in.at == '.' || (*p->in.at == '"' && ends_with_dot(&p->text))));
	return f;
}

static enum rfc822_found local_part(struct parser *p, struct mail_address *a)
{
	enum rfc822_found f = local_words(p);

	if (f != RFC822_BAD)
		a->mailbox = taken(p);
	return f;
}

static enum rfc822_found domain(struct parser *p, struct mail_address *a)
{
	buf_reset(&p->text);
	enum rfc822_found f = rfc822_domain(&p->in, &p->text);
	if (f != RFC822_BAD)
		a->host = taken(p);
	return f;
}

/* obs-domain-list = "@" domain *(*(CFWS / "," ) [CFWS] "@" domain), then ":" */
static enum rfc822_found route(struct parser *p, struct mail_address *a)
{
	buf_reset(&p->text);
	while (rfc822_at(&p->in, '@')) {
		if (p->text.bytes != 0)
			buf_putc(&p->text, ',');
		buf_putc(&p->text, '@');
		if (rfc822_domain(&p->in, &p->text) != RFC822_MORE)
			return RFC822_BAD;
		while (rfc822_at(&p->in, ',')) {
			p->in.at++;
			if (rfc822_skip(&p->in) != RFC822_MORE)
				return RFC822_BAD;
		}
	}
	if (!rfc822_at(&p->in, ':'))
		return RFC822_BAD;
	p->in.at++;
	a->route = taken(p);
	return rfc822_skip(&p->in);
}

/* "<" [route] local-part "@" domain ">" */
static enum rfc822_found angle_address(struct parser *p, struct mail_address *a)
{
	p->in.at++; /* the '<' */
	enum rfc822_found f = rfc822_skip(&p->in);
	if (f == RFC822_MORE && *p->in.at == '@') {
		f = route(p, a);
		if (f == RFC822_BAD) {
			a->route = span_str("INVALID_ROUTE");
			f = rfc822_skip(&p->in); /* an address may still follow */
		}
	}
	if (f == RFC822_MORE && *p->in.at == '>') { /* "<>" */
		p->in.at++;
		a->mailbox = span_str("MISSING_MAILBOX");
		a->host = span_str("MISSING_DOMAIN");
		return rfc822_skip(&p->in);
	}
	if (f == RFC822_MORE)
		f = local_part(p, a);
	if (f == RFC822_MORE && *p->in.at == '@')
		f = domain(p, a);
	if (f != RFC822_MORE || *p->in.at != '>')
		return RFC822_BAD; /* not closed */
	p->in.at++;
	return rfc822_skip(&p->in);
}

/* [phrase] angle-addr; false if it is not one, then nothing was taken. */
static bool name_address(struct parser *p, struct mail_address *a, enum rfc822_found *f)
{
	const char *start = p->in.at;

	buf_reset(&p->text);
	if (rfc822_phrase(&p->in, &p->text) != RFC822_MORE || *p->in.at != '<') {
		p->in.at = start;
		return false;
	}
	if (p->text.bytes != 0)
		a->name = taken(p);
	*f = angle_address(p, a);
	if (*f == RFC822_BAD)
		a->host = span_str("SYNTAX_ERROR");
	return true;
}

/* The '@' that was reached ends a local part of several words, and not a name. */
static bool is_after_local_part(struct parser *p, const char *start)
{
	struct parser other = { .in = { start, p->in.end, NULL } };

	bool is = rfc822_at(&p->in, '@') && local_words(&other) == RFC822_MORE &&
		  other.in.at == p->in.at;
	buf_free(&other.text);
	return is;
}

/* Words without an address, "Joe Doe": a name. A single word may be a local name, "joe". False if
 * there is more to it, then nothing was taken. */
static bool only_name(struct parser *p, struct mail_address *a, enum rfc822_found *f)
{
	const char *start = p->in.at;
	bool quoted = *start == '"';

	buf_reset(&p->text);
	*f = rfc822_phrase(&p->in, &p->text);
	bool words =
		quoted || (p->text.bytes != 0 && memchr(p->text.at, ' ', p->text.bytes) != NULL);
	if (*f == RFC822_BAD || !words || (quoted && rfc822_at(&p->in, '@')) ||
	    is_after_local_part(p, start)) {
		p->in.at = start;
		return false;
	}
	a->name = taken(p);
	return true;
}

/* [local-part] ["@" domain], and the comment behind it as the name */
static enum rfc822_found plain_address(struct parser *p, struct mail_address *a)
{
	enum rfc822_found f = RFC822_MORE;

	buf_reset(&p->comment);
	if (*p->in.at != '@')
		f = local_part(p, a);
	if (f == RFC822_MORE && *p->in.at == '@')
		f = domain(p, a);
	if (p->comment.bytes != 0 && p->comment.bytes <= p->room)
		a->name = arena_copy(p->arena, buf_span(&p->comment));
	return f;
}

/* A name as it was found in broken text, without its quotes. */
static struct span clean_name(struct parser *p, struct span raw)
{
	buf_reset(&p->text);
	for (size_t i = 0; i < raw.bytes; i++)
		if (raw.at[i] != '"' && raw.at[i] != '\\')
			buf_putc(&p->text, raw.at[i]);
	return p->text.bytes == 0 ? (struct span){ NULL, 0 } : taken(p);
}

static struct span copied(struct parser *p, struct span s)
{
	buf_reset(&p->text);
	buf_put_span(&p->text, s);
	return taken(p);
}

/* Add whatever is recognisably an address in the text; false if nothing is. */
static bool add_loose(struct parser *p, struct span item)
{
	const char *end = span_end(item);
	bool angle = address_has_angle(item);
	struct loose_address found = { .open = false };
	bool any = false;

	while (!p->full && address_find(item, angle, &found)) {
		struct mail_address a = { .name = { NULL, 0 } };

		if (angle || !any) /* else it is a word between addresses */
			a.name = clean_name(p, found.name);
		a.mailbox = copied(p, found.mailbox);
		a.host = copied(p, found.host);
		add(p, &a);
		item = span_of(found.end, (size_t)(end - found.end));
		any = true;
	}
	return any;
}

static bool at_separator(const struct parser *p)
{
	return rfc822_at(&p->in, ',') || rfc822_at(&p->in, ';');
}

/* One item of the list, up to what separates it from the next. */
static enum rfc822_found mailbox(struct parser *p)
{
	const char *start = p->in.at;
	struct mail_address a = { .name = { NULL, 0 } };
	enum rfc822_found f = RFC822_BAD;

	bool angle = name_address(p, &a, &f);
	if (!angle && !only_name(p, &a, &f))
		f = plain_address(p, &a);
	bool nothing = a.name.at == NULL && a.mailbox.at == NULL && a.host.at == NULL;
	bool whole = a.mailbox.at != NULL && a.host.at != NULL && f != RFC822_BAD;
	if (whole)
		address_strip(&a.mailbox, &a.host);
	if (a.mailbox.at == NULL)
		a.mailbox = span_str("MISSING_MAILBOX");
	if (a.host.at == NULL)
		a.host = span_str("MISSING_DOMAIN");
	if ((whole || (angle && f != RFC822_BAD)) && (f == RFC822_END || at_separator(p))) {
		add(p, &a);
		return f;
	}

	/* There is more to it: what follows the address, or all of it is read again. */
	struct span rest = address_item(whole ? p->in.at : start, p->in.end);
	const char *end = span_end(rest);

	if (whole && (angle || !address_has_angle(rest))) {
		add(p, &a);
		add_loose(p, rest);
	} else if (!add_loose(p, span_of(start, (size_t)(end - start))) && !nothing) {
		add(p, &a);
	}
	p->in.at = end;
	return end < p->in.end ? RFC822_MORE : RFC822_END;
}

/* The members of a group, up to its ';' or the end. */
static enum rfc822_found group_members(struct parser *p)
{
	while (!rfc822_at(&p->in, ';')) {
		enum rfc822_found f = RFC822_MORE;

		if (*p->in.at != ',') /* obs-mbox-list: empty members */
			f = mailbox(p);
		if (f == RFC822_MORE && *p->in.at == ',') {
			p->in.at++;
			f = rfc822_skip(&p->in);
		}
		if (f != RFC822_MORE)
			return f;
	}
	p->in.at++;
	return rfc822_skip(&p->in);
}

/* phrase ":" [mailbox-list] ";"; false if it is not one, then nothing was taken. "mailto:" begins a
 * link, not a group. */
static bool group(struct parser *p, enum rfc822_found *f)
{
	const char *start = p->in.at;

	buf_reset(&p->text);
	if (rfc822_phrase(&p->in, &p->text) != RFC822_MORE || *p->in.at != ':' ||
	    span_is(buf_span(&p->text), "mailto")) {
		p->in.at = start;
		return false;
	}
	p->in.at++;
	group_begin(p, taken(p));
	*f = rfc822_skip(&p->in);
	if (*f == RFC822_MORE)
		*f = group_members(p);
	group_end(p);
	return true;
}

/* Items end at commas; semicolons are common, too. */
static void address_list(struct parser *p)
{
	enum rfc822_found f = rfc822_skip(&p->in);

	while (f == RFC822_MORE && !p->full) {
		if (at_separator(p)) {
			p->in.at++;
			f = rfc822_skip(&p->in);
		} else if (!group(p, &f)) {
			f = mailbox(p);
		}
	}
}

/* A list of so many has room for as many as the next power of two. */
static size_t capacity_of(size_t count)
{
	size_t n = count == 0 ? 0 : 1;

	while (n < count)
		n *= 2;
	return n;
}

/* Put the new ones behind what the list has: several To: fields count as one. There may be tens of
 * thousands, so the list is not copied for each. */
static void append(struct parser *p, struct address_list *list)
{
	size_t count = list->count + p->list.bytes / sizeof(struct mail_address);

	if (count == list->count)
		return;
	if (count > capacity_of(list->count)) {
		size_t bytes = capacity_of(count) * sizeof(struct mail_address);
		struct mail_address *at = arena_alloc(p->arena, bytes);

		if (list->count != 0)
			memcpy(at, list->at, list->count * sizeof(*at));
		list->at = at;
	}
	memcpy(list->at + list->count, p->list.at, p->list.bytes);
	list->count = count;
}

size_t address_parse(struct arena *a, struct span value, size_t max_bytes,
		     struct address_list *list)
{
	struct parser p = { .arena = a, .room = max_bytes };
	struct buf closed = { 0 };

	if (list->cut)
		return 0;
	if (value.at != NULL && !address_is_closed(value, &closed))
		value = buf_span(&closed);
	p.in = rfc822_of(value, &p.comment);
	address_list(&p);
	append(&p, list);
	list->cut = p.full;
	buf_free(&closed);
	buf_free(&p.text);
	buf_free(&p.comment);
	buf_free(&p.list);
	return max_bytes - p.room;
}
