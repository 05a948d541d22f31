/* vacation.c: VacationResponse (RFC 8621 8). Each change also writes or removes the reply that
 * deliveries send (server/sieve/away.h), in the same op. */
#include "server/jmap/send/vacation.h"

#include "server/dialog/dialog.h"
#include "server/front/account_entry.h"
#include "server/jmap/call/set.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/form/utc_date.h"
#include "server/jmap/send/send_methods.h"
#include "server/sieve/away.h"
#include "storage/base/entry_name.h"
#include "storage/base/limits.h"
#include "storage/mail/html_text.h"
#include "storage/mail/mail_build.h"

#define SINGLETON "singleton"

static const char *const properties[] = {
	"id", "isEnabled", "fromDate", "toDate", "subject", "textBody", "htmlBody", NULL,
};
enum { FIRST_MUTABLE = 1, FIRST_DATE = 2, FIRST_TEXT = 4 };

static const struct property_rule property_rules[] = {
	{ "isEnabled", "must be true or false" },
	{ "fromDate", "must be null or a UTCDate such as 2024-05-01T12:00:00Z" },
	{ "toDate", "must be null or a UTCDate such as 2024-05-01T12:00:00Z" },
	{ "subject", "must be null or a string without NUL" },
	{ "textBody", "must be null or a string without NUL" },
	{ "htmlBody", "must be null or a string without NUL" },
	{ NULL, "is unknown or read-only" },
};

static const char *text_of(const json_t *vacation, const char *property)
{
	return json_string_value(json_object_get(vacation, property));
}

/* ---- what it looks like ---- */

/* Give it what is missing. Adds invalid properties to the set `wrong`, which may be NULL, and
 * returns whether there are none. */
static bool mend(json_t *vacation, json_t *wrong)
{
	json_t *found = json_object();

	for (size_t i = FIRST_MUTABLE; properties[i] != NULL; i++) {
		const json_t *value = json_object_get(vacation, properties[i]);
		int64_t date;

		if (value == NULL || json_is_null(value))
			(void)json_object_set_new(vacation, properties[i],
						  i < FIRST_DATE ? json_false() : json_null());
		else if (i < FIRST_DATE   ? !json_is_boolean(value)
			 : i < FIRST_TEXT ? !utc_date_read(value, &date)
					  : !json_is_string(value))
			property_add(found, properties[i]);
	}
	bool is_valid = json_object_size(found) == 0;

	(void)json_object_update_new(wrong, found);
	return is_valid;
}

static void complete(struct objects *o, const json_t *listed)
{
	json_t *vacation = json_incref(json_object_get(o->all, SINGLETON));

	(void)listed;
	if (vacation == NULL || !mend(vacation, NULL)) {
		json_decref(vacation);
		vacation = json_pack("{s:s}", "id", SINGLETON);
		(void)mend(vacation, NULL);
	}
	(void)json_object_clear(o->all);
	(void)json_object_set_new(o->all, SINGLETON, vacation);
}

const struct object_type vacation_type = { "VacationResponse", ENTRY_VACATION, complete };

/* ---- the reply ---- */

static struct mail_part *text_part(const char *type, struct span text)
{
	struct mail_part *p = mail_part_new(type);

	mail_part_set_text(p, text);
	return p;
}

/* The part may refer to `words`, an empty buffer. */
static struct mail_part *plain_part(const char *text, const char *html, struct buf *words)
{
	if (text != NULL || html == NULL)
		return text_part(
			"text/plain",
			span_str(text != NULL ? text
					      : "I am away and will read your message later.\n"));
	struct html_text *h = html_text_new(false);

	html_text_feed(h, span_str(html), words);
	html_text_finish(h, words);
	html_text_free(&h);
	return text_part("text/plain", buf_span(words));
}

static void put_reply(struct buf *out, const json_t *vacation)
{
	const char *html = text_of(vacation, "htmlBody");
	struct buf words = { 0 };
	struct mail_part *body = plain_part(text_of(vacation, "textBody"), html, &words);
	int64_t from = 0, until = INT64_MAX;

	(void)utc_date_read(json_object_get(vacation, "fromDate"), &from);
	(void)utc_date_read(json_object_get(vacation, "toDate"), &until);
	away_put_head(out, from, until, text_of(vacation, "subject"));
	if (html != NULL && html[0] != '\0') {
		struct mail_part *plain = body;

		body = mail_part_new("multipart/alternative");
		mail_part_add(body, plain);
		mail_part_add(body, text_part("text/html", span_str(html)));
	}
	mail_part_write(body, out);
	buf_free(&words);
}

static bool is_too_large(const json_t *vacation)
{
	struct buf reply = { 0 };

	if (objects_bytes(vacation) > METADATA_VALUE_MAX_BYTES)
		return true;
	put_reply(&reply, vacation);
	bool is = reply.bytes > METADATA_VALUE_MAX_BYTES;

	buf_free(&reply);
	return is;
}

/* ---- /set ---- */

static json_t *refuse(void)
{
	return set_error("singleton", "The vacation response is a singleton: it can be updated, "
				      "but not created or destroyed");
}

static json_t *create(struct jmap_call *c, json_t *vacation)
{
	(void)c;
	(void)vacation;
	return refuse();
}

static json_t *destroy(struct jmap_call *c, const json_t *vacation)
{
	(void)c;
	(void)vacation;
	return refuse();
}

static json_t *check_vacation(bool cannot_send, const json_t *before, json_t *after)
{
	if (cannot_send && json_is_true(json_object_get(after, "isEnabled")))
		return set_error("forbidden", "This login may not send mail");
	json_t *wrong = json_object();

	patch_differences(before, after, properties + FIRST_MUTABLE, wrong);
	(void)mend(after, wrong);
	json_t *error = set_properties_error(property_rules, wrong);

	json_decref(wrong);
	if (error != NULL)
		return error;
	return is_too_large(after)
		       ? set_error(
				 "tooLarge",
				 "The vacation reply, encoded as a message, must not exceed 64 KiB")
		       : NULL;
}

static json_t *update(struct jmap_call *c, const json_t *before, json_t *after)
{
	return check_vacation(c->dialog->who.credential.cannot_send, before, after);
}

json_t *vacation_of(const struct objects *o)
{
	return json_object_get(o->all, SINGLETON);
}

static void set_reply(const json_t *vacation, struct arena *a, Tm__SetMetadata *set)
{
	struct buf reply = { 0 };

	if (json_is_true(json_object_get(vacation, "isEnabled")))
		put_reply(&reply, vacation);
	account_entry_set(a, set, ENTRY_AWAY, buf_span(&reply));
	buf_free(&reply);
}

static void write_reply(struct jmap_call *c, Tm__SetMetadata *set)
{
	const struct object_call *o = c->state;

	set_reply(vacation_of(&o->objects), jmap_arena(c), set);
}

json_t *vacation_change(struct objects *o, json_t *changes, bool cannot_send, struct arena *a,
			Tm__SetMetadata *set)
{
	json_t *after = json_copy(vacation_of(o));

	(void)json_object_update(after, changes);
	json_t *error = check_vacation(cannot_send, vacation_of(o), after);

	if (error == NULL) {
		objects_put(o, after);
		objects_write(o, a, set);
		set_reply(after, a, set);
	}
	json_decref(after);
	return error;
}

const struct object_rules vacation_rules = {
	.type = &vacation_type,
	.few = { .properties = properties },
	.create = create,
	.update = update,
	.destroy = destroy,
	.write = write_reply,
};
