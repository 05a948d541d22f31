#include "replication/snapshot/snapshot_installer.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/datadir/db.h"
#include "storage/index/index_copy.h"
#include "storage/state/generation.h"

#include <assert.h>
#include <stdlib.h>

enum installer_step { STEP_DRAW, STEP_POINT, STEP_LOG, STEP_FINISH, STEP_DONE };

struct snapshot_installer {
	struct snapshot_work work; /* first */
	struct log_write write;
	struct snapshot_installer_options o;
	struct pgen old;
	log_seq old_seq;
	enum installer_step step;
	bool writing; /* the log writer has `write` */
	int result;
	Tm__PartitionRow row;
};

static struct snapshot_installer *installer_of(struct snapshot_work *w)
{
	return (struct snapshot_installer *)w;
}

static struct snapshot_installer *installer_of_write(struct log_write *w)
{
	return (struct snapshot_installer *)((char *)w -
					     offsetof(struct snapshot_installer, write));
}

/* ---- steps, on reader threads ---- */

/* What is pending is in the log, and covered by what is installed. */
static void quiet(struct snapshot_installer *i)
{
	struct db *db = i->o.ways.db;

	if (i->o.flush->state != NULL)
		flusher_unregister(db->flusher, i->o.flush);
	young_clear(db->young, i->o.ways.partition);
}

static void run_point(struct snapshot_work *w)
{
	struct snapshot_installer *i = installer_of(w);

	quiet(i);
	i->old_seq = generation_least_seq(i->o.ways.db->state_kv, i->old);
	if ((i->old_seq.v == 0 && i->o.has_log) || i->o.index != NULL) /* ER5 */
		i->old_seq.v = 1;
	i->result = generation_install(i->o.ways.db->state_kv, i->o.to, i->o.pos);
}

static int register_again(struct snapshot_installer *i)
{
	struct flush_partition *f = i->o.flush;

	f->p = i->o.to;
	atomic_store(&f->error, OK);
	atomic_store(&f->pending_bytes, 0);
	atomic_store(&f->persisted_seq, i->o.pos.seq.v);
	return flusher_register(i->o.ways.db->flusher, f);
}

static int read_row(struct snapshot_installer *i)
{
	struct store_snapshot *s = NULL;
	int rc = store_snapshot_open(i->o.ways.db->store, &s);

	if (rc == OK)
		rc = store_partition(s, i->o.ways.partition, &i->row);
	store_snapshot_close(&s);
	return rc;
}

/* The eraser must know of both copies before it sees the switch, and needs a pass after the
 * deletion. */
static void report_copies(const struct snapshot_installer *i)
{
	deletions_add_copy_at(i->o.ways.db->deletions, i->o.ways.partition, i->old_seq);
	deletions_add_copy_at(i->o.ways.db->deletions, i->o.ways.partition, i->o.pos.seq);
}

static void run_finish(struct snapshot_work *w)
{
	struct snapshot_installer *i = installer_of(w);
	struct db *db = i->o.ways.db;

	report_copies(i);
	store_set_pgen(db->store, i->o.to);
	index_import_end(&i->o.index, i->o.to.generation);
	i->result = i->o.flush->state == NULL ? register_again(i) : OK;
	if (i->result == OK)
		i->result = read_row(i);
	if (i->result == OK)
		i->result = generation_delete(db->state_kv, i->old);
	if (i->result != OK)
		return;
	report_copies(i);
	CRASH_POINT("install.deleted");
}

/* ---- the loop ---- */

static void go_on(struct snapshot_installer *i);

/* A step is done with this: the next one, the same at the next tick, or the end. */
static void step_done(struct snapshot_installer *i)
{
	if (i->result == ERR_NO_SPACE)
		return;
	i->step = i->result == OK ? i->step + 1 : STEP_DONE;
	if (i->step == STEP_DONE)
		i->o.done(i->o.data, i->result);
	else
		go_on(i);
}

static void back(struct snapshot_work *w)
{
	step_done(installer_of(w));
}

static void on_written(struct log_write *w, void *receiver)
{
	struct snapshot_installer *i = installer_of_write(w);

	(void)receiver;
	i->writing = false;
	i->result = w->result == OK ? OK : ERR_IO;
	if (i->step == STEP_DRAW)
		i->o.to.generation = w->generation;
	else
		CRASH_POINT("install.begun");
	step_done(i);
}

static void write_log(struct snapshot_installer *i, struct log_write from)
{
	from.partition = i->o.ways.partition;
	from.home = i->o.ways.home;
	from.done = on_written;
	i->write = from;
	i->writing = true;
	log_submit(i->o.ways.db->log, &i->write);
}

static void go_on(struct snapshot_installer *i)
{
	if (i->work.busy || i->writing)
		return;
	switch (i->step) {
	case STEP_DRAW:
		write_log(i,
			  (struct log_write){
				  .draw = true,
				  .generation = store_pgen(i->o.ways.db->store, i->o.ways.partition)
							.generation,
			  });
		return;
	case STEP_POINT: snapshot_work_start(&i->work, &i->o.ways, run_point, back); return;
	case STEP_LOG:
		write_log(i, (struct log_write){ .begin = true,
						 .base = i->o.pos,
						 .keep_mark = i->o.keep_mark });
		return;
	case STEP_FINISH: snapshot_work_start(&i->work, &i->o.ways, run_finish, back); return;
	case STEP_DONE: return;
	}
}

struct snapshot_installer *snapshot_installer_new(const struct snapshot_installer_options *o)
{
	struct snapshot_installer *i = mem_zalloc(1, sizeof(*i));

	i->o = *o;
	i->old = store_pgen(o->ways.db->store, o->ways.partition);
	i->o.to.partition = o->ways.partition;
	i->step = o->to.generation == 0 ? STEP_DRAW : STEP_POINT;
	return i;
}

void snapshot_installer_tick(struct snapshot_installer *i, bool may)
{
	if (may || i->step > STEP_POINT)
		go_on(i);
}

struct pgen snapshot_installer_rows(const struct snapshot_installer *i, struct log_pos *ret)
{
	*ret = i->o.pos;
	return i->o.to;
}

const Tm__PartitionRow *snapshot_installer_row(const struct snapshot_installer *i)
{
	return &i->row;
}

void snapshot_installer_stop(struct snapshot_installer *i)
{
	index_import_free(&i->o.index);
}

void snapshot_installer_free(struct snapshot_installer **i)
{
	if (*i != NULL)
		snapshot_installer_stop(*i);
	free(*i);
	*i = NULL;
}
