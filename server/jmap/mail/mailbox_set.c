/* mailbox_set.c: Mailbox/set (RFC 8621 2.5).
 *
 *	all mailboxes --> one ChangeMailboxes --> one ChangeMailbox for each object that is left -->
 *	all mailboxes --> the response
 *
 * If the final state is not valid, the first op changes nothing, and all objects are left (rule
 * JE11). An op is computed again if another client has changed the mailboxes that it is based on. A
 * leader without FEATURE_ATOMIC_SET can only check for changes of the whole account, which may
 * never cease, so only the first tries request that check.
 *
 * The response lists the properties that differ from the request, so it needs the mailboxes as they
 * are after the ops. Between two ops, the mailboxes are read again only if the next object may
 * depend on a change: see needs_reading().
 *
 * A guest's subscriptions stand in the guest's own account, so they follow the op there, one by
 * one. */
#include "server/jmap/call/account.h"
#include "server/jmap/call/set.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/mail/mail_methods.h"
#include "server/jmap/mail/mailbox_plan.h"
#include "storage/base/limits.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

enum { OLD_TRIES_IN_STATE = 16 };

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
	struct mailbox_objects left;
	bool needs_counts; /* an update names some */
	const struct mailboxes *all;
	struct changed_mailbox *changed;
	size_t changed_count;
	Tm__EmailState state; /* after the last read or op */
	bool is_stale; /* `all` may also be wrong about mailboxes that are not in `changed` */
	bool is_destroy_sorted;
	bool may_plan;             /* one op for all objects has yet to be tried */
	struct mailbox_plan *plan; /* of that op, while it is in flight */
	unsigned conflicts;        /* of the current op */

	/* The one at hand. */
	const char *kind; /* "notCreated", ... */
	const char *id;   /* as the client calls it */
	json_t *given;    /* its object or patch; NULL once it has its result */
	struct mailbox_wanted wanted;
	struct arena arena;    /* of wanted.op */
	json_t *subscriptions; /* of a guest that are still to change: booleans by path */
};

static void next(struct jmap_call *c);

static bool is_any_left(const struct mailbox_set *s)
{
	return json_object_size(s->left.create) + json_object_size(s->left.update) +
		       json_object_size(s->left.destroy) >
	       0;
}

static void refuse(struct jmap_call *c, const char *type, const char *why)
{
	struct mailbox_set *s = c->state;

	set_refuse(c, s->kind, s->id, type, why);
	s->given = NULL;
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
	const char *parent = json_string_value(json_object_get(changed->requested, "parentId"));
	json_t *value;
	const char *name;

	if (m != NULL && changed->creation_id != NULL)
		mailbox_add_counts(is, m, NULL);
	if (parent != NULL) /* a creation id is no news once it is resolved */
		(void)json_object_set_new(changed->requested, "parentId",
					  json_string(set_id(c, parent)));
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
	s->state = *m->state;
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
	bool moves = m != NULL && s->wanted.op.name[0] != '\0';
	size_t bytes = moves ? strlen(m->path) : 0;

	for (size_t i = 0; moves && i < t->count; i++) {
		const char *path = t->at[i].path;

		if (!t->at[i].subscribed || strncmp(path, m->path, bytes) != 0 ||
		    (path[bytes] != '/' && path[bytes] != '\0'))
			continue;
		want_subscription(c, path, "", false);
		want_subscription(c, s->wanted.op.name, path + bytes, true);
	}
	if (s->wanted.op.set_subscribed || s->wanted.op.destroy)
		want_subscription(c, m == NULL || moves ? s->wanted.op.name : m->path, "",
				  s->wanted.op.subscribed);
	s->wanted.op.set_subscribed = s->wanted.op.subscribed = false;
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
		if (strcmp(s->changed[i].path, s->wanted.op.name) == 0)
			twin = s->changed[i].number;
	for (size_t i = 0; twin == 0 && i < t->count; i++)
		if (strcmp(t->at[i].path, s->wanted.op.name) == 0)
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
		if (s->wanted.op.destroy)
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

/* Records what an op has done to the mailbox with this number. `id` is the client's. */
static void add_done(struct jmap_call *c, const char *id, const struct mailbox_wanted *w,
		     uint64_t number)
{
	struct mailbox_set *s = c->state;
	struct arena *a = jmap_arena(c);
	bool is_new = w->op.mailbox == 0;
	char text[JMAP_ID_BYTES];

	(void)jmap_mailbox_id(s->partition, number, text);
	if (w->op.destroy) {
		set_destroyed(c, text);
		return;
	}
	s->changed = arena_more(a, s->changed, s->changed_count, sizeof(*s->changed));
	s->changed[s->changed_count++] =
		(struct changed_mailbox){ number, is_new ? arena_strdup(a, span_str(id)) : NULL,
					  arena_strdup(a, span_str(w->op.name)),
					  jmap_keep(c, json_incref(w->requested)) };
	/* A rename changes the paths of other mailboxes, and a change of role may give the old role
	 * to another mailbox. */
	if (is_new)
		jmap_set_created_id(c, id, text);
	else if (w->op.name[0] != '\0' || w->op.set_use)
		s->is_stale = true;
}

/* As set_take(). */
static bool take_result(struct jmap_call *c, const Tm__OpResult *r)
{
	struct mailbox_set *s = c->state;

	if (!set_take(c, &s->states, r))
		return false;
	s->is_stale = r->before->number != s->state.number; /* by another client */
	s->state.number = r->after->number;
	s->state.uidvalidity = r->after->uidvalidity;
	return true;
}

static void on_changed(struct jmap_call *c, const Tm__OpResult *r)
{
	struct mailbox_set *s = c->state;
	bool is_conflict = set_is_conflict(&s->states, r);

	if (r->outcome != TM__OUTCOME__DONE)
		(void)json_object_clear(s->subscriptions);
	if (is_conflict && ++s->conflicts < JMAP_OBJECTS_MAX_ATTEMPTS) {
		mailboxes_read(c, s->needs_counts, on_mailboxes);
		return;
	}
	s->given = NULL;
	if (is_conflict) {
		s->is_stale = true;
		refuse_outcome(c, TM__OUTCOME__UNAVAILABLE);
	} else if (!take_result(c, r)) {
		return;
	} else if (r->outcome != TM__OUTCOME__DONE) {
		refuse_outcome(c, r->outcome);
	} else {
		add_done(c, s->id, &s->wanted,
			 s->wanted.op.mailbox != 0 ? s->wanted.op.mailbox : r->mailbox->mailbox);
		subscribe(c);
	}
}

/* `m` is the mailbox, unless it is created; `parent` is its new parent, if it gets a new path. */
static void send_op(struct jmap_call *c, const struct shown_mailbox *m,
		    const struct shown_mailbox *parent)
{
	struct mailbox_set *s = c->state;
	Tm__Op *op = jmap_op(c, TM__OP__WHAT_CHANGE_MAILBOX);

	if (c->shared != NULL)
		plan_subscriptions(c, m);
	op->change_mailbox = &s->wanted.op;
	set_ask_states(c, op, &s->states);
	if (set_leader_is_atomic(c)) {
		mailbox_wanted_base_on(&s->wanted, s->wanted.now, &s->arena);
		mailbox_wanted_base_on(&s->wanted, parent, &s->arena);
	} else if ((s->wanted.now != NULL || parent != NULL) && s->conflicts < OLD_TRIES_IN_STATE) {
		set_require_state(c, op, &s->state);
	}
	jmap_send_op(c, on_changed);
}

/* ---- one object ---- */

static const struct shown_mailbox *find(struct jmap_call *c, const char *id)
{
	const struct mailbox_set *s = c->state;

	return mailbox_tree_find(&s->all->tree, s->partition, set_id(c, id));
}

/* Gives the op its path among the current mailboxes. Returns the parent if the path is new. */
static const struct shown_mailbox *place_mailbox(struct jmap_call *c)
{
	struct mailbox_set *s = c->state;
	struct mailbox_wanted *w = &s->wanted;
	const struct shown_mailbox *parent = w->parent_id == NULL ? NULL : find(c, w->parent_id);

	if (w->parent_id != NULL && parent == NULL)
		property_add(w->wrong, "parentId");
	else if (mailbox_wanted_stays(w, parent))
		return NULL;
	for (const struct shown_mailbox *above = parent; above != NULL; above = above->parent)
		if (above == w->now)
			property_add(w->wrong, "parentId");
	/* Without a valid parent, the name is checked below an arbitrary one. */
	mailbox_wanted_set_path(c, w,
				json_object_get(w->wrong, "parentId") != NULL ? "x"
				: parent == NULL                              ? NULL
									      : parent->path,
				&s->arena);
	return parent;
}

/* A role that another mailbox has is left to the leader, unless the object is refused anyway. */
static void add_taken_role(struct jmap_call *c)
{
	struct mailbox_set *s = c->state;
	const char *role = json_string_value(json_object_get(s->wanted.requested, "role"));

	for (size_t i = 0; role != NULL && i < s->all->tree.count; i++)
		if (&s->all->tree.at[i] != s->wanted.now &&
		    g_strcmp0(s->all->tree.at[i].role, role) == 0)
			property_add(s->wanted.wrong, "role");
}

/* Creates the mailbox at hand, or updates `m`. */
static void change(struct jmap_call *c, const struct shown_mailbox *m)
{
	struct mailbox_set *s = c->state;

	if (!mailbox_wanted_read(c, s->all, m, s->given, &s->wanted)) {
		refuse(c, "invalidPatch", "The update is not a valid PatchObject for this Mailbox");
		return;
	}
	const struct shown_mailbox *parent = place_mailbox(c);

	if (json_object_size(s->wanted.wrong) == 0) {
		send_op(c, m, parent);
		return;
	}
	add_taken_role(c);
	set_refuse_properties(c, s->kind, s->id, property_rules, s->wanted.wrong);
	s->given = NULL;
	jmap_go_on(c, next);
}

static void destroy(struct jmap_call *c, const struct shown_mailbox *m)
{
	Tm__ChangeMailbox *op = &((struct mailbox_set *)c->state)->wanted.op;

	tm__change_mailbox__init(op);
	op->mailbox = m->id;
	op->destroy = true;
	op->with_mail = json_is_true(json_object_get(c->arguments, "onDestroyRemoveEmails"));
	send_op(c, m, NULL);
}

/* Processes the object at hand, for the first time or after a conflict. */
static void process(struct jmap_call *c)
{
	struct mailbox_set *s = c->state;
	bool is_new = strcmp(s->kind, "notCreated") == 0;
	const struct shown_mailbox *m = is_new ? NULL : find(c, s->id);

	mailbox_wanted_free(&s->wanted);
	arena_reset(&s->arena);
	if (m == NULL && !is_new)
		refuse(c, "notFound", "The mailbox does not exist");
	else if (strcmp(s->kind, "notDestroyed") == 0)
		destroy(c, m);
	else
		change(c, m);
}

/* ---- all objects in one op ---- */

static void add_plan(struct jmap_call *c, const Tm__MailboxesResult *r)
{
	struct mailbox_set *s = c->state;
	const char *path;
	json_t *is_on;
	size_t index = 0;

	assert(r->n_mailboxes == s->plan->op.n_changes);
	for (size_t i = 0; i < s->plan->count; i++) {
		const struct planned_mailbox *m = s->plan->mailboxes[i];

		if (m->is_superseded)
			set_updated(c, set_id(c, m->id));
		else
			add_done(c, m->id, &m->wanted, r->mailboxes[index++]);
		(void)json_object_del(m->list, m->id);
	}
	json_object_foreach (s->plan->subscriptions, path, is_on)
		want_subscription(c, path, "", json_is_true(is_on));
	s->is_stale = true;
}

static void on_all_changed(struct jmap_call *c, const Tm__OpResult *r)
{
	struct mailbox_set *s = c->state;
	bool is_conflict = set_is_conflict(&s->states, r);
	/* A refused op is not counted, so that ifInState also applies to the next one. */
	bool is_refused = r->before != NULL && r->outcome != TM__OUTCOME__DONE &&
			  r->outcome != TM__OUTCOME__CHANGED;

	if (is_conflict && ++s->conflicts == JMAP_OBJECTS_MAX_ATTEMPTS) {
		jmap_refuse_outcome(c, TM__OUTCOME__UNAVAILABLE);
		return;
	}
	if (is_conflict || is_refused)
		s->is_stale = true;
	else if (take_result(c, r))
		add_plan(c, r->mailboxes);
	else
		return;
	s->may_plan = is_conflict;
	mailbox_plan_free(&s->plan);
	subscribe(c);
}

/* Returns false if the objects are to be processed one by one. */
static bool send_plan(struct jmap_call *c)
{
	struct mailbox_set *s = c->state;

	s->plan = mailbox_plan_make(c, s->all, &s->left);
	s->may_plan = s->plan != NULL;
	if (s->plan == NULL)
		return false;
	Tm__Op *op = jmap_op(c, TM__OP__WHAT_CHANGE_MAILBOXES);

	op->change_mailboxes = &s->plan->op;
	set_ask_states(c, op, &s->states);
	jmap_send_op(c, on_all_changed);
	return true;
}

/* ---- which one is next ---- */

static const char *first_id(json_t *objects)
{
	return json_object_iter_key(json_object_iter(objects));
}

/* Makes the first of these objects the one at hand. */
static void take_first(struct jmap_call *c, json_t *from, const char *kind)
{
	struct mailbox_set *s = c->state;

	s->id = arena_strdup(jmap_arena(c), span_str(first_id(from)));
	s->given = jmap_keep(c, json_incref(json_object_get(from, s->id)));
	s->kind = kind;
	s->conflicts = 0;
	(void)json_object_del(from, s->id);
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
	if (json_object_size(s->left.create) > 0)
		return is_changed(c, parent_id_of(s->left.create, first_id(s->left.create)));
	if (json_object_size(s->left.update) > 0)
		return s->changed[0].creation_id != NULL || is_changed(c, first_id(s->left.update));
	return true;
}

static void next(struct jmap_call *c)
{
	struct mailbox_set *s = c->state;

	if (s->given != NULL) {
		process(c);
		return;
	}
	if (needs_reading(c)) {
		mailboxes_read(c, s->needs_counts, on_mailboxes);
		return;
	}
	if (!is_any_left(s)) {
		if (set_take_unchanged(c, &s->states, s->all->state))
			set_answer(c, &s->states);
		return;
	}
	if (s->may_plan && s->conflicts == 0)
		s->left.destroy = children_first(c, s->left.destroy);
	if (s->may_plan && send_plan(c))
		return;
	if (json_object_size(s->left.create) > 0) {
		take_first(c, s->left.create, "notCreated");
	} else if (json_object_size(s->left.update) > 0) {
		take_first(c, s->left.update, "notUpdated");
	} else {
		if (!s->is_destroy_sorted)
			s->left.destroy = children_first(c, s->left.destroy);
		s->is_destroy_sorted = true;
		take_first(c, s->left.destroy, "notDestroyed");
	}
	process(c);
}

static void drop_set(void *data)
{
	struct mailbox_set *s = data;

	mailbox_plan_free(&s->plan);
	mailbox_wanted_free(&s->wanted);
	arena_free(&s->arena);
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
	s->left.create = parents_first(c, copy_of(c, "create"));
	s->left.update = copy_of(c, "update");
	s->left.destroy = jmap_keep(c, json_object());
	s->subscriptions = jmap_keep(c, json_object());
	json_object_foreach (s->left.update, id, one)
		s->needs_counts = s->needs_counts || names_counts(one);
	json_array_foreach (json_object_get(c->arguments, "destroy"), i, one)
		(void)json_object_set_new(s->left.destroy, json_string_value(one), json_null());
	s->may_plan = set_leader_is_atomic(c);
	arena_init(&s->arena);
	jmap_at_end(c, drop_set, s);
	c->state = s;
	mailboxes_read(c, s->needs_counts, on_mailboxes);
}
