/* access_routes.c: {"blocked":"why", "networks":["192.0.2.0/24",..], "scope":"no-send"}, or some of
 * them; null, [] and "all" allow it again. "pause_forwarding" can accompany a block. */
#include "server/admin/routes/access_routes.h"

#include "server/admin/pending.h"
#include "server/admin/reports/scope_json.h"
#include "server/admin/request.h"
#include "server/admin/restrictions.h"
#include "server/config/network.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <glib.h>
#include <string.h>

/* It goes into a line of each protocol. */
static bool is_reason(const json_t *j)
{
	const char *text = json_string_value(j);

	if (text == NULL || *text == '\0' || strlen(text) > OUTSIDE_WHY_MAX_BYTES ||
	    !g_utf8_validate(text, -1, NULL))
		return false;
	for (const char *p = text; *p != '\0'; p = g_utf8_next_char(p))
		if (g_unichar_iscntrl(g_utf8_get_char(p)))
			return false;
	return true;
}

static bool are_networks(const json_t *list)
{
	struct network n;

	if (!json_is_array(list) || json_array_size(list) > CONFIG_LIST_MAX)
		return false;
	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *one = json_string_value(json_array_get(list, i));

		if (one == NULL || network_parse(span_str(one), &n) != OK)
			return false;
	}
	return true;
}

static bool is_good(const json_t *j)
{
	const json_t *blocked = json_object_get(j, "blocked");
	const json_t *networks = json_object_get(j, "networks");
	const json_t *pauses = json_object_get(j, "pause_forwarding");
	Tm__LoginScope scope;
	size_t known = (blocked != NULL ? 1u : 0u) + (networks != NULL ? 1u : 0u) +
		       (pauses != NULL ? 1u : 0u) +
		       (scope_json_take(json_object_get(j, "scope"), &scope) ? 1u : 0u);

	return known > 0 && json_object_size(j) == known &&
	       (pauses == NULL || (json_is_boolean(pauses) && json_is_string(blocked))) &&
	       (blocked == NULL || json_is_null(blocked) || is_reason(blocked)) &&
	       (networks == NULL || are_networks(networks));
}

static void take_change(const json_t *j, struct arena *arena, Tm__ChangeAccount *c)
{
	const json_t *blocked = json_object_get(j, "blocked");
	const json_t *networks = json_object_get(j, "networks");
	size_t count = json_array_size(networks);

	c->set_blocked = blocked != NULL;
	if (json_is_string(blocked))
		c->blocked = arena_strdup(arena, span_str(json_string_value(blocked)));
	c->set_scope = scope_json_take(json_object_get(j, "scope"), &c->scope);
	c->set_block_pauses = json_object_get(j, "pause_forwarding") != NULL;
	c->block_pauses = json_is_true(json_object_get(j, "pause_forwarding"));
	c->set_networks = networks != NULL;
	c->networks = arena_alloc(arena, (count + 1) * sizeof(*c->networks));
	for (size_t i = 0; i < count; i++)
		c->networks[c->n_networks++] = arena_strdup(
			arena, span_str(json_string_value(json_array_get(networks, i))));
}

bool access_json_take(const json_t *j, struct arena *arena, Tm__ChangeAccount *ret)
{
	if (!is_good(j))
		return false;
	take_change(j, arena, ret);
	return true;
}

static void send_change(struct pending *p, enum admin_right right, const json_t *j)
{
	Tm__ChangeAccount change = TM__CHANGE_ACCOUNT__INIT;

	take_change(j, ask_arena(p->ask), &change);
	p->change = "who may log in to an account changed";
	restrictions_change(p, right, &change, pending_changed);
}

void access_put(struct account_routes *a, struct request *r)
{
	json_t *j = request_body(r);
	struct pending *p = is_good(j) ? pending_about(a, r, r->name) : NULL;

	if (!is_good(j))
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send "
			      "{\"blocked\":\"REASON\",\"networks\":[\"192.0.2.0/24\",..],"
			      "\"scope\":\"" LOGIN_SCOPES "\"} or some of these keys; "
			      "\"blocked\":null and \"networks\":[] remove the restrictions, "
			      "and \"pause_forwarding\":true needs a reason");
	if (p != NULL)
		send_change(p, r->user.right, j);
	json_decref(j);
}

const char *access_action(const json_t *body)
{
	const json_t *blocked = json_object_get(body, "blocked");

	if (blocked == NULL)
		return NULL;
	return json_is_null(blocked) ? "unblock" : "block";
}

const char *access_sentence(const json_t *body)
{
	const json_t *blocked = json_object_get(body, "blocked");

	if (json_object_get(body, "networks") != NULL || json_object_get(body, "scope") != NULL)
		return "changed the login restrictions of {name} ({values})";
	if (json_is_true(json_object_get(body, "pause_forwarding")))
		return "blocked {name} with the reason \"{.blocked}\", and paused its forwarding";
	return json_is_null(blocked) ? "unblocked {name}"
				     : "blocked {name} with the reason \"{.blocked}\"";
}
