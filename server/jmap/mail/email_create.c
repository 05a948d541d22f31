/* email_create.c: the mails that Email/set describes, one after the other.
 *
 *	an object --> its mailboxes, keywords, date --> its blobs --> mail_make.h --> new_mails.h
 *
 * The account's memory counts the blobs of the one at hand. Its text is streamed. */
#include "server/addresses/sender_rule.h"
#include "server/dialog/dialog.h"
#include "server/dialog/message_limit.h"
#include "server/jmap/call/account.h"
#include "server/jmap/call/blob_load.h"
#include "server/jmap/mail/mail_make.h"
#include "server/jmap/mail/new_mails.h"

#include <glib.h>

struct email_create {
	const json_t *mailboxes;
	void *next;        /* of the objects */
	GHashTable *blobs; /* struct kept_blob * by id, of the one at hand */
	json_t *wanted;    /* ids that are not there yet, from `at` on */
	size_t at;
	json_t *missing;
	json_t *wrong;     /* a set of the invalid properties of the one at hand */
	uint64_t room;     /* of a mail: so much more may its files have */
	size_t kept_bytes; /* of its files so far */
	struct new_mail *mail;
	jmap_step *then;
};

static const struct property_rule property_rules[] = {
	{ "mailboxIds", RULE_MAILBOX_IDS },
	{ "keywords", RULE_KEYWORDS },
	{ "receivedAt", RULE_UTC_DATE },
	{ "bodyStructure", "must be a valid EmailBodyPart, and cannot be combined with 'textBody', "
			   "'htmlBody' or 'attachments'" },
	{ "textBody", "must be an array with one valid EmailBodyPart of type text/plain" },
	{ "htmlBody", "must be an array with one valid EmailBodyPart of type text/html" },
	{ "attachments", "must be an array of valid EmailBodyPart objects" },
	{ NULL, "cannot be set on a new Email, repeats a header field, or has an invalid or "
		"oversized value" },
};

static struct email_create *create_of(struct jmap_call *c)
{
	return ((struct new_mails *)c->state)->create;
}

static json_t *objects(const struct jmap_call *c)
{
	return json_object_get(c->arguments, "create");
}

static void free_blob(void *data)
{
	struct kept_blob *b = data;

	kept_blob_free(&b);
}

static void drop(void *data)
{
	struct email_create *e = data;

	g_hash_table_destroy(e->blobs);
	json_decref(e->wanted);
	json_decref(e->missing);
	json_decref(e->wrong);
}

static void next(struct jmap_call *c);

static struct span find_blob(void *data, const char *id)
{
	const struct kept_blob *b = g_hash_table_lookup(((struct email_create *)data)->blobs, id);

	/* The blobs of an Email that is already known to be invalid are not loaded. */
	return b == NULL || b->bytes.at == NULL ? span_str("") : buf_span(&b->bytes);
}

static void make(struct jmap_call *c, const char *name, const json_t *object)
{
	struct email_create *e = create_of(c);
	const struct front *f = c->dialog->client.front;
	struct buf text = { 0 };
	const struct mail_blobs blobs = { find_blob, e, message_limit(f) };
	const struct mail_options options = {
		sender_domain_of(front_config(f), c->dialog->who.name), jmap_has_workarounds(c)
	};
	struct mail_writer *rest = mail_make(object, &options, &blobs, e->wrong, &text);

	if (rest != NULL) {
		new_mail_set_rest(e->mail, rest);
		new_mail_store(c, c->state, e->mail, &text, next);
		return;
	}
	buf_free(&text);
	if (json_object_size(e->wrong) > 0)
		set_refuse_properties(c, "notCreated", name, property_rules, e->wrong);
	else
		set_refuse_outcome(c, "notCreated", name, TM__OUTCOME__TOO_BIG);
	jmap_go_on(c, next);
}

static void load(struct jmap_call *c);

static void on_blob(struct jmap_session *s, const struct buf *bytes)
{
	struct jmap_call *c = jmap_call_of(s);
	struct email_create *e = create_of(c);
	json_t *id = json_array_get(e->wanted, e->at++);
	const char *name = json_object_iter_key(e->next);
	bool is_missing = bytes == NULL && !blob_load_may_work_later(s);

	if (is_missing)
		(void)json_array_append(e->missing, id);
	if (bytes != NULL && bytes->bytes > e->room) {
		set_refuse_outcome(c, "notCreated", name, TM__OUTCOME__TOO_BIG);
		jmap_go_on(c, next);
	} else if (bytes != NULL) {
		e->room -= bytes->bytes;
		e->kept_bytes += bytes->bytes;
		(void)g_hash_table_insert(e->blobs, g_strdup(json_string_value(id)),
					  blob_load_keep(s));
		jmap_go_on(c, load);
	} else if (is_missing) {
		jmap_go_on(c, load);
	} else {
		set_refuse_for_now(c, "notCreated", name);
		jmap_go_on(c, next);
	}
}

/* The next blob; if all are there, the mail. */
static void load(struct jmap_call *c)
{
	struct email_create *e = create_of(c);
	const char *id = json_string_value(json_array_get(e->wanted, e->at));
	const char *name = json_object_iter_key(e->next);
	struct jmap_blob blob;

	if (id != NULL && jmap_blob_read_id(span_str(id), &blob)) {
		blob_load_another(jmap_session_of_call(c), &blob, e->kept_bytes, on_blob);
	} else if (id != NULL) {
		(void)json_array_append(e->missing, json_array_get(e->wanted, e->at++));
		jmap_go_on(c, load);
	} else if (json_array_size(e->missing) > 0) {
		set_refuse_blobs(c, "notCreated", name, e->missing);
		jmap_go_on(c, next);
	} else {
		make(c, name, json_object_iter_value(e->next));
	}
}

static void begin(struct jmap_call *c)
{
	struct email_create *e = create_of(c);
	const char *name = json_object_iter_key(e->next);
	const json_t *object = json_object_iter_value(e->next);

	json_decref(e->wanted);
	(void)json_array_clear(e->missing);
	e->wanted = mail_blob_ids(object);
	e->at = 0;
	e->kept_bytes = 0;
	e->room = message_limit(c->dialog->client.front);
	(void)json_object_clear(e->wrong);
	e->mail = new_mail_of(c, name, object, e->mailboxes, e->wrong);
	if (e->mail != NULL)
		load(c);
	else /* to find the other invalid properties */
		make(c, name, object);
}

static void next(struct jmap_call *c)
{
	struct email_create *e = create_of(c);

	g_hash_table_remove_all(e->blobs);
	e->next = e->next == NULL ? json_object_iter(objects(c))
				  : json_object_iter_next(objects(c), e->next);
	if (e->next != NULL)
		begin(c);
	else
		new_mails_add(c, c->state, e->then);
}

void emails_create(struct jmap_call *c, const json_t *mailboxes, jmap_step *then)
{
	struct email_create *e = arena_zalloc(jmap_arena(c), sizeof(*e));

	e->mailboxes = mailboxes;
	e->then = then;
	e->blobs = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, free_blob);
	e->missing = json_array();
	e->wrong = json_object();
	jmap_at_end(c, drop, e);
	((struct new_mails *)c->state)->create = e;
	jmap_go_on(c, next);
}
