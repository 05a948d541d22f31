/* log_batch.c: turns the writes into the rows of one batch, and tracks what they make of each
 * partition's log.
 *
 * Thread: the log writer. */
#include "storage/log/log_bulk.h"
#include "storage/log/log_hold.h"
#include "storage/log/log_private.h"
#include "storage/log/log_repair.h"
#include "storage/log/log_sizes.h"

#include <assert.h>

static void put_base(struct log *l, partition_id p, struct log_pos base)
{
	uint8_t value[POS_BYTES];
	struct key k;

	be64_put(value, base.seq.v);
	be64_put(value + 8, base.version);
	kv_batch_put(l->batch, KV_LOG, log_key_base(&k, p), span_of(value, sizeof(value)));
}

static void touch(struct log *l, partition_id p)
{
	struct track *t = &l->tracks[p.v];

	if (!t->marked)
		l->touched[l->touched_count++] = p.v;
	t->marked = true;
}

static void drop_entries(struct log *l, partition_id p, log_seq first, log_seq end)
{
	struct key k[2];

	if (first.v < end.v)
		kv_batch_delete_range(l->batch, KV_LOG, log_entries_between(k, p, first, end));
}

/* Whatever becomes of this batch, no later one gives the same number again. */
static void do_draw(struct log *l, struct log_write *w)
{
	struct log_bounds *b = &l->tracks[w->partition.v].bounds;
	uint8_t value[GENERATION_BYTES];
	struct key k;

	if (b->generation < w->generation)
		b->generation = w->generation;
	w->generation = ++b->generation;
	be32_put(value, w->generation);
	kv_batch_put(l->batch, KV_LOG, log_key_generation(&k, w->partition),
		     span_of(value, sizeof(value)));
}

static void do_adopt(struct log *l, const struct log_write *w)
{
	uint8_t value[VERSION_BYTES];
	struct key k;

	assert(w->adopt_version >= l->tracks[w->partition.v].bounds.adopted); /* I4 */
	be64_put(value, w->adopt_version);
	kv_batch_put(l->batch, KV_LOG, log_key_version(&k, w->partition),
		     span_of(value, sizeof(value)));
	if (w->adopt_config.bytes > 0)
		kv_batch_put(l->batch, KV_LOG, log_key_config(&k, w->partition),
			     span_of(w->adopt_config.at, w->adopt_config.bytes));
	if (w->adopt_config.bytes > 0)
		l->tracks[w->partition.v].bounds.config = w->adopt_config;
	l->tracks[w->partition.v].bounds.adopted = w->adopt_version;
	/* Who adopts serves what the log holds: a mark beyond it, or a damaged one, is over. */
	if (!w->keep_mark)
		touch(l, w->partition);
}

static void do_begin(struct log *l, const struct log_write *w)
{
	struct log_bounds *b = &l->tracks[w->partition.v].bounds;

	drop_entries(l, w->partition, (log_seq){ b->base.seq.v + 1 },
		     (log_seq){ b->last.seq.v + 1 });
	put_base(l, w->partition, w->base);
	log_bulk_drop(l->chunks, w->partition, (log_seq){ UINT64_MAX });
	log_sizes_clear(&l->sizes[w->partition.v]);
	b->base = w->base;
	b->last = w->base;
	l->tracks[w->partition.v].wanted_base = w->base;
	if (!w->keep_mark)
		touch(l, w->partition);
}

static void do_cut(struct log *l, const struct log_write *w)
{
	struct log_bounds *b = &l->tracks[w->partition.v].bounds;

	assert(w->cut_to.seq.v >= b->base.seq.v && w->cut_to.seq.v <= b->last.seq.v);
	drop_entries(l, w->partition, (log_seq){ w->cut_to.seq.v + 1 },
		     (log_seq){ b->last.seq.v + 1 });
	b->last = w->cut_to;
	log_sizes_cut(&l->sizes[w->partition.v], w->cut_to.seq);
	log_bulk_cut(l->chunks, w->partition, w->cut_to.seq);
	log_bulk_drop(l->chunks, w->partition, b->base.seq);
	if (!w->keep_mark)
		touch(l, w->partition);
}

static void do_append(struct log *l, struct log_entry *e, bool keep_mark)
{
	struct log_bounds *b = &l->tracks[e->partition.v].bounds;

	assert(e->seq.v == b->last.seq.v + 1 && e->version >= b->last.version); /* LO1 */
	log_bulk_put(l->chunks, l->batch, e);
	b->last = (struct log_pos){ e->seq, e->version };
	log_count(&l->bytes, e->bytes);
	size_t value_bytes = e->bytes - (e->place.file == 0 ? 0 : e->place.bytes);

	log_sizes_add(&l->sizes[e->partition.v], e->seq, value_bytes);
	l->added.entries++;
	l->added.row_bytes += value_bytes + LOG_ROW_OVERHEAD_BYTES;
	l->added.disk_bytes += e->bytes + LOG_ROW_OVERHEAD_BYTES;
	if (!keep_mark)
		touch(l, e->partition);
}

/* Up to the end of the log at most: a truncation can be overtaken by a new beginning. What is held
 * goes with a later one. */
static void do_truncate(struct log *l, partition_id p, struct log_pos wanted, bool ignore_hold)
{
	struct track *t = &l->tracks[p.v];
	struct log_bounds *b = &t->bounds;
	struct log_pos to = ignore_hold ? wanted : log_hold_limit(l->hold, p, wanted, l->room);

	if (wanted.seq.v > t->wanted_base.seq.v && wanted.seq.v <= b->last.seq.v)
		t->wanted_base = wanted;
	if (to.seq.v <= b->base.seq.v || to.seq.v > b->last.seq.v ||
	    to.seq.v > atomic_load(&l->pins[p.v]))
		return;
	if (to.version == 0 && log_stored_version(l, p, to.seq, &to.version) < 0)
		return;
	drop_entries(l, p, (log_seq){ b->base.seq.v + 1 }, (log_seq){ to.seq.v + 1 });
	put_base(l, p, to);
	log_bulk_drop(l->chunks, p, to.seq);
	log_sizes_truncate(&l->sizes[p.v], to.seq);
	b->base = to;
}

static void do_rewrite_bounds(struct log *l, partition_id p)
{
	const struct log_bounds *b = &l->tracks[p.v].bounds;
	uint8_t version[VERSION_BYTES], generation[GENERATION_BYTES];
	struct key k;

	be64_put(version, b->adopted);
	be32_put(generation, b->generation);
	put_base(l, p, b->base);
	kv_batch_put(l->batch, KV_LOG, log_key_version(&k, p), span_of(version, sizeof(version)));
	kv_batch_put(l->batch, KV_LOG, log_key_generation(&k, p),
		     span_of(generation, sizeof(generation)));
	kv_batch_put(l->batch, KV_LOG, log_key_config(&k, p),
		     span_of(b->config.at, b->config.bytes));
}

void log_batch_add(struct log *l, struct log_write *w)
{
	assert(w->partition.v < l->partitions);
	if (w->draw)
		do_draw(l, w);
	if (w->adopt_version != 0)
		do_adopt(l, w);
	if (w->begin)
		do_begin(l, w);
	if (w->cut)
		do_cut(l, w);
	for (size_t i = 0; i < w->count; i++) {
		assert(w->entries[i]->partition.v == w->partition.v);
		do_append(l, w->entries[i], w->keep_mark);
	}
	if (w->count > 0)
		log_pace_note(&l->pace, &l->tracks[w->partition.v].last_batch);
	if (w->is_saturated)
		log_pace_note_saturation(&l->pace);
	if (w->truncate)
		do_truncate(l, w->partition, w->truncate_to, w->ignore_hold);
	for (unsigned i = 0; w->resume_truncations && i < l->partitions; i++)
		do_truncate(l, (partition_id){ (uint16_t)i }, l->tracks[i].wanted_base, false);
	if (w->rewrite_bounds)
		do_rewrite_bounds(l, w->partition);
	log_count(&l->writes, 1);
	log_count(&l->entries, w->count);
}
