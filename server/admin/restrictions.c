/* restrictions.c: a domain token's request reads the account first. The op that follows carries the
 * account's id and credentials, which include the block, the networks and the scope. The leader
 * therefore rejects the op if the operator has changed the restrictions since the read. */
#include "server/admin/restrictions.h"

#include "server/directory/members.h"
#include "server/front/front.h"
#include "storage/base/limits.h"
#include "storage/change/account.h"
#include "storage/change/logins.h"

#include <glib.h>
#include <string.h>

#define DOMAIN_BLOCK_SUFFIX " (blocked by the domain administrator)"

enum restricted_action { ACTION_CHANGE, ACTION_DELETE, ACTION_IMPORT };

/* Allocated in the arena of the pending request. */
struct restricted_request {
	struct pending *pending;
	enum restricted_action action;
	Tm__ChangeAccount change; /* for ACTION_CHANGE */
	ask_op_then *done;
	Tm__Asker expected;
};

bool restrictions_has_operator_block(const Tm__AccountRow *row)
{
	return row->blocked[0] != '\0' && !g_str_has_suffix(row->blocked, DOMAIN_BLOCK_SUFFIX);
}

static bool has_operator_networks(const Tm__AccountRow *row)
{
	return row->n_networks > 0 && !row->networks_by_domain;
}

bool restrictions_has_operator_scope(const Tm__AccountRow *row)
{
	return row->scope != TM__LOGIN_SCOPE__SCOPE_ALL && !row->scope_by_domain;
}

static bool keeps_networks(const Tm__AccountRow *row, const Tm__ChangeAccount *change)
{
	if (!change->set_networks || !has_operator_networks(row))
		return true;
	bool is_same = change->n_networks == row->n_networks;

	for (size_t i = 0; is_same && i < row->n_networks; i++)
		is_same = strcmp(row->networks[i], change->networks[i]) == 0;
	return is_same;
}

/* Returns the reason for refusing a domain token's request, or NULL. */
static const char *refusal_for(const struct restricted_request *q, const Tm__AccountRow *row)
{
	if (restrictions_has_operator_block(row))
		return "this token cannot make this request while the operator blocks the account";
	if (q->action == ACTION_IMPORT && row->suspended != TM__SUSPENSION__NOT_SUSPENDED)
		return "this token cannot import into an account while the domain is suspended";
	if (q->action == ACTION_CHANGE && !keeps_networks(row, &q->change))
		return "this token cannot change or remove the operator's list of networks";
	if (q->action == ACTION_IMPORT && has_operator_networks(row))
		return "this token cannot import into an account that is restricted to networks";
	if (q->change.set_scope && q->change.scope != row->scope &&
	    restrictions_has_operator_scope(row))
		return "this token cannot change the scope that the operator has set";
	if (q->action == ACTION_IMPORT && restrictions_has_operator_scope(row) &&
	    !logins_scope_allows(row->scope, false))
		return "this token cannot import into an account that may only send";
	return NULL;
}

/* `expected` is NULL if the op is unconditional. */
static void send_op(struct restricted_request *q, Tm__Asker *expected)
{
	struct pending *p = q->pending;
	Tm__Op *op;

	if (q->action == ACTION_DELETE) {
		op = ask_op(p->ask, p->key, TM__OP__WHAT_DELETE_ACCOUNT);
		p->change = "account deleted";
	} else {
		op = ask_op(p->ask, p->key, TM__OP__WHAT_CHANGE_ACCOUNT);
		*op->change_account = q->change;
		/* Older nodes would ignore the change. */
		ask_needs(p->ask, q->change.set_keep_deleted ? FEATURE_KEPT : FEATURE_ACCESS);
		if (q->change.set_scope)
			ask_needs(p->ask, FEATURE_LOGIN_SCOPES);
		if (q->change.block_pauses)
			ask_needs(p->ask, FEATURE_PAUSES);
	}
	op->asker = expected;
	member_send_op(p->ask, q->done, p);
}

static void on_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct restricted_request *q = data;
	struct pending *p = q->pending;
	const Tm__AccountRow *row = f->account;

	(void)a;
	if (f->outcome != TM__OUTCOME__DONE || row == NULL) {
		pending_failed(p, f->outcome);
		return;
	}
	const char *refusal = refusal_for(q, row);

	if (refusal != NULL) {
		pending_error(p, HTTP_FORBIDDEN, refusal);
	} else if (q->action == ACTION_IMPORT) {
		pending_json(p, HTTP_OK, p->tell(p, row));
	} else {
		q->change.networks_by_domain =
			q->change.n_networks > 0 && !has_operator_networks(row) &&
			router_knows(front_router(front_of(p->accounts->loop)), FEATURE_SET_BY);
		q->change.scope_by_domain = !restrictions_has_operator_scope(row);
		tm__asker__init(&q->expected);
		q->expected.account = row->id;
		q->expected.credentials = account_credentials(row);
		send_op(q, &q->expected);
	}
}

static struct restricted_request *request_new(struct pending *p, enum restricted_action action)
{
	struct restricted_request *q = arena_zalloc(ask_arena(p->ask), sizeof(*q));

	q->pending = p;
	q->action = action;
	q->done = pending_changed;
	return q;
}

static void run_request(struct restricted_request *q, enum admin_right right)
{
	struct pending *p = q->pending;

	if (right == ADMIN_DOMAIN) {
		(void)ask_read(p->ask, p->key, TM__READ__WHAT_ACCOUNT_ROW);
		ask_send_read(p->ask, on_row, q);
	} else if (q->action == ACTION_IMPORT) {
		pending_tell_account(p, p->tell);
	} else {
		send_op(q, NULL);
	}
}

static char *with_domain_suffix(struct arena *arena, const char *reason)
{
	struct span kept =
		utf8_cut(span_str(reason), OUTSIDE_WHY_MAX_BYTES - strlen(DOMAIN_BLOCK_SUFFIX));
	char text[OUTSIDE_WHY_MAX_BYTES + 1];

	if (g_str_has_suffix(reason, DOMAIN_BLOCK_SUFFIX))
		return arena_strdup(arena, span_str(reason));
	(void)g_snprintf(text, sizeof(text), "%.*s" DOMAIN_BLOCK_SUFFIX, (int)kept.bytes, kept.at);
	return arena_strdup(arena, span_str(text));
}

void restrictions_change(struct pending *p, enum admin_right right, const Tm__ChangeAccount *change,
			 ask_op_then *done)
{
	struct restricted_request *q = request_new(p, ACTION_CHANGE);

	q->done = done;
	q->change = *change;
	if (right == ADMIN_DOMAIN && change->blocked[0] != '\0')
		q->change.blocked = with_domain_suffix(ask_arena(p->ask), change->blocked);
	run_request(q, right);
}

void restrictions_mark_new(struct arena *arena, enum admin_right right, Tm__AccountRow *settings)
{
	if (right != ADMIN_DOMAIN)
		return;
	if (settings->blocked[0] != '\0')
		settings->blocked = with_domain_suffix(arena, settings->blocked);
	settings->networks_by_domain = settings->n_networks > 0;
	settings->scope_by_domain = settings->scope != TM__LOGIN_SCOPE__SCOPE_ALL;
}

void restrictions_delete_account(struct pending *p, enum admin_right right)
{
	run_request(request_new(p, ACTION_DELETE), right);
}

void restrictions_allow_import(struct pending *p, enum admin_right right, pending_tell *secret)
{
	p->tell = secret;
	run_request(request_new(p, ACTION_IMPORT), right);
}
