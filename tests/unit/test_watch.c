/* test_watch.c: who is told that a mailbox has changed, through a whole node: what changes for one
 * reader is told to him alone, and a hint that is lost wakes everybody sooner or later. */
#include "tests/unit/node_fixture.h"

#include "replication/partition/peer_frame.h"
#include "replication/partition/shared.h"
#include "replication/router/router_private.h"
#include "storage/base/right_bits.h"
#include "storage/mailbox/flag_sets.h"

enum { OWNER, BOB, EVE, PEOPLE };

static struct {
	Tm__Asker asker[PEOPLE];
	uint64_t box;
	unsigned lose; /* so many of the next hints get lost */
	unsigned told[PEOPLE], all;
	const struct router_door *door;
} w;

static void on_changed(modseq newest, uint64_t reader)
{
	ck_assert_uint_gt(newest.v, 0);
	w.all += reader == READER_ALL;
	for (int i = 0; i < PEOPLE; i++)
		w.told[i] += reader == router_reader(f.router, &w.asker[i]);
}

static void lossy_door(struct router *r, struct peer_frame *frame)
{
	if (frame->kind == PEER_HINT && w.lose > 0)
		w.lose--;
	else
		w.door->frame(r, frame);
}

static void as(int who)
{
	f.asker = who == OWNER ? NULL : &w.asker[who];
}

static void share(void)
{
	Tm__SetRights s = TM__SET_RIGHTS__INIT;
	Tm__RightsEntry e = TM__RIGHTS_ENTRY__INIT;

	e.identifier = (char *)(uintptr_t) "anyone";
	e.rights = RIGHTS_ALL & ~(unsigned)RIGHT_ADMINISTER;
	s.name = (char *)(uintptr_t) "INBOX";
	s.entry = &e;
	ck_assert_int_eq(op(TM__OP__WHAT_SET_RIGHTS, &s)->outcome, TM__OUTCOME__DONE);
}

/* A renewal that crosses a hint wakes everybody, so only the test renews watches. */
static void suspend_renewals(void)
{
	f.router->renew_watches_ms = UINT64_MAX;
}

static void watch(void)
{
	suspend_renewals();
	router_watch(f.router, "ann", (mailbox_id){ w.box }, (modseq){ 1 });
	sem_post(&f.answered);
}

/* All that was on its way has come. */
static void settle(void)
{
	as(OWNER);
	(void)read_inbox();
	(void)read_inbox();
}

static void forget(void)
{
	settle();
	memset(w.told, 0, sizeof(w.told));
	w.all = 0;
}

static void begin(bool remote)
{
	static struct router_door lossy;
	static char *names[PEOPLE] = { (char *)(uintptr_t) "", (char *)(uintptr_t) "bob",
				       (char *)(uintptr_t) "eve" };

	memset(&w, 0, sizeof(w));
	setup(remote);
	for (uint32_t i = 0; i < PEOPLE; i++) {
		tm__asker__init(&w.asker[i]);
		w.asker[i].name = names[i];
		w.asker[i].account = i;
	}
	create_account();
	w.box = append("x\r\n", 0)->uids->mailbox;
	f.node->own_seen = true;
	share();
	w.door = f.node->door;
	lossy = *w.door;
	lossy.frame = lossy_door;
	f.node->door = &lossy;
	f.changed = on_changed;
	run(watch);
	forget();
}

static void check_told(unsigned all, unsigned owner, unsigned bob, unsigned eve)
{
	settle();
	ck_assert_uint_eq(w.all, all);
	ck_assert_uint_eq(w.told[OWNER], owner);
	ck_assert_uint_eq(w.told[BOB], bob);
	ck_assert_uint_eq(w.told[EVE], eve);
	forget();
}

static void flag(int who, uint32_t system)
{
	as(who);
	ck_assert_uint_eq(store(w.box, 1, system, false, 0)->store->n_changed, 1);
}

static void annotate(int who, bool shared)
{
	Tm__StoreNotes s = TM__STORE_NOTES__INIT;
	Tm__StoreFlags which = TM__STORE_FLAGS__INIT;
	Tm__NoteValue v = TM__NOTE_VALUE__INIT, *list = &v;

	which.mailbox = w.box;
	which.uids = uids(1, 1);
	s.which = &which;
	s.n_values = 1;
	s.values = &list;
	v.name = (char *)(uintptr_t) "/comment";
	v.shared = shared;
	v.value = (ProtobufCBinaryData){ 1, (uint8_t *)(uintptr_t) "x" };
	as(who);
	ck_assert_int_eq(op(TM__OP__WHAT_STORE_NOTES, &s)->outcome, TM__OUTCOME__DONE);
}

START_TEST(one_is_told_what_changed_for_him)
{
	begin(_i == 1);
	flag(BOB, FLAG_SEEN);
	check_told(0, 0, 1, 0);
	flag(OWNER, FLAG_SEEN);
	check_told(0, 1, 0, 0);
	annotate(EVE, false);
	check_told(0, 0, 0, 1);
	flag(EVE, FLAG_SEEN | FLAG_FLAGGED);
	check_told(1, 0, 0, 0);
	annotate(EVE, true);
	check_told(1, 0, 0, 0);
	teardown();
}
END_TEST

/* The next one says that there was another. */
START_TEST(a_lost_hint_is_noticed_by_the_next)
{
	begin(true);
	w.lose = 1;
	flag(BOB, FLAG_SEEN);
	check_told(0, 0, 0, 0);
	flag(EVE, FLAG_SEEN);
	check_told(1, 0, 0, 0);
	flag(OWNER, FLAG_SEEN);
	check_told(0, 1, 0, 0);
	teardown();
}
END_TEST

static void renew(void)
{
	router_tick_watches(f.router, UINT64_MAX);
	suspend_renewals();
	sem_post(&f.answered);
}

/* Also if somebody else began to watch meanwhile, who had seen more. */
START_TEST(a_lost_hint_is_noticed_when_the_watch_is_renewed)
{
	begin(true);
	run(renew);
	check_told(0, 0, 0, 0);
	w.lose = 1;
	flag(BOB, FLAG_SEEN);
	run(watch);
	run(renew);
	check_told(1, 0, 0, 0);
	run(renew);
	check_told(0, 0, 0, 0);
	teardown();
}
END_TEST

int main(void)
{
	Suite *s = suite_create("watch");
	TCase *t = tcase_create("watch");

	tcase_set_timeout(t, 60);
	tcase_add_loop_test(t, one_is_told_what_changed_for_him, 0, 2);
	tcase_add_test(t, a_lost_hint_is_noticed_by_the_next);
	tcase_add_test(t, a_lost_hint_is_noticed_when_the_watch_is_renewed);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
