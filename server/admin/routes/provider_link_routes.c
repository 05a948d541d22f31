#include "server/admin/routes/provider_link_routes.h"

#include "server/config/config.h"
#include "server/front/front.h"
#include "storage/change/provider_link.h"

json_t *provider_link_json(const Tm__AccountRow *row)
{
	const Tm__ProviderLink *link = row->provider_link;

	if (link == NULL)
		return NULL;
	const char *maker = link->maker == TM__PROVIDER_LINK__MAKER__OWNER      ? "owner"
			    : link->maker == TM__PROVIDER_LINK__MAKER__OPERATOR ? "operator"
										: "first-sign-in";

	return json_pack("{s:s, s:s, s:I, s:s}", "issuer", link->issuer, "sub", link->subject,
			 "created", (json_int_t)link->created, "made_by", maker);
}

static void on_link_changed(void *pending, struct ask *a, const Tm__OpResult *r)
{
	if (r->outcome == TM__OUTCOME__GONE)
		pending_error(pending, HTTP_CONFLICT, "the account is not linked");
	else
		pending_changed(pending, a, r);
}

/* Removes the link if `subject` is NULL. */
static void set_link(struct account_routes *a, struct request *r, const char *issuer,
		     const char *subject)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p == NULL)
		return;
	Tm__Op *op = ask_op(p->ask, p->key, TM__OP__WHAT_CHANGE_PROVIDER_LINK);
	Tm__ChangeProviderLink *c = op->change_provider_link;

	op->asker = p->self;
	op->account_id = r->account_id;
	if (subject == NULL) {
		c->action = TM__CHANGE_PROVIDER_LINK__ACTION__REMOVE;
		p->change = "account unlinked from the identity provider";
	} else {
		c->action = TM__CHANGE_PROVIDER_LINK__ACTION__SET;
		c->issuer = arena_strdup(ask_arena(p->ask), span_str(issuer));
		c->subject = arena_strdup(ask_arena(p->ask), span_str(subject));
		p->change = "account linked to the identity provider";
	}
	ask_needs(p->ask, FEATURE_OPENID);
	ask_send_op(p->ask, on_link_changed, p);
}

static bool is_signed_in_account(const struct request *r)
{
	return r->own_key != NULL && g_strcmp0(r->own_key, r->account_key) == 0;
}

void provider_link_put(struct account_routes *a, struct request *r)
{
	const char *issuer = front_config(a->front)->openid.issuer, *subject = NULL;
	json_t *body = request_body(r);

	if (json_unpack(body, "{s:s !}", "sub", &subject) != 0 ||
	    !provider_subject_is_valid(subject))
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"sub\":..} with at most 255 bytes");
	else if (issuer == NULL)
		request_error(r, HTTP_CONFLICT, "openid.issuer is not set");
	else if (is_signed_in_account(r))
		request_error(r, HTTP_FORBIDDEN,
			      "to link your own account, you must give your password");
	else
		set_link(a, r, issuer, subject);
	json_decref(body);
}

/* Without a local password, the link is all that keeps other users of the provider out, so a stolen
 * cookie must not remove it. */
void provider_link_delete(struct account_routes *a, struct request *r)
{
	if (r->by_app_password)
		request_error(r, HTTP_FORBIDDEN, "an application password cannot remove the link");
	else if (is_signed_in_account(r) && !r->account_has_password)
		request_error(
			r, HTTP_FORBIDDEN,
			"your account has no password here, so only an administrator can remove "
			"its link");
	else
		set_link(a, r, NULL, NULL);
}
