#include "server/admin/routes/account_list.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/quota_json.h"
#include "server/admin/routes/account_search.h"
#include "server/admin/routes/role_route.h"
#include "storage/base/account_filter.h"
#include "storage/base/name_style.h"

/* In the arena of the pending request, whose own ask is never sent. */
struct account_list {
	struct pending *pending;
	json_t *accounts;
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
	if (a->names > 0 && a->names <= NAME_STYLES)
		(void)json_object_set_new(j, "names", json_string(name_styles[a->names - 1]));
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

static void on_searched(void *data, bool is_complete, const char *next)
{
	const struct account_list *l = data;
	struct ask *a = l->pending->ask;

	if (is_complete) {
		admin_json_sort(l->accounts, by_name);
		pending_json(l->pending, HTTP_OK,
			     json_pack("{s:o, s:s*}", "accounts", l->accounts, "next", next));
	} else {
		json_decref(l->accounts);
		pending_error(l->pending, HTTP_SERVICE_UNAVAILABLE,
			      "cannot list the accounts: some partitions do not answer");
	}
	ask_drop(&a);
}

void account_list_route(struct account_routes *a, struct request *r)
{
	const char *with_role = request_parameter(r, "with_role");
	struct list_query query;

	if (with_role != NULL && strcmp(with_role, "true") != 0 &&
	    strcmp(with_role, "false") != 0) {
		request_error(r, HTTP_BAD_REQUEST, "the with_role parameter must be true or false");
		return;
	}
	struct pending *p = list_query_take(r, &query) ? pending_about_all(a, r) : NULL;

	if (p == NULL)
		return;
	struct account_list *l = arena_alloc(ask_arena(p->ask), sizeof(*l));

	*l = (struct account_list){ p, json_array() };
	query.with_role = with_role != NULL && strcmp(with_role, "true") == 0;
	account_search(p, &query, add_account, on_searched, l);
}
