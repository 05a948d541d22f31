#include "server/admin/list_query.h"

#include "storage/base/idna.h"

#include <glib.h>

/* A search may contain characters that no name has; it then finds nothing. */
static bool take_text(const char *given, char ret[static ACCOUNT_NAME_MAX_BYTES + 1])
{
	if (given == NULL)
		return true;
	if (!g_utf8_validate(given, -1, NULL))
		return false;
	char *lower = g_utf8_strdown(given, -1);
	char *normal = g_utf8_normalize(lower, -1, G_NORMALIZE_NFC);
	bool fits = g_strlcpy(ret, normal, ACCOUNT_NAME_MAX_BYTES + 1) <= ACCOUNT_NAME_MAX_BYTES;

	g_free(lower);
	g_free(normal);
	return fits;
}

bool list_query_take(struct request *r, struct list_query *ret)
{
	const char *domain = request_parameter(r, "domain"), *limit = request_parameter(r, "limit");
	struct admin_user sees = r->user;
	guint64 number = 0;

	*ret = (struct list_query){ .limit = 0 };
	if (domain != NULL && !admin_user_narrow(&sees, domain)) {
		request_error(r, HTTP_BAD_REQUEST,
			      "the domain parameter is not a valid domain name");
	} else if (r->user.right == ADMIN_DOMAIN && !idna_same(sees.domain, r->user.domain)) {
		request_error(r, HTTP_FORBIDDEN, "this token is restricted to a different domain");
	} else if (limit != NULL &&
		   !g_ascii_string_to_unsigned(limit, 10, 1, LIST_LIMIT_MAX, &number, NULL)) {
		request_error(r, HTTP_BAD_REQUEST,
			      "the limit parameter must be a number from 1 to 1000");
	} else if (!take_text(request_parameter(r, "search"), ret->search) ||
		   !take_text(request_parameter(r, "after"), ret->after)) {
		request_error(
			r, HTTP_BAD_REQUEST,
			"the search and after parameters must be UTF-8, and no longer than a name");
	} else {
		if (sees.right == ADMIN_DOMAIN)
			(void)g_strlcpy(ret->domain, sees.domain, sizeof(ret->domain));
		ret->limit = (unsigned)number;
		return true;
	}
	return false;
}
