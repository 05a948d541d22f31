/* mailbox_set.c: Mailbox/set (RFC 8621 2.5).
 *
 *	all mailboxes --> one ChangeMailbox for each object --> all mailboxes --> the response
 *
 * The response lists the properties that differ from the request, so it needs the mailboxes as they
 * are after the ops. Between two ops, the mailboxes are read again only if the next object may
 * depend on a change: see needs_reading().
 *
 * A guest's subscriptions stand in the guest's own account, so they follow the op there, one by
 * one. */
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

/* A mailbox that was created or updated after the mailboxes were last read. */
struct changed_mailbox {
	uint64_t number;
	const char *creation_id; /* NULL: it was updated */
	const char *path;        /* empty if an update has left it unchanged */
	json_t *requested;       /* the properties that the client expects */
};

struct mailbox_set {
	struct set_states states;
	partition_id partition;
	json_t *create, *update; /* those that are left */
	json_t *destroy;         /* likewise, as an object of nulls */
	bool needs_counts;       /* an update names some */
	const struct mailboxes *all;
	struct changed_mailbox *changed;
	size_t changed_count;
	uint64_t modseq; /* of the account, after the last read or op */
	bool is_stale;   /* `all` may also be wrong about mailboxes that are not in `changed` */
	bool is_destroy_sorted;

	/* The one at hand. */
	const char *kind; /* "notCreated", ... */
	const char *id;   /* as the client calls it */
	Tm__ChangeMailbox op;
	json_t *said;          /* what the client takes it to be afterwards */
	json_t *subscriptions; /* of a guest that are still to change: booleans by path */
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
static void tell(struct jmap_call *c, const struct changed_mailbox *changed)
{
	const struct mailbox_set *s = c->state;
	const struct shown_mailbox *m = mailbox_tree_at(&s->all->tree, changed->number);
	char id[JMAP_ID_BYTES];

	(void)jmap_mailbox_id(s->partition, changed->number, id);
	json_t *is = m == NULL ? json_pack("{s:s}", "id", id) : mailbox_json(s->partition, m);
	json_t *value;
	const char *name;

	if (m != NULL && changed->creation_id != NULL)
		mailbox_add_counts(is, m, NULL);
	json_object_foreach (changed->requested, name, value)
		if (json_equal(value, json_object_get(is, name)))
			(void)json_object_del(is, name);
	if (changed->creation_id != NULL)
		set_created(c, changed->creation_id, id, json_incref(is));
	else
		set_updated_also(c, id, json_object_size(is) > 0 ? json_incref(is) : json_null());
	json_decref(is);
}

static void on_mailboxes(struct jmap_call *c, const struct mailboxes *m)
{
	struct mailbox_set *s = c->state;

	s->all = m;
	s->modseq = m->state->number;
	s->is_stale = false;
	for (size_t i = 0; i < s->changed_count; i++)
		tell(c, &s->changed[i]);
	s->changed_count = 0;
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

static void subscribe(struct jmap_call *c)
{
	struct mailbox_set *s = c->state;
	void *first = json_object_iter(s->subscriptions);

	if (first == NULL) {
		jmap_go_on(c, next);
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
	uint64_t twin = 0;

	for (size_t i = 0; twin == 0 && i < s->changed_count; i++)
		if (strcmp(s->changed[i].path, s->op.name) == 0)
			twin = s->changed[i].number;
	for (size_t i = 0; twin == 0 && i < t->count; i++)
		if (strcmp(t->at[i].path, s->op.name) == 0)
			twin = t->at[i].id;
	if (twin == 0) {
		refuse_property(c, "name");
		return;
	}
	set_refuse_twin(c, s->kind, s->id, jmap_mailbox_id(s->partition, twin, id));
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

/* Records the mailbox that the op has created or updated. A rename changes the paths of other
 * mailboxes, and a change of role may give the old role to another mailbox. */
static void add_changed(struct jmap_call *c, const Tm__OpResult *r)
{
	struct mailbox_set *s = c->state;
	bool is_new = s->op.mailbox == 0;
	uint64_t number = is_new ? r->mailbox->mailbox : s->op.mailbox;
	char id[JMAP_ID_BYTES];

	s->changed = arena_more(jmap_arena(c), s->changed, s->changed_count, sizeof(*s->changed));
	s->changed[s->changed_count++] =
		(struct changed_mailbox){ number, is_new ? s->id : NULL, s->op.name, s->said };
	if (is_new)
		jmap_set_created_id(c, s->id, jmap_mailbox_id(s->partition, number, id));
	else if (s->op.name[0] != '\0' || s->op.set_use)
		s->is_stale = true;
}

static void on_changed(struct jmap_call *c, const Tm__OpResult *r)
{
	struct mailbox_set *s = c->state;
	char id[JMAP_ID_BYTES];

	if (!set_take(c, &s->states, r))
		return;
	s->is_stale = r->before->number != s->modseq; /* another client has changed the account */
	s->modseq = r->after->number;
	if (r->outcome != TM__OUTCOME__DONE) {
		(void)json_object_clear(s->subscriptions);
		refuse_outcome(c, r->outcome);
		return;
	}
	if (s->op.destroy)
		set_destroyed(c, jmap_mailbox_id(s->partition, s->op.mailbox, id));
	else
		add_changed(c, r);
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

static const char *first_id(json_t *objects)
{
	return json_object_iter_key(json_object_iter(objects));
}

static const char *parent_id_of(const json_t *objects, const char *id)
{
	return json_string_value(json_object_get(json_object_get(objects, id), "parentId"));
}

struct ranked_id {
	const char *id;
	json_int_t rank;
};

static int compare_ranks(const void *left, const void *right, void *unused)
{
	json_int_t a = ((const struct ranked_id *)left)->rank;
	json_int_t b = ((const struct ranked_id *)right)->rank;

	(void)unused;
	return (a > b) - (a < b);
}

/* Returns a copy of `objects` whose members are sorted, stably, by their integers in `ranks`. */
static json_t *sorted_by_rank(struct jmap_call *c, json_t *objects, const json_t *ranks)
{
	struct ranked_id *ids =
		arena_alloc(jmap_arena(c), (json_object_size(objects) + 1) * sizeof(*ids));
	json_t *sorted = jmap_keep(c, json_object()), *object;
	const char *id;
	size_t count = 0;

	json_object_foreach (objects, id, object)
		ids[count++] =
			(struct ranked_id){ id, json_integer_value(json_object_get(ranks, id)) };
	g_qsort_with_data(ids, (int)count, sizeof(*ids), compare_ranks, NULL);
	for (size_t i = 0; i < count; i++)
		(void)json_object_set(sorted, ids[i].id, json_object_get(objects, ids[i].id));
	return sorted;
}

/* Returns the number of ancestors that an object has in `create`, and caches it in `depths`. The
 * objects of a cycle get arbitrary depths, and are later refused for their missing parents. */
static json_int_t depth_of(const json_t *create, const char *id, json_t *depths)
{
	json_t *depth = json_object_get(depths, id);

	if (depth != NULL)
		return json_integer_value(depth);
	const char *parent = parent_id_of(create, id);

	depth = json_integer(0);
	(void)json_object_set_new(depths, id, depth);
	if (parent != NULL && *parent == '#' && json_object_get(create, parent + 1) != NULL)
		(void)json_integer_set(depth, depth_of(create, parent + 1, depths) + 1);
	return json_integer_value(depth);
}

/* Orders new mailboxes level by level, so that each level needs only one read. */
static json_t *parents_first(struct jmap_call *c, json_t *create)
{
	json_t *depths = jmap_keep(c, json_object()), *object;
	const char *id;

	json_object_foreach (create, id, object)
		(void)depth_of(create, id, depths);
	return sorted_by_rank(c, create, depths);
}

static const struct shown_mailbox *find(struct jmap_call *c, const char *id)
{
	const struct mailbox_set *s = c->state;

	return mailbox_tree_find(&s->all->tree, s->partition, set_id(c, id));
}

/* Orders the mailboxes to destroy by descending length of their paths. */
static json_t *children_first(struct jmap_call *c, json_t *destroy)
{
	json_t *ranks = jmap_keep(c, json_object()), *value;
	const char *id;

	json_object_foreach (destroy, id, value) {
		const struct shown_mailbox *m = find(c, id);

		if (m != NULL)
			(void)json_object_set_new(ranks, id,
						  json_integer(-(json_int_t)strlen(m->path)));
	}
	return sorted_by_rank(c, destroy, ranks);
}

/* Returns true if `id`, which may be NULL, names a mailbox that has changed since the last read. */
static bool is_changed(struct jmap_call *c, const char *id)
{
	const struct mailbox_set *s = c->state;
	uint64_t number;

	if (id == NULL || !jmap_read_mailbox_id(s->partition, set_id(c, id), &number))
		return false;
	for (size_t i = 0; i < s->changed_count; i++)
		if (s->changed[i].number == number)
			return true;
	return false;
}

/* Returns true if the next object, or the response, needs the mailboxes as they are now. Nothing is
 * read after the last destruction, because a guest may have no shared mailbox left. */
static bool needs_reading(struct jmap_call *c)
{
	const struct mailbox_set *s = c->state;

	if (s->is_stale && is_any_left(s))
		return true;
	if (s->changed_count == 0)
		return false;
	if (json_object_size(s->create) > 0)
		return is_changed(c, parent_id_of(s->create, first_id(s->create)));
	if (json_object_size(s->update) > 0)
		return s->changed[0].creation_id != NULL || is_changed(c, first_id(s->update));
	return true;
}

static void next(struct jmap_call *c)
{
	struct mailbox_set *s = c->state;
	const char *updated = first_id(s->update);

	if (needs_reading(c)) {
		mailboxes_read(c, s->needs_counts, on_mailboxes);
		return;
	}
	if (!is_any_left(s)) {
		if (set_take_unchanged(c, &s->states, s->all->state))
			set_answer(c, &s->states);
		return;
	}
	if (json_object_size(s->create) > 0) {
		create(c, take(c, s->create, first_id(s->create), "notCreated"));
		return;
	}
	if (updated == NULL && !s->is_destroy_sorted) {
		s->destroy = children_first(c, s->destroy);
		s->is_destroy_sorted = true;
	}
	const json_t *patch = updated != NULL
				      ? take(c, s->update, updated, "notUpdated")
				      : take(c, s->destroy, first_id(s->destroy), "notDestroyed");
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
	s->create = parents_first(c, copy_of(c, "create"));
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
