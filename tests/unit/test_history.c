/* What happened to an account's mailboxes: rows of table history, who did it, and how much is kept.
 * However the log is cut, the rows are the same. */
#include "tests/unit/cpu_time.h"
#include "tests/unit/history_fixture.h"

#include <time.h>

static int see(void *data, uint64_t number, mailbox_id m, Tm__HistoryRow *row)
{
	struct history *h = data;

	h->total++;
	h->sum = h->sum * 31 + number * 7 + m.v + tm__history_row__get_packed_size(row);
	if (h->count < sizeof(h->seen) / sizeof(h->seen[0]))
		h->seen[h->count++] = (struct seen){ number, m.v, row };
	return OK;
}

static void look(struct history *h)
{
	const struct history_place from = { { 1 }, 0, { 0 } };
	struct store_snapshot *s;

	end_cut(h);
	h->count = h->total = h->sum = 0;
	ck_assert_int_eq(store_snapshot_open(h->store, &s), OK);
	ck_assert_int_eq(store_history(s, (partition_id){ 0 }, &from, &h->rows, see, h), OK);
	store_snapshot_close(&s);
}

static const Tm__HistoryEvent *only_event(const struct history *h, size_t i)
{
	ck_assert_uint_lt(i, h->count);
	ck_assert_uint_eq(h->seen[i].row->n_events, 1);
	return h->seen[i].row->events[0];
}

START_TEST(who_did_what)
{
	struct history h;

	history_make(&h, (unsigned)_i);
	put_inbox(&h);
	add_mail(&h, 100, 1, "first");
	add_mail(&h, 101, 2, "second");
	begin_change(&h, 102, PHONE + 1, NULL); /* nobody knows who that is */
	put_expunge(&h.maker, INBOX, 1, 1, 9);
	add_entry(&h);
	look(&h);
	ck_assert_uint_eq(h.count, 3); /* and nothing of what was not to be remembered */
	const Tm__HistoryEvent *e = only_event(&h, 1);
	ck_assert_int_eq(e->kind, TM__HISTORY_KIND__CAME);
	ck_assert_int_eq(e->when, 101);
	ck_assert_str_eq(e->who->program, "Phone"); /* as an earlier change has said */
	ck_assert_str_eq(e->arrivals[0]->subject, "second");
	e = only_event(&h, 2);
	ck_assert_int_eq(e->kind, TM__HISTORY_KIND__EXPUNGED);
	ck_assert_uint_eq(e->modseq, 9);
	ck_assert_ptr_null(e->who);
	history_free(&h);
}
END_TEST

/* Long subjects, so that it soon has too much. */
static void fill(struct history *h, uint32_t mails)
{
	static char subject[8000];

	memset(subject, 's', sizeof(subject) - 1);
	put_inbox(h);
	for (uint32_t i = 1; i <= mails; i++)
		add_mail(h, 100 + i, i, subject);
	look(h);
}

static void add_refusal(struct history *h, int64_t when)
{
	static char decision[8000];

	memset(decision, 'd', sizeof(decision) - 1);
	begin_change(h, when, PHONE, NULL);
	Tm__HistoryNoted *n = MAKE(&h->maker, HistoryNoted, history_noted, HISTORY_NOTED);

	n->account = 1;
	n->kind = TM__HISTORY_KIND__NOT_KEPT;
	n->arrival = arena_alloc(&h->maker.a, sizeof(*n->arrival));
	tm__arrival__init(n->arrival);
	n->arrival->decision = decision;
	add_entry(h);
}

START_TEST(failed_deliveries_displace_no_other_events)
{
	struct history h;

	history_make(&h, 50);
	put_inbox(&h);
	add_mail(&h, 100, 1, "first");
	for (int i = 0; i < (HISTORY_MAX_BYTES + UNDELIVERED_MAX_BYTES) / 8000 + 10; i++)
		add_refusal(&h, 101 + i);
	look(&h);
	ck_assert_str_eq(only_event(&h, 0)->arrivals[0]->subject, "first");
	ck_assert_uint_le(h.total, UNDELIVERED_MAX_BYTES / 8000 + 1);
	ck_assert_uint_ge(h.total, UNDELIVERED_MAX_BYTES / 8000 / 3);
	history_free(&h);
}
END_TEST

START_TEST(the_oldest_goes_however_the_log_is_cut)
{
	const uint32_t mails = HISTORY_MAX_BYTES / 8000 * 3 / 2;
	struct history one, many;

	history_make(&one, 1);
	history_make(&many, 37);
	fill(&one, mails);
	fill(&many, mails);
	ck_assert_uint_lt(one.total * 8000, HISTORY_MAX_BYTES);
	ck_assert_uint_gt(one.total * 8000, HISTORY_MAX_BYTES / 2);
	ck_assert_uint_eq(one.seen[0].number, mails + 2 - one.total);
	ck_assert_uint_eq(one.total, many.total);
	ck_assert_uint_eq(one.sum, many.sum);
	history_free(&one);
	history_free(&many);
}
END_TEST

static int oldest_is(void *data, account_id a, int64_t oldest)
{
	(void)a;
	*(int64_t *)data = oldest;
	return OK;
}

static int64_t oldest(struct history *h)
{
	struct store_snapshot *s;
	int64_t found = 0;

	ck_assert_int_eq(store_snapshot_open(h->store, &s), OK);
	ck_assert_int_eq(store_histories(s, (partition_id){ 0 }, oldest_is, &found), OK);
	store_snapshot_close(&s);
	return found;
}

START_TEST(what_is_old_is_forgotten)
{
	struct history h;

	history_make(&h, 2);
	put_inbox(&h);
	for (uint32_t i = 1; i <= 5; i++)
		add_mail(&h, 100 + i, i, "mail");
	look(&h);
	ck_assert_int_eq(oldest(&h), 101);
	forget(&h, 1000, 104);
	look(&h);
	ck_assert_uint_eq(h.count, 2);
	ck_assert_int_eq(only_event(&h, 0)->when, 104);
	ck_assert_int_eq(oldest(&h), 104);
	forget(&h, 1000, INT64_MAX);
	look(&h);
	ck_assert_uint_eq(h.count, 0);
	ck_assert_int_eq(oldest(&h), 0);
	history_free(&h);
}
END_TEST

/* Whether what happened to it is written by then, or stands in the same entry. */
START_TEST(nothing_is_left_of_a_deleted_account)
{
	struct history h;

	history_make(&h, (unsigned)_i);
	put_inbox(&h);
	add_mail(&h, 100, 1, "first");
	begin_change(&h, 101, PHONE, NULL);
	put_message(&h.maker, INBOX, 2, 3, make_guid(2), "abc", 0);
	put_account_deleted(&h.maker, 1, "ann");
	add_entry(&h);
	look(&h);
	ck_assert_uint_eq(h.count, 0);
	ck_assert_int_eq(oldest(&h), 0);
	history_free(&h);
}
END_TEST

#ifdef __SANITIZE_THREAD__ /* which makes the code ten times slower */
enum { RENAME_MAX_CPU_SECONDS = 300 };
#else
enum { RENAME_MAX_CPU_SECONDS = 30 };
#endif

/* More folders than fit an account: each is compared with all others, or this takes minutes. */
START_TEST(a_large_tree_is_renamed)
{
	enum { FOLDERS = 200 * 1000, NAME_BYTES = 16 };
	struct history h;

	history_make(&h, 1);
	put_inbox(&h);
	begin_change(&h, 100, PHONE, NULL);
	Tm__MailboxRenamed *r = MAKE(&h.maker, MailboxRenamed, mailbox_renamed, MAILBOX_RENAMED);
	r->account = 1;
	r->mailboxes = arena_alloc(&h.maker.a, FOLDERS * sizeof(*r->mailboxes));
	for (unsigned i = 0; i < FOLDERS; i++) {
		Tm__RenamedMailbox *m = arena_alloc(&h.maker.a, sizeof(*m));
		char *name = arena_alloc(&h.maker.a, NAME_BYTES);

		(void)snprintf(name, NAME_BYTES, "new/%06u", i);
		tm__renamed_mailbox__init(m);
		m->old_name = arena_strdup(&h.maker.a, span_str("old"));
		m->row = arena_alloc(&h.maker.a, sizeof(*m->row));
		tm__mailbox_row__init(m->row);
		m->row->id = 100 + i;
		m->row->name = name;
		r->mailboxes[r->n_mailboxes++] = m;
	}
	clock_t began = clock();
	add_entry(&h);
	look(&h);
	assert_cpu_seconds_below(began, RENAME_MAX_CPU_SECONDS);
	ck_assert_uint_gt(h.total, 0);
	history_free(&h);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("history");
	TCase *t = tcase_create("history");

	tcase_add_loop_test(t, who_did_what, 1, 4);
	tcase_add_test(t, the_oldest_goes_however_the_log_is_cut);
	tcase_add_test(t, failed_deliveries_displace_no_other_events);
	tcase_add_test(t, what_is_old_is_forgotten);
	tcase_add_loop_test(t, nothing_is_left_of_a_deleted_account, 1, 4);
	tcase_add_test(t, a_large_tree_is_renamed);
	tcase_set_timeout(t, 60);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
