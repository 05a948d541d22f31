#include "server/jmap/form/header_form.h"

#include "storage/base/limits.h"
#include "storage/mail/address.h"
#include "storage/mail/date.h"
#include "storage/mail/decode.h"
#include "storage/mail/rfc822.h"

#include <glib.h>

/* ---- fields ---- */

/* One with its folded lines and their end. */
static struct span take_lines(struct span *header)
{
	const char *at = header->at, *end = at + header->bytes;

	do {
		const char *feed = memchr(at, '\n', (size_t)(end - at));
		at = feed == NULL ? end : feed + 1;
	} while (at < end && (*at == ' ' || *at == '\t'));
	struct span lines = span_of(header->at, (size_t)(at - header->at));

	*header = span_of(at, (size_t)(end - at));
	return lines;
}

static struct span without_end(struct span s)
{
	if (s.bytes > 0 && s.at[s.bytes - 1] == '\n')
		s.bytes--;
	if (s.bytes > 0 && s.at[s.bytes - 1] == '\r')
		s.bytes--;
	return s;
}

struct span header_of_mail(struct span mail)
{
	struct span rest = mail;

	while (rest.bytes > 0 && without_end(span_of(rest.at, MIN(rest.bytes, 2))).bytes > 0 &&
	       rest.at[0] != '\n')
		(void)take_lines(&rest);
	return span_of(mail.at, mail.bytes - rest.bytes);
}

/* "Subject : x" was allowed once. */
static struct span without_blanks(struct span s)
{
	while (s.bytes > 0 && (s.at[s.bytes - 1] == ' ' || s.at[s.bytes - 1] == '\t'))
		s.bytes--;
	return s;
}

bool header_field_next(struct span *header, struct header_field *ret)
{
	while (header->bytes > 0) {
		struct span line = without_end(take_lines(header));
		const char *colon = line.bytes == 0 ? NULL : memchr(line.at, ':', line.bytes);

		if (colon == NULL)
			continue;
		ret->name = without_blanks(span_of(line.at, (size_t)(colon - line.at)));
		ret->value = span_of(colon + 1, line.bytes - (size_t)(colon + 1 - line.at));
		if (ret->name.bytes > 0)
			return true;
	}
	return false;
}

/* ---- which form for which field ---- */

static const char *const forms[] = {
	[HEADER_RAW] = "Raw",
	[HEADER_TEXT] = "Text",
	[HEADER_ADDRESSES] = "Addresses",
	[HEADER_GROUPED_ADDRESSES] = "GroupedAddresses",
	[HEADER_MESSAGE_IDS] = "MessageIds",
	[HEADER_DATE] = "Date",
	[HEADER_URLS] = "URLs",
};

bool header_form_named(struct span name, enum header_form *ret)
{
	for (size_t i = 0; i < G_N_ELEMENTS(forms); i++) {
		if (span_eq(name, span_str(forms[i]))) {
			*ret = (enum header_form)i;
			return true;
		}
	}
	return false;
}

/* Those of RFC 5322 and 2369, with the one form that each has beside Raw. */
static const struct {
	const char *name;
	enum header_form form;
} known[] = {
	{ "Subject", HEADER_TEXT },
	{ "Comments", HEADER_TEXT },
	{ "Keywords", HEADER_TEXT },
	{ "From", HEADER_ADDRESSES },
	{ "Sender", HEADER_ADDRESSES },
	{ "Reply-To", HEADER_ADDRESSES },
	{ "To", HEADER_ADDRESSES },
	{ "Cc", HEADER_ADDRESSES },
	{ "Bcc", HEADER_ADDRESSES },
	{ "Resent-From", HEADER_ADDRESSES },
	{ "Resent-Sender", HEADER_ADDRESSES },
	{ "Resent-Reply-To", HEADER_ADDRESSES },
	{ "Resent-To", HEADER_ADDRESSES },
	{ "Resent-Cc", HEADER_ADDRESSES },
	{ "Resent-Bcc", HEADER_ADDRESSES },
	{ "Message-ID", HEADER_MESSAGE_IDS },
	{ "In-Reply-To", HEADER_MESSAGE_IDS },
	{ "References", HEADER_MESSAGE_IDS },
	{ "Resent-Message-ID", HEADER_MESSAGE_IDS },
	{ "Date", HEADER_DATE },
	{ "Resent-Date", HEADER_DATE },
	{ "List-Help", HEADER_URLS },
	{ "List-Unsubscribe", HEADER_URLS },
	{ "List-Subscribe", HEADER_URLS },
	{ "List-Post", HEADER_URLS },
	{ "List-Owner", HEADER_URLS },
	{ "List-Archive", HEADER_URLS },
	{ "Return-Path", HEADER_RAW },
	{ "Received", HEADER_RAW },
};

bool header_form_fits(struct span field, enum header_form form)
{
	if (form == HEADER_RAW)
		return true;
	if (form == HEADER_GROUPED_ADDRESSES)
		form = HEADER_ADDRESSES;
	for (size_t i = 0; i < G_N_ELEMENTS(known); i++)
		if (span_is(field, known[i].name))
			return known[i].form == form;
	return true;
}

/* ---- texts ---- */

json_t *header_text_json(struct span bytes)
{
	struct buf whole = { 0 };

	if (bytes.bytes > 0 && g_utf8_validate_len(bytes.at, bytes.bytes, NULL))
		return json_stringn_nocheck(bytes.at, bytes.bytes);
	for (size_t i = 0; i < bytes.bytes; i++)
		if (bytes.at[i] != '\0')
			buf_putc(&whole, bytes.at[i]);
	char *valid = g_utf8_make_valid(whole.at == NULL ? "" : whole.at, (gssize)whole.bytes);
	json_t *j = json_string(valid);

	g_free(valid);
	buf_free(&whole);
	return j;
}

/* ASCII is normal. GLib sorts marks in square time, and no language has 30 in a row (UAX 15). */
static bool is_worth_normalizing(const char *valid)
{
	enum { MARKS_MAX = 30 };
	unsigned marks = 0;
	bool is_ascii = true;

	for (const char *p = valid; *p != '\0' && marks <= MARKS_MAX; p = g_utf8_next_char(p)) {
		bool is_high = (unsigned char)*p >= 0x80;

		is_ascii = is_ascii && !is_high;
		marks = is_high && g_unichar_ismark(g_utf8_get_char(p)) ? marks + 1 : 0;
	}
	return !is_ascii && marks <= MARKS_MAX;
}

/* Without control characters, in normal form C. */
static json_t *clean_json(const struct buf *utf8)
{
	struct buf text = { 0 };

	for (size_t i = 0; i < utf8->bytes; i++) {
		char c = utf8->at[i] == '\t' ? ' ' : utf8->at[i];

		if ((unsigned char)c >= ' ' && c != 0x7f)
			buf_putc(&text, c);
	}
	char *valid = g_utf8_make_valid(text.at == NULL ? "" : text.at, (gssize)text.bytes);
	char *normal =
		is_worth_normalizing(valid) ? g_utf8_normalize(valid, -1, G_NORMALIZE_NFC) : NULL;
	json_t *j = json_string(g_strstrip(normal != NULL ? normal : valid));

	g_free(normal);
	g_free(valid);
	buf_free(&text);
	return j;
}

static json_t *text_json(struct span value)
{
	struct buf text = { 0 };

	decode_header(value, &text);
	json_t *j = clean_json(&text);
	buf_free(&text);
	return j;
}

/* ---- addresses ---- */

/* What address_parse() puts where something is missing. */
static bool is_missing(struct span s)
{
	return s.at == NULL || span_eq(s, span_str("MISSING_MAILBOX")) ||
	       span_eq(s, span_str("MISSING_DOMAIN")) || span_eq(s, span_str("SYNTAX_ERROR"));
}

static json_t *address_json(const struct mail_address *a)
{
	struct buf email = { 0 };

	if (!is_missing(a->mailbox))
		buf_put_span(&email, a->mailbox);
	if (!is_missing(a->host)) {
		buf_putc(&email, '@');
		buf_put_span(&email, a->host);
	}
	json_t *j = json_pack("{s:o, s:o}", "name",
			      a->name.bytes == 0 ? json_null() : text_json(a->name), "email",
			      header_text_json(buf_span(&email)));
	buf_free(&email);
	return j;
}

static json_t *group_json(json_t *name)
{
	return json_pack("{s:o, s:[]}", "name", name, "addresses");
}

/* Groups, and what stands between them as groups without a name. */
static json_t *groups_json(const struct address_list *list)
{
	json_t *groups = json_array();
	json_t *open = NULL; /* the one that goes on */

	for (size_t i = 0; i < list->count; i++) {
		const struct mail_address *a = &list->at[i];
		bool edge = a->host.at == NULL;

		if (edge)
			open = NULL;
		if (edge && a->mailbox.at == NULL)
			continue;
		if (open == NULL) {
			open = group_json(edge ? text_json(a->mailbox) : json_null());
			(void)json_array_append_new(groups, open);
		}
		if (!edge)
			(void)json_array_append_new(json_object_get(open, "addresses"),
						    address_json(a));
	}
	return groups;
}

static json_t *addresses_json(struct span value, bool grouped)
{
	struct arena arena;
	struct address_list list = { .at = NULL };

	arena_init(&arena);
	(void)address_parse(&arena, value, EMAIL_HEADER_MAX_BYTES, &list);
	json_t *j = grouped ? groups_json(&list) : json_array();

	for (size_t i = 0; !grouped && i < list.count; i++)
		if (list.at[i].host.at != NULL)
			(void)json_array_append_new(j, address_json(&list.at[i]));
	arena_free(&arena);
	return j;
}

/* ---- what stands in angle brackets ---- */

/* The next one, without blanks; false: there is none, or something else. */
static bool take_angle(struct rfc822 *r, struct buf *ret)
{
	if (!rfc822_at(r, '<'))
		return false;
	buf_reset(ret);
	for (r->at++; r->at < r->end && *r->at != '>'; r->at++)
		if ((unsigned char)*r->at > ' ')
			buf_putc(ret, *r->at);
	if (r->at == r->end)
		return false;
	r->at++;
	(void)rfc822_skip(r);
	return true;
}

/* null, if it is no list of them. */
static json_t *angles_json(struct span value, bool commas)
{
	struct rfc822 r = rfc822_of(value, NULL);
	struct buf one = { 0 };
	json_t *list = json_array();

	(void)rfc822_skip(&r);
	while (take_angle(&r, &one)) {
		(void)json_array_append_new(list, header_text_json(buf_span(&one)));
		while (commas && rfc822_at(&r, ',')) {
			r.at++;
			(void)rfc822_skip(&r);
		}
	}
	buf_free(&one);
	if (r.at == r.end && json_array_size(list) > 0)
		return list;
	json_decref(list);
	return json_null();
}

/* ---- dates ---- */

static json_t *date_json(struct span value)
{
	struct mail_date d;

	if (mail_date_parse(value, &d) < 0)
		return json_null();
	int minutes = d.zone_minutes;
	GDateTime *utc = g_date_time_new_from_unix_utc(d.unix_seconds + 60 * minutes);

	if (utc == NULL)
		return json_null(); /* not within the years that can be written */
	char *local = g_date_time_format(utc, "%Y-%m-%dT%H:%M:%S");
	unsigned east = (unsigned)(minutes < 0 ? -minutes : minutes);
	json_t *j = minutes == 0 ? json_sprintf("%sZ", local)
				 : json_sprintf("%s%c%02u:%02u", local, minutes < 0 ? '-' : '+',
						east / 60, east % 60);

	g_free(local);
	g_date_time_unref(utc);
	return j;
}

json_t *header_form_json(struct span value, enum header_form form)
{
	switch (form) {
	case HEADER_RAW: return header_text_json(value);
	case HEADER_TEXT: return text_json(value);
	case HEADER_ADDRESSES: return addresses_json(value, false);
	case HEADER_GROUPED_ADDRESSES: return addresses_json(value, true);
	case HEADER_MESSAGE_IDS: return angles_json(value, false);
	case HEADER_URLS: return angles_json(value, true);
	case HEADER_DATE: return date_json(value);
	}
	return json_null();
}
