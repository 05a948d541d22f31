#include "storage/change/kept.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/rights.h"

/* Of those who may read there. */
enum { KEPT_RIGHTS = RIGHT_LOOKUP | RIGHT_READ | RIGHT_SEEN | RIGHT_DELETE };

unsigned mailbox_rights(const struct mailbox *m, const Tm__Asker *who)
{
	unsigned rights = rights_of(m->rights, who);

	if (!mailbox_is_kept(m))
		return rights;
	return rights & (who == NULL ? RIGHTS_ALL & ~(unsigned)RIGHT_INSERT : KEPT_RIGHTS);
}

unsigned mailbox_move_needs(const struct mailbox *m)
{
	return RIGHT_READ | RIGHT_DELETE | (mailbox_is_kept(m) ? 0u : (unsigned)RIGHT_EXPUNGE);
}

static bool is_enabled(const struct account *a)
{
	return a->kept != NULL && a->row->kept_until == 0;
}

static bool is_ordinary(const struct mailbox *m)
{
	return m != NULL && !mailbox_is_kept(m) && !mailbox_is_exempt(m);
}

uint64_t kept_left_out(const struct account *a)
{
	return a->kept != NULL;
}

void kept_note_copies(const struct account *a, const Tm__MessagesCopied *r)
{
	struct mailbox *from = account_mailbox(a, (mailbox_id){ r->source });
	const struct mailbox *to = account_mailbox(a, (mailbox_id){ r->target });
	struct uidset uids = { 0 };

	if (!is_enabled(a) || !is_ordinary(from) || !is_ordinary(to) ||
	    r->counters->overflow_uid != 0)
		return;
	if (r->savedate >= from->copied_since + KEPT_COPIED_SECONDS) {
		uidset_clear(&from->copied);
		from->copied_since = r->savedate;
	}
	if (uidset_decode(span_of(r->source_uids.data, r->source_uids.len), COPY_MESSAGES_MAX,
			  &uids) == OK)
		uidset_union(&from->copied, &uids);
	uidset_free(&uids);
}

/* Returns the lowest UID of an exempt mailbox that is not kept (KM6). */
static uint32_t first_exempt_uid(const struct mailbox *m)
{
	const struct metadata_entry *e =
		metadata_find(m->account->metadata, m->id.v, READER_OWNER, ENTRY_RULE_CHANGE);
	uint32_t uid = e == NULL ? 0 : entry_rule_change(e->value).uidnext;

	return uid == 0 ? 1 : uid;
}

bool kept_is_full(const struct evaluation *e, const struct account *a)
{
	if (!is_enabled(a) || !eval_knows(e, FEATURE_OVERFLOW))
		return false;
	uint64_t limit = quota_in_force(&a->quota, e->presets).limit[QUOTA_BYTES];

	return limit != QUOTA_NONE && mailbox_now(a->kept)->counters.bytes >= limit;
}

void kept_note_arrival(const struct evaluation *e, const struct mailbox *m,
		       struct mailbox_counters *counters)
{
	if (mailbox_is_kept(m) || !kept_is_full(e, m->account))
		counters->overflow_uid = 0;
	else if (counters->overflow_uid == 0)
		counters->overflow_uid = counters->uidnext;
}

void kept_select(const struct evaluation *e, const struct mailbox *from, struct uidset *uids)
{
	uint32_t overflow_uid = mailbox_now(from)->counters.overflow_uid;

	if (!is_enabled(from->account)) {
		uidset_clear(uids);
		return;
	}
	if (mailbox_is_exempt(from))
		uidset_remove_range(uids, first_exempt_uid(from), UINT32_MAX);
	if (overflow_uid != 0 && kept_is_full(e, from->account))
		uidset_remove_range(uids, overflow_uid, UINT32_MAX);
	if (from->copied.count > 0 && e->now < from->copied_since + 2 * KEPT_COPIED_SECONDS)
		uidset_subtract(uids, &from->copied);
}
