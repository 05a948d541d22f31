#include "storage/log/log_repair.h"

#include "storage/base/err.h"
#include "storage/log/log_private.h"

#include <assert.h>

int log_stored_bounds(struct log *l, partition_id p, struct log_bounds *ret)
{
	struct buf row = { 0 };
	int rc = log_bounds_read(l->kv, p, &row, ret);

	buf_free(&row);
	return rc;
}

void log_pin(struct log *l, partition_id p, log_seq seq)
{
	assert(p.v < l->partitions);
	atomic_store(&l->pins[p.v], seq.v);
}

/* Thread: the log writer, between two batches. */
static void on_repair_written(struct log_write *w, void *receiver)
{
	struct log *l = (struct log *)((char *)w - offsetof(struct log, repair));
	int rc = w->result;

	(void)receiver;
	if (rc == OK && !w->rewrite_bounds)
		rc = kv_renew(l->kv, l->renew_last);
	atomic_store(&l->repair_result, rc);
}

static void submit_repair(struct log *l, struct log_write w)
{
	assert(log_repair_result(l) != ERR_BUSY);
	atomic_store(&l->repair_result, ERR_BUSY);
	l->repair = w;
	l->repair.done = on_repair_written;
	log_submit(l, &l->repair);
}

void log_repair_bounds(struct log *l, partition_id p)
{
	submit_repair(l, (struct log_write){ .partition = p, .rewrite_bounds = true });
}

void log_repair_segments(struct log *l, uint32_t last)
{
	l->renew_last = last;
	submit_repair(l, (struct log_write){ .rewrite_bounds = false });
}

int log_repair_result(const struct log *l)
{
	return atomic_load(&l->repair_result);
}
