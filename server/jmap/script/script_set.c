/* script_set.c: SieveScript/set (RFC 9661 2.4). The whole call is one op, which is done only if the
 * scripts are still as they were read.
 *
 *	check each blob --> read all scripts --> plan() --> the op --> answer
 *	                          ^------------------ CHANGED ---'
 *
 * plan() writes the response as it goes, and begins it again each time. */
#include "server/jmap/call/set.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/script/script_check.h"
#include "server/jmap/script/script_methods.h"

#include <assert.h>
#include <glib.h>
#include <stdio.h>

enum { ATTEMPTS_MAX = 20 };

struct script_set {
	struct script_check *check;
	json_t *blobs; /* by id: the script as a string, or a SetError; null: not checked yet */
	void *next;    /* the one that is being checked */
	size_t bytes;  /* of all scripts in it */
	unsigned attempts;
	bool is_full; /* the leader has no room: nothing may grow */

	/* The plan. */
	const struct script_book *before;
	struct script_book after;
	json_t *created;
	bool checks_names; /* at each step; else at the end alone */
};

static const char *string_at(const json_t *object, const char *name)
{
	return json_string_value(json_object_get(object, name));
}

/* ---- one script ---- */

/* Where a refusal goes. */
struct subject {
	struct jmap_call *call;
	const char *kind, *id;
};

static bool refuse(const struct subject *u, const char *type, const char *why)
{
	set_refuse(u->call, u->kind, u->id, type, why);
	return false;
}

static const struct property_rule property_rules[] = {
	{ "name",
	  "must be null or a non-empty string of at most 512 bytes without control characters" },
	{ "blobId", "must be the id of a blob that contains the script" },
	{ NULL, "is unknown or read-only" },
};

static const char *const writable[] = { "name", "blobId", NULL };

/* Returns false after refusing a script that has invalid properties. */
static bool check_properties(const struct subject *u, const json_t *was, const json_t *wanted)
{
	const json_t *name = json_object_get(wanted, "name");
	json_t *wrong = json_object();
	struct buf checked = { 0 };

	patch_differences(was, wanted, writable, wrong);
	if (name != NULL && !json_is_null(name) &&
	    !script_name_put(span_of(json_string_value(name), json_string_length(name)), &checked))
		property_add(wrong, "name");
	if (!json_is_string(json_object_get(wanted, "blobId")))
		property_add(wrong, "blobId");
	bool is_valid = json_object_size(wrong) == 0;

	if (!is_valid)
		set_refuse_properties(u->call, u->kind, u->id, property_rules, wrong);
	buf_free(&checked);
	json_decref(wrong);
	return is_valid;
}

static json_t *refusal_of(const struct subject *u)
{
	return json_object_get(json_object_get(u->call->result, u->kind), u->id);
}

/* A name that no script has. */
static struct span free_name(struct jmap_call *c)
{
	struct script_set *s = c->state;
	char name[32];
	unsigned n = 0;

	do
		(void)snprintf(name, sizeof(name), "script-%u", ++n);
	while (script_list_find(&s->after.list, span_str(name)) != NULL);
	return arena_copy(jmap_arena(c), span_str(name));
}

/* `old`: the script that gets it; NULL: a new one. False: refused. */
static bool take_name(const struct subject *u, const json_t *given, const struct script *old,
		      struct span *ret)
{
	struct script_set *s = u->call->state;
	struct buf name = { 0 };

	if (given == NULL || json_is_null(given)) {
		*ret = free_name(u->call);
		return true;
	}
	(void)script_name_put(span_str(json_string_value(given)), &name);
	*ret = arena_copy(jmap_arena(u->call), buf_span(&name));
	buf_free(&name);
	const struct script *other = script_list_find(&s->after.list, *ret);

	if (other == NULL || other == old || !s->checks_names)
		return true;
	(void)refuse(u, "alreadyExists", "A script with this 'name' already exists");
	(void)json_object_set_new(refusal_of(u), "existingId", script_book_id(other));
	return false;
}

static bool has_room(const struct script_set *s, const struct script *old, size_t bytes)
{
	if (old != NULL && bytes <= old->bytes)
		return true;
	return !s->is_full &&
	       script_list_bytes(&s->after.list, old) + bytes <= METADATA_SCRIPTS_MAX_BYTES;
}

/* Likewise. */
static bool take_text(const struct subject *u, const json_t *blob, const struct script *old,
		      struct script_text *ret)
{
	const struct script_set *s = u->call->state;
	const json_t *text = json_object_get(s->blobs, json_string_value(blob));

	assert(text != NULL); /* note_blobs() */
	if (json_is_object(text)) {
		(void)refuse(u, string_at(text, "type"), string_at(text, "description"));
		if (strcmp(string_at(text, "type"), "blobNotFound") == 0)
			(void)json_object_set_new(refusal_of(u), "notFound",
						  json_pack("[O]", blob));
		return false;
	}
	if (!has_room(s, old, json_string_length(text)))
		return refuse(u, "overQuota",
			      "The account's Sieve scripts would exceed their storage limit");
	*ret = script_text_of(span_of(json_string_value(text), json_string_length(text)));
	return true;
}

static void store(struct script_set *s, struct script *to, struct span name,
		  struct script_text text)
{
	to->name = name;
	to->bytes = (uint32_t)text.bytes.bytes;
	s->after.texts[to->number] = text;
}

/* "#a" may be what this call creates. NULL: there is none. */
static struct script *script_named(struct jmap_call *c, const char *id)
{
	struct script_set *s = c->state;
	const char *own =
		id[0] == '#' ? string_at(json_object_get(s->created, id + 1), "id") : NULL;

	return script_book_find(&s->after, own != NULL ? own : set_id(c, id));
}

/* ---- create, update, destroy ---- */

static void create(struct jmap_call *c, const char *creation, const json_t *given)
{
	const struct subject u = { c, "notCreated", creation };
	struct script_set *s = c->state;
	json_t *presets = json_pack("{s:b}", "isActive", 0);
	bool is_valid = check_properties(&u, presets, given);
	struct script_text text;
	struct span name;

	json_decref(presets);
	if (!is_valid)
		return;
	if (s->after.list.count == SCRIPTS_MAX) {
		(void)refuse(&u, "overQuota",
			     "The account already has the maximum number of Sieve scripts");
	} else if (take_name(&u, json_object_get(given, "name"), NULL, &name) &&
		   take_text(&u, json_object_get(given, "blobId"), NULL, &text)) {
		struct script *made = script_list_add(&s->after.list, s->before->listseq + 1);

		store(s, made, name, text);
		(void)json_object_set_new(s->created, creation,
					  script_book_object(&s->after, made));
	}
}

/* The client is told a property of an updated script that it could not know. Takes `value`. */
static void tell(struct jmap_call *c, const char *id, const char *property, json_t *value)
{
	if (json_object_get(json_object_get(c->result, "updated"), id) == NULL)
		set_updated(c, id);
	json_t *all = json_object_get(c->result, "updated");

	if (json_is_null(json_object_get(all, id)))
		(void)json_object_set_new(all, id, json_object());
	(void)json_object_set_new(json_object_get(all, id), property, value);
}

static void update_to(const struct subject *u, struct script *old, const json_t *was,
		      const json_t *wanted)
{
	struct script_set *s = u->call->state;
	const json_t *blob = json_object_get(wanted, "blobId");
	const char *id = string_at(was, "id");
	struct script_text text = s->after.texts[old->number];
	struct span name;

	if (!check_properties(u, was, wanted) ||
	    !take_name(u, json_object_get(wanted, "name"), old, &name) ||
	    (!json_equal(blob, json_object_get(was, "blobId")) && !take_text(u, blob, old, &text)))
		return;
	if (s->is_full && name.bytes > old->name.bytes) {
		(void)refuse(u, "overQuota",
			     "The longer 'name' would exceed the storage limit for the account's "
			     "Sieve scripts");
		return;
	}
	store(s, old, name, text);
	set_updated(u->call, id);
	json_t *now = script_book_object(&s->after, old);

	for (const char *const *p = writable; *p != NULL; p++)
		if (!json_equal(json_object_get(now, *p), json_object_get(wanted, *p)))
			tell(u->call, id, *p, json_incref(json_object_get(now, *p)));
	json_decref(now);
}

static void update(struct jmap_call *c, const char *id, const json_t *patch)
{
	const struct subject u = { c, "notUpdated", id };
	struct script_set *s = c->state;
	struct script *old = script_named(c, id);

	if (old == NULL) {
		(void)refuse(&u, "notFound", "The script does not exist");
		return;
	}
	json_t *was = script_book_object(&s->after, old), *wanted = patch_apply(was, patch);

	if (wanted == NULL)
		(void)refuse(&u, "invalidPatch",
			     "The update is not a valid PatchObject for this SieveScript");
	else
		update_to(&u, old, was, wanted);
	json_decref(wanted);
	json_decref(was);
}

static void destroy(struct jmap_call *c, const char *id)
{
	struct script_set *s = c->state;
	struct script *old = script_named(c, id);

	if (old == NULL) {
		set_refuse(c, "notDestroyed", id, "notFound", "The script does not exist");
	} else if (old->active) {
		set_refuse(c, "notDestroyed", id, "sieveIsActive",
			   "The active script cannot be destroyed; deactivate it first");
	} else {
		json_t *real = script_book_id(old);

		set_destroyed(c, json_string_value(real));
		json_decref(real);
		s->after.texts[old->number] = (struct script_text){ .bytes = { 0 } };
		script_list_remove(&s->after.list, old);
	}
}

/* ---- the active script ---- */

static void set_active(struct jmap_call *c, struct script *script, bool active)
{
	struct script_set *s = c->state;
	json_t *id = script_book_id(script), *object, *made = NULL;
	const char *creation;

	script->active = active;
	json_object_foreach (s->created, creation, object)
		if (json_equal(json_object_get(object, "id"), id))
			made = object;
	if (made != NULL)
		(void)json_object_set_new(made, "isActive", json_boolean(active));
	else
		tell(c, json_string_value(id), "isActive", json_boolean(active));
	json_decref(id);
}

static void activate(struct jmap_call *c)
{
	struct script_set *s = c->state;
	const char *id = string_at(c->arguments, "onSuccessActivateScript");
	struct script *now = script_list_active(&s->after.list);
	struct script *next = id == NULL ? NULL : script_named(c, id);

	if (json_object_get(c->result, "notCreated") != NULL ||
	    json_object_get(c->result, "notUpdated") != NULL ||
	    json_object_get(c->result, "notDestroyed") != NULL)
		return;
	if (now != NULL && (next != NULL || json_is_true(json_object_get(
						    c->arguments, "onSuccessDeactivateScript"))))
		set_active(c, now, false);
	if (next != NULL)
		set_active(c, next, true);
}

/* ---- the plan ---- */

static const char *const outcomes[] = { "created",    "updated",    "destroyed",
					"notCreated", "notUpdated", "notDestroyed" };

static void plan(struct jmap_call *c, bool checks_names)
{
	struct script_set *s = c->state;
	const char *id;
	json_t *one;
	size_t i;

	for (i = 0; i < G_N_ELEMENTS(outcomes); i++)
		(void)json_object_del(c->result, outcomes[i]);
	(void)json_object_clear(s->created);
	s->after = *s->before;
	s->checks_names = checks_names;
	json_object_foreach (json_object_get(c->arguments, "create"), id, one)
		create(c, id, one);
	json_object_foreach (json_object_get(c->arguments, "update"), id, one)
		update(c, id, one);
	json_array_foreach (json_object_get(c->arguments, "destroy"), i, one)
		destroy(c, json_string_value(one));
	activate(c);
}

static bool has_unique_names(struct script_list *l)
{
	for (size_t i = 0; i < l->count; i++)
		if (script_list_find(l, l->at[i].name) != &l->at[i])
			return false;
	return true;
}

static void answer(struct jmap_call *c)
{
	struct script_set *s = c->state;
	const char *creation;
	json_t *object;

	json_object_foreach (s->created, creation, object)
		set_created(c, creation, string_at(object, "id"), json_incref(object));
	set_answer_as_it_is(c);
}

static void on_scripts(struct jmap_call *c, const Tm__ReadFrame *f);

static void on_changed(struct jmap_call *c, const Tm__OpResult *r)
{
	struct script_set *s = c->state;
	bool is_full =
		r->outcome == TM__OUTCOME__TOO_MANY_ENTRIES || r->outcome == TM__OUTCOME__LIMIT;

	s->is_full = s->is_full || is_full;
	c->has_changed = r->outcome == TM__OUTCOME__DONE;
	if (c->has_changed)
		answer(c);
	else if ((is_full || r->outcome == TM__OUTCOME__CHANGED) && ++s->attempts < ATTEMPTS_MAX)
		jmap_read_scripts(c, on_scripts);
	else if (r->outcome == TM__OUTCOME__NO_PERMISSION && r->text[0] != '\0')
		jmap_refuse(c, "forbidden", "%s", r->text);
	else
		jmap_refuse_outcome(c, r->outcome);
}

static void on_scripts(struct jmap_call *c, const Tm__ReadFrame *f)
{
	const struct script_book *before = jmap_take_scripts(c, f);

	if (before == NULL)
		return;
	const json_t *expected = json_object_get(c->arguments, "ifInState");
	struct script_set *s = c->state;
	json_t *old = script_book_state(before);

	s->before = before;
	(void)json_object_set_new(c->result, "oldState", old);
	if (expected != NULL && !json_equal(expected, old)) {
		jmap_refuse(c, "stateMismatch",
			    "The current SieveScript state does not match 'ifInState'");
		return;
	}
	plan(c, false); /* two scripts may swap their names (RFC 8620 5.3) */
	if (!has_unique_names(&s->after.list))
		plan(c, true);
	(void)json_object_set_new(c->result, "newState", script_book_state(&s->after));
	if (json_equal(old, json_object_get(c->result, "newState"))) {
		answer(c);
		return;
	}
	script_book_change(jmap_arena(c), before, &s->after,
			   jmap_op(c, TM__OP__WHAT_SET_METADATA)->set_metadata);
	jmap_send_op(c, on_changed);
}

/* ---- the blobs ---- */

static void check_next(struct jmap_call *c);

/* No more is kept than an account can hold. */
static void on_checked(struct jmap_call *c, const char *error, struct span text)
{
	struct script_set *s = c->state;

	if (error == NULL && s->bytes + text.bytes > METADATA_SCRIPTS_MAX_BYTES) {
		error = "overQuota";
		text = span_str("The account's Sieve scripts would exceed their storage limit");
	}
	s->bytes += error == NULL ? text.bytes : 0;
	(void)json_object_iter_set_new(s->blobs, s->next,
				       error == NULL
					       ? json_stringn(text.at, text.bytes)
					       : json_pack("{s:s,s:s%}", "type", error,
							   "description", text.at, text.bytes));
	s->next = json_object_iter_next(s->blobs, s->next);
	jmap_go_on(c, check_next);
}

static void check_next(struct jmap_call *c)
{
	struct script_set *s = c->state;

	if (s->next == NULL)
		jmap_read_scripts(c, on_scripts);
	else
		script_check_blob(s->check, json_object_iter_key(s->next), on_checked);
}

static void note_blobs(struct script_set *s, json_t *objects)
{
	const char *id;
	json_t *one;

	json_object_foreach (objects, id, one)
		if (string_at(one, "blobId") != NULL)
			(void)json_object_set_new(s->blobs, string_at(one, "blobId"), json_null());
}

void jmap_script_set(struct jmap_call *c)
{
	struct script_set *s = c->state = arena_zalloc(jmap_arena(c), sizeof(*s));

	if (!set_is_small(c))
		return;
	s->check = script_check_new(c);
	s->blobs = jmap_keep(c, json_object());
	s->created = jmap_keep(c, json_object());
	note_blobs(s, json_object_get(c->arguments, "create"));
	note_blobs(s, json_object_get(c->arguments, "update"));
	s->next = json_object_iter(s->blobs);
	jmap_go_on(c, check_next);
}
