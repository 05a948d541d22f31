/* email_copy.c: Email/copy (RFC 8620 5.4, RFC 8621 4.7).
 *
 *	the originals --> which of them the target has --> its mailboxes --> each: its bytes -->
 *	one op (new_mails.h) --> Email/set at the source, if the originals are to go
 *
 * A copy has the id of its original, as by IMAP. One that is to have another receivedAt is a new
 * mail instead: that never changes for an id. */
#include "server/jmap/call/blob_load.h"
#include "server/jmap/form/ids.h"
#include "server/jmap/form/keyword.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/form/state.h"
#include "server/jmap/mail/mail_methods.h"
#include "server/jmap/mail/mailboxes.h"
#include "server/jmap/mail/new_mails.h"

struct email_copy {
	struct new_mails mails; /* first */
	struct set_states states;
	Tm__EmailState *seen;
	GHashTable *originals; /* Tm__Email by id */
	json_t *twins;         /* as keys: ids that the target has, or gets by this call */
	json_t *mailboxes;     /* of the target: names by id */
	void *next;            /* of the objects */
	struct new_mail *mail;
	struct kept_blob *weight; /* of its bytes, while they go up */
};

static const struct property_rule property_rules[] = {
	{ "id", "must be the id of the Email to copy" },
	{ "mailboxIds", RULE_MAILBOX_IDS },
	{ "keywords", RULE_KEYWORDS },
	{ "receivedAt", RULE_UTC_DATE },
	{ NULL, "cannot be set by Email/copy" },
};

static json_t *objects(const struct jmap_call *c)
{
	return json_object_get(c->arguments, "create");
}

/* "": it names none. */
static const char *original_of(const struct jmap_call *c, const json_t *object)
{
	const char *id = json_string_value(json_object_get(object, "id"));

	return id == NULL ? "" : set_id(c, id);
}

/* ---- the end ---- */

static void destroy_originals(struct jmap_call *c)
{
	json_t *ids = json_array(), *made;
	const char *name;

	json_object_foreach (json_object_get(c->result, "created"), name, made)
		(void)json_array_append_new(
			ids, json_string(original_of(c, json_object_get(objects(c), name))));
	jmap_answer_and_call(c, "Email/set",
			     json_pack("{s:O, s:O?, s:o}", "accountId",
				       json_object_get(c->arguments, "fromAccountId"), "ifInState",
				       json_object_get(c->arguments, "destroyFromIfInState"),
				       "destroy", ids));
}

static void finish(struct jmap_call *c)
{
	struct email_copy *e = c->state;

	if (!set_take_unchanged(c, &e->states, e->seen))
		return;
	set_complete(c, &e->states);
	if (json_is_true(json_object_get(c->arguments, "onSuccessDestroyOriginal")) &&
	    json_is_object(json_object_get(c->result, "created")))
		destroy_originals(c);
	else
		jmap_answer(c);
}

/* ---- one after the other ---- */

static void next(struct jmap_call *c);

static void on_blob(struct jmap_session *s, const struct buf *bytes)
{
	struct jmap_call *c = jmap_call_of(s);
	struct email_copy *e = c->state;
	const char *name = json_object_iter_key(e->next);

	jmap_turn_to_source(c, false);
	if (bytes != NULL) {
		e->weight = blob_load_keep(s);
		new_mail_store(c, &e->mails, e->mail, &e->weight->bytes, next);
		return;
	}
	if (blob_load_may_work_later(s))
		set_refuse_for_now(c, "notCreated", name);
	else
		set_refuse_outcome(c, "notCreated", name, TM__OUTCOME__GONE);
	jmap_go_on(c, next);
}

static void bring(struct jmap_call *c, const char *id, const Tm__Email *original)
{
	struct email_copy *e = c->state;
	struct jmap_blob blob = { .part_count = 0 };

	if (!new_mail_is_dated(e->mail, original->received)) {
		(void)json_object_set_new(e->twins, id, json_true());
		new_mail_copy(c, &e->mails, e->mail, original, next);
		return;
	}
	memcpy(blob.mail.b, original->guid.data, sizeof(blob.mail.b));
	jmap_turn_to_source(c, true);
	blob_load(jmap_session_of_call(c), &blob, on_blob);
}

/* Keywords that the client does not name are the original's. Adds to the set `wrong`. */
static void take_mail(struct jmap_call *c, const Tm__Email *original, json_t *wrong)
{
	static const char *const known[] = { "id", "mailboxIds", "keywords", "receivedAt", NULL };
	struct email_copy *e = c->state;
	json_t *object = json_object_iter_value(e->next);
	json_t *wanted = json_object();

	if (original != NULL)
		(void)json_object_set_new(
			wanted, "keywords",
			keywords_json(original->system, original->keywords, original->n_keywords));
	patch_differences(NULL, object, known, wrong);
	(void)json_object_update(wanted, object);
	e->mail = new_mail_of(c, json_object_iter_key(e->next), wanted, e->mailboxes, wrong);
	json_decref(wanted);
}

static void begin(struct jmap_call *c)
{
	struct email_copy *e = c->state;
	const char *name = json_object_iter_key(e->next);
	const char *id = original_of(c, json_object_iter_value(e->next));
	const Tm__Email *original = g_hash_table_lookup(e->originals, id);
	json_t *wrong = jmap_keep(c, json_object());

	if (id[0] == '\0')
		property_add(wrong, "id");
	if (id[0] == '\0' || original != NULL)
		take_mail(c, original, wrong);
	if (json_object_size(wrong) > 0) {
		set_refuse_properties(c, "notCreated", name, property_rules, wrong);
	} else if (original == NULL) {
		set_refuse(c, "notCreated", name, "notFound",
			   "The Email in 'id' does not exist in the source account");
	} else if (json_object_get(e->twins, id) != NULL) {
		set_refuse_twin(c, "notCreated", name, id);
	} else {
		bring(c, id, original);
		return;
	}
	jmap_go_on(c, next);
}

static void next(struct jmap_call *c)
{
	struct email_copy *e = c->state;

	kept_blob_free(&e->weight);
	e->next = e->next == NULL ? json_object_iter(objects(c))
				  : json_object_iter_next(objects(c), e->next);
	if (e->next != NULL)
		begin(c);
	else
		new_mails_add(c, &e->mails, finish);
}

/* ---- what there is ---- */

static void read_emails(struct jmap_call *c, jmap_read_then *then)
{
	json_t *ids = json_array(), *object;
	const char *name;

	json_object_foreach (objects(c), name, object)
		(void)json_array_append_new(ids, json_string(original_of(c, object)));
	email_guids_put(jmap_arena(c), ids, jmap_read(c, TM__READ__WHAT_EMAILS)->emails);
	json_decref(ids);
	jmap_send_read(c, then);
}

static void on_mailboxes(struct jmap_call *c, const struct mailboxes *m)
{
	struct email_copy *e = c->state;

	mailbox_names_add(jmap_partition(c), &m->tree, e->mailboxes);
	e->seen = m->state;
	jmap_go_on(c, next);
}

static void on_twins(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct email_copy *e = c->state;
	char id[JMAP_ID_BYTES];

	if (f->emails != NULL && f->emails->begins)
		(void)json_object_clear(e->twins);
	for (size_t i = 0; f->emails != NULL && i < f->emails->n_emails; i++)
		(void)json_object_set_new(
			e->twins, jmap_email_id(f->emails->emails[i]->guid.data, id), json_true());
	if (f->end && f->outcome != TM__OUTCOME__DONE)
		jmap_refuse_outcome(c, f->outcome);
	else if (f->end)
		mailboxes_read(c, false, on_mailboxes);
}

static void on_originals(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct email_copy *e = c->state;
	const json_t *expected = json_object_get(c->arguments, "ifFromInState");
	struct arena *a = jmap_arena(c);

	if (f->emails != NULL && f->emails->begins)
		g_hash_table_remove_all(e->originals);
	for (size_t i = 0; f->emails != NULL && i < f->emails->n_emails; i++) {
		Tm__Email *one = arena_copy_message(a, &f->emails->emails[i]->base);
		char *id = arena_alloc(a, JMAP_ID_BYTES);

		(void)jmap_email_id(one->guid.data, id);
		(void)g_hash_table_insert(e->originals, id, one);
	}
	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE) {
		jmap_refuse_outcome(c, f->outcome);
	} else if (expected != NULL && !json_equal(expected, jmap_keep(c, jmap_state(f->state)))) {
		jmap_refuse(c, "stateMismatch",
			    "The source account's current state does not match 'ifFromInState'");
	} else {
		jmap_turn_to_source(c, false);
		read_emails(c, on_twins);
	}
}

static void drop(void *data)
{
	struct email_copy *e = data;

	g_hash_table_destroy(e->originals);
	kept_blob_free(&e->weight);
}

void jmap_email_copy(struct jmap_call *c)
{
	struct email_copy *e = arena_zalloc(jmap_arena(c), sizeof(*e));

	if (!set_begin(c, &e->states))
		return;
	e->mails.states = &e->states;
	e->originals = g_hash_table_new(g_str_hash, g_str_equal);
	jmap_at_end(c, drop, e);
	e->twins = jmap_keep(c, json_object());
	e->mailboxes = jmap_keep(c, json_object());
	c->state = e;
	jmap_turn_to_source(c, true);
	read_emails(c, on_originals);
}
