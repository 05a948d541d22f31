#include "server/jmap/mail/mailbox_plan.h"

#include "server/jmap/call/get.h"
#include "server/jmap/call/set.h"
#include "storage/base/limits.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

enum { DEPTH_MAX = MAILBOX_NAME_MAX_BYTES / 2 };

/* A mailbox in the final hierarchy. */
struct node {
	const struct shown_mailbox *now; /* NULL: it is created */
	struct planned_mailbox *change;  /* NULL: the call does not create or update it */
	bool is_destroyed;
	bool is_visited; /* final_path() has begun */
	const char *path;
};

struct planner {
	struct jmap_call *call;
	const struct mailboxes *all;
	const struct mailbox_objects *objects;
	struct mailbox_plan *plan;
	struct node *nodes; /* those of all->tree, in its order, and then the new ones */
	size_t node_count;
	GHashTable *created; /* creation id -> struct node * */
	bool has_orphan;     /* a mailbox is placed below one that is destroyed */
};

static struct node *node_of(const struct planner *p, const struct shown_mailbox *m)
{
	return m == NULL ? NULL : &p->nodes[m - p->all->tree.at];
}

/* Returns NULL if the id names no mailbox, or a creation that is invalid. */
static struct node *find_node(const struct planner *p, const char *id)
{
	if (id[0] == '#' && json_object_get(p->objects->create, id + 1) != NULL)
		return g_hash_table_lookup(p->created, id + 1);
	return node_of(
		p, mailbox_tree_find(&p->all->tree, jmap_partition(p->call), set_id(p->call, id)));
}

/* ---- the objects ---- */

static struct planned_mailbox *add_object(const struct planner *p, json_t *list, const char *id)
{
	struct mailbox_plan *plan = p->plan;
	struct planned_mailbox *m = arena_zalloc(&plan->arena, sizeof(*m));

	m->id = arena_strdup(&plan->arena, span_str(id));
	m->list = list;
	plan->mailboxes = arena_more(&plan->arena, plan->mailboxes, plan->count,
				     sizeof(struct planned_mailbox *));
	plan->mailboxes[plan->count++] = m;
	return m;
}

/* Returns NULL if the object is invalid. */
static struct planned_mailbox *read_object(const struct planner *p, json_t *list, const char *id,
					   const struct shown_mailbox *now)
{
	struct planned_mailbox *m = add_object(p, list, id);

	if (mailbox_wanted_read(p->call, p->all, now, json_object_get(list, id), &m->wanted) &&
	    json_object_size(m->wanted.wrong) == 0)
		return m;
	mailbox_wanted_free(&m->wanted);
	p->plan->count--;
	return NULL;
}

static void add_destruction(const struct planner *p, const char *id, struct node *n)
{
	Tm__ChangeMailbox *op = &add_object(p, p->objects->destroy, id)->wanted.op;

	tm__change_mailbox__init(op);
	op->mailbox = n->now->id;
	op->destroy = true;
	op->with_mail = json_is_true(json_object_get(p->call->arguments, "onDestroyRemoveEmails"));
	n->is_destroyed = true;
	if (n->change != NULL)
		n->change->is_superseded = true;
	n->change = NULL;
}

static void read_objects(struct planner *p)
{
	const struct mailbox_objects *o = p->objects;
	struct node *n;
	const char *id;
	json_t *value;

	json_object_foreach (o->create, id, value) {
		n = &p->nodes[p->node_count];
		n->change = read_object(p, o->create, id, NULL);
		if (n->change == NULL)
			continue;
		(void)g_hash_table_insert(p->created, (char *)(uintptr_t)n->change->id, n);
		p->node_count++;
	}
	json_object_foreach (o->update, id, value)
		if ((n = find_node(p, id)) != NULL && n->now != NULL && n->change == NULL)
			n->change = read_object(p, o->update, id, n->now);
	json_object_foreach (o->destroy, id, value)
		if ((n = find_node(p, id)) != NULL && n->now != NULL && !n->is_destroyed)
			add_destruction(p, id, n);
}

/* ---- the final paths ---- */

static const char *final_path(struct planner *p, struct node *n, unsigned depth);

/* Returns the path of a mailbox that keeps its name and its parent. */
static const char *inherited_path(struct planner *p, const struct shown_mailbox *m, unsigned depth)
{
	if (m->parent == NULL)
		return m->path;
	const char *above = final_path(p, node_of(p, m->parent), depth + 1);

	if (above == NULL || above == m->parent->path)
		return above == NULL ? NULL : m->path;
	char *joined = g_strconcat(above, "/", m->name, NULL);
	const char *path = arena_strdup(&p->plan->arena, span_str(joined));

	g_free(joined);
	return path;
}

static const char *requested_path(struct planner *p, struct mailbox_wanted *w, unsigned depth)
{
	struct node *parent = w->parent_id == NULL ? NULL : find_node(p, w->parent_id);

	if (w->parent_id != NULL && parent == NULL)
		return NULL;
	if (parent == NULL ? mailbox_wanted_stays(w, NULL)
			   : parent->now != NULL && mailbox_wanted_stays(w, parent->now))
		return inherited_path(p, w->now, depth);
	const char *above = parent == NULL ? NULL : final_path(p, parent, depth + 1);

	if (parent != NULL && above == NULL)
		return NULL;
	mailbox_wanted_set_path(p->call, w, above, &p->plan->arena);
	if (parent != NULL) {
		mailbox_wanted_base_on(w, parent->now, &p->plan->arena);
		p->has_orphan = p->has_orphan || parent->is_destroyed;
	}
	return json_object_size(w->wrong) == 0 ? w->op.name : NULL;
}

/* Returns NULL if the mailbox or an ancestor has an invalid place, or is part of a cycle. */
static const char *final_path(struct planner *p, struct node *n, unsigned depth)
{
	if (n->is_visited || depth > DEPTH_MAX)
		return n->path;
	assert(n->change != NULL || n->now != NULL);
	n->is_visited = true;
	n->path = n->change == NULL ? inherited_path(p, n->now, depth)
				    : requested_path(p, &n->change->wanted, depth);
	return n->path;
}

/* Omits the objects that have no final path. No other object's path depends on theirs. */
static void place_objects(struct planner *p)
{
	struct mailbox_plan *plan = p->plan;
	size_t kept = 0;

	for (struct node *n = p->nodes; n < p->nodes + p->node_count; n++)
		if (n->change != NULL)
			(void)final_path(p, n, 0);
	for (struct node *n = p->nodes; n < p->nodes + p->node_count; n++) {
		if (n->path != NULL)
			continue;
		if (n->change != NULL) {
			mailbox_wanted_free(&n->change->wanted);
			n->change->list = NULL;
		}
		n->change = NULL;
		n->is_visited = false;
	}
	for (size_t i = 0; i < plan->count; i++)
		if (plan->mailboxes[i]->list != NULL)
			plan->mailboxes[kept++] = plan->mailboxes[i];
	plan->count = kept;
}

/* ---- the op ---- */

/* A guest's subscriptions are in the guest's own account, so they are taken out of the op. */
static void take_subscriptions(struct planner *p)
{
	json_t *all = p->plan->subscriptions;

	for (struct node *n = p->nodes; n < p->nodes + p->node_count; n++) {
		if (n->now == NULL || !n->now->subscribed || final_path(p, n, 0) == NULL)
			continue;
		if (!n->is_destroyed && strcmp(n->path, n->now->path) == 0)
			continue;
		if (json_object_get(all, n->now->path) == NULL)
			(void)json_object_set_new(all, n->now->path, json_false());
		if (!n->is_destroyed)
			(void)json_object_set_new(all, n->path, json_true());
	}
	for (struct node *n = p->nodes; n < p->nodes + p->node_count; n++) {
		Tm__ChangeMailbox *op = n->change == NULL ? NULL : &n->change->wanted.op;

		if (op == NULL)
			continue;
		if (op->set_subscribed)
			(void)json_object_set_new(all, n->path, json_boolean(op->subscribed));
		op->set_subscribed = op->subscribed = false;
	}
}

static void make_op(struct mailbox_plan *plan)
{
	Tm__ChangeMailboxes *op = &plan->op;

	tm__change_mailboxes__init(op);
	op->changes = arena_alloc(&plan->arena, (plan->count + 1) * sizeof(Tm__ChangeMailbox *));
	for (size_t i = 0; i < plan->count; i++) {
		struct mailbox_wanted *w = &plan->mailboxes[i]->wanted;

		if (plan->mailboxes[i]->is_superseded)
			continue;
		mailbox_wanted_base_on(w, w->now, &plan->arena);
		op->changes[op->n_changes++] = &w->op;
	}
}

struct mailbox_plan *mailbox_plan_make(struct jmap_call *c, const struct mailboxes *all,
				       const struct mailbox_objects *objects)
{
	struct mailbox_plan *plan = g_new0(struct mailbox_plan, 1);
	struct planner p = {
		.call = c,
		.all = all,
		.objects = objects,
		.plan = plan,
		.nodes = g_new0(struct node,
				all->tree.count + json_object_size(objects->create) + 1),
		.created = g_hash_table_new(g_str_hash, g_str_equal),
	};

	arena_init(&plan->arena);
	plan->subscriptions = json_object();
	for (; p.node_count < all->tree.count; p.node_count++)
		p.nodes[p.node_count].now = &all->tree.at[p.node_count];
	read_objects(&p);
	place_objects(&p);
	if (c->shared != NULL)
		take_subscriptions(&p);
	make_op(plan);
	g_hash_table_destroy(p.created);
	g_free(p.nodes);
	if (p.has_orphan || plan->op.n_changes < 2)
		mailbox_plan_free(&plan);
	return plan;
}

void mailbox_plan_free(struct mailbox_plan **plan)
{
	if (*plan == NULL)
		return;
	for (size_t i = 0; i < (*plan)->count; i++)
		mailbox_wanted_free(&(*plan)->mailboxes[i]->wanted);
	json_decref((*plan)->subscriptions);
	arena_free(&(*plan)->arena);
	g_free(*plan);
	*plan = NULL;
}
