/* log.c: opens and closes the log, and passes writes to its writer (log_writer.c). What is read is
 * log_read.c's.
 *
 * Threads: `tracks`, `batch`, `held` are the writer's (before log_start(): the opener's); what
 * others read of it are atomics. */
#include "storage/log/log.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/log/log_bodies.h"
#include "storage/log/log_bulk.h"
#include "storage/log/log_hold.h"
#include "storage/log/log_private.h"
#include "storage/log/log_repair.h"
#include "storage/log/log_sizes.h"

#include <assert.h>
#include <stdlib.h>

static uint64_t counted(const _Atomic uint64_t *c)
{
	return atomic_load_explicit(c, memory_order_relaxed);
}

/* ---- what a partition's log holds ---- */

static int bounds_read_all(struct log *l)
{
	struct buf b = { 0 };
	int rc = OK;

	for (unsigned i = 0; rc == OK && i < l->partitions; i++)
		rc = log_bounds_read(l->kv, (partition_id){ (uint16_t)i }, &b,
				     &l->tracks[i].bounds);
	buf_free(&b);
	return rc;
}

static int note_stored_row(void *data, struct span key, struct span value)
{
	struct log *l = data;
	partition_id p;
	log_seq seq;

	if (log_key_entry_get(key, &p, &seq) && p.v < l->partitions) {
		log_bulk_found(l->chunks, p, seq, value);
		log_sizes_add(&l->sizes[p.v], seq, value.bytes);
	}
	return OK;
}

static int note_stored_rows(struct log *l)
{
	partition_id end = { (uint16_t)l->partitions };
	struct key k[2];
	int rc = kv_iterate(l->kv, NULL, KV_LOG,
			    (struct kv_range){ log_key_version(&k[0], (partition_id){ 0 }),
					       log_key_version(&k[1], end) },
			    note_stored_row, l);

	/* Without files, none depends on the unreadable rows. */
	return rc == ERR_CORRUPT && bulk_bytes(l->bulk) == 0 ? OK : rc;
}

void log_bounds(const struct log *l, partition_id p, struct log_bounds *ret)
{
	assert(p.v < l->partitions);
	*ret = l->tracks[p.v].bounds;
}

struct log_hold *log_hold_of(struct log *l)
{
	return l->hold;
}

/* ---- the doors ---- */

int log_open(struct kv *kv, struct marks *marks, struct bulk *b, unsigned partitions,
	     struct log **ret)
{
	struct log *l = mem_aligned(_Alignof(struct log), sizeof(*l));

	assert(partitions > 0 && partitions < UINT16_MAX);
	l->kv = kv;
	l->marks = marks;
	l->bulk = b;
	l->partitions = partitions;
	l->hold = log_hold_new(partitions);
	l->tracks = mem_zalloc(partitions, sizeof(l->tracks[0]));
	l->touched = mem_zalloc(partitions, sizeof(l->touched[0]));
	l->pins = mem_zalloc(partitions, sizeof(l->pins[0]));
	l->sizes = mem_zalloc(partitions, sizeof(l->sizes[0]));
	l->excess = mem_zalloc(partitions, sizeof(l->excess[0]));
	log_budget_set(l, (struct log_budget){ 100, UINT64_MAX, UINT64_MAX });
	for (unsigned i = 0; i < partitions; i++)
		atomic_init(&l->pins[i], UINT64_MAX);
	inbox_init(&l->inbox, INBOX_MAX_MESSAGES, l, NULL, NULL);
	l->batch = kv_batch_new(kv);
	l->chunks = log_bulk_new(b, partitions);
	l->bodies = log_bodies_new(l->chunks, partitions);
	int rc = b == NULL ? OK : note_stored_rows(l);

	if (rc == OK)
		rc = bounds_read_all(l);
	if (rc == OK)
		*ret = l;
	else
		log_close(&l);
	return rc;
}

void log_close(struct log **ret)
{
	struct log *l = *ret;

	if (l == NULL)
		return;
	log_writer_end(l);
	kv_batch_free(&l->batch);
	log_bodies_free(&l->bodies);
	log_bulk_close(&l->chunks);
	log_hold_free(&l->hold);
	for (unsigned i = 0; i < l->partitions; i++)
		log_sizes_clear(&l->sizes[i]);
	free(l->sizes);
	free((void *)(uintptr_t)l->excess);
	free(l->tracks);
	free(l->touched);
	free((void *)(uintptr_t)l->pins);
	free(l);
	*ret = NULL;
}

void log_write_prepare(struct log *l, struct log_write *w)
{
	(void)l;
	assert(w->done != NULL && w->partition.v < l->partitions);
	w->message = (struct message){ 0 };
	w->result = ERR_CLOSED;
}

struct inbox *log_inbox(struct log *l)
{
	return &l->inbox;
}

/* A chunk that no client awaits need not wake the writer if that is gathering a run already. */
void log_send(struct log *l, struct loop *from, struct log_write *w)
{
	if (w->count != 1 || !w->entries[0]->may_wait) {
		loop_send_forced(from, &l->inbox, &w->message);
		return;
	}
	loop_send_now(from, &l->inbox); /* LO3 */
	inbox_force_lazily(&l->inbox, &w->message, &l->has_parked);
}

void log_submit(struct log *l, struct log_write *w)
{
	log_write_prepare(l, w);
	inbox_force_one(&l->inbox, &w->message);
}

static void free_write(struct log_write *w, void *receiver)
{
	(void)receiver;
	free(w);
}

void log_resume_truncations(struct log *l)
{
	struct log_write *w = mem_alloc(sizeof(*w));

	*w = (struct log_write){ .done = free_write, .resume_truncations = true };
	log_submit(l, w);
}

bool log_is_full(const struct log *l)
{
	return atomic_load_explicit(&l->full, memory_order_relaxed) ||
	       log_bodies_is_full(l->bodies);
}

int log_failed(const struct log *l)
{
	return atomic_load_explicit(&l->error, memory_order_relaxed);
}

void log_figures(const struct log *l, struct log_figures *ret)
{
	*ret = (struct log_figures){
		.batches = counted(&l->batches),
		.sync_us = counted(&l->sync_us),
		.body_runs = log_bodies_runs(l->bodies),
		.writes = counted(&l->writes),
		.entries = counted(&l->entries),
		.bytes = counted(&l->bytes),
		.full_retries = counted(&l->full_retries),
		.disk_bytes = counted(&l->disk_bytes),
	};
}

uint64_t log_busy_since_ms(const struct log *l)
{
	uint64_t own = atomic_load_explicit(&l->busy_since_ms, memory_order_relaxed);
	uint64_t bodies = log_bodies_busy_since_ms(l->bodies);

	return own == 0 || (bodies != 0 && bodies < own) ? bodies : own;
}

void log_use_room(struct log *l, struct room *r)
{
	l->room = r;
}

void log_expect_loops(struct log *l, unsigned loops)
{
	assert(!l->started);
	l->pace.loops = loops;
}

void log_measure(struct log *l, struct histogram *fsync)
{
	l->fsync = fsync;
}
