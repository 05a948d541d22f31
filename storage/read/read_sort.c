/* read_sort.c: the reader behind SORT and THREAD. In four steps: search; add to the mailbox's index
 * what was made of its mails before (sort_chunk.h), and, of what it does not know then, the stored
 * envelopes; order what was found, and hand it out. While it searches and reads it gives empty
 * frames, so that it can be cancelled and others get the thread.
 *
 * The index is the mailbox's, and what one reader has added, all have. If few messages are found
 * among many that it does not know, they get an index of their own. So do all if the structure of
 * one is lost, so that no later command inherits its wrong position. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/mailbox/sort_chunk.h"
#include "storage/read/sort_notes.h"
#include "storage/read/sort_slice.h"
#include "storage/read/thread_tree.h"

#include <glib.h>

enum {
	FEW_PART = 8,        /* of the messages that are not known */
	LOADED_MIN = 256,    /* fewer are read faster than what was made of them is looked for */
	CHUNKS_AT_ONCE = 32, /* that are loaded */
};

enum step { SEARCHING, LOADING, READING, ANSWERING };

struct sort_reader {
	struct reader r; /* first; r.inner searches */
	const Tm__SortMessages *request;
	enum step step;
	struct sort_index *index;
	struct uidset found;
	Tm__SortAnswer answer;

	/* Reading: the messages above `done`, of `found` alone if it has an index of its own. */
	bool own;
	uint32_t done;
	struct sort_slice slice;
	bool in_slice;

	struct sort_notes notes;
	struct search_scores scores; /* if they are wanted */
	struct buf list;
	struct buf list_scores; /* likewise: one for each UID */
	size_t given;
};

/* ---- searching ---- */

/* How many of the pin's messages does the index not know? */
static uint64_t count_unknown(const struct sort_reader *s, uint32_t known)
{
	struct pages_cursor c;
	const struct page_entry *e;
	uint64_t n = 0;

	if (known == 0)
		return pages_exists(s->r.pin);
	pages_start(s->r.pin, &c);
	pages_seek(&c, known + 1);
	while ((e = pages_next(&c, UINT32_MAX)) != NULL)
		n++;
	return n;
}

static void use_own_index(struct sort_reader *s)
{
	sort_index_unref(&s->index);
	s->index = sort_index_new();
	s->own = true;
	s->done = 0;
}

static void begin_reading(struct sort_reader *s)
{
	if (s->index != NULL) {
		sort_index_lock(s->index);
		s->done = sort_index_known(s->index);
		sort_index_unlock(s->index);
	}
	uint64_t unknown = count_unknown(s, s->done);

	if (s->index == NULL || uidset_size(&s->found) < unknown / FEW_PART)
		use_own_index(s);
	s->step = s->own || s->r.index == NULL || unknown < LOADED_MIN ? READING : LOADING;
}

static int search(struct sort_reader *s)
{
	struct reader *inner = s->r.inner;
	Tm__ReadFrame f;

	inner->pin = s->r.pin; /* lent */
	inner->store = s->r.store;
	inner->partition = s->r.partition;
	int more = reader_next(inner, &f);

	inner->pin = NULL;
	if (more != 0)
		return more < 0 ? more : OK;
	s->answer.highest_modseq = f.search->highest_modseq;
	s->answer.some_gone = f.search->some_gone;
	int rc = uidset_decode(span_of(f.search->uids.data, f.search->uids.len), UINT32_MAX,
			       &s->found);

	if (rc == OK && s->request->search->want_scores)
		rc = search_scores_take(&s->scores, &s->found,
					span_of(f.search->scores.data, f.search->scores.len));
	reader_free(&s->r.inner);
	if (rc == OK)
		begin_reading(s);
	return rc;
}

/* ---- loading ---- */

struct loading {
	struct sort_reader *reader;
	unsigned chunks;
};

/* A damaged one is as good as none: its mails are read. */
static int load_chunk(void *data, uint32_t upto, struct span chunk)
{
	struct loading *l = data;
	struct sort_index *x = l->reader->index;

	sort_index_lock(x);
	int rc = sort_chunk_take(x, chunk);

	if (rc == OK)
		sort_index_know(x, upto);
	l->reader->done = sort_index_known(x);
	sort_index_unlock(x);
	if (sort_index_bytes(x) > SORT_INDEX_MAX_BYTES)
		return ERR_TOO_BIG;
	return rc == OK ? ++l->chunks == CHUNKS_AT_ONCE : rc;
}

static int load_some(struct sort_reader *s)
{
	struct loading l = { .reader = s };
	int rc = text_index_sorted(s->r.index, s->r.indexed, s->done, load_chunk, &l);

	if (rc != OK || l.chunks < CHUNKS_AT_ONCE)
		s->step = READING;
	return rc == ERR_TOO_BIG ? rc : OK;
}

/* ---- reading ---- */

/* False: the index knows all. */
static bool take_slice(struct sort_reader *s)
{
	struct pages_walk w;
	struct uidset rest = { 0 };

	if (s->own)
		uidset_copy(&rest, &s->found);
	else
		uidset_add_range(&rest, 1, UINT32_MAX);
	if (s->done > 0)
		uidset_remove_range(&rest, 1, s->done);
	pages_walk_start(s->r.pin, &rest, &w);
	s->in_slice = sort_slice_take(&s->slice, &w);
	uidset_free(&rest);
	return s->in_slice;
}

static int read_some(struct sort_reader *s)
{
	if (!s->in_slice && !take_slice(s)) {
		s->step = ANSWERING;
		return OK;
	}
	int rc = sort_slice_read(&s->slice, &s->r);

	if (rc != 0)
		return rc < 0 ? rc : OK;
	s->in_slice = false;
	s->r.progress += s->slice.count;
	if (s->slice.has_lost && !s->own) {
		use_own_index(s);
		return OK;
	}
	sort_index_lock(s->index);
	sort_slice_add(&s->slice, s->index);
	s->done = sort_index_known(s->index);
	sort_index_unlock(s->index);
	return sort_index_bytes(s->index) > SORT_INDEX_MAX_BYTES ? ERR_TOO_BIG : OK;
}

/* ---- answering ---- */

static bool exists(void *data, uint32_t uid)
{
	const struct mailbox_pages *pin = data;

	return uid >= pin->counters.uidnext || pages_find(pin, uid) != NULL;
}

static uint64_t modseq_of(const struct sort_reader *s, uint32_t uid)
{
	return pages_find(s->r.pin, uid)->modseq;
}

/* The part of `count` rows that is asked for: from *at on so many. */
static uint32_t part_asked(const Tm__SortMessages *r, uint32_t count, uint32_t *at)
{
	uint64_t last = r->last < count ? r->last : count;

	*at = 0;
	if (r->first == 0)
		return count;
	if (r->first > last)
		return 0;
	*at = (uint32_t)(r->backwards ? count - last : r->first - 1);
	return (uint32_t)(last - r->first + 1);
}

static void put_uids(struct sort_reader *s, const uint32_t *uids, uint32_t count)
{
	uint32_t at, n = part_asked(s->request, count, &at);

	buf_reserve(&s->list, (size_t)n * 4);
	for (uint32_t i = 0; i < n; i++)
		be32_put((uint8_t *)s->list.at + (size_t)i * 4, uids[at + i]);
	s->list.bytes = (size_t)n * 4;
	for (uint32_t i = 0; i < n && s->request->search->want_scores; i++)
		buf_putc(&s->list_scores, (char)search_scores_of(&s->scores, uids[at + i]));
	if (count == 0)
		return;
	s->answer.first = uids[0];
	s->answer.last = uids[count - 1];
	s->answer.first_modseq = modseq_of(s, s->answer.first);
	s->answer.last_modseq = modseq_of(s, s->answer.last);
}

/* What is not kept in the index (sort_notes.h): such an order is made anew each time. */
static void put_sorted_anew(struct sort_reader *s)
{
	const struct sort_row **rows;
	uint32_t count = sort_index_rows(s->index, &s->found, &rows);
	uint32_t *uids = mem_alloc((count + 1) * sizeof(*uids));

	sort_notes_order(&s->notes, s->index, &s->request->keys, rows, count);
	for (uint32_t i = 0; i < count; i++)
		uids[i] = rows[i]->uid;
	put_uids(s, uids, count);
	free(uids);
	free(rows);
}

static bool has_key(const Tm__SortMessages *r, enum sort_key key)
{
	for (size_t i = 0; i < r->keys.len; i++)
		if ((r->keys.data[i] & ~(unsigned)SORT_REVERSE) == key)
			return true;
	return false;
}

static void put_sorted(struct sort_reader *s)
{
	const Tm__SortMessages *r = s->request;
	const uint32_t *uids;

	if (r->n_notes > 0 || has_key(r, SORT_RELEVANCY)) {
		put_sorted_anew(s);
		return;
	}
	uint32_t count = sort_index_sorted(s->index, r->keys.data, r->keys.len, &s->found, &uids);

	put_uids(s, uids, count);
}

/* How many parents of each message count, from the nearest on: all, but in mailboxes made of
 * references. */
static uint32_t most_parents(const struct sort_row *const *rows, uint32_t count)
{
	uint64_t all = 0;

	for (uint32_t i = 0; i < count; i++)
		all += rows[i]->parent_count;
	return all <= THREAD_PARENTS_MAX ? UINT32_MAX : THREAD_PARENTS_MAX / count + 1;
}

/* The rows as they are now, with their parents in `parents`. */
static struct thread_message *copy_rows(const struct sort_index *x, const struct sort_row **rows,
					uint32_t count, struct buf *parents)
{
	struct thread_message *m = mem_zalloc(count, sizeof(*m));
	uint32_t most = most_parents(rows, count);
	const uint64_t *at;

	for (uint32_t i = 0; i < count; i++) {
		uint32_t all = rows[i]->parent_count, n = all < most ? all : most;

		m[i] = (struct thread_message){
			.uid = rows[i]->uid,
			.subject = rows[i]->texts[SORT_TEXT_SUBJECT],
			.reply = rows[i]->reply,
			.sent = rows[i]->sent,
			.id = rows[i]->message_id,
			.parent_count = n,
		};
		if (n > 0)
			buf_put(parents, sort_index_parents(x, rows[i]) + (all - n),
				n * sizeof(*at));
	}
	at = (const uint64_t *)(const void *)parents->at;
	for (uint32_t i = 0; i < count; at += m[i++].parent_count)
		m[i].parents = at;
	return m;
}

/* Threads may take seconds: nobody waits for the index meanwhile. */
static void put_threads(struct sort_reader *s)
{
	enum thread_kind kind = (enum thread_kind)s->request->thread;
	const struct sort_row **rows;
	struct buf parents = { 0 };

	if (s->answer.count == 0 || sort_index_threads(s->index, kind, &s->found, &s->list))
		return;
	uint32_t count = sort_index_rows(s->index, &s->found, &rows);
	struct thread_message *m = copy_rows(s->index, rows, count, &parents);
	uint32_t subjects = sort_index_texts(s->index);

	free(rows);
	sort_index_unlock(s->index);
	thread_tree_put(kind, m, count, subjects, &s->list);
	free(m);
	buf_free(&parents);
	sort_index_lock(s->index);
	sort_index_keep_threads(s->index, kind, &s->found, buf_span(&s->list));
}

static void order(struct sort_reader *s)
{
	sort_notes_read(&s->notes, s->request, &s->r.pin->notes, s->r.asker, &s->found);
	sort_index_lock(s->index);
	if (!s->own)
		sort_index_tidy(s->index, pages_exists(s->r.pin), exists, s->r.pin);
	s->answer.count = sort_index_count(s->index, &s->found);
	if (s->answer.count < uidset_size(&s->found))
		s->answer.some_gone = true;
	if (s->request->thread == THREADS_NONE)
		put_sorted(s);
	else
		put_threads(s);
	sort_index_unlock(s->index);
}

static int give(struct sort_reader *s, Tm__ReadFrame *frame)
{
	size_t left = s->list.bytes - s->given;
	size_t n = left < READ_FRAME_MAX_BYTES ? left : READ_FRAME_MAX_BYTES;

	s->answer.begins = s->given == 0;
	s->answer.list = (ProtobufCBinaryData){ n, (uint8_t *)s->list.at + s->given };
	if (s->list_scores.bytes > 0)
		s->answer.scores =
			(ProtobufCBinaryData){ n / 4, (uint8_t *)s->list_scores.at + s->given / 4 };
	s->given += n;
	frame->sorted = &s->answer;
	frame->end = n == left;
	return !frame->end;
}

/* ---- the reader ---- */

static int next(struct reader *r, Tm__ReadFrame *frame)
{
	struct sort_reader *s = (struct sort_reader *)r;
	uint64_t until = clock_boot_ms() + READER_SLICE_MILLISECONDS;

	while (s->step != ANSWERING) {
		int rc = s->step == SEARCHING ? search(s)
			 : s->step == LOADING ? load_some(s)
					      : read_some(s);

		if (rc == ERR_TOO_BIG) {
			frame->end = true;
			frame->outcome = TM__OUTCOME__LIMIT;
			return 0;
		}
		if (rc != OK)
			return rc;
		if (s->step == ANSWERING)
			order(s);
		else if (clock_boot_ms() >= until)
			return 1;
	}
	return give(s, frame);
}

static void free_reader(struct reader *r)
{
	struct sort_reader *s = (struct sort_reader *)r;

	reader_free(&s->r.inner);
	sort_index_unref(&s->index);
	uidset_free(&s->found);
	sort_slice_free(&s->slice);
	sort_notes_free(&s->notes);
	search_scores_free(&s->scores);
	buf_free(&s->list_scores);
	buf_free(&s->list);
	g_free(s);
}

static bool is_good(const Tm__SortMessages *r)
{
	size_t notes = 0;

	for (size_t i = 0; i < r->keys.len; i++) {
		unsigned key = r->keys.data[i] & ~(unsigned)SORT_REVERSE;

		if (key == 0 || key >= SORT_KEYS)
			return false;
		notes += key == SORT_NOTE;
	}
	return r->search != NULL && (r->search->want_scores || !has_key(r, SORT_RELEVANCY)) &&
	       notes == r->n_notes && r->keys.len <= SORT_CRITERIA_MAX && r->thread < THREADS_KINDS;
}

void sort_reader_share(struct reader *r, struct sort_index *index)
{
	((struct sort_reader *)r)->index = sort_index_ref(index);
}

int sort_reader_new(const Tm__SortMessages *request, struct reader **ret)
{
	struct reader *inner = NULL;
	int rc = is_good(request) ? search_reader_new(request->search, &inner) : ERR_BAD_INPUT;

	if (rc != OK)
		return rc;
	struct sort_reader *s = g_new0(struct sort_reader, 1);

	s->r.next = next;
	s->r.free = free_reader;
	s->r.inner = inner;
	s->r.needs_store = true;
	s->request = request;
	sort_slice_init(&s->slice);
	tm__sort_answer__init(&s->answer);
	s->notes.scores = &s->scores;
	*ret = &s->r;
	return OK;
}
