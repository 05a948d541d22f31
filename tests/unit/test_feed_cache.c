/* test_feed_cache.c: a loop's cache completes an answer with exactly the rows that a read of its
 * own would return, or reports that it cannot. */
#include "tests/unit/random.h"

#include "replication/router/feed_cache.h"
#include "storage/base/uidset.h"

#include <check.h>

enum { MESSAGES = 300, SESSIONS = 8, ROUNDS = 3000 };

/* The leader's mailbox. Index 0 is unused. */
struct model {
	uint64_t changed[MESSAGES + 1], expunged[MESSAGES + 1];
	uint64_t highest, sent;
	struct arena arena;
};

static bool has_row(const struct model *m, uint32_t uid, uint64_t after)
{
	return m->expunged[uid] == 0 && m->changed[uid] > after;
}

/* Returns the next answer of the feed, for a session that has seen everything up to `seen`. */
static Tm__Changes answer_of(struct model *m, uint64_t seen)
{
	Tm__Changes c = TM__CHANGES__INIT;
	struct uidset vanished = { 0 };

	c.feed = 1;
	c.rows_after = m->sent;
	c.highestmodseq = m->sent = m->highest;
	c.rows = arena_alloc(&m->arena, MESSAGES * sizeof(Tm__ChangedRow *));
	for (uint32_t uid = 1; uid <= MESSAGES; uid++) {
		if (m->expunged[uid] > seen)
			uidset_add(&vanished, uid);
		if (!has_row(m, uid, c.rows_after))
			continue;
		Tm__ChangedRow *row = c.rows[c.n_rows++] = arena_alloc(&m->arena, sizeof(*row));

		tm__changed_row__init(row);
		row->uid = uid;
		row->modseq = m->changed[uid];
		row->text = arena_copy_bytes(&m->arena, span_of(&row->modseq, sizeof(uint64_t)));
	}
	c.vanished = uidset_encode_arena(&vanished, &m->arena);
	uidset_free(&vanished);
	return c;
}

static void expect_rows(const struct model *m, const Tm__Known *known, const Tm__Changes *c)
{
	size_t n = 0;
	bool same = true;

	for (uint32_t uid = 1; uid < known->uidnext && same; uid++) {
		if (!has_row(m, uid, known->seen))
			continue;
		const Tm__ChangedRow *row = n < c->n_rows ? c->rows[n++] : NULL;

		same = row != NULL && row->uid == uid && row->modseq == m->changed[uid] &&
		       span_eq(span_of(row->text.data, row->text.len),
			       span_of(&m->changed[uid], sizeof(uint64_t)));
	}
	ck_assert(same && n == c->n_rows);
}

/* In the second iteration, answers are lost and arrive late. */
START_TEST(test_answers_are_complete_or_refused)
{
	struct test_random r = random_start("feed_cache");
	struct feed_cache *cache = feed_cache_new();
	struct feed_source source = { .leader.node = { 2 } };
	struct model m = { .highest = 1, .sent = 1 };
	uint64_t seen[SESSIONS] = { 0 };
	unsigned refused = 0;

	arena_init(&m.arena);
	for (unsigned i = 0; i < ROUNDS; i++) {
		uint32_t uid = 1 + (uint32_t)random_below(&r, MESSAGES);
		Tm__Known known = TM__KNOWN__INIT;

		known.seen = seen[i % SESSIONS] > 0 ? seen[i % SESSIONS] : 1;
		known.uidnext = MESSAGES + 1 - (uint32_t)random_below(&r, 20);
		if (m.expunged[uid] == 0)
			(random_below(&r, 50) == 0 ? m.expunged : m.changed)[uid] = ++m.highest;
		Tm__Changes c = answer_of(&m, known.seen), late = c;
		bool delayed = _i == 1 && random_below(&r, 40) == 0;

		if (delayed) {
			m.changed[uid] = ++m.highest;
			c = answer_of(&m, known.seen);
		}
		if (feed_cache_complete(cache, source, &known, &c, &m.arena))
			expect_rows(&m, &known, &c);
		else
			refused++;
		ck_assert(!delayed || !feed_cache_complete(cache, source, &known, &late, &m.arena));
		seen[i % SESSIONS] = m.highest;
		arena_reset(&m.arena);
	}
	ck_assert(_i == 0 ? refused == 0 : refused > 0 && refused < ROUNDS / 2);
	arena_free(&m.arena);
	feed_cache_free(&cache);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("feed_cache");
	TCase *t = tcase_create("feed_cache");

	tcase_set_timeout(t, 120);
	tcase_add_loop_test(t, test_answers_are_complete_or_refused, 0, 2);
	suite_add_tcase(s, t);
	SRunner *sr = srunner_create(s);
	srunner_run_all(sr, CK_ENV);
	int failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
