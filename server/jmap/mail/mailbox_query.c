/* mailbox_query.c: Mailbox/query and Mailbox/queryChanges (RFC 8621 2.3, 2.4). An account has few
 * mailboxes: all are listed, and found here. */
#include "server/jmap/form/filter.h"
#include "server/jmap/form/ids.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/reference.h"
#include "server/jmap/form/state.h"
#include "server/jmap/mail/changes.h"
#include "server/jmap/mail/mail_methods.h"
#include "server/jmap/mail/mailboxes.h"
#include "storage/base/limits.h"

#include <glib.h>
#include <string.h>

/* ---- filter ---- */

struct mailbox_filter {
	partition_id partition;
	const char *error; /* its type; NULL: none so far */
	const char *what;  /* the condition that is wrong */
};

static bool same_or_null(const char *text, const json_t *value)
{
	return json_is_null(value) ? text == NULL
				   : text != NULL && strcmp(text, json_string_value(value)) == 0;
}

static bool has_property(struct mailbox_filter *f, const struct shown_mailbox *m, const char *name,
			 const json_t *value)
{
	bool is_text = json_is_string(value), is_bool = json_is_boolean(value);
	char id[JMAP_ID_BYTES];

	if (strcmp(name, "parentId") == 0 && (is_text || json_is_null(value)))
		return same_or_null(
			m->parent == NULL ? NULL : jmap_mailbox_id(f->partition, m->parent->id, id),
			value);
	if (strcmp(name, "role") == 0 && (is_text || json_is_null(value)))
		return same_or_null(m->role, value);
	if (strcmp(name, "name") == 0 && is_text)
		return filter_contains(m->name, json_string_value(value));
	if (strcmp(name, "hasAnyRole") == 0 && is_bool)
		return (m->role != NULL) == json_is_true(value);
	if (strcmp(name, "isSubscribed") == 0 && is_bool)
		return m->subscribed == json_is_true(value);
	f->error = "unsupportedFilter";
	f->what = name;
	return false;
}

static bool has_condition(struct mailbox_filter *f, const struct shown_mailbox *m,
			  const json_t *condition)
{
	const char *name;
	json_t *value;
	bool has = true;

	json_object_foreach ((json_t *)(uintptr_t)condition, name, value)
		has = has_property(f, m, name, value) && has;
	return has;
}

static bool matches(struct mailbox_filter *f, const struct shown_mailbox *m, const json_t *filter)
{
	const json_t *below = NULL, *one;
	enum filter_kind kind = filter_kind_of(filter, &below);
	size_t i, found = 0;

	if (kind == FILTER_CONDITION)
		return has_condition(f, m, filter);
	if (kind == FILTER_BAD) {
		f->error = "invalidArguments";
		f->what = "operator";
		return false;
	}
	json_array_foreach (below, i, one)
		found += matches(f, m, one);
	return filter_holds(kind, found, json_array_size(below));
}

/* ---- order ---- */

/* A comparator after the first one for the same property can never decide. */
struct mailbox_order {
	struct {
		bool by_name, is_descending;
	} keys[2];
	size_t key_count;
	bool as_tree;
	const struct shown_mailbox *first; /* of the tree */
	const char **names;                /* collation keys, by position in the tree */
};

/* `sort` has been checked. */
static struct mailbox_order order_of(const json_t *sort, bool as_tree)
{
	struct mailbox_order o = { .as_tree = as_tree };
	const json_t *one;
	size_t i;

	json_array_foreach (sort, i, one) {
		bool by_name =
			strcmp(json_string_value(json_object_get(one, "property")), "name") == 0;

		if (o.key_count == 2 || (o.key_count == 1 && o.keys[0].by_name == by_name))
			continue;
		o.keys[o.key_count].by_name = by_name;
		o.keys[o.key_count++].is_descending =
			json_is_false(json_object_get(one, "isAscending"));
	}
	return o;
}

static int compare_alone(const struct mailbox_order *o, const struct shown_mailbox *a,
			 const struct shown_mailbox *b)
{
	for (size_t i = 0; i < o->key_count; i++) {
		int c = o->keys[i].by_name
				? strcmp(o->names[a - o->first], o->names[b - o->first])
				: (a->sort_order > b->sort_order) - (a->sort_order < b->sort_order);

		if (c != 0)
			return o->keys[i].is_descending ? -c : c;
	}
	return (a > b) - (a < b); /* as they stand in the tree */
}

static unsigned depth_of(const struct shown_mailbox *m)
{
	unsigned depth = 0;

	for (; m->parent != NULL; m = m->parent)
		depth++;
	return depth;
}

/* Where they part, their ancestors are compared; who is an ancestor comes first. */
static int compare(const void *left, const void *right, void *order)
{
	const struct shown_mailbox *a = *(const struct shown_mailbox *const *)left;
	const struct shown_mailbox *b = *(const struct shown_mailbox *const *)right;
	const struct mailbox_order *o = order;

	if (!o->as_tree || a->parent == b->parent)
		return compare_alone(o, a, b);
	unsigned deep_a = depth_of(a), deep_b = depth_of(b);
	int deeper = (deep_a > deep_b) - (deep_a < deep_b);

	for (; deep_a > deep_b; deep_a--)
		a = a->parent;
	for (; deep_b > deep_a; deep_b--)
		b = b->parent;
	if (a == b)
		return deeper;
	for (; a->parent != b->parent; a = a->parent)
		b = b->parent;
	return compare_alone(o, a, b);
}

static bool is_sort(const json_t *sort)
{
	const json_t *one;
	size_t i;

	json_array_foreach (sort, i, one) {
		const char *p = json_string_value(json_object_get(one, "property"));

		if (p == NULL || (strcmp(p, "name") != 0 && strcmp(p, "sortOrder") != 0))
			return false;
	}
	return true;
}

/* ---- the part that is wanted ---- */

static int64_t place_of(const GPtrArray *found, partition_id p, const char *id)
{
	char text[JMAP_ID_BYTES];

	for (guint i = 0; i < found->len; i++) {
		const struct shown_mailbox *m = g_ptr_array_index(found, i);

		if (strcmp(jmap_mailbox_id(p, m->id, text), id) == 0)
			return i;
	}
	return -1;
}

static void answer_page(struct jmap_call *c, const GPtrArray *found)
{
	const char *anchor = json_string_value(json_object_get(c->arguments, "anchor"));
	const json_t *limit = json_object_get(c->arguments, "limit");
	int64_t at = json_integer_value(json_object_get(c->arguments, "position"));
	json_t *ids = json_array();
	char id[JMAP_ID_BYTES];

	if (anchor != NULL && (at = place_of(found, jmap_partition(c), anchor)) < 0) {
		json_decref(ids);
		jmap_refuse(c, "anchorNotFound", "The id in 'anchor' is not in the query results");
		return;
	}
	if (anchor != NULL)
		at += json_integer_value(json_object_get(c->arguments, "anchorOffset"));
	else if (at < 0)
		at += found->len;
	at = MAX(at, 0);
	for (int64_t i = at; i < found->len; i++) {
		const struct shown_mailbox *m = g_ptr_array_index(found, (guint)i);

		if (limit != NULL && i - at >= json_integer_value(limit))
			break;
		(void)json_array_append_new(
			ids, json_string(jmap_mailbox_id(jmap_partition(c), m->id, id)));
	}
	(void)json_object_set_new(c->result, "ids", ids);
	(void)json_object_set_new(c->result, "position", json_integer(at));
	(void)json_object_set_new(c->result, "canCalculateChanges", json_true());
	if (json_is_true(json_object_get(c->arguments, "calculateTotal")))
		(void)json_object_set_new(c->result, "total", json_integer(found->len));
	jmap_answer(c);
}

/* ---- the methods ---- */

static bool has_all_above(const GHashTable *in, const struct shown_mailbox *m)
{
	for (m = m->parent; m != NULL; m = m->parent)
		if (!g_hash_table_contains((GHashTable *)(uintptr_t)in, m))
			return false;
	return true;
}

static void leave_out_orphans(GPtrArray *found)
{
	GHashTable *in = g_hash_table_new(NULL, NULL);
	guint kept = 0;

	for (guint i = 0; i < found->len; i++)
		(void)g_hash_table_add(in, g_ptr_array_index(found, i));
	for (guint i = 0; i < found->len; i++)
		if (has_all_above(in, found->pdata[i]))
			found->pdata[kept++] = found->pdata[i];
	g_ptr_array_set_size(found, (gint)kept);
	g_hash_table_unref(in);
}

static void drop_found(void *found)
{
	(void)g_ptr_array_free(found, TRUE);
}

typedef void found_then(struct jmap_call *c, const struct mailboxes *m, GPtrArray *found);

struct mailbox_search {
	const struct mailboxes *all;
	struct mailbox_filter filter;
	struct mailbox_order order;
	size_t next; /* in the tree */
	GPtrArray *found;
	found_then *then;
};

static void sort_found(struct jmap_call *c)
{
	struct mailbox_search *s = c->state;

	if (json_is_true(json_object_get(c->arguments, "filterAsTree")))
		leave_out_orphans(s->found);
	g_ptr_array_sort_with_data(s->found, compare, &s->order);
	s->then(c, s->all, s->found);
}

/* A long filter over many mailboxes takes seconds, so each step tests only a few. */
static void filter_some(struct jmap_call *c)
{
	enum { STEP_MAILBOXES = 16 };
	struct mailbox_search *s = c->state;
	const struct mailbox_tree *t = &s->all->tree;
	const json_t *filter = json_object_get(c->arguments, "filter");

	for (size_t end = MIN(s->next + STEP_MAILBOXES, t->count); s->next < end; s->next++) {
		char *key = g_utf8_collate_key(t->at[s->next].name, -1);

		s->order.names[s->next] = arena_strdup(jmap_arena(c), span_str(key));
		g_free(key);
		if (filter == NULL || matches(&s->filter, &t->at[s->next], filter))
			g_ptr_array_add(s->found, &t->at[s->next]);
	}
	if (s->filter.error != NULL)
		jmap_refuse(c, s->filter.error,
			    "Filter condition '%s' is unknown or has an invalid value",
			    s->filter.what);
	else
		jmap_go_on(c, s->next < t->count ? filter_some : sort_found);
}

/* Calls `then` with the results in order, or ends the call if the filter or the sort is wrong. */
static void find(struct jmap_call *c, const struct mailboxes *m, found_then *then)
{
	const json_t *sort = json_object_get(c->arguments, "sort");
	size_t room = JMAP_MAILBOX_FILTER_MAX_BYTES;

	if (!jmap_weigh(json_object_get(c->arguments, "filter"), &room)) {
		jmap_refuse(c, "unsupportedFilter", "Argument 'filter' has too many conditions");
		return;
	}
	if (!jmap_weigh(sort, &room) || !is_sort(sort)) {
		jmap_refuse(c, "unsupportedSort",
			    "Argument 'sort' is malformed, too long or unsupported; mailboxes can "
			    "be sorted only by 'name' and 'sortOrder'");
		return;
	}
	struct mailbox_search *s = c->state = arena_alloc(jmap_arena(c), sizeof(*s));

	*s = (struct mailbox_search){
		.all = m,
		.filter = { .partition = jmap_partition(c) },
		.order = order_of(sort, json_is_true(json_object_get(c->arguments, "sortAsTree"))),
		.found = g_ptr_array_new(),
		.then = then,
	};
	s->order.first = m->tree.at;
	s->order.names = arena_alloc(jmap_arena(c), m->tree.count * sizeof(*s->order.names));
	jmap_at_end(c, drop_found, s->found);
	jmap_go_on(c, filter_some);
}

static void answer_query(struct jmap_call *c, const struct mailboxes *m, GPtrArray *found)
{
	(void)json_object_set_new(c->result, "queryState", jmap_state(m->state));
	answer_page(c, found);
}

static void query(struct jmap_call *c, const struct mailboxes *m)
{
	find(c, m, answer_query);
}

void jmap_mailbox_query(struct jmap_call *c)
{
	mailboxes_read(c, false, query);
}

/* The mailboxes with these ids may stand elsewhere now; `removed` may be NULL. */
static void loosen(struct jmap_call *c, ProtobufCBinaryData ids, GHashTable *loose, json_t *removed)
{
	char id[JMAP_ID_BYTES];

	for (size_t at = 0; at + sizeof(guid) <= ids.len; at += sizeof(guid)) {
		uint64_t number = be64_get(ids.data + at);

		(void)g_hash_table_add(loose, GSIZE_TO_POINTER(number));
		if (removed != NULL)
			(void)json_array_append_new(
				removed,
				json_string(jmap_mailbox_id(jmap_partition(c), number, id)));
	}
}

static void splice(struct jmap_call *c, const GPtrArray *found, const Tm__EmailChanges *e)
{
	GHashTable *loose = g_hash_table_new(NULL, NULL);
	json_t *removed = json_array(), *added = json_array();
	char id[JMAP_ID_BYTES];

	loosen(c, e->created, loose, NULL);
	loosen(c, e->updated, loose, removed);
	loosen(c, e->destroyed, loose, removed);
	for (guint i = 0; i < found->len; i++) {
		const struct shown_mailbox *m = g_ptr_array_index(found, i);

		if (g_hash_table_contains(loose, GSIZE_TO_POINTER(m->id)))
			changes_add_item(added, jmap_mailbox_id(jmap_partition(c), m->id, id), i);
	}
	g_hash_table_destroy(loose);
	changes_answer_query(c, removed, added, found->len);
}

static void on_changes(struct jmap_call *c, const Tm__ReadFrame *f)
{
	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE || f->email_changes == NULL)
		changes_refuse(c, f->outcome);
	else if (f->email_changes->last.len > 0)
		changes_refuse(c, TM__OUTCOME__CHANGED);
	else
		splice(c, c->state, f->email_changes);
}

static void read_changes(struct jmap_call *c, const struct mailboxes *m, GPtrArray *found)
{
	Tm__EmailState *since = changes_since(c, "sinceQueryState");

	if (since == NULL)
		return;
	Tm__ReadEmailChanges *what = jmap_read(c, TM__READ__WHAT_EMAIL_CHANGES)->email_changes;

	c->state = found;
	what->since = since;
	what->kind = TM__READ_EMAIL_CHANGES__KIND__MAILBOX_ROWS;
	what->until = m->state->number;
	what->most = EMAIL_CHANGES_TOLD_MAX;
	(void)json_object_set_new(c->result, "newQueryState", jmap_state(m->state));
	jmap_send_read(c, on_changes);
}

static void query_changes(struct jmap_call *c, const struct mailboxes *m)
{
	find(c, m, read_changes);
}

void jmap_mailbox_query_changes(struct jmap_call *c)
{
	mailboxes_read(c, false, query_changes);
}
