/* email_set.c: Email/set (RFC 8621 4.6).
 *
 *	mailboxes --> what is created (email_create.c) --> the other Emails as they are -->
 *	what changes, as ops --> one ChangeEmails
 *
 * The ops name messages. If one of them is gone by then, or may have been copied, its Email is read
 * and changed again (rule JE8).
 *
 * A leader without FEATURE_ATOMIC_SET can only check for changes of the whole account, which may
 * never cease. So with such a leader, later tries require less and less. */
#include "server/jmap/form/ids.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/keyword.h"
#include "server/jmap/mail/email_change.h"
#include "server/jmap/mail/email_repeated.h"
#include "server/jmap/mail/mail_methods.h"
#include "server/jmap/mail/mailboxes.h"
#include "server/jmap/mail/new_mails.h"

enum { TRIES_MAX = 50, OLD_TRIES_IN_STATE = 4, OLD_TRIES_MINDING_COPIES = 8 };

struct email_set {
	struct new_mails mails; /* first */
	struct set_states states;
	struct email_planner planner;
	json_t *left;         /* ids by what becomes of them: a patch, or null: destroyed */
	Tm__ChangeEmails *op; /* NULL: not yet */
	size_t op_bytes;
	const char **ids; /* of its changes */
	unsigned tries;
	Tm__EmailState *seen; /* at the beginning */
};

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
		email_plan_destroy(c, e, change);
	} else if (!email_plan_update(c, &s->planner, e, patch, change)) {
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
		    !json_equal(keywords, json_object_get(s->planner.moved, id)))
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
	if (json_object_size(s->planner.moved) > 0)
		ask_for(c, s->planner.moved, on_moved);
	else
		set_answer(c, &s->states);
}

static void on_mailboxes_again(struct jmap_call *c, const struct mailboxes *m)
{
	struct email_set *s = c->state;

	(void)json_object_clear(s->planner.mailboxes);
	mailbox_names_add(jmap_partition(c), &m->tree, s->planner.mailboxes);
	read_emails(c);
}

static void on_changed(struct jmap_call *c, const Tm__OpResult *r)
{
	struct email_set *s = c->state;
	const Tm__ChangeEmails *op = s->op;
	bool again = false, lacks_mailbox = false;

	if (set_is_conflict(&s->states, r)) {
		s->tries++;
		read_emails(c);
		return;
	}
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
			lacks_mailbox = lacks_mailbox || how == TM__OUTCOME__NO_MAILBOX;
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
	if (lacks_mailbox)
		mailboxes_read(c, false, on_mailboxes_again);
	else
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
	set_ask_states(c, op, &s->states);
	if (f->state != NULL && s->planner.form == KEYWORDS_DIFFERENCE)
		set_require_state(c, op, f->state);
	if (f->state != NULL &&
	    (s->planner.form == KEYWORDS_FOR_LEADER || s->tries < OLD_TRIES_MINDING_COPIES))
		op->change_emails->read_at = f->state->number;
	jmap_send_op(c, on_changed);
}

static void read_emails(struct jmap_call *c)
{
	struct email_set *s = c->state;
	struct arena *a = jmap_arena(c);
	size_t count = json_object_size(s->left);

	s->planner.form = set_leader_is_atomic(c)         ? KEYWORDS_FOR_LEADER
			  : s->tries < OLD_TRIES_IN_STATE ? KEYWORDS_DIFFERENCE
							  : KEYWORDS_VERBATIM;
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
		if (json_object_get(s->left, set_id(c, id)) != NULL)
			set_refuse(c, "notUpdated", id, "invalidPatch",
				   "The call updates the same object more than once");
		else if (json_is_object(one))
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

	mailbox_names_add(jmap_partition(c), &m->tree, s->planner.mailboxes);
	s->seen = m->state;
	emails_create(c, s->planner.mailboxes, change_others);
}

/* Most calls only mark or destroy mail, and their op tells the state. */
static bool needs_mailboxes(const struct jmap_call *c)
{
	json_t *updates = json_object_get(c->arguments, "update"), *patch;
	const char *id;

	json_object_foreach (updates, id, patch)
		if (!json_is_object(patch) || email_patch_names_mailboxes(patch))
			return true;
	return json_object_size(json_object_get(c->arguments, "create")) > 0 ||
	       json_object_size(updates) +
			       json_array_size(json_object_get(c->arguments, "destroy")) ==
		       0;
}

static void drop_set(void *data)
{
	struct email_set *s = data;

	json_decref(s->planner.mailboxes);
	json_decref(s->left);
}

void jmap_email_set(struct jmap_call *c)
{
	struct email_set *s = arena_zalloc(jmap_arena(c), sizeof(*s));

	if (!set_begin(c, &s->states))
		return;
	s->mails.states = &s->states;
	s->planner.mailboxes = json_object();
	s->left = json_object();
	s->planner.moved = jmap_keep(c, json_object());
	jmap_at_end(c, drop_set, s);
	c->state = s;
	if (needs_mailboxes(c))
		mailboxes_read(c, false, on_mailboxes);
	else
		change_others(c);
}
