/* object_call.h: /get, /changes and /set of the types in objects.h. A /set is one op, whole or not
 * at all.
 *
 *	read --> the type's rules, for each object --> op --> the answer
 *	  ^--------------------- CHANGED --------------'
 *
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_SEND_OBJECT_CALL_H
#define SERVER_JMAP_SEND_OBJECT_CALL_H

#include "server/jmap/call/few.h"
#include "server/jmap/send/objects.h"
#include "server/jmap/send/senders.h"

/* Each function returns a SetError, or NULL if it may be done. */
struct object_rules {
	const struct object_type *type;
	struct few_type few;
	/* May be NULL: ask for what the next ones need, then call `then`. */
	void (*prepare)(struct jmap_call *c, jmap_step *then);
	/* `object` is a copy of the client's; complete it, and objects_add() it. NULL: the method
	 * creates by itself. */
	json_t *(*create)(struct jmap_call *c, json_t *object);
	/* `after` is patched, and may be completed. */
	json_t *(*update)(struct jmap_call *c, const json_t *before, json_t *after);
	json_t *(*destroy)(struct jmap_call *c, const json_t *object);
	/* May be NULL: more that belongs into the op. */
	void (*write)(struct jmap_call *c, Tm__SetMetadata *set);
};

/* What call->state points to, or its beginning. */
struct object_call {
	struct senders senders; /* first */
	const struct object_rules *rules;
	struct objects objects; /* as they were read last, and changed since */
	size_t bytes;           /* for the rules: about objects_bytes() of all; 0 after a read */
	json_t *old_state;      /* null: another client has changed something within the call */
	json_t *state;          /* after what the call has done so far; NULL: nothing is read yet */
	jmap_step *then;
	unsigned attempts;
};

/* Sets c->state, to so many bytes that are zero. */
void object_call_begin(struct jmap_call *c, const struct object_rules *r, size_t bytes);
/* Take a read that objects_ask() has made. False: it has failed. */
bool object_call_take(struct jmap_call *c, const Tm__ReadFrame *f);
/* Read the objects; if that fails, the call is refused. */
void object_call_read(struct jmap_call *c, jmap_step *then);
/* Is the state that was read last the one of ifInState? Else the call has been refused. */
bool object_call_is_in_state(struct jmap_call *c);
/* Do what the arguments say. If the call has changed something before, it is not refused any more:
 * each object gets the error. */
void object_call_set(struct jmap_call *c, jmap_step *then);
/* Put the states into the answer of a /set, and the lists that are missing. */
void object_call_finish(struct jmap_call *c);

/* Whole methods. */
void object_call_get(struct jmap_call *c, const struct object_rules *r);
void object_changes(struct jmap_call *c, const struct object_rules *r);
void object_set(struct jmap_call *c, const struct object_rules *r);

#endif
