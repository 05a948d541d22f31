#include "storage/change/apply.h"

#include "storage/base/domain_filter.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/change/apply_pages.h"
#include "storage/change/directory.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/kept.h"
#include "storage/change/outbox.h"
#include "storage/change/record_table.h"
#include "storage/change/threads.h"
#include "storage/change/upload_quota.h"
#include "storage/change/upload_table.h"
#include "storage/change/watch.h"

#include <assert.h>

static uint64_t record_account(const Tm__Record *r)
{
	RETURN_COLUMN(ACCOUNT, 0);
}

static uint64_t record_mailbox(const Tm__Record *r)
{
	RETURN_COLUMN(MAILBOX, 0);
}

static const Tm__CountersRow *record_counters(const Tm__Record *r)
{
	RETURN_COLUMN(COUNTERS, NULL);
}

static const Tm__UsageRow *record_usage(const Tm__Record *r)
{
	RETURN_COLUMN(USAGE, NULL);
}

static const Tm__PartitionRow *record_partition_row(const Tm__Record *r)
{
	RETURN_COLUMN(PARTITION_ROW, NULL);
}

static void take_usage(struct usage *to, const Tm__UsageRow *row)
{
	if (row != NULL)
		*to = usage_of_row(row);
}

static void raise_number(struct account *a, uint64_t to)
{
	if (to > a->work_number)
		a->work_number = to;
}

int apply_to_work(struct evaluation *e, const Tm__Record *r)
{
	if (r->what_case == TM__RECORD__WHAT_DIRECTORY_CHANGED)
		return OK; /* eval_directory_row() reads the batch's records */
	uint64_t id = record_mailbox(r);
	struct account *a = accounts_get(e->accounts, e->op->account, e->now_ms);

	if (a->has_work) {
		take_usage(&a->work_usage, record_usage(r));
		raise_number(a, a->work_usage.number);
	}
	if (id == 0)
		return OK;
	struct mailbox *m = account_mailbox(a, (mailbox_id){ id });
	int rc = m == NULL ? ERR_CORRUPT : apply_to_pages(eval_work(e, m), id, r);

	if (rc == OK) {
		a->changed = m;
		eval_touch_account(e, a, false);
		raise_number(a, number_by_mailbox(&m->work->counters));
	}

	for (struct own_state *o = m == NULL ? NULL : m->own; rc == OK && o != NULL; o = o->next)
		if (o->work != NULL)
			rc = apply_to_own(o, m->work, r);
	return rc;
}

/* ---- names ---- */

static int create_mailbox(struct account *a, const Tm__MailboxCreated *r)
{
	if (r->row == NULL || r->counters == NULL || account_mailbox_named(a, r->row->name) != NULL)
		return ERR_CORRUPT;
	mailbox_set_rights(account_add_mailbox(a, r->row, r->counters), r->rights);
	return OK;
}

static int change_rights(struct account *a, const Tm__RightsChanged *r)
{
	struct mailbox *m = account_mailbox(a, (mailbox_id){ r->mailbox });

	if (m == NULL)
		return ERR_CORRUPT;
	mailbox_set_rights(m, r->row);
	return OK;
}

static int delete_mailbox(struct account *a, const Tm__MailboxDeleted *r)
{
	struct mailbox *m = account_mailbox(a, (mailbox_id){ r->mailbox });

	if (m == NULL)
		return ERR_CORRUPT;
	if (r->tombstone != NULL)
		account_set_tombstone(a, r->name, r->tombstone->uidvalidity);
	account_remove_mailbox(a, m);
	return OK;
}

/* All old names are released first, because a new name may be the old name of another mailbox. */
static int rename_mailboxes(struct account *a, const Tm__MailboxRenamed *r)
{
	for (size_t i = 0; i < r->n_mailboxes; i++) {
		const Tm__RenamedMailbox *one = r->mailboxes[i];
		struct mailbox *m =
			one->row == NULL ? NULL : account_mailbox(a, (mailbox_id){ one->row->id });

		if (m == NULL)
			return ERR_CORRUPT;
		if (one->tombstone != NULL)
			account_set_tombstone(a, one->old_name, one->tombstone->uidvalidity);
		account_release_name(a, m);
	}
	for (size_t i = 0; i < r->n_mailboxes; i++) {
		const Tm__MailboxRow *row = r->mailboxes[i]->row;

		account_rename_mailbox(a, account_mailbox(a, (mailbox_id){ row->id }), row);
	}
	return OK;
}

/* `row` may be NULL: nothing of it has changed. */
static int change_row(struct account *a, const Tm__MailboxRow *row)
{
	struct mailbox *m = row == NULL ? NULL : account_mailbox(a, (mailbox_id){ row->id });

	if (m != NULL)
		account_rename_mailbox(a, m, row);
	return row != NULL && m == NULL ? ERR_CORRUPT : OK;
}

static int change_metadata(struct account *a, const Tm__MetadataChanged *r)
{
	int rc = change_row(a, r->mailbox);

	for (size_t i = 0; i < r->n_entries; i++) {
		const Tm__MetadataEntry *e = r->entries[i];

		if (e->row != NULL)
			metadata_put(&a->metadata,
				     &(struct metadata_entry){
					     e->mailbox, e->reader, e->name,
					     span_of(e->row->value.data, e->row->value.len),
					     e->row->changed, e->row->time });
		else
			metadata_remove(a->metadata, e->mailbox, e->reader, e->name);
	}
	return rc;
}

static int forget_names(struct account *a, const Tm__NamesForgotten *r)
{
	account_forget_names(a, r->up_to);
	return OK;
}

static int change_subscription(struct account *a, const Tm__Subscribed *r)
{
	account_subscribe(a, r->name, r->on);
	account_decline(a, r->name, r->declined);
	return change_row(a, r->mailbox);
}

static int change_quota(struct account *a, const Tm__QuotaChanged *r)
{
	a->quota = quota_of_row(r->row);
	return OK;
}

static int note_share(struct account *a, const Tm__ShareNoted *r)
{
	account_note_share(a, r->owner, r->row);
	return OK;
}

/* The effect on the names of a loaded account. */
static int apply_names(struct account *a, const Tm__Record *r)
{
	take_usage(&a->usage, record_usage(r));
	RETURN_COLUMN(EFFECT, OK);
}

static void take_values(struct accounts *all, const Tm__PartitionRow *row)
{
	if (row == NULL)
		return;
	all->values.last_uidvalidity = row->last_uidvalidity;
	all->values.next_mailbox = row->next_mailbox;
	all->values.next_account = row->next_account;
	all->values.renumber_below = row->renumber_below;
	if (row->loss > all->values.loss)
		all->values.loss = row->loss;
}

/* ---- what follows from a change that is committed ---- */

static void tell_rings(struct mailbox *m, const struct uidset *uids, uint64_t seq)
{
	ring_changed(m->ring, m->pages, uids, seq);
	for (struct own_state *o = m->own; o != NULL; o = o->next)
		if (o->pages != NULL)
			ring_changed(o->ring, o->pages, uids, seq);
}

/* All flags may have changed. */
static void renew_rings(struct mailbox *m, uint64_t floor)
{
	ring_free(&m->ring);
	m->ring = ring_new(floor);
	for (struct own_state *o = m->own; o != NULL; o = o->next) {
		if (o->pages == NULL)
			continue;
		ring_free(&o->ring);
		o->ring = ring_new(floor);
	}
}

static void tell_own_ring(struct mailbox *m, const Tm__OwnChanged *c)
{
	struct own_state *o = own_find(m->own, c->reader);
	struct uidset uids = { 0 };

	if (c->forgotten)
		return;
	if (c->counters->floor == c->modseq) {
		renew_rings(m, c->modseq);
		return;
	}
	if (o == NULL || o->pages == NULL)
		return;
	for (size_t i = 0; i < c->n_pages; i++)
		if (c->pages[i]->row != NULL)
			own_row_changed(
				c->pages[i]->page,
				span_of(c->pages[i]->row->runs.data, c->pages[i]->row->runs.len),
				c->modseq, &uids);
	ring_changed(o->ring, o->pages, &uids, c->modseq);
	uidset_free(&uids);
}

/* Do they bring mod-sequences of another server? Then what came last need not have the highest, as
 * pages_add_new() takes for granted of what the ring reaches. */
static bool brings_modseqs(const Tm__MessagesAdded *r)
{
	for (size_t i = 0; i < r->n_messages; i++)
		if (r->messages[i]->modseq != 0)
			return true;
	return false;
}

static void tell_ring(struct mailbox *m, const Tm__Record *r)
{
	struct uidset uids = { 0 };

	if (r->what_case == TM__RECORD__WHAT_OWN_CHANGED) {
		tell_own_ring(m, r->own_changed);
	} else if (r->what_case == TM__RECORD__WHAT_MESSAGES_ADDED) {
		if (brings_modseqs(r->messages_added))
			renew_rings(m, counters_newest(&m->pages->counters));
	} else if (r->what_case == TM__RECORD__WHAT_FLAGS_CHANGED) {
		const Tm__FlagsChanged *c = r->flags_changed;

		if (c->modseq < c->counters->highestmodseq) { /* another server's */
			renew_rings(m, c->counters->highestmodseq);
			return;
		}
		for (size_t i = 0; i < c->n_groups; i++)
			if (uidset_decode(span_of(c->groups[i]->uids.data, c->groups[i]->uids.len),
					  UINT32_MAX, &uids) == OK)
				tell_rings(m, &uids, c->modseq);
	} else if (r->what_case == TM__RECORD__WHAT_MESSAGES_EXPUNGED) {
		const Tm__MessagesExpunged *x = r->messages_expunged;

		if (uidset_decode(span_of(x->uids.data, x->uids.len), UINT32_MAX, &uids) == OK)
			ring_gone(m->ring, &uids);
		for (struct own_state *o = m->own; o != NULL; o = o->next)
			if (o->pages != NULL)
				ring_gone(o->ring, &uids);
	}
	uidset_free(&uids);
}

static int add_vanished(struct mailbox *m, const Tm__MessagesExpunged *x)
{
	if (x->prune_to != 0)
		vanished_prune(m->vanished, x->prune_to);
	if (x->uids.len == 0) /* ImportMailbox: only the horizon moves */
		return OK;
	return vanished_add(m->vanished, x->modseq, span_of(x->uids.data, x->uids.len));
}

/* For which reader does this change the mailbox? */
static uint64_t reader_of(const Tm__Record *r)
{
	if (r->what_case == TM__RECORD__WHAT_OWN_CHANGED && r->own_changed->n_pages > 0)
		return r->own_changed->reader;
	if (r->what_case != TM__RECORD__WHAT_NOTES_CHANGED || r->notes_changed->n_entries == 0)
		return READER_ALL;
	for (size_t i = 1; i < r->notes_changed->n_entries; i++)
		if (r->notes_changed->entries[i]->reader != r->notes_changed->entries[0]->reader)
			return READER_ALL;
	return r->notes_changed->entries[0]->reader; /* NOTE_SHARED is READER_ALL */
}

/* Deleted mail that is fetched back is new again. */
static void note_arrival(struct mailbox *m, const Tm__Record *r)
{
	const struct mailbox *kept = m->account->kept;

	if (r->what_case == TM__RECORD__WHAT_MESSAGES_ADDED)
		mailbox_note_arrival(m, true);
	else if (r->what_case == TM__RECORD__WHAT_MESSAGES_COPIED)
		mailbox_note_arrival(m, kept != NULL && kept->id.v == r->messages_copied->source);
}

/* Does it leave something in table departure, if the account is followed? */
static bool departs(const Tm__Record *r)
{
	if (r->what_case == TM__RECORD__WHAT_FLAGS_CHANGED)
		return r->flags_changed->hidden.len + r->flags_changed->shown.len > 0;
	return r->what_case == TM__RECORD__WHAT_MESSAGES_EXPUNGED ||
	       r->what_case == TM__RECORD__WHAT_MAILBOX_DELETED;
}

/* A record of flags sets \Deleted or clears it, never both: so the count tells whether it did. */
static void note_change(struct mailbox *m, const Tm__Record *r, log_seq seq)
{
	const Tm__CountersRow *c = record_counters(r);
	uint64_t deleted_after = c == NULL ? 0 : (uint64_t)c->deleted + 1;
	bool has_messages = r->what_case == TM__RECORD__WHAT_MESSAGES_ADDED ||
			    r->what_case == TM__RECORD__WHAT_MESSAGES_COPIED ||
			    r->what_case == TM__RECORD__WHAT_MESSAGES_EXPUNGED;

	m->changed = seq;
	if (has_messages || deleted_after == 0 || deleted_after != m->deleted_after)
		m->placed = seq;
	m->deleted_after = deleted_after;
}

static int after_commit(struct accounts *all, struct account *a, const Tm__Record *r, log_seq seq)
{
	uint64_t id = record_mailbox(r);
	struct mailbox *m = id == 0 ? NULL : account_mailbox(a, (mailbox_id){ id });

	if (departs(r)) {
		uint64_t number =
			m == NULL ? a->usage.number : number_by_mailbox(&m->pages->counters);

		a->departed_number = MAX(a->departed_number, number);
		a->departed_seq = seq;
	}
	watch_changed(all->watches, a->as_watched, (modseq){ seq.v }, reader_of(r));
	if (id == 0)
		watch_changed(all->watches, account_as_watched(a->id), (modseq){ a->usage.listseq },
			      READER_ALL);
	if (m == NULL)
		return OK;
	if (r->what_case == TM__RECORD__WHAT_MESSAGES_COPIED)
		kept_note_copies(a, r->messages_copied);
	note_arrival(m, r);
	note_change(m, r, seq);
	watch_changed(all->watches, m->id, (modseq){ counters_newest(&m->pages->counters) },
		      reader_of(r));
	if (!m->loaded)
		return OK;
	tell_ring(m, r);
	if (r->what_case == TM__RECORD__WHAT_MESSAGES_EXPUNGED)
		return add_vanished(m, r->messages_expunged);
	return OK;
}

/* Its own sessions end otherwise; others may have a mailbox of it selected. */
static void tell_all_gone(const struct accounts *all, const struct account *a)
{
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value))
		watch_changed(all->watches, ((const struct mailbox *)value)->id, (modseq){ 0 },
			      READER_ALL);
}

static int apply_account(struct accounts *all, const Tm__Record *r, log_seq seq)
{
	if (r->what_case == TM__RECORD__WHAT_ACCOUNT_CHANGED) {
		const Tm__AccountChanged *c = r->account_changed;

		if (c->row == NULL)
			return ERR_CORRUPT;
		domain_filter_add(all->domains, c->row);
		struct account *a = accounts_find(all, c->row->name);
		if (a == NULL || a->state == ACCOUNT_LOADING)
			return OK; /* the loader will see it */
		account_set_row(a, c->row);
		accounts_index(all, a);
		take_usage(&a->usage, c->usage);
		return OK;
	}
	upload_table_abandon(all->uploads, (account_id){ r->account_deleted->account });
	struct account *a = accounts_find(all, r->account_deleted->name);
	if (a != NULL && a->state == ACCOUNT_LOADED) {
		tell_all_gone(all, a);
		watch_changed(all->watches, a->as_watched, (modseq){ seq.v }, READER_ALL);
		accounts_unindex(all, a);
		account_set_absent(a);
	}
	return OK;
}

static void apply_chunk(struct accounts *all, const Tm__ChunkStored *c)
{
	guid g;

	if (c->recalled || c->healed)
		return;
	upload_table_stored(all->uploads, c);
	if (c->uploader == 0 || c->guid.len != sizeof(g.b))
		return;
	memcpy(g.b, c->guid.data, sizeof(g.b));
	upload_quota_add(all->upload_quota, (account_id){ c->uploader }, g, c->n + 1, c->when);
}

static void forget_body(struct accounts *all, ProtobufCBinaryData id)
{
	guid g;

	if (id.len != sizeof(g.b))
		return;
	memcpy(g.b, id.data, sizeof(g.b));
	upload_table_forget(all->uploads, id);
	upload_quota_remove(all->upload_quota, g);
}

static void finish_uploads(struct accounts *all, const Tm__MessagesAdded *r)
{
	for (size_t i = 0; i < r->n_messages; i++) {
		const Tm__AddedMessage *m = r->messages[i];

		if (m->row != NULL && (m->body.len == 0 || m->shape.len == 0))
			upload_table_used(all->uploads, m->row->guid);
	}
}

int apply_committed(struct accounts *all, const Tm__Record *r, log_seq seq)
{
	take_values(all, record_partition_row(r));
	threads_apply(all->threads, r, seq);
	if (r->what_case == TM__RECORD__WHAT_ACCOUNT_CHANGED ||
	    r->what_case == TM__RECORD__WHAT_ACCOUNT_DELETED)
		return apply_account(all, r, seq);
	if (r->what_case == TM__RECORD__WHAT_OUTBOX_CHANGED)
		return outbox_apply(all->outbox, r->outbox_changed);
	if (r->what_case == TM__RECORD__WHAT_DIRECTORY_CHANGED) {
		directory_put(all->directory, r->directory_changed->key, r->directory_changed->row);
		return OK;
	}
	if (r->what_case == TM__RECORD__WHAT_CHUNK_STORED) {
		apply_chunk(all, r->chunk_stored);
		return OK;
	}
	if (r->what_case == TM__RECORD__WHAT_BODIES_COLLECTED) {
		for (size_t i = 0; i < r->bodies_collected->n_guids; i++)
			forget_body(all, r->bodies_collected->guids[i]);
		return OK;
	}

	if (r->what_case == TM__RECORD__WHAT_MESSAGES_ADDED)
		finish_uploads(all, r->messages_added);
	if (r->what_case == TM__RECORD__WHAT_MAILBOX_DELETED)
		watch_changed(all->watches, (mailbox_id){ r->mailbox_deleted->mailbox },
			      (modseq){ 0 }, READER_ALL);
	struct account *a = accounts_by_id(all, (account_id){ record_account(r) });
	if (a == NULL || a->state != ACCOUNT_LOADED)
		return OK;
	int rc = apply_names(a, r);
	if (rc == OK && r->what_case == TM__RECORD__WHAT_MAILBOX_CREATED)
		mailbox_set_loaded_empty(
			account_mailbox(a, (mailbox_id){ r->mailbox_created->row->id }));
	return rc == OK ? after_commit(all, a, r, seq) : rc;
}

/* ---- what a reader loaded, brought up to date ---- */

int apply_loaded_account(struct account *a, const Tm__Record *r)
{
	uint64_t id = record_mailbox(r);

	if (r->what_case == TM__RECORD__WHAT_ACCOUNT_CHANGED) {
		if (r->account_changed->row != NULL &&
		    strcmp(r->account_changed->row->name, a->name) == 0) {
			account_set_row(a, r->account_changed->row);
			take_usage(&a->usage, r->account_changed->usage);
		}
		return OK;
	}
	if (r->what_case == TM__RECORD__WHAT_ACCOUNT_DELETED) {
		if (strcmp(r->account_deleted->name, a->name) == 0)
			account_set_absent(a);
		return OK;
	}
	if (a->state == ACCOUNT_ABSENT || record_account(r) != a->id.v)
		return OK;
	if (id == 0)
		return apply_names(a, r);

	take_usage(&a->usage, record_usage(r));
	struct mailbox *m = account_mailbox(a, (mailbox_id){ id });
	if (m == NULL || record_counters(r) == NULL)
		return ERR_CORRUPT;
	m->pages->counters = counters_of_row(record_counters(r));
	note_arrival(m, r);
	if (r->what_case == TM__RECORD__WHAT_RIGHTS_CHANGED)
		mailbox_set_rights(m, r->rights_changed->row);
	return apply_new_names(m->pages, r);
}

int apply_loaded_mailbox(struct mailbox *m, const Tm__Record *r)
{
	uint64_t id = record_mailbox(r);

	if (id != m->id.v || record_account(r) != m->account->id.v)
		return OK;
	int rc = apply_to_pages(m->pages, id, r);
	/* The horizon is that of now: it may have moved past this one since. */
	if (rc == OK && r->what_case == TM__RECORD__WHAT_MESSAGES_EXPUNGED &&
	    vanished_reaches(m->vanished, r->messages_expunged->modseq - 1))
		rc = add_vanished(m, r->messages_expunged);
	return rc;
}
