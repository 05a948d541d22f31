/* alias_json.h: describes aliases in JSON. A target that is an account appears under its current
 * name, so that a client can send the list back unchanged. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_ALIAS_JSON_H
#define SERVER_ADMIN_ROUTES_ALIAS_JSON_H

#include "server/admin/pending.h"

struct named_alias {
	const char *name;
	const Tm__NameRow *row;
};

/* Takes over `aliases`, an array. */
typedef void aliases_described(void *data, json_t *aliases);

/* Reads the accounts that the aliases name. Then calls `then`, from which p->ask remains usable, or
 * answers the request with an error. Call it from a callback of p->ask. The arguments must live as
 * long as the ask. */
void alias_describe(struct pending *p, const struct admin_user *user, const struct named_alias *at,
		    size_t count, aliases_described *then, void *data);

/* Returns whether the user may learn about the account or alias with this name. */
bool alias_may_see(const struct admin_user *user, const char *name);

#endif
