/* census.c: one function per table that takes a row into its array. */
#include "storage/check/census.h"

#include "proto/op.pb-c.h"
#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/err.h"
#include "storage/base/flag_bits.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/printable.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/state/audit_rows.h"
#include "storage/state/body_inventory.h"
#include "storage/state/cold_rows.h"
#include "storage/state/flaggings.h"
#include "storage/state/generation.h"
#include "storage/state/receipt_rows.h"

#include <assert.h>
#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

enum { FINDING_MAX_BYTES = 400 };

void census_say(struct census *c, const char *fmt, ...)
{
	char text[FINDING_MAX_BYTES];
	va_list args;
	int n = snprintf(text, sizeof(text), "partition %u: ", c->p.partition.v);

	va_start(args, fmt);
	vsnprintf(text + n, sizeof(text) - (size_t)n, fmt, args);
	va_end(args);
	char *printable = printable_text(text, false); /* users choose the names in it */

	c->findings++;
	c->finding(c->data, printable);
	g_free(printable);
}

static void *list_add(struct census_list *l, size_t size)
{
	if (l->count == l->capacity) {
		l->capacity = l->capacity == 0 ? 64 : 2 * l->capacity;
		l->at = mem_resize(l->at, l->capacity, size);
	}
	return (char *)l->at + size * l->count++;
}

#define ADD(list, type) ((struct type *)list_add(&(list), sizeof(struct type)))

/* ---- small ---- */

/* Each returns false if the row cannot be decoded. */

static bool take_partition(struct census *c, struct span value)
{
	const Tm__PartitionRow *row = row_partition(value, &c->arena);

	if (row == NULL)
		return false;
	c->partition = *row;
	c->has_partition = true;
	return true;
}

static bool take_account(struct census *c, const struct key_parts *k, struct span value)
{
	const Tm__AccountRow *row = row_account(value, &c->arena);

	if (row == NULL || !span_eq(span_str(row->name), k->name))
		return false;
	*ADD(c->accounts, census_account) =
		(struct census_account){ { row->id }, span_str(row->name) };
	return true;
}

static bool take_usage(struct census *c, const struct key_parts *k, struct span value)
{
	const Tm__UsageRow *row = row_usage(value, &c->arena);

	if (row == NULL)
		return false;
	*ADD(c->usages, census_usage) =
		(struct census_usage){ k->account, row->bytes, row->messages, row->number };
	return true;
}

static bool take_purge(struct census *c, const struct key_parts *k, struct span value)
{
	const Tm__PurgeRow *row = row_purge(value, &c->arena);

	if (row == NULL)
		return false;
	*ADD(c->purges, census_purge) =
		(struct census_purge){ k->account, k->mailbox, row->number };
	return true;
}

static bool take_mailbox(struct census *c, const struct key_parts *k, struct span value)
{
	const Tm__MailboxRow *row = row_mailbox(value, &c->arena);

	if (row == NULL || row->id != k->mailbox.v)
		return false;
	*ADD(c->mailboxes, census_mailbox) =
		(struct census_mailbox){ k->account, k->mailbox, span_str(row->name),
					 row->uidvalidity, (row->special_use & USE_KEPT) != 0 };
	return true;
}

static bool take_counters(struct census *c, const struct key_parts *k, struct span value)
{
	const Tm__CountersRow *row = row_counters(value, &c->arena);

	if (row == NULL)
		return false;
	*ADD(c->counters, census_counters) =
		(struct census_counters){ k->account, k->mailbox, row };
	return true;
}

static bool take_dedup(struct census *c, struct span value)
{
	const Tm__DedupRow *row = row_dedup(value, &c->arena);

	return row != NULL &&
	       (row->withdrawn || decode_arena(&tm__op_result__descriptor, &c->arena,
					       span_of(row->result.data, row->result.len)) != NULL);
}

static bool take_outbox(struct census *c, struct span value)
{
	const Tm__OutboxRow *row = row_outbox(value, &c->arena);

	return row != NULL && row->account != 0 && row->uids.len > 0;
}

static bool take_directory(struct census *c, struct span value)
{
	const Tm__DirectoryRow *row = row_directory(value, &c->arena);

	return row != NULL && row->version != 0;
}

static bool take_vanished(struct census *c, const struct key_parts *k, struct span value)
{
	*ADD(c->vanished, census_vanished) =
		(struct census_vanished){ k->mailbox, k->modseq, arena_copy(&c->arena, value) };
	return true;
}

static bool take_candidate(struct census *c, const struct key_parts *k, struct span value)
{
	struct census_candidate *to = ADD(c->candidates, census_candidate);

	to->guid = k->guid;
	return candidate_row_get(value, &to->row) == OK;
}

static bool take_metadata(struct census *c, const struct key_parts *k, struct span value)
{
	*ADD(c->metadata, census_metadata) = (struct census_metadata){ k->account, k->mailbox };
	return row_metadata(value, &c->arena) != NULL && k->name.bytes > 0;
}

static bool take_note(struct census *c, const struct key_parts *k, struct span value)
{
	const Tm__NoteRow *row = row_note(value, &c->arena);

	if (row == NULL || k->name.bytes == 0)
		return false;
	*ADD(c->notes, census_note) =
		(struct census_note){ k->mailbox, k->uid,
				      NOTE_OVERHEAD_BYTES + k->name.bytes + row->value.len,
				      row->modseq, k->reader != READER_ALL };
	return true;
}

static bool take_owned(struct census *c, const struct key_parts *k, struct span value)
{
	*ADD(c->owned, census_owned) = (struct census_owned){ k->account, k->table };
	if (k->table == TABLE_TOMBSTONE)
		return row_tombstone(value, &c->arena) != NULL;
	if (k->table == TABLE_QUOTA)
		return row_quota(value, &c->arena) != NULL;
	if (k->table == TABLE_SHARE)
		return row_share(value, &c->arena) != NULL;
	if (k->table == TABLE_RECEIPT)
		return receipt_row_get(value, &(struct receipt_row){ 0 }) == OK;
	return value.bytes == (k->table == TABLE_THREADREF ? 8 : 0);
}

static void end_history(struct census *c)
{
	if (c->history.said != c->history.found)
		census_say(
			c,
			"the history of account %llu has %llu bytes, but its recorded size is %llu",
			(unsigned long long)c->history.account,
			(unsigned long long)c->history.found, (unsigned long long)c->history.said);
	c->history = (struct census_history){ 0 };
}

static bool take_history(struct census *c, const struct key_parts *k, struct span value)
{
	const Tm__HistoryRow *row = row_history(value, &c->arena);

	if (row == NULL)
		return false;
	if (k->account.v != c->history.account) {
		end_history(c);
		c->history.account = k->account.v;
		*ADD(c->owned, census_owned) = (struct census_owned){ k->account, k->table };
	}
	if (k->modseq.v == 0)
		c->history.said = row->bytes;
	else
		c->history.found += value.bytes + HISTORY_ROW_OVERHEAD_BYTES;
	return (k->modseq.v == 0) == (row->n_events == 0);
}

static bool take_departure(struct census *c, const struct key_parts *k, struct span value)
{
	const Tm__DepartureRow *row = row_departure(value, &c->arena);

	if (k->modseq.v == 0) /* each account has one */
		*ADD(c->owned, census_owned) = (struct census_owned){ k->account, k->table };
	return row != NULL && (row->when == 0) == (k->modseq.v == 0);
}

static bool take_rights(struct census *c, const struct key_parts *k, struct span value)
{
	const Tm__RightsRow *row = row_rights(value, &c->arena);

	*ADD(c->rights, census_rights) = (struct census_rights){ k->account, k->mailbox };
	return row != NULL && row->n_entries > 0;
}

static bool take_own(struct census *c, const struct key_parts *k, struct span value)
{
	const Tm__OwnRow *row = row_own(value, &c->arena);

	*ADD(c->own, census_own) = (struct census_own){ k->mailbox, k->chunk };
	return row != NULL && row->runs.len > 0;
}

/* ---- message, flags, body ---- */

static bool take_message(struct census *c, const struct key_parts *k, struct span value)
{
	struct census_message *to = ADD(c->messages, census_message);

	to->mailbox = k->mailbox;
	to->uid = k->uid;
	return message_info_decode(value, &to->info) == OK;
}

static void take_slot(struct census *c, mailbox_id m, uint16_t slot)
{
	const struct census_slot *seen = c->slots.at;

	/* Few different ones in a mailbox: looked for from the newest. */
	for (size_t i = c->slots.count; i > 0 && seen[i - 1].mailbox.v == m.v; i--)
		if (seen[i - 1].slot == slot)
			return;
	*ADD(c->slots, census_slot) = (struct census_slot){ m, slot };
}

static bool take_flags(struct census *c, const struct key_parts *k, struct span value)
{
	if (flags_row_get(value, &c->row) < 0)
		return false;
	*ADD(c->flags, census_flags) = (struct census_flags){ k->mailbox, k->uid, c->row.modseq,
							      c->row.size, c->row.system };
	for (uint32_t i = 0; i < c->row.count; i++)
		take_slot(c, k->mailbox, c->row.slots[i]);
	return true;
}

static bool take_chunk(struct census_list *l, const struct key_parts *k, struct span value)
{
	struct census_body *to = l->count == 0 ? NULL : (struct census_body *)l->at + l->count - 1;

	if (to == NULL || !guid_eq(to->guid, k->guid)) {
		to = ADD(*l, census_body);
		*to = (struct census_body){ .guid = k->guid };
	}
	to->gap = to->gap || k->chunk != to->chunks;
	to->short_chunk =
		to->short_chunk || to->bytes != (uint64_t)to->chunks * MESSAGE_CHUNK_BYTES;
	to->chunks++;
	to->bytes += value.bytes;
	return value.bytes > 0 && value.bytes <= MESSAGE_CHUNK_BYTES;
}

static bool take_location(struct census *c, const struct key_parts *k, struct span value)
{
	arena_reset(&c->scratch);
	const Tm__ColdRow *row = row_cold(value, &c->scratch);

	if (row == NULL)
		return false;
	struct census_location *to = ADD(c->locations, census_location);

	*to = (struct census_location){
		.guid = k->guid,
		.pack.store = arena_strdup(&c->arena, span_str(row->pack->store)),
		.size = row->size,
		.offset = row->offset,
		.packed_bytes = cold_row_packed_bytes(row),
	};
	memcpy(to->pack.id.b, row->pack->id.data, sizeof(to->pack.id.b));
	return row->header.len == 0 ||
	       cold_row_header_matches(row, span_of(row->header.data, row->header.len));
}

static bool take_pack(struct census *c, const struct key_parts *k, struct span value)
{
	arena_reset(&c->scratch);
	const Tm__PackRow *row = row_pack(value, &c->scratch);

	if (row == NULL || !pack_name_is_valid(pack_name_of_key(k, &c->scratch)))
		return false;
	*ADD(c->packs, census_pack) =
		(struct census_pack){ { k->guid, arena_strdup(&c->arena, k->name) }, *row };
	return true;
}

static bool take_audit(struct census *c, const struct key_parts *k, struct span value)
{
	arena_reset(&c->scratch);
	if (k->modseq.v != 0)
		return row_audit(value, &c->scratch) != NULL;
	if (k->account.v != 0)
		*ADD(c->owned, census_owned) = (struct census_owned){ k->account, k->table };
	return value.bytes == AUDIT_COUNT_BYTES;
}

static bool take_flagging(struct span value)
{
	struct arena a;

	arena_init(&a);
	struct flaggings f = { .arena = &a };
	bool good = flaggings_load(&f, value) == OK;
	flaggings_free(&f);
	arena_free(&a);
	return good;
}

static bool take(struct census *c, const struct key_parts *k, struct span value)
{
	switch (k->table) {
	case TABLE_POINTER: return generation_pointer_get(value, &(struct generation_pointer){ 0 });
	case TABLE_PARTITION: return take_partition(c, value);
	case TABLE_ACCOUNT: return take_account(c, k, value);
	case TABLE_USAGE: return take_usage(c, k, value);
	case TABLE_MAILBOX: return take_mailbox(c, k, value);
	case TABLE_COUNTERS: return take_counters(c, k, value);
	case TABLE_KEYWORD:
		*ADD(c->keywords, census_keyword) = (struct census_keyword){ k->mailbox, k->slot };
		return value.bytes > 0 && value.bytes <= KEYWORD_MAX_BYTES;
	case TABLE_RIGHTS: return take_rights(c, k, value);
	case TABLE_SHARE:
	case TABLE_SUBSCRIPTION:
	case TABLE_TOMBSTONE:
	case TABLE_QUOTA:
	case TABLE_RECEIPT:
	case TABLE_THREADREF: return take_owned(c, k, value);
	case TABLE_DEDUP: return take_dedup(c, value);
	case TABLE_OUTBOX: return take_outbox(c, value);
	case TABLE_DIRECTORY: return take_directory(c, value);
	case TABLE_VANISHED: return take_vanished(c, k, value);
	case TABLE_BODYREF:
		*ADD(c->bodyrefs, census_bodyref) =
			(struct census_bodyref){ k->guid, k->mailbox, k->uid };
		return value.bytes == 0;
	case TABLE_CANDIDATE: return take_candidate(c, k, value);
	case TABLE_PURGE: return take_purge(c, k, value);
	case TABLE_MESSAGE: return take_message(c, k, value);
	case TABLE_FLAGS: return take_flags(c, k, value);
	case TABLE_BODY: return take_chunk(&c->bodies, k, value);
	case TABLE_SHAPE: return take_chunk(&c->shapes, k, value);
	case TABLE_METADATA: return take_metadata(c, k, value);
	case TABLE_NOTE: return take_note(c, k, value);
	case TABLE_OWN: return take_own(c, k, value);
	case TABLE_VISITOR: return row_visitor(value, &c->arena) != NULL;
	case TABLE_HISTORY: return take_history(c, k, value);
	case TABLE_AUDIT: return take_audit(c, k, value);
	case TABLE_DEPARTURE: return take_departure(c, k, value);
	case TABLE_COLD: return take_location(c, k, value);
	case TABLE_PACK: return take_pack(c, k, value);
	case TABLE_FLAGGING:
	case TABLE_FLAG_LOG:
		*ADD(c->owned, census_owned) = (struct census_owned){ k->account, k->table };
		return take_flagging(value);
	}
	return false;
}

static struct span location_without_header(struct census *c, struct span value)
{
	Tm__ColdRow *row = row_cold(value, &c->scratch);

	assert(row != NULL);
	row->header.len = 0;
	return encode_arena(&c->scratch, &row->base);
}

/* The digest omits what may differ between correct replicas: the generation; the value of a
 * candidate, whose time depends on the flush batches if the leader's clock has gone back; and the
 * optional header in a location, for which its checksum stands. */
static void add_to_digest(struct census *c, enum table table, struct span key, struct span value)
{
	if (table == TABLE_POINTER)
		return;
	assert(key.bytes > KEY_GENERATION_BYTES);
	c->digest = XXH3_64bits_withSeed(key.at + KEY_GENERATION_BYTES,
					 key.bytes - KEY_GENERATION_BYTES, c->digest);
	if (table == TABLE_COLD)
		value = location_without_header(c, value);
	if (table != TABLE_CANDIDATE)
		c->digest = XXH3_64bits_withSeed(value.at, value.bytes, c->digest);
}

struct reading {
	struct census *c;
	enum kv_family family;
	struct kv *state;
};

static int take_row(void *data, struct span key, struct span value)
{
	struct reading *r = data;
	struct key_parts k = { 0 };
	uint32_t generation = r->c->p.generation;

	if (!key_get(key, &k) || table_family(k.table) != r->family)
		census_say(r->c, "unknown key of %zu bytes in column family %d", key.bytes,
			   (int)r->family);
	else if (k.p.generation != (k.table == TABLE_POINTER ? 0 : generation))
		census_say(r->c,
			   "a row of table %s belongs to generation %u, which is not the "
			   "partition's current generation",
			   table_name(k.table), k.p.generation);
	else if (!take(r->c, &k, value))
		census_say(
			r->c,
			"a row of table %s cannot be decoded (account %llu, mailbox %llu, uid %u)",
			table_name(k.table), (unsigned long long)k.account.v,
			(unsigned long long)k.mailbox.v, k.uid.v);
	else
		add_to_digest(r->c, k.table, key, value);
	return OK;
}

/* An unreadable chunk that no message needs is no damage: its body is about to be collected. */
static int take_placed_chunk(void *data, struct span key, const struct bulk_place *place)
{
	struct reading *r = data;
	struct buf chunk = { 0 };
	struct key_parts k;
	int rc = kv_get_place(r->state, key, place, &chunk);

	if (rc == OK)
		rc = take_row(r, key, buf_span(&chunk));
	else if (rc == ERR_CORRUPT && key_get(key, &k) && k.p.generation == r->c->p.generation &&
		 body_inventory_needs(&(struct body_rows){ r->state, NULL, r->c->p }, key) == 0)
		rc = OK;
	buf_free(&chunk);
	return rc;
}

static int take_family(struct reading *r, struct kv_range range)
{
	struct kv_snapshot *snapshot = NULL;

	if (r->family != KV_BODY || !kv_has_bulk(r->state))
		return kv_iterate(r->state, NULL, r->family, range, take_row, r);
	int rc = kv_snapshot(r->state, &snapshot);

	if (rc == OK)
		rc = kv_bulk_stored(r->state, snapshot, range, take_row, take_placed_chunk, r);
	kv_release(r->state, &snapshot);
	return rc;
}

int census_read(struct kv *state, struct pgen p, void (*finding)(void *data, const char *text),
		void *data, struct census *c)
{
	uint8_t lo[2];
	uint8_t hi[2];
	int rc = OK;

	*c = (struct census){ .p = p, .finding = finding, .data = data };
	arena_init(&c->arena);
	arena_init(&c->scratch);
	tm__partition_row__init(&c->partition);
	be16_put(lo, p.partition.v);
	be16_put(hi, (uint16_t)(p.partition.v + 1));
	for (int f = 0; rc == OK && f < KV_FAMILIES; f++) {
		struct reading r = { c, (enum kv_family)f, state };

		rc = take_family(&r, (struct kv_range){ span_of(lo, 2), span_of(hi, 2) });
	}
	end_history(c);
	if (rc < 0)
		census_free(c);
	return rc;
}

void census_free(struct census *c)
{
	struct census_list *const lists[] = {
		&c->accounts, &c->usages,    &c->mailboxes,  &c->counters, &c->purges, &c->keywords,
		&c->vanished, &c->bodyrefs,  &c->candidates, &c->messages, &c->flags,  &c->slots,
		&c->bodies,   &c->shapes,    &c->owned,      &c->metadata, &c->rights, &c->notes,
		&c->own,      &c->locations, &c->packs
	};

	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++)
		free(lists[i]->at);
	arena_free(&c->arena);
	arena_free(&c->scratch);
}
