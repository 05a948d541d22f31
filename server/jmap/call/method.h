/* method.h: the methods of JMAP (RFC 8620 3.2, 5): each gets checked arguments, asks the leader of
 * the account, and answers.
 *
 * In the flow: POST -> request -> back references, arguments -> [method] -> leader -> response.
 *
 *	static void on_list(struct jmap_call *c, const Tm__ReadFrame *f)
 *	{
 *		json_t *list = json_object_get(c->result, "list");
 *
 *		for (size_t i = 0; f->list != NULL && i < f->list->n_mailboxes; i++)
 *			json_array_append_new(list, mailbox_json(f->list->mailboxes[i]));
 *		if (f->end && f->outcome != TM__OUTCOME__DONE)
 *			jmap_refuse_outcome(c, f->outcome);
 *		else if (f->end)
 *			jmap_answer(c);
 *	}
 *
 *	static void mailbox_get(struct jmap_call *c)
 *	{
 *		Tm__ListMailboxes *what = jmap_read(c, TM__READ__WHAT_LIST)->list;
 *
 *		what->status = true;
 *		json_object_set_new(c->result, "list", json_array());
 *		jmap_send_read(c, on_list);
 *	}
 *
 *	const struct jmap_method jmap_mailbox_methods[] = { // named in jmap.c, too
 *		{ "Mailbox/get", JMAP_MAIL, get_arguments, mailbox_get },
 *		{ NULL, 0, NULL, NULL },
 *	};
 *
 * Rules:
 *   JM1  The calls of a request run one after the other. A call ends with jmap_answer() or one of
 *        jmap_refuse...(): at once, or many turns of the loop later, but not before its read has
 *        ended. That is the last thing which a method does; `c` may be gone then.
 *   JM2  If the client goes away meanwhile no frame of a read comes any more, and the call is
 *        dropped. So what a method keeps belongs to the call: c->result, jmap_arena(), or
 *        jmap_at_end().
 *   JM3  A method whose response can be much larger than its arguments charges each piece with
 *        jmap_charge() or jmap_append(), and stops building when a charge fails. The method need
 *        not report that failure: its read is cancelled, and the call is refused instead of the
 *        next frame, jmap_send_read() or jmap_answer().
 *
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_CALL_METHOD_H
#define SERVER_JMAP_CALL_METHOD_H

#include "proto/op.pb-c.h"
#include "proto/read.pb-c.h"
#include "server/jmap/call/offer.h"
#include "storage/base/arena.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

struct dialog;
struct jmap_call;
struct jmap_shared;

/* ---- what there is ---- */

enum jmap_type {
	JMAP_ANY,
	JMAP_ACCOUNT, /* accountId, fromAccountId: of an account that this client may use */
	JMAP_STRING,
	JMAP_BOOLEAN,
	JMAP_INT,      /* within 2^53 */
	JMAP_UNSIGNED, /* likewise */
	JMAP_STRINGS,
	JMAP_IDS,   /* strings, at most JMAP_GET_MAX_OBJECTS; else requestTooLarge */
	JMAP_NAMES, /* of properties: strings, at most JMAP_PROPERTIES_MAX; else requestTooLarge */
	JMAP_OBJECT,
	JMAP_ARRAY,
};

/* What may be left out may also be null: it is not in c->arguments then. */
struct jmap_argument {
	const char *name; /* NULL: the end of the list */
	enum jmap_type type;
	bool is_needed;
};

struct jmap_method {
	const char *name; /* "Mailbox/get"; NULL: the end of the list */
	unsigned needs;   /* enum jmap_capability, which a request has to name in `using` */
	const struct jmap_argument *arguments; /* others are refused; NULL: there may be any */
	void (*run)(struct jmap_call *c);
};

/* ---- a call ---- */

typedef void jmap_op_then(struct jmap_call *c, const Tm__OpResult *r);
typedef void jmap_read_then(struct jmap_call *c, const Tm__ReadFrame *f);

struct jmap_call {
	/* For the method to read. */
	struct dialog *dialog;
	const struct jmap_method *method;
	const json_t *arguments; /* an object; references are resolved, types are right */
	const char *account;     /* whose mail: its name. NULL: no argument names an account */
	/* What accountId and fromAccountId name (account.h); NULL: the client's own. Only methods
	 * of JMAP_CORE and JMAP_MAIL get others. */
	struct jmap_shared *shared, *shared_from;

	/* For the method to write. */
	json_t *result; /* an object; accountId stands in it, if the arguments name one */
	void *state;    /* whatever it needs until it answers; from jmap_arena() */

	/* The sum of jmap_charge(). A method that discards all that it has built resets the sum. */
	size_t charged_bytes;
	/* The size of a blob that the method holds while it charges. The blob is already charged to
	 * the account (blob_load.h), but also counts toward the limit of the request. */
	size_t blob_bytes;

	void *reading;    /* mailboxes.c */
	bool has_changed; /* set.c: something was done already */

	/* Those of request.c. */
	bool is_out_of_memory;    /* jmap_charge() has failed */
	bool waits;               /* jmap_wait() */
	struct jmap_steps *steps; /* jmap_go_on() is on the stack */
	jmap_op_then *op_then;
	jmap_read_then *read_then;
	struct jmap_end *ends;
};

/* Lives as long as the call. */
struct arena *jmap_arena(struct jmap_call *c);
/* Free `data` when the call ends, however that comes. */
void jmap_at_end(struct jmap_call *c, void (*drop)(void *data), void *data);
/* Likewise: takes the reference to `json`, and returns it. */
json_t *jmap_keep(struct jmap_call *c, json_t *json);
/* Does the request name this in `using`? */
bool jmap_uses(const struct jmap_call *c, enum jmap_capability what);
/* Returns whether jmap.client-workarounds is on (rule B3). */
bool jmap_has_workarounds(const struct jmap_call *c);

/* ---- asking the leader of the account ---- */

/* From now on `account`, reads, ops and blobs are those of fromAccountId; false: of accountId. */
void jmap_turn_to_source(struct jmap_call *c, bool source);

/* As dialog_read(): fill in `what`, which is there, then send it. */
Tm__Read *jmap_read(struct jmap_call *c, Tm__Read__WhatCase what);
/* `then` gets each frame; the last one has `end`. It may answer, or ask further. */
void jmap_send_read(struct jmap_call *c, jmap_read_then *then);

/* Likewise; the answer comes also if the client is gone by then. */
Tm__Op *jmap_op(struct jmap_call *c, Tm__Op__WhatCase what);
void jmap_send_op(struct jmap_call *c, jmap_op_then *then);

/* The method waits for something else: an upload. It goes on by itself. */
void jmap_wait(struct jmap_call *c);

/* One of many steps, as many as the client wants. Each may answer at once; it begins when the one
 * before it has returned, so the stack does not grow. After JMAP_SLICE_MILLISECONDS, it begins in a
 * later turn of the loop. The last thing that a step does. */
typedef void jmap_step(struct jmap_call *c);
void jmap_go_on(struct jmap_call *c, jmap_step *next);

/* What an earlier call of this request has created under this name; NULL: nothing. */
const char *jmap_created_id(const struct jmap_call *c, const char *name);
void jmap_set_created_id(struct jmap_call *c, const char *name, const char *id);

/* ---- answers ---- */

/* c->result is the response, under the method's name, and the call ends. */
void jmap_answer(struct jmap_call *c);

/* As jmap_answer(); then the method `name` runs as if the client had called it next, under the same
 * call id (RFC 8620 5.4, RFC 8621 7.5). Takes the reference to `arguments`. */
void jmap_answer_and_call(struct jmap_call *c, const char *name, json_t *arguments);

/* Charges `bytes` more to the request and to the memory of the logged-in account (JM3). Returns
 * false if this charge or an earlier charge of the call has failed. */
bool jmap_charge(struct jmap_call *c, size_t bytes);
/* Charges for `value` and appends it to `array`. Takes the reference, and drops the value if the
 * charge fails. */
void jmap_append(struct jmap_call *c, json_t *array, json_t *value);
/* Ends a call whose charge has failed. */
void jmap_refuse_large(struct jmap_call *c);

/* An error of RFC 8620 3.6.2, or of the method; `why` is for programmers. The call ends. */
void jmap_refuse(struct jmap_call *c, const char *type, const char *why, ...)
	__attribute__((format(printf, 3, 4)));
/* What the leader said was not DONE. The call ends, and says so if a part of it was done. */
void jmap_refuse_outcome(struct jmap_call *c, Tm__Outcome outcome);

#endif
