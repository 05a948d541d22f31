/* mailbox_set.c: Mailbox/set (RFC 8621 2.5).
 *
 *	all mailboxes --> the next object that can be done --> one ChangeMailbox --> all mailboxes
 *
 * They are read again each time: a rename takes others along, a parent may be new, and the client
 * is told what is not as it said. A guest's subscriptions stand in the guest's own account, so they
 * follow the op there, one by one. */
#include "server/jmap/call/account.h"
#include "server/jmap/call/set.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/mail/mail_methods.h"
#include "server/jmap/mail/mailbox_wanted.h"
#include "storage/base/limits.h"

#include <glib.h>
#include <string.h>

static const char *const settable[] = { "name",         "parentId",  "role",
					"isSubscribed", "sortOrder", NULL };

static const struct property_rule property_rules[] = {
	{ "name", "must be a valid mailbox name without '/' that is not in use, not reserved and "
		  "not too long; the Inbox cannot be renamed, moved or destroyed" },
	{ "parentId", "must be null or the id of an existing mailbox other than this mailbox and "
		      "its descendants" },
	{ "role", "must be null or a supported role that no other mailbox has; the Inbox's role "
		  "cannot change" },
	{ "isSubscribed", "must be true or false" },
	{ "sortOrder", "must be an integer from 0 to 2147483647" },
	{ NULL, "is unknown or read-only" },
};

struct mailbox_set {
	struct set_states states;
	partition_id partition;
	json_t *create, *update; /* those that are left */
	json_t *destroy;         /* likewise, as an object of nulls */
	bool needs_counts;       /* an update names some */
	const struct mailboxes *all;

	/* The one at hand. */
	const char *kind; /* "notCreated", ... */
	const char *id;   /* as the client calls it */
	Tm__ChangeMailbox op;
	json_t *said;          /* what the client takes it to be afterwards */
	json_t *subscriptions; /* of a guest that are still to change: booleans by path */
	uint64_t done; /* its number, if it is created or updated and not yet told; else 0 */
};

static void next(struct jmap_call *c);

static bool is_any_left(const struct mailbox_set *s)
{
	return json_object_size(s->create) + json_object_size(s->update) +
		       json_object_size(s->destroy) >
	       0;
}

static void refuse(struct jmap_call *c, const char *type, const char *why)
{
	const struct mailbox_set *s = c->state;

	set_refuse(c, s->kind, s->id, type, why);
	jmap_go_on(c, next);
}

static void refuse_property(struct jmap_call *c, const char *name)
{
	const struct mailbox_set *s = c->state;

	set_refuse_property(c, s->kind, s->id, property_rules, name);
	jmap_go_on(c, next);
}

/* ---- what became of it ---- */

/* The properties that are not as the client said; of a new mailbox also those that it left out. */
static void tell(struct jmap_call *c)
{
	struct mailbox_set *s = c->state;
	const struct shown_mailbox *m = mailbox_tree_at(&s->all->tree, s->done);
	char id[JMAP_ID_BYTES];
	json_t *is = m == NULL
			     ? json_pack("{s:s}", "id", jmap_mailbox_id(s->partition, s->done, id))
			     : mailbox_json(s->partition, m);
	json_t *value;
	const char *name;

	if (m != NULL && s->op.mailbox == 0)
		mailbox_add_counts(is, m, NULL);
	json_object_foreach (s->said, name, value)
		if (json_equal(value, json_object_get(is, name)))
			(void)json_object_del(is, name);
	(void)jmap_mailbox_id(s->partition, s->done, id);
	s->done = 0;
	if (s->op.mailbox == 0)
		set_created(c, s->id, id, json_incref(is));
	else
		set_updated_also(c, id, json_object_size(is) > 0 ? json_incref(is) : json_null());
	json_decref(is);
}

static void on_mailboxes(struct jmap_call *c, const struct mailboxes *m)
{
	struct mailbox_set *s = c->state;

	s->all = m;
	if (s->done != 0)
		tell(c);
	jmap_go_on(c, next);
}

/* ---- a guest's subscriptions ---- */

static void subscribe(struct jmap_call *c);

static void on_subscribed(struct jmap_call *c, const Tm__OpResult *r)
{
	struct mailbox_set *s = c->state;
	void *first = json_object_iter(s->subscriptions);
	const char *path = json_object_iter_key(first);

	if (r->outcome != TM__OUTCOME__DONE && r->outcome != TM__OUTCOME__LIMIT) {
		jmap_refuse_outcome(c, r->outcome);
		return;
	}
	if (r->outcome == TM__OUTCOME__DONE) {
		jmap_shared_subscribe(c->shared, path, json_is_true(json_object_iter_value(first)),
				      jmap_arena(c));
		s->states.after->subscribed = c->shared->asker.subscribed;
	}
	(void)json_object_del(s->subscriptions, path);
	subscribe(c);
}

/* The last that a guest has destroyed may have been the last that was shared. */
static void subscribe(struct jmap_call *c)
{
	struct mailbox_set *s = c->state;
	void *first = json_object_iter(s->subscriptions);

	if (first == NULL && s->done == 0 && !is_any_left(s)) {
		set_answer(c, &s->states);
		return;
	}
	if (first == NULL) {
		mailboxes_read(c, s->needs_counts, on_mailboxes);
		return;
	}
	Tm__Subscribe *op = dialog_op(c->dialog, TM__OP__WHAT_SUBSCRIBE)->subscribe;
	char *name = g_strconcat(c->shared->prefix, json_object_iter_key(first), NULL);

	op->name = arena_strdup(jmap_arena(c), span_str(name));
	op->on = json_is_true(json_object_iter_value(first));
	g_free(name);
	jmap_send_op(c, on_subscribed);
}

/* Names that IMAP cannot have are left out. */
static void want_subscription(struct jmap_call *c, const char *path, const char *below, bool on)
{
	const struct mailbox_set *s = c->state;
	char *name = g_strconcat(path, below, NULL);

	if (strlen(c->shared->prefix) + strlen(name) <= MAILBOX_NAME_MAX_BYTES)
		(void)json_object_set_new(s->subscriptions, name, json_boolean(on));
	g_free(name);
}

/* Those of the mailboxes below it move along. */
static void plan_subscriptions(struct jmap_call *c, const struct shown_mailbox *m)
{
	struct mailbox_set *s = c->state;
	const struct mailbox_tree *t = &s->all->tree;
	bool moves = m != NULL && s->op.name[0] != '\0';
	size_t bytes = moves ? strlen(m->path) : 0;

	for (size_t i = 0; moves && i < t->count; i++) {
		const char *path = t->at[i].path;

		if (!t->at[i].subscribed || strncmp(path, m->path, bytes) != 0 ||
		    (path[bytes] != '/' && path[bytes] != '\0'))
			continue;
		want_subscription(c, path, "", false);
		want_subscription(c, s->op.name, path + bytes, true);
	}
	if (s->op.set_subscribed || s->op.destroy)
		want_subscription(c, m == NULL || moves ? s->op.name : m->path, "",
				  s->op.subscribed);
	s->op.set_subscribed = s->op.subscribed = false;
}

/* ---- the op ---- */

/* A guest may not see the mailbox that has the name. */
static void refuse_twin(struct jmap_call *c)
{
	const struct mailbox_set *s = c->state;
	const struct mailbox_tree *t = &s->all->tree;
	char id[JMAP_ID_BYTES];
	size_t i = 0;

	while (i < t->count && strcmp(t->at[i].path, s->op.name) != 0)
		i++;
	if (i == t->count) {
		refuse_property(c, "name");
		return;
	}
	set_refuse_twin(c, s->kind, s->id, jmap_mailbox_id(s->partition, t->at[i].id, id));
	jmap_go_on(c, next);
}

static void refuse_outcome(struct jmap_call *c, Tm__Outcome why)
{
	const struct mailbox_set *s = c->state;

	switch ((int)why) {
	case TM__OUTCOME__NAME_EXISTS: refuse_twin(c); break;
	case TM__OUTCOME__USE_ATTR: refuse_property(c, "role"); break;
	case TM__OUTCOME__CANNOT: refuse_property(c, "name"); break;
	case TM__OUTCOME__TOO_MANY:
		refuse(c, "mailboxHasEmail",
		       "The mailbox may still contain messages; set 'onDestroyRemoveEmails' to "
		       "true to destroy it anyway");
		break;
	case TM__OUTCOME__TOO_MANY_ENTRIES:
	case TM__OUTCOME__LIMIT:
		if (s->op.destroy)
			refuse(c, "mailboxHasEmail",
			       "The mailbox has too many Emails; destroy them first");
		else
			refuse(c, "overQuota",
			       "The change would exceed the account's limit on mailboxes, "
			       "subscriptions or annotations");
		break;
	default:
		set_refuse_outcome(c, s->kind, s->id, why);
		jmap_go_on(c, next);
		break;
	}
}

static void on_changed(struct jmap_call *c, const Tm__OpResult *r)
{
	struct mailbox_set *s = c->state;
	char id[JMAP_ID_BYTES];

	if (!set_take(c, &s->states, r))
		return;
	if (r->outcome != TM__OUTCOME__DONE) {
		(void)json_object_clear(s->subscriptions);
		refuse_outcome(c, r->outcome);
		return;
	}
	if (s->op.destroy)
		set_destroyed(c, jmap_mailbox_id(s->partition, s->op.mailbox, id));
	else
		s->done = s->op.mailbox != 0 ? s->op.mailbox : r->mailbox->mailbox;
	subscribe(c);
}

static void send_op(struct jmap_call *c, const struct shown_mailbox *m)
{
	struct mailbox_set *s = c->state;
	Tm__Op *op = jmap_op(c, TM__OP__WHAT_CHANGE_MAILBOX);

	if (c->shared != NULL)
		plan_subscriptions(c, m);
	op->change_mailbox = &s->op;
	set_ask_states(c, op, &s->states);
	jmap_send_op(c, on_changed);
}

/* ---- what an object wants to be ---- */

/* A creation id is no news once it is resolved. Takes the reference. */
static void take_said(struct jmap_call *c, json_t *said)
{
	struct mailbox_set *s = c->state;
	const char *parent = json_string_value(json_object_get(said, "parentId"));

	s->said = jmap_keep(c, said);
	if (parent != NULL)
		(void)json_object_set_new(said, "parentId", json_string(set_id(c, parent)));
}

/* A guest's new mailbox has the order that all have; the response says so. */
static void create(struct jmap_call *c, json_t *object)
{
	struct mailbox_set *s = c->state;
	json_t *wanted =
		jmap_keep(c, json_pack("{s:n, s:n, s:b}", "parentId", "role", "isSubscribed", 1));
	const char *wrong = patch_difference(NULL, object, settable);

	(void)json_object_update(wanted, object);
	if (wrong == NULL)
		wrong = mailbox_wanted(c, NULL, wanted, &s->op);
	if (wrong != NULL) {
		refuse_property(c, wrong);
		return;
	}
	s->op.set_order = s->op.set_order && c->shared == NULL;
	take_said(c, json_copy(object));
	send_op(c, NULL);
}

static void update(struct jmap_call *c, const struct shown_mailbox *m, const json_t *patch)
{
	struct mailbox_set *s = c->state;
	json_t *before = jmap_keep(c, mailbox_json(s->partition, m));

	mailbox_add_counts(before, m, s->all->counts);
	json_t *after = patch_apply(before, patch);

	if (after == NULL) {
		refuse(c, "invalidPatch", "The update is not a valid PatchObject for this Mailbox");
		return;
	}
	take_said(c, after);
	const char *wrong = patch_difference(before, after, settable);

	if (wrong == NULL)
		wrong = mailbox_wanted(c, m, after, &s->op);
	if (wrong == NULL)
		send_op(c, m);
	else
		refuse_property(c, wrong);
}

static void destroy(struct jmap_call *c, const struct shown_mailbox *m)
{
	struct mailbox_set *s = c->state;

	s->op.mailbox = m->id;
	s->op.destroy = true;
	s->op.with_mail = json_is_true(json_object_get(c->arguments, "onDestroyRemoveEmails"));
	send_op(c, m);
}

/* ---- which one is next ---- */

/* Takes it out of those that are left. */
static json_t *take(struct jmap_call *c, json_t *from, const char *id, const char *kind)
{
	struct mailbox_set *s = c->state;
	json_t *object = jmap_keep(c, json_incref(json_object_get(from, id)));

	s->id = arena_strdup(jmap_arena(c), span_str(id));
	s->kind = kind;
	tm__change_mailbox__init(&s->op);
	(void)json_object_del(from, id);
	return object;
}

/* One whose parent is not among those that will be created. If each waits for another one, the
 * first has no parent. */
static const char *first_above(const struct mailbox_set *s)
{
	const char *id;
	json_t *object;

	json_object_foreach (s->create, id, object) {
		const char *parent = json_string_value(json_object_get(object, "parentId"));

		if (parent == NULL || *parent != '#' ||
		    json_object_get(s->create, parent + 1) == NULL)
			return id;
	}
	return json_object_iter_key(json_object_iter(s->create));
}

static const struct shown_mailbox *find(struct jmap_call *c, const char *id)
{
	const struct mailbox_set *s = c->state;

	return mailbox_tree_find(&s->all->tree, s->partition, set_id(c, id));
}

/* Of those that go, one with none of them below it: its path is the longest. */
static const char *last_below(struct jmap_call *c)
{
	const struct mailbox_set *s = c->state;
	const char *id, *found = NULL;
	size_t longest = 0;
	json_t *value;

	json_object_foreach (s->destroy, id, value) {
		const struct shown_mailbox *m = find(c, id);

		if (m == NULL)
			return id;
		if (strlen(m->path) <= longest)
			continue;
		found = id;
		longest = strlen(m->path);
	}
	return found;
}

static void next(struct jmap_call *c)
{
	struct mailbox_set *s = c->state;
	void *updated = json_object_iter(s->update);

	if (!is_any_left(s)) {
		if (set_take_unchanged(c, &s->states, s->all->state))
			set_answer(c, &s->states);
		return;
	}
	if (json_object_size(s->create) > 0) {
		create(c, take(c, s->create, first_above(s), "notCreated"));
		return;
	}
	const json_t *patch =
		updated != NULL ? take(c, s->update, json_object_iter_key(updated), "notUpdated")
				: take(c, s->destroy, last_below(c), "notDestroyed");
	const struct shown_mailbox *m = find(c, s->id);

	if (m == NULL)
		refuse(c, "notFound", "The mailbox does not exist");
	else if (updated != NULL)
		update(c, m, patch);
	else
		destroy(c, m);
}

static json_t *copy_of(struct jmap_call *c, const char *argument)
{
	json_t *all = json_object_get(c->arguments, argument);

	return jmap_keep(c, all == NULL ? json_object() : json_copy(all));
}

/* A whole object is a patch, too (RFC 8620 5.3). */
static bool names_counts(const json_t *patch)
{
	return json_object_get(patch, "totalEmails") != NULL ||
	       json_object_get(patch, "unreadEmails") != NULL ||
	       json_object_get(patch, "totalThreads") != NULL ||
	       json_object_get(patch, "unreadThreads") != NULL;
}

void jmap_mailbox_set(struct jmap_call *c)
{
	struct mailbox_set *s = arena_zalloc(jmap_arena(c), sizeof(*s));
	const char *id;
	json_t *one;
	size_t i;

	if (!set_begin(c, &s->states))
		return;
	s->partition = jmap_partition(c);
	s->create = copy_of(c, "create");
	s->update = copy_of(c, "update");
	s->destroy = jmap_keep(c, json_object());
	s->subscriptions = jmap_keep(c, json_object());
	json_object_foreach (s->update, id, one)
		s->needs_counts = s->needs_counts || names_counts(one);
	json_array_foreach (json_object_get(c->arguments, "destroy"), i, one)
		(void)json_object_set_new(s->destroy, json_string_value(one), json_null());
	c->state = s;
	mailboxes_read(c, s->needs_counts, on_mailboxes);
}
