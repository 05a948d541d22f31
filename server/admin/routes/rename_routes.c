#include "server/admin/routes/rename_routes.h"

#include "server/admin/restrictions.h"
#include "server/auth/account_name.h"
#include "server/auth/auth.h"
#include "server/auth/binding_problems.h"
#include "server/auth/stored_name.h"
#include "server/config/config.h"
#include "server/directory/name_change.h"
#include "server/front/front.h"
#include "storage/base/account_binding.h"
#include "storage/base/account_row.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"

/* Allocated in the arena of the pending request. */
struct rename_request {
	struct pending *pending;
	enum admin_right right;
	const char *name; /* the new one */
	const Tm__AccountRow *row;
};

static const char name_in_use[] = "an account or an alias already has the new name";

static void on_renamed(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct rename_request *q = data;
	struct pending *p = q->pending;

	(void)a;
	if (r->outcome == TM__OUTCOME__DONE) {
		log_info("account renamed", LOG_STR("account", q->name), LOG_STR("from", p->name));
		pending_json(p, HTTP_OK, json_pack("{s:s}", "name", q->name));
	} else if (r->outcome == TM__OUTCOME__NAME_EXISTS) {
		pending_error(p, HTTP_CONFLICT, name_in_use);
	} else if (r->outcome == TM__OUTCOME__LIMIT) {
		pending_error(p, HTTP_CONFLICT,
			      "the account has 20 former names; release one of them first");
	} else if (r->outcome == TM__OUTCOME__CHANGED) {
		pending_error(p, HTTP_CONFLICT,
			      "another request has just changed the account; nothing was changed");
	} else {
		pending_op_failed(p, r);
	}
}

/* Finds the new name in either spelling. An account may change its own spelling. */
static void on_new_name(void *data, struct ask *a, const Tm__ReadFrame *f, const char *name)
{
	struct rename_request *q = data;
	struct pending *p = q->pending;

	(void)name;
	if (f->account != NULL ? strcmp(f->account->name, p->key) != 0
			       : name_row_is_alias(f->name_row))
		pending_error(p, HTTP_CONFLICT, name_in_use);
	else if (f->account == NULL && f->outcome != TM__OUTCOME__NO_ACCOUNT)
		pending_failed(p, f->outcome);
	else
		account_rename(a, q->row, q->name, on_renamed, q);
}

static bool is_configured(const struct pending *p, const char *name)
{
	const struct config *c = front_config(front_of(p->accounts->loop));

	return pending_is_privileged(p->accounts, name) ||
	       (c != NULL && config_strings_has(&c->sharing.accounts, name));
}

/* Returns true if no login depends on the account's name. */
static bool is_closed(const Tm__AccountRow *row)
{
	return row->restoring || account_binding(row)->removed_by[0] != '\0';
}

static bool is_known_externally(const struct pending *p, const Tm__AccountRow *row)
{
	return account_is_bindable(row) && !is_closed(row) &&
	       auth_has_external_server(p->accounts->auth);
}

bool rename_is_possible(const struct pending *p, const Tm__AccountRow *row)
{
	return !is_configured(p, p->name) && (!account_is_bound(row) || is_closed(row)) &&
	       !is_known_externally(p, row);
}

static void check_new_name(struct rename_request *q, struct ask *a, const Tm__AccountRow *row)
{
	q->row = arena_copy_message(ask_arena(a), &row->base);
	stored_name_find(a, &(struct name_query){ .name = q->name }, on_new_name, q);
}

static void on_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct rename_request *q = data;
	struct pending *p = q->pending;
	const Tm__AccountRow *row = f->account;

	if (row == NULL)
		pending_failed(p, f->outcome);
	else if (q->right == ADMIN_DOMAIN && restrictions_has_operator_block(row))
		pending_error(p, HTTP_FORBIDDEN,
			      "this token cannot make this request while the operator blocks the "
			      "account");
	else if (is_configured(p, p->name) || is_configured(p, q->name))
		pending_error(
			p, q->right == ADMIN_DOMAIN ? HTTP_FORBIDDEN : HTTP_CONFLICT,
			"the old or the new name is a master user, an administrator or a public "
			"account in the server's configuration");
	else if (account_is_bound(row) && !is_closed(row))
		pending_error(p, HTTP_CONFLICT,
			      "the account has the name of its entry in the LDAP directory; change "
			      "the entry, or detach the account first");
	else if (is_known_externally(p, row))
		pending_error(p, HTTP_CONFLICT,
			      "an external server authenticates this account by its name; give the "
			      "account a password first");
	else
		check_new_name(q, a, row);
}

static void begin_rename(struct account_routes *a, struct request *r, struct span old_name,
			 struct span new_name)
{
	struct pending *p = pending_about(a, r, old_name);

	if (p == NULL)
		return;
	struct rename_request *q = arena_alloc(ask_arena(p->ask), sizeof(*q));

	*q = (struct rename_request){ .pending = p,
				      .right = r->user.right,
				      .name = arena_strdup(ask_arena(p->ask), new_name) };
	(void)ask_read(p->ask, p->key, TM__READ__WHAT_ACCOUNT_ROW);
	ask_needs(p->ask, FEATURE_ALIASES);
	ask_send_read(p->ask, on_account, q);
}

void rename_post(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r);
	const char *given = NULL;
	struct buf normal = { 0 };

	if (json_unpack(body, "{s:s !}", "name", &given) != 0)
		request_error(r, HTTP_BAD_REQUEST, "invalid request body: send {\"name\":..}");
	else if (account_name_normalise(span_str(given), &normal) != OK)
		request_error(r, HTTP_BAD_REQUEST, "invalid account name");
	else if (account_name_fault(buf_span(&normal)) != NULL)
		request_error(r, HTTP_BAD_REQUEST, account_name_fault(buf_span(&normal)));
	else if (!admin_user_has(&r->user, buf_span(&normal)))
		request_error(r, HTTP_FORBIDDEN,
			      "this token is restricted to the accounts of a different domain");
	else
		begin_rename(a, r, r->name, buf_span(&normal));
	buf_free(&normal);
	json_decref(body);
}

/* ---- former names ---- */

static const char no_former_name[] = "no account has this as a former name";

/* The entry in the audit log belongs to the account, so that it is erased with it. */
static void answer_released(struct request *r, void *data)
{
	const struct pending *p = data;

	r->account_key = g_strdup(p->key);
	r->account_name = g_strdup(p->given);
	r->status = HTTP_NO_CONTENT;
}

static void on_released(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct pending *p = data;

	(void)a;
	if (r->outcome == TM__OUTCOME__DONE) {
		log_info("former name released", LOG_STR("name", p->given));
		binding_problems_note(binding_problems_of(p->accounts->front), BINDING_RESOLVED,
				      p->key, "");
		pending_resume(p, answer_released, p);
	} else if (r->outcome == TM__OUTCOME__NO_ACCOUNT) {
		pending_error(p, HTTP_NOT_FOUND, no_former_name);
	} else {
		pending_op_failed(p, r);
	}
}

/* A domain's token may release a name of its domain even if the account has left the domain. */
static void on_former_name(void *data, struct ask *a, const Tm__ReadFrame *f, const char *name)
{
	struct pending *p = data;

	p->given = arena_strdup(ask_arena(a), span_str(name));
	if (f->account != NULL)
		p->key = arena_strdup(ask_arena(a), span_str(f->account->name));
	if (f->account == NULL && f->outcome != TM__OUTCOME__NO_ACCOUNT)
		pending_failed(p, f->outcome);
	else if (f->account == NULL)
		pending_error(p, HTTP_NOT_FOUND, no_former_name);
	else if (pending_outranks(f->account->role, p->right))
		pending_error(p, HTTP_FORBIDDEN, pending_why_outranked(f->account->role));
	else if (strcmp(account_current_name(f->account), name) == 0)
		pending_error(p, HTTP_CONFLICT,
			      "this is the current name of an account; rename the account first");
	else
		name_remove(a, name, on_released, p);
}

void former_name_delete(struct account_routes *a, struct request *r)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p != NULL)
		stored_name_find(p->ask, &(struct name_query){ .name = p->given }, on_former_name,
				 p);
}
