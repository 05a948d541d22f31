/* read_packs.c: answers ReadPacks with one page of a partition's `pack` rows. The locations of
 * bodies contain keys, and are never sent. */
#include "storage/base/encode.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/read/reader_kinds.h"
#include "storage/state/flusher.h"
#include "storage/state/store_cold.h"

#include <glib.h>

struct packs_reader {
	struct reader r; /* first */
	const Tm__ReadPacks *request;
	struct flusher *flusher;
	struct arena arena; /* the page */
	Tm__PacksAnswer answer;
};

static int add_pack(void *data, const Tm__PackName *name, const Tm__PackRow *row)
{
	struct packs_reader *r = data;
	Tm__PacksAnswer *page = &r->answer;
	Tm__PackEntry entry = TM__PACK_ENTRY__INIT;
	Tm__PackName name_copy = *name;
	Tm__PackRow row_copy = *row;

	if (page->n_packs == COLD_PAGE_PACKS_MAX) {
		page->more = true;
		return 1;
	}
	entry.name = &name_copy;
	entry.row = &row_copy;
	struct span encoded = encode_arena(&r->arena, &entry.base); /* a deep copy */

	page->packs = arena_more(&r->arena, page->packs, page->n_packs, sizeof(Tm__PackEntry *));
	page->packs[page->n_packs++] =
		tm__pack_entry__unpack(&r->arena.pb, encoded.bytes, (const uint8_t *)encoded.at);
	return OK;
}

/* On a full disk the flush fails, and the rows that exist are still worth reading. */
static int packs_next(struct reader *reader, Tm__ReadFrame *frame)
{
	struct packs_reader *r = (struct packs_reader *)reader;
	const Tm__PackName *after = r->request->after;
	struct store_snapshot *s = NULL;
	struct arena scratch;

	if (after != NULL && !pack_name_is_valid(after))
		return ERR_BAD_INPUT;
	int rc = after == NULL ? flusher_flush_partition(r->flusher, reader->partition) : OK;

	if (rc == OK || rc == ERR_NO_SPACE)
		rc = store_snapshot_open(reader->store, &s);
	if (rc == OK && after == NULL)
		rc = store_pack_totals(s, reader->partition, &r->arena, &r->answer);
	arena_init(&scratch);
	if (rc == OK && !r->request->only_totals)
		rc = store_packs(s, reader->partition, after, &scratch, add_pack, r);
	arena_free(&scratch);
	store_snapshot_close(&s);
	if (rc != OK)
		return rc;
	frame->packs = &r->answer;
	frame->end = true;
	return 0;
}

static void packs_free(struct reader *reader)
{
	struct packs_reader *r = (struct packs_reader *)reader;

	arena_free(&r->arena);
	g_free(r);
}

struct reader *packs_reader_new(const Tm__ReadPacks *request, struct store *store,
				struct flusher *flusher, partition_id p)
{
	struct packs_reader *r = g_new0(struct packs_reader, 1);

	r->r = (struct reader){
		.next = packs_next, .free = packs_free, .store = store, .partition = p
	};
	r->request = request;
	r->flusher = flusher;
	arena_init(&r->arena);
	tm__packs_answer__init(&r->answer);
	return &r->r;
}
