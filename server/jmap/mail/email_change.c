#include "server/jmap/mail/email_change.h"

#include "server/jmap/call/get.h"
#include "server/jmap/form/ids.h"
#include "server/jmap/form/keyword.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/mail/email_facts.h"
#include "server/jmap/mail/new_mails.h"
#include "storage/base/uidset.h"

#include <glib.h>
#include <string.h>

#define KEYWORD_PATH "keywords/"
#define MAILBOX_PATH "mailboxIds/"

/* The steps for one Email while they are built. */
struct steps {
	const struct email_planner *planner;
	struct arena *arena;
	partition_id partition;
	const Tm__Email *email;
	Tm__EmailChange *change;
};

static Tm__Op *add_op(const struct steps *s, Tm__Op__WhatCase what)
{
	Tm__Op *op = arena_alloc(s->arena, sizeof(*op));
	Tm__EmailChange *e = s->change;

	tm__op__init(op);
	op->what_case = what;
	arena_add_member(s->arena, &op->base, what);
	e->ops = arena_more(s->arena, e->ops, e->n_ops, sizeof(Tm__Op *));
	e->ops[e->n_ops++] = op;
	return op;
}

/* Returns the UIDs of the Email's messages in one mailbox. */
static ProtobufCBinaryData uids_in(const struct steps *s, uint64_t mailbox)
{
	struct uidset set = { 0 };

	for (size_t i = 0; i < s->email->n_places; i++)
		if (s->email->places[i]->mailbox == mailbox)
			uidset_add(&set, s->email->places[i]->uid);
	ProtobufCBinaryData uids = uidset_encode_arena(&set, s->arena);

	uidset_free(&set);
	return uids;
}

/* Returns whether no earlier message of the Email is in the same mailbox. */
static bool is_first_there(const Tm__Email *e, size_t place)
{
	size_t first = 0;

	while (e->places[first]->mailbox != e->places[place]->mailbox)
		first++;
	return first == place;
}

/* ---- keywords ---- */

/* Adds a step for each mailbox. Without flags, it only requires that the messages exist. */
static void add_stores(const struct steps *s, struct keyword_flags flags, Tm__StoreMode mode)
{
	for (size_t i = 0; i < s->email->n_places; i++) {
		if (!is_first_there(s->email, i))
			continue;
		Tm__StoreFlags *store = add_op(s, TM__OP__WHAT_STORE_FLAGS)->store_flags;

		store->mailbox = s->email->places[i]->mailbox;
		store->uids = uids_in(s, store->mailbox);
		store->mode = mode;
		store->system = flags.system;
		store->keywords = flags.names;
		store->n_keywords = flags.count;
	}
}

static void add_update(const struct steps *s, struct keyword_flags add, struct keyword_flags remove,
		       bool replaces)
{
	Tm__KeywordsUpdate *u = s->change->keywords = arena_alloc(s->arena, sizeof(*u));

	tm__keywords_update__init(u);
	u->replace = replaces;
	u->add_system = add.system;
	u->add = add.names;
	u->n_add = add.count;
	u->remove_system = remove.system;
	u->remove = remove.names;
	u->n_remove = remove.count;
	u->messages = arena_alloc(s->arena, s->email->n_places * sizeof(Tm__StoreFlags *));
	for (size_t i = 0; i < s->email->n_places; i++) {
		if (!is_first_there(s->email, i))
			continue;
		Tm__StoreFlags *m = u->messages[u->n_messages++] =
			arena_alloc(s->arena, sizeof(*m));

		tm__store_flags__init(m);
		m->mailbox = s->email->places[i]->mailbox;
		m->uids = uids_in(s, m->mailbox);
	}
}

/* Sorts the keywords that a valid patch names one by one into the objects `add` and `remove`. */
static void split_keywords(json_t *patch, json_t *add, json_t *remove)
{
	const char *path;
	json_t *value;

	json_object_foreach (patch, path, value) {
		if (!g_str_has_prefix(path, KEYWORD_PATH))
			continue;
		char *name = patch_first_name(path + strlen(KEYWORD_PATH));

		(void)json_object_set_new(json_is_null(value) ? remove : add, name, json_true());
		g_free(name);
	}
}

/* `had` and `wanted` are the keywords before and after the patch, as far as they were read. */
static void add_keywords(const struct steps *s, json_t *patch, json_t *had, json_t *wanted)
{
	bool is_difference = s->planner->form == KEYWORDS_DIFFERENCE;
	bool replaces = !is_difference && json_object_get(patch, "keywords") != NULL;
	json_t *added = replaces || is_difference ? json_incref(wanted) : json_object();
	json_t *removed = is_difference ? json_incref(had) : json_object();

	if (!is_difference)
		split_keywords(patch, added, removed);
	struct keyword_flags add = keywords_flags(s->arena, added, removed);
	struct keyword_flags remove = keywords_flags(s->arena, removed, added);

	if (s->planner->form == KEYWORDS_FOR_LEADER) {
		add_update(s, add, remove, replaces);
	} else if (replaces && json_object_size(added) == 0) { /* no flags would mean no change */
		add_stores(s, (struct keyword_flags){ .system = FLAG_SEEN },
			   TM__STORE_MODE__REPLACE);
		add_stores(s, (struct keyword_flags){ .system = FLAG_SEEN },
			   TM__STORE_MODE__REMOVE);
	} else {
		add_stores(s, add, replaces ? TM__STORE_MODE__REPLACE : TM__STORE_MODE__ADD);
		if (remove.system + remove.count > 0)
			add_stores(s, remove, TM__STORE_MODE__REMOVE);
	}
	json_decref(added);
	json_decref(removed);
}

/* ---- mailboxes ---- */

static void add_copy(const struct steps *s, uint64_t from, const char *to_id, bool move)
{
	Tm__Copy *copy = add_op(s, TM__OP__WHAT_COPY)->copy;
	const char *name = json_string_value(json_object_get(s->planner->mailboxes, to_id));

	copy->source = from;
	copy->uids = uids_in(s, from);
	copy->target = arena_strdup(s->arena, span_str(name == NULL ? "" : name));
	copy->move = move;
	if (s->planner->form == KEYWORDS_FOR_LEADER)
		(void)jmap_read_mailbox_id(s->partition, to_id, &copy->target_mailbox);
}

static void add_expunge(const struct steps *s, uint64_t mailbox)
{
	Tm__Expunge *expunge = add_op(s, TM__OP__WHAT_EXPUNGE)->expunge;

	expunge->mailbox = mailbox;
	expunge->uids = uids_in(s, mailbox);
}

/* Returns the first member from `at` on that `other` lacks, or NULL. */
static void *next_alone(json_t *object, void *at, const json_t *other)
{
	while (at != NULL && json_object_get(other, json_object_iter_key(at)) != NULL)
		at = json_object_iter_next(object, at);
	return at;
}

/* Copies come first, while all messages are where they were. Leaving one mailbox for another is a
 * move. */
static void add_places(const struct steps *s, json_t *from, json_t *to)
{
	void *left = next_alone(from, json_object_iter(from), to);
	void *entered = next_alone(to, json_object_iter(to), from);
	uint64_t mailbox = 0;

	for (size_t count = json_object_size(from); count < json_object_size(to); count++) {
		add_copy(s, s->email->places[0]->mailbox, json_object_iter_key(entered), false);
		entered = next_alone(to, json_object_iter_next(to, entered), from);
	}
	for (; left != NULL; left = next_alone(from, json_object_iter_next(from, left), to)) {
		(void)jmap_read_mailbox_id(s->partition, json_object_iter_key(left), &mailbox);
		if (entered == NULL) {
			add_expunge(s, mailbox);
			continue;
		}
		add_copy(s, mailbox, json_object_iter_key(entered), true);
		entered = next_alone(to, json_object_iter_next(to, entered), from);
	}
}

/* ---- the patch ---- */

bool email_patch_names_mailboxes(const json_t *patch)
{
	const char *path;
	json_t *value;

	json_object_foreach ((json_t *)(uintptr_t)patch, path, value)
		if (g_str_has_prefix(path, "mailboxIds"))
			return true;
	return false;
}

/* Returns the path with a keyword in lower case and a creation id resolved, for g_free(). */
static char *normal_path(const struct jmap_call *c, const char *path)
{
	if (g_str_has_prefix(path, KEYWORD_PATH))
		return g_ascii_strdown(path, -1);
	if (g_str_has_prefix(path, MAILBOX_PATH))
		return g_strconcat(MAILBOX_PATH, set_id(c, path + strlen(MAILBOX_PATH)), NULL);
	return g_strdup(path);
}

/* Returns the patch with normal paths, or NULL if two spellings of a path have different values.
 * Keywords are empty by default, and false removes one (rule B3). */
static json_t *normal_patch(const struct jmap_call *c, const json_t *patch, json_t *wrong)
{
	json_t *normal = json_object(), *value;
	bool is_consistent = true;
	const char *given;

	json_object_foreach ((json_t *)(uintptr_t)patch, given, value) {
		char *path = normal_path(c, given);
		const json_t *earlier = json_object_get(normal, path);
		bool is_reset = strcmp(path, "keywords") == 0 && json_is_null(value);

		if (g_str_has_prefix(path, KEYWORD_PATH) && json_is_false(value))
			value = json_null();
		if (g_str_has_prefix(path, MAILBOX_PATH "#")) /* an unknown creation id */
			property_add(wrong, "mailboxIds");
		is_consistent = is_consistent && (earlier == NULL || json_equal(earlier, value));
		(void)json_object_set_new(normal, path,
					  is_reset ? json_object() : json_incref(value));
		g_free(path);
	}
	if (is_consistent)
		return normal;
	json_decref(normal);
	return NULL;
}

static const struct property_rule property_rules[] = {
	{ "mailboxIds", RULE_MAILBOX_IDS },
	{ "keywords", RULE_KEYWORDS },
	{ NULL, "cannot be updated; only 'keywords' and 'mailboxIds' of an Email can change" },
};

/* Adds the steps from `before` to `after`, unless it adds properties to `wrong`. */
static void add_steps(const struct jmap_call *c, const struct steps *s, json_t *patch,
		      const json_t *before, const json_t *after, json_t *wrong)
{
	static const char *const mutable[] = { "keywords", "mailboxIds", NULL };
	json_t *places = json_object_get(before, "mailboxIds");
	json_t *keywords = clean_keywords(json_object_get(after, "keywords"));

	/* The Email may be in a mailbox that was created after the mailboxes were read. */
	(void)json_object_update_missing(s->planner->mailboxes, places);
	json_t *mailboxes =
		clean_mailboxes(c, json_object_get(after, "mailboxIds"), s->planner->mailboxes);

	patch_differences(before, after, mutable, wrong);
	if (keywords == NULL)
		property_add(wrong, "keywords");
	if (mailboxes == NULL)
		property_add(wrong, "mailboxIds");
	if (json_object_size(wrong) == 0) {
		add_keywords(s, patch, json_object_get(before, "keywords"), keywords);
		add_places(s, places, mailboxes);
		if (!json_equal(places, mailboxes) && (c->shared != NULL || s->email->n_places > 1))
			(void)json_object_set(s->planner->moved,
					      json_string_value(json_object_get(before, "id")),
					      keywords);
	}
	json_decref(mailboxes);
	json_decref(keywords);
}

bool email_plan_update(struct jmap_call *c, const struct email_planner *p, const Tm__Email *e,
		       const json_t *patch, Tm__EmailChange *change)
{
	const struct steps s = { p, jmap_arena(c), jmap_partition(c), e, change };
	json_t *before = email_facts(s.partition, e, EMAIL_FACTS_ALL), *wrong = json_object();
	json_t *normal = normal_patch(c, patch, wrong), *after = patch_apply(before, normal);
	const char *id = json_string_value(json_object_get(before, "id"));

	if (after != NULL)
		add_steps(c, &s, normal, before, after, wrong);
	bool is_valid = after != NULL && json_object_size(wrong) == 0;

	if (after == NULL)
		set_refuse(c, "notUpdated", id, "invalidPatch",
			   "The update is not a valid PatchObject for this Email");
	else if (!is_valid)
		set_refuse_properties(c, "notUpdated", id, property_rules, wrong);
	json_decref(after);
	json_decref(normal);
	json_decref(wrong);
	json_decref(before);
	return is_valid;
}

void email_plan_destroy(struct jmap_call *c, const Tm__Email *e, Tm__EmailChange *change)
{
	const struct steps s = { NULL, jmap_arena(c), jmap_partition(c), e, change };

	for (size_t i = 0; i < e->n_places; i++)
		if (is_first_there(e, i))
			add_expunge(&s, e->places[i]->mailbox);
}
