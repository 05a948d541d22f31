#include "server/jmap/call/few.h"

#include "server/jmap/call/get.h"
#include "server/jmap/form/filter.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/utc_date.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

const struct jmap_argument few_query_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true }, { "filter", JMAP_OBJECT, false },
	{ "sort", JMAP_ARRAY, false },       { "position", JMAP_INT, false },
	{ "anchor", JMAP_STRING, false },    { "anchorOffset", JMAP_INT, false },
	{ "limit", JMAP_UNSIGNED, false },   { "calculateTotal", JMAP_BOOLEAN, false },
	{ NULL, JMAP_ANY, false },
};

const struct jmap_argument few_query_changes_arguments[] = {
	{ "accountId", JMAP_ACCOUNT, true },
	{ "filter", JMAP_OBJECT, false },
	{ "sort", JMAP_ARRAY, false },
	{ "sinceQueryState", JMAP_STRING, true },
	{ "maxChanges", JMAP_UNSIGNED, false },
	{ "upToId", JMAP_STRING, false },
	{ "calculateTotal", JMAP_BOOLEAN, false },
	{ NULL, JMAP_ANY, false },
};

/* -1: the array does not have it. */
static int64_t index_of(const json_t *array, const json_t *value)
{
	const json_t *one;
	size_t i;

	json_array_foreach (array, i, one)
		if (json_equal(one, value))
			return (int64_t)i;
	return -1;
}

/* ---- /get ---- */

/* The properties that the client names, each once, as keys. NULL: the call has been refused. */
static json_t *wanted_properties(struct jmap_call *c, const struct few_type *t)
{
	const json_t *names = json_object_get(c->arguments, "properties"), *one;
	json_t *wanted = json_pack("{s:b}", "id", 1);
	size_t i;

	for (i = 0; names == NULL && t->properties[i] != NULL; i++)
		(void)json_object_set_new(wanted, t->properties[i], json_true());
	json_array_foreach (names, i, one) {
		if (!g_strv_contains(t->properties, json_string_value(one))) {
			json_decref(wanted);
			jmap_refuse(c, "invalidArguments",
				    "Unknown property '%.100s' in 'properties'",
				    json_string_value(one));
			return NULL;
		}
		(void)json_object_set_new(wanted, json_string_value(one), json_true());
	}
	return wanted;
}

void few_get(struct jmap_call *c, const struct few_type *t, const json_t *all, const char *state)
{
	const json_t *ids = json_object_get(c->arguments, "ids"), *one;
	json_t *wanted = wanted_properties(c, t);
	size_t i;

	if (wanted == NULL)
		return;
	json_t *list = json_array();

	json_array_foreach (all, i, one) {
		if (ids != NULL && index_of(ids, json_object_get(one, "id")) < 0)
			continue;
		json_t *shown = json_copy(wanted);

		(void)json_object_update_existing(shown, (json_t *)(uintptr_t)one);
		(void)json_array_append_new(list, shown);
	}
	json_decref(wanted);
	(void)json_object_set_new(c->result, "state", json_string(state));
	(void)json_object_set_new(c->result, "list", list);
	jmap_answer_found(c);
}

/* ---- filters ---- */

static const struct few_condition *condition_named(const struct few_type *t, const char *name)
{
	const struct few_condition *k = t->conditions;

	while (k->name != NULL && strcmp(k->name, name) != 0)
		k++;
	return k->name == NULL ? NULL : k;
}

static bool fits(enum few_test test, const json_t *value)
{
	int64_t date;

	if (test == FEW_BEFORE || test == FEW_NOT_BEFORE)
		return utc_date_read(value, &date);
	return test == FEW_SAME_BOOLEAN ? json_is_boolean(value)
	       : test == FEW_ONE_OF     ? json_is_array(value)
					: json_is_string(value);
}

static bool is_before(const json_t *date, const json_t *other)
{
	int64_t a, b;

	return utc_date_read(date, &a) && utc_date_read(other, &b) && a < b;
}

/* The type of the error; NULL: the filter is good. Each of its parts is tried on each object, so
 * they are counted in *parts. */
static const char *filter_fault(const struct few_type *t, const json_t *filter, size_t *parts)
{
	const json_t *below = NULL;
	const char *name, *fault = NULL;
	enum filter_kind kind = filter_kind_of(filter, &below);
	json_t *value;

	if (kind == FILTER_BAD)
		return "invalidArguments";
	if (++*parts > JMAP_FEW_FILTER_MAX_PARTS)
		return "unsupportedFilter";
	for (size_t i = 0; kind != FILTER_CONDITION && i < json_array_size(below); i++)
		if ((fault = filter_fault(t, json_array_get(below, i), parts)) != NULL)
			return fault;
	if (kind != FILTER_CONDITION)
		return NULL;
	json_object_foreach ((json_t *)(uintptr_t)filter, name, value) {
		const struct few_condition *k = condition_named(t, name);

		if (k == NULL || json_string_length(value) > JMAP_FEW_FILTER_MAX_BYTES ||
		    json_array_size(value) > JMAP_GET_MAX_OBJECTS)
			return "unsupportedFilter";
		if (!fits(k->test, value))
			return "invalidArguments";
	}
	return NULL;
}

static bool passes(const struct few_condition *k, const json_t *object, const json_t *value)
{
	assert(k != NULL); /* the filter was checked */
	const json_t *has = json_object_get(object, k->property);

	switch (k->test) {
	case FEW_SAME_TEXT:
	case FEW_SAME_BOOLEAN: break;
	case FEW_CONTAINS: return filter_contains(json_string_value(has), json_string_value(value));
	case FEW_HAS: return index_of(has, value) >= 0;
	case FEW_ONE_OF: return index_of(value, has) >= 0;
	case FEW_BEFORE: return is_before(has, value);
	case FEW_NOT_BEFORE: return !is_before(has, value);
	}
	return json_equal(has, value);
}

static bool matches(const struct few_type *t, const json_t *object, const json_t *filter)
{
	const json_t *below = NULL;
	enum filter_kind kind = filter_kind_of(filter, &below);
	size_t found = 0;
	const char *name;
	json_t *value;

	if (kind == FILTER_CONDITION) {
		json_object_foreach ((json_t *)(uintptr_t)filter, name, value)
			found += passes(condition_named(t, name), object, value);
		return found == json_object_size(filter);
	}
	for (size_t i = 0; i < json_array_size(below); i++)
		found += matches(t, object, json_array_get(below, i));
	return filter_holds(kind, found, json_array_size(below));
}

/* ---- order ---- */

static const char *sort_fault(const struct few_type *t, const json_t *sort)
{
	const json_t *one;
	size_t i;

	json_array_foreach (sort, i, one) {
		const char *property = json_string_value(json_object_get(one, "property"));
		const json_t *ascending = json_object_get(one, "isAscending");
		const char *collation = json_string_value(json_object_get(one, "collation"));

		if (property == NULL || (ascending != NULL && !json_is_boolean(ascending)))
			return "invalidArguments";
		if (i == JMAP_FEW_FILTER_MAX_PARTS || !g_strv_contains(t->sorts, property) ||
		    (collation != NULL && strcmp(collation, "i;unicode-casemap") != 0))
			return "unsupportedSort";
	}
	return NULL;
}

static int compare_values(const json_t *a, const json_t *b)
{
	if (!json_is_string(a)) {
		json_int_t x = json_integer_value(a) + json_is_true(a);
		json_int_t y = json_integer_value(b) + json_is_true(b);

		return (x > y) - (x < y);
	}
	char *x = g_utf8_casefold(json_string_value(a), -1);
	char *y = g_utf8_casefold(json_string_value(b), -1);
	int order = strcmp(x, y);

	g_free(x);
	g_free(y);
	return order;
}

static int compare(const void *left, const void *right, void *sort)
{
	const json_t *a = *(const json_t *const *)left, *b = *(const json_t *const *)right, *one;
	size_t i;

	json_array_foreach ((const json_t *)sort, i, one) {
		const char *property = json_string_value(json_object_get(one, "property"));
		int c = compare_values(json_object_get(a, property), json_object_get(b, property));

		if (c != 0)
			return json_is_false(json_object_get(one, "isAscending")) ? -c : c;
	}
	return 0; /* the sort is stable */
}

/* ---- /query and /queryChanges ---- */

/* False: the call has been refused. */
static bool is_query(struct jmap_call *c, const struct few_type *t)
{
	const json_t *filter = json_object_get(c->arguments, "filter");
	size_t parts = 0;
	const char *fault = filter == NULL ? NULL : filter_fault(t, filter, &parts);

	if (fault != NULL)
		jmap_refuse(c, fault,
			    "Argument 'filter' is malformed, is too large, or uses a condition "
			    "that this method does not support");
	else if ((fault = sort_fault(t, json_object_get(c->arguments, "sort"))) != NULL)
		jmap_refuse(c, fault,
			    "Argument 'sort' is malformed, is too long, or uses a property or "
			    "collation that this method does not support");
	return fault == NULL;
}

/* The ids of all results, in their order. */
static json_t *find(const struct jmap_call *c, const struct few_type *t, const json_t *all)
{
	const json_t *filter = json_object_get(c->arguments, "filter");
	GPtrArray *found = g_ptr_array_new();
	json_t *ids = json_array(), *one;
	size_t i;

	json_array_foreach (all, i, one)
		if (filter == NULL || matches(t, one, filter))
			g_ptr_array_add(found, one);
	g_ptr_array_sort_with_data(found, compare, json_object_get(c->arguments, "sort"));
	for (i = 0; i < found->len; i++)
		(void)json_array_append(ids, json_object_get(g_ptr_array_index(found, i), "id"));
	(void)g_ptr_array_free(found, TRUE);
	return ids;
}

static void set_total(struct jmap_call *c, const json_t *ids)
{
	if (json_is_true(json_object_get(c->arguments, "calculateTotal")))
		(void)json_object_set_new(c->result, "total",
					  json_integer((json_int_t)json_array_size(ids)));
}

/* False: the anchor is not among them. */
static bool set_page(struct jmap_call *c, const json_t *ids)
{
	const json_t *anchor = json_object_get(c->arguments, "anchor");
	const json_t *limit = json_object_get(c->arguments, "limit");
	int64_t at = json_integer_value(json_object_get(c->arguments, "position"));
	int64_t end = (int64_t)json_array_size(ids);

	if (anchor != NULL && (at = index_of(ids, anchor)) < 0)
		return false;
	if (anchor != NULL)
		at += json_integer_value(json_object_get(c->arguments, "anchorOffset"));
	else if (at < 0)
		at += end;
	at = MAX(at, 0);
	if (limit != NULL)
		end = MIN(end, at + json_integer_value(limit));
	json_t *page = json_array();

	for (int64_t i = at; i < end; i++)
		(void)json_array_append(page, json_array_get(ids, (size_t)i));
	(void)json_object_set_new(c->result, "position", json_integer(at));
	(void)json_object_set_new(c->result, "ids", page);
	return true;
}

void few_query(struct jmap_call *c, const struct few_type *t, const json_t *all, const char *state)
{
	if (!is_query(c, t))
		return;
	json_t *ids = find(c, t, all);
	bool has_anchor = set_page(c, ids);

	set_total(c, ids);
	json_decref(ids);
	(void)json_object_set_new(c->result, "queryState", json_string(state));
	(void)json_object_set_new(c->result, "canCalculateChanges",
				  json_boolean(t->tells_query_changes));
	if (has_anchor)
		jmap_answer(c);
	else
		jmap_refuse(c, "anchorNotFound", "The id in 'anchor' is not in the query results");
}

/* What both lists begin with stays. The rest is removed, and added at its new place. */
void few_query_changes(struct jmap_call *c, const struct few_type *t, const json_t *before,
		       const json_t *gone, const json_t *all, const char *state)
{
	const json_t *most = json_object_get(c->arguments, "maxChanges");

	if (!is_query(c, t))
		return;
	json_t *removed = find(c, t, before), *ids = find(c, t, all), *added = json_array();
	size_t at = 0;

	for (; json_equal(json_array_get(removed, 0), json_array_get(ids, at)); at++)
		(void)json_array_remove(removed, 0);
	for (; at < json_array_size(ids); at++)
		(void)json_array_append_new(added,
					    json_pack("{s:O,s:I}", "id", json_array_get(ids, at),
						      "index", (json_int_t)at));
	(void)json_array_extend(removed, (json_t *)(uintptr_t)gone);
	size_t count = json_array_size(removed) + json_array_size(added);

	set_total(c, ids);
	json_decref(ids);
	(void)json_object_update_new(
		c->result, json_pack("{s:O,s:s,s:o,s:o}", "oldQueryState",
				     json_object_get(c->arguments, "sinceQueryState"),
				     "newQueryState", state, "removed", removed, "added", added));
	if (most != NULL && (json_int_t)count > json_integer_value(most))
		jmap_refuse(c, "tooManyChanges", "The number of changes exceeds 'maxChanges'");
	else
		jmap_answer(c);
}
