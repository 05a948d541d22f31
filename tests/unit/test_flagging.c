/* Who set and cleared flags: rows of table flagging, which stay small whatever machines do, and
 * tell what people did. However the log is cut, the rows are the same. */
#include "tests/unit/history_fixture.h"
#include "tests/unit/random.h"

#include "storage/base/flag_bits.h"
#include "storage/base/limits.h"
#include "storage/change/flag_runs.h"

enum { HOUR = 3600, NOON = 500000 * HOUR };

/* The leader's state. Before protocol 7 it names no runs. */
static bool has_runs;
static struct flag_run run;

/* One client changes one flag, or the keyword of a slot. */
struct mark {
	int64_t when;
	uint8_t client;
	uint32_t lo, hi;
	uint32_t system, keyword; /* 0: none; the keyword's slot and 1 */
	bool clear;
};

static void mark(struct history *h, const struct mark *m)
{
	char program[] = { 'P', (char)('0' + m->client % 64), '\0' };

	begin_change(h, m->when, m->client, program);
	put_flags(&h->maker, INBOX, m->lo, m->hi, h->maker.seq + 2, m->clear ? 0 : m->system, 0, 9);
	Tm__FlagsChanged *r = h->maker.records[0]->flags_changed;
	Tm__FlagGroup *g = r->groups[0];

	r->run = has_runs ? flag_run_add(&run, r->modseq, m->when) : 0;
	g->turned = m->system;
	if (m->keyword > 0) {
		g->turned_keywords = arena_alloc(&h->maker.a, sizeof(uint32_t));
		g->turned_keywords[g->n_turned_keywords++] = m->keyword - 1;
		if (!m->clear) {
			g->flags = make_flags(&h->maker, m->system, 1);
			g->flags->keywords[0] = m->keyword - 1;
		}
	}
	add_entry(h);
}

static void name_keyword(struct history *h, uint32_t slot, const char *name)
{
	maker_begin(&h->maker, NOON);
	put_flags(&h->maker, INBOX, 1, 1, h->maker.seq + 2, 0, 0, 9);
	Tm__FlagsChanged *r = h->maker.records[0]->flags_changed;

	r->new_names = arena_alloc(&h->maker.a, sizeof(*r->new_names));
	r->new_names[0] = arena_alloc(&h->maker.a, sizeof(*r->new_names[0]));
	tm__keyword_name__init(r->new_names[0]);
	r->new_names[0]->slot = slot;
	r->new_names[0]->name = arena_strdup(&h->maker.a, span_str(name));
	r->n_new_names = 1;
	add_entry(h);
}

struct look {
	struct history *h;
	size_t rows, bytes, events;
	uint64_t sum;
	const Tm__FlaggingRow *first, *last;
};

static int see(void *data, uint64_t hour, mailbox_id m, Tm__FlaggingRow *row)
{
	struct look *l = data;
	size_t bytes = tm__flagging_row__get_packed_size(row);
	uint8_t *packed = arena_alloc(&l->h->rows, bytes + 1);

	tm__flagging_row__pack(row, packed);
	for (size_t i = 0; i < bytes; i++)
		l->sum = l->sum * 31 + packed[i];
	l->sum = l->sum * 31 + hour + m.v;
	l->first = l->first == NULL ? row : l->first;
	l->last = row;
	l->rows++;
	l->bytes += bytes;
	l->events += row->n_events;
	return OK;
}

static struct look look(struct history *h)
{
	const struct history_place from = { { 1 }, 0, { 0 } };
	struct look l = { .h = h };
	struct store_snapshot *s;

	end_cut(h);
	ck_assert_int_eq(store_snapshot_open(h->store, &s), OK);
	ck_assert_int_eq(store_flagging(s, (partition_id){ 0 }, &from, &h->rows, see, &l), OK);
	store_snapshot_close(&s);
	return l;
}

static void make(struct history *h, unsigned every, bool with_runs)
{
	has_runs = with_runs;
	run = (struct flag_run){ 0 };
	history_make(h, every);
	put_inbox(h);
}

/* ---- people ---- */

START_TEST(who_set_and_cleared_what)
{
	struct history h;

	make(&h, 1 + (unsigned)_i / 2, _i % 2 == 1);
	name_keyword(&h, 3, "work");
	mark(&h, &(struct mark){ NOON + 5, 1, 1, 1, .system = FLAG_SEEN });
	mark(&h, &(struct mark){ NOON + 9, 1, 4, 6, .system = FLAG_SEEN }); /* joined */
	mark(&h, &(struct mark){ NOON + 10, 2, 1, 1, .system = FLAG_SEEN, .clear = true });
	mark(&h, &(struct mark){ NOON + 11, 2, 1, 1, .keyword = 4 });
	mark(&h, &(struct mark){ NOON + 300, 1, 7, 7, .system = FLAG_SEEN }); /* later */
	struct look l = look(&h);
	ck_assert_uint_eq(l.rows, 1);
	ck_assert_uint_eq(l.events, 4);
	const Tm__Flagging *const *e = (const Tm__Flagging *const *)l.first->events;
	ck_assert_str_eq(l.first->visitors[e[0]->who - 1]->program, "P1");
	ck_assert_uint_eq(e[0]->set, FLAG_SEEN);
	ck_assert_uint_eq(e[0]->changes, 2);
	ck_assert_uint_eq(e[0]->first, 5);
	ck_assert_uint_eq(e[0]->last, 9);
	ck_assert_uint_lt(e[0]->modseq, e[0]->last_modseq);
	ck_assert_str_eq(l.first->visitors[e[1]->who - 1]->program, "P2");
	ck_assert_uint_eq(e[1]->cleared, FLAG_SEEN);
	ck_assert_uint_eq(e[1]->set, 0);
	ck_assert_uint_eq(e[2]->n_keywords, 1);
	ck_assert_uint_eq(e[2]->keywords[0] % 2, 1);
	ck_assert_str_eq(l.first->names[e[2]->keywords[0] / 2], "work");
	ck_assert_uint_eq(e[3]->first, 300);
	history_free(&h);
}
END_TEST

/* Takes one row, as if a page were full then. */
static int take_one(void *data, uint64_t hour, mailbox_id m, Tm__FlaggingRow *row)
{
	struct history_place *at = data;

	at->number = hour;
	at->mailbox = m;
	return row->n_events > 0;
}

/* Hours 0 and 3 are of the old format, 2 is of the new one, and 1 is of both. */
START_TEST(rows_of_both_formats_are_read_in_order)
{
	struct history_place at = { { 1 }, 0, { 0 } };
	struct store_snapshot *s;
	struct history h;

	make(&h, 2, false);
	mark(&h, &(struct mark){ NOON, 1, 1, 1, .system = FLAG_SEEN });
	mark(&h, &(struct mark){ NOON + HOUR, 1, 2, 2, .system = FLAG_SEEN });
	has_runs = true;
	mark(&h, &(struct mark){ NOON + HOUR + 20, 1, 3, 3, .system = FLAG_SEEN }); /* joined */
	mark(&h, &(struct mark){ NOON + HOUR + 40, 2, 4, 4, .system = FLAG_SEEN });
	mark(&h, &(struct mark){ NOON + 2 * HOUR, 1, 5, 5, .system = FLAG_SEEN });
	has_runs = false;
	mark(&h, &(struct mark){ NOON + 3 * HOUR, 1, 6, 6, .system = FLAG_SEEN });
	struct look l = look(&h);
	ck_assert_uint_eq(l.rows, 4);
	ck_assert_uint_eq(l.events, 5);
	ck_assert_int_eq(store_snapshot_open(h.store, &s), OK);
	for (unsigned i = 0; i < 4; i++) {
		const struct history_place from = at;

		ck_assert_int_eq(
			store_flagging(s, (partition_id){ 0 }, &from, &h.rows, take_one, &at), OK);
		ck_assert_uint_eq(at.number, NOON / HOUR + i);
	}
	store_snapshot_close(&s);
	history_free(&h);
}
END_TEST

static int count_stored(void *data, struct span key, struct span value)
{
	(void)key;
	(void)value;
	++*(size_t *)data;
	return OK;
}

static size_t stored_rows(struct history *h, enum table t)
{
	struct key lo, hi;
	struct span all =
		key_put_prefix(&lo, &(struct key_parts){ .p = pgen_of(h), .table = t }, 0);
	size_t count = 0;

	end_cut(h);
	ck_assert_int_eq(kv_iterate(h->kv, NULL, KV_SMALL,
				    (struct kv_range){ all, key_after(&hi, all) }, count_stored,
				    &count),
			 OK);
	return count;
}

/* A user changes a flag every five minutes. No event is lost when the runs are folded. */
START_TEST(runs_are_appended_and_folded)
{
	enum { FEW = 5, CHANGES = 3 * FLAG_LOG_FOLD_CHANGES };
	struct history h;

	make(&h, 50, true);
	for (uint32_t i = 1; i <= CHANGES; i++) {
		mark(&h, &(struct mark){ NOON + i * 300, 1, i, i, .system = FLAG_SEEN });
		if (i == FEW) {
			ck_assert_uint_eq(stored_rows(&h, TABLE_FLAG_LOG), FEW);
			ck_assert_uint_eq(stored_rows(&h, TABLE_FLAGGING), 0);
		}
	}
	ck_assert_uint_lt(stored_rows(&h, TABLE_FLAG_LOG), CHANGES - FLAG_LOG_FOLD_CHANGES);
	ck_assert_uint_eq(look(&h).events, CHANGES);
	history_free(&h);
}
END_TEST

/* ---- machines ---- */

/* Workers that claim and release messages, some always the same one; and one person. */
static void work(struct history *h, int64_t from, unsigned changes)
{
	for (unsigned i = 0; i < changes; i++) {
		uint32_t uid = i % 3 == 0 ? 1 : i * 7919 % 100000 + 1;

		mark(h, &(struct mark){ from + i / 20, (uint8_t)(10 + i % 8), uid, uid,
					.keyword = 4, .clear = i / 8 % 2 == 1 });
		if (i == changes / 2)
			mark(h, &(struct mark){ from + i / 20, 1, 77, 77, .system = FLAG_FLAGGED });
	}
}

static bool has_person(const Tm__FlaggingRow *row)
{
	for (size_t i = 0; i < row->n_events; i++)
		if (row->events[i]->set == FLAG_FLAGGED && !row->events[i]->some &&
		    row->events[i]->uids.len == 3)
			return strcmp(row->visitors[row->events[i]->who - 1]->program, "P1") == 0;
	return false;
}

START_TEST(a_queue_fills_no_row)
{
	struct history one, many;

	make(&one, 1, true);
	make(&many, 1000, true);
	name_keyword(&one, 3, "work");
	name_keyword(&many, 3, "work");
	work(&one, NOON, random_rounds(20000));
	run = (struct flag_run){ 0 };
	work(&many, NOON, random_rounds(20000));
	struct look l = look(&one), m = look(&many);
	ck_assert_uint_eq(l.rows, 1);
	ck_assert_uint_le(l.events, FLAGGING_ROW_MAX_EVENTS);
	ck_assert_uint_lt(l.bytes, 16 * 1024);
	ck_assert(has_person(l.first));
	ck_assert_uint_eq(l.sum, m.sum);
	history_free(&one);
	history_free(&many);
}
END_TEST

/* Day after day: what the person did in the first hour is still there when that of machines has
 * gone. */
START_TEST(an_account_has_a_bound)
{
	struct history h;

	make(&h, 500, true);
	name_keyword(&h, 3, "work");
	for (unsigned hour = 0; hour < 260; hour++)
		work(&h, NOON + hour * HOUR, 2000);
	struct look l = look(&h);
	ck_assert_uint_lt(l.bytes, FLAGGING_MAX_BYTES * 5 / 4);
	ck_assert_uint_eq(l.rows, 260);
	ck_assert(has_person(l.first));
	ck_assert_uint_lt(l.first->n_events, l.last->n_events);
	history_free(&h);
}
END_TEST

START_TEST(what_is_old_is_forgotten)
{
	struct history h;

	make(&h, 3, _i == 1);
	for (unsigned i = 0; i < 5; i++)
		mark(&h, &(struct mark){ NOON + i * HOUR, 1, 1, 1, .system = 1u << i });
	for (unsigned left = 4; left > 0; left -= 2) {
		forget(&h, NOON + 4 * HOUR, NOON + (5 - left) * HOUR);
		ck_assert_uint_eq(look(&h).rows, left);
	}
	forget(&h, NOON + 4 * HOUR, INT64_MAX);
	ck_assert_uint_eq(look(&h).rows, 0);
	history_free(&h);
}
END_TEST

START_TEST(nothing_is_left_of_a_deleted_account)
{
	struct history h;

	make(&h, 1 + (unsigned)_i / 2, _i % 2 == 1);
	mark(&h, &(struct mark){ NOON, 1, 1, 1, .system = FLAG_SEEN });
	maker_begin(&h.maker, NOON);
	put_account_deleted(&h.maker, 1, "ann");
	add_entry(&h);
	ck_assert_uint_eq(look(&h).rows, 0);
	history_free(&h);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("flagging");
	TCase *t = tcase_create("flagging");

	tcase_add_loop_test(t, who_set_and_cleared_what, 0, 8);
	tcase_add_test(t, a_queue_fills_no_row);
	tcase_add_test(t, an_account_has_a_bound);
	tcase_add_loop_test(t, what_is_old_is_forgotten, 0, 2);
	tcase_add_loop_test(t, nothing_is_left_of_a_deleted_account, 0, 6);
	tcase_add_test(t, rows_of_both_formats_are_read_in_order);
	tcase_add_test(t, runs_are_appended_and_folded);
	tcase_set_timeout(t, 60);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
