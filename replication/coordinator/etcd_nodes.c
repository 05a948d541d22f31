/* etcd_nodes.c: rows of nodes and of the cluster, and the registration of this incarnation.
 *
 * A node writes its boot id into its row by compare-and-swap at start. A copy of its data directory
 * that runs alongside the node is noticed by either of two signs:
 *
 *   - another process answers at the address in the row. This is checked if the address is not
 *     ours, or if the row names a run of which this directory does not know
 *   - later another boot id stands there than ours: a copy was quicker than that check
 *
 * If the directory does not know of the run and no other process answers, the directory is
 * outdated, which coordinator_etcd_options.succeeds has to deal with. */
#include "replication/coordinator/etcd_state.h"
#include "replication/coordinator/peer_address.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- registration ---- */

static void read_own_row(struct etcd *e);

static void reg_end(struct etcd *e, enum registration state, enum coordinator_event_kind kind)
{
	struct coordinator_row row = { .kind = COORDINATOR_ROW_NODE, .node = e->reg.self };

	e->reg.state = state;
	etcd_tell(e, kind, &row);
}

bool etcd_is_registered(const struct etcd *e)
{
	return e->options.ran_as == NULL || (e->reg.state == REG_DONE && !e->reg.cloned);
}

static void clone_found(struct etcd *e)
{
	if (!e->reg.cloned)
		reg_end(e, e->reg.state, COORDINATOR_CLONED);
	e->reg.cloned = true;
}

/* What this node sent before it died may arrive only now. */
static bool was_ours(const struct etcd *e, const char *boot)
{
	const struct coordinator_etcd_options *o = &e->options;

	return o->ran_as != NULL && o->ran_as(o->data, boot);
}

static void reg_settled(struct etcd *e, struct etcd_write *w, const struct etcd_outcome *o,
			uint64_t as_of)
{
	struct etcd_row written = { buf_span(&w->key), buf_span(&w->value), as_of };
	const struct etcd_row *now = o->succeeded ? &written : &o->row;
	struct node_row row = { .id = e->reg.self.id };

	if (!o->succeeded && !o->exists) {
		reg_end(e, REG_NONE, COORDINATOR_UNREGISTERED);
	} else if (!etcd_row_take(e, now, as_of)) {
		return; /* etcd went back */
	} else if (row_take_node(now->value, &row) < 0) {
		reg_end(e, REG_NONE, COORDINATOR_UNREGISTERED);
	} else if (strcmp(row.boot, e->reg.self.boot) == 0) {
		reg_end(e, REG_DONE, COORDINATOR_REGISTERED); /* now, or by an earlier attempt */
		etcd_swaps_registered(e);
	} else if (strcmp(row.boot, e->reg.boot_before) == 0 || was_ours(e, row.boot)) {
		read_own_row(e); /* an operator has changed it meanwhile, or an earlier run */
	} else {
		clone_found(e); /* which has just started, too */
	}
}

static void reg_dropped(struct etcd *e, struct etcd_write *w)
{
	(void)w;
	e->reg.state = REG_READING; /* etcd_register_forget() begins anew */
}

static bool is_of_another(struct etcd *e, const char *address)
{
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, e->nodes);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct node_row *row = &((const struct etcd_node *)value)->row;

		if (row->id.v != e->reg.self.id.v && strcmp(row->address, address) == 0)
			return true;
	}
	return false;
}

/* May we be the node that ran as `before` says? If not, that is told, or looked at again when all
 * nodes are known. */
static bool may_follow(struct etcd *e, const struct node_row *before)
{
	const struct coordinator_etcd_options *o = &e->options;
	bool moved = strcmp(before->address, e->reg.self.address) != 0;

	if (o->ran_as == NULL)
		return true;
	if (moved && e->list.ended == 0) {
		e->reg.waits_for_list = true;
		return false;
	}
	if ((!moved && o->ran_as(o->data, before->boot)) || is_of_another(e, before->address) ||
	    peer_address_ask(before->address) != PEER_ANOTHER)
		return true;
	clone_found(e);
	return false;
}

void etcd_register_listed(struct etcd *e)
{
	if (e->reg.waits_for_list)
		read_own_row(e);
}

static void got_own_row(struct etcd *e, struct etcd_read *r, const struct etcd_rows *rows)
{
	struct etcd_register *reg = &e->reg;
	struct node_row before = { .id = reg->self.id };

	(void)r;
	if (rows->count == 0 || row_take_node(rows->rows[0].value, &before) < 0 ||
	    before.state == NODE_REMOVED) {
		reg_end(e, REG_NONE, COORDINATOR_UNREGISTERED);
		return;
	}
	if (before.boot[0] != '\0' && strcmp(before.boot, reg->self.boot) != 0 &&
	    !may_follow(e, &before))
		return;
	if (e->options.succeeds != NULL)
		e->options.succeeds(e->options.data, before.boot);
	memcpy(reg->boot_before, before.boot, sizeof(reg->boot_before));
	reg->self.state = before.state;
	reg->self.is_set_aside = before.is_set_aside;
	reg->self.disk_bytes = before.disk_bytes;
	reg->self.weight_bytes = before.weight_bytes;
	reg->state = REG_WRITING;
	reg->write.base = rows->rows[0].mod_revision;
	reg->write.settled = reg_settled;
	reg->write.dropped = reg_dropped;
	buf_reset(&reg->write.key);
	row_key_node(&reg->write.key, e->cluster, reg->self.id);
	buf_reset(&reg->write.value);
	row_put_node(&reg->write.value, &reg->self);
	etcd_write_queue(e, &reg->write);
}

static void read_own_row(struct etcd *e)
{
	struct buf key = { 0 };

	e->reg.state = REG_READING;
	e->reg.waits_for_list = false;
	if (e->stopped)
		return; /* accept() begins anew */
	row_key_node(&key, e->cluster, e->reg.self.id);
	e->reg.read.got = got_own_row;
	etcd_read_start(e, &e->reg.read, &key);
}

void etcd_register_start(struct etcd *e, const struct node_row *self)
{
	if (e->reg.state == REG_READING || e->reg.state == REG_WRITING)
		return;
	e->reg.self = *self;
	read_own_row(e);
}

void etcd_register_look(struct etcd *e, const struct node_row *row)
{
	if (e->reg.state == REG_DONE && strcmp(row->boot, e->reg.self.boot) != 0)
		clone_found(e);
}

/* The writes have been dropped. */
void etcd_register_forget(struct etcd *e)
{
	etcd_read_forget(e, &e->reg.read);
	if (e->closing) {
		buf_free(&e->reg.write.key);
		buf_free(&e->reg.write.value);
	} else if (e->reg.state != REG_NONE) {
		read_own_row(e);
	}
}

/* ---- any row ---- */

struct row_write {
	struct etcd_write write; /* first */
	struct coordinator_row row;
};

static void row_end(struct etcd *e, struct row_write *rw, enum coordinator_event_kind kind)
{
	etcd_tell(e, kind, &rw->row);
	atomic_fetch_sub(&e->rows_waiting, 1);
	buf_free(&rw->write.key);
	buf_free(&rw->write.value);
	free(rw);
}

/* What stands there now; what cannot be read is told as its revision alone. */
static void row_read(struct coordinator_row *row, const struct etcd_row *now)
{
	row->revision = now->mod_revision;
	switch (row->kind) {
	case COORDINATOR_ROW_META: (void)row_take_meta(now->value, &row->meta); return;
	case COORDINATOR_ROW_NODE: (void)row_take_node(now->value, &row->node); return;
	case COORDINATOR_ROW_PARTITION:
		(void)row_take_config(now->value, &row->config, NULL);
		return;
	}
}

/* That somebody else has written the very same is as good as having done it. */
static void row_settled(struct etcd *e, struct etcd_write *w, const struct etcd_outcome *o,
			uint64_t as_of)
{
	struct row_write *rw = (struct row_write *)(void *)w;
	struct etcd_row written = { buf_span(&w->key), buf_span(&w->value), as_of };
	const struct etcd_row *now = o->succeeded ? &written : &o->row;

	rw->row.revision = 0;
	if (!o->succeeded && !o->exists) {
		row_end(e, rw, COORDINATOR_NOT_WRITTEN);
		return;
	}
	bool ours = span_eq(now->value, written.value);
	row_read(&rw->row, now);
	(void)etcd_row_take(e, now, as_of);
	row_end(e, rw, ours ? COORDINATOR_WRITTEN : COORDINATOR_NOT_WRITTEN);
}

static void row_dropped(struct etcd *e, struct etcd_write *w)
{
	struct row_write *rw = (struct row_write *)(void *)w;

	rw->row.revision = 0;
	row_end(e, rw, COORDINATOR_NOT_WRITTEN);
}

void etcd_rows_write(struct etcd *e, const struct coordinator_row *row)
{
	struct row_write *rw = mem_zalloc(1, sizeof(*rw));
	struct swap_name nobody = { "" }; /* the cluster is made with it */

	rw->row = *row;
	rw->write.base = row->revision;
	rw->write.settled = row_settled;
	rw->write.dropped = row_dropped;
	switch (row->kind) {
	case COORDINATOR_ROW_META:
		row_key_meta(&rw->write.key, e->cluster);
		row_put_meta(&rw->write.value, &row->meta);
		break;
	case COORDINATOR_ROW_NODE:
		row_key_node(&rw->write.key, e->cluster, row->node.id);
		row_put_node(&rw->write.value, &row->node);
		break;
	case COORDINATOR_ROW_PARTITION:
		assert(row->revision == 0); /* else it is a swap */
		row_key_part(&rw->write.key, e->cluster, row->partition);
		row_put_config(&rw->write.value, &row->config, &nobody);
		break;
	}
	etcd_write_queue(e, &rw->write);
}
