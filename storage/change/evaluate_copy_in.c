/* evaluate_copy_in.c: CopyIn: messages come from another account, by COPY or MOVE. They keep their
 * date, EMAILID and THREADID (K4); keywords go by name; flags and annotations that may not be set
 * are left out. */
#include "storage/base/err.h"
#include "storage/change/arrival.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/implicit_parent.h"
#include "storage/change/new_copies.h"
#include "storage/change/own.h"
#include "storage/change/rights.h"
#include "storage/change/upload_table.h"

enum {
	COPY_IN_FIXED_BYTES = 8192,
	COPY_IN_MESSAGE_BYTES = 18, /* savedate, flags and lengths, beside the row */
	COPY_IN_KEYWORD_BYTES = 2,  /* of a message */
	COPY_IN_MAX_BYTES = (LOG_GROUP_MAX_ENTRIES - 8) * (LOG_ENTRY_MAX_BYTES - 1024),
};

struct copy_in {
	struct evaluation *e;
	const Tm__CopyIn *op;
	struct account *account;
	struct mailbox *target;
	unsigned rights;
	Tm__FlagSet **flags; /* of each message */
	struct slots names;
	uint16_t *slots;       /* of each of the op's keywords */
	struct own_state *own; /* of who copies, if \Seen is his own in the target */
	struct uidset seen;    /* of the target: with his \Seen */
	struct new_notes notes;
};

/* ---- what was sent ---- */

static bool row_is_sound(const Tm__MessageRow *m)
{
	return m->guid.len == sizeof(guid) && m->size <= MESSAGE_MAX_BYTES &&
	       m->chunks == (m->size + MESSAGE_CHUNK_BYTES - 1) / MESSAGE_CHUNK_BYTES &&
	       m->shape_chunks > 0 && m->shape_chunks <= SHAPE_MAX_BYTES / MESSAGE_CHUNK_BYTES + 1;
}

static bool chunks_are_there(const struct evaluation *e, const Tm__MessageRow *m)
{
	Tm__AppendMessage asked = TM__APPEND_MESSAGE__INIT;

	asked.guid = m->guid;
	asked.chunks = m->chunks;
	asked.shape_chunks = m->shape_chunks;
	return upload_table_complete(e->accounts->uploads, &asked);
}

static Tm__Outcome check_messages(const struct evaluation *e, const Tm__CopyIn *op)
{
	if (op->n_messages > COPY_MESSAGES_MAX || op->n_keywords > MAILBOX_KEYWORDS_MAX)
		return TM__OUTCOME__TOO_MANY;
	for (size_t i = 0; i < op->n_messages; i++) {
		if (!row_is_sound(op->messages[i]))
			return TM__OUTCOME__TOO_BIG;
		if (!chunks_are_there(e, op->messages[i]))
			return TM__OUTCOME__CHUNKS_MISSING;
	}
	return TM__OUTCOME__DONE;
}

/* Octets that the record takes, at most. */
static size_t record_bytes(const Tm__CopyIn *op)
{
	size_t bytes = COPY_IN_FIXED_BYTES;

	if (op->cause != NULL)
		bytes += tm__cause__get_packed_size(op->cause);
	for (size_t i = 0; i < op->n_keywords; i++)
		bytes += strlen(op->keywords[i]) + 16;
	for (size_t i = 0; i < op->n_messages; i++)
		bytes += tm__message_row__get_packed_size(op->messages[i]) + COPY_IN_MESSAGE_BYTES;
	for (size_t i = 0; i < op->n_flags; i++) {
		const Tm__CopiedFlags *f = op->flags[i];
		struct uidset_iter it;
		struct uid_range r;

		uidset_iter_init(&it, span_of(f->messages.data, f->messages.len));
		while (uidset_iter_next(&it, &r))
			bytes += ((size_t)r.hi - r.lo + 1) * f->n_keywords * COPY_IN_KEYWORD_BYTES;
	}
	return bytes;
}

static bool has_room(const struct copy_in *c)
{
	struct quota more = {
		{ [QUOTA_MESSAGES] = c->op->n_messages, [QUOTA_BYTES] = c->notes.bytes }
	};

	for (size_t i = 0; i < c->op->n_messages; i++)
		more.limit[QUOTA_BYTES] += c->op->messages[i]->size;
	return eval_has_room(c->e, c->account, &more);
}

/* ---- annotations ---- */

/* No message twice: all that one gets is counted together. */
static bool notes_are_sound(const Tm__CopyIn *op)
{
	uint32_t before = 0;

	for (size_t i = 0; i < op->n_notes; i++) {
		if (op->notes[i]->message <= before || op->notes[i]->message > op->n_messages)
			return false;
		before = op->notes[i]->message;
		for (size_t k = 0; k < op->notes[i]->n_values; k++)
			if (!note_value_is_sound(op->notes[i]->values[k]))
				return false;
	}
	return true;
}

/* False: the answer is said. */
static bool take_notes(struct copy_in *c)
{
	uint32_t before = mailbox_now(c->target)->counters.uidnext - 1;

	c->notes.leaves_out = true;
	for (size_t i = 0; i < c->op->n_notes; i++) {
		const Tm__CopiedNotes *n = c->op->notes[i];

		if (!eval_bring_notes(c->e, c->target, before + n->message, n->values, n->n_values,
				      &c->notes))
			return false;
	}
	return eval_new_notes_fit(c->e, c->target, &c->notes);
}

/* ---- flags ---- */

static bool take_keywords(struct copy_in *c)
{
	const Tm__CopyIn *op = c->op;
	size_t count = (c->rights & RIGHT_WRITE) != 0 ? op->n_keywords : 0;

	c->slots = arena_alloc(c->e->arena, (count + 1) * sizeof(*c->slots));
	if (!eval_keywords(c->e, c->target, op->keywords, count, true, &c->names))
		return false;
	for (size_t i = 0; i < count; i++)
		c->slots[i] = (uint16_t)keywords_find(mailbox_now(c->target)->keywords,
						      span_str(op->keywords[i]));
	return true;
}

/* System flags that everybody sees in the target. */
static unsigned shared_flags(const struct copy_in *c)
{
	return right_flags(c->rights) & ~(c->own != NULL ? (unsigned)FLAG_SEEN : 0);
}

/* NULL: it names a keyword that the op does not have. */
static Tm__FlagSet *flag_set(const struct copy_in *c, const Tm__CopiedFlags *f)
{
	struct slots s = { .at = arena_alloc(c->e->arena, (f->n_keywords + 1) * sizeof(*s.at)) };

	for (size_t i = 0; i < f->n_keywords; i++) {
		if (f->keywords[i] >= c->op->n_keywords)
			return NULL;
		if ((c->rights & RIGHT_WRITE) != 0)
			s.at[s.count++] = c->slots[f->keywords[i]];
	}
	eval_sort_slots(&s);
	return eval_flag_set(c->e, (struct flag_set){ .system = f->system & shared_flags(c),
						      .count = s.count,
						      .keywords = s.at });
}

/* Before anything is changed: each message is in one of them. */
static bool groups_are_sound(const struct evaluation *e, const Tm__CopyIn *op)
{
	bool *has = arena_zalloc(e->arena, op->n_messages + 1);
	size_t messages = 0;

	for (size_t i = 0; i < op->n_flags; i++) {
		const Tm__CopiedFlags *f = op->flags[i];
		struct uidset_iter it;
		struct uid_range r;

		for (size_t k = 0; k < f->n_keywords; k++)
			if (f->keywords[k] >= op->n_keywords)
				return false;
		uidset_iter_init(&it, span_of(f->messages.data, f->messages.len));
		while (uidset_iter_next(&it, &r)) {
			if (r.hi > op->n_messages)
				return false;
			for (uint32_t n = r.lo; n <= r.hi; n++, messages++) {
				if (has[n])
					return false;
				has[n] = true;
			}
		}
		if (it.corrupt)
			return false;
	}
	return messages == op->n_messages;
}

static void take_flags(struct copy_in *c)
{
	const Tm__CopyIn *op = c->op;
	uint32_t before = mailbox_now(c->target)->counters.uidnext - 1;

	c->flags = arena_zalloc(c->e->arena, (op->n_messages + 1) * sizeof(*c->flags));
	for (size_t i = 0; i < op->n_flags; i++) {
		const Tm__CopiedFlags *f = op->flags[i];
		Tm__FlagSet *set = flag_set(c, f);
		bool seen = c->own != NULL && (f->system & right_flags(c->rights) & FLAG_SEEN) != 0;
		struct uidset_iter it;
		struct uid_range r;

		uidset_iter_init(&it, span_of(f->messages.data, f->messages.len));
		while (uidset_iter_next(&it, &r)) {
			for (uint32_t n = r.lo; n <= r.hi; n++)
				c->flags[n - 1] = set;
			if (seen)
				uidset_add_range(&c->seen, before + r.lo, before + r.hi);
		}
	}
}

/* ---- the record ---- */

static Tm__AddedMessage *added_message(const struct copy_in *c, size_t i)
{
	struct evaluation *e = c->e;
	Tm__AddedMessage *m = arena_alloc(e->arena, sizeof(*m));
	Tm__MessageRow *row = arena_alloc(e->arena, sizeof(*row));

	/* The guid stays where the op has it: the entry is encoded before it is answered. */
	*row = *c->op->messages[i];
	row->savedate = e->now;
	tm__added_message__init(m);
	m->row = row;
	m->flags = c->flags[i];
	return m;
}

static void make_record(struct copy_in *c)
{
	size_t count = c->op->n_messages;
	Tm__AddedMessage **messages = arena_alloc(c->e->arena, count * sizeof(*messages));

	for (size_t i = 0; i < count; i++)
		messages[i] = added_message(c, i);
	const Tm__MessagesAdded *added =
		eval_arrive(c->e, &(struct arrival){ c->account, c->target, messages, count,
						     &c->names, &c->notes, c->op->cause });

	if (c->seen.count > 0)
		eval_own_changed(c->e, c->target, c->own,
				 &(struct own_change){ .seen = &c->seen, .modseq = added->modseq });
}

static enum evaluated find_target(struct copy_in *c)
{
	struct evaluation *e = c->e;
	enum evaluated rc = eval_account(e, &c->account);

	if (c->account == NULL)
		return rc;
	struct mailbox *m = account_target(c->account, c->op->target_mailbox, c->op->target);
	if (m == NULL)
		return eval_missing_target(e, c->account, c->op->target_mailbox, c->op->target);
	if (!eval_may(e, m, RIGHT_INSERT))
		return EVALUATED;
	c->rights = eval_rights(e, m);
	rc = eval_pages(e, m);
	if (rc == EVALUATED)
		c->target = m;
	return rc;
}

enum evaluated evaluate_copy_in(struct evaluation *e, const Tm__CopyIn *op)
{
	struct copy_in c = { .e = e, .op = op };
	enum evaluated rc = find_target(&c);

	if (c.target == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_SHARING) || op->n_messages == 0 || !groups_are_sound(e, op) ||
	    !notes_are_sound(op))
		return evaluated(e, TM__OUTCOME__CANNOT, "Nothing to copy");
	Tm__Outcome outcome = check_messages(e, op);
	if (outcome != TM__OUTCOME__DONE)
		return evaluated(e, outcome, NULL);
	if (!take_notes(&c) || !has_room(&c))
		return EVALUATED;
	if (mailbox_now(c.target)->counters.own_seen) {
		rc = eval_own(e, c.target, true, &c.own);
		if (rc != EVALUATED)
			return rc;
	}
	size_t bytes = record_bytes(op) + c.notes.log_bytes +
		       (c.own == NULL ? 0 : own_change_bytes(op->n_messages));
	if (e->batch->op_count > 0 && batch_room(e->batch) < bytes)
		return NEXT_BATCH;
	if (bytes > COPY_IN_MAX_BYTES)
		return evaluated(e, TM__OUTCOME__TOO_MANY, "Too many messages in one command");
	if (mailbox_now(c.target)->counters.uidnext > UINT32_MAX - COPY_MESSAGES_MAX)
		return evaluated(e, TM__OUTCOME__LIMIT, "The mailbox has no UIDs left");
	if (!take_keywords(&c))
		return evaluated(e, TM__OUTCOME__LIMIT,
				 "Too many different keywords in the target mailbox");
	take_flags(&c);
	eval_touch_account(e, c.account, false);
	new_copies_add_unknown(c.target);
	make_record(&c);
	uidset_free(&c.seen);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
