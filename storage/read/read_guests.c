/* read_guests.c: guests of a partition's mailboxes, as their own rows name them; so that those of
 * deleted accounts go (server/jobs/guest_sweep.h). All from a snapshot: a guest who came just
 * now waits for the next round. But where they have something is asked again when that has gone. */
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/mailbox/notes.h"
#include "storage/read/reader_kinds.h"
#include "storage/state/flusher.h"

#include <glib.h>

struct guests_reader {
	struct reader r;
	struct flusher *flusher;
	const Tm__ReadGuests *request;
	struct store_snapshot *snapshot; /* while the answer is made */
	struct arena arena;              /* the answer */
	Tm__GuestsAnswer answer;
	GTree *found;       /* uint64_t *: numbers of guests; owns them */
	GHashTable *places; /* by uint64_t *, the mailbox: the last Tm__GuestPlace * of it */
	GHashTable *owners; /* by uint64_t *, the account: the last place in one of its mailboxes */
};

static gint compare_numbers(gconstpointer a, gconstpointer b, gpointer data)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	(void)data;
	return x < y ? -1 : x > y;
}

/* Neither the mailbox's owner nor everybody. */
static bool is_guest(uint64_t reader)
{
	return reader != 0 && reader != NOTE_SHARED;
}

/* ---- who ---- */

/* The lowest of them are kept. */
static int take_reader(void *data, mailbox_id m, uint64_t reader)
{
	struct guests_reader *r = data;

	(void)m;
	if (!is_guest(reader) || reader <= r->request->after ||
	    g_tree_lookup(r->found, &reader) != NULL)
		return OK;
	uint64_t *number = g_memdup2(&reader, sizeof(reader));

	g_tree_insert(r->found, number, number);
	if (g_tree_nnodes(r->found) > GUESTS_PAGE_MAX) {
		g_tree_remove(r->found, g_tree_node_key(g_tree_node_last(r->found)));
		r->answer.more = true;
	}
	return OK;
}

static gboolean say_reader(gpointer key, gpointer value, gpointer data)
{
	Tm__GuestsAnswer *to = data;

	(void)value;
	to->readers[to->n_readers++] = *(const uint64_t *)key;
	return FALSE;
}

static int find_readers(struct guests_reader *r)
{
	int rc = store_guests(r->snapshot, r->r.partition, take_reader, r);

	r->answer.readers = arena_alloc(&r->arena, GUESTS_PAGE_MAX * sizeof(uint64_t));
	g_tree_foreach(r->found, say_reader, &r->answer);
	return rc;
}

/* ---- where ---- */

/* Rows know the mailbox, but not whose it is: that is looked up for all that were found. */
struct place {
	Tm__GuestPlace said; /* first */
	uint64_t account;
	struct place *next; /* in the same mailbox; then also in the same account */
};

static int take_place(void *data, mailbox_id m, uint64_t reader)
{
	struct guests_reader *r = data;
	struct place *first = g_hash_table_lookup(r->places, &m.v);

	if (g_tree_lookup(r->found, &reader) == NULL)
		return OK;
	for (const struct place *p = first; p != NULL; p = p->next)
		if (p->said.reader == reader)
			return OK;
	if (r->answer.n_places == GUEST_PLACES_MAX) {
		r->answer.more = true;
		return OK;
	}
	struct place *p = arena_zalloc(&r->arena, sizeof(*p));

	tm__guest_place__init(&p->said);
	p->said.mailbox = m.v;
	p->said.reader = reader;
	p->next = first;
	g_hash_table_replace(r->places, &p->said.mailbox, p);
	r->answer.places[r->answer.n_places++] = &p->said;
	return OK;
}

static int take_owner(void *data, account_id a, mailbox_id m)
{
	struct guests_reader *r = data;
	struct place *first = g_hash_table_lookup(r->places, &m.v), *last = first;

	if (first == NULL)
		return OK;
	for (; last->next != NULL; last = last->next)
		last->account = a.v;
	last->account = a.v;
	last->next = g_hash_table_lookup(r->owners, &a.v);
	g_hash_table_replace(r->owners, &first->account, first);
	return OK;
}

static int take_name(void *data, const Tm__AccountRow *row)
{
	struct guests_reader *r = data;
	struct place *p = g_hash_table_lookup(r->owners, &row->id);
	char *name = p == NULL ? NULL : arena_strdup(&r->arena, span_str(row->name));

	for (; p != NULL; p = p->next)
		p->said.account = name;
	return OK;
}

/* Those in mailboxes that are being deleted have no owner, and go with them. */
static void leave_out_unowned(Tm__GuestsAnswer *a)
{
	size_t n = 0;

	for (size_t i = 0; i < a->n_places; i++)
		if (a->places[i]->account[0] != '\0')
			a->places[n++] = a->places[i];
	a->n_places = n;
}

static int find_places(struct guests_reader *r)
{
	struct arena rows;

	for (size_t i = 0; i < r->request->n_where; i++) {
		uint64_t *number = g_memdup2(&r->request->where[i], sizeof(uint64_t));

		g_tree_replace(r->found, number, number);
	}
	r->places = g_hash_table_new(g_int64_hash, g_int64_equal);
	r->owners = g_hash_table_new(g_int64_hash, g_int64_equal);
	r->answer.places = arena_alloc(&r->arena, GUEST_PLACES_MAX * sizeof(*r->answer.places));
	arena_init(&rows);
	int rc = store_guests(r->snapshot, r->r.partition, take_place, r);
	if (rc == OK && r->answer.n_places > 0)
		rc = store_owners(r->snapshot, r->r.partition, take_owner, r);
	if (rc == OK && r->answer.n_places > 0)
		rc = store_accounts(r->snapshot, r->r.partition, &rows, take_name, r);
	arena_free(&rows);
	g_hash_table_destroy(r->places);
	g_hash_table_destroy(r->owners);
	leave_out_unowned(&r->answer);
	return rc;
}

/* ---- who was deleted ---- */

static int find_deleted(struct guests_reader *r)
{
	const Tm__ReadGuests *q = r->request;
	int rc = OK;

	r->answer.readers = arena_alloc(&r->arena, q->n_deleted * sizeof(uint64_t));
	for (size_t i = 0; rc == OK && i < q->n_deleted; i++) {
		bool deleted = false;

		rc = store_was_deleted(r->snapshot, r->r.partition, (account_id){ q->deleted[i] },
				       &deleted);
		if (rc == OK && deleted)
			r->answer.readers[r->answer.n_readers++] = q->deleted[i];
	}
	return rc;
}

static int count_deleted(struct guests_reader *r)
{
	struct account_counts counts = { 0 };
	int rc = store_count_accounts(r->snapshot, r->r.partition, &counts);

	r->answer.deleted_count = counts.deleted;
	return rc;
}

static int guests_next(struct reader *reader, Tm__ReadFrame *frame)
{
	struct guests_reader *r = (struct guests_reader *)reader;
	bool newest =
		r->request->n_where > 0 || r->request->n_deleted > 0 || r->request->count_deleted;
	int rc = flusher_flush_partition(r->flusher, reader->partition);

	if (rc == OK || !newest)
		rc = store_snapshot_open(reader->store, &r->snapshot);
	if (rc == OK && r->request->count_deleted)
		rc = count_deleted(r);
	else if (rc == OK && r->request->n_deleted > 0)
		rc = find_deleted(r);
	else if (rc == OK)
		rc = r->request->n_where > 0 ? find_places(r) : find_readers(r);
	store_snapshot_close(&r->snapshot);
	if (rc != OK)
		return rc;
	frame->guests = &r->answer;
	frame->end = true;
	return 0;
}

static void guests_free(struct reader *reader)
{
	struct guests_reader *r = (struct guests_reader *)reader;

	g_tree_destroy(r->found);
	arena_free(&r->arena);
	g_free(r);
}

struct reader *guests_reader_new(const Tm__ReadGuests *request, struct store *store,
				 struct flusher *flusher, partition_id p)
{
	struct guests_reader *r = g_new0(struct guests_reader, 1);

	r->r = (struct reader){
		.next = guests_next, .free = guests_free, .store = store, .partition = p
	};
	r->flusher = flusher;
	r->request = request;
	r->found = g_tree_new_full(compare_numbers, NULL, g_free, NULL);
	arena_init(&r->arena);
	tm__guests_answer__init(&r->answer);
	return &r->r;
}
