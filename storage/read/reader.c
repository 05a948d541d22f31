#include "storage/read/reader.h"

#include "storage/base/err.h"
#include "storage/read/email_view.h"
#include "storage/read/reader_kinds.h"
#include "storage/state/gone_rows.h"

#include <assert.h>
#include <glib.h>

/* 0: only those that the request names. */
static uint32_t recent_from(const struct mailbox_pages *pin, const Tm__Read *read)
{
	uint32_t from = read->fetch->unclaimed_from;

	return from != 0 && from < pin->counters.recent_from ? pin->counters.recent_from : from;
}

int reader_new(struct mailbox_pages **pin, const Tm__Read *read, struct store *store,
	       partition_id p, struct reader **ret)
{
	struct reader *r = NULL;
	int rc = ERR_BAD_INPUT;

	if (read->what_case == TM__READ__WHAT_FETCH)
		rc = fetch_reader_new(read, recent_from(*pin, read), &r);
	else if (read->what_case == TM__READ__WHAT_SEARCH)
		rc = search_reader_new(read->search, &r);
	else if (read->what_case == TM__READ__WHAT_SORT)
		rc = sort_reader_new(read->sort, &r);
	else if (read->what_case == TM__READ__WHAT_COPIES)
		rc = copies_reader_new(read, &r);
	if (rc != OK) {
		pages_drop(pin);
		return rc;
	}
	r->pin = *pin;
	*pin = NULL;
	r->store = store;
	r->partition = p;
	*ret = r;
	return OK;
}

int reader_next(struct reader *r, Tm__ReadFrame *frame)
{
	tm__read_frame__init(frame);
	if (r->pin != NULL)
		frame->highestmodseq = r->pin->counters.highestmodseq;
	return r->next(r, frame);
}

int reader_first_at_once(struct reader *r, Tm__ReadFrame *frame)
{
	struct store *store = r->store;

	r->store = store_in_memory(store);
	r->at_once = true;
	int rc = reader_next(r, frame);
	r->store = store;
	r->at_once = false;
	return rc;
}

void reader_stop_by(struct reader *r, const _Atomic bool *flag)
{
	for (; r != NULL; r = r->inner)
		r->stop = flag;
}

void reader_use_view(struct reader *r, struct store *view)
{
	if (r->emails != NULL)
		r->emails->store = view;
	for (; r != NULL; r = r->inner) {
		r->store = view;
		r->has_view = true;
	}
}

void reader_stay(struct reader *r, struct gone_rows *g, partition_id p)
{
	const struct mailbox_pages *pin = r->pin;

	if (r->emails != NULL)
		email_view_stay(r->emails, g);
	for (; r != NULL && pin != NULL; r = r->inner)
		r->gone = gone_rows_enter(g, p, pin->id);
}

void reader_miss_some(struct reader *r)
{
	for (; r != NULL; r = r->inner)
		r->some_gone = true;
}

void reader_asked_by(struct reader *r, uint64_t asker)
{
	for (; r != NULL; r = r->inner)
		r->asker = asker;
}

void reader_set_special_use(struct reader *r, uint32_t special_use)
{
	r->special_use = special_use;
}

void reader_look_up(struct reader *r, struct text_index *index, uint32_t uidvalidity, account_id a)
{
	struct indexed_mailbox m = { r->partition, r->pin->id, uidvalidity, a };

	for (; r != NULL; r = r->inner) {
		r->index = index;
		r->indexed = m;
	}
}

void reader_narrow(struct reader *r, const struct uidset *uids)
{
	fetch_reader_narrow(r, uids);
}

void reader_sort_by(struct reader *r, struct sort_index *index)
{
	sort_reader_share(r, index);
}

uint64_t reader_progress(const struct reader *r)
{
	return r->progress;
}

void reader_free(struct reader **rr)
{
	struct reader *r = *rr;

	if (r == NULL)
		return;
	pages_drop(&r->pin);
	gone_rows_leave(&r->gone);
	email_view_free(&r->emails);
	r->free(r);
	*rr = NULL;
}

/* ---- for the kinds ---- */

struct asked_rows {
	struct reader *r;
	const msg_uid *uids;
	size_t count, next;
	int (*fn)(void *data, msg_uid uid, const struct message_info *info);
	void *data;
};

/* What state/ does not have any more, up to `before`. */
static int give_gone(struct asked_rows *a, uint64_t before)
{
	struct message_info info;
	int rc = OK;

	for (; rc == OK && a->next < a->count && a->uids[a->next].v < before; a->next++) {
		if (a->r->gone == NULL || !gone_rows_find(a->r->gone, a->uids[a->next], &info))
			continue;
		a->r->rows_gone = true;
		rc = a->fn(a->data, a->uids[a->next], &info);
	}
	return rc;
}

static int give_stored(void *data, msg_uid uid, const struct message_info *info)
{
	struct asked_rows *a = data;
	int rc = give_gone(a, uid.v);

	a->next++;
	return rc == OK ? a->fn(a->data, uid, info) : rc;
}

int reader_rows(struct reader *r, const msg_uid *uids, size_t count,
		int (*fn)(void *data, msg_uid uid, const struct message_info *info), void *data)
{
	struct asked_rows a = { .r = r, .uids = uids, .count = count, .fn = fn, .data = data };
	int rc = store_messages(r->store, r->partition, r->pin->id, uids, count, give_stored, &a);

	return rc == OK ? give_gone(&a, UINT64_MAX) : rc;
}

bool reader_needs_store(const struct reader *r)
{
	return r->needs_store;
}
