/* test_own_history.c: random histories of a mailbox that three people read, through a whole node:
 * what each is told, and what UNCHANGEDSINCE compares, is exactly what changed for him. */
#include "tests/unit/node_fixture.h"
#include "tests/unit/random.h"

#include "replication/partition/partition.h"
#include "replication/partition/shared.h"
#include "storage/base/entry_name.h"
#include "storage/base/right_bits.h"
#include "storage/check/check.h"
#include "storage/mailbox/flag_sets.h"
#include "storage/query/fetch_items.h"

enum { READERS = 3, MESSAGES = 700, STEPS = 1500 };

struct mail {
	bool there, flagged;
	bool seen[READERS];
	bool changed[READERS]; /* since he last asked */
};

/* What he knows from what he was told. */
struct copy {
	uint64_t highestmodseq;
	bool there[MESSAGES + 1], flagged[MESSAGES + 1], seen[MESSAGES + 1];
};

static struct {
	struct test_random r;
	struct mail at[MESSAGES + 1];
	uint32_t uidnext;
	bool own;            /* \Seen */
	bool quiet[READERS]; /* nothing has changed for him since he last asked */
	struct copy told[READERS];
	uint64_t box;
	Tm__Asker asker[READERS];
} h;

static void as(uint32_t reader)
{
	f.asker = reader == 0 ? NULL : &h.asker[reader];
}

/* ---- the model ---- */

static void changed_for(uint32_t uid, uint32_t reader, bool everybody)
{
	for (uint32_t k = 0; k < READERS; k++)
		if (everybody || k == reader) {
			h.at[uid].changed[k] = true;
			h.quiet[k] = false;
		}
}

static void set_seen(uint32_t uid, uint32_t reader, bool seen)
{
	for (uint32_t k = 0; k < READERS; k++)
		if (!h.own || k == reader)
			h.at[uid].seen[k] = seen;
}

static void added(uint32_t uid, uint32_t reader, bool seen, bool flagged)
{
	h.at[uid] = (struct mail){ .there = true, .flagged = flagged };
	set_seen(uid, reader, seen);
	changed_for(uid, reader, true);
	h.uidnext = uid + 1;
}

/* ---- ops ---- */

static void do_append(uint32_t reader)
{
	bool seen = random_below(&h.r, 3) == 0;
	bool flagged = random_below(&h.r, 5) == 0;

	as(reader);
	const Tm__OpResult *r =
		append("x\r\n", (seen ? FLAG_SEEN : 0u) | (flagged ? FLAG_FLAGGED : 0u));
	ck_assert_int_eq(r->outcome, TM__OUTCOME__DONE);
	h.box = r->uids->mailbox;
	added(r->uids->first_uid, reader, seen, flagged);
}

static void do_store(uint32_t reader, uint32_t uid)
{
	struct mail *m = &h.at[uid];
	bool seen = random_below(&h.r, 4) > 0, flagged = !seen || random_below(&h.r, 3) == 0;
	bool conditional = random_below(&h.r, 3) == 0;
	Tm__StoreFlags s = TM__STORE_FLAGS__INIT;

	s.mailbox = h.box;
	s.uids = uids(uid, uid);
	s.mode = random_below(&h.r, 3) == 0 ? TM__STORE_MODE__REMOVE : TM__STORE_MODE__ADD;
	s.system = (seen ? FLAG_SEEN : 0u) | (flagged ? FLAG_FLAGGED : 0u);
	s.conditional = conditional;
	s.unchangedsince = s.seen = h.told[reader].highestmodseq;
	as(reader);
	const Tm__StoreResult *r = op(TM__OP__WHAT_STORE_FLAGS, &s)->store;
	bool on = s.mode == TM__STORE_MODE__ADD;
	bool to_seen = seen ? on : m->seen[reader], to_flagged = flagged ? on : m->flagged;

	ck_assert_ptr_nonnull(r);
	if (conditional && m->changed[reader]) {
		ck_assert_uint_eq(r->n_failed, 1);
		return;
	}
	ck_assert_uint_eq(r->n_failed, 0);
	bool everybody = to_flagged != m->flagged || (!h.own && to_seen != m->seen[reader]);
	bool any = everybody || to_seen != m->seen[reader];
	ck_assert_uint_eq(r->n_changed, any);
	ck_assert_uint_eq(r->n_same, !any);
	ck_assert_uint_eq(r->modseq != 0, any);
	m->flagged = to_flagged;
	set_seen(uid, reader, to_seen);
	if (any)
		changed_for(uid, reader, everybody);
}

static void do_copy(uint32_t reader, uint32_t uid)
{
	Tm__Copy c = TM__COPY__INIT;

	if (h.uidnext > MESSAGES)
		return;
	c.source = h.box;
	c.uids = uids(uid, uid);
	c.target = (char *)(uintptr_t) "INBOX";
	as(reader);
	const Tm__OpResult *r = op(TM__OP__WHAT_COPY, &c);
	ck_assert_int_eq(r->outcome, TM__OUTCOME__DONE);
	added(r->uids->first_uid, reader, h.at[uid].seen[reader], h.at[uid].flagged);
}

static void do_expunge(uint32_t reader, uint32_t uid)
{
	Tm__Expunge x = TM__EXPUNGE__INIT;
	uint32_t to = uid + random_below(&h.r, random_below(&h.r, 4) == 0 ? 600 : 40);

	x.mailbox = h.box;
	x.uids = uids(uid, to);
	as(reader);
	ck_assert_int_eq(op(TM__OP__WHAT_EXPUNGE, &x)->outcome, TM__OUTCOME__DONE);
	for (; uid <= to && uid <= MESSAGES; uid++)
		h.at[uid].there = false;
	changed_for(to <= MESSAGES ? to : MESSAGES, reader, true);
}

static void choose(const char *value)
{
	Tm__SetMetadata s = TM__SET_METADATA__INIT;
	Tm__SetMetadataEntry e = TM__SET_METADATA_ENTRY__INIT, *list = &e;

	s.mailbox = (char *)(uintptr_t) "INBOX";
	s.n_entries = 1;
	s.entries = &list;
	e.name = (char *)(uintptr_t)ENTRY_SEEN;
	e.value = (ProtobufCBinaryData){ strlen(value), (uint8_t *)(uintptr_t)value };
	as(0);
	ck_assert_int_eq(op(TM__OP__WHAT_SET_METADATA, &s)->outcome, TM__OUTCOME__DONE);
}

/* Each begins with what was common; common is what the owner had. */
static void do_switch(void)
{
	h.own = !h.own;
	choose(h.own ? "own" : "common");
	for (uint32_t uid = 1; uid < h.uidnext; uid++) {
		for (uint32_t k = 1; k < READERS; k++)
			h.at[uid].seen[k] = h.at[uid].seen[0];
		changed_for(uid, 0, true);
	}
}

/* ---- replicas ---- */

/* "(UID 7 FLAGS (\Flagged \Seen) MODSEQ (9))(UID ..." */
static uint32_t take_pieces(struct copy *t)
{
	uint32_t count = 0;

	buf_putc(&f.answer, '\0');
	for (char *at = f.answer.at; (at = strstr(at, "(UID ")) != NULL; count++) {
		char *end = strstr(at, "))");
		uint32_t uid = (uint32_t)strtoul(at + 5, NULL, 10);

		*end = '\0';
		t->there[uid] = true;
		t->seen[uid] = strstr(at, "\\Seen") != NULL;
		t->flagged[uid] = strstr(at, "\\Flagged") != NULL;
		at = end + 1;
	}
	return count;
}

static void take_vanished(struct copy *t, const Tm__ReadFrame *frame)
{
	struct uidset gone = { 0 };

	ck_assert(frame->has_vanished);
	ck_assert_int_eq(uidset_decode(span_of(frame->vanished.data, frame->vanished.len),
				       UINT32_MAX, &gone),
			 OK);
	for (uint32_t uid = 1; uid <= MESSAGES; uid++)
		if (uidset_has(&gone, uid))
			t->there[uid] = false;
	uidset_free(&gone);
}

static void ask(uint32_t reader, Tm__FetchMessages *fetch, Tm__Vanished *vanished)
{
	struct fetch_items items = { .simple = FETCH_UID | FETCH_FLAGS | FETCH_MODSEQ };
	struct buf encoded = { 0 };

	tm__read__init(&f.read.read);
	tm__known__init(&f.known);
	f.read.read.account = (char *)(uintptr_t) "ann";
	f.read.read.name = (char *)(uintptr_t) "INBOX";
	f.read.read.known = &f.known; /* as SELECT */
	f.read.read.vanished = vanished;
	f.read.read.what_case = TM__READ__WHAT_FETCH;
	f.read.read.fetch = fetch;
	fetch_items_encode(&items, &encoded);
	fetch->items = (ProtobufCBinaryData){ encoded.bytes, (uint8_t *)encoded.at };
	as(reader);
	f.read.read.asker = f.asker;
	buf_reset(&f.answer);
	run(send_read);
	ck_assert_int_eq(f.end->outcome, TM__OUTCOME__DONE);
	buf_free(&encoded);
}

static void check_replica(uint32_t reader)
{
	const struct copy *t = &h.told[reader];
	uint32_t unseen = 0;

	for (uint32_t uid = 1; uid < h.uidnext; uid++) {
		const struct mail *m = &h.at[uid];

		ck_assert_msg(t->there[uid] == m->there, "reader %u, uid %u", reader, uid);
		if (!m->there)
			continue;
		ck_assert_msg(t->seen[uid] == m->seen[reader] && t->flagged[uid] == m->flagged,
			      "reader %u, uid %u: told seen %d, is %d", reader, uid, t->seen[uid],
			      m->seen[reader]);
		unseen += !m->seen[reader];
	}
	ck_assert_uint_eq(f.last->changes->unseen, unseen);
}

/* Everything that changed since he last asked, and nothing else. */
static void do_sync(uint32_t reader)
{
	struct copy *t = &h.told[reader];
	Tm__FetchMessages fetch = TM__FETCH_MESSAGES__INIT;
	Tm__Vanished vanished = TM__VANISHED__INIT;
	uint32_t expected = 0;

	for (uint32_t uid = 1; uid < h.uidnext; uid++)
		expected += h.at[uid].there && h.at[uid].changed[reader];
	fetch.uids = uids(1, UINT32_MAX);
	fetch.has_changedsince = true;
	fetch.changedsince = vanished.since = t->highestmodseq;
	ask(reader, &fetch, &vanished);
	take_vanished(t, f.last);
	ck_assert_uint_eq(take_pieces(t), expected);
	if (h.quiet[reader])
		ck_assert_uint_eq(f.last->changes->highestmodseq, t->highestmodseq);
	ck_assert_uint_ge(f.last->changes->highestmodseq, t->highestmodseq);
	t->highestmodseq = f.last->changes->highestmodseq;
	check_replica(reader);
	h.quiet[reader] = true;
	for (uint32_t uid = 1; uid < h.uidnext; uid++)
		h.at[uid].changed[reader] = false;
}

/* ---- counts, without the messages ---- */

static bool is_loaded;

static void look_whether_loaded(void)
{
	const struct partition *p = node_partition(f.node, node_partition_of(f.node, "ann"));
	const struct account *a = accounts_find(&p->accounts, "ann");

	is_loaded = account_mailbox_named(a, "INBOX")->loaded;
	sem_post(&f.answered);
}

/* What LIST says to him of a mailbox that nobody has used yet. */
static void check_count(uint32_t reader)
{
	Tm__ListMailboxes list = TM__LIST_MAILBOXES__INIT;
	uint32_t unseen = 0;

	for (uint32_t uid = 1; uid < h.uidnext; uid++)
		unseen += h.at[uid].there && !h.at[uid].seen[reader];
	tm__read__init(&f.read.read);
	list.status = true;
	f.read.read.account = (char *)(uintptr_t) "ann";
	f.read.read.what_case = TM__READ__WHAT_LIST;
	f.read.read.list = &list;
	as(reader);
	f.read.read.asker = f.asker;
	run(send_read);
	ck_assert_int_eq(f.end->outcome, TM__OUTCOME__DONE);
	const Tm__CountersRow *c = f.last->list->mailboxes[0]->counters;

	ck_assert_uint_eq(c->unseen, unseen);
	if (h.quiet[reader])
		ck_assert_uint_eq(c->highestmodseq, h.told[reader].highestmodseq);
	ck_assert_uint_ge(c->highestmodseq, h.told[reader].highestmodseq);
	run(look_whether_loaded);
	ck_assert(!is_loaded);
}

/* ---- histories ---- */

static void share(void)
{
	Tm__SetRights s = TM__SET_RIGHTS__INIT;
	Tm__RightsEntry e = TM__RIGHTS_ENTRY__INIT;

	e.identifier = (char *)(uintptr_t) "anyone";
	e.rights = RIGHTS_ALL & ~(unsigned)RIGHT_ADMINISTER;
	s.name = (char *)(uintptr_t) "INBOX";
	s.entry = &e;
	as(0);
	ck_assert_int_eq(op(TM__OP__WHAT_SET_RIGHTS, &s)->outcome, TM__OUTCOME__DONE);
}

/* append() gives mails without a shape. */
static void no_finding(void *data, const char *text)
{
	(void)data;
	ck_assert_msg(strstr(text, "the message's MIME structure is missing") != NULL, "%s", text);
}

/* What each has for himself is about messages that exist. */
static void check_rows(void)
{
	struct buf why = { 0 };
	struct check_result r;
	struct db *db;

	ck_assert_int_eq(db_open(&(struct db_options){ .dir = f.dir }, &db, &why), OK);
	ck_assert_int_eq(check_db(db, no_finding, NULL, &r), OK);
	db_close(&db);
	buf_free(&why);
}

static void step(void)
{
	uint32_t reader = random_below(&h.r, READERS);
	uint32_t uid = 1 + random_below(&h.r, h.uidnext);
	uint32_t what = random_below(&h.r, 1000);

	arena_reset(&f.arena);
	if (what < 8) {
		stop();
		check_rows();
		start();
		for (uint32_t k = 0; k < READERS; k++)
			check_count(k);
	} else if (what < 18) {
		do_switch();
	} else if (what < 250) {
		do_sync(reader);
	} else if (what < 400) {
		if (h.uidnext <= MESSAGES)
			do_append(reader);
	} else if (uid >= h.uidnext || !h.at[uid].there) {
		return;
	} else if (what < 410) {
		do_expunge(reader, uid);
	} else if (what < 450) {
		do_copy(reader, uid);
	} else {
		do_store(reader, uid);
	}
}

START_TEST(each_is_told_what_changed_for_him)
{
	static char *names[READERS] = { NULL, (char *)(uintptr_t) "bob",
					(char *)(uintptr_t) "eve" };

	memset(&h, 0, sizeof(h));
	h.r = random_start("own history");
	h.uidnext = 1;
	setup(false);
	create_account();
	for (uint32_t k = 1; k < READERS; k++) {
		tm__asker__init(&h.asker[k]);
		h.asker[k].name = names[k];
		h.asker[k].account = k;
	}
	share();
	do_append(0);
	for (int i = 0; i < STEPS; i++)
		step();
	for (uint32_t k = 0; k < READERS; k++)
		do_sync(k);
	as(0);
	teardown();
}
END_TEST

int main(void)
{
	Suite *s = suite_create("own_history");
	TCase *t = tcase_create("own_history");
	SRunner *r;
	int failed;

	tcase_set_timeout(t, 120);
	tcase_add_test(t, each_is_told_what_changed_for_him);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
