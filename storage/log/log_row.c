#include "storage/log/log_row.h"

#include "storage/base/err.h"
#include "storage/kv/keys.h"

#include <assert.h>

enum { VERSION_BYTES = 8, APART_BYTES = VERSION_BYTES + BULK_PLACE_BYTES + 4 };
static const uint64_t apart = UINT64_C(1) << 63;

void log_row_put(struct kv_batch *to, const struct log_entry *e, bool is_apart, struct buf *memory)
{
	struct key k;
	struct span key = log_key_entry(&k, e->partition, e->seq);
	uint8_t head[APART_BYTES];
	struct span chunk;

	assert(e->version < apart);
	if (!is_apart || !log_entry_chunk(e, &chunk)) {
		be64_put(head, e->version);
		kv_batch_put2(to, KV_LOG, key, span_of(head, VERSION_BYTES), log_entry_span(e));
		return;
	}
	assert(e->place.file != 0 && e->place.bytes == chunk.bytes);
	size_t before = (size_t)(chunk.at - (const char *)e->at), end = before + chunk.bytes;

	be64_put(head, e->version | apart);
	bulk_place_put(head + VERSION_BYTES, &e->place);
	be32_put(head + VERSION_BYTES + BULK_PLACE_BYTES, (uint32_t)before);
	buf_reset(memory);
	buf_put(memory, e->at, before);
	buf_put(memory, e->at + end, e->bytes - end);
	kv_batch_put2(to, KV_LOG, key, span_of(head, sizeof(head)), buf_span(memory));
}

bool log_row_version(struct span value, uint64_t *ret)
{
	if (value.bytes < VERSION_BYTES)
		return false;
	*ret = be64_get((const uint8_t *)value.at) & ~apart;
	return true;
}

bool log_row_place(struct span value, struct bulk_place *ret)
{
	return value.bytes >= APART_BYTES && (be64_get((const uint8_t *)value.at) & apart) != 0 &&
	       bulk_place_get(span_of(value.at + VERSION_BYTES, BULK_PLACE_BYTES), ret);
}

static int chunk_get(struct log_entry *e, struct span value, struct bulk *b, bool *ret_is_lost)
{
	const char *rest = value.at + APART_BYTES;
	size_t before = be32_get((const uint8_t *)rest - 4), bytes = value.bytes - APART_BYTES;

	if ((b == NULL && ret_is_lost == NULL) || before > bytes)
		return ERR_CORRUPT;
	memcpy(e->at, rest, before);
	memcpy(e->at + before + e->place.bytes, rest + before, bytes - before);
	atomic_store(&e->placed, true);
	int rc = b == NULL ? ERR_IO : bulk_read(b, &e->place, e->at + before);

	if (ret_is_lost == NULL || (rc != ERR_CORRUPT && rc != ERR_IO))
		return rc;
	memset(e->at + before, 0, e->place.bytes);
	*ret_is_lost = true;
	return OK;
}

int log_row_get(struct span value, partition_id p, log_seq seq, struct bulk *b,
		struct log_entry **ret)
{
	return log_row_get_despite_loss(value, p, seq, b, ret, NULL);
}

int log_row_get_despite_loss(struct span value, partition_id p, log_seq seq, struct bulk *b,
			     struct log_entry **ret, bool *ret_is_lost)
{
	struct bulk_place place;
	uint64_t version;

	if (!log_row_version(value, &version))
		return ERR_CORRUPT;
	if ((be64_get((const uint8_t *)value.at) & apart) == 0) {
		*ret = log_entry_new(
			p, seq, version,
			span_of(value.at + VERSION_BYTES, value.bytes - VERSION_BYTES));
		return OK;
	}
	if (!log_row_place(value, &place))
		return ERR_CORRUPT;
	struct log_entry *e =
		log_entry_alloc(p, seq, version, value.bytes - APART_BYTES + place.bytes);
	e->place = place;
	int rc = chunk_get(e, value, b, ret_is_lost);
	if (rc == OK)
		*ret = e;
	else
		log_entry_unref(&e);
	return rc;
}
