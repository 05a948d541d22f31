/* evaluate_append.c: Append and PutChunk: mail comes in, and may replace another. */
#include "storage/base/guid.h"
#include "storage/base/no_id.h"
#include "storage/base/right_bits.h"
#include "storage/change/arrival.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/evaluate_receipt.h"
#include "storage/change/implicit_parent.h"
#include "storage/change/kept.h"
#include "storage/change/outbox.h"
#include "storage/change/own.h"
#include "storage/change/rights.h"
#include "storage/change/threads.h"
#include "storage/change/upload_quota.h"
#include "storage/change/upload_table.h"
#include "storage/change/warned.h"
#include "storage/log/added.h"

#include <assert.h>

/* What a record and one row of it take beside body, shape and keywords, generously. */
enum {
	APPEND_FIXED_BYTES = 2048,
	MESSAGE_FIXED_BYTES = 88,
	ARRIVAL_MAX_BYTES = 7 * (HISTORY_TEXT_MAX_BYTES + 3) + 16 +
			    HISTORY_ACTIONS_MAX * 2 * (HISTORY_TEXT_MAX_BYTES + 5),
};
/* Ids of one message that get a row when many come at once: its own and those right before it. */
enum { THREAD_ROWS_OF_MANY = 4 };

/* Where in its hashes those begin that get a row, if they have none. */
static size_t thread_rows_from(const Tm__Append *op, const Tm__AppendMessage *m)
{
	bool all = op->n_messages == 1 || m->n_thread_hashes < THREAD_ROWS_OF_MANY;

	return all ? 0 : m->n_thread_hashes - THREAD_ROWS_OF_MANY;
}

static size_t arrival_bytes(const Tm__AppendMessage *m)
{
	size_t bytes = m->arrival == NULL ? 0 : tm__arrival__get_packed_size(m->arrival);

	return bytes < ARRIVAL_MAX_BYTES ? bytes : ARRIVAL_MAX_BYTES;
}

/* Octets that the op brings into the log. */
static size_t append_bytes(const Tm__Append *op)
{
	size_t bytes = APPEND_FIXED_BYTES;

	for (size_t i = 0; i < op->n_messages; i++) {
		const Tm__AppendMessage *m = op->messages[i];

		bytes += MESSAGE_FIXED_BYTES + m->body.len + m->shape.len + arrival_bytes(m) +
			 (m->n_thread_hashes - thread_rows_from(op, m)) *
				 sizeof(m->thread_hashes[0]);
		for (size_t k = 0; k < m->n_keywords; k++)
			bytes += strlen(m->keywords[k]) + 16;
		for (size_t k = 0; k < m->n_notes; k++)
			bytes += note_bytes(strlen(m->notes[k]->name), m->notes[k]->value.len);
	}
	return bytes;
}

static enum evaluated find_target(struct evaluation *e, struct account *a, const Tm__Append *op,
				  struct mailbox **ret)
{
	struct mailbox *m = op->mailbox != 0 ? account_mailbox(a, (mailbox_id){ op->mailbox })
					     : account_mailbox_named(a, op->name);

	*ret = NULL;
	if (op->fall_back_inbox && (m == NULL || mailbox_is_kept(m)))
		m = account_mailbox_named(a, "INBOX");
	if (m == NULL)
		return eval_missing_target(e, a, op->mailbox, op->name);
	enum evaluated rc = eval_pages(e, m);
	if (rc == EVALUATED)
		*ret = m;
	return rc;
}

static bool message_is_sound(const Tm__AppendMessage *m)
{
	if (m->guid.len != sizeof(guid) || m->size > MESSAGE_MAX_BYTES)
		return false;
	if (m->chunks == 0)
		return m->body.len == m->size && m->body.len <= MESSAGE_INLINE_MAX_BYTES;
	return m->body.len == 0 &&
	       m->chunks == (m->size + MESSAGE_CHUNK_BYTES - 1) / MESSAGE_CHUNK_BYTES;
}

static Tm__MessageRow *message_row(struct evaluation *e, const Tm__AppendMessage *m)
{
	Tm__MessageRow *row = arena_alloc(e->arena, sizeof(*row));

	tm__message_row__init(row);
	row->guid = eval_copy_bytes(e, span_of(m->guid.data, m->guid.len));
	row->size = m->size;
	row->internaldate = m->has_date ? m->internaldate : e->now;
	row->zone = m->has_date ? m->zone : 0;
	row->savedate = m->savedate != 0 ? m->savedate : e->now;
	row->chunks = m->chunks;
	row->shape_chunks = m->shape_chunks;
	return row;
}

struct append {
	struct evaluation *e;
	const Tm__Append *op;
	struct account *account;
	struct mailbox *mailbox;
	unsigned rights;       /* flags that may not be set are left out (RFC 4314 4) */
	struct own_state *own; /* of who brings them, if \Seen is his own and some have it */
	struct slots *slots;   /* one per message */
	struct slots names;    /* of all together */
	struct new_notes notes;
	struct mailbox *replaced_in; /* NULL: nothing is replaced */
	struct uidset replaced;
	struct quota freed; /* by it */
};

static size_t keyword_count(const struct append *a, size_t i)
{
	return (a->rights & RIGHT_WRITE) != 0 ? a->op->messages[i]->n_keywords : 0;
}

/* All keyword names of all messages first: either they all fit or nothing is done. */
static bool take_keywords(struct append *a)
{
	size_t names = 0;
	struct evaluation *e = a->e;

	for (size_t i = 0; i < a->op->n_messages; i++)
		names += keyword_count(a, i);
	char **all = arena_alloc(e->arena, (names + 1) * sizeof(*all));
	names = 0;
	for (size_t i = 0; i < a->op->n_messages; i++)
		for (size_t k = 0; k < keyword_count(a, i); k++)
			all[names++] = a->op->messages[i]->keywords[k];

	if (!eval_keywords(e, a->mailbox, all, names, true, &a->names))
		return false;
	a->slots = arena_alloc(e->arena, (a->op->n_messages + 1) * sizeof(*a->slots));
	for (size_t i = 0; i < a->op->n_messages; i++)
		if (!eval_keywords(e, a->mailbox, a->op->messages[i]->keywords, keyword_count(a, i),
				   false, &a->slots[i]))
			return false;
	return true;
}

/* ---- threads (RFC 8474, 5.2; K3) ---- */

static enum thread_answer look_up_thread(const struct append *a, uint64_t hash, uint64_t *thread)
{
	struct thread_key k = { a->account->id.v, hash, false };

	if (hash == hash_of_no_id || a->account->usage.is_queue)
		return THREAD_NONE;
	if (threads_look(a->e->batch->threads, k, thread) == THREAD_KNOWN)
		return THREAD_KNOWN;
	return threads_look(a->e->accounts->threads, k, thread);
}

/* False: some have to be looked up first. */
static bool threads_are_there(struct append *a)
{
	struct threads *all = a->e->accounts->threads;
	uint64_t thread;
	bool there = true;

	for (size_t i = 0; i < a->op->n_messages; i++) {
		const Tm__AppendMessage *m = a->op->messages[i];

		for (size_t h = 0; h < m->n_thread_hashes; h++) {
			struct thread_key k = { a->account->id.v, m->thread_hashes[h], false };

			if (look_up_thread(a, k.hash, &thread) == THREAD_UNKNOWN &&
			    !threads_find(all, k))
				there = false;
		}
	}
	return there;
}

/* The message is of the thread of the oldest message that it names and that is known, else of a new
 * one. All that it names belong to it from now on, whether they are there or still to come; what
 * belongs to a thread already stays there. */
static void join_thread(struct append *a, const Tm__AppendMessage *m, Tm__AddedMessage *out)
{
	uint64_t thread = guid_fold(m->guid.data);
	uint64_t other;

	for (size_t h = 0; h < m->n_thread_hashes; h++)
		if (look_up_thread(a, m->thread_hashes[h], &other) == THREAD_KNOWN) {
			thread = other;
			break;
		}
	out->row->thread = thread;
	if (a->account->usage.is_queue) /* QA4 */
		return;
	out->thread_hashes =
		arena_alloc(a->e->arena, (m->n_thread_hashes + 1) * sizeof(*out->thread_hashes));
	for (size_t h = thread_rows_from(a->op, m); h < m->n_thread_hashes; h++) {
		if (m->thread_hashes[h] == hash_of_no_id ||
		    look_up_thread(a, m->thread_hashes[h], &other) == THREAD_KNOWN)
			continue;
		out->thread_hashes[out->n_thread_hashes++] = m->thread_hashes[h];
		threads_put(a->e->batch->threads,
			    (struct thread_key){ a->account->id.v, m->thread_hashes[h], false },
			    thread);
	}
}

/* For everybody; his own \Seen follows. */
static unsigned shared_flags(const struct append *a, size_t i)
{
	unsigned may = right_flags(a->rights);

	if (mailbox_now(a->mailbox)->counters.own_seen)
		may &= ~(unsigned)FLAG_SEEN;
	return a->op->messages[i]->system & may;
}

static bool brings_seen(const struct append *a, size_t i)
{
	return (a->op->messages[i]->system & right_flags(a->rights) & FLAG_SEEN) != 0;
}

/* Who brings messages that he has seen has to be there with what is his own. */
static enum evaluated find_own(struct append *a)
{
	size_t i = 0;

	if (!mailbox_now(a->mailbox)->counters.own_seen)
		return EVALUATED;
	while (i < a->op->n_messages && !brings_seen(a, i))
		i++;
	return i == a->op->n_messages ? EVALUATED : eval_own(a->e, a->mailbox, true, &a->own);
}

static void set_own_seen(const struct append *a, const Tm__MessagesAdded *added)
{
	struct uidset seen = { 0 };

	for (size_t i = 0; i < a->op->n_messages; i++)
		if (brings_seen(a, i))
			uidset_add(&seen, added_uid(added, i));
	eval_own_changed(a->e, a->mailbox, a->own,
			 &(struct own_change){ .seen = &seen, .modseq = added->modseq });
	uidset_free(&seen);
}

static Tm__AddedMessage *added_message(struct append *a, size_t i)
{
	struct evaluation *e = a->e;
	const Tm__AppendMessage *m = a->op->messages[i];
	uint64_t floor = mailbox_now(a->mailbox)->counters.floor; /* loading raises them to it */
	Tm__AddedMessage *out = arena_alloc(e->arena, sizeof(*out));

	tm__added_message__init(out);
	out->row = message_row(e, m);
	out->uid = m->uid;
	out->modseq = m->modseq != 0 && m->modseq < floor ? floor : m->modseq;
	join_thread(a, m, out);
	out->flags = eval_flag_set(e, (struct flag_set){ .system = shared_flags(a, i),
							 .count = a->slots[i].count,
							 .keywords = a->slots[i].at });
	/* Body and shape stay where the op has them: the entry is encoded before it is answered. */
	out->arrival = eval_arrival(e, m->arrival);
	out->body = m->body;
	out->shape = m->shape;
	return out;
}

static void make_record(struct append *a)
{
	size_t count = a->op->n_messages;
	Tm__AddedMessage **messages = arena_alloc(a->e->arena, count * sizeof(*messages));

	for (size_t i = 0; i < count; i++)
		messages[i] = added_message(a, i);
	const Tm__MessagesAdded *added =
		eval_arrive(a->e, &(struct arrival){ a->account, a->mailbox, messages, count,
						     &a->names, &a->notes, NULL });

	if (a->own != NULL)
		set_own_seen(a, added);
}

static bool take_notes(struct append *a)
{
	uint32_t uid = mailbox_now(a->mailbox)->counters.uidnext;

	for (size_t i = 0; i < a->op->n_messages; i++) {
		const Tm__AppendMessage *m = a->op->messages[i];

		if (m->n_notes > 0 &&
		    !eval_bring_notes(a->e, a->mailbox, m->uid != 0 ? m->uid : uid + (uint32_t)i,
				      m->notes, m->n_notes, &a->notes))
			return false;
	}
	return true;
}

/* ---- REPLACE (RFC 8508) ---- */

/* The message that goes exists, and may go. Anything but EVALUATED with DONE is the answer. */
static enum evaluated find_replaced(struct append *a)
{
	struct evaluation *e = a->e;
	struct mailbox *m;

	if (a->op->replaced == 0)
		return EVALUATED;
	enum evaluated rc = eval_mailbox(e, a->account, a->op->replaced_in, &m);

	if (m == NULL || !eval_may(e, m, RIGHT_DELETE | RIGHT_EXPUNGE))
		return rc;
	const struct page_entry *p = pages_find(mailbox_now(m), a->op->replaced);

	if (p == NULL)
		return evaluated(e, TM__OUTCOME__GONE, "The message no longer exists");
	uidset_add(&a->replaced, p->uid);
	if (outbox_has_any(e->accounts->outbox, m->id, &a->replaced))
		return AFTER_MOVE;
	a->replaced_in = m;
	a->freed.limit[QUOTA_BYTES] = p->size;
	a->freed.limit[QUOTA_MESSAGES] = 1;
	return EVALUATED;
}

/* Only what is more than before needs room. */
static void count_freed(const struct append *a, struct quota *more)
{
	for (int i = 0; i < QUOTA_RESOURCES; i++)
		more->limit[i] -=
			a->freed.limit[i] < more->limit[i] ? a->freed.limit[i] : more->limit[i];
}

/* What comes with this op; the rest counts since it was uploaded. Deliveries name nobody: a person
 * does not get less mail for what was deleted. */
static bool may_waste(const struct append *a)
{
	uint64_t bytes = 0;

	for (size_t i = 0; i < a->op->n_messages; i++)
		bytes += a->op->messages[i]->body.len;
	if (a->e->imports || a->e->op->asker == NULL || eval_may_waste(a->e, a->account, bytes))
		return true;
	(void)evaluated(a->e, TM__OUTCOME__WASTE, NULL);
	return false;
}

static void uploads_are_mail(const struct append *a)
{
	for (size_t i = 0; i < a->op->n_messages; i++) {
		uint64_t bytes =
			upload_table_is_mail(a->e->accounts->uploads, a->op->messages[i]->guid);

		waste_less(&a->account->waste, bytes);
		waste_less(&a->e->accounts->waste, bytes);
	}
}

static bool has_room(const struct append *a)
{
	struct quota more = {
		{ [QUOTA_MESSAGES] = a->op->n_messages, [QUOTA_BYTES] = a->notes.bytes }
	};

	for (size_t i = 0; i < a->op->n_messages; i++)
		more.limit[QUOTA_BYTES] += a->op->messages[i]->size;
	count_freed(a, &more);
	return eval_new_notes_fit(a->e, a->mailbox, &a->notes) &&
	       (a->e->imports || a->op->quota_warning != 0 ||
		(a->op->security_notice && eval_has_slack(a->e, a->account)) ||
		eval_has_room(a->e, a->account, &more));
}

/* Where they go without a gap, or where another server had them: above all that have been there. */
static bool uids_are_free(const struct append *a)
{
	uint64_t next = mailbox_now(a->mailbox)->counters.uidnext;

	for (size_t i = 0; i < a->op->n_messages; i++) {
		const Tm__AppendMessage *m = a->op->messages[i];

		if ((m->uid != 0) != a->e->imports || (m->uid != 0 && m->uid < next))
			return false;
		next = m->uid + UINT64_C(1);
	}
	return next < UINT32_MAX;
}

static bool modseqs_are_low(const Tm__Append *op)
{
	for (size_t i = 0; i < op->n_messages; i++)
		if (!eval_may_import_modseq(op->messages[i]->modseq))
			return false;
	return true;
}

static enum evaluated check_messages(struct evaluation *e, const Tm__Append *op)
{
	if (op->n_messages == 0)
		return evaluated(e, TM__OUTCOME__CANNOT, "Nothing to append");
	if (op->n_messages > APPEND_MESSAGES_MAX)
		return evaluated(e, TM__OUTCOME__TOO_MANY, "Too many messages in one command");
	for (size_t i = 0; i < op->n_messages; i++) {
		const Tm__AppendMessage *m = op->messages[i];

		if (!message_is_sound(m))
			return evaluated(e, TM__OUTCOME__TOO_BIG, "Invalid message");
		if (!upload_table_complete(e->accounts->uploads, m))
			return evaluated(e, TM__OUTCOME__CHUNKS_MISSING, NULL);
	}
	return EVALUATED;
}

static enum evaluated take_in(struct append *a)
{
	struct evaluation *e = a->e;
	const Tm__Append *op = a->op;

	if (op->quota_warning != 0 && !warned_is_due(e, a->account, op->quota_warning))
		return evaluated(e, TM__OUTCOME__CHANGED, NULL);
	enum evaluated rc = find_target(e, a->account, op, &a->mailbox);
	if (a->mailbox == NULL)
		return rc;
	if (!eval_may(e, a->mailbox, RIGHT_INSERT))
		return EVALUATED;
	a->rights = eval_rights(e, a->mailbox);
	rc = find_own(a);
	if (rc == EVALUATED)
		rc = find_replaced(a);
	if (rc != EVALUATED || e->result->outcome != TM__OUTCOME__DONE)
		return rc;
	size_t bytes = append_bytes(op) + (a->own == NULL ? 0 : own_change_bytes(op->n_messages));
	if (bytes > batch_room(e->batch) && e->batch->op_count > 0)
		return NEXT_BATCH;
	if (!eval_fits(e, bytes))
		return evaluated(
			e, TM__OUTCOME__TOO_MANY,
			"Too many messages for one command while the cluster is being upgraded");
	rc = check_messages(e, op);
	if (e->result->outcome != TM__OUTCOME__DONE || !take_notes(a) || !has_room(a) ||
	    !may_waste(a))
		return rc;
	if (e->imports && !eval_knows(e, FEATURE_IMPORT))
		return evaluated(e, TM__OUTCOME__CANNOT, eval_no_imports);
	if (!modseqs_are_low(op))
		return evaluated(e, TM__OUTCOME__LIMIT, eval_modseq_too_high);
	if (!uids_are_free(a))
		return evaluated(e, TM__OUTCOME__NAME_EXISTS, "This UID is or was in use");
	if (mailbox_now(a->mailbox)->counters.uidnext > UINT32_MAX - APPEND_MESSAGES_MAX)
		return evaluated(e, TM__OUTCOME__LIMIT, "The mailbox has no UIDs left");
	if (a->replaced_in != NULL &&
	    (rc = eval_prepare_keep(e, a->replaced_in, &a->replaced, bytes)) != EVALUATED)
		return rc;
	if (!threads_are_there(a))
		return NEEDS_THREADS;
	if (!take_keywords(a))
		return evaluated(e, TM__OUTCOME__LIMIT,
				 "Too many different keywords in this mailbox");
	eval_touch_account(e, a->account, false);
	uploads_are_mail(a);
	make_record(a);
	eval_add_receipt(e, a->account, op->receipt);
	if (a->replaced_in != NULL) {
		eval_keep(e, a->replaced_in, &a->replaced);
		eval_take_out(e, a->account, a->replaced_in, &a->replaced)->kind =
			TM__CAUSE_KIND__NEW_VERSION;
	}
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

/* A retry succeeds even if its message no longer fits. */
static enum evaluated take_in_once(struct append *a)
{
	const Tm__Append *op = a->op;

	switch (eval_find_receipt(a->e, a->account, op->receipt)) {
	case RECEIPT_NEW: break;
	case RECEIPT_LOADING:
		(void)threads_are_there(a); /* for the same load */
		return NEEDS_THREADS;
	case RECEIPT_KNOWN:
		eval_note_retry(a->e, a->account,
				op->n_messages > 0 ? op->messages[0]->arrival : NULL);
		return evaluated(a->e, TM__OUTCOME__DONE, NULL);
	}
	return take_in(a);
}

enum evaluated evaluate_append(struct evaluation *e, const Tm__Append *op)
{
	struct append a = { .e = e, .op = op };
	enum evaluated rc = eval_account(e, &a.account);

	if (a.account != NULL)
		rc = take_in_once(&a);
	uidset_free(&a.replaced);
	return rc;
}

/* False: the account has too much beside its mail. One that is not in memory has not. */
static bool count_chunk(struct evaluation *e, const Tm__PutChunk *op)
{
	struct account *a = op->counts ? accounts_find(e->accounts, e->op->account) : NULL;

	if (a == NULL || a->state != ACCOUNT_LOADED)
		return true;
	if (!eval_may_waste(e, a, op->bytes.len))
		return false;
	eval_waste(e, a, op->bytes.len);
	upload_table_count(e->accounts->uploads, op->guid, a->id, op->bytes.len, e->now);
	return true;
}

/* Counts the chunk toward the upload quota, and deletes the oldest uploads beyond that quota.
 * Chunks are evaluated while earlier ones are in flight, so the tables change before the commit. If
 * the entry is lost, the janitor deletes these uploads when they expire. */
static void enforce_upload_quota(struct evaluation *e, const Tm__PutChunk *op)
{
	enum { DELETED_MAX = 16 }; /* each frees at least as much as the chunk adds */
	struct upload_quota *q = e->accounts->upload_quota;
	const account_id uploader = { op->uploader };
	ProtobufCBinaryData *deleted = arena_alloc(e->arena, DELETED_MAX * sizeof(*deleted));
	size_t count = 0;
	guid g;

	memcpy(g.b, op->guid.data, sizeof(g.b));
	upload_quota_add(q, uploader, g, op->n + 1, e->now);
	while (count < DELETED_MAX && e->upload_quota_bytes > 0 &&
	       upload_quota_excess(q, uploader, e->upload_quota_bytes, &g)) {
		deleted[count] = eval_copy_bytes(e, span_of(g.b, sizeof(g.b)));
		upload_table_forget(e->accounts->uploads, deleted[count++]);
		upload_quota_remove(q, g);
	}
	if (count == 0)
		return;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_BODIES_COLLECTED);

	r->bodies_collected->guids = deleted;
	r->bodies_collected->n_guids = count;
	eval_add(e, r);
}

enum evaluated evaluate_put_chunk(struct evaluation *e, const Tm__PutChunk *op)
{
	if (op->guid.len != sizeof(guid) || op->bytes.len > MESSAGE_CHUNK_BYTES)
		return evaluated(e, TM__OUTCOME__TOO_BIG, "Invalid chunk");
	/* Only in an entry of its own a whole chunk is written once (log_entry_chunk()). */
	bool is_whole = op->bytes.len == MESSAGE_CHUNK_BYTES;

	if (op->bytes.len + APPEND_FIXED_BYTES > batch_room(e->batch) ||
	    (is_whole && e->batch->entry.n_changes > 0))
		return NEXT_BATCH;
	bool is_upload = op->uploader != 0 && eval_knows(e, FEATURE_UPLOADS);

	if (is_upload && op->last &&
	    !upload_table_has_chunks(e->accounts->uploads, op->guid, op->n))
		return evaluated(e, TM__OUTCOME__CHUNKS_MISSING, NULL);
	if (!is_upload && !count_chunk(e, op))
		return evaluated(e, TM__OUTCOME__WASTE, NULL);
	e->batch->is_closed = is_whole;

	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_CHUNK_STORED);
	Tm__ChunkStored *c = r->chunk_stored;
	c->guid = op->guid;
	c->shape = op->shape;
	c->n = op->n;
	c->bytes = op->bytes;
	c->when = e->now;
	c->uploader = is_upload ? op->uploader : 0;
	eval_add(e, r);
	if (is_upload)
		enforce_upload_quota(e, op);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
