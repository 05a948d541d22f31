#include "server/admin/reports/show_happened.h"

#include "server/admin/reports/admin_json.h"
#include "server/front/activity.h"

#include <glib.h>
#include <string.h>

/* By kind. */
static const char *const lists[ACTIVITY_KINDS] = {
	[ACTIVITY_LOGIN] = "logins",   [ACTIVITY_FAILURE] = "failures",
	[ACTIVITY_FILTER] = "filters", [ACTIVITY_CHANGE] = "changes",
	[ACTIVITY_LARGE] = "changes",
};

void show_happened_begin(json_t *to)
{
	(void)json_object_set_new(to, "sessions", json_array());
	(void)json_object_set_new(to, "more_sessions", json_integer(0));
	(void)json_object_set_new(to, "today", json_array());
	for (int i = 0; i < ACTIVITY_LARGE; i++)
		(void)json_object_set_new(to, lists[i], json_array());
}

static void set_number(json_t *j, const char *key, json_int_t n)
{
	(void)json_object_set_new(j, key, json_integer(n));
}

/* ---- sessions ---- */

static void add_sessions(json_t *to, const Tm__NodeAnswer *node)
{
	json_t *list = json_object_get(to, "sessions");

	for (size_t i = 0; i < node->n_sessions; i++) {
		const Tm__OpenSession *s = node->sessions[i];

		(void)json_array_append_new(
			list, json_pack("{s:I, s:s, s:s, s:s, s:I}", "node", (json_int_t)node->node,
					"service", s->service, "address", s->address, "program",
					s->program, "since", (json_int_t)s->since));
	}
	set_number(to, "more_sessions",
		   admin_json_number(to, "more_sessions") + (json_int_t)node->more_sessions);
}

/* ---- what its programs did today ---- */

static void add_today(json_t *to, const Tm__NodeAnswer *node)
{
	json_t *list = json_object_get(to, "today");

	for (size_t i = 0; i < node->n_metered; i++) {
		const Tm__Metered *m = node->metered[i];

		(void)json_array_append_new(
			list,
			json_pack("{s:I, s:s, s:I, s:I, s:I, s:o, s:o}", "node",
				  (json_int_t)node->node, "service", m->service, "commands",
				  (json_int_t)m->commands, "traffic", (json_int_t)m->bytes,
				  "slowed", (json_int_t)m->waits, "commands_limit",
				  admin_json_or_null((json_int_t)m->commands_max), "traffic_limit",
				  admin_json_or_null((json_int_t)m->bytes_max)));
	}
}

/* ---- what happened ---- */

/* A failed login with an unknown name is reported for every account that the client may have meant.
 * A name without a domain may belong to a user of any customer. */
static bool is_visible(const struct admin_user *user, const Tm__Happening *h)
{
	return (user->right != ADMIN_DOMAIN && user->right != ADMIN_SELF) || h->tried[0] == '\0' ||
	       admin_user_has(user, span_str(h->tried));
}

/* The details of a delivery name the account's correspondents, and script errors can quote a
 * message. A read token sees only the folders into which messages were filed. */
static const char *visible_detail(const struct admin_user *user, const Tm__Happening *h)
{
	bool is_private = h->kind == ACTIVITY_FILTER && strcmp(h->what, "filed") != 0;

	return is_private && user->right == ADMIN_READ ? "(hidden)" : h->detail;
}

static json_t *happening_json(const struct admin_user *user, const Tm__Happening *h)
{
	return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:b}", "what", h->what, "service",
			 h->service, "address", h->address, "program", h->program, "detail",
			 visible_detail(user, h), "tried", h->tried, "large",
			 h->kind == ACTIVITY_LARGE);
}

static bool is_same(const json_t *a, const json_t *b)
{
	static const char *const keys[] = { "what",    "service", "address",
					    "program", "detail",  "tried" };

	for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
		if (!json_equal(json_object_get(a, keys[i]), json_object_get(b, keys[i])))
			return false;
	return !json_is_true(json_object_get(a, "large")) &&
	       !json_is_true(json_object_get(b, "large"));
}

static json_t *find_same(const json_t *list, const json_t *one)
{
	size_t at;
	json_t *had;

	json_array_foreach (list, at, had)
		if (is_same(had, one))
			return had;
	return NULL;
}

static void count(json_t *one, const Tm__Happening *h)
{
	json_int_t first = admin_json_number(one, "first");

	set_number(one, "times", admin_json_number(one, "times") + (json_int_t)h->times);
	set_number(one, "messages", admin_json_number(one, "messages") + (json_int_t)h->messages);
	set_number(one, "first", first == 0 || h->first < first ? h->first : first);
	if (h->last > admin_json_number(one, "last"))
		set_number(one, "last", h->last);
}

/* Returns whether a record without an account id was made before the account existed. Such a record
 * may belong to an earlier account with the same name. Times have a resolution of one second, so a
 * login that failed because the name did not exist is recognized by its cause. */
static bool predates_account(const json_t *account, const Tm__Happening *h)
{
	const char *name = json_string_value(json_object_get(account, "name"));

	return h->account_id == 0 &&
	       (h->last < admin_json_number(account, "created") ||
		(strcmp(h->what, "no-account") == 0 && g_strcmp0(h->tried, name) == 0));
}

json_t *show_happened_put(json_t *list, const struct admin_user *user, const Tm__Happening *h)
{
	json_t *one = happening_json(user, h);
	json_t *had = find_same(list, one);

	if (had == NULL) {
		(void)json_array_append(list, one);
		had = one;
	}
	count(had, h);
	json_decref(one);
	return had;
}

void show_happened_add(json_t *to, const struct admin_user *user, const Tm__NodeAnswer *node)
{
	set_number(to, "activity_since", MAX(admin_json_number(to, "activity_since"), node->since));
	add_sessions(to, node);
	add_today(to, node);
	for (size_t i = 0; i < node->n_happened; i++) {
		const Tm__Happening *h = node->happened[i];

		if (h->kind >= ACTIVITY_KINDS) /* of a later release */
			continue;
		if (predates_account(to, h) || !is_visible(user, h))
			continue;
		(void)show_happened_put(json_object_get(to, lists[h->kind]), user, h);
	}
}

void show_happened_unite(json_t *list, const json_t *more)
{
	size_t at;
	json_t *one;

	json_array_foreach (more, at, one) {
		json_t *had = find_same(list, one);

		if (had == NULL) {
			(void)json_array_append(list, one);
			continue;
		}
		json_int_t last =
			MAX(admin_json_number(had, "last"), admin_json_number(one, "last"));

		if (admin_json_number(one, "times") > admin_json_number(had, "times"))
			(void)json_object_update(had, one);
		set_number(had, "last", last);
	}
}

static int newest_first(const void *a, const void *b)
{
	json_int_t x = admin_json_number(*(json_t *const *)a, "last");
	json_int_t y = admin_json_number(*(json_t *const *)b, "last");

	return (x < y) - (x > y);
}

void show_happened_end(json_t *to)
{
	for (int i = 0; i < ACTIVITY_LARGE; i++)
		admin_json_sort(json_object_get(to, lists[i]), newest_first);
}
