#include "server/jmap/call/set.h"

#include "server/dialog/dialog.h"
#include "server/jmap/call/account.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/form/state.h"

#include <glib.h>
#include <string.h>

const struct jmap_argument set_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true }, { "ifInState", JMAP_STRING, false },
	{ "create", JMAP_OBJECT, false },    { "update", JMAP_OBJECT, false },
	{ "destroy", JMAP_STRINGS, false },  { NULL, JMAP_ANY, false },
};

/* Counts the properties of an object, and the members of properties such as keywords. */
static size_t count_members(json_t *object)
{
	size_t count = json_object_size(object);
	const char *name;
	json_t *value;

	json_object_foreach (object, name, value)
		count += json_object_size(value);
	return count;
}

/* One object is processed without letting other clients in, so its size is limited. */
static bool has_huge_object(json_t *objects)
{
	const char *id;
	json_t *object;

	json_object_foreach (objects, id, object)
		if (count_members(object) > JMAP_SET_MAX_MEMBERS)
			return true;
	return false;
}

bool set_is_small(struct jmap_call *c)
{
	size_t count = json_object_size(json_object_get(c->arguments, "create")) +
		       json_object_size(json_object_get(c->arguments, "emails")) +
		       json_object_size(json_object_get(c->arguments, "update")) +
		       json_array_size(json_object_get(c->arguments, "destroy"));

	if (count > JMAP_SET_MAX_OBJECTS) {
		jmap_refuse(c, "requestTooLarge", "At most %d objects can be changed in one call",
			    JMAP_SET_MAX_OBJECTS);
		return false;
	}
	if (has_huge_object(json_object_get(c->arguments, "create")) ||
	    has_huge_object(json_object_get(c->arguments, "emails")) ||
	    has_huge_object(json_object_get(c->arguments, "update"))) {
		jmap_refuse(c, "requestTooLarge", "An object can have at most %d properties",
			    JMAP_SET_MAX_MEMBERS);
		return false;
	}
	return true;
}

bool set_begin(struct jmap_call *c, struct set_states *s)
{
	const char *state = json_string_value(json_object_get(c->arguments, "ifInState"));

	*s = (struct set_states){ .expected = NULL };
	if (!set_is_small(c))
		return false;
	if (state == NULL)
		return true;
	s->expected = arena_alloc(jmap_arena(c), sizeof(*s->expected));
	if (jmap_read_state(state, s->expected))
		return true;
	jmap_refuse(c, "stateMismatch", "'ifInState' is not a valid state string for this account");
	return false;
}

/* ---- what became of each ---- */

static void put(struct jmap_call *c, const char *kind, const char *id, json_t *what)
{
	json_t *all = json_object_get(c->result, kind);

	if (all == NULL) {
		all = json_object();
		(void)json_object_set_new(c->result, kind, all);
	}
	(void)json_object_set_new(all, id, what);
}

json_t *set_error(const char *type, const char *why)
{
	return json_pack("{s:s, s:s}", "type", type, "description", why);
}

json_t *set_properties_error(const struct property_rule *rules, json_t *properties)
{
	enum { DESCRIBED_MAX = 10 };
	struct buf why = { 0 };
	const char *name;
	json_t *value;

	if (json_object_size(properties) == 0)
		return NULL;
	json_t *names = json_array();

	json_object_foreach (properties, name, value) {
		const struct property_rule *rule = rules;

		(void)json_array_append_new(names, json_string(name));
		if (json_array_size(names) > DESCRIBED_MAX)
			continue;
		while (rule->property != NULL && strcmp(rule->property, name) != 0)
			rule++;
		buf_printf(&why, "%sProperty '%s' %s", why.bytes > 0 ? ". " : "", name,
			   rule->requirement);
	}
	json_t *error = json_pack("{s:s, s:s%, s:o}", "type", "invalidProperties", "description",
				  why.at, why.bytes, "properties", names);

	buf_free(&why);
	return error;
}

json_t *set_property_error(const struct property_rule *rules, const char *property)
{
	json_t *one = json_object();

	property_add(one, property);
	json_t *error = set_properties_error(rules, one);

	json_decref(one);
	return error;
}

void set_refuse_with(struct jmap_call *c, const char *kind, const char *id, json_t *error)
{
	put(c, kind, id, error);
}

void set_refuse(struct jmap_call *c, const char *kind, const char *id, const char *type,
		const char *why)
{
	put(c, kind, id, set_error(type, why));
}

void set_refuse_property(struct jmap_call *c, const char *kind, const char *id,
			 const struct property_rule *rules, const char *property)
{
	put(c, kind, id, set_property_error(rules, property));
}

void set_refuse_properties(struct jmap_call *c, const char *kind, const char *id,
			   const struct property_rule *rules, json_t *properties)
{
	put(c, kind, id, set_properties_error(rules, properties));
}

void set_refuse_blobs(struct jmap_call *c, const char *kind, const char *id, json_t *blobs)
{
	put(c, kind, id,
	    json_pack("{s:s, s:s, s:o}", "type", "blobNotFound", "description",
		      "The blobs listed in 'notFound' do not exist or have expired", "notFound",
		      json_deep_copy(blobs)));
}

void set_refuse_for_now(struct jmap_call *c, const char *kind, const char *id)
{
	set_refuse(c, kind, id, "rateLimit", "The account is busy; try again later");
}

void set_refuse_twin(struct jmap_call *c, const char *kind, const char *id, const char *existing)
{
	put(c, kind, id,
	    json_pack("{s:s, s:s, s:s}", "type", "alreadyExists", "description",
		      "The object already exists in this account; see 'existingId'", "existingId",
		      existing));
}

void set_refuse_outcome(struct jmap_call *c, const char *kind, const char *id, Tm__Outcome why)
{
	switch ((int)why) {
	case TM__OUTCOME__OVER_QUOTA:
	case TM__OUTCOME__WASTE:
		set_refuse(c, kind, id, "overQuota", "The account is over quota");
		break;
	case TM__OUTCOME__LIMIT:
		set_refuse(c, kind, id, "tooManyKeywords",
			   "A mailbox has reached its limit of distinct keywords or UIDs");
		break;
	case TM__OUTCOME__GONE:
	case TM__OUTCOME__NO_MAILBOX:
		set_refuse(c, kind, id, "notFound",
			   "The object, or a mailbox that it refers to, does not exist");
		break;
	case TM__OUTCOME__TOO_BIG:
		set_refuse(c, kind, id, "tooLarge", "The object exceeds the server's size limit");
		break;
	case TM__OUTCOME__TOO_MANY:
		set_refuse(
			c, kind, id, "rateLimit",
			"The call contains too many changes; send this change in a separate call");
		break;
	case TM__OUTCOME__HAS_CHILDREN:
		set_refuse(c, kind, id, "mailboxHasChild",
			   "The mailbox has child mailboxes; destroy or move them first");
		break;
	case TM__OUTCOME__NAME_EXISTS:
		set_refuse(c, kind, id, "alreadyExists", "A mailbox with this name already exists");
		break;
	case TM__OUTCOME__NO_PERMISSION:
		set_refuse(c, kind, id, "forbidden", "Permission denied");
		break;
	case TM__OUTCOME__UNAVAILABLE:
	case TM__OUTCOME__NO_ROOM:
	case TM__OUTCOME__WITHDRAWN:
	case TM__OUTCOME__UNKNOWN_FATE:
	case TM__OUTCOME__CHUNKS_MISSING: set_refuse_for_now(c, kind, id); break;
	default:
		set_refuse(c, kind, id, "forbidden",
			   "The server does not allow this change to the object");
		break;
	}
}

void set_created(struct jmap_call *c, const char *name, const char *id, json_t *object)
{
	put(c, "created", name, object);
	jmap_set_created_id(c, name, id);
}

void set_updated(struct jmap_call *c, const char *id)
{
	put(c, "updated", id, json_null());
}

void set_updated_also(struct jmap_call *c, const char *id, json_t *properties)
{
	put(c, "updated", id, properties);
}

void set_destroyed(struct jmap_call *c, const char *id)
{
	json_t *all = json_object_get(c->result, "destroyed");

	if (all == NULL) {
		all = json_array();
		(void)json_object_set_new(c->result, "destroyed", all);
	}
	(void)json_array_append_new(all, json_string(id));
}

const char *set_id(const struct jmap_call *c, const char *id)
{
	const char *created = id[0] == '#' ? jmap_created_id(c, id + 1) : NULL;

	return created == NULL ? id : created;
}

/* ---- states ---- */

static bool refuse_state(struct jmap_call *c)
{
	jmap_refuse(c, "stateMismatch", "The account's current state does not match 'ifInState'");
	return false;
}

static bool is_same(const Tm__EmailState *a, const Tm__EmailState *b)
{
	return a->uidvalidity == b->uidvalidity && a->number == b->number &&
	       a->subscribed == b->subscribed;
}

void set_ask_states(struct jmap_call *c, Tm__Op *op, const struct set_states *s)
{
	op->state = arena_alloc(jmap_arena(c), sizeof(*op->state));
	tm__state_asked__init(op->state);
	if (s->before == NULL)
		op->state->expected = s->expected;
}

bool set_leader_is_atomic(const struct jmap_call *c)
{
	return router_knows(front_router(c->dialog->client.front), FEATURE_ATOMIC_SET);
}

/* An ifInState that still applies is as good: states only advance, so it is the one that was read,
 * or it fails. */
void set_require_state(struct jmap_call *c, Tm__Op *op, const Tm__EmailState *state)
{
	if (op->state->expected != NULL)
		return;
	op->state->expected = arena_copy_message(jmap_arena(c), &state->base);
	op->state->expected->subscribed = c->shared == NULL ? 0 : c->shared->asker.subscribed;
}

bool set_is_conflict(const struct set_states *s, const Tm__OpResult *r)
{
	return r->outcome == TM__OUTCOME__CHANGED && (s->expected == NULL || s->before != NULL);
}

bool set_fits(size_t *bytes, const Tm__EmailChange *e)
{
	enum { FIXED_BYTES = 64 * 1024 };

	*bytes += tm__email_change__get_packed_size(e) + sizeof(uint64_t);
	return *bytes <= PEER_FRAME_MAX_BYTES - FIXED_BYTES;
}

/* A guest may put mail where the guest's state does not show it. */
static bool is_any_done(const Tm__OpResult *r)
{
	if (r->what_case != TM__OP_RESULT__WHAT_EMAILS)
		return r->outcome == TM__OUTCOME__DONE;
	for (size_t i = 0; i < r->emails->n_outcomes; i++)
		if (r->emails->outcomes[i] == TM__OUTCOME__DONE)
			return true;
	return false;
}

bool set_take(struct jmap_call *c, struct set_states *s, const Tm__OpResult *r)
{
	struct arena *a = jmap_arena(c);

	if (r->outcome == TM__OUTCOME__CHANGED && r->before != NULL)
		return refuse_state(c);
	if (r->before == NULL || r->after == NULL) {
		jmap_refuse_outcome(c, r->outcome);
		return false;
	}
	c->has_changed = c->has_changed || !is_same(r->before, r->after) ||
			 (c->shared != NULL && is_any_done(r));
	if (s->before == NULL)
		s->before = arena_copy_message(a, &r->before->base);
	if (s->after == NULL || is_same(r->before, s->after))
		s->after = arena_copy_message(a, &r->after->base);
	return true;
}

bool set_take_unchanged(struct jmap_call *c, struct set_states *s, const Tm__EmailState *now)
{
	const Tm__EmailState *e = s->expected;

	if (s->before != NULL)
		return true;
	if (e != NULL && !is_same(e, now))
		return refuse_state(c);
	s->before = s->after = arena_copy_message(jmap_arena(c), &now->base);
	return true;
}

/* /import and /copy only create. */
void set_fill_lists(struct jmap_call *c)
{
	static const char *const all[] = { "created",    "notCreated", "updated",
					   "notUpdated", "destroyed",  "notDestroyed" };
	size_t count = g_str_has_suffix(c->method->name, "/set") ? G_N_ELEMENTS(all) : 2;

	for (size_t i = 0; i < count; i++)
		if (json_object_get(c->result, all[i]) == NULL)
			(void)json_object_set_new(c->result, all[i], json_null());
}

void set_answer_as_it_is(struct jmap_call *c)
{
	set_fill_lists(c);
	jmap_answer(c);
}

void set_complete(struct jmap_call *c, const struct set_states *s)
{
	(void)json_object_set_new(c->result, "oldState", jmap_state(s->before));
	(void)json_object_set_new(c->result, "newState", jmap_state(s->after));
	set_fill_lists(c);
}

void set_answer(struct jmap_call *c, const struct set_states *s)
{
	set_complete(c, s);
	jmap_answer(c);
}
