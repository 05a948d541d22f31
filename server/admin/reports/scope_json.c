#include "server/admin/reports/scope_json.h"

#include <glib.h>

static const char *const scope_names[] = {
	[TM__LOGIN_SCOPE__SCOPE_ALL] = "all",
	[TM__LOGIN_SCOPE__SCOPE_SEND_ONLY] = "send-only",
	[TM__LOGIN_SCOPE__SCOPE_NO_SEND] = "no-send",
};

const char *scope_name(Tm__LoginScope scope)
{
	return (size_t)scope < G_N_ELEMENTS(scope_names) ? scope_names[scope] : NULL;
}

bool scope_json_take(const json_t *j, Tm__LoginScope *ret)
{
	for (size_t i = 0; i < G_N_ELEMENTS(scope_names); i++) {
		if (g_strcmp0(json_string_value(j), scope_names[i]) == 0) {
			*ret = (Tm__LoginScope)i;
			return true;
		}
	}
	return false;
}
