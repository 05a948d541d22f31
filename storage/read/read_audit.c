/* read_audit.c: one page of the audit log, in one frame. */
#include "storage/base/err.h"
#include "storage/read/reader_kinds.h"
#include "storage/state/audit_rows.h"
#include "storage/state/flusher.h"

#include <glib.h>

struct audit_reader {
	struct reader r; /* first */
	struct flusher *flusher;
	account_id account;
	struct arena arena; /* the query and the page */
	const Tm__ReadAudit *query;
};

/* On a full disk the flush fails, and the rows that exist are still worth reading. */
static int audit_next(struct reader *reader, Tm__ReadFrame *frame)
{
	struct audit_reader *r = (struct audit_reader *)reader;
	struct store_snapshot *s = NULL;
	int rc = flusher_flush_partition(r->flusher, reader->partition);

	if (rc == OK || rc == ERR_NO_SPACE)
		rc = store_snapshot_open(reader->store, &s);
	if (rc == OK)
		rc = store_audit(s, reader->partition, r->account, r->query, &r->arena, frame);
	store_snapshot_close(&s);
	frame->end = rc == OK;
	return rc;
}

static void audit_reader_free(struct reader *reader)
{
	struct audit_reader *r = (struct audit_reader *)reader;

	arena_free(&r->arena);
	g_free(r);
}

struct reader *audit_reader_new(const Tm__ReadAudit *request, account_id account,
				struct store *store, struct flusher *flusher, partition_id p)
{
	struct audit_reader *r = g_new0(struct audit_reader, 1);

	r->r = (struct reader){
		.next = audit_next, .free = audit_reader_free, .store = store, .partition = p
	};
	r->flusher = flusher;
	r->account = account;
	arena_init(&r->arena);
	r->query = arena_copy_message(&r->arena, &request->base);
	return &r->r;
}
