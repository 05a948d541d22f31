/* scope_json.h: the names of LoginScope in the admin API. Pure; any thread. */
#ifndef SERVER_ADMIN_REPORTS_SCOPE_JSON_H
#define SERVER_ADMIN_REPORTS_SCOPE_JSON_H

#include "proto/row.pb-c.h"

#include <jansson.h>
#include <stdbool.h>

#define LOGIN_SCOPES "all|send-only|no-send"

/* Returns NULL if this release does not know the scope. */
const char *scope_name(Tm__LoginScope scope);
/* Returns false if `j` is not the name of a scope. */
bool scope_json_take(const json_t *j, Tm__LoginScope *ret);

#endif
