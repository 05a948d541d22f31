/* email_set.c: Email/set (RFC 8621 4.6).
 *
 *	mailboxes --> what is created (email_create.c) --> the other Emails as they are -->
 *	what changes, as ops --> one ChangeEmails
 *
 * The ops name messages. If one has gone meanwhile, or one may have been copied, its Email is read
 * again, and changed again. Only the first tries mind copies: those of any mail count, and may go
 * on for ever. */
#include "server/jmap/form/ids.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/keyword.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/mail/email_facts.h"
#include "server/jmap/mail/email_repeated.h"
#include "server/jmap/mail/mail_methods.h"
#include "server/jmap/mail/mailboxes.h"
#include "server/jmap/mail/new_mails.h"
#include "storage/base/uidset.h"

#include <glib.h>
#include <string.h>

enum { TRIES_MAX = 8, TRIES_MINDING_COPIES = 4 };

struct email_set {
	struct new_mails mails; /* first */
	struct set_states states;
	partition_id partition;
	json_t *mailboxes; /* names by id */
	json_t *left;      /* ids by what becomes of them: a patch, or null: destroyed */
	json_t *moved; /* by id: keywords as the client wants them, where a move may lose some */
	Tm__ChangeEmails *op; /* NULL: not yet */
	size_t op_bytes;
	const char **ids; /* of its changes */
	unsigned tries;
	Tm__EmailState *seen; /* at the beginning */
};

/* ---- ops ---- */

static Tm__Op *add_op(struct arena *a, Tm__EmailChange *e, Tm__Op__WhatCase what)
{
	Tm__Op *op = arena_alloc(a, sizeof(*op));

	tm__op__init(op);
	op->what_case = what;
	arena_add_member(a, &op->base, what);
	e->ops = arena_more(a, e->ops, e->n_ops, sizeof(*e->ops));
	e->ops[e->n_ops++] = op;
	return op;
}

/* Its messages in one mailbox; mostly one. */
static ProtobufCBinaryData uids_in(struct arena *a, const Tm__Email *e, uint64_t mailbox)
{
	struct uidset s = { 0 };

	for (size_t i = 0; i < e->n_places; i++)
		if (e->places[i]->mailbox == mailbox)
			uidset_add(&s, e->places[i]->uid);
	ProtobufCBinaryData uids = uidset_encode_arena(&s, a);
	uidset_free(&s);
	return uids;
}

/* Is no earlier place of it in the same mailbox? */
static bool is_first_there(const Tm__Email *e, size_t place)
{
	size_t first = 0;

	while (e->places[first]->mailbox != e->places[place]->mailbox)
		first++;
	return first == place;
}

/* Those that only one of the objects has. */
static void add_flags(struct arena *a, Tm__EmailChange *change, const Tm__Email *e,
		      const json_t *from, const json_t *to, Tm__StoreMode mode)
{
	struct keyword_flags f = keywords_flags(a, to, from);

	for (size_t i = 0; f.system + f.count > 0 && i < e->n_places; i++) {
		uint64_t mailbox = e->places[i]->mailbox;

		if (!is_first_there(e, i))
			continue;
		Tm__StoreFlags *s = add_op(a, change, TM__OP__WHAT_STORE_FLAGS)->store_flags;

		s->mailbox = mailbox;
		s->uids = uids_in(a, e, mailbox);
		s->mode = mode;
		s->system = f.system;
		s->keywords = f.names;
		s->n_keywords = f.count;
	}
}

static void add_copy(struct arena *a, Tm__EmailChange *change, const Tm__Email *e, uint64_t from,
		     const char *to, bool move)
{
	Tm__Copy *c = add_op(a, change, TM__OP__WHAT_COPY)->copy;

	c->source = from;
	c->uids = uids_in(a, e, from);
	c->target = (char *)(uintptr_t)to;
	c->move = move;
}

static void add_expunge(struct arena *a, Tm__EmailChange *change, const Tm__Email *e,
			uint64_t mailbox)
{
	Tm__Expunge *x = add_op(a, change, TM__OP__WHAT_EXPUNGE)->expunge;

	x->mailbox = mailbox;
	x->uids = uids_in(a, e, mailbox);
}

/* The next one from *i on that `other` has not; NULL: there is none. */
static void *next_alone(json_t *object, void *at, const json_t *other)
{
	while (at != NULL && json_object_get(other, json_object_iter_key(at)) != NULL)
		at = json_object_iter_next(object, at);
	return at;
}

/* It leaves some mailboxes and relies on the others: another client may take it out of these. */
static void add_stays(const struct email_set *s, struct arena *a, Tm__EmailChange *change,
		      const Tm__Email *e, const json_t *to)
{
	char id[JMAP_ID_BYTES];

	for (size_t i = 0; i < e->n_places; i++) {
		uint64_t mailbox = e->places[i]->mailbox;

		if (!is_first_there(e, i) ||
		    json_object_get(to, jmap_mailbox_id(s->partition, mailbox, id)) == NULL)
			continue;
		Tm__StoreFlags *none = add_op(a, change, TM__OP__WHAT_STORE_FLAGS)->store_flags;

		none->mailbox = mailbox;
		none->uids = uids_in(a, e, mailbox);
	}
}

/* Copies come first, while all is where it was. Who leaves a mailbox for another one moves. */
static void add_places(struct email_set *s, struct arena *a, Tm__EmailChange *change,
		       const Tm__Email *e, json_t *from, json_t *to)
{
	void *gone = next_alone(from, json_object_iter(from), to);
	void *more = next_alone(to, json_object_iter(to), from);
	size_t leaves = 0, comes = 0;
	uint64_t mailbox = 0;

	for (void *i = gone; i != NULL; i = next_alone(from, json_object_iter_next(from, i), to))
		leaves++;
	for (void *i = more; i != NULL; i = next_alone(to, json_object_iter_next(to, i), from))
		comes++;
	if (leaves > 0)
		add_stays(s, a, change, e, to);
	for (; comes > leaves;
	     comes--, more = next_alone(to, json_object_iter_next(to, more), from))
		add_copy(a, change, e, e->places[0]->mailbox,
			 json_string_value(
				 json_object_get(s->mailboxes, json_object_iter_key(more))),
			 false);
	for (; gone != NULL; gone = next_alone(from, json_object_iter_next(from, gone), to)) {
		(void)jmap_read_mailbox_id(s->partition, json_object_iter_key(gone), &mailbox);
		if (more == NULL) {
			add_expunge(a, change, e, mailbox);
			continue;
		}
		add_copy(a, change, e, mailbox,
			 json_string_value(
				 json_object_get(s->mailboxes, json_object_iter_key(more))),
			 true);
		more = next_alone(to, json_object_iter_next(to, more), from);
	}
}

/* ---- what is to be changed of an Email ---- */

/* Keywords have no case, and are none by default. Webmails remove one by false (rule B3). */
static json_t *patched(const json_t *email, const json_t *patch)
{
	json_t *plain = json_object(), *value;
	const char *path;

	json_object_foreach ((json_t *)(uintptr_t)patch, path, value) {
		char *lower =
			g_str_has_prefix(path, "keywords/") ? g_ascii_strdown(path, -1) : NULL;
		bool is_reset = strcmp(path, "keywords") == 0 && json_is_null(value);

		if (lower != NULL && json_is_false(value))
			value = json_null();
		(void)json_object_set_new(plain, lower != NULL ? lower : path,
					  is_reset ? json_object() : json_incref(value));
		g_free(lower);
	}
	json_t *after = patch_apply(email, plain);

	json_decref(plain);
	return after;
}

static bool names_mailboxes(const json_t *patch)
{
	const char *path;
	json_t *value;

	json_object_foreach ((json_t *)(uintptr_t)patch, path, value)
		if (g_str_has_prefix(path, "mailboxIds"))
			return true;
	return false;
}

static const struct property_rule property_rules[] = {
	{ "mailboxIds", RULE_MAILBOX_IDS },
	{ "keywords", RULE_KEYWORDS },
	{ NULL, "cannot be updated; only 'keywords' and 'mailboxIds' of an Email can change" },
};

/* False: it is refused. */
static bool plan_update(struct jmap_call *c, const char *id, const Tm__Email *e,
			const json_t *patch, Tm__EmailChange *change)
{
	static const char *const mutable[] = { "keywords", "mailboxIds", NULL };
	struct email_set *s = c->state;
	struct arena *a = jmap_arena(c);
	json_t *before = email_facts(s->partition, e, EMAIL_FACTS_ALL);
	json_t *after = patched(before, patch);
	const char *wrong = after == NULL ? NULL : patch_difference(before, after, mutable);
	json_t *keywords = clean_keywords(json_object_get(after, "keywords"));
	json_t *places = json_object_get(after, "mailboxIds");
	json_t *mailboxes = names_mailboxes(patch) ? clean_mailboxes(c, places, s->mailboxes)
						   : json_incref(places);

	if (after == NULL) {
		set_refuse(c, "notUpdated", id, "invalidPatch",
			   "The update is not a valid PatchObject for this Email");
	} else if (wrong != NULL || keywords == NULL || mailboxes == NULL) {
		set_refuse_property(c, "notUpdated", id, property_rules,
				    wrong != NULL      ? wrong
				    : keywords == NULL ? "keywords"
						       : "mailboxIds");
		wrong = "";
	} else {
		json_t *had = json_object_get(before, "keywords");

		add_flags(a, change, e, had, keywords, TM__STORE_MODE__ADD);
		add_flags(a, change, e, keywords, had, TM__STORE_MODE__REMOVE);
		size_t of_flags = change->n_ops;

		add_places(s, a, change, e, json_object_get(before, "mailboxIds"), mailboxes);
		if (change->n_ops > of_flags && (c->shared != NULL || e->n_places > 1))
			(void)json_object_set(s->moved, id, keywords);
	}
	bool planned = after != NULL && wrong == NULL;

	json_decref(mailboxes);
	json_decref(keywords);
	json_decref(after);
	json_decref(before);
	return planned;
}

static void plan_destroy(struct jmap_call *c, const Tm__Email *e, Tm__EmailChange *change)
{
	for (size_t i = 0; i < e->n_places; i++)
		if (is_first_there(e, i))
			add_expunge(jmap_arena(c), change, e, e->places[i]->mailbox);
}

static void refuse_one(struct jmap_call *c, const char *id, const json_t *patch, Tm__Outcome why)
{
	set_refuse_outcome(c, json_is_null(patch) ? "notDestroyed" : "notUpdated", id, why);
}

static void plan(struct jmap_call *c, const Tm__Email *e)
{
	struct email_set *s = c->state;
	struct arena *a = jmap_arena(c);
	Tm__EmailChange *change = arena_alloc(a, sizeof(*change));
	char text[JMAP_ID_BYTES];
	const char *id = arena_strdup(a, span_str(jmap_email_id(e->guid.data, text)));
	const json_t *patch = json_object_get(s->left, id);

	tm__email_change__init(change);
	if (json_is_null(patch)) {
		plan_destroy(c, e, change);
	} else if (!plan_update(c, id, e, patch, change)) {
		(void)json_object_del(s->left, id);
		return;
	}
	if (!set_fits(&s->op_bytes, change)) {
		refuse_one(c, id, patch, TM__OUTCOME__TOO_MANY);
		(void)json_object_del(s->left, id);
		return;
	}
	s->ids[s->op->n_changes] = id;
	s->op->changes[s->op->n_changes++] = change;
}

/* ---- the course ---- */

static void read_emails(struct jmap_call *c);

static void ask_for(struct jmap_call *c, json_t *by_id, jmap_read_then *then)
{
	json_t *ids = json_array(), *value;
	const char *id;

	json_object_foreach (by_id, id, value)
		(void)json_array_append_new(ids, json_string(id));
	email_guids_put(jmap_arena(c), ids, jmap_read(c, TM__READ__WHAT_EMAILS)->emails);
	json_decref(ids);
	jmap_send_read(c, then);
}

/* A guest's copy lacks what the guest may not set (rule H5), and a message that goes may have been
 * the only one with a keyword. The client is told. */
static void on_moved(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct email_set *s = c->state;
	char id[JMAP_ID_BYTES];

	for (size_t i = 0; f->emails != NULL && i < f->emails->n_emails; i++) {
		const Tm__Email *e = f->emails->emails[i];
		json_t *keywords = keywords_json(e->system, e->keywords, e->n_keywords);

		(void)jmap_email_id(e->guid.data, id);
		if (json_object_get(json_object_get(c->result, "updated"), id) != NULL &&
		    !json_equal(keywords, json_object_get(s->moved, id)))
			set_updated_also(c, id, json_pack("{s:O}", "keywords", keywords));
		json_decref(keywords);
	}
	if (f->end)
		set_answer(c, &s->states);
}

static void finish(struct jmap_call *c)
{
	struct email_set *s = c->state;
	const char *id;
	json_t *patch;

	json_object_foreach (s->left, id, patch)
		refuse_one(c, id, patch, TM__OUTCOME__GONE);
	if (!set_take_unchanged(c, &s->states, s->seen))
		return;
	if (json_object_size(s->moved) > 0)
		ask_for(c, s->moved, on_moved);
	else
		set_answer(c, &s->states);
}

static void on_changed(struct jmap_call *c, const Tm__OpResult *r)
{
	struct email_set *s = c->state;
	const Tm__ChangeEmails *op = s->op;
	bool again = false;

	if (!set_take(c, &s->states, r))
		return;
	if (r->outcome != TM__OUTCOME__DONE || r->emails->n_outcomes != op->n_changes) {
		jmap_refuse_outcome(c, r->outcome);
		return;
	}
	for (size_t i = 0; i < op->n_changes; i++) {
		Tm__Outcome how = r->emails->outcomes[i];
		bool destroyed = json_is_null(json_object_get(s->left, s->ids[i]));
		bool has_moved = how == TM__OUTCOME__GONE || how == TM__OUTCOME__NO_MAILBOX;

		if (has_moved && s->tries + 1 < TRIES_MAX) {
			again = true;
			continue;
		}
		if (has_moved) /* it keeps moving */
			how = TM__OUTCOME__UNAVAILABLE;
		if (how != TM__OUTCOME__DONE)
			refuse_one(c, s->ids[i], json_object_get(s->left, s->ids[i]), how);
		else if (destroyed)
			set_destroyed(c, s->ids[i]);
		else
			set_updated(c, s->ids[i]);
		(void)json_object_del(s->left, s->ids[i]);
	}
	s->tries++;
	if (!again) {
		finish(c);
		return;
	}
	if (!c->has_changed) /* the call begins again, with its ifInState */
		s->states.before = s->states.after = NULL;
	read_emails(c);
}

static void on_emails(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct email_set *s = c->state;

	if (f->end && f->outcome != TM__OUTCOME__DONE) {
		jmap_refuse_outcome(c, f->outcome);
		return;
	}
	if (f->emails != NULL && f->emails->begins)
		s->op->n_changes = s->op_bytes = 0;
	for (size_t i = 0; f->emails != NULL && i < f->emails->n_emails; i++)
		plan(c, f->emails->emails[i]);
	if (!f->end)
		return;
	Tm__Op *op = jmap_op(c, TM__OP__WHAT_CHANGE_EMAILS);

	*op->change_emails = *s->op;
	if (s->tries < TRIES_MINDING_COPIES && s->states.expected == NULL && f->state != NULL)
		op->change_emails->read_at = f->state->number;
	set_ask_states(c, op, &s->states);
	jmap_send_op(c, on_changed);
}

static void read_emails(struct jmap_call *c)
{
	struct email_set *s = c->state;
	struct arena *a = jmap_arena(c);
	size_t count = json_object_size(s->left);

	s->op = arena_alloc(a, sizeof(*s->op));
	tm__change_emails__init(s->op);
	s->op_bytes = 0;
	s->op->changes = arena_alloc(a, (count + 1) * sizeof(*s->op->changes));
	s->ids = arena_alloc(a, (count + 1) * sizeof(*s->ids));
	ask_for(c, s->left, on_emails);
}

/* An Email that is destroyed need not be updated. */
static void take_arguments(struct jmap_call *c, struct email_set *s)
{
	json_t *one;
	const char *id;
	size_t i;

	json_object_foreach (json_object_get(c->arguments, "update"), id, one)
		if (json_is_object(one))
			(void)json_object_set_new(s->left, set_id(c, id), json_copy(one));
		else
			set_refuse(c, "notUpdated", id, "invalidPatch",
				   "The update must be a PatchObject (a JSON object)");
	json_array_foreach (json_object_get(c->arguments, "destroy"), i, one) {
		id = set_id(c, json_string_value(one));
		if (json_is_object(json_object_get(s->left, id)))
			set_refuse(c, "notUpdated", id, "willDestroy",
				   "The Email was not updated because the same call destroys it");
		(void)json_object_set_new(s->left, id, json_null());
	}
}

/* Also what was created right now, by its name there. */
static void change_others(struct jmap_call *c)
{
	struct email_set *s = c->state;

	take_arguments(c, s);
	if (json_object_size(s->left) > 0)
		email_repeated_drop(c, s->left, read_emails);
	else
		finish(c);
}

static void on_mailboxes(struct jmap_call *c, const struct mailboxes *m)
{
	struct email_set *s = c->state;

	mailbox_names_add(jmap_partition(c), &m->tree, s->mailboxes);
	s->seen = m->state;
	emails_create(c, s->mailboxes, change_others);
}

/* Most calls only mark or destroy mail, and their op tells the state. */
static bool needs_mailboxes(const struct jmap_call *c)
{
	json_t *updates = json_object_get(c->arguments, "update"), *patch;
	const char *id;

	json_object_foreach (updates, id, patch)
		if (!json_is_object(patch) || names_mailboxes(patch))
			return true;
	return json_object_size(json_object_get(c->arguments, "create")) > 0 ||
	       json_object_size(updates) +
			       json_array_size(json_object_get(c->arguments, "destroy")) ==
		       0;
}

static void drop_set(void *data)
{
	struct email_set *s = data;

	json_decref(s->mailboxes);
	json_decref(s->left);
}

void jmap_email_set(struct jmap_call *c)
{
	struct email_set *s = arena_zalloc(jmap_arena(c), sizeof(*s));

	if (!set_begin(c, &s->states))
		return;
	s->mails.states = &s->states;
	s->partition = jmap_partition(c);
	s->mailboxes = json_object();
	s->left = json_object();
	s->moved = jmap_keep(c, json_object());
	jmap_at_end(c, drop_set, s);
	c->state = s;
	if (needs_mailboxes(c))
		mailboxes_read(c, false, on_mailboxes);
	else
		change_others(c);
}
