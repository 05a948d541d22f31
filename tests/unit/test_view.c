/* test_view.c: random courses of a session's view against a plain list of messages. */
#include "tests/unit/cpu_time.h"
#include "tests/unit/random.h"

#include "server/imap/session/view_cache.h"
#include "storage/base/err.h"

#include <check.h>
#include <time.h>

enum { UIDS = 400, STEPS = 4000 };

/* The client's side: what it was told, as a list; and the store's side. */
struct model {
	uint32_t list[UIDS];
	uint32_t count;
	bool held[UIDS + 1];
	bool exists[UIDS + 1]; /* in the store */
	uint32_t store_next;   /* the store's uidnext */
	uint32_t next;         /* the view's */
	uint64_t store_seq;
	uint64_t told;
};

static bool anything_held(const struct model *m)
{
	for (uint32_t i = 1; i <= UIDS; i++)
		if (m->held[i])
			return true;
	return false;
}

static void view_is(const struct view *v, struct model *m)
{
	struct uidset uids = { 0 };
	uint32_t n = 0;
	msg_uid uid;
	seqno at;

	ck_assert(view_check(v));
	ck_assert_uint_eq(view_exists(v), m->count);
	ck_assert_uint_eq(view_uidnext(v), m->next);
	ck_assert_int_eq(view_holds(v), anything_held(m));
	ck_assert_uint_ge(view_told(v).v, m->told); /* V3 */
	ck_assert_uint_le(view_told(v).v, view_seen(v).v);
	if (!view_holds(v))
		ck_assert_uint_eq(view_told(v).v, view_seen(v).v);
	m->told = view_told(v).v;
	for (uint32_t u = 1; u <= UIDS; u++) {
		bool there = n < m->count && m->list[n] == u;

		ck_assert_int_eq(view_has(v, (msg_uid){ u }), there);
		ck_assert_int_eq(view_seqno_of(v, (msg_uid){ u }, &at), there);
		if (!there)
			continue;
		ck_assert_uint_eq(at.v, ++n);
		ck_assert(view_uid_at(v, at, &uid));
		ck_assert_uint_eq(uid.v, u);
		uidset_add(&uids, u);
	}
	ck_assert(!view_uid_at(v, (seqno){ 0 }, &uid));
	ck_assert(!view_uid_at(v, (seqno){ m->count + 1 }, &uid));
	ck_assert_uint_eq(view_highest_uid(v), m->count == 0 ? 0 : m->list[m->count - 1]);
	struct uidset all = { 0 };
	view_uids(v, &all);
	ck_assert(uidset_eq(&all, &uids));
	uidset_free(&all);
	uidset_free(&uids);
}

static void store_uids(const struct model *m, uint32_t from, struct uidset *ret)
{
	uidset_clear(ret);
	for (uint32_t u = from; u < m->store_next; u++)
		if (m->exists[u])
			uidset_add(ret, u);
}

/* SELECT. */
static void step_reset(struct view *v, struct model *m)
{
	struct uidset all = { 0 };

	store_uids(m, 1, &all);
	view_reset(v, &all, m->store_next, (modseq){ m->store_seq });
	m->count = 0;
	for (uint32_t u = 1; u < m->store_next; u++)
		if (m->exists[u])
			m->list[m->count++] = u;
	memset(m->held, 0, sizeof(m->held));
	m->next = m->store_next;
	m->told = m->store_seq;
	uidset_free(&all);
}

static void step_append(struct model *m, struct test_random *r)
{
	m->store_seq++;
	for (uint32_t n = random_below(r, 8); n > 0 && m->store_next <= UIDS; n--)
		m->exists[m->store_next++] = random_below(r, 4) > 0;
}

static void step_expunge(struct model *m, struct test_random *r)
{
	m->store_seq++;
	for (uint32_t n = random_below(r, 5); n > 0; n--)
		m->exists[1 + random_below(r, UIDS)] = false;
}

/* The answer of a read: vanished (or all), new ones, S. */
static void step_sync(struct view *v, struct model *m, struct test_random *r)
{
	struct uidset set = { 0 };
	bool more = false;

	if (random_below(r, 3) == 0) {
		store_uids(m, 1, &set);
		view_hold_missing(v, &set);
	} else {
		for (uint32_t u = 1; u < m->store_next; u++)
			if (!m->exists[u]) /* also ones that the session never saw */
				uidset_add(&set, u);
		view_hold(v, &set, (modseq){ 0 });
	}
	for (uint32_t i = 0; i < m->count; i++)
		m->held[m->list[i]] = !m->exists[m->list[i]];
	store_uids(m, random_below(r, 2) == 0 ? 1 : m->next, &set); /* old ones are left out */
	for (uint32_t u = m->next; u < m->store_next; u++) {
		if (!m->exists[u])
			continue;
		m->list[m->count++] = u;
		more = true;
	}
	ck_assert_int_eq(view_add(v, &set), more);
	view_advance(v, (modseq){ m->store_seq }, m->store_next);
	view_advance(v, (modseq){ 0 }, 0);
	m->next = m->store_next;
	ck_assert_uint_eq(view_seen(v).v, m->store_seq);
	uidset_free(&set);
}

/* What a client does with "* n EXPUNGE". */
static void client_expunge(void *data, seqno n)
{
	struct model *m = data;

	ck_assert(n.v >= 1 && n.v <= m->count);
	ck_assert(m->held[m->list[n.v - 1]]);
	m->held[m->list[n.v - 1]] = false;
	memmove(&m->list[n.v - 1], &m->list[n.v], (m->count - n.v) * sizeof(m->list[0]));
	m->count--;
}

static void step_tell(struct view *v, struct model *m, struct test_random *r)
{
	struct uidset want = { 0 }, gone = { 0 };
	uint32_t n = 0;

	for (uint32_t u = 1; u <= UIDS; u++)
		if (m->held[u])
			uidset_add(&want, u);
	if (random_below(r, 2) == 0) {
		view_tell_expunge(v, client_expunge, m, &gone);
	} else {
		view_tell_vanished(v, &gone);
		for (uint32_t i = 0; i < m->count; i++)
			if (!uidset_has(&gone, m->list[i]))
				m->list[n++] = m->list[i];
		m->count = n;
		memset(m->held, 0, sizeof(m->held));
	}
	ck_assert(uidset_eq(&want, &gone));
	ck_assert(!anything_held(m));
	uidset_free(&want);
	uidset_free(&gone);
}

static void step_resolve(const struct view *v, const struct model *m, struct test_random *r)
{
	uint32_t top = m->count + (random_below(r, 4) == 0 ? 2 : 0);
	struct seq_range at[2];
	struct seq_set set = { at, 0, false };
	struct uidset got = { 0 }, want = { 0 };
	bool bad = false;

	if (top == 0)
		return;
	at[0].lo = 1 + random_below(r, top);
	at[0].hi = at[0].lo + random_below(r, top - at[0].lo + 1);
	set.count = 1;
	if (random_below(r, 3) == 0)
		at[set.count++] = (struct seq_range){
			random_below(r, 2) == 0 ? SEQ_STAR : 1 + random_below(r, top), SEQ_STAR
		};
	for (uint32_t i = 0; i < set.count; i++) {
		uint32_t lo = at[i].lo == SEQ_STAR ? m->count : at[i].lo;
		uint32_t hi = at[i].hi == SEQ_STAR ? m->count : at[i].hi;

		bad = bad || lo > m->count || hi > m->count || m->count == 0;
		for (uint32_t n = lo; n <= hi && !bad; n++)
			uidset_add(&want, m->list[n - 1]);
	}
	ck_assert_int_eq(view_resolve_seqnos(v, &set, &got), bad ? ERR_BAD_INPUT : OK);
	if (!bad) {
		ck_assert_uint_le(got.count, set.count);
		ck_assert_uint_eq(view_count(v, &got), uidset_size(&want));
		view_intersect(v, &got);
		ck_assert(uidset_eq(&got, &want));
	}
	uidset_free(&got);
	uidset_free(&want);
}

static void step_intersect(const struct view *v, const struct model *m, struct test_random *r)
{
	struct uidset s = { 0 }, want = { 0 };
	uint32_t lo = 1 + random_below(r, UIDS);

	uidset_add_range(&s, lo, lo + random_below(r, 50));
	uidset_add_range(&s, UIDS, UINT32_MAX);
	for (uint32_t i = 0; i < m->count; i++)
		if (uidset_has(&s, m->list[i]))
			uidset_add(&want, m->list[i]);
	ck_assert_uint_eq(view_count(v, &s), uidset_size(&want));
	view_intersect(v, &s);
	ck_assert(uidset_eq(&s, &want));
	uidset_free(&s);
	uidset_free(&want);
}

START_TEST(model)
{
	struct test_random r = random_start("view");
	struct view v = { 0 };
	struct model *m = calloc(1, sizeof(*m));

	m->store_next = m->next = 1;
	m->store_seq = 1;
	step_reset(&v, m);
	for (int i = 0; i < STEPS; i++) {
		switch (random_below(&r, 12)) {
		case 0:
		case 1: step_append(m, &r); break;
		case 2:
		case 3: step_expunge(m, &r); break;
		case 4:
		case 5:
		case 6: step_sync(&v, m, &r); break;
		case 7:
		case 8: step_tell(&v, m, &r); break;
		case 9:
		case 10: step_resolve(&v, m, &r); break;
		default: step_intersect(&v, m, &r); break;
		}
		if (i % 16 == 0)
			view_is(&v, m);
		if (random_below(&r, 200) == 0) {
			if (m->store_next > UIDS / 2) { /* another mailbox */
				memset(m, 0, sizeof(*m));
				m->store_next = 1 + random_below(&r, 3);
			}
			step_reset(&v, m);
		}
	}
	view_free(&v);
	free(m);
}
END_TEST

/* RFC 7162, 3.2: HIGHESTMODSEQ stays below an expunge that is not told. */
START_TEST(told_stays_below_what_is_held)
{
	struct view v = { 0 };
	struct uidset all = { 0 }, gone = { 0 };

	uidset_add_range(&all, 1, 10);
	view_reset(&v, &all, 11, (modseq){ 50 });
	ck_assert_uint_eq(view_told(&v).v, 50);
	uidset_add(&gone, 3);
	view_hold(&v, &gone, (modseq){ 56 });
	ck_assert_uint_eq(view_told(&v).v, 50); /* the changes before it are still to come */
	view_advance(&v, (modseq){ 60 }, 11);
	ck_assert_uint_eq(view_told(&v).v, 55);
	uidset_add(&gone, 4);
	view_hold(&v, &gone, (modseq){ 66 }); /* a later one changes nothing */
	view_advance(&v, (modseq){ 70 }, 11);
	ck_assert_uint_eq(view_told(&v).v, 55);
	ck_assert_uint_eq(view_exists(&v), 10);
	view_tell_vanished(&v, &gone);
	ck_assert_uint_eq(uidset_size(&gone), 2);
	ck_assert_uint_eq(view_told(&v).v, 70);
	ck_assert_uint_eq(view_exists(&v), 8);
	uidset_add(&gone, 5);
	view_hold(&v, &gone, (modseq){ 0 }); /* when it went is not known: at any time after S */
	view_advance(&v, (modseq){ 80 }, 11);
	ck_assert_uint_eq(view_told(&v).v, 70);
	uidset_free(&all);
	uidset_free(&gone);
	view_free(&v);
}
END_TEST

START_TEST(nothing_resolves_in_an_empty_mailbox)
{
	struct view v = { 0 };
	struct seq_range star = { SEQ_STAR, SEQ_STAR };
	struct seq_set set = { &star, 1, false };
	struct uidset got = { 0 };

	ck_assert_int_eq(view_resolve_seqnos(&v, &set, &got), ERR_BAD_INPUT);
	star = (struct seq_range){ 1, SEQ_STAR };
	ck_assert_int_eq(view_resolve_seqnos(&v, &set, &got), ERR_BAD_INPUT);
	view_uids(&v, &got);
	ck_assert_uint_eq(got.count, 0);
	ck_assert_uint_eq(view_highest_uid(&v), 0);
	view_tell_vanished(&v, &got);
	ck_assert_uint_eq(got.count, 0);
	ck_assert(view_check(&v));
	view_free(&v);
}
END_TEST

START_TEST(views_are_small)
{
	struct view v = { 0 };
	struct uidset all = { 0 };

	uidset_add_range(&all, 1, 100);
	view_reset(&v, &all, 101, (modseq){ 1 });
	ck_assert_uint_lt(view_bytes(&v), 200);
	uidset_clear(&all);
	for (uint32_t u = 1; u < 2000000; u += 2)
		uidset_add(&all, u);
	view_reset(&v, &all, 2000000, (modseq){ 1 });
	ck_assert_uint_eq(view_exists(&v), 1000000);
	ck_assert_uint_lt(view_bytes(&v), 300 * 1024);
	view_free(&v);
	uidset_free(&all);
}
END_TEST

/* Ranges of random lengths, whose gaps are expunged so that the bitmap has all kinds of parts. */
START_TEST(long_ranges_are_intersected_exactly)
{
	struct test_random r = random_start("view ranges");
	struct view v = { 0 };
	struct uidset all = { 0 }, gone = { 0 }, got = { 0 }, want = { 0 };
	uint32_t end = 1000 * 1000;

	uidset_add_range(&all, 1, end);
	view_reset(&v, &all, end + 1, (modseq){ 1 });
	for (uint32_t u = 1; u <= end; u += 1 + random_below(&r, 2U << random_below(&r, 17)))
		uidset_add(&gone, u);
	for (uint32_t u = 300 * 1000; u < 310 * 1000; u += 2)
		uidset_add(&gone, u);
	uidset_subtract(&all, &gone);
	view_hold(&v, &gone, (modseq){ 2 });
	view_tell_vanished(&v, &gone);
	for (int i = 0; i < 200; i++) {
		uint32_t lo = 1 + random_below(&r, end);

		uidset_clear(&got);
		uidset_add_range(&got, lo, lo + random_below(&r, 2U << random_below(&r, 20)));
		uidset_copy(&want, &all);
		uidset_intersect(&want, &got);
		view_intersect(&v, &got);
		ck_assert(uidset_eq(&got, &want));
	}
	view_free(&v);
	uidset_free(&all);
	uidset_free(&gone);
	uidset_free(&got);
	uidset_free(&want);
}
END_TEST

/* A queue has gaps at its head. Visiting each of these UIDs would take many seconds. */
START_TEST(listing_a_view_does_not_visit_each_message)
{
	struct view v = { 0 };
	struct uidset all = { 0 }, got = { 0 };

	uidset_add(&all, 1);
	uidset_add_range(&all, 3, 100 * 1000 * 1000);
	uidset_add(&all, UINT32_MAX - 1);
	view_reset(&v, &all, UINT32_MAX, (modseq){ 1 });
	clock_t began = clock();

	for (int i = 0; i < 50; i++)
		view_uids(&v, &got);
	assert_cpu_seconds_below(began, 1);
	ck_assert(uidset_eq(&got, &all));
	view_free(&v);
	uidset_free(&all);
	uidset_free(&got);
}
END_TEST

/* Many mailboxes, each asked for again and again: the view is always that of the set. */
/* With a table or without: dense, with gaps, and so sparse that there is none. */
START_TEST(many_numbers_are_those_of_each)
{
	for (uint32_t apart = 1; apart <= 100; apart *= 10) {
		struct uidset all = { 0 };
		struct view v = { 0 };
		seqno a = { 0 }, b = { 0 };

		for (uint32_t i = 0; i < 500; i++)
			uidset_add(&all, 7 + i * apart);
		view_reset(&v, &all, 0, (modseq){ 1 });
		for (size_t count = 1; count <= 500; count += 499) {
			struct view_numbers n = view_numbers_make(&v, count);

			ck_assert_int_eq(n.table != NULL, count == 500 && apart <= 10);
			for (uint32_t uid = 0; uid < 520 * apart; uid++) {
				bool there = view_seqno_of(&v, (msg_uid){ uid }, &a);

				ck_assert_int_eq(view_number(&n, (msg_uid){ uid }, &b), there);
				ck_assert(!there || a.v == b.v);
			}
			view_numbers_free(&n);
		}
		view_free(&v);
		uidset_free(&all);
	}
}
END_TEST

START_TEST(cached_views_are_right)
{
	struct test_random r = random_start("view cache");
	struct view_cache cache = { 0 };
	struct view v = { 0 };
	struct uidset all = { 0 }, got = { 0 };
	struct buf encoded = { 0 };

	for (int i = 0; i < 3000; i++) {
		uint32_t step = 1 + random_below(&r, 40); /* 1: one range */

		uidset_clear(&all);
		for (uint32_t u = step; u < 500; u += step)
			uidset_add(&all, u);
		buf_reset(&encoded);
		uidset_encode(&all, &encoded);
		ck_assert_int_eq(
			view_cache_reset(&cache, buf_span(&encoded), 600, (modseq){ 7 }, &v), OK);
		ck_assert(view_check(&v));
		view_uids(&v, &got);
		ck_assert(uidset_eq(&got, &all));
		ck_assert_uint_eq(view_uidnext(&v), 600);
		ck_assert_uint_eq(view_seen(&v).v, 7);
		encoded.at[encoded.bytes - 1] = (char)0x80; /* no end */
		ck_assert_int_eq(view_cache_reset(&cache, buf_span(&encoded), 1, (modseq){ 1 }, &v),
				 ERR_CORRUPT);
		view_hold(&v, &all, (modseq){ 8 }); /* what a session does with it is its own */
		view_tell_vanished(&v, &got);
	}
	view_cache_free(&cache);
	view_free(&v);
	uidset_free(&all);
	uidset_free(&got);
	buf_free(&encoded);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("view");
	TCase *t = tcase_create("view");
	SRunner *r;
	int failed;

	tcase_set_timeout(t, 60);
	tcase_add_test(t, model);
	tcase_add_test(t, told_stays_below_what_is_held);
	tcase_add_test(t, nothing_resolves_in_an_empty_mailbox);
	tcase_add_test(t, views_are_small);
	tcase_add_test(t, long_ranges_are_intersected_exactly);
	tcase_add_test(t, listing_a_view_does_not_visit_each_message);
	tcase_add_test(t, many_numbers_are_those_of_each);
	tcase_add_test(t, cached_views_are_right);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
