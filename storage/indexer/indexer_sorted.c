/* indexer_sorted.c: what SORT compares of the mails of a mailbox, made before anybody sorts it: a
 * chunk for each CHUNK_MESSAGES that came. A small mailbox has none: its mails are quickly read. */
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/indexer/indexer_private.h"
#include "storage/mailbox/sort_chunk.h"
#include "storage/read/sort_slice.h"

enum { CHUNK_MESSAGES = 1024, LOOKS_PER_CHUNK = 16 };

static uint32_t chunk_messages(void)
{
	return (uint32_t)TEST_BOUND("TIDEMARK_SORT_CHUNK_MESSAGES", CHUNK_MESSAGES);
}

bool indexer_must_sort(const struct indexer *x, struct indexed_mailbox m, uint32_t uidnext)
{
	return uidnext > chunk_messages() &&
	       uidnext - 1 - text_index_sorted_known(x->o.index, m) >= chunk_messages();
}

bool indexer_may_have_to_sort(uint32_t known, uint32_t last)
{
	uint32_t step = MAX(chunk_messages() / LOOKS_PER_CHUNK, 1);

	return last >= chunk_messages() && known / step != last / step;
}

struct taken {
	struct sort_slice *slice;
	uint32_t last;
};

static int take_message(void *data, msg_uid uid, const struct message_info *info)
{
	struct taken *t = data;

	sort_slice_put(t->slice, uid.v, info);
	t->last = uid.v;
	return t->slice->count == chunk_messages();
}

/* The next ones; *upto is the last. ERR_NOT_FOUND: there are not enough. */
static int take_messages(struct indexer *x, struct indexed_mailbox *m, struct sort_slice *slice,
			 uint32_t *upto)
{
	struct taken t = { .slice = slice };
	struct store_snapshot *s = NULL;
	uint32_t uidnext;
	int rc = store_snapshot_open(x->store, &s);

	sort_slice_begin(slice);
	if (rc == OK)
		rc = store_numbers(s, m->partition, m->account, m->mailbox, &m->uidvalidity,
				   &uidnext);
	if (rc == OK && !indexer_must_sort(x, *m, uidnext))
		rc = ERR_NOT_FOUND;
	if (rc == OK)
		rc = store_messages_from(s, m->partition, m->mailbox,
					 (msg_uid){ text_index_sorted_known(x->o.index, *m) + 1 },
					 take_message, &t);
	store_snapshot_close(&s);
	*upto = t.last;
	return rc == OK && slice->count < chunk_messages() ? ERR_NOT_FOUND : rc;
}

static int put_chunk(struct indexer *x, struct indexed_mailbox m, struct sort_slice *slice,
		     uint32_t upto)
{
	struct sort_index *sorted = sort_index_new();
	struct buf chunk = { 0 };

	sort_slice_add(slice, sorted);
	sort_chunk_put(sorted, &chunk);
	int rc = text_index_put_sorted(x->o.index, m, upto, buf_span(&chunk));

	sort_index_unref(&sorted);
	buf_free(&chunk);
	return rc;
}

int indexer_sort(struct indexer *x, struct indexed_mailbox m)
{
	uint32_t upto = 0;
	struct sort_slice slice;
	int rc = OK;

	sort_slice_init(&slice);
	while (rc == OK) {
		rc = atomic_load(&x->stopping) ? ERR_CLOSED : take_messages(x, &m, &slice, &upto);
		if (rc == OK)
			do {
				rc = sort_slice_read_shapes(&slice, x->store, m.partition);
				indexer_give_way(x);
			} while (rc > 0);
		if (indexer_rows_are_replaced(x, m.partition) ||
		    text_index_is_importing(x->o.index, m.partition))
			rc = ERR_NOT_FOUND; /* IX3, IX5 */
		/* SORT reads these messages itself until the lost one is healed or expunged. */
		if (rc == ERR_CORRUPT || (rc == OK && slice.has_lost)) {
			indexer_sweep_later(x, m.partition, SWEEP_RETRY);
			rc = ERR_NOT_FOUND;
		}
		if (rc == OK)
			rc = put_chunk(x, m, &slice, upto);
	}
	sort_slice_free(&slice);
	return rc == ERR_NOT_FOUND ? OK : rc;
}
