#include "storage/change/evaluate_console.h"

#include "storage/change/ended_sessions.h"
#include "storage/change/evaluate_directory.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/evaluate_push.h"
#include "storage/change/provider_link.h"
#include "storage/change/second_factor.h"

/* Further ops for the account wait for the next batch, so they see this row. */
static void record_account_row(struct evaluation *e, struct account *a, Tm__AccountRow *row)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_ACCOUNT_CHANGED);

	r->account_changed->row = row;
	r->account_changed->same_credentials =
		account_credentials(row) == account_credentials(a->row);
	eval_touch_account(e, a, true);
	eval_add(e, r);
}

/* ---- the second factor ---- */

static enum evaluated factor_result(struct evaluation *e, const Tm__AccountRow *row,
				    Tm__CodeVerdict verdict)
{
	Tm__FactorResult *result = arena_alloc(e->arena, sizeof(*result));

	tm__factor_result__init(result);
	result->verdict = verdict;
	result->credentials = account_credentials(row);
	result->access_version = row->access_version;
	if (verdict == TM__CODE_VERDICT__CODE_LOCKED)
		result->locked_seconds = row->second_factor->locked_until - e->now;
	e->result->factor = result;
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

static Tm__CodeVerdict check_op_code(const struct evaluation *e, Tm__SecondFactor *f,
				     const Tm__ChangeFactor *op)
{
	return op->by_operator ? TM__CODE_VERDICT__CODE_ACCEPTED
			       : second_factor_check(f, op->code, e->now);
}

static enum evaluated enable_factor(struct evaluation *e, struct account *a, Tm__AccountRow *row,
				    const Tm__ChangeFactor *op)
{
	if (row->second_factor != NULL)
		return evaluated(e, TM__OUTCOME__NAME_EXISTS, NULL);
	if (!second_factor_is_valid(op->factor))
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	row->second_factor = arena_copy_message(e->arena, &op->factor->base);
	Tm__CodeVerdict verdict = check_op_code(e, row->second_factor, op);

	if (verdict == TM__CODE_VERDICT__CODE_ACCEPTED) {
		row->second_factor->created = e->now;
		row->access_version++;
		record_account_row(e, a, row);
		eval_revoke_push(e, a, row, REVOKES_PASSWORD);
	}
	return factor_result(e, row, verdict);
}

static enum evaluated use_factor(struct evaluation *e, struct account *a, Tm__AccountRow *row,
				 const Tm__ChangeFactor *op)
{
	if (row->second_factor == NULL)
		return evaluated(e, TM__OUTCOME__GONE, NULL);
	Tm__CodeVerdict verdict = check_op_code(e, row->second_factor, op);
	bool is_accepted = verdict == TM__CODE_VERDICT__CODE_ACCEPTED;

	if (is_accepted && op->action == TM__CHANGE_FACTOR__ACTION__REMOVE) {
		row->second_factor = NULL;
		row->access_version++;
	} else if (is_accepted && op->action == TM__CHANGE_FACTOR__ACTION__RENEW &&
		   op->factor != NULL) {
		row->second_factor->recovery_hashes = op->factor->recovery_hashes;
	}
	if (is_accepted || verdict == TM__CODE_VERDICT__CODE_WRONG)
		record_account_row(e, a, row);
	return factor_result(e, row, verdict);
}

enum evaluated evaluate_change_factor(struct evaluation *e, const Tm__ChangeFactor *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_SECOND_FACTOR))
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	Tm__AccountRow *row = arena_copy_message(e->arena, &a->row->base);

	return op->action == TM__CHANGE_FACTOR__ACTION__ENABLE ? enable_factor(e, a, row, op)
							       : use_factor(e, a, row, op);
}

/* ---- the link to an identity provider ---- */

static Tm__Outcome add_link(struct evaluation *e, Tm__AccountRow *row,
			    const Tm__ChangeProviderLink *op, Tm__ProviderLink__Maker maker)
{
	Tm__ProviderLink *link = arena_alloc(e->arena, sizeof(*link));

	tm__provider_link__init(link);
	link->issuer = op->issuer;
	link->subject = op->subject;
	link->created = e->now;
	link->maker = maker;
	if (!provider_link_is_valid(link))
		return TM__OUTCOME__CANNOT;
	provider_link_remove(row);
	row->provider_link = link;
	return TM__OUTCOME__DONE;
}

static Tm__Outcome change_link(struct evaluation *e, Tm__AccountRow *row,
			       const Tm__ChangeProviderLink *op)
{
	enum link_state state = provider_link_state(row, op->issuer, op->subject);

	if (op->action == TM__CHANGE_PROVIDER_LINK__ACTION__SIGN_IN && state == LINK_AUTOMATIC)
		return add_link(e, row, op, TM__PROVIDER_LINK__MAKER__FIRST_SIGN_IN);
	if (op->action == TM__CHANGE_PROVIDER_LINK__ACTION__SET)
		return add_link(e, row, op, TM__PROVIDER_LINK__MAKER__OPERATOR);
	if (op->action == TM__CHANGE_PROVIDER_LINK__ACTION__ADD)
		return row->provider_link != NULL
			       ? TM__OUTCOME__NAME_EXISTS
			       : add_link(e, row, op, TM__PROVIDER_LINK__MAKER__OWNER);
	if (op->action != TM__CHANGE_PROVIDER_LINK__ACTION__REMOVE)
		return state == LINK_MATCHES ? TM__OUTCOME__DONE : TM__OUTCOME__NO_PERMISSION;
	if (row->provider_link == NULL)
		return TM__OUTCOME__GONE;
	provider_link_remove(row);
	return TM__OUTCOME__DONE;
}

enum evaluated evaluate_change_provider_link(struct evaluation *e, const Tm__ChangeProviderLink *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_OPENID))
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	if (a->row->restoring) /* RestoreAccount would overwrite the link */
		return evaluated(e, TM__OUTCOME__DOMAIN_REFUSES, "The account is being restored");
	Tm__AccountRow *row = arena_copy_message(e->arena, &a->row->base);
	Tm__Outcome outcome = change_link(e, row, op);
	Tm__ProviderLink *link = row->provider_link;

	if (outcome != TM__OUTCOME__DONE)
		return evaluated(e, outcome, NULL);
	if (link != NULL && op->flow != NULL) { /* OL4 */
		if (ended_sessions_has(link->used_flows, op->flow))
			return evaluated(e, TM__OUTCOME__CHANGED, NULL);
		link->used_flows = ended_sessions_with(link->used_flows, op->flow, e->arena);
	}
	record_account_row(e, a, row);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

/* ---- sign-outs ---- */

static enum evaluated end_token_session(struct evaluation *e, const Tm__EndSession *op)
{
	Tm__DirectoryRow *row = eval_directory_row(e, op->token_key);

	if (row != NULL && row->token != NULL &&
	    !ended_sessions_has(row->token->ended_sessions, op->session)) {
		row->token->ended_sessions =
			ended_sessions_with(row->token->ended_sessions, op->session, e->arena);
		eval_directory_put(e, op->token_key, row);
	}
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

static enum evaluated end_account_session(struct evaluation *e, const Tm__EndSession *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!ended_sessions_has(a->row->ended_sessions, op->session)) {
		Tm__AccountRow *row = arena_copy_message(e->arena, &a->row->base);

		row->ended_sessions =
			ended_sessions_with(row->ended_sessions, op->session, e->arena);
		record_account_row(e, a, row);
	}
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

enum evaluated evaluate_end_session(struct evaluation *e, const Tm__EndSession *op)
{
	if (!eval_knows(e, FEATURE_SIGN_OUTS) || op->session == NULL)
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	return op->token_key[0] != '\0' ? end_token_session(e, op) : end_account_session(e, op);
}
