#include "storage/change/arrival.h"

#include "storage/base/right_bits.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/kept.h"
#include "storage/log/added.h"

static void set_result(struct evaluation *e, const struct mailbox *m,
		       const Tm__MessagesAdded *added, uint64_t before)
{
	Tm__UidResult *res = arena_alloc(e->arena, sizeof(*res));

	tm__uid_result__init(res);
	res->uidvalidity = m->uidvalidity;
	res->mailbox = m->id.v;
	res->first_uid = added->first_uid;
	res->modseq = added->modseq;
	res->before = before;
	res->hidden = (eval_rights(e, m) & RIGHT_READ) == 0;
	e->result->what_case = TM__OP_RESULT__WHAT_UIDS;
	e->result->uids = res;
}

/* Messages of another server bring the mod-sequences that clients know them by. If all do, and
 * nobody has anything for himself, they raise the mailbox's to the highest of these, and no
 * further. */
static uint64_t next_modseq(const struct evaluation *e, const struct arrival *a,
			    struct mailbox_counters *c)
{
	uint64_t highest = 0;
	bool all = true;

	for (size_t i = 0; i < a->count; i++) {
		uint64_t brought = a->messages[i]->modseq;

		highest = brought > highest ? brought : highest;
		all = all && brought != 0;
	}
	if (highest > 0)
		c->apart = number_next(a->account);
	if (highest > c->highestmodseq)
		c->highestmodseq = highest;
	if (c->given != 0 && highest > c->given)
		c->given = highest;
	return all && c->given == 0 ? c->highestmodseq : eval_next_modseq(e, a->account, c);
}

const Tm__MessagesAdded *eval_arrive(struct evaluation *e, const struct arrival *a)
{
	struct mailbox_counters c = mailbox_now(a->mailbox)->counters;
	struct usage usage = account_usage_now(a->account);
	uint64_t before = eval_modseq_seen(e, a->mailbox);
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_MESSAGES_ADDED);
	Tm__MessagesAdded *added = r->messages_added;

	added->account = a->account->id.v;
	added->mailbox = a->mailbox->id.v;
	added->modseq = next_modseq(e, a, &c);
	added->first_uid = a->messages[0]->uid != 0 ? a->messages[0]->uid : c.uidnext;
	added->cause = eval_records_causes(e) ? a->cause : NULL;
	added->n_messages = a->count;
	added->messages = a->messages;
	for (size_t i = 0; i < a->count; i++) {
		const Tm__AddedMessage *m = a->messages[i];

		m->row->came = eval_knows(e, FEATURE_NUMBER) ? number_by_mailbox(&c) : 0;
		eval_count_message(&c, m->flags == NULL ? 0 : m->flags->system, m->row->size);
		usage.bytes += m->row->size;
	}
	c.bytes += a->notes->bytes;
	usage.bytes += a->notes->bytes;
	kept_note_arrival(e, a->mailbox, &c);
	c.uidnext = added_uid(added, a->count - 1) + 1;
	usage.messages += a->count;
	added->n_new_names = a->names->new_count;
	added->new_names = a->names->new_names;
	if (a->names->new_count > 0)
		c.keywords_version++;
	added->counters = eval_counters(e, &c);
	added->usage = eval_usage(e, &usage);
	eval_add(e, r);
	eval_put_new_notes(e, a->account, a->mailbox, a->notes);
	set_result(e, a->mailbox, added, before);
	return added;
}
