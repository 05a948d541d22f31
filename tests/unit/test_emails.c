/* What RFC 8621 asks of an account's mail, one thing at a time; test_email_model.c has all of it
 * together. */
#include "tests/unit/cpu_time.h"
#include "tests/unit/email_fixture.h"

#include "storage/base/crash_point.h"

/* An Email with this text; returns its guid. */
static const uint8_t *put_text(const char *text)
{
	static uint8_t g[16] = { 7 };
	Tm__Append a = TM__APPEND__INIT;
	Tm__AppendMessage m = TM__APPEND_MESSAGE__INIT, *list[] = { &m };
	struct buf shape = { 0 };
	struct arena arena;

	g[1]++;
	arena_init(&arena);
	shape_encode(mime_scan_whole(&arena, span_str(text)), &shape);
	a.mailbox = inbox;
	a.n_messages = 1;
	a.messages = list;
	m.guid = (ProtobufCBinaryData){ 16, g };
	m.size = strlen(text);
	m.body = (ProtobufCBinaryData){ strlen(text), (uint8_t *)(uintptr_t)text };
	m.shape = (ProtobufCBinaryData){ shape.bytes, (uint8_t *)shape.at };
	ck_assert_int_eq(op(TM__OP__WHAT_APPEND, &a)->outcome, TM__OUTCOME__DONE);
	arena_free(&arena);
	buf_free(&shape);
	return g;
}

static bool is_text(ProtobufCBinaryData b, const char *text)
{
	return span_eq(span_of(b.data, b.len), span_str(text));
}

START_TEST(what_stands_in_a_mail_is_told_if_it_is_wanted)
{
	static const char text[] = "Subject: a\r\n\r\nhello  there\r\n";
	Tm__ReadEmails q = TM__READ_EMAILS__INIT;
	ProtobufCBinaryData id = { 16, NULL };

	begin_account(false);
	id.data = (uint8_t *)(uintptr_t)put_text(text);
	q.n_guids = 1;
	q.guids = &id;
	ck_assert_int_eq(ask(TM__READ__WHAT_EMAILS, &q), TM__OUTCOME__DONE);
	const Tm__Email *e = g_ptr_array_index(got.emails, 0);

	ck_assert_uint_eq(e->shape.len + e->header.len + strlen(e->preview), 0);
	q.shapes = q.previews = q.headers = true;
	ck_assert_int_eq(ask(TM__READ__WHAT_EMAILS, &q), TM__OUTCOME__DONE);
	e = g_ptr_array_index(got.emails, 0);
	ck_assert_str_eq(e->preview, "hello there");
	ck_assert(is_text(e->header, "Subject: a\r\n\r\n"));
	const struct shape *shape;

	ck_assert_int_eq(shape_decode(span_of(e->shape.data, e->shape.len), &f.arena, &shape), OK);
	ck_assert_uint_eq(shape->bytes, strlen(text));
	teardown();
}
END_TEST

/* A mail in chunks, larger than a frame. */
static void put_large(uint8_t id[static 16], uint32_t chunks, uint8_t *bytes)
{
	Tm__Append a = TM__APPEND__INIT;
	Tm__AppendMessage m = TM__APPEND_MESSAGE__INIT, *list[] = { &m };
	struct buf shape = { 0 };
	struct arena arena;

	for (uint32_t i = 0; i < chunks; i++) {
		Tm__PutChunk p = TM__PUT_CHUNK__INIT;

		p.guid = (ProtobufCBinaryData){ 16, id };
		p.n = i;
		p.bytes = (ProtobufCBinaryData){ MESSAGE_CHUNK_BYTES,
						 bytes + (size_t)i * MESSAGE_CHUNK_BYTES };
		ck_assert_int_eq(op(TM__OP__WHAT_PUT_CHUNK, &p)->outcome, TM__OUTCOME__DONE);
	}
	arena_init(&arena);
	m.size = (uint64_t)chunks * MESSAGE_CHUNK_BYTES;
	shape_encode(mime_scan_whole(&arena, span_of(bytes, m.size)), &shape);
	a.mailbox = inbox;
	a.n_messages = 1;
	a.messages = list;
	m.guid = (ProtobufCBinaryData){ 16, id };
	m.chunks = chunks;
	m.shape = (ProtobufCBinaryData){ shape.bytes, (uint8_t *)shape.at };
	ck_assert_int_eq(op(TM__OP__WHAT_APPEND, &a)->outcome, TM__OUTCOME__DONE);
	arena_free(&arena);
	buf_free(&shape);
}

START_TEST(bytes_come_in_pieces)
{
	enum { CHUNKS = 5 };
	static uint8_t large[CHUNKS * MESSAGE_CHUNK_BYTES];
	uint8_t id[16] = { 3 }, nobody[16] = { 4 };
	Tm__ReadMailBytes q = TM__READ_MAIL_BYTES__INIT;
	Tm__MailRange ranges[3], *list[] = { &ranges[0], &ranges[1], &ranges[2] };

	for (size_t i = 0; i < sizeof(large); i++)
		large[i] = (uint8_t)('a' + i % 23);
	for (unsigned i = 0; i < 3; i++)
		tm__mail_range__init(&ranges[i]);
	begin_account(true);
	put_large(id, CHUNKS, large);
	ranges[0].guid = ranges[2].guid = (ProtobufCBinaryData){ 16, id };
	ranges[0].at = 10;
	ranges[0].bytes = UINT64_MAX;
	ranges[1].guid = (ProtobufCBinaryData){ 16, nobody };
	ranges[1].bytes = 10;
	ranges[2].at = 1;
	ranges[2].bytes = 3;
	q.n_ranges = 3;
	q.ranges = list;
	ck_assert_int_eq(ask(TM__READ__WHAT_MAIL_BYTES, &q), TM__OUTCOME__DONE);
	ck_assert_uint_eq(got.bytes.bytes, sizeof(large) - 10 + 3);
	ck_assert_mem_eq(got.bytes.at, large + 10, sizeof(large) - 10);
	ck_assert_mem_eq(got.bytes.at + sizeof(large) - 10, large + 1, 3);
	ck_assert_uint_eq(got.missing, 1);

	/* Another leader is told how far the answer has come. */
	Tm__ReadPosition from = TM__READ_POSITION__INIT;

	from.offset = sizeof(large) - 30;
	got.from = &from;
	ck_assert_int_eq(ask(TM__READ__WHAT_MAIL_BYTES, &q), TM__OUTCOME__DONE);
	ck_assert_uint_eq(got.bytes.bytes, 20 + 3);
	ck_assert_mem_eq(got.bytes.at, large + sizeof(large) - 20, 20);
	got.from = NULL;
	ck_assert_int_eq(store(inbox, 1, FLAG_DELETED, false, 0)->outcome, TM__OUTCOME__DONE);
	ck_assert_int_eq(ask(TM__READ__WHAT_MAIL_BYTES, &q), TM__OUTCOME__DONE);
	ck_assert_uint_eq(got.missing, 3);
	teardown();
}
END_TEST

START_TEST(a_guest_without_rights_sees_no_account)
{
	Tm__ReadEmails q = TM__READ_EMAILS__INIT;
	Tm__Asker guest = TM__ASKER__INIT;

	begin_account(false);
	guest.name = (char *)(uintptr_t) "bob";
	f.asker = &guest;
	ck_assert_int_eq(ask(TM__READ__WHAT_EMAILS, &q), TM__OUTCOME__NO_MAILBOX);
	ck_assert_int_eq(
		ask(TM__READ__WHAT_MAILBOXES, &(Tm__ReadMailboxes)TM__READ_MAILBOXES__INIT),
		TM__OUTCOME__NO_MAILBOX);
	f.asker = NULL;
	ck_assert_int_eq(ask(TM__READ__WHAT_EMAILS, &q), TM__OUTCOME__DONE);
	ck_assert_uint_gt(got.state.uidvalidity, 0);
	teardown();
}
END_TEST

/* It is in a mailbox for what was deleted lately (storage/change/kept.h). */
START_TEST(what_was_deleted_lately_is_not_there)
{
	Tm__KeepDeleted keep = TM__KEEP_DELETED__INIT;
	Tm__ReadMailboxes all = TM__READ_MAILBOXES__INIT;
	Tm__ReadEmails q = TM__READ_EMAILS__INIT;
	Tm__Expunge e = TM__EXPUNGE__INIT;
	ProtobufCBinaryData id = { 16, NULL };

	begin_account(false);
	keep.name = (char *)(uintptr_t) "Lately";
	ck_assert_int_eq(op(TM__OP__WHAT_KEEP_DELETED, &keep)->outcome, TM__OUTCOME__DONE);
	id.data = (uint8_t *)(uintptr_t)put_text("Subject: a\r\n\r\n");
	q.n_guids = 1;
	q.guids = &id;
	ck_assert_int_eq(ask(TM__READ__WHAT_EMAILS, &q), TM__OUTCOME__DONE);
	ck_assert_uint_eq(got.emails->len, 1);
	e.mailbox = inbox;
	e.uids = uids(1, 1);
	ck_assert_int_eq(op(TM__OP__WHAT_EXPUNGE, &e)->outcome, TM__OUTCOME__DONE);
	ck_assert_int_eq(ask(TM__READ__WHAT_EMAILS, &q), TM__OUTCOME__DONE);
	ck_assert_uint_eq(got.emails->len, 0);
	ck_assert_int_eq(read_box(keep.name), TM__OUTCOME__DONE);
	ck_assert_uint_eq(f.last->changes->exists, 1);
	all.counts = true;
	ck_assert_int_eq(ask(TM__READ__WHAT_MAILBOXES, &all), TM__OUTCOME__DONE);
	ck_assert_uint_eq(got.counts->counts->n_mailboxes, 0);
	for (size_t i = 0; i < got.list->list->n_mailboxes; i++)
		ck_assert_str_ne(got.list->list->mailboxes[i]->row->name, "Lately");
	teardown();
}
END_TEST

#if TIDEMARK_HOOKS
/* Each read of the disk fails in turn. That request may fail, but no answer omits the Email. */
START_TEST(a_read_error_hides_no_email)
{
	Tm__ReadEmails q = TM__READ_EMAILS__INIT;
	ProtobufCBinaryData id = { 16, NULL };
	bool has_failed = true;

	begin_account(false);
	id.data = (uint8_t *)(uintptr_t)put_text("Subject: a\r\n\r\n");
	q.n_guids = 1;
	q.guids = &id;
	for (uint64_t nth = 1; has_failed; nth++) {
		stop();
		start();
		(void)select_inbox();
		fault_fail_nth(nth, ERR_IO);
		(void)ask(TM__READ__WHAT_EMAILS, &q);
		has_failed = fault_fired();
		fault_fail_nth(0, OK);
		ck_assert(has_failed || nth > 1);
		ck_assert_int_eq(ask(TM__READ__WHAT_EMAILS, &q), TM__OUTCOME__DONE);
		ck_assert_uint_eq(got.emails->len, 1);
	}
	teardown();
}
END_TEST
#endif

static Tm__Outcome ask_for_term(Tm__EmailTerm *t)
{
	Tm__QueryEmails q = TM__QUERY_EMAILS__INIT;

	q.n_filter = 1;
	q.filter = &t;
	return ask(TM__READ__WHAT_QUERY, &q);
}

START_TEST(what_makes_no_sense_is_refused)
{
	static uint8_t junk[] = { 9 };
	Tm__EmailTerm t = TM__EMAIL_TERM__INIT;
	Tm__EmailOrder o = TM__EMAIL_ORDER__INIT, *sort[] = { &o };
	Tm__QueryEmails q = TM__QUERY_EMAILS__INIT;

	begin_account(false);
	ck_assert_int_eq(ask_for_term(&t), TM__OUTCOME__DONE);
	t.children = 1; /* that is not there */
	ck_assert_int_eq(ask_for_term(&t), TM__OUTCOME__CANNOT);
	t.kind = TM__EMAIL_TERM__KIND__HAS_KEYWORD; /* without one */
	ck_assert_int_eq(ask_for_term(&t), TM__OUTCOME__CANNOT);
	t.kind = TM__EMAIL_TERM__KIND__TEXTS;
	t.program = (ProtobufCBinaryData){ sizeof(junk), junk };
	ck_assert_int_eq(ask_for_term(&t), TM__OUTCOME__CANNOT);
	t.kind = (Tm__EmailTerm__Kind)99;
	ck_assert_int_eq(ask_for_term(&t), TM__OUTCOME__CANNOT);
	o.key = SORT_NOTE;
	q.n_sort = 1;
	q.sort = sort;
	ck_assert_int_eq(ask(TM__READ__WHAT_QUERY, &q), TM__OUTCOME__CANNOT);
	teardown();
}
END_TEST

/* ---- a large mailbox ---- */

enum { AT_ONCE = 250 }; /* messages in one op */

static void put_many(unsigned count)
{
	static uint8_t guids[AT_ONCE][16];
	static uint64_t hashes[AT_ONCE][2];
	static Tm__AppendMessage m[AT_ONCE], *list[AT_ONCE];
	static char text[] = "Subject: a\r\n\r\nhello\r\n";
	Tm__Append a = TM__APPEND__INIT;
	struct buf shape = { 0 };
	struct arena arena;

	arena_init(&arena);
	shape_encode(mime_scan_whole(&arena, span_str(text)), &shape);
	for (unsigned done = 0; done < count; done += AT_ONCE) {
		for (unsigned i = 0; i < AT_ONCE; i++) {
			list[i] = &m[i];
			tm__append_message__init(&m[i]);
			be64_put(guids[i], random_u64(&r));
			be64_put(guids[i] + 8, random_u64(&r));
			hashes[i][0] = 1 + random_below(&r, count / 3);
			hashes[i][1] = random_u64(&r);
			m[i].guid = (ProtobufCBinaryData){ 16, guids[i] };
			m[i].size = strlen(text);
			m[i].body = (ProtobufCBinaryData){ strlen(text), (uint8_t *)text };
			m[i].shape = (ProtobufCBinaryData){ shape.bytes, (uint8_t *)shape.at };
			m[i].has_date = true;
			m[i].internaldate = (int64_t)(done + i) * 60 + random_below(&r, 7200);
			m[i].n_thread_hashes = 2;
			m[i].thread_hashes = hashes[i];
		}
		a.mailbox = inbox;
		a.n_messages = AT_ONCE;
		a.messages = list;
		ck_assert_int_eq(op(TM__OP__WHAT_APPEND, &a)->outcome, TM__OUTCOME__DONE);
		arena_reset(&f.arena);
	}
	arena_free(&arena);
	buf_free(&shape);
}

/* ---- many at once ---- */

enum { ASKERS = 12 };

static struct asker {
	struct read_call call; /* first */
	Tm__QueryEmails query;
	Tm__EmailOrder order, *sort[1];
	struct buf guids;
} askers[ASKERS];

static void asker_frame(struct read_call *c, const Tm__ReadFrame *frame)
{
	struct asker *a = (struct asker *)c;

	if (frame->found != NULL)
		buf_put(&a->guids, frame->found->guids.data, frame->found->guids.len);
	if (!frame->end) {
		router_read_credit(f.router, c, 1);
		return;
	}
	ck_assert_int_eq(frame->outcome, TM__OUTCOME__DONE);
	sem_post(&f.answered);
}

static void ask_all(void)
{
	static const enum sort_key keys[] = { SORT_ARRIVAL, SORT_SUBJECT, SORT_SIZE, SORT_FROM };

	for (unsigned i = 0; i < ASKERS; i++) {
		struct asker *a = &askers[i];

		tm__query_emails__init(&a->query);
		tm__email_order__init(&a->order);
		a->order.key = keys[i % 4];
		a->order.descending = i % 3 == 0;
		a->sort[0] = &a->order;
		a->query.n_sort = 1;
		a->query.sort = a->sort;
		tm__read__init(&a->call.read);
		a->call.read.account = (char *)(uintptr_t) "ann";
		a->call.read.what_case = TM__READ__WHAT_QUERY;
		a->call.read.query = &a->query;
		a->call.frame = asker_frame;
		router_read(f.router, &a->call);
	}
}

/* Each of them finds messages that nobody has looked at, and so do the others meanwhile. */
START_TEST(many_may_ask_first)
{
	enum { MAILS = 6000 };

	begin_account(false);
	put_many(MAILS);
	stop();
	start();
	run(ask_all);
	for (unsigned i = 1; i < ASKERS; i++)
		while (sem_wait(&f.answered) != 0)
			continue;
	(void)store(inbox, 1, FLAG_FLAGGED, false, 0); /* so that no answer is kept */
	for (unsigned i = 0; i < ASKERS; i++) {
		ck_assert_int_eq(ask(TM__READ__WHAT_QUERY, &askers[i].query), TM__OUTCOME__DONE);
		ck_assert_uint_eq(got.total, MAILS);
		ck_assert(span_eq(buf_span(&got.guids), buf_span(&askers[i].guids)));
		buf_free(&askers[i].guids);
	}
	teardown();
}
END_TEST

/* What is known of mails that have gone is worth no memory: it begins anew. */
START_TEST(most_mails_may_go)
{
	enum { MAILS = 6000, LEFT = 100 };
	Tm__QueryEmails q = TM__QUERY_EMAILS__INIT;
	Tm__Expunge e = TM__EXPUNGE__INIT;

	begin_account(false);
	put_many(MAILS);
	ck_assert_int_eq(ask(TM__READ__WHAT_QUERY, &q), TM__OUTCOME__DONE);
	ck_assert_uint_eq(got.total, MAILS);
	e.mailbox = inbox;
	e.uids = uids(1, MAILS - LEFT);
	ck_assert_int_eq(op(TM__OP__WHAT_EXPUNGE, &e)->outcome, TM__OUTCOME__DONE);
	for (unsigned i = 0; i < 3; i++) {
		ck_assert_int_eq(ask(TM__READ__WHAT_QUERY, &q), TM__OUTCOME__DONE);
		ck_assert_uint_eq(got.total, LEFT);
		ck_assert_uint_eq(got.guids.bytes, LEFT * 16);
	}
	teardown();
}
END_TEST

/* ---- how long it takes ---- */

/* Of the processor, in milliseconds. */
static double time_of(Tm__Read__WhatCase what, void *body)
{
	clock_t began = clock();

	ck_assert_int_eq(ask(what, body), TM__OUTCOME__DONE);
	return (double)(clock() - began) * 1000 / CLOCKS_PER_SEC;
}

/* Of the best of some runs. Something changes before each, so that no answer is there already. */
static double best_time(Tm__Read__WhatCase what, void *body)
{
	static uint32_t uid;
	double best = 1e9;

	for (unsigned i = 0; i < 20; i++) {
		arena_reset(&f.arena);
		(void)store(inbox, ++uid, FLAG_DELETED, false, 0); /* no list is kept */
		double took = time_of(what, body);

		best = took < best ? took : best;
	}
	return best;
}

/* What a list of mails shows of those that the last query found. */
static double time_of_page(void)
{
	ProtobufCBinaryData ids[50];
	struct buf guids = { 0 };
	Tm__ReadEmails q = TM__READ_EMAILS__INIT;

	buf_put_span(&guids, buf_span(&got.guids));
	ck_assert_uint_eq(guids.bytes, sizeof(ids) / sizeof(ids[0]) * 16);
	for (size_t i = 0; i < sizeof(ids) / sizeof(ids[0]); i++)
		ids[i] = (ProtobufCBinaryData){ 16, (uint8_t *)guids.at + i * 16 };
	q.n_guids = sizeof(ids) / sizeof(ids[0]);
	q.guids = ids;
	q.shapes = q.previews = true;
	double took = best_time(TM__READ__WHAT_EMAILS, &q);

	ck_assert_uint_eq(got.emails->len, q.n_guids);
	buf_free(&guids);
	return took;
}

/* What webmails ask for first: the newest conversations of INBOX, and how many there are. It may
 * take ten times as long as it should: 1 ms for 10,000 mails, 5 ms for 100,000. */
START_TEST(the_first_page_of_a_large_mailbox_takes_no_time)
{
	unsigned count = getenv("TIDEMARK_LONG") != NULL ? 100000 : 10000;
	Tm__EmailTerm t = TM__EMAIL_TERM__INIT, *filter[] = { &t };
	Tm__EmailOrder o = TM__EMAIL_ORDER__INIT, *sort[] = { &o };
	Tm__QueryEmails q = TM__QUERY_EMAILS__INIT;
	Tm__ReadMailboxes all = TM__READ_MAILBOXES__INIT;

	begin_account(false);
	put_many(count);
	stop();
	start();
	t.kind = TM__EMAIL_TERM__KIND__IN_MAILBOX;
	t.n_mailboxes = 1;
	t.mailboxes = &inbox;
	o.key = SORT_ARRIVAL;
	o.descending = true;
	q.n_filter = q.n_sort = 1;
	q.filter = filter;
	q.sort = sort;
	q.collapse_threads = q.has_limit = true;
	q.limit = 50;
	double first = time_of(TM__READ__WHAT_QUERY, &q);
	double page = best_time(TM__READ__WHAT_QUERY, &q), mails = time_of_page();

	o.key = SORT_SUBJECT;
	double subjects = best_time(TM__READ__WHAT_QUERY, &q);

	all.counts = true;
	printf("emails: of %u mails a first page takes %.2f ms, its mails %.2f ms, by subject "
	       "%.2f ms, counts %.2f ms; with nothing in memory %.0f ms\n",
	       count, page, mails, subjects, best_time(TM__READ__WHAT_MAILBOXES, &all), first);
#ifndef __SANITIZE_THREAD__ /* which makes the code ten times slower */
	ck_assert_double_lt(page, cpu_time_limit(count > 10000 ? 50 : 10));
#endif
	teardown();
}
END_TEST

int main(void)
{
	Suite *s = suite_create("emails");
	TCase *t = tcase_create("emails");

	r = random_start("emails");
	tcase_set_timeout(t, 300);
	tcase_add_test(t, what_stands_in_a_mail_is_told_if_it_is_wanted);
	tcase_add_test(t, bytes_come_in_pieces);
	tcase_add_test(t, what_was_deleted_lately_is_not_there);
#if TIDEMARK_HOOKS
	tcase_add_test(t, a_read_error_hides_no_email);
#endif
	tcase_add_test(t, a_guest_without_rights_sees_no_account);
	tcase_add_test(t, what_makes_no_sense_is_refused);
	tcase_add_test(t, many_may_ask_first);
	tcase_add_test(t, most_mails_may_go);
	tcase_add_test(t, the_first_page_of_a_large_mailbox_takes_no_time);
	suite_add_tcase(s, t);
	return mail_run(s);
}
