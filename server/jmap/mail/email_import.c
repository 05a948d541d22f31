/* email_import.c: Email/import (RFC 8621 4.8): uploads become mail. */
#include "server/jmap/call/blob_load.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/mail/mail_methods.h"
#include "server/jmap/mail/mailboxes.h"
#include "server/jmap/mail/new_mails.h"

#include <glib.h>

struct email_import {
	struct new_mails mails; /* first */
	struct set_states states;
	Tm__EmailState *seen;
	json_t *mailboxes; /* names by id */
	void *next;        /* of the mails */
	struct new_mail *mail;
	struct kept_blob *weight; /* of its bytes, while they go up */
};

static const struct property_rule property_rules[] = {
	{ "blobId", "must be the id of an existing blob" },
	{ "mailboxIds", RULE_MAILBOX_IDS },
	{ "keywords", RULE_KEYWORDS },
	{ "receivedAt", RULE_UTC_DATE },
	{ NULL, "is not a property of an EmailImport object" },
};

static json_t *objects(const struct jmap_call *c)
{
	return json_object_get(c->arguments, "emails");
}

static void next(struct jmap_call *c);

static void finish(struct jmap_call *c)
{
	struct email_import *i = c->state;

	if (set_take_unchanged(c, &i->states, i->seen))
		set_answer(c, &i->states);
}

/* Does it begin with a header field? */
static bool is_mail(struct span s)
{
	size_t name = 0, at;

	while (name < s.bytes && g_ascii_isgraph(s.at[name]) && s.at[name] != ':')
		name++;
	for (at = name; at < s.bytes && (s.at[at] == ' ' || s.at[at] == '\t');)
		at++;
	return name > 0 && at < s.bytes && s.at[at] == ':';
}

/* Files that mail programs save may begin with the line of an mbox, which is no part of the
 * mail. */
static void drop_mbox_line(struct buf *b)
{
	const char *end = b->bytes > 5 && memcmp(b->at, "From ", 5) == 0 && !is_mail(buf_span(b))
				  ? memchr(b->at, '\n', b->bytes)
				  : NULL;

	if (end != NULL)
		buf_drop_front(b, (size_t)(end + 1 - b->at));
}

static void on_blob(struct jmap_session *s, const struct buf *bytes)
{
	struct jmap_call *c = jmap_call_of(s);
	struct email_import *i = c->state;
	const char *name = json_object_iter_key(i->next);

	if (bytes != NULL) {
		i->weight = blob_load_keep(s);
		drop_mbox_line(&i->weight->bytes);
	}
	if (bytes != NULL && is_mail(buf_span(&i->weight->bytes))) {
		new_mail_store(c, &i->mails, i->mail, &i->weight->bytes, next);
		return;
	}
	if (bytes != NULL)
		set_refuse(c, "notCreated", name, "invalidEmail",
			   "The blob in 'blobId' is not an email message: it does not begin with a "
			   "header field");
	else if (blob_load_may_work_later(s))
		set_refuse_for_now(c, "notCreated", name);
	else
		set_refuse_property(c, "notCreated", name, property_rules, "blobId");
	jmap_go_on(c, next);
}

static void begin(struct jmap_call *c)
{
	static const char *const known[] = { "blobId", "mailboxIds", "keywords", "receivedAt",
					     NULL };
	struct email_import *i = c->state;
	const char *name = json_object_iter_key(i->next);
	const json_t *object = json_object_iter_value(i->next);
	const char *id = json_string_value(json_object_get(object, "blobId"));
	json_t *wrong = jmap_keep(c, json_object());
	struct jmap_blob blob;

	if (id == NULL || !jmap_blob_read_id(span_str(id), &blob))
		property_add(wrong, "blobId");
	patch_differences(NULL, object, known, wrong);
	i->mail = new_mail_of(c, name, object, i->mailboxes, wrong);
	if (i->mail != NULL) {
		blob_load(jmap_session_of_call(c), &blob, on_blob);
		return;
	}
	set_refuse_properties(c, "notCreated", name, property_rules, wrong);
	jmap_go_on(c, next);
}

static void next(struct jmap_call *c)
{
	struct email_import *i = c->state;

	kept_blob_free(&i->weight);
	i->next = i->next == NULL ? json_object_iter(objects(c))
				  : json_object_iter_next(objects(c), i->next);
	if (i->next != NULL)
		begin(c);
	else
		new_mails_add(c, &i->mails, finish);
}

static void on_mailboxes(struct jmap_call *c, const struct mailboxes *m)
{
	struct email_import *i = c->state;

	mailbox_names_add(jmap_partition(c), &m->tree, i->mailboxes);
	i->seen = m->state;
	jmap_go_on(c, next);
}

static void drop(void *data)
{
	struct email_import *i = data;

	json_decref(i->mailboxes);
	kept_blob_free(&i->weight);
}

void jmap_email_import(struct jmap_call *c)
{
	struct email_import *i = arena_zalloc(jmap_arena(c), sizeof(*i));

	if (!set_begin(c, &i->states))
		return;
	i->mails.states = &i->states;
	i->mailboxes = json_object();
	jmap_at_end(c, drop, i);
	c->state = i;
	mailboxes_read(c, false, on_mailboxes);
}
