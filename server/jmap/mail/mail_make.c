#include "server/jmap/mail/mail_make.h"

#include "server/jmap/form/header_form.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/form/reference.h"
#include "server/jmap/mail/email_wanted.h"
#include "storage/base/limits.h"
#include "storage/mail/date.h"
#include "storage/mail/mail_build.h"

#include <glib.h>
#include <string.h>

struct maker {
	const json_t *email;
	const struct mail_blobs *blobs;
	uint64_t room;      /* for so many bytes more */
	size_t header_room; /* likewise, for the fields of the mail and its parts */
	size_t part_count;
	json_t *fields; /* that the mail has: their names in lower case */
	bool is_root;   /* the next part is the mail itself, whose fields stand with the mail's */
	struct buf *out;
	json_t *wrong; /* a set of property names */
	bool is_too_large;
	bool has_workarounds;
};

static const char *text_of(const json_t *object, const char *member)
{
	return json_string_value(json_object_get(object, member));
}

/* NULL: it is missing, or null. */
static const json_t *member_of(const json_t *object, const char *member)
{
	const json_t *value = json_object_get(object, member);

	return json_is_null(value) ? NULL : value;
}

/* ---- header fields ---- */

static bool put_addresses(struct buf *value, const json_t *list)
{
	const json_t *one;
	size_t i;

	json_array_foreach (list, i, one) {
		const char *email = text_of(one, "email");

		if (email == NULL ||
		    (member_of(one, "name") != NULL && text_of(one, "name") == NULL))
			return false;
		if (i > 0)
			buf_puts(value, ", ");
		mail_put_address(value, text_of(one, "name"), email);
	}
	return json_is_array(list);
}

static bool put_groups(struct buf *value, const json_t *list)
{
	const json_t *one;
	size_t i;

	json_array_foreach (list, i, one) {
		const char *name = text_of(one, "name");

		if (i > 0)
			buf_puts(value, ", ");
		if (name != NULL) {
			mail_put_phrase(value, name);
			buf_puts(value, ": ");
		}
		if (!put_addresses(value, json_object_get(one, "addresses")))
			return false;
		if (name != NULL)
			buf_putc(value, ';');
	}
	return json_is_array(list);
}

/* Ids and URLs, in angle brackets. */
static bool put_angles(struct buf *value, const json_t *list, const char *between)
{
	const json_t *one;
	size_t i;

	json_array_foreach (list, i, one) {
		const char *text = json_string_value(one);

		if (text == NULL || strpbrk(text, "<> \r\n") != NULL)
			return false;
		buf_printf(value, "%s<%s>", i > 0 ? between : "", text);
	}
	return json_is_array(list);
}

static bool put_date(struct buf *out, const char *name, const json_t *date)
{
	const char *text = json_string_value(date);
	GDateTime *at = text == NULL ? NULL : g_date_time_new_from_iso8601(text, NULL);

	if (at == NULL)
		return false;
	bool is_good = g_date_time_get_year(at) >= 1900 &&
		       g_date_time_get_year(at) < 9999; /* RFC 5322 3.3 */

	if (is_good)
		mail_field_date(out, name, g_date_time_to_unix(at),
				(int)(g_date_time_get_utc_offset(at) / G_TIME_SPAN_MINUTE));
	g_date_time_unref(at);
	return is_good;
}

static bool put_one(struct maker *m, const struct header_wanted *h, const json_t *value)
{
	char *name = g_strndup(h->field.at, h->field.bytes);
	const char *text = json_string_value(value);
	struct buf raw = { 0 };
	bool good = text != NULL;

	switch (h->form) {
	case HEADER_RAW:
		if (good)
			mail_field_verbatim(m->out, name, text);
		break;
	case HEADER_TEXT:
		if (good)
			mail_field_text(m->out, name, text);
		break;
	case HEADER_DATE: good = put_date(m->out, name, value); break;
	case HEADER_ADDRESSES: good = put_addresses(&raw, value); break;
	case HEADER_GROUPED_ADDRESSES: good = put_groups(&raw, value); break;
	case HEADER_MESSAGE_IDS: good = put_angles(&raw, value, " "); break;
	case HEADER_URLS: good = put_angles(&raw, value, ", "); break;
	}
	if (good && raw.bytes > 0) { /* an empty list is no field */
		buf_putc(&raw, '\0');
		mail_field_raw(m->out, name, raw.at);
	}
	buf_free(&raw);
	g_free(name);
	return good;
}

static bool put_field(struct maker *m, const struct header_wanted *h, const json_t *value)
{
	const json_t *one;
	size_t i;
	bool good = true;
	size_t name_bytes = h->field.bytes * MAX(json_array_size(value) * h->all, 1);

	if (name_bytes > m->header_room)
		return false;
	m->header_room -= name_bytes;
	if (!jmap_weigh(value, &m->header_room))
		return false;
	if (!h->all)
		return json_is_null(value) || put_one(m, h, value);
	json_array_foreach (value, i, one)
		good = good && put_one(m, h, one);
	return good && json_is_array(value);
}

/* Fields that say how the body is made are the parts', and how it is encoded is ours. */
static bool may_have(const struct header_wanted *h, bool is_part)
{
	bool is_content =
		h->field.bytes > 8 && g_ascii_strncasecmp(h->field.at, "Content-", 8) == 0;

	return is_part ? !span_is(h->field, "Content-Transfer-Encoding") : !is_content;
}

/* False: `fields` has it already. */
static bool is_new(json_t *fields, struct span field)
{
	char *name = g_ascii_strdown(field.at, (gssize)field.bytes);
	bool is_there = json_object_get(fields, name) != NULL;

	(void)json_object_set_new(fields, name, json_true());
	g_free(name);
	return !is_there;
}

static bool has_field(const struct maker *m, const char *lower)
{
	return json_object_get(m->fields, lower) != NULL;
}

/* Those that stand for no field. */
static bool is_other_property(const char *name)
{
	static const char *const all[] = {
		"mailboxIds",    "keywords", "receivedAt", "bodyValues",
		"bodyStructure", "textBody", "htmlBody",   "attachments"
	};

	for (size_t i = 0; i < G_N_ELEMENTS(all); i++)
		if (strcmp(all[i], name) == 0)
			return true;
	return false;
}

static void put_header(struct maker *m)
{
	const char *property;
	json_t *value;

	json_object_foreach ((json_t *)(uintptr_t)m->email, property, value) {
		struct header_wanted h;

		if (json_is_null(value) || is_other_property(property))
			continue;
		bool is_field = header_wanted_read(property, &h) ||
				(m->has_workarounds && header_workaround_read(property, &h));

		if (!is_field || !may_have(&h, false) || !is_new(m->fields, h.field) ||
		    !put_field(m, &h, value))
			property_add(m->wrong, property);
	}
}

static void put_missing_fields(struct maker *m, const char *host)
{
	if (!has_field(m, "message-id"))
		mail_field_message_id(m->out, host);
	if (!has_field(m, "date"))
		mail_field_date(m->out, "Date", g_get_real_time() / G_USEC_PER_SEC, 0);
	if (!has_field(m, "mime-version"))
		buf_puts(m->out, "MIME-Version: 1.0\r\n");
}

/* ---- parts ---- */

/* What a part may have, beside header fields; how it looks, and the field that it stands for. */
static const struct member {
	const char *name;
	json_type type;
	const char *field;
} members[] = {
	{ "partId", JSON_STRING, NULL },
	{ "blobId", JSON_STRING, NULL },
	{ "size", JSON_INTEGER, NULL },
	{ "subParts", JSON_ARRAY, NULL },
	{ "type", JSON_STRING, "Content-Type" },
	{ "charset", JSON_STRING, "Content-Type" },
	{ "name", JSON_STRING, "Content-Disposition" },
	{ "disposition", JSON_STRING, "Content-Disposition" },
	{ "cid", JSON_STRING, "Content-ID" },
	{ "language", JSON_ARRAY, "Content-Language" },
	{ "location", JSON_STRING, "Content-Location" },
};

static bool is_member(const char *name, const json_t *value)
{
	for (size_t i = 0; strcmp(name, "language") == 0 && i < json_array_size(value); i++)
		if (!json_is_string(json_array_get(value, i)))
			return false;
	for (size_t i = 0; i < G_N_ELEMENTS(members); i++)
		if (strcmp(members[i].name, name) == 0)
			return json_typeof(value) == members[i].type;
	return false;
}

/* Returns true if the member's value becomes part of a header field. */
static bool is_written(const char *name)
{
	for (size_t i = 0; i < G_N_ELEMENTS(members); i++)
		if (strcmp(members[i].name, name) == 0)
			return members[i].field != NULL;
	return false;
}

/* Append the fields that it names itself. False: something in it is wrong, or said twice. */
static bool put_part_fields(struct maker *m, const json_t *part, struct buf *fields)
{
	json_t *said = m->is_root ? json_incref(m->fields) : json_object(), *value;
	bool good = json_is_object(part);
	struct buf *out = m->out;
	const char *name;

	m->is_root = false;
	m->out = fields;
	for (const struct member *k = members; k < members + G_N_ELEMENTS(members); k++)
		if (k->field != NULL && member_of(part, k->name) != NULL)
			(void)is_new(said, span_str(k->field));
	json_object_foreach ((json_t *)(uintptr_t)part, name, value) {
		struct header_wanted h;

		if (!good || json_is_null(value))
			continue;
		if (g_str_has_prefix(name, "header:"))
			good = header_wanted_read(name, &h) && may_have(&h, true) &&
			       is_new(said, h.field) && put_field(m, &h, value);
		else
			good = is_member(name, value) &&
			       (!is_written(name) || jmap_weigh(value, &m->header_room));
	}
	m->out = out;
	json_decref(said);
	return good;
}

/* The value of one of these fields; .at NULL: it is not there. */
static struct span field_of(struct span fields, const char *name)
{
	struct header_field f;

	while (header_field_next(&fields, &f))
		if (span_is(f.name, name))
			return f.value;
	return (struct span){ NULL, 0 };
}

/* Is there room for so much more? */
static bool take_room(struct maker *m, size_t bytes)
{
	if (bytes > m->room)
		m->is_too_large = true;
	else
		m->room -= bytes;
	return !m->is_too_large;
}

/* The text of a bodyValue, which is whole; NULL: there is none. */
static const char *value_of(const struct maker *m, const char *id)
{
	const json_t *v = json_object_get(json_object_get(m->email, "bodyValues"), id);

	if (json_is_true(json_object_get(v, "isEncodingProblem")) ||
	    json_is_true(json_object_get(v, "isTruncated")))
		return NULL;
	return text_of(v, "value");
}

/* Its text in bodyValues, or its blob. False: it has neither. */
static bool set_content(struct maker *m, struct mail_part *p, const json_t *part)
{
	const char *id = text_of(part, "partId"), *blob = text_of(part, "blobId");

	if ((id != NULL) == (blob != NULL))
		return false;
	const char *text = id == NULL ? NULL : value_of(m, id);
	struct span bytes = text != NULL   ? span_str(text)
			    : blob != NULL ? m->blobs->get(m->blobs->data, blob)
					   : (struct span){ NULL, 0 };

	if (bytes.at == NULL || !take_room(m, bytes.bytes))
		return false;
	if (text != NULL)
		mail_part_set_text(p, bytes);
	else
		mail_part_set_bytes(p, bytes);
	return true;
}

static void set_languages(struct mail_part *p, const json_t *languages)
{
	const json_t *one;
	struct buf all = { 0 };
	size_t i;

	json_array_foreach (languages, i, one)
		buf_printf(&all, "%s%s", i > 0 ? ", " : "", json_string_value(one));
	buf_putc(&all, '\0');
	if (all.bytes > 1)
		mail_part_set_field(p, "Content-Language", all.at);
	buf_free(&all);
}

static void set_fields(struct mail_part *p, const json_t *part, struct span own)
{
	const char *cid = text_of(part, "cid"), *location = text_of(part, "location");
	const char *charset = text_of(part, "charset");
	struct header_field f;

	mail_part_set_file(p, text_of(part, "disposition"), text_of(part, "name"));
	if (cid != NULL)
		mail_part_set_id(p, cid);
	if (location != NULL)
		mail_part_set_field(p, "Content-Location", location);
	if (charset != NULL && text_of(part, "blobId") != NULL) /* texts have ours */
		mail_part_set_charset(p, charset);
	set_languages(p, json_object_get(part, "language"));
	while (header_field_next(&own, &f))
		if (!span_is(f.name, "Content-Type")) /* new_part() */
			mail_part_add_raw(p, f.name, f.value);
}

/* Of the type that it names, by its member or by its field; else of `type`. */
static struct mail_part *new_part(const json_t *part, struct span fields, const char *type)
{
	struct span field = field_of(fields, "Content-Type");

	if (text_of(part, "type") != NULL)
		return mail_part_new(text_of(part, "type"));
	if (field.at == NULL)
		return mail_part_new(json_array_size(json_object_get(part, "subParts")) > 0
					     ? "multipart/mixed"
					     : type);
	char *said = g_strstrip(g_strndup(field.at, field.bytes));
	struct mail_part *p = mail_part_new(said);

	g_free(said);
	return p;
}

static struct mail_part *make_part(struct maker *m, const json_t *part, const char *type);

/* False: one of those below it is wrong. */
static bool add_parts(struct maker *m, struct mail_part *to, const json_t *parts)
{
	const json_t *one;
	size_t i;

	json_array_foreach (parts, i, one) {
		struct mail_part *p = make_part(m, one, "text/plain");

		if (p == NULL)
			return false;
		mail_part_add(to, p);
	}
	return true;
}

/* NULL: it is wrong. */
static struct mail_part *make_part(struct maker *m, const json_t *part, const char *type)
{
	struct buf fields = { 0 };

	if (++m->part_count > JMAP_NEW_PARTS_MAX)
		m->is_too_large = true;
	bool good = !m->is_too_large && put_part_fields(m, part, &fields);
	struct mail_part *p = good ? new_part(part, buf_span(&fields), type) : NULL;
	const json_t *below = json_object_get(part, "subParts");

	if (p != NULL && mail_part_has_parts(p))
		good = text_of(part, "partId") == NULL && text_of(part, "blobId") == NULL &&
		       add_parts(m, p, below);
	else if (p != NULL)
		good = json_array_size(below) == 0 && set_content(m, p, part);
	if (p != NULL && good)
		set_fields(p, part, buf_span(&fields));
	else
		mail_part_free(p);
	buf_free(&fields);
	return good ? p : NULL;
}

/* One or several parts as one: a multipart, if it needs one. NULL members are left out. */
static struct mail_part *join(const char *type, struct mail_part **parts, size_t count)
{
	struct mail_part *only = NULL, *all;
	size_t there = 0;

	for (size_t i = 0; i < count; i++) {
		there += parts[i] != NULL;
		only = parts[i] != NULL ? parts[i] : only;
	}
	if (there < 2)
		return only;
	all = mail_part_new(type);
	for (size_t i = 0; i < count; i++)
		if (parts[i] != NULL)
			mail_part_add(all, parts[i]);
	return all;
}

/* A part also fails if there is no room for it. */
static void blame_part(struct maker *m, const char *property)
{
	if (!m->is_too_large)
		property_add(m->wrong, property);
}

/* Of textBody, htmlBody or attachments; NULL: it is missing, or no list. */
static const json_t *list_of(struct maker *m, const char *property)
{
	const json_t *list = member_of(m->email, property);

	if (list != NULL && !json_is_array(list))
		property_add(m->wrong, property);
	return json_array_size(list) == 0 ? NULL : list;
}

/* The one part of textBody or htmlBody; NULL: there is none, or it is wrong. */
static struct mail_part *make_text(struct maker *m, const char *property, const char *type)
{
	const json_t *list = list_of(m, property);
	const char *said = text_of(json_array_get(list, 0), "type");

	if (list == NULL)
		return NULL;
	bool good =
		json_array_size(list) == 1 && (said == NULL || g_ascii_strcasecmp(said, type) == 0);
	struct mail_part *p = good ? make_part(m, json_array_get(list, 0), type) : NULL;

	if (p == NULL)
		blame_part(m, property);
	return p;
}

/* A picture that the HTML shows belongs beside that (RFC 2387). */
static bool is_related(const json_t *file)
{
	const char *disposition = text_of(file, "disposition");

	return text_of(file, "cid") != NULL &&
	       (disposition == NULL || g_ascii_strcasecmp(disposition, "inline") == 0);
}

/* Without a disposition a text would be read as a part of the body. */
static struct mail_part *make_file(struct maker *m, const json_t *file, bool is_inline)
{
	struct mail_part *p = make_part(m, file, "application/octet-stream");

	if (p == NULL)
		blame_part(m, "attachments");
	if (p != NULL && text_of(file, "disposition") == NULL &&
	    (text_of(file, "name") != NULL || !mail_part_has_disposition(p)))
		mail_part_set_file(p, is_inline ? "inline" : "attachment", text_of(file, "name"));
	return p;
}

/* mixed(alternative(text, related(html, pictures)), files), without what is not needed. */
static struct mail_part *make_flat(struct maker *m)
{
	const json_t *files = list_of(m, "attachments"), *one;
	size_t count = json_array_size(files), i;

	m->is_root =
		count + (list_of(m, "textBody") != NULL) + (list_of(m, "htmlBody") != NULL) == 1;
	struct mail_part *forms[2] = { make_text(m, "textBody", "text/plain") };
	struct mail_part **mixed = g_new0(struct mail_part *, count + 1);
	struct mail_part **related = g_new0(struct mail_part *, count + 1);

	related[0] = make_text(m, "htmlBody", "text/html");
	json_array_foreach (files, i, one) {
		bool is_inline = related[0] != NULL && is_related(one);

		(is_inline ? related : mixed)[i + 1] = make_file(m, one, is_inline);
	}
	forms[1] = join("multipart/related; type=\"text/html\"", related, count + 1);
	mixed[0] = join("multipart/alternative", forms, 2);
	struct mail_part *all = join("multipart/mixed", mixed, count + 1);

	g_free(related);
	g_free(mixed);
	if (all != NULL)
		return all;
	all = mail_part_new("text/plain");
	mail_part_set_text(all, span_str(""));
	return all;
}

static struct mail_writer *make(struct maker *m, const char *host)
{
	const json_t *structure = member_of(m->email, "bodyStructure");
	struct mail_part *root;

	put_header(m);
	if (structure != NULL &&
	    (list_of(m, "textBody") != NULL || list_of(m, "htmlBody") != NULL ||
	     list_of(m, "attachments") != NULL))
		property_add(m->wrong, "bodyStructure");
	m->is_root = true;
	root = structure == NULL ? make_flat(m) : make_part(m, structure, "text/plain");
	if (root == NULL)
		blame_part(m, "bodyStructure");
	if (m->is_too_large || json_object_size(m->wrong) > 0) {
		mail_part_free(root);
		return NULL;
	}
	put_missing_fields(m, host);
	return mail_writer_new(root);
}

struct mail_writer *mail_make(const json_t *email, const struct mail_options *o,
			      const struct mail_blobs *blobs, json_t *wrong, struct buf *out)
{
	struct maker m = { .email = email,
			   .blobs = blobs,
			   .room = blobs->max_bytes,
			   .header_room = EMAIL_HEADER_MAX_BYTES,
			   .out = out,
			   .wrong = wrong,
			   .has_workarounds = o->has_workarounds };

	m.fields = json_object();
	struct mail_writer *writer = make(&m, o->host);

	json_decref(m.fields);
	return writer;
}

/* ---- blobs ---- */

static void add_blobs(const json_t *part, json_t *all)
{
	const char *blob = text_of(part, "blobId");
	const json_t *one;
	size_t i;

	if (blob != NULL)
		(void)json_object_set_new(all, blob, json_true());
	json_array_foreach (json_object_get(part, "subParts"), i, one)
		add_blobs(one, all);
}

json_t *mail_blob_ids(const json_t *email)
{
	static const char *const lists[] = { "textBody", "htmlBody", "attachments" };
	json_t *ids = json_array(), *all = json_object(), *one;
	const char *id;
	size_t i;

	add_blobs(json_object_get(email, "bodyStructure"), all);
	for (size_t k = 0; k < G_N_ELEMENTS(lists); k++)
		json_array_foreach (json_object_get(email, lists[k]), i, one)
			add_blobs(one, all);
	json_object_foreach (all, id, one)
		(void)json_array_append_new(ids, json_string(id));
	json_decref(all);
	return ids;
}
