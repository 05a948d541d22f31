#include "server/admin/routes/account_list.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/quota_json.h"
#include "server/admin/reports/scope_json.h"
#include "server/admin/routes/account_search.h"
#include "server/admin/routes/alias_search.h"
#include "server/admin/routes/binding_routes.h"
#include "server/admin/routes/role_route.h"
#include "storage/base/account_filter.h"
#include "storage/base/name_style.h"

/* In the arena of the pending request, whose own ask is never sent. */
struct account_list {
	struct pending *pending;
	struct list_query query;
	bool by_alias;
	json_t *accounts;
	const char *next; /* NULL: this is the last page */
};

static int by_name(const void *a, const void *b)
{
	const char *x = json_string_value(json_object_get(*(json_t *const *)a, "name"));
	const char *y = json_string_value(json_object_get(*(json_t *const *)b, "name"));

	return strcmp(x, y);
}

static json_t *account_json(const Tm__ListedAccount *a)
{
	json_t *j = json_pack("{s:s, s:I}", "name", listed_account_name(a), "created",
			      (json_int_t)a->created);
	struct quota limits = quota_of_row(a->limits);

	if (a->usage != NULL) {
		(void)json_object_set_new(j, "storage", json_integer((json_int_t)a->usage->bytes));
		(void)json_object_set_new(j, "messages",
					  json_integer((json_int_t)a->usage->messages));
	}
	if (a->limits != NULL)
		(void)json_object_set_new(j, "quota", quota_limits_json(&limits));
	if (a->role != TM__ACCOUNT_ROLE__ROLE_USER)
		(void)json_object_set_new(j, "role", json_string(role_name(a->role)));
	if (a->last_login != 0)
		(void)json_object_set_new(j, "last_login", json_integer(a->last_login));
	if (a->n_groups > 0)
		(void)json_object_set_new(j, "groups", admin_json_strings(a->groups, a->n_groups));
	if (a->suspended != TM__SUSPENSION__NOT_SUSPENDED)
		(void)json_object_set_new(j, "suspended", json_true());
	if (a->blocked[0] != '\0')
		(void)json_object_set_new(j, "blocked", json_string(a->blocked));
	binding_add_json(j, a->binding);
	if (a->names > 0 && a->names <= NAME_STYLES)
		(void)json_object_set_new(j, "names", json_string(name_styles[a->names - 1]));
	if (a->scope != TM__LOGIN_SCOPE__SCOPE_ALL)
		(void)json_object_set_new(j, "scope", json_string(scope_name(a->scope)));
	if (a->n_networks > 0)
		(void)json_object_set_new(j, "networks",
					  admin_json_strings(a->networks, a->n_networks));
	return j;
}

static void add_account(void *data, const Tm__ListedAccount *a)
{
	const struct account_list *l = data;

	(void)json_array_append_new(l->accounts, account_json(a));
}

/* An account that matches by its name is already listed, or belongs to a later page. */
static void add_account_of_alias(void *data, const Tm__ListedAccount *a, const char *alias)
{
	const struct account_list *l = data;
	const char *name = listed_account_name(a);

	if (strstr(name, l->query.search) != NULL || (l->next != NULL && strcmp(name, l->next) > 0))
		return;
	json_t *j = account_json(a);

	(void)json_object_set_new(j, "alias", json_string(alias));
	(void)json_array_append_new(l->accounts, j);
}

static void trim_to_page(struct account_list *l)
{
	size_t limit = l->query.limit, count = json_array_size(l->accounts);

	if (limit == 0 || count <= limit)
		return;
	while (count > limit)
		(void)json_array_remove(l->accounts, --count);
	l->next = admin_json_text(json_array_get(l->accounts, limit - 1), "name");
}

static void answer_accounts(void *data, bool is_complete)
{
	struct account_list *l = data;
	struct ask *a = l->pending->ask;

	if (is_complete) {
		admin_json_sort(l->accounts, by_name);
		trim_to_page(l);
		pending_json(l->pending, HTTP_OK,
			     json_pack("{s:o, s:s*}", "accounts", l->accounts, "next", l->next));
	} else {
		json_decref(l->accounts);
		pending_error(l->pending, HTTP_SERVICE_UNAVAILABLE,
			      "cannot list the accounts: some partitions do not answer");
	}
	ask_drop(&a);
}

static void on_searched(void *data, bool is_complete, const char *next)
{
	struct account_list *l = data;

	l->next = next;
	if (is_complete && l->by_alias && l->query.search[0] != '\0')
		alias_search(l->pending, &l->query, add_account_of_alias, answer_accounts, l);
	else
		answer_accounts(l, is_complete);
}

/* Returns false after answering the request. */
static bool take_boolean_parameter(struct request *r, const char *name, bool *ret)
{
	const char *value = request_parameter(r, name);

	*ret = g_strcmp0(value, "true") == 0;
	if (value == NULL || *ret || strcmp(value, "false") == 0)
		return true;
	char *error = g_strdup_printf("the %s parameter must be true or false", name);

	request_error(r, HTTP_BAD_REQUEST, error);
	g_free(error);
	return false;
}

void account_list_route(struct account_routes *a, struct request *r)
{
	struct list_query query;
	bool with_role, by_alias;

	if (!take_boolean_parameter(r, "with_role", &with_role) ||
	    !take_boolean_parameter(r, "by_alias", &by_alias))
		return;
	struct pending *p = list_query_take(r, &query) ? pending_about_all(a, r) : NULL;

	if (p == NULL)
		return;
	struct account_list *l = arena_alloc(ask_arena(p->ask), sizeof(*l));

	query.with_role = with_role;
	*l = (struct account_list){ p, query, by_alias, json_array(), NULL };
	account_search(p, &query, add_account, on_searched, l);
}
