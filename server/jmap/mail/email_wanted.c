#include "server/jmap/mail/email_wanted.h"

#include <assert.h>
#include <glib.h>

struct named {
	const char *name;
	unsigned bit;
};

static const struct named email_properties[] = {
	{ "id", EMAIL_ID },
	{ "blobId", EMAIL_BLOB_ID },
	{ "threadId", EMAIL_THREAD_ID },
	{ "mailboxIds", EMAIL_MAILBOX_IDS },
	{ "keywords", EMAIL_KEYWORDS },
	{ "size", EMAIL_SIZE },
	{ "receivedAt", EMAIL_RECEIVED_AT },
	{ "headers", EMAIL_HEADERS },
	{ "hasAttachment", EMAIL_HAS_ATTACHMENT },
	{ "preview", EMAIL_PREVIEW },
	{ "bodyStructure", EMAIL_BODY_STRUCTURE },
	{ "textBody", EMAIL_TEXT_BODY },
	{ "htmlBody", EMAIL_HTML_BODY },
	{ "attachments", EMAIL_ATTACHMENTS },
	{ "bodyValues", EMAIL_BODY_VALUES },
	{ NULL, 0 },
};

static const struct named part_properties[] = {
	{ "partId", PART_ID },
	{ "blobId", PART_BLOB_ID },
	{ "size", PART_SIZE },
	{ "headers", PART_HEADERS },
	{ "name", PART_NAME },
	{ "type", PART_TYPE },
	{ "charset", PART_CHARSET },
	{ "disposition", PART_DISPOSITION },
	{ "cid", PART_CID },
	{ "language", PART_LANGUAGE },
	{ "location", PART_LOCATION },
	{ "subParts", PART_SUB_PARTS },
	{ NULL, 0 },
};

/* Properties of an Email that stand for a field (4.1.3). */
static const struct {
	const char *property, *field;
	enum header_form form;
} shortcuts[] = {
	{ "messageId", "Message-ID", HEADER_MESSAGE_IDS },
	{ "inReplyTo", "In-Reply-To", HEADER_MESSAGE_IDS },
	{ "references", "References", HEADER_MESSAGE_IDS },
	{ "sender", "Sender", HEADER_ADDRESSES },
	{ "from", "From", HEADER_ADDRESSES },
	{ "to", "To", HEADER_ADDRESSES },
	{ "cc", "Cc", HEADER_ADDRESSES },
	{ "bcc", "Bcc", HEADER_ADDRESSES },
	{ "replyTo", "Reply-To", HEADER_ADDRESSES },
	{ "subject", "Subject", HEADER_TEXT },
	{ "sentAt", "Date", HEADER_DATE },
};

/* What counts if the client does not say. */
static const char *const email_default[] = {
	"id",         "blobId",     "threadId",      "mailboxIds",
	"keywords",   "size",       "receivedAt",    "messageId",
	"inReplyTo",  "references", "sender",        "from",
	"to",         "cc",         "bcc",           "replyTo",
	"subject",    "sentAt",     "hasAttachment", "preview",
	"bodyValues", "textBody",   "htmlBody",      "attachments",
};

static unsigned bit_of(const struct named *properties, const char *name)
{
	while (properties->name != NULL && strcmp(properties->name, name) != 0)
		properties++;
	return properties->bit;
}

/* Orders field names by length first, because most comparisons end there. */
static int compare_names(struct span a, struct span b)
{
	if (a.bytes != b.bytes)
		return a.bytes < b.bytes ? -1 : 1;
	for (size_t i = 0; i < a.bytes; i++) {
		int order =
			ascii_lower((unsigned char)a.at[i]) - ascii_lower((unsigned char)b.at[i]);

		if (order != 0)
			return order;
	}
	return 0;
}

/* Returns the index of the first property that does not sort before `h`. */
static size_t lower_bound(const struct headers_wanted *w, const struct header_wanted *h)
{
	size_t low = 0, high = w->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		const struct header_wanted *m = &w->at[middle];
		int order = compare_names(m->field, h->field);

		if (order == 0)
			order = m->form != h->form ? (int)m->form - (int)h->form : m->all - h->all;
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

size_t headers_wanted_find(const struct headers_wanted *w, struct span field)
{
	static_assert(HEADER_RAW == 0, "no form sorts before HEADER_RAW");
	size_t i = lower_bound(w, &(struct header_wanted){ .field = field, .form = HEADER_RAW });

	return i < w->count && span_eq_nocase(w->at[i].field, field) ? i : w->count;
}

static void add_header(struct headers_wanted *to, struct arena *a, struct header_wanted h)
{
	size_t i = lower_bound(to, &h);

	to->at = arena_more(a, to->at, to->count, sizeof(*to->at));
	memmove(&to->at[i + 1], &to->at[i], (to->count++ - i) * sizeof(*to->at));
	to->at[i] = h;
}

/* Takes ":all" or ":asDate" from the end. */
static bool take_suffix(struct span *name, struct span *ret)
{
	const char *colon = name->bytes == 0 ? NULL : memrchr(name->at, ':', name->bytes);

	if (colon == NULL)
		return false;
	*ret = span_of(colon + 1, name->bytes - (size_t)(colon + 1 - name->at));
	name->bytes = (size_t)(colon - name->at);
	return true;
}

static bool is_field_name(struct span s)
{
	for (size_t i = 0; i < s.bytes; i++)
		if (s.at[i] < '!' || s.at[i] > '~' || s.at[i] == ':')
			return false;
	return s.bytes > 0;
}

/* header:NAME[:asFORM][:all] */
static bool parse_header(const char *property, struct header_wanted *ret)
{
	const char *begin = "header:";
	struct span name = span_str(property), suffix;

	if (!g_str_has_prefix(property, begin))
		return false;
	name.at += strlen(begin);
	name.bytes -= strlen(begin);
	*ret = (struct header_wanted){ .property = property, .form = HEADER_RAW };
	struct span whole = name;

	if (take_suffix(&name, &suffix) && span_eq(suffix, span_str("all"))) {
		ret->all = true;
		whole = name;
	}
	name = whole;
	if (take_suffix(&name, &suffix)) {
		if (suffix.bytes < 2 || memcmp(suffix.at, "as", 2) != 0 ||
		    !header_form_named(span_of(suffix.at + 2, suffix.bytes - 2), &ret->form))
			return false;
	}
	ret->field = name;
	return is_field_name(name);
}

static bool read_header(const char *property, struct header_wanted *ret)
{
	return parse_header(property, ret) && header_form_fits(ret->field, ret->form);
}

static bool read_shortcut(const char *property, struct header_wanted *ret)
{
	for (size_t i = 0; i < G_N_ELEMENTS(shortcuts); i++) {
		if (strcmp(shortcuts[i].property, property) == 0) {
			*ret = (struct header_wanted){ .property = shortcuts[i].property,
						       .field = span_str(shortcuts[i].field),
						       .form = shortcuts[i].form };
			return true;
		}
	}
	return false;
}

bool header_wanted_read(const char *property, struct header_wanted *ret)
{
	return read_shortcut(property, ret) || read_header(property, ret);
}

bool header_workaround_read(const char *property, struct header_wanted *ret)
{
	const size_t prefix_bytes = strlen("List-");

	if (!parse_header(property, ret) || ret->form != HEADER_TEXT)
		return false;
	return span_is(ret->field, "Return-Path") ||
	       (ret->field.bytes > prefix_bytes &&
		span_is(span_of(ret->field.at, prefix_bytes), "List-"));
}

bool email_is_of_content(const char *property)
{
	struct header_wanted h;

	return bit_of(email_properties, property) >= EMAIL_HEADERS ||
	       header_wanted_read(property, &h);
}

bool email_want(const char *property, struct arena *a, struct email_wanted *w)
{
	unsigned bit = bit_of(email_properties, property);
	struct header_wanted h;

	w->email |= bit;
	if (bit != 0)
		return true;
	if (!header_wanted_read(property, &h) &&
	    !(w->has_workarounds && header_workaround_read(property, &h)))
		return false;
	add_header(&w->headers, a, h);
	return true;
}

static bool want_part(const char *property, struct arena *a, struct email_wanted *w)
{
	unsigned bit = bit_of(part_properties, property);
	struct header_wanted h;

	w->part |= bit;
	if (bit != 0)
		return true;
	if (!read_header(property, &h))
		return false;
	add_header(&w->part_headers, a, h);
	return true;
}

typedef bool want_fn(const char *property, struct arena *a, struct email_wanted *w);

static const char *read_list(const json_t *list, want_fn *want, struct arena *a,
			     struct email_wanted *w)
{
	size_t i;
	json_t *one;

	json_array_foreach (list, i, one)
		if (!want(json_string_value(one), a, w))
			return json_string_value(one);
	return NULL;
}

const char *email_wanted_read(const json_t *arguments, bool has_workarounds, struct arena *a,
			      struct email_wanted *ret)
{
	const json_t *names = json_object_get(arguments, "properties");
	const json_t *of_parts = json_object_get(arguments, "bodyProperties");

	*ret = (struct email_wanted){ .part = of_parts == NULL ? PART_DEFAULT : 0,
				      .has_workarounds = has_workarounds };
	for (size_t i = 0; names == NULL && i < G_N_ELEMENTS(email_default); i++)
		(void)email_want(email_default[i], a, ret);
	const char *bad = read_list(names, email_want, a, ret);

	if (bad == NULL)
		bad = read_list(of_parts, want_part, a, ret);
	ret->text_values = json_is_true(json_object_get(arguments, "fetchTextBodyValues"));
	ret->html_values = json_is_true(json_object_get(arguments, "fetchHTMLBodyValues"));
	ret->all_values = json_is_true(json_object_get(arguments, "fetchAllBodyValues"));
	ret->value_max_bytes =
		(uint64_t)json_integer_value(json_object_get(arguments, "maxBodyValueBytes"));
	return bad;
}
