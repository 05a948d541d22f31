/* log_read.c: what stands in the logs is read: where each begins and ends, and its entries. Thread:
 * any; of struct log only what is fixed at open. */
#include "storage/base/err.h"
#include "storage/log/log_private.h"
#include "storage/log/log_repair.h"
#include "storage/log/log_row.h"

/* ---- what a partition's log holds ---- */

static int row_read(struct kv *kv, struct span key, size_t bytes, struct buf *b)
{
	int rc = kv_get(kv, NULL, KV_LOG, key, b);

	if (rc == ERR_NOT_FOUND)
		buf_reset(b);
	else if (rc < 0)
		return rc;
	else if (b->bytes != bytes)
		return ERR_CORRUPT;
	return OK;
}

static int last_row(void *data, struct span key, struct span value)
{
	struct log_pos *last = data;
	partition_id p;

	return log_key_entry_get(key, &p, &last->seq) && log_row_version(value, &last->version)
		       ? OK
		       : ERR_CORRUPT;
}

/* A longer one is of a later release, and says nothing to this one. */
static int config_read(struct kv *kv, partition_id p, struct buf *b, struct log_config *ret)
{
	struct key k;
	int rc = kv_get(kv, NULL, KV_LOG, log_key_config(&k, p), b);

	if (rc == ERR_NOT_FOUND || (rc == OK && b->bytes > sizeof(ret->at)))
		return OK;
	if (rc == OK) {
		memcpy(ret->at, b->at, b->bytes);
		ret->bytes = b->bytes;
	}
	return rc;
}

int log_bounds_read(struct kv *kv, partition_id p, struct buf *b, struct log_bounds *ret)
{
	struct key k[2];

	*ret = (struct log_bounds){ 0 };
	int rc = row_read(kv, log_key_version(&k[0], p), VERSION_BYTES, b);
	if (rc < 0)
		return rc;
	if (b->bytes > 0)
		ret->adopted = be64_get((const uint8_t *)b->at);
	rc = row_read(kv, log_key_base(&k[0], p), POS_BYTES, b);
	if (rc < 0)
		return rc;
	if (b->bytes > 0) {
		ret->base.seq.v = be64_get((const uint8_t *)b->at);
		ret->base.version = be64_get((const uint8_t *)b->at + 8);
	}
	rc = row_read(kv, log_key_generation(&k[0], p), GENERATION_BYTES, b);
	if (rc < 0)
		return rc;
	if (b->bytes > 0)
		ret->generation = be32_get((const uint8_t *)b->at);
	rc = config_read(kv, p, b, &ret->config);
	if (rc < 0)
		return rc;
	ret->last = ret->base;
	rc = kv_last(kv, KV_LOG,
		     log_entries_between(k, p, (log_seq){ ret->base.seq.v + 1 },
					 (log_seq){ UINT64_MAX }),
		     last_row, &ret->last);
	return rc == ERR_NOT_FOUND ? OK : rc;
}

/* ---- reading ---- */

struct reading {
	struct log *log;
	partition_id partition;
	uint64_t next; /* 0: any */
	bool began;
	bool *is_lost; /* NULL: an unreadable chunk is an error */
	int (*fn)(void *data, struct log_entry **e);
	void *data;
};

static int reading_row(void *data, struct span key, struct span value)
{
	struct reading *r = data;
	struct log_entry *e = NULL;
	partition_id p;
	log_seq seq;

	if (!log_key_entry_get(key, &p, &seq))
		return ERR_CORRUPT;
	if (r->next != 0 && seq.v != r->next)
		return r->began ? ERR_CORRUPT : ERR_NOT_FOUND;
	r->began = true;
	r->next = seq.v + 1;
	if (r->is_lost != NULL)
		*r->is_lost = false;
	int rc = log_row_get_despite_loss(value, p, seq, r->log->bulk, &e, r->is_lost);
	if (rc == OK)
		rc = r->fn(r->data, &e);
	else
		r->log->kv->unreadable = true;
	log_entry_unref(&e);
	return rc;
}

int log_read(struct log *l, partition_id p, log_seq from,
	     int (*fn)(void *data, struct log_entry **e), void *data)
{
	return log_read_despite_loss(l, p, from, NULL, fn, data);
}

/* NOLINTNEXTLINE(readability-non-const-parameter): reading_row() writes it */
int log_read_despite_loss(struct log *l, partition_id p, log_seq from, bool *is_lost,
			  int (*fn)(void *data, struct log_entry **e), void *data)
{
	struct reading r = {
		.log = l, .partition = p, .next = from.v, .is_lost = is_lost, .fn = fn, .data = data
	};
	struct bulk_reader reader;
	struct key k[2];

	if (l->bulk != NULL)
		bulk_enter(l->bulk, &reader);
	int rc = kv_iterate(l->kv, NULL, KV_LOG,
			    log_entries_between(k, p, from, (log_seq){ UINT64_MAX }), reading_row,
			    &r);
	if (l->bulk != NULL)
		bulk_leave(l->bulk, &reader);
	return rc;
}

struct walk {
	uint64_t next;
	int (*fn)(void *data, log_seq seq, struct span row);
	void *data;
};

static int walk_row(void *data, struct span key, struct span value)
{
	struct walk *w = data;
	partition_id p;
	log_seq seq;

	if (!log_key_entry_get(key, &p, &seq))
		return ERR_CORRUPT;
	if (seq.v != w->next)
		return ERR_NOT_FOUND;
	w->next++;
	return w->fn(w->data, seq, value);
}

int log_rows(struct log *l, partition_id p, log_seq after, log_seq last,
	     int (*fn)(void *data, log_seq seq, struct span row), void *data)
{
	struct walk w = { .next = after.v + 1, .fn = fn, .data = data };
	struct key k[2];

	if (after.v >= last.v)
		return OK;
	int rc = kv_iterate(l->kv, NULL, KV_LOG,
			    log_entries_between(k, p, (log_seq){ w.next }, (log_seq){ last.v + 1 }),
			    walk_row, &w);
	return rc == OK && w.next != last.v + 1 ? ERR_NOT_FOUND : rc;
}

static int take_row_version(void *version, log_seq seq, struct span row)
{
	(void)seq;
	return log_row_version(row, version) ? OK : ERR_CORRUPT;
}

int log_stored_version(struct log *l, partition_id p, log_seq seq, uint64_t *ret)
{
	return log_rows(l, p, (log_seq){ seq.v - 1 }, seq, take_row_version, ret);
}
