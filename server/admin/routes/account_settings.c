#include "server/admin/routes/account_settings.h"

#include "server/admin/reports/quota_json.h"
#include "server/admin/restrictions.h"
#include "server/admin/routes/access_routes.h"
#include "server/admin/routes/keep_route.h"
#include "server/admin/routes/names_route.h"
#include "server/admin/routes/pace_route.h"
#include "server/auth/account_name.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <glib.h>
#include <string.h>

bool account_groups_take(const json_t *list, struct arena *arena, Tm__AccountRow *row)
{
	size_t count = json_array_size(list);
	bool is_valid = json_is_array(list) && count <= ACCOUNT_GROUPS_MAX;

	row->n_groups = 0;
	row->groups = arena_zalloc(arena, (ACCOUNT_GROUPS_MAX + 1) * sizeof(*row->groups));
	for (size_t i = 0; is_valid && i < count; i++) {
		const char *name = json_string_value(json_array_get(list, i));
		struct buf normal = { 0 };

		is_valid = name != NULL && account_name_normalise(span_str(name), &normal) == OK;
		char *group = arena_strdup(arena, buf_span(&normal));

		buf_free(&normal);
		if (!g_strv_contains((const char *const *)row->groups, group))
			row->groups[row->n_groups++] = group;
	}
	return is_valid;
}

static bool take_quota(const char *key, const json_t *j, struct arena *arena, Tm__CreateAccount *c)
{
	struct quota limits;
	unsigned about;

	(void)key;
	if (!quota_json_take(j, &limits, &about))
		return false;
	c->limits = quota_to_row(&limits, arena);
	return true;
}

static bool take_access(const char *key, const json_t *j, struct arena *arena, Tm__CreateAccount *c)
{
	Tm__ChangeAccount change = TM__CHANGE_ACCOUNT__INIT;
	json_t *body = json_pack("{s:o}", key, json_deep_copy(j));
	bool is_valid = access_json_take(body, arena, &change);

	json_decref(body);
	if (change.set_blocked) {
		c->settings->blocked = change.blocked;
	} else if (change.set_scope) {
		c->settings->scope = change.scope;
	} else {
		c->settings->n_networks = change.n_networks;
		c->settings->networks = change.networks;
	}
	return is_valid;
}

static bool take_other(const char *key, const json_t *j, struct arena *arena, Tm__CreateAccount *c)
{
	Tm__ChangeAccount change;

	if (strcmp(key, "groups") == 0)
		return account_groups_take(j, arena, c->settings);
	if (strcmp(key, "names") == 0)
		return names_json_take(j, &c->settings->names);
	if (strcmp(key, "keep_deleted") == 0)
		return keep_json_take(j, &c->settings->keep_deleted);
	bool is_valid = pace_json_take(j, &change);

	c->settings->commands_max = change.commands_max;
	c->settings->traffic_max = change.traffic_max;
	return is_valid;
}

static bool take_origin(const char *key, const json_t *j, struct arena *arena, Tm__CreateAccount *c)
{
	(void)key;
	if (json_string_length(j) == 0 || json_string_length(j) > ACCOUNT_NAME_MAX_BYTES)
		return false;
	c->settings->origin = arena_strdup(arena, span_str(json_string_value(j)));
	return true;
}

static const struct account_setting {
	const char *key, *expected;
	bool is_operators; /* as the route of the same name is (user.c) */
	bool (*take)(const char *key, const json_t *j, struct arena *arena, Tm__CreateAccount *c);
} settings[] = {
	{ "quota", "{\"storage\":BYTES,\"messages\":N,\"mailboxes\":N} or some of these keys",
	  false, take_quota },
	{ "limits", "{\"commands\":N,\"traffic\":BYTES} or one of these keys", true, take_other },
	{ "groups", "a list of names", true, take_other },
	{ "blocked", "a one-line reason, or null", false, take_access },
	{ "networks", "a list of networks, such as 192.0.2.0/24", false, take_access },
	{ "scope", "\"all\", \"send-only\" or \"no-send\"", false, take_access },
	{ "names", "\"/\", \".\", \"INBOX/\", \"INBOX.\" or null", false, take_other },
	{ "origin", "a short text that identifies the deleted account", true, take_origin },
	{ "keep_deleted", "a number of days, or null", false, take_other },
};

size_t account_settings_count(const json_t *body)
{
	size_t count = 0;

	for (size_t i = 0; i < G_N_ELEMENTS(settings); i++)
		count += json_object_get(body, settings[i].key) != NULL;
	return count;
}

bool account_settings_take(struct request *r, const json_t *body, struct arena *arena,
			   Tm__CreateAccount *ret)
{
	if (account_settings_count(body) == 0)
		return true;
	ret->settings = arena_alloc(arena, sizeof(*ret->settings));
	tm__account_row__init(ret->settings);
	for (size_t i = 0; i < G_N_ELEMENTS(settings); i++) {
		const struct account_setting *s = &settings[i];
		const json_t *j = json_object_get(body, s->key);
		bool is_forbidden = s->is_operators && r->user.right != ADMIN_ALL;

		if (j == NULL || (!is_forbidden && s->take(s->key, j, arena, ret)))
			continue;
		char *why = is_forbidden ? g_strdup_printf("this token cannot set \"%s\"", s->key)
					 : g_strdup_printf("invalid \"%s\": send %s", s->key,
							   s->expected);

		request_error(r, is_forbidden ? HTTP_FORBIDDEN : HTTP_BAD_REQUEST, why);
		g_free(why);
		return false;
	}
	restrictions_mark_new(arena, r->user.right, ret->settings);
	return true;
}
