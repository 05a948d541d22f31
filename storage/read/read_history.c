/* read_history.c: what happened to an account's mailboxes, or whose flags changed, a page at a
 * time, each from a snapshot of its own. With the first page come the names that the mailboxes have
 * now. */
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/read/reader_kinds.h"
#include "storage/state/flusher.h"

#include <glib.h>

struct history_reader {
	struct reader r; /* first */
	struct flusher *flusher;
	bool flags;
	struct history_place from;
	struct arena arena; /* the page */
	size_t bytes;
	Tm__HistoryAnswer answer;
};

static int take_row(void *data, uint64_t number, mailbox_id m, Tm__HistoryRow *row)
{
	struct history_reader *r = data;
	Tm__HistoryAnswer *page = &r->answer;
	Tm__HistoryEntry *e = arena_alloc(&r->arena, sizeof(*e));

	if (r->bytes > HISTORY_PAGE_MAX_BYTES) {
		page->more = true;
		return 1;
	}
	tm__history_entry__init(e);
	e->number = number;
	e->mailbox = m.v;
	e->row = row;
	r->bytes += tm__history_row__get_packed_size(row) + sizeof(*e);
	page->entries =
		arena_more(&r->arena, page->entries, page->n_entries, sizeof(*page->entries));
	page->entries[page->n_entries++] = e;
	return OK;
}

static int take_flags(void *data, uint64_t hour, mailbox_id m, Tm__FlaggingRow *row)
{
	struct history_reader *r = data;
	Tm__HistoryAnswer *page = &r->answer;
	Tm__FlaggingEntry *e = arena_alloc(&r->arena, sizeof(*e));

	if (r->bytes > HISTORY_PAGE_MAX_BYTES) {
		page->more = true;
		return 1;
	}
	tm__flagging_entry__init(e);
	e->hour = hour;
	e->mailbox = m.v;
	e->row = row;
	r->bytes += tm__flagging_row__get_packed_size(row) + sizeof(*e);
	page->flags = arena_more(&r->arena, page->flags, page->n_flags, sizeof(*page->flags));
	page->flags[page->n_flags++] = e;
	return OK;
}

static int take_name(void *data, Tm__MailboxRow *row)
{
	struct history_reader *r = data;
	Tm__HistoryAnswer *page = &r->answer;

	page->mailboxes =
		arena_more(&r->arena, page->mailboxes, page->n_mailboxes, sizeof(*page->mailboxes));
	page->mailboxes[page->n_mailboxes++] = row;
	return OK;
}

/* Rows are written seconds behind what was answered: that has to be there. On a full disk the
 * flush fails, and the rows that exist are still worth reading. */
static int history_next(struct reader *reader, Tm__ReadFrame *frame)
{
	struct history_reader *r = (struct history_reader *)reader;
	struct store_snapshot *s = NULL;
	bool first = r->from.number == 0 && !r->flags;
	int rc = first ? flusher_flush_partition(r->flusher, reader->partition) : OK;

	if (rc == OK || rc == ERR_NO_SPACE)
		rc = store_snapshot_open(reader->store, &s);
	if (rc == OK && first)
		rc = store_mailbox_names(s, reader->partition, r->from.account, &r->arena,
					 take_name, r);
	if (rc == OK && r->flags)
		rc = store_flagging(s, reader->partition, &r->from, &r->arena, take_flags, r);
	else if (rc == OK)
		rc = store_history(s, reader->partition, &r->from, &r->arena, take_row, r);
	store_snapshot_close(&s);
	if (rc != OK)
		return rc;
	frame->history = &r->answer;
	frame->end = true;
	return 0;
}

static void history_free(struct reader *reader)
{
	struct history_reader *r = (struct history_reader *)reader;

	arena_free(&r->arena);
	g_free(r);
}

struct reader *history_reader_new(const Tm__ReadHistory *request, account_id account,
				  struct store *store, struct flusher *flusher, partition_id p)
{
	struct history_reader *r = g_new0(struct history_reader, 1);

	r->r = (struct reader){
		.next = history_next, .free = history_free, .store = store, .partition = p
	};
	r->flusher = flusher;
	r->flags = request->flags;
	r->from = (struct history_place){ account, request->after, { request->mailbox } };
	arena_init(&r->arena);
	tm__history_answer__init(&r->answer);
	return &r->r;
}
