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

struct mailbox_order {
	const json_t *sort; /* checked */
	bool as_tree;
};

static int compare_by(const char *property, const struct shown_mailbox *a,
		      const struct shown_mailbox *b)
{
	if (strcmp(property, "sortOrder") == 0)
		return (a->sort_order > b->sort_order) - (a->sort_order < b->sort_order);
	return g_utf8_collate(a->name, b->name);
}

static int compare_alone(const struct mailbox_order *o, const struct shown_mailbox *a,
			 const struct shown_mailbox *b)
{
	const json_t *one;
	size_t i;

	json_array_foreach (o->sort, i, one) {
		int c = compare_by(json_string_value(json_object_get(one, "property")), a, b);

		if (c != 0)
			return json_is_false(json_object_get(one, "isAscending")) ? -c : c;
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
	unsigned deep_a = depth_of(a), deep_b = depth_of(b);

	if (!o->as_tree)
		return compare_alone(o, a, b);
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

	for (guint i = 0; i < found->len; i++)
		(void)g_hash_table_add(in, g_ptr_array_index(found, i));
	for (guint i = found->len; i-- > 0;)
		if (!has_all_above(in, g_ptr_array_index(found, i)))
			(void)g_ptr_array_remove_index(found, i);
	g_hash_table_unref(in);
}

static void drop_found(void *found)
{
	(void)g_ptr_array_free(found, TRUE);
}

/* The results in order. NULL: filter or sort are wrong; the call ends. */
static GPtrArray *find(struct jmap_call *c, const struct mailboxes *m)
{
	const struct mailbox_tree *t = &m->tree;
	struct mailbox_filter f = { .partition = jmap_partition(c) };
	struct mailbox_order o = { json_object_get(c->arguments, "sort"),
				   json_is_true(json_object_get(c->arguments, "sortAsTree")) };
	const json_t *filter = json_object_get(c->arguments, "filter");
	size_t room = JMAP_MAILBOX_FILTER_MAX_BYTES;

	if (!jmap_weigh(filter, &room)) {
		jmap_refuse(c, "unsupportedFilter", "Argument 'filter' has too many conditions");
		return NULL;
	}
	if (!jmap_weigh(o.sort, &room) || !is_sort(o.sort)) {
		jmap_refuse(c, "unsupportedSort",
			    "Argument 'sort' is malformed, too long or unsupported; mailboxes can "
			    "be sorted only by 'name' and 'sortOrder'");
		return NULL;
	}
	GPtrArray *found = g_ptr_array_new();

	jmap_at_end(c, drop_found, found);
	for (size_t i = 0; i < t->count; i++)
		if (filter == NULL || matches(&f, &t->at[i], filter))
			g_ptr_array_add(found, &t->at[i]);
	if (json_is_true(json_object_get(c->arguments, "filterAsTree")))
		leave_out_orphans(found);
	g_ptr_array_sort_with_data(found, compare, &o);
	if (f.error == NULL)
		return found;
	jmap_refuse(c, f.error, "Filter condition '%s' is unknown or has an invalid value", f.what);
	return NULL;
}

static void query(struct jmap_call *c, const struct mailboxes *m)
{
	const GPtrArray *found = find(c, m);

	if (found == NULL)
		return;
	(void)json_object_set_new(c->result, "queryState", jmap_state(m->state));
	answer_page(c, found);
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

static void query_changes(struct jmap_call *c, const struct mailboxes *m)
{
	GPtrArray *found = find(c, m);
	Tm__EmailState *since = found == NULL ? NULL : changes_since(c, "sinceQueryState");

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

void jmap_mailbox_query_changes(struct jmap_call *c)
{
	mailboxes_read(c, false, query_changes);
}
