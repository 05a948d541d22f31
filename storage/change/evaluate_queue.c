#include "storage/change/evaluate_queue.h"

#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/kept.h"

enum { DROPS_MAX = 32 }; /* records of one op; further mailboxes wait for the next */

static_assert(DROPS_MAX * 4 * MAILBOX_KEYWORDS_MAX < LOG_ENTRY_MAX_BYTES, "they fit one entry");

/* QA1, QA2. `mark` is NULL to remove it. */
static void record_mark(struct evaluation *e, struct account *a, Tm__QueueMark *mark)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_ACCOUNT_CHANGED);
	struct usage usage = account_usage_now(a);
	Tm__AccountRow row = *a->row;

	row.keep_deleted = mark != NULL ? KEEP_NO_DAYS : row.queue->former_keep_deleted;
	row.queue = mark;
	if (mark != NULL) {
		row.has_kept = false;
		row.kept_until = 0;
	}
	usage.is_queue = mark != NULL;
	r->account_changed->row = arena_copy_message(e->arena, &row.base);
	r->account_changed->usage = eval_usage(e, &usage);
	r->account_changed->same_credentials = true;
	eval_touch_account(e, a, true);
	eval_add(e, r);
}

static enum evaluated mark_queue(struct evaluation *e, struct account *a, bool may_delete)
{
	Tm__QueueMark mark = TM__QUEUE_MARK__INIT;

	if (a->kept != NULL && mailbox_now(a->kept)->counters.exists > 0 && !may_delete)
		return evaluated(e, TM__OUTCOME__CHANGED, NULL);
	if (a->kept != NULL && !eval_delete_kept(e, a))
		return AFTER_MOVE;
	mark.former_keep_deleted = a->row->keep_deleted;
	record_mark(e, a, &mark);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

/* QA3 */
static void drop_keywords(struct evaluation *e, struct mailbox *m)
{
	const struct mailbox_pages *now = mailbox_now(m);
	bool *carried = mem_zalloc(MAILBOX_KEYWORDS_MAX, sizeof(*carried));
	uint32_t top = keywords_top(now->keywords), count = 0;
	uint32_t *slots = arena_alloc(e->arena, (top + 1) * sizeof(*slots));

	pages_slots_carried(now, carried);
	for (uint32_t i = 0; m->used_keywords != NULL && i < top; i++)
		if (!carried[i] && !m->used_keywords[i] &&
		    keywords_name(now->keywords, i).at != NULL)
			slots[count++] = i;
	free(m->used_keywords);
	m->used_keywords = carried;
	if (count == 0)
		return;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_KEYWORDS_DROPPED);
	struct mailbox_counters counters = now->counters;

	counters.keywords_version++;
	r->keywords_dropped->account = m->account->id.v;
	r->keywords_dropped->mailbox = m->id.v;
	r->keywords_dropped->n_slots = count;
	r->keywords_dropped->slots = slots;
	r->keywords_dropped->counters = eval_counters(e, &counters);
	eval_add(e, r);
}

static void drop_all_keywords(struct evaluation *e, const struct account *a)
{
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, a->by_id);
	while (e->record_count < DROPS_MAX && g_hash_table_iter_next(&it, NULL, &value)) {
		struct mailbox *m = value;

		if (m->loaded && !m->loading && !m->deleted &&
		    keywords_count(mailbox_now(m)->keywords) > 0)
			drop_keywords(e, m);
	}
}

enum evaluated evaluate_change_queue(struct evaluation *e, const Tm__ChangeQueue *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_QUEUES))
		return evaluated(e, TM__OUTCOME__CANNOT,
				 "Not available until the cluster is finalized");
	if (a->row->restoring) /* RV1 */
		return evaluated(
			e, TM__OUTCOME__DOMAIN_REFUSES,
			"The account is being restored; repeat `tidemark restore --into` first");
	if (e->batch->op_count > 0)
		return NEXT_BATCH; /* The records may need most of a log entry. */
	bool is_queue = a->row->queue != NULL;

	if (op->action == TM__CHANGE_QUEUE__ACTION__MARK && !is_queue)
		return mark_queue(e, a, op->delete_recoverable);
	if (op->action == TM__CHANGE_QUEUE__ACTION__UNMARK && is_queue)
		record_mark(e, a, NULL);
	else if (op->action == TM__CHANGE_QUEUE__ACTION__DROP_KEYWORDS && is_queue)
		drop_all_keywords(e, a);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
