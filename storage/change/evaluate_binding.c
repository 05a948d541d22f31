#include "storage/change/evaluate_binding.h"

#include "storage/base/account_binding.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/evaluate_push.h"

#include <string.h>

static char no_text[] = "";

static void take_verdict(char **reporter, Tm__ChangeBinding__Verdict verdict,
			 const Tm__ChangeBinding *op)
{
	if (verdict == TM__CHANGE_BINDING__VERDICT__APPLIES && (*reporter)[0] == '\0')
		*reporter = op->server;
	else if (verdict == TM__CHANGE_BINDING__VERDICT__ENDED &&
		 binding_may_lift(*reporter, op->server, op->is_first))
		*reporter = no_text; /* BD4 */
}

static Tm__Outcome take_report(Tm__AccountRow *row, const Tm__ChangeBinding *op)
{
	Tm__Binding *b = row->binding;

	if (b->detached || strcmp(b->entry, op->entry) != 0 || op->server[0] == '\0')
		return TM__OUTCOME__CHANGED;
	b->known = b->known || op->removed == TM__CHANGE_BINDING__VERDICT__ENDED;
	if (b->known) /* BD5 */
		take_verdict(&b->removed_by, op->removed, op);
	take_verdict(&b->disabled_by, op->disabled, op);
	if (op->disabled != TM__CHANGE_BINDING__VERDICT__UNSTATED)
		row->disabled_elsewhere = false;
	return TM__OUTCOME__DONE;
}

static Tm__Outcome bind_entry(Tm__AccountRow *row, const Tm__ChangeBinding *op)
{
	if (op->entry[0] != '\0' && !binding_is_entry_id(op->entry))
		return TM__OUTCOME__CANNOT;
	if (op->version != row->names_version)
		return TM__OUTCOME__CHANGED;
	row->names_version++;
	row->binding->entry = op->entry;
	row->binding->known = row->binding->known || op->entry[0] != '\0';
	return TM__OUTCOME__DONE;
}

static void forget_verdicts(Tm__AccountRow *row, bool is_detached)
{
	row->binding->disabled_by = row->binding->removed_by = no_text;
	row->binding->known = false;
	row->binding->detached = is_detached;
	row->disabled_elsewhere = false;
}

static Tm__Outcome change_binding(Tm__AccountRow *row, const Tm__ChangeBinding *op)
{
	if (op->action == TM__CHANGE_BINDING__ACTION__REPORT)
		return take_report(row, op);
	if (op->action == TM__CHANGE_BINDING__ACTION__BIND) /* BD2 */
		return account_is_bindable(row) ? bind_entry(row, op) : TM__OUTCOME__CHANGED;
	forget_verdicts(row, op->action == TM__CHANGE_BINDING__ACTION__DETACH);
	if (op->action == TM__CHANGE_BINDING__ACTION__REBIND)
		return bind_entry(row, op);
	row->binding->entry = no_text;
	return TM__OUTCOME__DONE;
}

static bool is_same_state(const Tm__AccountRow *x, const Tm__AccountRow *y)
{
	const Tm__Binding *a = account_binding(x), *b = account_binding(y);

	return strcmp(a->entry, b->entry) == 0 && strcmp(a->disabled_by, b->disabled_by) == 0 &&
	       strcmp(a->removed_by, b->removed_by) == 0 && a->known == b->known &&
	       a->detached == b->detached && x->disabled_elsewhere == y->disabled_elsewhere;
}

enum evaluated evaluate_change_binding(struct evaluation *e, const Tm__ChangeBinding *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_BINDING))
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	if (a->row->restoring) /* RV1 */
		return evaluated(e, TM__OUTCOME__CHANGED, NULL);
	const Tm__Binding *before = account_binding(a->row);
	Tm__AccountRow *row = arena_copy_message(e->arena, &a->row->base);

	row->binding = arena_copy_message(e->arena, &before->base);
	Tm__Outcome outcome = change_binding(row, op);

	if (outcome != TM__OUTCOME__DONE || is_same_state(a->row, row))
		return evaluated(e, outcome, NULL);
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_ACCOUNT_CHANGED);
	bool departs = binding_has_departed(row->binding) && !binding_has_departed(before);

	if (departs) { /* BD3 */
		row->binding->departures++;
		row->binding->departed = e->now;
		row->access_version++;
	}
	r->account_changed->row = row;
	r->account_changed->same_credentials = !departs;
	eval_touch_account(e, a, true);
	eval_add(e, r);
	eval_revoke_push(e, a, row, REVOKES_NOTHING);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
