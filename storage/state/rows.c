/* rows.c: values to and from bytes. What comes from a disk may be anything: nothing here asserts on
 * bytes. */
#include "storage/state/rows.h"

#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/err.h"

#include <assert.h>

static void *row_unpack(const ProtobufCMessageDescriptor *d, struct span bytes, struct arena *a)
{
	return decode_arena(d, a, bytes);
}

Tm__PartitionRow *row_partition(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__partition_row__descriptor, bytes, a);
}

Tm__AccountRow *row_account(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__account_row__descriptor, bytes, a);
}

Tm__UsageRow *row_usage(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__usage_row__descriptor, bytes, a);
}

Tm__QuotaRow *row_quota(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__quota_row__descriptor, bytes, a);
}

Tm__MailboxRow *row_mailbox(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__mailbox_row__descriptor, bytes, a);
}

Tm__CountersRow *row_counters(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__counters_row__descriptor, bytes, a);
}

Tm__DedupRow *row_dedup(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__dedup_row__descriptor, bytes, a);
}

Tm__DepartureRow *row_departure(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__departure_row__descriptor, bytes, a);
}

Tm__PurgeRow *row_purge(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__purge_row__descriptor, bytes, a);
}

Tm__RightsRow *row_rights(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__rights_row__descriptor, bytes, a);
}

Tm__OwnRow *row_own(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__own_row__descriptor, bytes, a);
}

Tm__ShareRow *row_share(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__share_row__descriptor, bytes, a);
}

Tm__OutboxRow *row_outbox(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__outbox_row__descriptor, bytes, a);
}

Tm__DirectoryRow *row_directory(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__directory_row__descriptor, bytes, a);
}

Tm__Visitor *row_visitor(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__visitor__descriptor, bytes, a);
}

Tm__AuditEntry *row_audit(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__audit_entry__descriptor, bytes, a);
}

Tm__HistoryRow *row_history(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__history_row__descriptor, bytes, a);
}

Tm__FlaggingRow *row_flagging(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__flagging_row__descriptor, bytes, a);
}

Tm__TombstoneRow *row_tombstone(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__tombstone_row__descriptor, bytes, a);
}

Tm__MetadataRow *row_metadata(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__metadata_row__descriptor, bytes, a);
}

bool row_in_group(const Tm__AccountRow *row, const char *group)
{
	for (size_t i = 0; i < row->n_groups; i++)
		if (strcmp(row->groups[i], group) == 0)
			return true;
	return false;
}

Tm__NoteRow *row_note(struct span bytes, struct arena *a)
{
	return row_unpack(&tm__note_row__descriptor, bytes, a);
}

int message_info_of_row(const Tm__MessageRow *row, struct message_info *ret)
{
	if (row->guid.len != sizeof(ret->guid.b))
		return ERR_CORRUPT;
	*ret = (struct message_info){ .size = row->size,
				      .internaldate = row->internaldate,
				      .zone = row->zone,
				      .savedate = row->savedate,
				      .thread = row->thread,
				      .chunks = row->chunks,
				      .shape_chunks = row->shape_chunks,
				      .came = row->came };
	memcpy(ret->guid.b, row->guid.data, sizeof(ret->guid.b));
	return OK;
}

void message_info_to_row(const struct message_info *m, Tm__MessageRow *row)
{
	tm__message_row__init(row);
	row->guid.len = sizeof(m->guid.b);
	memcpy(&row->guid.data, &(const uint8_t *){ m->guid.b }, sizeof(row->guid.data));
	row->size = m->size;
	row->internaldate = m->internaldate;
	row->zone = m->zone;
	row->savedate = m->savedate;
	row->thread = m->thread;
	row->chunks = m->chunks;
	row->shape_chunks = m->shape_chunks;
	row->came = m->came;
}

/* A row is some 60 bytes; unpacking it never leaves these. */
struct small_memory {
	ProtobufCAllocator pb;
	size_t used;
	_Alignas(16) uint8_t at[1024];
};

static void *small_alloc(void *data, size_t bytes)
{
	struct small_memory *m = data;
	size_t rounded = (bytes + 15) & ~(size_t)15;

	if (rounded < bytes || rounded > sizeof(m->at) - m->used)
		return NULL; /* unpacking fails: not a row of ours */
	void *at = m->at + m->used;
	m->used += rounded;
	return at;
}

static void small_free(void *data, void *at)
{
	(void)data;
	(void)at;
}

int message_info_decode(struct span bytes, struct message_info *ret)
{
	struct small_memory m = { .pb = { small_alloc, small_free, &m } };
	const Tm__MessageRow *row =
		tm__message_row__unpack(&m.pb, bytes.bytes, (const uint8_t *)bytes.at);

	return row == NULL ? ERR_CORRUPT : message_info_of_row(row, ret);
}

void message_info_put(struct buf *out, const struct message_info *m)
{
	Tm__MessageRow row;

	message_info_to_row(m, &row);
	encode_buf(out, &row.base);
}

size_t flags_row_put(uint8_t out[static FLAGS_ROW_MAX_BYTES], const struct flags_row *r)
{
	uint8_t *at = out;
	uint32_t before = 0;

	assert(r->count <= MAILBOX_KEYWORDS_MAX && r->system <= UINT8_MAX);
	at += varint_put(at, r->modseq);
	at += varint_put(at, r->size);
	*at++ = (uint8_t)r->system;
	at += varint_put(at, r->count);
	for (uint32_t i = 0; i < r->count; i++) {
		assert(r->slots[i] < MAILBOX_KEYWORDS_MAX && (i == 0 || r->slots[i] > before));
		at += varint_put(at, r->slots[i] - before);
		before = r->slots[i];
	}
	return (size_t)(at - out);
}

/* The slots; `at` stands behind their count. */
static int slots_get(const uint8_t *at, const uint8_t *end, struct flags_row *ret)
{
	uint64_t slot = 0;

	for (uint32_t i = 0; i < ret->count; i++) {
		uint64_t more;

		if (!varint_get(&at, end, &more) || (i > 0 && more == 0) ||
		    more >= MAILBOX_KEYWORDS_MAX || (slot += more) >= MAILBOX_KEYWORDS_MAX)
			return ERR_CORRUPT;
		ret->slots[i] = (uint16_t)slot;
	}
	return at == end ? OK : ERR_CORRUPT;
}

int flags_row_get(struct span bytes, struct flags_row *ret)
{
	const uint8_t *at = (const uint8_t *)bytes.at;
	const uint8_t *end = at + bytes.bytes;
	uint64_t size;
	uint64_t count;

	if (!varint_get(&at, end, &ret->modseq) || !varint_get(&at, end, &size) || at == end ||
	    size > UINT32_MAX)
		return ERR_CORRUPT;
	ret->size = (uint32_t)size;
	ret->system = *at++;
	if (!varint_get(&at, end, &count) || count > MAILBOX_KEYWORDS_MAX)
		return ERR_CORRUPT;
	ret->count = (uint32_t)count;
	return slots_get(at, end, ret);
}

size_t candidate_row_put(uint8_t out[static CANDIDATE_ROW_MAX_BYTES], const struct candidate_row *r)
{
	size_t n = varint_put(out, (uint64_t)r->when);

	n += varint_put(out + n, r->chunks);
	n += varint_put(out + n, r->shape_chunks);
	if (r->uploader == 0 && !r->is_job)
		return n;
	return n + varint_put(out + n, r->uploader); /* 0 stands for a job */
}

int candidate_row_get(struct span bytes, struct candidate_row *ret)
{
	const uint8_t *at = (const uint8_t *)bytes.at;
	const uint8_t *end = at + bytes.bytes;
	uint64_t when;
	uint64_t chunks;
	uint64_t shape_chunks;
	uint64_t uploader = 0;

	if (!varint_get(&at, end, &when) || !varint_get(&at, end, &chunks) ||
	    !varint_get(&at, end, &shape_chunks) || chunks > UINT32_MAX ||
	    shape_chunks > UINT32_MAX)
		return ERR_CORRUPT;
	bool has_uploader = at != end;

	if (has_uploader && (!varint_get(&at, end, &uploader) || at != end))
		return ERR_CORRUPT;
	*ret = (struct candidate_row){ (int64_t)when, (uint32_t)chunks, (uint32_t)shape_chunks,
				       uploader, has_uploader && uploader == 0 };
	return OK;
}
