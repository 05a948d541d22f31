/* cut.c: the cut itself: entries go in, one batch comes out. There is one function per kind of
 * record (cut_private.h); all of them write into the overlay only; cut_write() makes the batch. */
#include "storage/state/cut.h"

#include "storage/base/crash_point.h"
#include "storage/base/encode.h"
#include "storage/base/err.h"
#include "storage/base/hash_key.h"
#include "storage/base/mem.h"
#include "storage/base/mistakes.h"
#include "storage/state/cut_private.h"

#include <assert.h>
#include <stdlib.h>

/* ---- for all records ---- */

struct span cut_pack(struct cut *c, const ProtobufCMessage *m)
{
	return encode_arena(&c->arena, m);
}

void cut_put_or_delete(struct cut *c, enum table t, struct span key, const ProtobufCMessage *row)
{
	if (row != NULL)
		overlay_put(c->rows, t, key, cut_pack(c, row));
	else
		overlay_delete(c->rows, t, key);
}

int cut_guid(ProtobufCBinaryData d, guid *ret)
{
	if (d.len != sizeof(ret->b))
		return ERR_CORRUPT;
	memcpy(ret->b, d.data, sizeof(ret->b));
	return OK;
}

struct kv_range cut_range(struct cut *c, const struct key_parts *parts, unsigned fields)
{
	struct span lo = key_put_prefix(&c->key, parts, fields);

	return (struct kv_range){ lo, key_after(&c->key2, lo) };
}

int cut_put_counters(struct cut *c, uint64_t account, uint64_t mailbox, const Tm__CountersRow *row)
{
	if (row == NULL)
		return ERR_CORRUPT;
	overlay_put(c->rows, TABLE_COUNTERS,
		    key_counters(&c->key, c->p, (account_id){ account }, (mailbox_id){ mailbox }),
		    cut_pack(c, &row->base));
	return OK;
}

void cut_put_usage(struct cut *c, uint64_t account, const Tm__UsageRow *row)
{
	if (row != NULL)
		overlay_put(c->rows, TABLE_USAGE, key_usage(&c->key, c->p, (account_id){ account }),
			    cut_pack(c, &row->base));
}

void cut_tell(struct cut *c, struct cut_news n)
{
	struct cut_news *last =
		c->news->len == 0 ? NULL
				  : &g_array_index(c->news, struct cut_news, c->news->len - 1);

	if (last == NULL || last->account.v != n.account.v || last->mailbox.v != n.mailbox.v) {
		g_array_append_val(c->news, n);
		return;
	}
	last->added += n.added;
	last->expunged += n.expunged;
	last->is_replaced |= n.is_replaced;
	last->changes_queue |= n.changes_queue;
}

const struct cut_news *cut_news(const struct cut *c, size_t *count)
{
	*count = c->news->len;
	return (const struct cut_news *)(void *)c->news->data;
}

const struct deletion_times *cut_deletions(const struct cut *c)
{
	return &c->deletions;
}

void cut_take_partition(struct cut *c, const Tm__PartitionRow *row)
{
	if (row == NULL)
		return;
	c->partition.last_uidvalidity = row->last_uidvalidity;
	c->partition.next_mailbox = row->next_mailbox;
	c->partition.next_account = row->next_account;
	c->partition.renumber_below = row->renumber_below;
	if (row->loss > c->partition.loss)
		c->partition.loss = row->loss;
}

int cut_keep_key(void *data, struct span key, struct span value)
{
	struct found_keys *f = data;
	struct found_key *k = arena_alloc(&f->c->arena, sizeof(*k));

	(void)value;
	*k = (struct found_key){ f->first, arena_copy(&f->c->arena, key) };
	f->first = k;
	return OK;
}

/* ---- results of ops ---- */

static int client_of(ProtobufCBinaryData d, client_id *ret)
{
	if (d.len != sizeof(ret->b))
		return ERR_CORRUPT;
	memcpy(ret->b, d.data, sizeof(ret->b));
	return OK;
}

static int put_dedup(struct cut *c, const Tm__Change *change)
{
	Tm__DedupRow row = TM__DEDUP_ROW__INIT;
	client_id client;

	if (change->client.len == 0)
		return OK;
	if (client_of(change->client, &client) < 0)
		return ERR_CORRUPT;
	row.number = change->number;
	row.result = change->result;
	row.when = c->when;
	row.withdrawn = change->withdrawn;
	row.lasting = change->lasting;
	overlay_put(c->rows, TABLE_DEDUP, key_dedup(&c->key, c->p, client), cut_pack(c, &row.base));
	return OK;
}

/* Only if the client has done nothing since. */
static int dedup_expired(struct cut *c, const Tm__DedupExpired *r)
{
	if (r->n_clients != r->n_numbers)
		return ERR_CORRUPT;
	for (size_t i = 0; i < r->n_clients; i++) {
		client_id client;
		struct span value;

		if (client_of(r->clients[i], &client) < 0)
			return ERR_CORRUPT;
		int rc =
			overlay_get(c->rows, TABLE_DEDUP, key_dedup(&c->key, c->p, client), &value);
		if (rc == ERR_NOT_FOUND)
			continue;
		const Tm__DedupRow *row = rc < 0 ? NULL : row_dedup(value, &c->arena);
		if (row == NULL)
			return rc < 0 ? rc : ERR_CORRUPT;
		if (row->number != r->numbers[i])
			continue;
		overlay_delete(c->rows, TABLE_DEDUP, key_dedup(&c->key, c->p, client));
		cut_forget_visitor(c, client);
	}
	for (size_t i = 0; i < r->n_anonymous; i++) {
		client_id client;

		if (client_of(r->anonymous[i], &client) < 0)
			return ERR_CORRUPT;
		cut_forget_visitor(c, client);
	}
	return OK;
}

static int outbox_changed(struct cut *c, const Tm__OutboxChanged *r)
{
	client_id move;

	if (client_of(r->move, &move) < 0)
		return ERR_CORRUPT;
	cut_put_or_delete(c, TABLE_OUTBOX, key_outbox(&c->key, c->p, move),
			  (const ProtobufCMessage *)r->row);
	return OK;
}

static int directory_changed(struct cut *c, const Tm__DirectoryChanged *r)
{
	struct key_parts parts = { .p = c->p, .table = TABLE_DIRECTORY, .name = span_str(r->key) };

	if (parts.name.bytes > DIRECTORY_KEY_MAX_BYTES)
		return ERR_CORRUPT;
	cut_put_or_delete(c, TABLE_DIRECTORY, key_put(&c->key, &parts),
			  (const ProtobufCMessage *)r->row);
	if (r->row != NULL && r->row->domain != NULL &&
	    r->row->domain->state == TM__DOMAIN_STATE__DOMAIN_DELETED)
		return cut_audit_drop(c, 0, r->row->domain->name);
	return OK;
}

static int history_forgotten(struct cut *c, const Tm__HistoryForgotten *r)
{
	int64_t now = r->expiry_time != 0 ? r->expiry_time : c->when;
	int rc = cut_history_forgotten(c, r);

	if (rc == OK)
		rc = cut_flagging_forgotten(c, r);
	if (rc == OK)
		rc = cut_receipts_forgotten(c, (account_id){ r->account }, now);
	return rc < 0 ? rc : cut_departures_forgotten(c, r->account, now);
}

/* ---- the cut ---- */

static int add_record(struct cut *c, const Tm__Record *r, const Tm__Record *next)
{
	switch (r->what_case) {
	case TM__RECORD__WHAT_CHUNK_STORED: return cut_chunk_stored(c, r->chunk_stored);
	case TM__RECORD__WHAT_MESSAGES_ADDED: return cut_messages_added(c, r->messages_added);
	case TM__RECORD__WHAT_MESSAGES_COPIED: return cut_messages_copied(c, r->messages_copied);
	case TM__RECORD__WHAT_FLAGS_CHANGED: return cut_flags_changed(c, r->flags_changed, next);
	case TM__RECORD__WHAT_MESSAGES_EXPUNGED:
		return cut_messages_expunged(c, r->messages_expunged);
	case TM__RECORD__WHAT_KEYWORDS_DROPPED: return cut_keywords_dropped(c, r->keywords_dropped);
	case TM__RECORD__WHAT_RECENT_CLAIMED:
		return cut_put_counters(c, r->recent_claimed->account, r->recent_claimed->mailbox,
					r->recent_claimed->counters);
	case TM__RECORD__WHAT_MAILBOX_CREATED: return cut_mailbox_created(c, r->mailbox_created);
	case TM__RECORD__WHAT_MAILBOX_DELETED: return cut_mailbox_deleted(c, r->mailbox_deleted);
	case TM__RECORD__WHAT_MAILBOX_RENAMED: return cut_mailbox_renamed(c, r->mailbox_renamed);
	case TM__RECORD__WHAT_NAMES_FORGOTTEN: return cut_names_forgotten(c, r->names_forgotten);
	case TM__RECORD__WHAT_SUBSCRIBED: return cut_subscribed(c, r->subscribed);
	case TM__RECORD__WHAT_METADATA_CHANGED: return cut_metadata_changed(c, r->metadata_changed);
	case TM__RECORD__WHAT_ACCOUNT_CHANGED: return cut_account_changed(c, r->account_changed);
	case TM__RECORD__WHAT_ACCOUNT_DELETED: return cut_account_deleted(c, r->account_deleted);
	case TM__RECORD__WHAT_QUOTA_CHANGED: return cut_quota_changed(c, r->quota_changed);
	case TM__RECORD__WHAT_MAILBOX_PURGED: return cut_mailbox_purged(c, r->mailbox_purged);
	case TM__RECORD__WHAT_BODIES_COLLECTED: return cut_bodies_collected(c, r->bodies_collected);
	case TM__RECORD__WHAT_DEDUP_EXPIRED: return dedup_expired(c, r->dedup_expired);
	case TM__RECORD__WHAT_NOTES_CHANGED: return cut_notes_changed(c, r->notes_changed);
	case TM__RECORD__WHAT_RIGHTS_CHANGED: return cut_rights_changed(c, r->rights_changed);
	case TM__RECORD__WHAT_SHARE_NOTED: return cut_share_noted(c, r->share_noted);
	case TM__RECORD__WHAT_OUTBOX_CHANGED: return outbox_changed(c, r->outbox_changed);
	case TM__RECORD__WHAT_DIRECTORY_CHANGED: return directory_changed(c, r->directory_changed);
	case TM__RECORD__WHAT_OWN_CHANGED: return cut_own_changed(c, r->own_changed);
	case TM__RECORD__WHAT_HISTORY_FORGOTTEN: return history_forgotten(c, r->history_forgotten);
	case TM__RECORD__WHAT_HISTORY_NOTED: cut_history_noted(c, r->history_noted); return OK;
	case TM__RECORD__WHAT_RECEIPT_NOTED: return cut_receipt_noted(c, r->receipt_noted);
	case TM__RECORD__WHAT_AUDIT_NOTED: return cut_audit_noted(c, r->audit_noted);
	case TM__RECORD__WHAT_PACK_BEGUN: return cut_pack_begun(c, r->pack_begun);
	case TM__RECORD__WHAT_BODIES_PACKED: return cut_bodies_packed(c, r->bodies_packed);
	case TM__RECORD__WHAT_COLD_ROUND: return cut_cold_round(c, r->cold_round);
	case TM__RECORD__WHAT_BODIES_RECALLED: return cut_bodies_recalled(c, r->bodies_recalled);
	case TM__RECORD__WHAT_PACK_EXAMINED: return cut_pack_examined(c, r->pack_examined);
	case TM__RECORD__WHAT_ENTRY_PIECE: /* entry_group.h has taken it */
	case TM__RECORD__WHAT__NOT_SET:
	case _TM__RECORD__WHAT__CASE_IS_INT_SIZE: break;
	}
	return ERR_CORRUPT; /* of a newer version: must not be skipped */
}

void cut_leave_rows(struct cut *c, struct gone_rows *g)
{
	c->gone = g;
}

struct cut *cut_new(struct kv *state)
{
	struct cut *c = mem_zalloc(1, sizeof(*c));

	c->state = state;
	c->rows = overlay_new(state);
	c->batch = kv_batch_new(state);
	arena_init_large(&c->arena);
	arena_init_large(&c->kept);
	c->touched = g_hash_table_new(guid_hash, guid_equal);
	c->shared = g_array_new(FALSE, FALSE, sizeof(guid));
	c->news = g_array_new(FALSE, FALSE, sizeof(struct cut_news));
	cut_history_init(&c->history);
	cut_flagging_init(&c->flagging);
	return c;
}

void cut_free(struct cut **c)
{
	if (*c == NULL)
		return;
	cut_flagging_free(&(*c)->flagging); /* it looks into `kept` */
	overlay_free(&(*c)->rows);
	kv_batch_free(&(*c)->batch);
	arena_free(&(*c)->arena);
	arena_free(&(*c)->kept);
	g_hash_table_destroy((*c)->touched);
	g_array_free((*c)->shared, TRUE);
	g_array_free((*c)->news, TRUE);
	entry_group_free(&(*c)->group);
	cut_history_free(&(*c)->history);
	free(*c);
	*c = NULL;
}

int cut_begin(struct cut *c, struct pgen p)
{
	struct span value;

	cut_flagging_reset(&c->flagging); /* it looks into `kept` */
	overlay_reset(c->rows);
	arena_reset(&c->arena);
	arena_reset(&c->kept);
	g_hash_table_remove_all(c->touched);
	g_array_set_size(c->shared, 0);
	g_array_set_size(c->news, 0);
	c->deletions = (struct deletion_times){ 0 };
	c->header_bytes = 0;
	entry_group_reset(&c->group);
	cut_history_reset(&c->history);
	c->p = p;
	tm__partition_row__init(&c->partition);
	int rc = overlay_get(c->rows, TABLE_PARTITION, key_partition(&c->key, p), &value);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? OK : rc;
	const Tm__PartitionRow *row = row_partition(value, &c->arena);
	if (row == NULL)
		return ERR_CORRUPT;
	c->partition = *row;
	return OK;
}

/* Returns NULL at the end of the entry, and before a change without records. */
static const Tm__Record *record_after(const Tm__LogEntry *m, size_t change, size_t record)
{
	if (record + 1 < m->changes[change]->n_records)
		return m->changes[change]->records[record + 1];
	if (change + 1 == m->n_changes || m->changes[change + 1]->n_records == 0)
		return NULL;
	return m->changes[change + 1]->records[0];
}

static int add_changes(struct cut *c, const struct log_entry *e)
{
	Tm__LogEntry *m;

	arena_reset(&c->arena);
	int rc = log_entry_decode(e, &c->arena, &m);
	if (rc < 0)
		return rc;
	c->when = m->when;
	c->entry = e;
	for (size_t i = 0; i < m->n_changes; i++) {
		cut_history_begin(c, m->changes[i]);
		for (size_t j = 0; rc == OK && j < m->changes[i]->n_records; j++) {
			deletion_times_add(&c->deletions, m->changes[i]->records[j], c->when);
			rc = add_record(c, m->changes[i]->records[j], record_after(m, i, j));
		}
		if (rc == OK)
			rc = put_dedup(c, m->changes[i]);
		if (rc < 0)
			return rc;
	}
	return cut_history_put(c);
}

int cut_add(struct cut *c, const struct log_entry *e)
{
	if (e->seq.v <= c->partition.applied_seq && !mistake_active("apply-twice"))
		return OK; /* CU1 */
	if (e->seq.v > c->partition.applied_seq + 1 || e->partition.v != c->p.partition.v)
		return ERR_CORRUPT;
	const struct log_entry *whole = entry_group_add(&c->group, e);
	int rc = whole == NULL ? OK : add_changes(c, whole);

	if (rc < 0)
		return rc;
	c->partition.applied_seq = e->seq.v;
	c->partition.applied_version = e->version;
	return OK;
}

bool cut_may_end(const struct cut *c)
{
	return c->group.count == 0;
}

static void put_partition(struct cut *c)
{
	overlay_put(c->rows, TABLE_PARTITION, key_partition(&c->key, c->p),
		    cut_pack(c, &c->partition.base));
}

/* The mistake "torn-cut": the rows, and which entries they are of, in two batches. */
static int write_torn(struct cut *c)
{
	struct kv_batch *first = kv_batch_new(c->state);

	kv_batch_put(first, KV_SMALL, key_partition(&c->key, c->p),
		     cut_pack(c, &c->partition.base));
	int rc = kv_write(c->state, first, false);
	kv_batch_free(&first);
	return rc < 0 ? rc : kv_write(c->state, c->batch, false);
}

int cut_write(struct cut *c)
{
	int rc = cut_resolve_bodies(c);

	if (rc < 0)
		return rc;
	put_partition(c);
	cut_history_sum(c);
	cut_flagging_put(c);
	kv_batch_clear(c->batch);
	overlay_fill(c->rows, c->batch);
	cut_put_shared(c);
	CRASH_POINT("flush.before-write");
	rc = mistake_active("torn-cut") ? write_torn(c) : kv_write(c->state, c->batch, false);
	if (rc == OK)
		CRASH_POINT("flush.written");
	return rc;
}

struct log_pos cut_applied(const struct cut *c)
{
	return (struct log_pos){ { c->partition.applied_seq }, c->partition.applied_version };
}

size_t cut_header_bytes(const struct cut *c)
{
	return c->header_bytes;
}

size_t cut_rows(const struct cut *c)
{
	return overlay_rows(c->rows);
}
