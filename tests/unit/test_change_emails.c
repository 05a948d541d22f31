/* ChangeEmails: each change of an Email happens whole or not at all. */
#include "tests/unit/email_fixture.h"

#define TEXT(z) ((char *)(uintptr_t)(z))

/* The change at hand, and those before it. */
static struct {
	Tm__ChangeEmails op;
	Tm__EmailChange changes[4], *change_at[4];
	Tm__Op ops[4][4], *op_at[4][4];
	Tm__StoreFlags flags[4][4];
	Tm__Copy copies[4][4];
	Tm__Expunge expunges[4][4];
} all;

static void begin(void)
{
	tm__change_emails__init(&all.op);
	all.op.changes = all.change_at;
}

static void begin_change(void)
{
	size_t i = all.op.n_changes++;

	tm__email_change__init(&all.changes[i]);
	all.change_at[i] = &all.changes[i];
	all.changes[i].ops = all.op_at[i];
}

static Tm__Op *add_op(Tm__Op__WhatCase what)
{
	Tm__EmailChange *c = &all.changes[all.op.n_changes - 1];
	Tm__Op *o = &all.ops[all.op.n_changes - 1][c->n_ops];

	tm__op__init(o);
	o->what_case = what;
	c->ops[c->n_ops++] = o;
	return o;
}

#define PLACE(array) (&(array)[all.op.n_changes - 1][all.changes[all.op.n_changes - 1].n_ops - 1])

static void add_flags(uint32_t uid, uint32_t system)
{
	Tm__Op *o = add_op(TM__OP__WHAT_STORE_FLAGS);
	Tm__StoreFlags *s = o->store_flags = PLACE(all.flags);

	tm__store_flags__init(s);
	s->mailbox = inbox;
	s->uids = uids(uid, uid);
	s->system = system;
}

static void add_copy(uint32_t uid, const char *to, bool move)
{
	Tm__Op *o = add_op(TM__OP__WHAT_COPY);
	Tm__Copy *c = o->copy = PLACE(all.copies);

	tm__copy__init(c);
	c->source = inbox;
	c->uids = uids(uid, uid);
	c->target = TEXT(to);
	c->move = move;
}

static void add_expunge(uint32_t uid)
{
	Tm__Op *o = add_op(TM__OP__WHAT_EXPUNGE);
	Tm__Expunge *x = o->expunge = PLACE(all.expunges);

	tm__expunge__init(x);
	x->mailbox = inbox;
	x->uids = uids(uid, uid);
}

/* `expected` may be NULL. */
static const Tm__OpResult *change(const Tm__EmailState *expected)
{
	static Tm__StateAsked state;

	tm__state_asked__init(&state);
	state.expected = (Tm__EmailState *)(uintptr_t)expected;
	set_op(TM__OP__WHAT_CHANGE_EMAILS, &all.op);
	f.op.op.state = &state;
	run(send_op);
	ck_assert_ptr_nonnull(f.result->before);
	ck_assert_ptr_nonnull(f.result->after);
	return f.result;
}

/* How each change ended, as digits. */
static const char *outcomes(const Tm__OpResult *result)
{
	static char text[20];
	size_t n = 0;

	ck_assert_int_eq(result->outcome, TM__OUTCOME__DONE);
	for (size_t i = 0; i < result->emails->n_outcomes; i++)
		n += (size_t)snprintf(text + n, sizeof(text) - n, "%d ",
				      (int)result->emails->outcomes[i]);
	return text;
}

static void create(const char *name)
{
	Tm__CreateMailbox c = TM__CREATE_MAILBOX__INIT;

	c.name = TEXT(name);
	ck_assert_int_eq(op(TM__OP__WHAT_CREATE_MAILBOX, &c)->outcome, TM__OUTCOME__DONE);
}

/* "0f 2 " for each mail: which flags it has, and in how many places it is; and the state. */
static const char *mails(void)
{
	static char text[200];
	Tm__QueryEmails q = TM__QUERY_EMAILS__INIT;
	Tm__ReadEmails e = TM__READ_EMAILS__INIT;
	Tm__EmailOrder by_size = TM__EMAIL_ORDER__INIT, *order = &by_size;
	ProtobufCBinaryData ids[10];
	size_t n = 0;

	by_size.key = SORT_SIZE;
	q.n_sort = 1;
	q.sort = &order;
	ck_assert_int_eq(ask(TM__READ__WHAT_QUERY, &q), TM__OUTCOME__DONE);
	uint8_t *guids = arena_copy_bytes(&f.arena, buf_span(&got.guids)).data;

	for (size_t i = 0; i < got.guids.bytes / 16; i++)
		ids[e.n_guids++] = (ProtobufCBinaryData){ 16, guids + 16 * i };
	e.guids = ids;
	ck_assert_int_eq(ask(TM__READ__WHAT_EMAILS, &e), TM__OUTCOME__DONE);
	text[0] = '\0';
	for (guint i = 0; i < got.emails->len; i++) {
		const Tm__Email *one = g_ptr_array_index(got.emails, i);

		n += (size_t)snprintf(text + n, sizeof(text) - n, "%x/%zu ", one->system,
				      one->n_places);
	}
	return text;
}

static void begin_with_mails(void)
{
	begin_account(false);
	create("Work");
	for (unsigned i = 0; i < 3; i++)
		(void)append(&"aaaa"[3 - i], 0);
	ck_assert_str_eq(mails(), "0/1 0/1 0/1 ");
	begin();
}

START_TEST(flags_and_places_change_together)
{
	begin_with_mails();
	Tm__EmailState before = got.state;

	begin_change();
	add_flags(1, FLAG_SEEN);
	add_copy(1, "Work", false);
	begin_change();
	add_flags(2, FLAG_FLAGGED);
	begin_change();
	add_expunge(3);
	const Tm__OpResult *result = change(NULL);

	ck_assert_str_eq(outcomes(result), "0 0 0 ");
	ck_assert_uint_eq(result->before->number, before.number);
	uint64_t after = result->after->number;

	ck_assert_uint_gt(after, before.number);
	ck_assert_str_eq(mails(), "1/2 4/1 ");
	ck_assert_uint_eq(got.state.number, after);
	teardown();
}
END_TEST

/* The first and the last change stay; of the second even what could be done is undone. */
START_TEST(what_is_refused_in_part_is_undone)
{
	begin_with_mails();
	begin_change();
	add_flags(1, FLAG_SEEN);
	begin_change();
	add_flags(2, FLAG_FLAGGED);
	add_copy(2, "Work", false);
	add_copy(2, "Nowhere", false);
	begin_change();
	add_copy(3, "Work", true);
	ck_assert_str_eq(outcomes(change(NULL)), "0 2 0 ");
	ck_assert_str_eq(mails(), "1/1 0/1 0/1 ");
	stop(); /* the rows say the same */
	start();
	(void)select_inbox();
	ck_assert_str_eq(mails(), "1/1 0/1 0/1 ");
	teardown();
}
END_TEST

START_TEST(of_two_with_one_state_one_wins)
{
	begin_with_mails();
	Tm__EmailState state = got.state;

	begin_change();
	add_flags(1, FLAG_SEEN);
	ck_assert_str_eq(outcomes(change(&state)), "0 ");
	const Tm__OpResult *second = change(&state);

	ck_assert_int_eq(second->outcome, TM__OUTCOME__CHANGED);
	ck_assert_uint_gt(second->before->number, state.number);
	ck_assert_uint_eq(second->before->number, second->after->number);
	teardown();
}
END_TEST

START_TEST(messages_that_are_gone_are_named)
{
	begin_with_mails();
	begin_change();
	add_flags(9, FLAG_SEEN);
	begin_change();
	add_copy(9, "Work", false);
	const Tm__OpResult *result = change(NULL);

	ck_assert_str_eq(outcomes(result), "8 8 ");
	ck_assert_uint_eq(result->before->number, result->after->number);
	teardown();
}
END_TEST

/* Mailboxes that nobody uses are not in memory: they are loaded, and all begins again. */
START_TEST(mailboxes_are_loaded_first)
{
	begin_with_mails();
	stop();
	start();
	begin_change();
	add_flags(1, FLAG_SEEN);
	add_copy(1, "Work", true);
	ck_assert_str_eq(outcomes(change(NULL)), "0 ");
	ck_assert_str_eq(mails(), "1/1 0/1 0/1 ");
	teardown();
}
END_TEST

/* ---- several clients in one batch ---- */

static struct op_call together[4];

static void send_together(void)
{
	for (size_t i = 0; i < G_N_ELEMENTS(together); i++)
		router_op(f.router, &together[i]);
}

/* A copy, since the fixture has room for one. */
static void add_client(size_t i, Tm__Op__WhatCase what, void *body)
{
	memset(f.client, (int)(20 + i), sizeof(f.client));
	set_op(what, body);
	together[i].op = *(Tm__Op *)arena_copy_message(&f.arena, &f.op.op.base);
}

static void add_reply(size_t i, const char *body)
{
	uint8_t id[16] = { 2, (uint8_t)i };
	uint64_t hashes[] = { 77, 100 + i };
	Tm__Append a = TM__APPEND__INIT;
	Tm__AppendMessage m = TM__APPEND_MESSAGE__INIT, *list = &m;

	a.name = TEXT("INBOX");
	a.n_messages = 1;
	a.messages = &list;
	m.guid = (ProtobufCBinaryData){ sizeof(id), id };
	m.size = strlen(body);
	m.body = (ProtobufCBinaryData){ m.size, (uint8_t *)TEXT(body) };
	m.thread_hashes = hashes;
	m.n_thread_hashes = G_N_ELEMENTS(hashes);
	add_client(i, TM__OP__WHAT_APPEND, &a);
}

static uint64_t thread_of(guint i)
{
	return ((const Tm__Email *)g_ptr_array_index(got.emails, i))->thread;
}

START_TEST(what_is_refused_leaves_the_rest_of_its_batch)
{
	begin_with_mails();
	add_reply(0, "bbbbb");
	begin_change();
	add_flags(1, FLAG_SEEN);
	add_client(1, TM__OP__WHAT_CHANGE_EMAILS, &all.op);
	begin();
	begin_change();
	add_flags(1, FLAG_FLAGGED);
	add_expunge(2);
	add_copy(1, "Nowhere", false);
	add_client(2, TM__OP__WHAT_CHANGE_EMAILS, &all.op);
	add_reply(3, "bbbbbb");
	run(send_together);
	for (size_t i = 1; i < G_N_ELEMENTS(together); i++)
		while (sem_wait(&f.answered) != 0)
			continue;
	ck_assert_str_eq(mails(), "1/1 0/1 0/1 0/1 0/1 ");
	ck_assert_uint_eq(thread_of(3), thread_of(4));
	ck_assert_uint_ne(thread_of(2), thread_of(3));
	teardown();
}
END_TEST

int main(void)
{
	Suite *s = suite_create("change_emails");
	TCase *t = tcase_create("change_emails");

	tcase_add_test(t, flags_and_places_change_together);
	tcase_add_test(t, what_is_refused_in_part_is_undone);
	tcase_add_test(t, of_two_with_one_state_one_wins);
	tcase_add_test(t, messages_that_are_gone_are_named);
	tcase_add_test(t, mailboxes_are_loaded_first);
	tcase_add_test(t, what_is_refused_leaves_the_rest_of_its_batch);
	suite_add_tcase(s, t);
	(void)r; /* nothing is random here */
	return mail_run(s);
}
