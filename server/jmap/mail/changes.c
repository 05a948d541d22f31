/* changes.c: /changes (RFC 8620 5.2) of Mailbox, Thread and Email.
 *
 * If there are more changes than the client takes at once, its state says where it stands between
 * two states of the account: "OLD.NUMBER.ID", with the number of the newer one and the last id that
 * was told. */
#include "server/jmap/mail/changes.h"

#include "server/jmap/form/ids.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/state.h"
#include "server/jmap/mail/mail_methods.h"

#include <glib.h>
#include <string.h>

/* ---- what is not known ---- */

static void cannot_calculate(struct jmap_call *c, const Tm__OpResult *r)
{
	(void)r;
	jmap_refuse(c, "cannotCalculateChanges",
		    "The server cannot calculate changes since the given state; discard cached "
		    "data and fetch it again");
}

/* From now on the account keeps what goes, so the client's next state will do. */
static void follow(struct jmap_call *c, jmap_op_then *then)
{
	(void)jmap_op(c, TM__OP__WHAT_FOLLOW_ACCOUNT);
	jmap_send_op(c, then);
}

void changes_refuse(struct jmap_call *c, Tm__Outcome outcome)
{
	if (outcome == TM__OUTCOME__CHANGED)
		follow(c, cannot_calculate);
	else
		jmap_refuse_outcome(c, outcome);
}

static Tm__EmailState *read_state(struct jmap_call *c, const char *text)
{
	Tm__EmailState *state = arena_alloc(jmap_arena(c), sizeof(*state));

	return jmap_read_state(text, state) ? state : NULL;
}

Tm__EmailState *changes_since(struct jmap_call *c, const char *name)
{
	Tm__EmailState *state =
		read_state(c, json_string_value(json_object_get(c->arguments, name)));

	if (state == NULL)
		follow(c, cannot_calculate);
	return state;
}

/* ---- states between two ---- */

static json_t *state_between(const Tm__EmailState *since, const Tm__EmailChanges *e)
{
	json_t *old = jmap_state(since);
	char last[JMAP_ID_BYTES];
	json_t *state =
		json_sprintf("%s.%llu.%s", json_string_value(old), (unsigned long long)e->until,
			     jmap_email_id(e->last.data, last));

	json_decref(old);
	return state;
}

/* False: it is no state of either kind. */
static bool read_since(struct jmap_call *c, const char *text, Tm__ReadEmailChanges *ret)
{
	char **parts = g_strsplit(text, ".", 3);
	guint count = g_strv_length(parts);
	guint64 until = 0;
	guid last;
	bool is_between = count == 3 && jmap_read_email_id(parts[2], &last) &&
			  g_ascii_string_to_unsigned(parts[1], 10, 1, INT64_MAX, &until, NULL);

	if (is_between)
		ret->after = arena_copy_bytes(jmap_arena(c), span_of(last.b, sizeof(last)));
	ret->until = until;
	ret->since = count == 1 || is_between ? read_state(c, parts[0]) : NULL;
	g_strfreev(parts);
	return ret->since != NULL;
}

/* ---- /changes ---- */

static json_t *ids_json(struct jmap_call *c, ProtobufCBinaryData ids)
{
	Tm__ReadEmailChanges__Kind kind = ((const Tm__ReadEmailChanges *)c->state)->kind;
	json_t *all = json_array();
	char id[JMAP_ID_BYTES];

	for (size_t at = 0; at + sizeof(guid) <= ids.len; at += sizeof(guid)) {
		if (kind == TM__READ_EMAIL_CHANGES__KIND__EMAILS)
			(void)jmap_email_id(ids.data + at, id);
		else if (kind == TM__READ_EMAIL_CHANGES__KIND__THREADS)
			(void)jmap_thread_id(be64_get(ids.data + at), id);
		else
			(void)jmap_mailbox_id(jmap_partition(c), be64_get(ids.data + at), id);
		(void)json_array_append_new(all, json_string(id));
	}
	return all;
}

static json_t *properties_json(const Tm__EmailChanges *e)
{
	if (!e->only_counts || e->updated.len == 0)
		return json_null();
	return json_pack("[s,s,s,s]", "totalEmails", "unreadEmails", "totalThreads",
			 "unreadThreads");
}

static void take(struct jmap_call *c, const Tm__EmailChanges *e, const Tm__EmailState *now)
{
	const Tm__ReadEmailChanges *asked = c->state;
	bool is_between = e->last.len == sizeof(guid);
	Tm__EmailState until = *now;

	until.number = e->until;
	(void)json_object_set(c->result, "oldState", json_object_get(c->arguments, "sinceState"));
	(void)json_object_set_new(c->result, "newState",
				  is_between ? state_between(asked->since, e) : jmap_state(&until));
	(void)json_object_set_new(c->result, "hasMoreChanges",
				  json_boolean(is_between || e->until != now->number));
	(void)json_object_set_new(c->result, "created", ids_json(c, e->created));
	(void)json_object_set_new(c->result, "updated", ids_json(c, e->updated));
	(void)json_object_set_new(c->result, "destroyed", ids_json(c, e->destroyed));
	if (asked->kind == TM__READ_EMAIL_CHANGES__KIND__MAILBOXES)
		(void)json_object_set_new(c->result, "updatedProperties", properties_json(e));
}

static void on_followed(struct jmap_call *c, const Tm__OpResult *r)
{
	(void)r; /* else the next call tries it again */
	jmap_answer(c);
}

static void on_changes(struct jmap_call *c, const Tm__ReadFrame *f)
{
	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE || f->email_changes == NULL || f->state == NULL) {
		changes_refuse(c, f->outcome);
		return;
	}
	take(c, f->email_changes, f->state);
	if (f->email_changes->follow)
		follow(c, on_followed);
	else
		jmap_answer(c);
}

static Tm__ReadEmailChanges__Kind kind_of(const struct jmap_method *m)
{
	if (strcmp(m->name, "Email/changes") == 0)
		return TM__READ_EMAIL_CHANGES__KIND__EMAILS;
	return strcmp(m->name, "Thread/changes") == 0 ? TM__READ_EMAIL_CHANGES__KIND__THREADS
						      : TM__READ_EMAIL_CHANGES__KIND__MAILBOXES;
}

/* Clients pass the ids on to /get, so they get no more than that takes. */
void jmap_changes(struct jmap_call *c)
{
	const char *since = json_string_value(json_object_get(c->arguments, "sinceState"));
	const json_t *most = json_object_get(c->arguments, "maxChanges");
	Tm__ReadEmailChanges *asked = c->state = arena_alloc(jmap_arena(c), sizeof(*asked));

	tm__read_email_changes__init(asked);
	asked->kind = kind_of(c->method);
	asked->most = JMAP_GET_MAX_OBJECTS;
	if (most != NULL && json_integer_value(most) < asked->most)
		asked->most = (uint32_t)json_integer_value(most);
	if (asked->most == 0) {
		jmap_refuse(c, "invalidArguments", "Argument 'maxChanges' must be greater than 0");
	} else if (!read_since(c, since, asked)) {
		follow(c, cannot_calculate);
	} else {
		*jmap_read(c, TM__READ__WHAT_EMAIL_CHANGES)->email_changes = *asked;
		jmap_send_read(c, on_changes);
	}
}

/* ---- /queryChanges ---- */

void changes_add_item(json_t *added, const char *id, size_t index)
{
	(void)json_array_append_new(added,
				    json_pack("{s:s,s:I}", "id", id, "index", (json_int_t)index));
}

void changes_answer_query(struct jmap_call *c, json_t *removed, json_t *added, uint64_t total)
{
	const json_t *most = json_object_get(c->arguments, "maxChanges");
	size_t count = json_array_size(removed) + json_array_size(added);

	(void)json_object_set(c->result, "oldQueryState",
			      json_object_get(c->arguments, "sinceQueryState"));
	(void)json_object_set_new(c->result, "removed", removed);
	(void)json_object_set_new(c->result, "added", added);
	if (json_is_true(json_object_get(c->arguments, "calculateTotal")))
		(void)json_object_set_new(c->result, "total", json_integer((json_int_t)total));
	if (most != NULL && (json_int_t)count > json_integer_value(most))
		jmap_refuse(c, "tooManyChanges",
			    "There are %zu changes, which exceeds 'maxChanges'", count);
	else
		jmap_answer(c);
}
