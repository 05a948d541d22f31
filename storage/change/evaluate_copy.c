/* evaluate_copy.c: COPY and MOVE inside one account (K4): one record, sources in ascending order,
 * so that both sets of COPYUID ascend; a MOVE is copied and expunged in one log entry. */
#include "storage/base/err.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/implicit_parent.h"
#include "storage/change/kept.h"
#include "storage/change/new_copies.h"
#include "storage/change/noting.h"
#include "storage/change/outbox.h"
#include "storage/change/own.h"
#include "storage/change/rights.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

enum {
	COPY_FIXED_BYTES = 8192,
	COPY_MESSAGE_BYTES = 20,
	COPY_GROUP_BYTES = 32, /* for each set of flags, and */
	COPY_KEYWORD_BYTES = 3,
};

struct copy {
	struct evaluation *e;
	const Tm__Copy *op;
	struct account *account;
	struct mailbox *source, *target;
	unsigned rights;        /* to the target: flags that may not be set are left out */
	struct own_state *from; /* what who asks has for himself of the source; may be NULL */
	struct own_state *own;  /* ... of the target, if \Seen is his own there */
	struct uidset seen;     /* of the target: with his \Seen */
	struct uidset uids;     /* of the source */
	struct uidset missing;
	struct mailbox_counters counters; /* of the target */
	uint64_t before;                  /* its modseq, as the caller saw it */
	struct usage usage;
	struct new_notes notes;
	char **names; /* keywords of the source's sets by slot, as the target will know them */
	uint16_t *slot_map;
};

/* The source as who asks sees it. */
static struct mailbox_pages *source_now(const struct copy *c)
{
	return own_pages(c->from, mailbox_now(c->source));
}

static enum evaluated find_source(struct copy *c)
{
	enum evaluated rc = eval_mailbox(c->e, c->account, c->op->source, &c->source);

	if (c->source != NULL &&
	    !eval_may(c->e, c->source, c->op->move ? mailbox_move_needs(c->source) : RIGHT_READ))
		c->source = NULL;
	return rc;
}

/* After the source: who may not take the messages learns nothing about the target. */
static enum evaluated find_target(struct copy *c)
{
	struct mailbox *m = account_target(c->account, c->op->target_mailbox, c->op->target);

	if (m == NULL)
		return eval_missing_target(c->e, c->account, c->op->target_mailbox, c->op->target);
	if (!eval_may(c->e, m, RIGHT_INSERT))
		return EVALUATED;
	c->rights = eval_rights(c->e, m);
	enum evaluated rc = eval_pages(c->e, m);
	if (rc == EVALUATED)
		c->target = m;
	return rc;
}

/* The slots of all keywords that the messages carry, mapped by name; new names get slots in the
 * target. False: they do not all fit, and nothing was done. */
static bool map_keywords(struct copy *c, Tm__KeywordName ***new_names, size_t *new_count)
{
	const struct mailbox_pages *from = source_now(c);
	uint32_t top = keywords_top(from->keywords);
	bool *used = arena_zalloc(c->e->arena, top + 1);
	char **names = arena_alloc(c->e->arena, (top + 1) * sizeof(*names));
	size_t count = 0;
	struct pages_walk w;
	const struct page_entry *m;
	struct slots slots;

	pages_walk_start(from, &c->uids, &w);
	while ((m = pages_walk_next(&w)) != NULL) {
		struct flag_set set = flag_sets_get(from->sets, m->set);

		for (uint32_t i = 0; i < set.count; i++)
			used[set.keywords[i]] = true;
	}
	if ((c->rights & RIGHT_WRITE) == 0)
		memset(used, 0, top * sizeof(*used));
	for (uint32_t i = 0; i < top; i++)
		if (used[i])
			names[count++] =
				arena_strdup(c->e->arena, keywords_name(from->keywords, i));
	if (!eval_keywords(c->e, c->target, names, count, true, &slots))
		return false;
	*new_names = slots.new_names;
	*new_count = slots.new_count;

	c->slot_map = arena_zalloc(c->e->arena, (top + 1) * sizeof(*c->slot_map));
	for (uint32_t i = 0; i < top; i++)
		if (used[i])
			c->slot_map[i] = (uint16_t)keywords_find(mailbox_now(c->target)->keywords,
								 keywords_name(from->keywords, i));
	return true;
}

/* System flags that everybody sees in the target. */
static unsigned shared_flags(const struct copy *c)
{
	return right_flags(c->rights) & ~(c->own != NULL ? (unsigned)FLAG_SEEN : 0);
}

/* The number, in the target's sets, of what a message carries in the source. */
static uint32_t target_set(struct copy *c, uint32_t source_set)
{
	struct flag_set from = flag_sets_get(source_now(c)->sets, source_set);
	struct slots to = { .at = arena_alloc(c->e->arena, (from.count + 1) * sizeof(*to.at)) };
	uint32_t number;

	if ((c->rights & RIGHT_WRITE) == 0)
		from.count = 0;
	for (uint32_t i = 0; i < from.count; i++)
		to.at[to.count++] = c->slot_map[from.keywords[i]];
	eval_sort_slots(&to);
	int rc = pages_intern(mailbox_now(c->target),
			      (struct flag_set){ from.system & shared_flags(c), to.count, to.at },
			      &number);
	assert(rc == OK);
	return number;
}

static void make_groups(struct copy *c, struct flag_groups *groups, Tm__MessagesCopied *r)
{
	struct pages_walk w;
	const struct page_entry *m;
	uint32_t uid = c->counters.uidnext, memo_from = 0, memo_to = 0;
	bool memo = false;

	flag_groups_clear(groups);
	pages_walk_start(source_now(c), &c->uids, &w);
	while ((m = pages_walk_next(&w)) != NULL) {
		if (!memo || memo_from != m->set) {
			memo_to = target_set(c, m->set);
			memo_from = m->set;
			memo = true;
		}
		if (c->own != NULL &&
		    (right_flags(c->rights) & flag_sets_system(source_now(c)->sets, m->set) &
		     FLAG_SEEN) != 0)
			uidset_add(&c->seen, uid);
		flag_groups_add(groups, memo_to, 0, uid++, m->size);
		eval_count_message(&c->counters,
				   flag_sets_system(mailbox_now(c->target)->sets, memo_to),
				   m->size);
		if (mailbox_is_kept(c->target))
			continue;
		c->usage.bytes += m->size;
		c->usage.messages++;
	}
	r->n_groups = groups->count;
	r->groups = eval_groups(c->e, mailbox_now(c->target)->sets, groups);
}

static Tm__MessagesCopied *make_record(struct copy *c, Tm__KeywordName **new_names,
				       size_t new_count)
{
	struct evaluation *e = c->e;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_MESSAGES_COPIED);
	Tm__MessagesCopied *x = r->messages_copied;

	c->counters = mailbox_now(c->target)->counters;
	c->before = eval_modseq_seen(e, c->target);
	c->usage = account_usage_now(c->account);
	x->account = c->account->id.v;
	x->source = c->source->id.v;
	x->source_uids = uidset_encode_arena(&c->uids, e->arena);
	x->target = c->target->id.v;
	x->first_uid = c->counters.uidnext;
	x->savedate = e->now;
	make_groups(c, e->groups, x);
	waste_copied(&c->account->waste,
		     c->counters.bytes - mailbox_now(c->target)->counters.bytes);
	c->counters.bytes += c->notes.bytes;
	c->usage.bytes += mailbox_is_kept(c->target) ? 0 : c->notes.bytes;
	kept_note_arrival(e, c->target, &c->counters);
	c->counters.uidnext += (uint32_t)uidset_size(&c->uids);
	x->modseq = eval_next_modseq(e, c->account, &c->counters);
	x->came = eval_knows(e, FEATURE_NUMBER) ? number_by_mailbox(&c->counters) : 0;
	x->new_names = new_names;
	x->n_new_names = new_count;
	if (new_count > 0)
		c->counters.keywords_version++;
	x->counters = eval_counters(e, &c->counters);
	x->usage = eval_usage(e, &c->usage);
	eval_add(e, r);
	eval_put_new_notes(e, c->account, c->target, &c->notes);
	return x;
}

static enum evaluated copy_result(struct copy *c, const Tm__MessagesCopied *r)
{
	Tm__UidResult *res = arena_alloc(c->e->arena, sizeof(*res));

	tm__uid_result__init(res);
	res->uidvalidity = c->target->uidvalidity;
	res->mailbox = c->target->id.v;
	res->uids = uidset_encode_arena(&c->uids, c->e->arena);
	res->hidden = (eval_rights(c->e, c->target) & RIGHT_READ) == 0;
	if (r != NULL) {
		res->first_uid = r->first_uid;
		res->modseq = r->modseq;
		res->before = c->before;
	}
	if (c->op->move)
		res->source_modseq = mailbox_now(c->source)->counters.highestmodseq;
	c->e->result->what_case = TM__OP_RESULT__WHAT_UIDS;
	c->e->result->uids = res;
	return evaluated(c->e, TM__OUTCOME__DONE, NULL);
}

static enum evaluated gone(struct copy *c)
{
	Tm__UidResult *res = arena_alloc(c->e->arena, sizeof(*res));

	tm__uid_result__init(res);
	res->uids = uidset_encode_arena(&c->missing, c->e->arena);
	c->e->result->what_case = TM__OP_RESULT__WHAT_UIDS;
	c->e->result->uids = res;
	return evaluated(c->e, TM__OUTCOME__GONE, "Some of the messages no longer exist");
}

/* Octets that the record takes, at most. */
static size_t record_bytes(const struct copy *c)
{
	const struct mailbox_pages *from = source_now(c);
	size_t bytes =
		COPY_FIXED_BYTES + uidset_size(&c->uids) * COPY_MESSAGE_BYTES + c->notes.log_bytes;
	GHashTable *seen = g_hash_table_new(NULL, NULL);
	struct pages_walk w;
	const struct page_entry *m;

	pages_walk_start(from, &c->uids, &w);
	while ((m = pages_walk_next(&w)) != NULL)
		if (g_hash_table_add(seen, GUINT_TO_POINTER(m->set + 1)))
			bytes += COPY_GROUP_BYTES +
				 COPY_KEYWORD_BYTES *
					 (size_t)flag_sets_get(from->sets, m->set).count;
	g_hash_table_destroy(seen);
	return bytes;
}

/* Octets of the messages, without annotations. */
static uint64_t message_bytes(const struct copy *c)
{
	uint64_t bytes = 0;
	struct pages_walk w;
	const struct page_entry *m;

	pages_walk_start(source_now(c), &c->uids, &w);
	while ((m = pages_walk_next(&w)) != NULL)
		bytes += m->size;
	return bytes;
}

static uint64_t bytes_allowed(const struct copy *c)
{
	return quota_in_force(&c->account->quota, c->e->presets).limit[QUOTA_BYTES];
}

/* A MOVE leaves the account as large as it was: who has too much can still clear up. */
static bool has_room(const struct copy *c)
{
	struct quota more = {
		{ [QUOTA_MESSAGES] = uidset_size(&c->uids), [QUOTA_BYTES] = c->notes.bytes }
	};

	if (c->op->move && !mailbox_is_kept(c->source))
		return true;
	if (bytes_allowed(c) != QUOTA_NONE)
		more.limit[QUOTA_BYTES] += message_bytes(c);
	return eval_has_room(c->e, c->account, &more);
}

static bool take_notes(struct copy *c)
{
	const struct notes *notes = &mailbox_now(c->source)->notes;
	uint32_t uid = mailbox_now(c->target)->counters.uidnext;
	struct pages_walk w;
	const struct page_entry *m;

	if (notes->root == NULL)
		return true;
	c->notes.leaves_out = true;
	pages_walk_start(mailbox_now(c->source), &c->uids, &w);
	for (; (m = pages_walk_next(&w)) != NULL; uid++) {
		size_t count;
		Tm__NoteValue **values = notes_taken_along(notes_of(notes, m->uid), c->e->reader,
							   c->e->arena, &count);

		if (count > 0 && !eval_bring_notes(c->e, c->target, uid, values, count, &c->notes))
			return false;
	}
	return true;
}

static enum evaluated copy_all(struct copy *c)
{
	Tm__KeywordName **new_names = NULL;
	size_t new_count = 0;
	struct evaluation *e = c->e;

	if (uidset_decode(span_of(c->op->uids.data, c->op->uids.len), COPY_MESSAGES_MAX,
			  &c->uids) != OK ||
	    uidset_size(&c->uids) > COPY_MESSAGES_MAX)
		return evaluated(e, TM__OUTCOME__TOO_MANY, "Too many messages in one command");
	pages_missing(source_now(c), &c->uids, &c->missing);
	if (c->missing.count > 0)
		return gone(c);
	if (c->uids.count == 0)
		return copy_result(c, NULL);
	if (c->op->move && outbox_has_any(e->accounts->outbox, c->source->id, &c->uids))
		return AFTER_MOVE;
	if (!take_notes(c) || !eval_new_notes_fit(e, c->target, &c->notes) || !has_room(c))
		return EVALUATED;
	size_t bytes =
		record_bytes(c) + (c->own == NULL ? 0 : own_change_bytes(uidset_size(&c->uids)));
	if (e->batch->op_count > 0 && batch_room(e->batch) < bytes)
		return NEXT_BATCH;
	if (!eval_fits(e, bytes))
		return evaluated(
			e, TM__OUTCOME__TOO_MANY,
			"Too many messages for one command while the cluster is being upgraded");
	if (mailbox_now(c->target)->counters.uidnext > UINT32_MAX - COPY_MESSAGES_MAX)
		return evaluated(e, TM__OUTCOME__LIMIT, "The mailbox has no UIDs left");
	bool keeps = c->op->move &&
		     (mailbox_is_exempt(c->target) || kept_is_full(e, c->account)); /* KM6, KM7 */
	enum evaluated rc = keeps ? eval_prepare_keep(e, c->source, &c->uids, bytes) : EVALUATED;

	if (rc != EVALUATED)
		return rc;
	if (!map_keywords(c, &new_names, &new_count))
		return evaluated(e, TM__OUTCOME__LIMIT,
				 "Too many different keywords in the target mailbox");
	if (keeps) /* first, because the history takes the last copy as the target of the move */
		eval_keep(e, c->source, &c->uids);
	eval_touch_account(e, c->account, false);
	new_copies_add(c->target, c->source, &c->uids, c->op->move);
	const Tm__MessagesCopied *r = make_record(c, new_names, new_count);
	if (c->seen.count > 0)
		eval_own_changed(e, c->target, c->own,
				 &(struct own_change){ .seen = &c->seen, .modseq = r->modseq });
	if (c->op->move)
		eval_take_out(e, c->account, c->source, &c->uids);
	return copy_result(c, r);
}

/* What he has for himself in both. */
static enum evaluated find_own(struct copy *c)
{
	enum evaluated rc = eval_own(c->e, c->source, false, &c->from);

	if (rc != EVALUATED)
		return rc;
	if (!mailbox_now(c->target)->counters.own_seen)
		return EVALUATED;
	return eval_own(c->e, c->target, true, &c->own);
}

enum evaluated evaluate_copy(struct evaluation *e, const Tm__Copy *op)
{
	struct copy c = { .e = e, .op = op };
	enum evaluated rc = eval_account(e, &c.account);

	if (c.account == NULL)
		return rc;
	rc = find_source(&c);
	if (c.source == NULL)
		return rc;
	rc = find_target(&c);
	if (c.target == NULL)
		return rc;
	rc = find_own(&c);
	if (rc != EVALUATED)
		return rc;
	rc = copy_all(&c);
	uidset_free(&c.seen);
	uidset_free(&c.uids);
	uidset_free(&c.missing);
	return rc;
}

/* ---- what is expunged, and kept (kept.h) ---- */

/* Purges the oldest messages of a full recovery folder, as nodes before FEATURE_OVERFLOW do. */
static void make_room(const struct copy *c)
{
	uint64_t most = bytes_allowed(c);
	const struct mailbox_pages *had = mailbox_now(c->target);
	struct uidset oldest = { 0 };
	struct pages_cursor at;
	const struct page_entry *m;

	if (most == QUOTA_NONE || c->source == c->target) /* the copies replace their sources */
		return;
	uint64_t bytes = had->counters.bytes + message_bytes(c);
	uint64_t over = bytes > most ? bytes - most : 0;

	pages_start(had, &at);
	while (over > 0 && (m = pages_next(&at, UINT32_MAX)) != NULL) {
		uidset_add(&oldest, m->uid);
		over -= m->size < over ? m->size : over;
	}
	if (oldest.count > 0)
		eval_take_out(c->e, c->account, c->target, &oldest)->kind =
			TM__CAUSE_KIND__RECOVERY_FULL;
	uidset_free(&oldest);
}

/* What can't come along stays behind: deleting never fails for it. */
static void keep_all(struct copy *c)
{
	Tm__KeywordName **new_names = NULL;
	size_t new_count = 0;
	uint64_t most = uidset_size(&c->uids);

	if (most > COPY_MESSAGES_MAX) {
		struct uidset newest = { 0 };

		uidset_slice(&c->uids, most - COPY_MESSAGES_MAX, COPY_MESSAGES_MAX, &newest);
		uidset_free(&c->uids);
		c->uids = newest;
	}
	eval_touch_account(c->e, c->account, false);
	if (!eval_knows(c->e, FEATURE_OVERFLOW))
		make_room(c);
	if (!map_keywords(c, &new_names, &new_count)) {
		c->rights &= ~(unsigned)RIGHT_WRITE;
		(void)map_keywords(c, &new_names, &new_count);
	}
	(void)make_record(c, new_names, new_count);
}

/* Returns the copy to the recovery folder. The caller frees its `uids`, which may be empty. */
static struct copy recovery_copy(struct evaluation *e, struct mailbox *from,
				 const struct uidset *uids)
{
	struct copy c = { .e = e,
			  .account = from->account,
			  .source = from,
			  .target = from->account->kept,
			  .rights = RIGHTS_ALL & ~(unsigned)RIGHT_DELETE };

	if (c.target == NULL ||
	    mailbox_now(c.target)->counters.uidnext > UINT32_MAX - COPY_MESSAGES_MAX)
		return c;
	c.from = own_find(from->own, e->reader);
	uidset_copy(&c.uids, uids);
	kept_select(e, from, &c.uids);
	return c;
}

enum evaluated eval_prepare_keep(struct evaluation *e, struct mailbox *from,
				 const struct uidset *uids, size_t other_bytes)
{
	struct copy c = recovery_copy(e, from, uids);
	enum evaluated rc = c.uids.count > 0 ? eval_pages(e, c.target) : EVALUATED;

	if (rc == EVALUATED && c.uids.count > 0 && e->batch->op_count > 0 &&
	    batch_room(e->batch) < other_bytes + 2 * record_bytes(&c))
		rc = NEXT_BATCH;
	uidset_free(&c.uids);
	return rc;
}

void eval_keep(struct evaluation *e, struct mailbox *from, const struct uidset *uids)
{
	struct copy c = recovery_copy(e, from, uids);

	if (c.uids.count > 0)
		keep_all(&c);
	uidset_free(&c.uids);
}
