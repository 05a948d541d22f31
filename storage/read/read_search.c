/* read_search.c: the reader behind SEARCH: walks the messages of the session's view and asks the
 * matcher (search_match.h) of each. What the pin alone decides costs nothing more; of the others
 * the rows are read for many at once. The UIDs that were found stand in the last frame; a long
 * search hands out empty frames before it, so that it can be cancelled and others get the thread.
 *
 * If only the highest is asked for (RFC 4731, 3.1) and the store is needed, it goes backwards. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/read/reader_kinds.h"
#include "storage/read/search_match.h"

#include <glib.h>

enum {
	LOOKUP_MESSAGES = 64, /* message rows read at once */
	PREFETCHED_MESSAGES = 32,
};

/* A message that the pin does not exclude. */
struct candidate {
	const struct page_entry *entry; /* the pin's */
	enum match match;               /* MATCH_UNKNOWN and not found: gone */
	bool found;
	bool is_prefetching;
	uint8_t score; /* 0: not known yet */
	struct message_info info;
};

struct search_reader {
	struct reader r; /* first */
	const Tm__SearchMessages *request;
	struct search_matcher *matcher;
	struct uidset uids, recent, found;
	struct arena arena; /* of the answer */
	uint64_t highest, min, max;
	struct buf scores; /* a byte for each that was found, if they are wanted */

	struct pages_walk walk;
	bool started;
	bool decided; /* the one that is asked for was found */
	struct candidate batch[LOOKUP_MESSAGES];
	unsigned batch_count, batch_at, lookup_at;
	unsigned tried, prefetching; /* numbers of candidates of the batch; see try_ahead() */
	/* Backwards only: all candidates, taken from the end. */
	GArray *all; /* const struct page_entry *; NULL: forwards */
};

static struct search_context context(struct search_reader *s)
{
	return (struct search_context){ .pin = s->r.pin,
					.store = s->r.store,
					.partition = s->r.partition,
					.asker = s->r.asker,
					.recent = &s->recent,
					.index = s->r.index,
					.indexed = s->r.indexed,
					.now = clock_real_seconds(),
					.stop = s->r.stop };
}

/* ---- which messages ---- */

/* The next message that the pin does not exclude, forwards. NULL at the end. */
static const struct page_entry *walk_on(struct search_reader *s, const struct search_context *c,
					enum match *match)
{
	const struct page_entry *e;

	while ((e = pages_walk_next(&s->walk)) != NULL) {
		s->r.progress++;
		*match = search_matcher_glance(s->matcher, c, e);
		if (*match != MATCH_NO)
			return e;
	}
	return NULL;
}

static const struct page_entry *next_candidate(struct search_reader *s,
					       const struct search_context *c, enum match *match)
{
	const struct page_entry *e;

	if (s->all == NULL)
		return walk_on(s, c, match);
	if (s->all->len == 0)
		return NULL;
	e = g_array_index(s->all, const struct page_entry *, s->all->len - 1);
	g_array_set_size(s->all, s->all->len - 1);
	*match = search_matcher_glance(s->matcher, c, e);
	return e;
}

static void start(struct search_reader *s, const struct search_context *c)
{
	uint64_t least = search_matcher_least_modseq(s->matcher);
	const struct page_entry *e;
	enum match match;

	s->started = true;
	if (least > 0)
		pages_walk_changed(s->r.pin, &s->uids, least - 1, &s->walk);
	else
		pages_walk_start(s->r.pin, &s->uids, &s->walk);
	if (!s->request->only_max || s->request->only_min || !s->r.needs_store)
		return;
	s->all = g_array_new(FALSE, FALSE, sizeof(e));
	while ((e = walk_on(s, c, &match)) != NULL)
		g_array_append_val(s->all, e);
}

/* ---- batches ---- */

static int by_uid(const void *a, const void *b)
{
	const struct candidate *x = a, *y = b;

	return (x->entry->uid > y->entry->uid) - (x->entry->uid < y->entry->uid);
}

/* Gather some, ascending. */
static void gather(struct search_reader *s, const struct search_context *c)
{
	const struct page_entry *e;
	enum match match;

	s->batch_count = 0;
	while (s->batch_count < LOOKUP_MESSAGES && (e = next_candidate(s, c, &match)) != NULL)
		s->batch[s->batch_count++] = (struct candidate){ .entry = e, .match = match };
	if (s->all != NULL)
		qsort(s->batch, s->batch_count, sizeof(s->batch[0]), by_uid);
}

/* Rows come ascending, as they were asked for; some may be gone. */
static int row_is_there(void *data, msg_uid uid, const struct message_info *info)
{
	struct search_reader *s = data;

	for (; s->lookup_at < s->batch_count; s->lookup_at++) {
		struct candidate *k = &s->batch[s->lookup_at];

		if (k->entry->uid != uid.v)
			continue;
		k->info = *info;
		k->found = true;
		return OK;
	}
	return ERR_CORRUPT;
}

static int look_up(struct search_reader *s)
{
	msg_uid uids[LOOKUP_MESSAGES];
	size_t n = 0;

	for (unsigned i = 0; i < s->batch_count; i++)
		if (s->batch[i].match == MATCH_UNKNOWN || s->request->want_scores)
			uids[n++].v = s->batch[i].entry->uid;
	s->lookup_at = 0;
	if (n == 0)
		return OK;
	return reader_rows(&s->r, uids, n, row_is_there, s);
}

static void take(struct search_reader *s, const struct page_entry *e)
{
	if (s->found.count == 0)
		s->min = e->modseq;
	s->max = e->modseq;
	if (e->modseq > s->highest)
		s->highest = e->modseq;
	uidset_add(&s->found, e->uid);
	s->decided = s->all != NULL || (s->request->only_min && !s->request->only_max);
}

static int score(struct search_reader *s, const struct search_context *c, struct candidate *k)
{
	unsigned how = k->score;
	int rc = how > 0 ? OK : search_matcher_score(s->matcher, c, k->entry, &k->info, &how);

	if (rc == OK)
		buf_putc(&s->scores, (char)how);
	return rc;
}

static int test(struct search_reader *s, const struct search_context *c, struct candidate *k)
{
	bool matches = k->match == MATCH_YES;
	int rc = OK;

	if ((k->match == MATCH_UNKNOWN || s->request->want_scores) && !k->found)
		rc = ERR_NOT_FOUND;
	else if (k->match == MATCH_UNKNOWN)
		rc = search_matcher_test(s->matcher, c, k->entry, &k->info, &matches);
	if (rc == OK && matches && s->request->want_scores)
		rc = score(s, c, k);
	if (rc == ERR_NOT_FOUND) {
		s->r.some_gone = true;
		return OK;
	}
	if (rc == OK && matches)
		take(s, k->entry);
	return rc;
}

/* Returns the candidate that is tested as the i-th of its batch. */
static struct candidate *candidate_at(struct search_reader *s, unsigned i)
{
	return &s->batch[s->all == NULL ? i : s->batch_count - 1 - i];
}

/* Decides as much as needs no wait. Errors are left to test(). */
static void try_candidate(struct search_reader *s, const struct search_context *c,
			  struct candidate *k)
{
	bool matches = k->match == MATCH_YES;
	unsigned how = 0;
	int rc = OK;

	if (!k->found)
		return;
	if (k->match == MATCH_UNKNOWN)
		rc = search_matcher_test(s->matcher, c, k->entry, &k->info, &matches);
	if (rc == OK)
		k->match = matches ? MATCH_YES : MATCH_NO;
	if (rc == OK && matches && s->request->want_scores)
		rc = search_matcher_score(s->matcher, c, k->entry, &k->info, &how);
	k->score = (uint8_t)how;
	k->is_prefetching = rc == ERR_WOULD_WAIT;
	s->prefetching += k->is_prefetching;
}

/* Tries the next candidate, and while any waits for its cold body, also those after it. That
 * prefetches exactly the bodies that the other criteria and the index leave undecided. */
static void try_ahead(struct search_reader *s, struct search_context c)
{
	c.only_tries = true;
	while (s->tried < s->batch_count &&
	       (s->tried <= s->batch_at ||
		(s->prefetching > 0 && s->prefetching < PREFETCHED_MESSAGES)))
		try_candidate(s, &c, candidate_at(s, s->tried++));
	s->prefetching -= candidate_at(s, s->batch_at)->is_prefetching;
}

/* One message after the other; their texts can be long. */
static int test_next(struct search_reader *s, const struct search_context *c)
{
	if (s->r.has_view)
		try_ahead(s, *c);
	return test(s, c, candidate_at(s, s->batch_at++));
}

static int next_batch(struct search_reader *s, const struct search_context *c)
{
	gather(s, c);
	s->batch_at = s->tried = 0;
	return look_up(s);
}

/* ---- the reader ---- */

static void answer(struct search_reader *s, Tm__ReadFrame *frame)
{
	Tm__SearchAnswer *a = arena_alloc(&s->arena, sizeof(*a));

	tm__search_answer__init(a);
	a->uids = uidset_encode_arena(&s->found, &s->arena);
	a->highest_modseq = s->highest;
	a->min_modseq = s->min;
	a->max_modseq = s->max;
	a->some_gone = s->r.some_gone;
	a->scores = (ProtobufCBinaryData){ s->scores.bytes, (uint8_t *)s->scores.at };
	frame->search = a;
	frame->end = true;
}

/* Each message of the mailbox matches: its ranges are the answer. */
static void take_ranges(struct search_reader *s)
{
	pages_uids(s->r.pin, 1, &s->found);
	uidset_intersect(&s->found, &s->uids);
	if (s->found.count == 0)
		return;
	s->min = pages_find(s->r.pin, uidset_min(&s->found))->modseq;
	s->max = pages_find(s->r.pin, uidset_max(&s->found))->modseq;
	s->r.progress += uidset_size(&s->found);
}

/* The pin alone decides: a million messages take some ten milliseconds. */
static void take_all(struct search_reader *s, const struct search_context *c)
{
	const struct page_entry *e;
	enum match match;

	while (!s->decided && (e = walk_on(s, c, &match)) != NULL)
		take(s, e);
}

static int next(struct reader *r, Tm__ReadFrame *frame)
{
	struct search_reader *s = (struct search_reader *)r;
	struct search_context c = context(s);
	uint64_t until = clock_boot_ms() + READER_SLICE_MILLISECONDS;

	if (!s->started)
		start(s, &c);
	if (!s->r.needs_store) {
		if (search_matcher_takes_all(s->matcher, s->r.pin))
			take_ranges(s);
		else
			take_all(s, &c);
		answer(s, frame);
		return 0;
	}
	do {
		int rc = s->batch_at == s->batch_count ? next_batch(s, &c) : OK;

		if (rc == OK && s->batch_at < s->batch_count)
			rc = test_next(s, &c);
		if (rc != OK)
			return rc;
		if (s->batch_count == 0 || s->decided) {
			answer(s, frame);
			return 0;
		}
	} while (clock_boot_ms() < until);
	return 1;
}

static void free_reader(struct reader *r)
{
	struct search_reader *s = (struct search_reader *)r;

	search_matcher_free(&s->matcher);
	uidset_free(&s->uids);
	uidset_free(&s->recent);
	uidset_free(&s->found);
	buf_free(&s->scores);
	arena_free(&s->arena);
	if (s->all != NULL)
		g_array_free(s->all, TRUE);
	g_free(s);
}

int search_reader_new(const Tm__SearchMessages *request, struct reader **ret)
{
	struct search_reader *s = g_new0(struct search_reader, 1);

	s->r.next = next;
	s->r.free = free_reader;
	s->request = request;
	arena_init(&s->arena);
	int rc = search_matcher_new(span_of(request->program.data, request->program.len),
				    &s->matcher);
	if (rc == OK)
		rc = uidset_decode(span_of(request->uids.data, request->uids.len), UINT32_MAX,
				   &s->uids);
	if (rc == OK)
		rc = uidset_decode(span_of(request->recent.data, request->recent.len), UINT32_MAX,
				   &s->recent);
	if (rc != OK) {
		free_reader(&s->r);
		return ERR_BAD_INPUT;
	}
	s->r.needs_store = search_matcher_needs_store(s->matcher) || request->want_scores;
	*ret = &s->r;
	return OK;
}
