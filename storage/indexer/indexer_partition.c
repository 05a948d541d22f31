/* indexer_partition.c: a partition and the index are compared as a whole. */
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/indexer/indexer_private.h"
#include "storage/state/store_queue.h"

#include <glib.h>

/* ---- what is missing ---- */

struct look {
	struct indexer *x;
	partition_id partition;
	GArray *there; /* struct indexed_mailbox: what it has */
	struct store_snapshot *snapshot;
	account_id account; /* of the last mailbox */
	bool is_queue;      /* that account */
};

static int keep_there(void *data, account_id a, const Tm__MailboxRow *row)
{
	struct look *l = data;
	struct indexed_mailbox m = { l->partition, { row->id }, row->uidvalidity, a };

	if (a.v != l->account.v)
		l->is_queue = store_is_queue(l->snapshot, l->partition, a);
	l->account = a;
	if (!l->is_queue)
		g_array_append_val(l->there, m);
	return atomic_load(&l->x->stopping) ? ERR_CLOSED : OK;
}

/* All mailboxes of a partition that belong in the index (IX9). */
static int look_at(struct indexer *x, struct store_snapshot *s, partition_id p, GArray *there)
{
	struct look l = { .x = x, .partition = p, .there = there, .snapshot = s };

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

	w.must_sort = indexer_must_sort(x, m, uidnext);
	if (known + 1 >= uidnext && !w.must_sort)
		return OK;
	w.messages = known + 1 >= uidnext ? 0 : uidnext - 1 - known;
	indexer_wait(x, &w);
	return OK;
}

static int look_through(struct indexer *x, partition_id p, GArray *there)
{
	struct store_snapshot *s = NULL;

	atomic_store(&x->looked_at[p.v], store_pgen(x->store, p).generation);
	indexer_sweep_later(x, p, SWEEP_ALL);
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
	const uint32_t resets = text_index_resets(x->o.index), epoch = kv_epoch(x->o.state);
	bool any = false;

	/* The index has begun anew since the last time, or lost its end (X1, X2). */
	if (resets != x->index_resets && !text_index_is_broken(x->o.index)) {
		x->index_resets = resets;
		for (unsigned i = x->shard; i < store_partitions(x->store); i += x->group->count)
			atomic_store(&x->looked_at[i], 0);
	}
	for (unsigned i = x->shard; i < store_partitions(x->store) && !atomic_load(&x->stopping);
	     i += x->group->count) {
		struct pgen p = store_pgen(x->o.store, (partition_id){ (uint16_t)i });
		bool full = g_hash_table_size(x->waiting) > INDEX_WAITING_MAX / 2;
		bool is_due = p.generation != atomic_load(&x->looked_at[i]) ||
			      epoch != x->aligned[i].epoch ||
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

/* The mailboxes come by account. */
static int for_accounts(struct indexer *x, const GArray *there,
			int (*fn)(struct indexer *x, partition_id p, account_id a))
{
	int rc = OK;

	for (guint i = 0; rc == OK && i < there->len; i++) {
		const struct indexed_mailbox *m = &g_array_index(there, struct indexed_mailbox, i);

		if (i == 0 || m[-1].account.v != m->account.v)
			rc = fn(x, m->partition, m->account);
	}
	return rc;
}

/* Forgets those of `marks` that the partition at hand does not have. */
static int forget_mailboxes(struct indexer *x, GArray *marks,
			    int (*each_account)(struct indexer *x, partition_id p, account_id a))
{
	GArray *there = g_array_new(FALSE, FALSE, sizeof(struct indexed_mailbox));
	struct store_snapshot *s = NULL;
	int rc = store_snapshot_open(x->store, &s);

	if (rc == OK)
		rc = look_at(x, s, x->partition, there);
	store_snapshot_close(&s);
	if (rc == OK && each_account != NULL)
		rc = for_accounts(x, there, each_account);
	g_array_sort(marks, by_mailbox);
	g_array_sort(there, by_mailbox);
	if (rc == OK)
		rc = forget_others(x, &g_array_index(marks, struct indexed_mailbox, 0), marks->len,
				   there);
	g_array_free(there, TRUE);
	return rc;
}

/* A partition that is being imported is skipped: its old rows are deleted anyway, and the end of
 * the transfer schedules an erasure. */
int indexer_forget(struct indexer *x, partition_id p,
		   int (*each_account)(struct indexer *x, partition_id p, account_id a))
{
	if (!indexer_claim(x, p))
		return text_index_is_importing(x->o.index, p) ? OK : ERR_BUSY;
	GArray *marks = g_array_new(FALSE, FALSE, sizeof(struct indexed_mailbox));
	int rc = text_index_each(x->o.index, p, keep_mark, marks);

	if (rc == OK && marks->len > 0)
		rc = forget_mailboxes(x, marks, each_account);
	if (rc == OK)
		rc = text_index_tidy(x->o.index, p);
	g_array_free(marks, TRUE);
	text_index_release(x->o.index, p);
	return text_index_is_importing(x->o.index, p) ? OK : rc;
}
