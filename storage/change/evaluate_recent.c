/* evaluate_recent.c: ClaimRecent: one session, and no other, is told that these are \Recent (M6).
 *
 * A mailbox has one number for it, recent_from: messages from there on have been told to nobody. A
 * session that may (server/imap/session/sync.h) raises it before it tells. What it was before is
 * the answer, so of two sessions that claim at the same moment each gets its own part. */
#include "storage/base/right_bits.h"
#include "storage/change/evaluate_parts.h"

enum evaluated evaluate_claim_recent(struct evaluation *e, const Tm__ClaimRecent *op)
{
	struct mailbox *m;
	enum evaluated rc = eval_own_mailbox(e, op->mailbox, &m);

	if (m == NULL)
		return rc;
	if ((eval_rights(e, m) & RIGHTS_TO_CHANGE) == 0)
		return evaluated(e, TM__OUTCOME__NO_PERMISSION, NULL);

	struct mailbox_counters c = mailbox_now(m)->counters;
	Tm__UidResult *res = arena_alloc(e->arena, sizeof(*res));
	tm__uid_result__init(res);
	res->mailbox = m->id.v;
	res->recent_from = c.recent_from;
	uint32_t up_to = op->up_to < c.uidnext ? op->up_to : c.uidnext;
	if (up_to > c.recent_from) {
		Tm__Record *r = eval_record(e, TM__RECORD__WHAT_RECENT_CLAIMED);

		c.recent_from = up_to;
		r->recent_claimed->account = m->account->id.v;
		r->recent_claimed->mailbox = m->id.v;
		r->recent_claimed->counters = eval_counters(e, &c);
		eval_add(e, r);
	}
	e->result->what_case = TM__OP_RESULT__WHAT_UIDS;
	e->result->uids = res;
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
