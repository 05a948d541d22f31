#include "storage/change/threads.h"

#include "storage/base/limits.h"

#include <glib.h>

struct thread_row {
	struct thread_key key; /* first */
	uint64_t thread;
	uint32_t put_at; /* threads.now */
	uint64_t seq;    /* of the entry that said so; 0: it was looked up */
	bool known;
};

struct threads {
	GHashTable *rows;    /* struct thread_key -> struct thread_row */
	GHashTable *wanted;  /* struct thread_key, as a set */
	uint32_t now;        /* calls of threads_age() */
	thread_row_fn *read; /* NULL: nothing can be read at once */
	void *data;
};

static guint key_hash(gconstpointer key)
{
	const struct thread_key *k = key;

	return (guint)(k->hash ^ (k->hash >> 32) ^ k->account);
}

static gboolean key_equal(gconstpointer a, gconstpointer b)
{
	const struct thread_key *x = a, *y = b;

	return x->account == y->account && x->hash == y->hash && x->is_receipt == y->is_receipt;
}

struct threads *threads_new(void)
{
	struct threads *t = g_new0(struct threads, 1);

	t->rows = g_hash_table_new_full(key_hash, key_equal, NULL, g_free);
	t->wanted = g_hash_table_new_full(key_hash, key_equal, g_free, NULL);
	return t;
}

void threads_free(struct threads **t)
{
	if (*t == NULL)
		return;
	g_hash_table_destroy((*t)->rows);
	g_hash_table_destroy((*t)->wanted);
	g_free(*t);
	*t = NULL;
}

void threads_clear(struct threads *t)
{
	g_hash_table_remove_all(t->rows);
	g_hash_table_remove_all(t->wanted);
}

enum thread_answer threads_look(const struct threads *t, struct thread_key k, uint64_t *thread)
{
	const struct thread_row *row = g_hash_table_lookup(t->rows, &k);

	if (row == NULL)
		return THREAD_UNKNOWN;
	if (!row->known)
		return THREAD_NONE;
	*thread = row->thread;
	return THREAD_KNOWN;
}

static struct thread_row *row_for(struct threads *t, struct thread_key k)
{
	struct thread_row *row = g_hash_table_lookup(t->rows, &k);

	if (row == NULL) {
		row = g_new0(struct thread_row, 1);
		row->key = k;
		g_hash_table_insert(t->rows, &row->key, row);
	}
	row->put_at = t->now;
	g_hash_table_remove(t->wanted, &k);
	return row;
}

static void put(struct threads *t, struct thread_key k, uint64_t thread, log_seq seq)
{
	struct thread_row *row = row_for(t, k);

	row->thread = thread;
	row->known = true;
	if (seq.v > row->seq)
		row->seq = seq.v;
}

void threads_put(struct threads *t, struct thread_key k, uint64_t thread)
{
	put(t, k, thread, (log_seq){ 0 });
}

void threads_put_none(struct threads *t, struct thread_key k)
{
	(void)row_for(t, k);
}

void threads_apply(struct threads *t, const Tm__Record *r, log_seq seq)
{
	if (r->what_case == TM__RECORD__WHAT_RECEIPT_NOTED && r->receipt_noted->receipt != NULL) {
		const Tm__ReceiptNoted *noted = r->receipt_noted;

		put(t, (struct thread_key){ noted->account, noted->receipt->key, true },
		    noted->receipt->check, seq);
	}
	if (r->what_case != TM__RECORD__WHAT_MESSAGES_ADDED)
		return;
	const Tm__MessagesAdded *added = r->messages_added;

	for (size_t i = 0; i < added->n_messages; i++) {
		const Tm__AddedMessage *m = added->messages[i];

		for (size_t h = 0; m->row != NULL && h < m->n_thread_hashes; h++)
			put(t, (struct thread_key){ added->account, m->thread_hashes[h], false },
			    m->row->thread, seq);
	}
}

void threads_want(struct threads *t, struct thread_key k)
{
	if (g_hash_table_contains(t->wanted, &k))
		return;
	struct thread_key *copy = g_new(struct thread_key, 1);

	*copy = k;
	g_hash_table_add(t->wanted, copy);
}

void threads_read_by(struct threads *t, thread_row_fn *fn, void *data)
{
	t->read = fn;
	t->data = data;
}

bool threads_find(struct threads *t, struct thread_key k)
{
	uint64_t thread = 0;

	switch (t->read == NULL ? THREAD_UNKNOWN : t->read(t->data, k, &thread)) {
	case THREAD_UNKNOWN: threads_want(t, k); return false;
	case THREAD_NONE: threads_put_none(t, k); return true;
	case THREAD_KNOWN: threads_put(t, k, thread); return true;
	}
	return false;
}

size_t threads_wanted(const struct threads *t)
{
	return g_hash_table_size(t->wanted);
}

void threads_take_wanted(struct threads *t, struct thread_key *out)
{
	GHashTableIter it;
	gpointer key;

	g_hash_table_iter_init(&it, t->wanted);
	while (g_hash_table_iter_next(&it, &key, NULL))
		*out++ = *(const struct thread_key *)key;
	g_hash_table_remove_all(t->wanted);
}

void threads_age(struct threads *t, log_seq stored)
{
	GHashTableIter it;
	gpointer value;

	t->now++;
	g_hash_table_iter_init(&it, t->rows);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct thread_row *row = value;

		if (t->now - row->put_at > THREADS_KEEP_SECONDS && row->seq <= stored.v)
			g_hash_table_iter_remove(&it);
	}
}
