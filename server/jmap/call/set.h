/* set.h: what all /set methods have in common (RFC 8620 5.3).
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_CALL_SET_H
#define SERVER_JMAP_CALL_SET_H

#include "server/jmap/call/method.h"

/* accountId, ifInState, create, update, destroy. */
extern const struct jmap_argument set_arguments[];

/* The states that ops tell. What others have changed between two of them is not told by the newer
 * one, so clients ask for it. */
struct set_states {
	Tm__EmailState *expected;       /* NULL: any will do; of the first op */
	Tm__EmailState *before, *after; /* NULL: there was no op yet */
};

/* Are there few enough objects? Else the call has been refused. */
bool set_is_small(struct jmap_call *c);
/* That, and is ifInState a state of mail? */
bool set_begin(struct jmap_call *c, struct set_states *s);

/* The requirement that a property must meet, worded to follow "Property 'NAME' ". A table of rules
 * ends with a row whose `property` is NULL; that row applies to all other properties. */
struct property_rule {
	const char *property, *requirement;
};

/* A SetError; and one about a property. */
json_t *set_error(const char *type, const char *why);
json_t *set_property_error(const struct property_rule *rules, const char *property);
/* Returns the SetError for a set of properties (property_add()), or NULL if the set is empty. */
json_t *set_properties_error(const struct property_rule *rules, json_t *properties);

/* Why one object stays as it is: `kind` is "notCreated", "notUpdated" or "notDestroyed". */
void set_refuse(struct jmap_call *c, const char *kind, const char *id, const char *type,
		const char *why);
/* The same with a SetError, whose reference is taken. */
void set_refuse_with(struct jmap_call *c, const char *kind, const char *id, json_t *error);
/* ... because of one property. */
void set_refuse_property(struct jmap_call *c, const char *kind, const char *id,
			 const struct property_rule *rules, const char *property);
/* ... because of a set of properties, which is not empty. */
void set_refuse_properties(struct jmap_call *c, const char *kind, const char *id,
			   const struct property_rule *rules, json_t *properties);
/* ... because there are no such blobs; an array of ids. */
void set_refuse_blobs(struct jmap_call *c, const char *kind, const char *id, json_t *blobs);
/* ... because it cannot be done now, as with blob_load_may_work_later(). */
void set_refuse_for_now(struct jmap_call *c, const char *kind, const char *id);
/* ... because the object with this id is there already. */
void set_refuse_twin(struct jmap_call *c, const char *kind, const char *id, const char *existing);
/* ... because the leader says so. */
void set_refuse_outcome(struct jmap_call *c, const char *kind, const char *id, Tm__Outcome why);

/* It was created: with this id, and what the client did not say of it. Takes the reference. */
void set_created(struct jmap_call *c, const char *name, const char *id, json_t *object);
/* It was updated; or destroyed. */
void set_updated(struct jmap_call *c, const char *id);
void set_destroyed(struct jmap_call *c, const char *id);
/* It was updated, and these are not as the client has said. Takes the reference. */
void set_updated_also(struct jmap_call *c, const char *id, json_t *properties);

/* "#a" stands for what was created as "a"; any other id for itself. */
const char *set_id(const struct jmap_call *c, const char *id);

/* Of an op of the call, before it is sent: it says its states, and the first one is done in the
 * expected state only. */
void set_ask_states(struct jmap_call *c, Tm__Op *op, const struct set_states *s);
/* Returns whether the leader evaluates updates as a whole (FEATURE_ATOMIC_SET). */
bool set_leader_is_atomic(const struct jmap_call *c);
/* After set_ask_states(): makes the op conditional on the state from which it was computed. */
void set_require_state(struct jmap_call *c, Tm__Op *op, const Tm__EmailState *state);
/* Returns whether the op did nothing because it was computed from outdated data. The caller then
 * reads again instead of calling set_take(). A failed ifInState is not such a conflict. */
bool set_is_conflict(const struct set_states *s, const Tm__OpResult *r);
/* May this be in the same op, which has so many bytes? It has more then. */
bool set_fits(size_t *bytes, const Tm__EmailChange *e);
/* Its answer. False: the call has been refused, since the state was another. */
bool set_take(struct jmap_call *c, struct set_states *s, const Tm__OpResult *r);

/* No op may have been needed: then the state is still this one. False: as of set_take(). */
bool set_take_unchanged(struct jmap_call *c, struct set_states *s, const Tm__EmailState *now);

/* The lists that the response does not have are null. */
void set_fill_lists(struct jmap_call *c);
/* That, and it has its states. */
void set_complete(struct jmap_call *c, const struct set_states *s);
/* The response. The call ends. */
void set_answer(struct jmap_call *c, const struct set_states *s);
/* Likewise, of a type that has put its own states into it, or has none. */
void set_answer_as_it_is(struct jmap_call *c);

#endif
