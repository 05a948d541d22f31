/* indexer_sweep.c: the hourly sweep, which frees the space of deleted mailboxes and expunged
 * messages. Each thread sweeps its own partitions, in steps between the turns of mailboxes.
 *
 * It visits only the partitions that have lost a mailbox, and the accounts that have lost an eighth
 * of their messages since their last visit. The flusher's reports are only in memory, so the first
 * sweep after a start visits all, as does the next one after a partition was looked through. An
 * erasure does not depend on any of this (indexer_erase.c). */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/indexer/indexer_private.h"

#include <assert.h>
#include <glib.h>

enum { EXPUNGED_PART = 8 };

struct shrunk {
	struct mailbox_key key; /* first; of no mailbox, but of the account */
	uint64_t expunged;      /* since the last visit */
	uint64_t needed;        /* for the next one; 0: its size is unknown */
};

static struct shrunk *shrunk_of(struct indexer *x, partition_id p, account_id a)
{
	const struct mailbox_key key = { p, { a.v } };
	struct shrunk *s = g_hash_table_lookup(x->sweep.shrunk, &key);

	if (s == NULL) {
		s = g_new(struct shrunk, 1);
		*s = (struct shrunk){ .key = key };
		g_hash_table_add(x->sweep.shrunk, s);
	}
	return s;
}

void indexer_sweep_later(struct indexer *x, partition_id p, enum sweep_reason reason)
{
	assert(p.v % x->group->count == x->shard);
	x->sweep.reasons[p.v] |= (uint8_t)reason;
}

void indexer_sweep_count_expunged(struct indexer *x, partition_id p, account_id a,
				  uint32_t messages)
{
	if (g_hash_table_size(x->sweep.shrunk) < INDEX_WAITING_MAX)
		shrunk_of(x, p, a)->expunged += messages;
	else
		indexer_sweep_later(x, p, SWEEP_ALL);
}

static int assume_all_expunged(struct indexer *x, partition_id p, account_id a)
{
	shrunk_of(x, p, a)->expunged = UINT32_MAX;
	return OK;
}

/* After an error, or during an import, the reasons stay for the next sweep. */
static void visit_partition(struct indexer *x, partition_id p)
{
	uint8_t reasons = x->sweep.reasons[p.v];

	if (reasons & SWEEP_RETRY)
		atomic_store(&x->looked_at[p.v], 0);
	if (indexer_forget(x, p, reasons & SWEEP_ALL ? assume_all_expunged : NULL) == OK &&
	    !text_index_is_importing(x->o.index, p))
		x->sweep.reasons[p.v] = 0;
}

/* After an error the account stays for the next sweep. */
static void visit_account(struct indexer *x, struct mailbox_key key)
{
	struct shrunk *s = g_hash_table_lookup(x->sweep.shrunk, &key);
	const account_id a = { key.mailbox.v };
	uint64_t bodies = 0;

	assert(s != NULL);
	if (!indexer_claim(x, key.partition))
		return;
	int rc = text_index_count_bodies(x->o.index, key.partition, a, &bodies);

	s->needed = bodies / EXPUNGED_PART;
	if (rc == OK && s->expunged >= s->needed &&
	    indexer_merge(x, key.partition, a, MERGE_HALF_DELETED) == OK)
		g_hash_table_remove(x->sweep.shrunk, &key);
	text_index_release(x->o.index, key.partition);
	indexer_give_way(x);
}

/* The last account is visited first. Neighbours share blocks of the stores. */
static int by_key_descending(const void *va, const void *vb)
{
	const struct mailbox_key *a = va, *b = vb;

	if (a->partition.v != b->partition.v)
		return a->partition.v < b->partition.v ? 1 : -1;
	return (a->mailbox.v < b->mailbox.v) - (a->mailbox.v > b->mailbox.v);
}

static void choose_accounts(struct sweep *sweep)
{
	GHashTableIter i;
	gpointer at;

	g_hash_table_iter_init(&i, sweep->shrunk);
	while (g_hash_table_iter_next(&i, &at, NULL)) {
		const struct shrunk *s = at;

		if (s->expunged >= s->needed)
			g_array_append_val(sweep->accounts, s->key);
	}
	g_array_sort(sweep->accounts, by_key_descending);
}

bool indexer_sweep_step(struct indexer *x)
{
	struct sweep *s = &x->sweep;

	if (s->accounts->len > 0) {
		visit_account(x,
			      g_array_index(s->accounts, struct mailbox_key, s->accounts->len - 1));
		g_array_set_size(s->accounts, s->accounts->len - 1);
		return true;
	}
	if (!s->visits_partitions) {
		uint64_t now = clock_boot_ms();

		if (now < s->next_ms)
			return false;
		s->next_ms = now + INDEX_SWEEP_MILLISECONDS;
		s->next_partition = x->shard;
	}
	while (s->next_partition < store_partitions(x->store) && s->reasons[s->next_partition] == 0)
		s->next_partition += x->group->count;
	s->visits_partitions = s->next_partition < store_partitions(x->store);
	if (s->visits_partitions)
		visit_partition(x, (partition_id){ (uint16_t)s->next_partition });
	else
		choose_accounts(s);
	s->next_partition += x->group->count;
	return true;
}

void indexer_sweep_init(struct indexer *x)
{
	x->sweep = (struct sweep){
		.reasons = mem_zalloc(store_partitions(x->store), sizeof(*x->sweep.reasons)),
		.shrunk = g_hash_table_new_full(mailbox_key_hash, mailbox_key_equal, g_free, NULL),
		.accounts = g_array_new(FALSE, FALSE, sizeof(struct mailbox_key)),
	};
}

void indexer_sweep_free(struct indexer *x)
{
	free(x->sweep.reasons);
	g_hash_table_destroy(x->sweep.shrunk);
	g_array_free(x->sweep.accounts, TRUE);
}
