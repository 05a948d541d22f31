#include "server/admin/operation.h"

#include "storage/base/idna.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

static bool path_matches(const char *pattern, const char *path, struct path_parameters *ret)
{
	struct path_parameters found = { 0 };

	while (*pattern != '\0') {
		if (*pattern != '{') {
			if (*pattern++ != *path++)
				return false;
			continue;
		}
		struct span key = span_of(pattern + 1, strcspn(pattern + 1, ".}"));
		bool takes_rest = key.at[key.bytes] == '.';
		struct span value = span_of(path, strcspn(path, takes_rest ? "" : "/"));

		assert(takes_rest || span_is(key, "name") || span_is(key, "domain"));
		if (span_is(key, "name"))
			found.name = value;
		else if (span_is(key, "domain"))
			found.domain = value;
		else
			found.item = path;
		path += value.bytes;
		pattern += strcspn(pattern, "}") + 1;
	}
	if (*path == '\0')
		*ret = found;
	return *path == '\0';
}

const struct operation *operation_at(const struct admin_api *api, size_t i)
{
	size_t inherited = api->base == NULL ? 0 : api->base->count;

	assert(api->base == NULL || api->base->base == NULL);
	if (i < inherited)
		return &api->base->operations[i];
	return i - inherited < api->count ? &api->operations[i - inherited] : NULL;
}

const char *operation_own_suffix(const struct admin_api *api, const struct operation *o)
{
	static const char prefix[] = "/accounts/{name}";

	if (api->base == NULL || (o->roles & FOR_OWNER) == 0)
		return NULL;
	assert(g_str_has_prefix(o->path, prefix));
	return o->path + strlen(prefix);
}

/* OP3 */
static bool own_path_matches(const struct admin_api *api, const struct operation *o,
			     const char *path, struct path_parameters *ret)
{
	const char *suffix = operation_own_suffix(api, o);

	return suffix != NULL && g_str_has_prefix(path, OWN_ACCOUNT_PATH) &&
	       path_matches(suffix, path + strlen(OWN_ACCOUNT_PATH), ret);
}

const struct operation *operation_find(const struct admin_api *api, const char *method,
				       const char *path, struct path_parameters *ret)
{
	const char *wanted = method != NULL && request_is_get(method) ? "GET" : method;
	const struct operation *o;

	/* These are lists with a slash too many, rather than empty names. */
	if (strcmp(path, "/accounts/") == 0 || strcmp(path, "/aliases/") == 0)
		return NULL;
	for (size_t i = 0; (o = operation_at(api, i)) != NULL; i++)
		if ((wanted == NULL || strcmp(o->method, wanted) == 0) &&
		    (path_matches(o->path, path, ret) || own_path_matches(api, o, path, ret)))
			return o;
	return NULL;
}

/* ---- permissions ---- */

bool roles_include(unsigned roles, enum admin_right right)
{
	return right == ADMIN_ALL || (roles & 1U << right) != 0; /* OP1 */
}

static unsigned unmatched_roles(const struct admin_api *api, const char *method, const char *path,
				struct path_parameters *ret)
{
	for (; api != NULL; api = api->base)
		for (const struct unmatched_rule *u = api->unmatched; u->path != NULL; u++)
			if (path_matches(u->path, path, ret))
				return request_is_get(method) ? u->reads : u->changes;
	return 0;
}

/* OP2 */
static bool is_in_domain(const struct admin_user *user, const struct path_parameters *p)
{
	char *domain = g_strndup(p->domain.at, p->domain.bytes);
	bool is_own = domain == NULL || idna_same(domain, user->domain);

	g_free(domain);
	return is_own && (p->name.at == NULL || admin_user_has(user, p->name));
}

bool operation_permits(const struct admin_api *api, const struct admin_user *user,
		       const char *method, const char *path)
{
	struct path_parameters p = { 0 };
	const struct operation *o = operation_find(api, method, path, &p);
	unsigned roles = o != NULL ? o->roles : unmatched_roles(api, method, path, &p);

	if (o != NULL && own_path_matches(api, o, path, &p))
		return user->right == ADMIN_SELF;
	return roles_include(roles, user->right) &&
	       (user->right != ADMIN_DOMAIN || is_in_domain(user, &p));
}
