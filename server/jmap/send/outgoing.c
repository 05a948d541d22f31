#include "server/jmap/send/outgoing.h"

#include "server/addresses/sender_rule.h"
#include "server/auth/mail_name.h"
#include "server/jmap/call/set.h"
#include "server/jmap/form/header_form.h"
#include "server/jmap/form/jmap_limits.h"
#include "storage/base/idna.h"
#include "storage/mail/ascii_domains.h"
#include "storage/mail/mail_build.h"

#include <glib.h>

/* ---- the header ---- */

/* Its length, without the empty line. SIZE_MAX: a line is no field, or has a CR of its own; the
 * next server might see other fields in it than we do. */
static size_t measure_header(struct span mail, struct span *body)
{
	const char *at = mail.at, *end = span_end(mail);

	*body = span_of(end, 0);
	for (const char *next; at < end; at = next) {
		const char *feed = memchr(at, '\n', (size_t)(end - at)), *p = at;
		const char *stop = feed == NULL ? end : feed - (feed > at && feed[-1] == '\r');

		next = feed == NULL ? end : feed + 1;
		if (stop == at) {
			*body = span_of(next, (size_t)(end - next));
			break;
		}
		while (p < stop && g_ascii_isgraph(*p) && *p != ':')
			p++;
		bool has_name = p > at;

		while (p < stop && (*p == ' ' || *p == '\t'))
			p++;
		if (!(has_name ? p < stop && *p == ':' : p > at && at > mail.at) ||
		    memchr(at, '\r', (size_t)(stop - at)) != NULL)
			return SIZE_MAX;
	}
	return (size_t)(at - mail.at);
}

/* Returns the only address of a field, or NULL. */
static json_t *author_of(struct span value)
{
	char *address = sender_of_field(value);
	json_t *email = address == NULL ? NULL : json_string(address);

	g_free(address);
	return email;
}

/* The parser has taken away the quotes of "a b"@example.org. */
static json_t *with_quotes(json_t *email, struct span value)
{
	const char *text = json_string_value(email), *at = strrchr(text, '@');

	if (at == NULL || mail_address_is_valid(text))
		return json_incref(email);
	json_t *quoted = json_sprintf("\"%.*s\"%s", (int)(at - text), text, at);

	if (memmem(value.at, value.bytes, json_string_value(quoted), json_string_length(quoted)) !=
	    NULL)
		return quoted;
	json_decref(quoted);
	return json_incref(email);
}

/* Quotes cost a pass over the field. So they are not looked for far behind the last recipient that
 * a mail may have; what needs them there is no address. */
static void add_recipients(struct outgoing *o, struct span value)
{
	json_t *list = header_form_json(value, HEADER_ADDRESSES), *one;
	size_t i;

	json_array_foreach (list, i, one) {
		json_t *email = json_object_get(one, "email");
		bool is_near = json_array_size(o->to) < 4 * JMAP_SENT_MAX_RECIPIENTS;

		(void)json_array_append_new(o->to, is_near ? with_quotes(email, value)
							   : json_incref(email));
	}
	json_decref(list);
}

/* False: it is wrong. `only`: where it goes if there may be no second one. */
static bool add_author(struct outgoing *o, struct span value, json_t **only)
{
	json_t *email = author_of(value);

	if (json_array_append_new(o->authors, email) != 0 || (only != NULL && *only != NULL))
		return false;
	if (only != NULL)
		*only = json_incref(email);
	return true;
}

/* Returns the property that is wrong, or NULL. */
static const char *take_field(struct outgoing *o, const struct header_field *f)
{
	bool is_blind = span_is(f->name, "Bcc") || span_is(f->name, "Resent-Bcc");

	if (span_is(f->name, "From") && !add_author(o, f->value, &o->from))
		return "from";
	if (span_is(f->name, "Sender") && !add_author(o, f->value, &o->sender))
		return "sender";
	if ((span_is(f->name, "Resent-From") || span_is(f->name, "Resent-Sender")) &&
	    !add_author(o, f->value, NULL))
		return "headers";
	if (span_is(f->name, "To") || span_is(f->name, "Cc") || span_is(f->name, "Bcc"))
		add_recipients(o, f->value);
	if (!is_blind) {
		buf_put_span(&o->header, f->name);
		buf_putc(&o->header, ':');
		buf_put_span(&o->header, f->value);
		buf_puts(&o->header, "\r\n");
	}
	return NULL;
}

static json_t *invalid(const char *property, const char *why)
{
	return json_pack("{s:s,s:s,s:[s]}", "type", "invalidEmail", "description", why,
			 "properties", property);
}

json_t *outgoing_read(struct span mail, const char *domain, struct outgoing *ret)
{
	*ret = (struct outgoing){ .authors = json_array(), .to = json_array() };
	struct span header = span_of(mail.at, measure_header(mail, &ret->body));
	bool has_id = false, has_date = false;
	struct header_field f;

	if (header.bytes > JMAP_SENT_HEADER_MAX_BYTES)
		return invalid("headers", "The message header is too large or contains a line that "
					  "is not a header field");
	if (mail.bytes > 0 && memchr(mail.at, '\0', mail.bytes) != NULL)
		return invalid("bodyStructure",
			       "The message contains a NUL byte, which SMTP cannot transmit");
	while (header_field_next(&header, &f)) {
		const char *wrong = take_field(ret, &f);

		if (wrong != NULL)
			return invalid(wrong, "From and Sender may each appear only once, and "
					      "every From, Sender, Resent-From and Resent-Sender "
					      "field must contain exactly one address");
		has_id = has_id || span_is(f.name, "Message-ID");
		has_date = has_date || span_is(f.name, "Date");
	}
	if (ret->from == NULL)
		return invalid("from", "The message has no From header field");
	if (ret->sender == NULL)
		ret->sender = json_incref(ret->from);
	if (!has_id)
		mail_field_message_id(&ret->header, domain);
	if (!has_date)
		mail_field_date(&ret->header, "Date", g_get_real_time() / G_USEC_PER_SEC, 0);
	struct buf ascii = { 0 };

	mail_put_ascii_domains(&ascii, buf_span(&ret->header));
	buf_free(&ret->header);
	ret->header = ascii;
	buf_puts(&ret->header, "\r\n");
	return NULL;
}

void outgoing_free(struct outgoing *o)
{
	buf_free(&o->header);
	json_decref(o->from);
	json_decref(o->sender);
	json_decref(o->authors);
	json_decref(o->to);
	*o = (struct outgoing){ .from = NULL };
}

/* ---- the envelope ---- */

static const char *email_of(const json_t *address)
{
	return json_string_value(json_object_get(address, "email"));
}

static bool is_address(const json_t *address)
{
	const json_t *parameters = json_object_get(address, "parameters");

	return email_of(address) != NULL &&
	       json_object_size(address) == 1u + (parameters != NULL) &&
	       (parameters == NULL || json_is_null(parameters) ||
		(json_is_object(parameters) && json_object_size(parameters) == 0));
}

static bool envelope_is_valid(const json_t *envelope)
{
	const json_t *to = json_object_get(envelope, "rcptTo"), *one;
	size_t i;

	json_array_foreach (to, i, one)
		if (!is_address(one))
			return false;
	return json_object_size(envelope) == 2 && json_is_array(to) &&
	       is_address(json_object_get(envelope, "mailFrom"));
}

json_t *envelope_read(json_t *given, bool has_workarounds)
{
	json_t *envelope = json_copy(given), *misspelled = json_object_get(given, "mailfrom");

	if (has_workarounds && misspelled != NULL && json_object_get(given, "mailFrom") == NULL) {
		(void)json_object_set(envelope, "mailFrom", misspelled); /* aerc (rule B3) */
		(void)json_object_del(envelope, "mailfrom");
	}
	if (envelope_is_valid(envelope))
		return envelope;
	json_decref(envelope);
	return NULL;
}

const char *envelope_sender(const json_t *envelope)
{
	return email_of(json_object_get(envelope, "mailFrom"));
}

const char *envelope_recipient(const json_t *envelope, size_t i)
{
	return email_of(json_array_get(json_object_get(envelope, "rcptTo"), i));
}

size_t envelope_count(const json_t *envelope)
{
	return json_array_size(json_object_get(envelope, "rcptTo"));
}

static json_t *address_json(const char *email)
{
	return json_pack("{s:s,s:n}", "email", email, "parameters");
}

/* Is it there already? The case of a domain means nothing (RFC 5321 2.4). */
static bool is_among(const json_t *list, const char *email)
{
	const char *at = strrchr(email, '@');
	size_t local = at == NULL ? strlen(email) : (size_t)(at - email), i;
	const json_t *one;

	json_array_foreach (list, i, one)
		if (strncmp(email_of(one), email, local) == 0 &&
		    g_ascii_strcasecmp(email_of(one), email) == 0)
			return true;
	return false;
}

static bool is_deliverable(const char *email)
{
	char *domain = mail_address_is_valid(email) ? idna_to_ascii(strrchr(email, '@') + 1) : NULL;
	bool is_valid = domain != NULL;

	g_free(domain);
	return is_valid;
}

static json_t *recipients_fault(const json_t *list)
{
	json_t *wrong = json_array(), *error = NULL, *one;
	size_t i;

	json_array_foreach (list, i, one)
		if (!is_deliverable(email_of(one)))
			(void)json_array_append(wrong, json_object_get(one, "email"));
	if (json_array_size(list) == 0) {
		error = set_error("noRecipients", "The message has no recipients");
	} else if (json_array_size(list) > JMAP_SENT_MAX_RECIPIENTS) {
		error = set_error("tooManyRecipients",
				  "The message has more recipients than 'maxRecipients' allows");
		(void)json_object_set_new(error, "maxRecipients",
					  json_integer(JMAP_SENT_MAX_RECIPIENTS));
	} else if (json_array_size(wrong) > 0) {
		error = set_error("invalidRecipients",
				  "The recipients listed in 'invalidRecipients' are not valid "
				  "email addresses");
		(void)json_object_set(error, "invalidRecipients", wrong);
	}
	json_decref(wrong);
	return error;
}

/* An identity for a whole domain has no address of its own. */
static const char *sender_of(const struct config *c, const struct outgoing *mail,
			     const char *identity)
{
	if (sender_matches(c, identity, json_string_value(mail->sender)))
		return json_string_value(mail->sender);
	return identity[0] == '*' ? json_string_value(mail->from) : identity;
}

json_t *envelope_make(const struct config *c, const json_t *given, const struct outgoing *mail,
		      const char *identity, json_t **ret)
{
	size_t count = given == NULL ? json_array_size(mail->to) : envelope_count(given);
	json_t *to = json_array();

	for (size_t i = 0; i < count && json_array_size(to) <= JMAP_SENT_MAX_RECIPIENTS; i++) {
		const char *email = given == NULL ? json_string_value(json_array_get(mail->to, i))
						  : envelope_recipient(given, i);

		if (!is_among(to, email))
			(void)json_array_append_new(to, address_json(email));
	}
	*ret = json_pack(
		"{s:o,s:o}", "mailFrom",
		address_json(given == NULL ? sender_of(c, mail, identity) : envelope_sender(given)),
		"rcptTo", to);
	return recipients_fault(to);
}
