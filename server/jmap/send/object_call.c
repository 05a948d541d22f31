#include "server/jmap/send/object_call.h"

#include "server/dialog/dialog.h"
#include "server/front/account_entry.h"
#include "server/jmap/call/set.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/patch.h"

#include <glib.h>

/* ---- reading ---- */

static void drop(void *data)
{
	struct object_call *o = data;

	senders_free(&o->senders);
	objects_free(&o->objects);
	json_decref(o->old_state);
	json_decref(o->state);
}

void object_call_begin(struct jmap_call *c, const struct object_rules *r, size_t bytes)
{
	struct object_call *o = c->state = arena_zalloc(jmap_arena(c), bytes);

	o->rules = r;
	jmap_at_end(c, drop, o);
}

bool object_call_take(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct object_call *o = c->state;

	if (f->outcome != TM__OUTCOME__DONE || f->metadata == NULL)
		return false;
	senders_take(&o->senders, c, f->metadata);
	objects_take(&o->objects, o->rules->type, f->metadata, o->senders.listed);
	o->bytes = 0;
	json_t *now = objects_state(&o->objects);

	if (!c->has_changed || !json_equal(now, o->state)) {
		json_decref(o->old_state);
		o->old_state = c->has_changed ? json_null() : json_incref(now);
	}
	json_decref(o->state);
	o->state = now;
	return true;
}

static void send_read(struct jmap_call *c, jmap_read_then *then)
{
	const struct object_call *o = c->state;

	objects_ask(jmap_arena(c), jmap_read(c, TM__READ__WHAT_METADATA)->metadata, o->rules->type,
		    true);
	jmap_send_read(c, then);
}

static void on_read(struct jmap_call *c, const Tm__ReadFrame *f)
{
	if (f->end && object_call_take(c, f))
		((struct object_call *)c->state)->then(c);
	else if (f->end)
		jmap_refuse_outcome(c, f->outcome);
}

void object_call_read(struct jmap_call *c, jmap_step *then)
{
	((struct object_call *)c->state)->then = then;
	send_read(c, on_read);
}

/* ---- /get and /changes ---- */

static void answer_get(struct jmap_call *c)
{
	const struct object_call *o = c->state;
	json_t *list = objects_list(&o->objects);

	few_get(c, &o->rules->few, list, json_string_value(o->state));
	json_decref(list);
}

void object_call_get(struct jmap_call *c, const struct object_rules *r)
{
	object_call_begin(c, r, sizeof(struct object_call));
	object_call_read(c, answer_get);
}

static void answer_changes(struct jmap_call *c)
{
	const struct object_call *o = c->state;
	const json_t *most = json_object_get(c->arguments, "maxChanges");

	if (most != NULL && json_integer_value(most) == 0) {
		jmap_refuse(c, "invalidArguments", "Argument 'maxChanges' must be greater than 0");
		return;
	}
	json_t *changes =
		objects_changes(&o->objects, json_object_get(c->arguments, "sinceState"),
				most == NULL ? SIZE_MAX : (size_t)json_integer_value(most));

	if (json_object_update_new(c->result, changes) == 0)
		jmap_answer(c);
	else
		jmap_refuse(c, "cannotCalculateChanges",
			    "The server cannot calculate changes since 'sinceState'; discard "
			    "cached data and fetch it again");
}

void object_changes(struct jmap_call *c, const struct object_rules *r)
{
	object_call_begin(c, r, sizeof(struct object_call));
	object_call_read(c, answer_changes);
}

/* ---- each object of a /set ---- */

static void create(struct jmap_call *c, const char *name, const json_t *given)
{
	const struct object_call *o = c->state;
	json_t *object = json_is_object(given) ? json_deep_copy(given) : NULL, *value;
	json_t *error = object == NULL ? set_error("invalidProperties",
						   "Each value in 'create' must be a JSON object")
				       : o->rules->create(c, object);
	const char *property;

	if (error != NULL) {
		set_refuse_with(c, "notCreated", name, error);
	} else {
		json_t *news = json_object();

		json_object_foreach (object, property, value)
			if (!json_equal(value, json_object_get(given, property)))
				(void)json_object_set(news, property, value);
		set_created(c, name, json_string_value(json_object_get(object, "id")), news);
	}
	json_decref(object);
}

static bool is_told(const struct jmap_call *c, const char *list, const char *id)
{
	return json_object_get(json_object_get(c->result, list), id) != NULL;
}

/* Creation ids can give an object many names, and each patch costs as much as the object. */
static void update(struct jmap_call *c, const char *name, const json_t *patch)
{
	struct object_call *o = c->state;
	const char *id = set_id(c, name);

	if (is_told(c, "updated", id) || is_told(c, "notUpdated", id)) {
		set_refuse(c, "notUpdated", name, "invalidPatch",
			   "The call updates the same object more than once");
		return;
	}
	const json_t *before = json_object_get(o->objects.all, id);
	json_t *after = before == NULL ? NULL : patch_apply(before, patch);
	json_t *error = before == NULL ? set_error("notFound", "No object with this id exists")
			: after == NULL
				? set_error("invalidPatch",
					    "The update is not a valid PatchObject for this object")
				: o->rules->update(c, before, after);

	if (error != NULL)
		set_refuse_with(c, "notUpdated", id, error);
	else
		set_updated(c, id);
	if (error == NULL && !json_equal(before, after))
		objects_put(&o->objects, after);
	json_decref(after);
}

static void destroy(struct jmap_call *c, const char *id)
{
	struct object_call *o = c->state;
	const json_t *object = json_object_get(o->objects.all, id);
	json_t *error = object == NULL ? set_error("notFound", "No object with this id exists")
				       : o->rules->destroy(c, object);

	if (error != NULL) {
		set_refuse_with(c, "notDestroyed", id, error);
		return;
	}
	set_destroyed(c, id);
	objects_remove(&o->objects, id);
}

/* ---- /set ---- */

/* What an attempt has said counts no more. */
static void forget(struct jmap_call *c)
{
	static const char *const lists[] = { "updated",      "notUpdated", "destroyed",
					     "notDestroyed", "created",    "notCreated" };
	const struct object_call *o = c->state;

	for (size_t i = 0; i < G_N_ELEMENTS(lists) - (o->rules->create == NULL ? 2 : 0); i++)
		(void)json_object_del(c->result, lists[i]);
}

static void fail(struct jmap_call *c, Tm__Outcome outcome)
{
	const char *id;
	json_t *one;
	size_t i;

	if (!c->has_changed) {
		jmap_refuse_outcome(c, outcome);
		return;
	}
	forget(c);
	json_object_foreach (json_object_get(c->arguments, "update"), id, one)
		set_refuse(c, "notUpdated", id, "serverUnavailable",
			   "The account is temporarily unavailable; try again later");
	json_array_foreach (json_object_get(c->arguments, "destroy"), i, one)
		set_refuse(c, "notDestroyed", json_string_value(one), "serverUnavailable",
			   "The account is temporarily unavailable; try again later");
	((struct object_call *)c->state)->then(c);
}

static void on_set_read(struct jmap_call *c, const Tm__ReadFrame *f);

static void on_written(struct jmap_call *c, const Tm__OpResult *r)
{
	struct object_call *o = c->state;

	if (r->outcome == TM__OUTCOME__CHANGED && ++o->attempts < JMAP_OBJECTS_MAX_ATTEMPTS) {
		send_read(c, on_set_read);
	} else if (r->outcome != TM__OUTCOME__DONE) {
		fail(c, r->outcome);
	} else {
		c->has_changed = true;
		json_decref(o->state);
		o->state = objects_state(&o->objects);
		o->then(c);
	}
}

static void apply(struct jmap_call *c)
{
	struct object_call *o = c->state;
	const char *id;
	json_t *one;
	size_t i;

	forget(c);
	json_object_foreach (json_object_get(c->arguments, "create"), id, one)
		if (o->rules->create != NULL)
			create(c, id, one);
	json_object_foreach (json_object_get(c->arguments, "update"), id, one)
		update(c, id, one);
	json_array_foreach (json_object_get(c->arguments, "destroy"), i, one)
		destroy(c, set_id(c, json_string_value(one)));
	if (!objects_have_changed(&o->objects)) {
		o->then(c);
		return;
	}
	Tm__Op *op = jmap_op(c, TM__OP__WHAT_SET_METADATA);

	objects_write(&o->objects, jmap_arena(c), op->set_metadata);
	account_entry_by_server(c->dialog->client.front, op);
	if (o->rules->write != NULL)
		o->rules->write(c, op->set_metadata);
	jmap_send_op(c, on_written);
}

bool object_call_is_in_state(struct jmap_call *c)
{
	const json_t *expected = json_object_get(c->arguments, "ifInState");

	if (expected == NULL || c->has_changed ||
	    json_equal(expected, ((struct object_call *)c->state)->state))
		return true;
	jmap_refuse(c, "stateMismatch", "The current state does not match 'ifInState'");
	return false;
}

static void on_set_read(struct jmap_call *c, const Tm__ReadFrame *f)
{
	const struct object_call *o = c->state;

	if (!f->end)
		return;
	if (!object_call_take(c, f))
		fail(c, f->outcome);
	else if (!object_call_is_in_state(c))
		return;
	else if (o->rules->prepare != NULL)
		o->rules->prepare(c, apply);
	else
		apply(c);
}

void object_call_set(struct jmap_call *c, jmap_step *then)
{
	((struct object_call *)c->state)->then = then;
	send_read(c, on_set_read);
}

void object_call_finish(struct jmap_call *c)
{
	const struct object_call *o = c->state;

	(void)json_object_set(c->result, "oldState", o->old_state);
	(void)json_object_set(c->result, "newState", o->state);
	set_fill_lists(c);
}

static void answer_set(struct jmap_call *c)
{
	object_call_finish(c);
	jmap_answer(c);
}

void object_set(struct jmap_call *c, const struct object_rules *r)
{
	if (!set_is_small(c))
		return;
	object_call_begin(c, r, sizeof(struct object_call));
	object_call_set(c, answer_set);
}
