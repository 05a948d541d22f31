#include "server/admin/routes/role_route.h"

#include "server/admin/pending.h"

#include <glib.h>

static const char *const role_names[] = {
	[TM__ACCOUNT_ROLE__ROLE_USER] = "user",
	[TM__ACCOUNT_ROLE__ROLE_DOMAIN_ADMIN] = "domain-admin",
	[TM__ACCOUNT_ROLE__ROLE_SUPPORT] = "support",
	[TM__ACCOUNT_ROLE__ROLE_OPERATOR] = "operator",
};

const char *role_name(Tm__AccountRole role)
{
	return role_names[(size_t)role < G_N_ELEMENTS(role_names) ? role : 0];
}

static bool parse_role(const struct request *r, Tm__AccountRole *ret)
{
	json_t *body = request_body(r);
	const char *name = NULL;
	size_t i = 0;

	if (json_unpack(body, "{s:s !}", "role", &name) != 0)
		name = "";
	while (i < G_N_ELEMENTS(role_names) && strcmp(name, role_names[i]) != 0)
		i++;
	json_decref(body);
	*ret = (Tm__AccountRole)i;
	return i < G_N_ELEMENTS(role_names);
}

void role_put(struct account_routes *a, struct request *r)
{
	Tm__AccountRole role;
	struct pending *p = NULL;

	if (!parse_role(r, &role))
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"role\":..} with operator, support, "
			      "domain-admin or user");
	else if (pending_outranks(role, r->user.right))
		request_error(r, HTTP_FORBIDDEN, "only an operator can grant this role");
	else if (role == TM__ACCOUNT_ROLE__ROLE_DOMAIN_ADMIN && r->account_name != NULL &&
		 strchr(r->account_name, '@') == NULL)
		request_error(r, HTTP_CONFLICT,
			      "a domain administrator must have a name that ends in the domain");
	else
		p = pending_about(a, r, r->name);
	if (p == NULL)
		return;
	Tm__ChangeAccount *c = ask_op(p->ask, p->key, TM__OP__WHAT_CHANGE_ACCOUNT)->change_account;

	c->set_role = true;
	c->role = role;
	ask_needs(p->ask, FEATURE_ROLES); /* an older leader would remove the password */
	p->change = "role of an account changed";
	ask_send_op(p->ask, pending_changed, p);
}
