/* indexer_partition.c: a partition and the index are compared as a whole. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/indexer/indexer_private.h"

#include <glib.h>

/* ---- what is missing ---- */

struct look {
	struct indexer *x;
	partition_id partition;
	GArray *there; /* struct indexed_mailbox: what it has */
};

static int keep_there(void *data, account_id a, const Tm__MailboxRow *row)
{
	struct look *l = data;
	struct indexed_mailbox m = { l->partition, { row->id }, row->uidvalidity, a };

	g_array_append_val(l->there, m);
	return atomic_load(&l->x->stopping) ? ERR_CLOSED : OK;
}

/* All mailboxes of a partition. */
static int look_at(struct indexer *x, struct store_snapshot *s, partition_id p, GArray *there)
{
	struct look l = { x, p, there };

	g_array_set_size(there, 0);
	return store_mailboxes(s, p, &x->arena, keep_there, &l);
}

/* Does it have mails that are not in the index? Then it waits from now on. */
static int note_mailbox(struct indexer *x, struct store_snapshot *s, struct indexed_mailbox m)
{
	struct waiting w = { .key = { m.partition, m.mailbox }, .account = m.account };
	uint32_t uidvalidity, uidnext;
	int rc = store_numbers(s, m.partition, m.account, m.mailbox, &uidvalidity, &uidnext);

	if (rc != OK)
		return rc;
	uint32_t known = text_index_known(x->o.index, m);
	if (known + 1 >= uidnext && !indexer_must_sort(x, m, uidnext))
		return OK;
	w.messages = known + 1 >= uidnext ? 0 : uidnext - 1 - known;
	indexer_wait(x, &w);
	return OK;
}

static int look_through(struct indexer *x, partition_id p, GArray *there)
{
	struct store_snapshot *s = NULL;

	atomic_store(&x->looked_at[p.v], store_pgen(x->store, p).generation);
	int rc = store_snapshot_open(x->store, &s);
	if (rc == OK)
		rc = look_at(x, s, p, there);
	for (guint i = 0; rc == OK && i < there->len; i++)
		rc = atomic_load(&x->stopping)
			     ? ERR_CLOSED
			     : note_mailbox(x, s, g_array_index(there, struct indexed_mailbox, i));
	store_snapshot_close(&s);
	return rc;
}

bool indexer_look(struct indexer *x)
{
	GArray *there = g_array_new(FALSE, FALSE, sizeof(struct indexed_mailbox));
	bool any = false;

	for (unsigned i = x->shard; i < store_partitions(x->store) && !atomic_load(&x->stopping);
	     i += x->group->count) {
		struct pgen p = store_pgen(x->o.store, (partition_id){ (uint16_t)i });
		bool full = g_hash_table_size(x->waiting) > INDEX_WAITING_MAX / 2;
		bool is_due = p.generation != atomic_load(&x->looked_at[i]) ||
			      text_index_is_hidden(x->o.index, p.partition);

		if (!is_due || full || !indexer_claim(x, p.partition))
			continue;
		any = true;
		if (look_through(x, p.partition, there) != OK)
			atomic_store(&x->looked_at[i], 0);
		text_index_release(x->o.index, p.partition);
	}
	g_array_free(there, TRUE);
	return any;
}

void indexer_look_again(struct indexer *x)
{
	for (unsigned i = 0; i < store_partitions(x->store); i++)
		atomic_store(&x->group->at[i % x->group->count]->looked_at[i], 0);
}

/* ---- what is gone ---- */

/* In doubt it returns false, because a forgotten mailbox is merely indexed again. */
static bool is_stored(void *snapshot, struct indexed_mailbox m, uint32_t uid)
{
	uint32_t uidvalidity = 0, uidnext = 0;

	return store_numbers(snapshot, m.partition, m.account, m.mailbox, &uidvalidity, &uidnext) ==
		       OK &&
	       uidvalidity == m.uidvalidity && uid < uidnext;
}

bool indexer_rows_are_replaced(const struct indexer *x, partition_id p)
{
	return x->aligned[p.v].generation != store_pgen(x->o.store, p).generation ||
	       x->aligned[p.v].epoch != kv_epoch(x->o.state);
}

int indexer_align(struct indexer *x)
{
	const struct pgen p = store_pgen(x->store, x->partition);
	const struct rows_version now = { p.generation, kv_epoch(x->o.state) };
	struct rows_version *aligned = &x->aligned[p.partition.v];
	struct store_snapshot *s = NULL;

	if (aligned->generation == now.generation && aligned->epoch == now.epoch)
		return OK;
	int rc = store_snapshot_open(x->store, &s);

	if (rc == OK)
		rc = text_index_forget_unstored(x->o.index, p.partition, is_stored, s);
	store_snapshot_close(&s);
	if (rc < 0)
		return rc;
	*aligned = now;
	atomic_store(&x->looked_at[p.partition.v], 0); /* for the mailboxes that it has forgotten */
	return OK;
}

static int keep_mark(void *data, struct indexed_mailbox m)
{
	g_array_append_val((GArray *)data, m);
	return OK;
}

static gint by_mailbox(gconstpointer va, gconstpointer vb)
{
	const struct indexed_mailbox *a = va, *b = vb;

	if (a->partition.v != b->partition.v)
		return a->partition.v < b->partition.v ? -1 : 1;
	return (a->mailbox.v > b->mailbox.v) - (a->mailbox.v < b->mailbox.v);
}

/* `marks` are those of one partition, and both ascend. */
static int forget_others(struct indexer *x, const struct indexed_mailbox *marks, size_t count,
			 const GArray *there)
{
	int rc = OK;
	guint n = 0;

	for (size_t i = 0; rc == OK && i < count; i++) {
		const struct indexed_mailbox *m = NULL;

		for (; n < there->len; n++) {
			m = &g_array_index(there, struct indexed_mailbox, n);
			if (m->mailbox.v >= marks[i].mailbox.v)
				break;
		}
		if (n == there->len || m->mailbox.v != marks[i].mailbox.v ||
		    m->uidvalidity != marks[i].uidvalidity)
			rc = text_index_forget(x->o.index, marks[i]);
	}
	return rc;
}

/* Of each account once: mailboxes come by account. */
static int merge_all(struct indexer *x, const GArray *there, enum merge_scope scope)
{
	int rc = OK;

	for (guint i = 0; rc == OK && i < there->len; i++) {
		const struct indexed_mailbox *m = &g_array_index(there, struct indexed_mailbox, i);

		if (i == 0 || m[-1].account.v != m->account.v)
			rc = indexer_merge(x, m->partition, m->account, scope);
	}
	return rc;
}

/* `marks` are those of one partition. One that is being imported is skipped: its old rows are
 * deleted anyway, and the end of the transfer schedules an erasure. */
static int forget_in_partition(struct indexer *x, const struct indexed_mailbox *marks, size_t count,
			       enum merge_scope scope)
{
	partition_id p = marks->partition;
	struct store_snapshot *s = NULL;

	if (!indexer_claim(x, p))
		return text_index_is_importing(x->o.index, p) ? OK : ERR_BUSY;
	GArray *there = g_array_new(FALSE, FALSE, sizeof(struct indexed_mailbox));
	int rc = store_snapshot_open(x->store, &s);

	if (rc == OK)
		rc = look_at(x, s, p, there);
	store_snapshot_close(&s);
	if (rc == OK)
		rc = merge_all(x, there, scope);
	g_array_sort(there, by_mailbox);
	if (rc == OK)
		rc = forget_others(x, marks, count, there);
	g_array_free(there, TRUE);
	text_index_release(x->o.index, p);
	return text_index_is_importing(x->o.index, p) ? OK : rc;
}

int indexer_forget_now(struct indexer *x, enum merge_scope scope)
{
	GArray *marks = g_array_new(FALSE, FALSE, sizeof(struct indexed_mailbox));
	int rc = text_index_each(x->o.index, keep_mark, marks);

	g_array_sort(marks, by_mailbox);
	for (guint i = 0, end; rc == OK && i < marks->len; i = end) {
		const struct indexed_mailbox *first =
			&g_array_index(marks, struct indexed_mailbox, i);

		for (end = i + 1; end < marks->len; end++)
			if (first[end - i].partition.v != first->partition.v)
				break;
		rc = forget_in_partition(x, first, end - i, scope);
	}
	if (rc == OK)
		rc = text_index_tidy(x->o.index);
	g_array_free(marks, TRUE);
	return rc;
}

bool indexer_forget(struct indexer *x)
{
	uint64_t now = clock_boot_ms();
	bool first = x->next_sweep_ms == 0;

	if (x->shard > 0 || now < x->next_sweep_ms)
		return false;
	/* The index may have begun anew since the last time, or lost its end (X1, X2). */
	if (!first)
		indexer_look_again(x);
	x->next_sweep_ms = now + INDEX_SWEEP_MILLISECONDS;
	indexer_pause_others(x);
	(void)indexer_forget_now(x, MERGE_HALF_DELETED); /* else the next time */
	indexer_resume_others(x);
	return true;
}
