/* test_heartbeat.c: what is known by heartbeats: pure (heartbeat_state.c), and between two and
 * three nodes over loopback. */
#include "tests/unit/await.h"
#include "tests/unit/random.h"

#include "replication/transport/heartbeat.h"
#include "replication/transport/heartbeat_state.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"

#include <check.h>
#include <fcntl.h>
#include <openssl/rand.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

static struct test_random rnd;

/* ---- the wire ---- */

static void list_item(struct heartbeat_list *l, uint16_t p, uint64_t version, bool stopped)
{
	heartbeat_list_put(l, (struct heartbeat_item){ { p }, version, stopped, false });
}

START_TEST(frames_are_read_back)
{
	struct heartbeat_frame in = { .kind = HEARTBEAT_BEAT, .number = 1u << 20, .stopped = true };
	struct heartbeat_frame got;
	struct buf out = { 0 };

	list_item(&in.list, 0, UINT64_MAX, false);
	list_item(&in.list, 7, 0, true);
	list_item(&in.list, UINT16_MAX, 5, false);
	ck_assert(heartbeat_frame_put(&in, 1000, &out));
	for (size_t cut = 0; cut < out.bytes; cut++)
		ck_assert_int_eq(heartbeat_frame_get(span_of(out.at, cut), &got), ERR_BAD_INPUT);
	ck_assert_int_eq(heartbeat_frame_get(buf_span(&out), &got), OK);
	ck_assert(got.kind == in.kind && got.number == in.number && got.stopped);
	ck_assert_uint_eq(got.list.count, 3);
	for (size_t i = 0; i < 3; i++) {
		ck_assert_uint_eq(got.list.items[i].partition.v, in.list.items[i].partition.v);
		ck_assert_uint_eq(got.list.items[i].version, in.list.items[i].version);
		ck_assert(got.list.items[i].stopped == in.list.items[i].stopped);
	}
	ck_assert(!heartbeat_frame_put(&in, out.bytes - 1, &out));
	heartbeat_list_free(&got.list);
	heartbeat_list_free(&in.list);
	buf_free(&out);
}
END_TEST

START_TEST(any_bytes_are_taken)
{
	for (int i = 0; i < 100000; i++) {
		uint8_t bytes[40];
		size_t n = random_below(&rnd, sizeof(bytes) + 1);
		struct heartbeat_frame got;

		for (size_t k = 0; k < n; k++)
			bytes[k] =
				(uint8_t)random_below(&rnd, random_below(&rnd, 2) == 0 ? 256 : 5);
		if (heartbeat_frame_get(span_of(bytes, n), &got) != OK)
			continue;
		for (size_t k = 1; k < got.list.count; k++)
			ck_assert_uint_lt(got.list.items[k - 1].partition.v,
					  got.list.items[k].partition.v);
		heartbeat_list_free(&got.list);
	}
}
END_TEST

/* ---- the state ---- */

static bool answer(struct heartbeat_state *s, uint64_t number, const uint16_t *excepted,
		   size_t count, uint64_t now)
{
	struct heartbeat_frame f = { .kind = HEARTBEAT_ANSWER, .number = number };

	for (size_t i = 0; i < count; i++)
		list_item(&f.list, excepted[i], 9, false);
	bool taken = heartbeat_state_answer(s, &f, now);
	heartbeat_list_free(&f.list);
	return taken;
}

static uint64_t counted(const struct heartbeat_state *s, uint16_t p)
{
	return heartbeat_state_counted(s, (partition_id){ p });
}

START_TEST(answers_count_by_send_time)
{
	struct heartbeat_state s;
	const uint16_t two[] = { 2 }, one_two[] = { 1, 2 }, one[] = { 1 };

	heartbeat_state_init(&s, 1000);
	ck_assert_uint_eq(counted(&s, 1), 0);
	ck_assert_uint_eq(heartbeat_state_send(&s, 1100), 1);
	ck_assert_uint_eq(heartbeat_state_send(&s, 1200), 2);
	ck_assert(answer(&s, 1, NULL, 0, 1950)); /* late, but it counts from when it was sent */
	ck_assert_uint_eq(counted(&s, 1), 1100);
	ck_assert(!answer(&s, 1, NULL, 0, 1951)); /* twice */
	ck_assert(!answer(&s, 3, NULL, 0, 1951)); /* to none of ours */
	ck_assert(answer(&s, 2, two, 1, 1960));
	ck_assert_uint_eq(counted(&s, 1), 1200);
	ck_assert_uint_eq(counted(&s, 2), 1100); /* as before */
	heartbeat_state_send(&s, 1300);
	heartbeat_state_send(&s, 1400);
	ck_assert(answer(&s, 4, one_two, 2, 1970));
	ck_assert(!answer(&s, 3, NULL, 0, 1980)); /* overtaken */
	ck_assert_uint_eq(counted(&s, 1), 1200);
	ck_assert_uint_eq(counted(&s, 2), 1100);
	ck_assert_uint_eq(counted(&s, 3), 1400);
	heartbeat_state_send(&s, 1500);
	ck_assert(answer(&s, 5, one, 1, 1990));
	ck_assert_uint_eq(counted(&s, 1), 1200);
	ck_assert_uint_eq(counted(&s, 2), 1500);
	ck_assert_uint_eq(heartbeat_state_silent_since(&s), 1990);
	heartbeat_state_restarted(&s, 2100);
	ck_assert_uint_eq(counted(&s, 2), 0);
	ck_assert(!answer(&s, 5, NULL, 0, 2200)); /* of the former incarnation */
	ck_assert_uint_eq(heartbeat_state_send(&s, 2300), 6);
	ck_assert(answer(&s, 6, NULL, 0, 2350));
	ck_assert_uint_eq(counted(&s, 1), 2300);
	heartbeat_state_free(&s);
}
END_TEST

START_TEST(very_late_answers_do_not_count)
{
	struct heartbeat_state s;

	heartbeat_state_init(&s, 0);
	for (uint64_t i = 1; i <= HEARTBEAT_RECENT_BEATS + 1; i++)
		heartbeat_state_send(&s, i * 100);
	ck_assert(!answer(&s, 1, NULL, 0, 10000));
	ck_assert(answer(&s, 2, NULL, 0, 10000));
	ck_assert_uint_eq(counted(&s, 0), 200);
	heartbeat_state_free(&s);
}
END_TEST

START_TEST(own_lateness_clears_suspicion)
{
	struct heartbeat_state s;
	struct heartbeat_tick t = { 0 };

	ck_assert(!heartbeat_tick(&t, 5000)); /* the first one */
	ck_assert_uint_eq(t.due_ms, 5100);
	ck_assert(!heartbeat_tick(&t, 5100));
	ck_assert(!heartbeat_tick(&t, 5250)); /* late, not too late */
	ck_assert_uint_eq(t.due_ms, 5300);
	ck_assert(!heartbeat_tick(&t, 5600));
	ck_assert_uint_eq(t.due_ms, 5700);
	ck_assert(heartbeat_tick(&t, 6001));
	ck_assert_uint_eq(t.due_ms, 6101);
	heartbeat_state_init(&s, 5000);
	struct heartbeat_frame f = { .kind = HEARTBEAT_BEAT, .number = 1 };
	ck_assert(heartbeat_state_beat(&s, &f, 5050));
	ck_assert(!heartbeat_state_beat(&s, &f, 5060)); /* the same again */
	ck_assert_uint_eq(heartbeat_state_silent_since(&s), 5060);
	heartbeat_state_clear(&s, 6001);
	ck_assert_uint_eq(heartbeat_state_silent_since(&s), 6001);
	heartbeat_state_free(&s);
}
END_TEST

/* ---- nodes ---- */

enum { PARTITIONS = 16 };
static unsigned partitions = PARTITIONS; /* a test may change it, and back */

struct beating {
	struct heartbeat *h;
	struct heartbeat_options o;
	char at[32];
	_Atomic uint64_t disk_ms;
	_Atomic unsigned back;
	_Atomic unsigned rounds;
};

static uint64_t disk_of(void *data)
{
	struct beating *b = data;

	return atomic_load(&b->disk_ms);
}

static void on_back(void *data, node_id peer)
{
	struct beating *b = data;

	(void)peer;
	atomic_fetch_add(&b->back, 1);
}

static void on_round_answered(void *data, node_id peer)
{
	struct beating *b = data;

	(void)peer;
	atomic_fetch_add(&b->rounds, 1);
}

static void beating_start(struct beating *b, uint32_t id, uint16_t port, struct loop *const *loops)
{
	uint8_t key[SEAL_KEY_BYTES] = { 7 };

	*b = (struct beating){ 0 };
	b->o = (struct heartbeat_options){
		.link = { .cluster = "c",
			  .self = { id },
			  .bind_host = "127.0.0.1",
			  .bind_port = port },
		.partitions = partitions,
		.loops = loops,
		.loop_count = loops == NULL ? 0 : 1,
		.disk_busy_since_ms = disk_of,
		.peer_back = on_back,
		.round_answered = on_round_answered,
		.data = b,
	};
	seal_keys_set(&b->o.link.keys, key, NULL);
	ck_assert_int_eq(RAND_bytes(b->o.link.boot.b, 16), 1);
	ck_assert_int_eq(heartbeat_open(&b->o, &b->h), OK);
	(void)snprintf(b->at, sizeof(b->at), "127.0.0.1:%u", heartbeat_port(b->h));
	ck_assert_int_eq(heartbeat_start(b->h), OK);
}

static void beating_end(struct beating *b)
{
	heartbeat_stop(b->h);
	heartbeat_close(&b->h);
}

static void knows(struct beating *a, const struct beating *b)
{
	ck_assert_int_eq(heartbeat_set_peer(a->h, b->o.link.self, b->at), OK);
}

static uint64_t counted_at(const struct beating *a, uint32_t member, uint16_t p)
{
	return heartbeat_counted_ms(a->h, (node_id){ member }, (partition_id){ p });
}

/* Wait for a beat that was sent after now and counts. */
static void counts_anew(const struct beating *a, uint32_t member, uint16_t p)
{
	uint64_t now = clock_boot_ms();

	await(counted_at(a, member, p) > now);
}

/* Beats after now count for partition `other`, and none does for p: an answer that overtakes others
 * makes them void. */
static void counts_no_more(const struct beating *a, uint32_t member, uint16_t p, uint16_t other)
{
	counts_anew(a, member, other);
	uint64_t last = counted_at(a, member, p);
	counts_anew(a, member, other);
	counts_anew(a, member, other);
	ck_assert_uint_eq(counted_at(a, member, p), last);
}

static void name(struct beating *a, uint16_t p, uint64_t version, enum heartbeat_lead lead)
{
	node_id members[] = { { 2 } };

	heartbeat_name(a->h, (partition_id){ p }, version, lead, members, 1);
}

static void two_start(struct beating *a, struct beating *b)
{
	beating_start(a, 1, 0, NULL);
	beating_start(b, 2, 0, NULL);
	knows(a, b);
	knows(b, a);
}

START_TEST(answers_renew_a_lease)
{
	struct beating a, b;

	two_start(&a, &b);
	heartbeat_mark(b.h, (partition_id){ 3 }, 5, false);
	ck_assert_uint_eq(counted_at(&a, 2, 3), 0); /* not named */
	name(&a, 3, 5, HEARTBEAT_LEADS);
	counts_anew(&a, 2, 3);
	counts_anew(&a, 2, 3);
	ck_assert_uint_eq(counted_at(&a, 9, 3), 0); /* nobody */
	uint64_t counted = counted_at(&a, 2, 3);
	uint64_t promised = heartbeat_promised_ms(b.h, (node_id){ 1 });
	ck_assert_uint_ge(promised, counted + HEARTBEAT_PROMISE_MILLISECONDS);
	ck_assert_uint_le(promised, clock_boot_ms() + HEARTBEAT_PROMISE_MILLISECONDS + 100);
	heartbeat_mark(b.h, (partition_id){ 4 }, 5, false);
	name(&a, 4, 5, HEARTBEAT_LEADS);
	name(&a, 3, 6, HEARTBEAT_LEADS); /* another version: b has not adopted it */
	ck_assert_uint_eq(counted_at(&a, 2, 3), 0);
	counts_no_more(&a, 2, 3, 4);
	ck_assert_uint_eq(counted_at(&a, 2, 3), 0);
	heartbeat_mark(b.h, (partition_id){ 3 }, 6, false);
	counts_anew(&a, 2, 3);
	heartbeat_unname(a.h, (partition_id){ 3 });
	ck_assert_uint_eq(counted_at(&a, 2, 3), 0);
	beating_end(&a);
	beating_end(&b);
}
END_TEST

/* A round does not wait for the tick: if it did, hardly one would be quick. Of those of a busy
 * machine many are not. */
START_TEST(rounds_are_quick)
{
	struct beating a, b;
	unsigned quick = 0, i = 0;

	two_start(&a, &b);
	heartbeat_mark(b.h, (partition_id){ 3 }, 5, false);
	name(&a, 3, 5, HEARTBEAT_LEADS);
	counts_anew(&a, 2, 3);
	while (quick < 20) {
		ck_assert_uint_lt(i++, 300);
		uint64_t began = clock_boot_ms();

		name(&a, 3, 5, HEARTBEAT_LEADS); /* no change: what counts goes on to count */
		ck_assert_uint_ne(counted_at(&a, 2, 3), 0);
		heartbeat_round(a.h);
		await(atomic_load(&a.rounds) >= i);
		ck_assert_uint_eq(atomic_load(&a.rounds), i);
		ck_assert_uint_ge(counted_at(&a, 2, 3), began);
		quick += clock_boot_ms() - began < HEARTBEAT_MILLISECONDS / 2;
	}
	beating_end(&a);
	beating_end(&b);
}
END_TEST

START_TEST(open_takeover_is_excepted)
{
	struct beating a, b;

	two_start(&a, &b);
	heartbeat_mark(b.h, (partition_id){ 3 }, 5, false);
	heartbeat_mark(b.h, (partition_id){ 4 }, 8, false);
	name(&a, 3, 5, HEARTBEAT_LEADS);
	name(&a, 4, 8, HEARTBEAT_LEADS);
	counts_anew(&a, 2, 3);
	counts_anew(&a, 2, 4);
	heartbeat_mark(b.h, (partition_id){ 3 }, 5, true);
	uint64_t promised = heartbeat_promised_ms(b.h, (node_id){ 1 });
	counts_no_more(&a, 2, 3, 4);
	ck_assert_uint_le(counted_at(&a, 2, 3) + HEARTBEAT_PROMISE_MILLISECONDS, promised);
	heartbeat_mark(b.h, (partition_id){ 3 }, 5, false);
	counts_anew(&a, 2, 3);
	heartbeat_mark(b.h, (partition_id){ 3 }, 0, false); /* b has nothing of it */
	counts_no_more(&a, 2, 3, 4);
	beating_end(&a);
	beating_end(&b);
}
END_TEST

static void says_stopped(const struct beating *b, uint16_t p, uint64_t version)
{
	await(heartbeat_leader_stopped(b->h, (node_id){ 1 }, (partition_id){ p }, version));
}

START_TEST(leader_stops_one_partition)
{
	struct beating a, b;

	two_start(&a, &b);
	heartbeat_mark(b.h, (partition_id){ 3 }, 5, false);
	heartbeat_mark(b.h, (partition_id){ 4 }, 5, false);
	name(&a, 3, 5, HEARTBEAT_LEADS);
	name(&a, 4, 5, HEARTBEAT_LEADS);
	counts_anew(&a, 2, 3);
	name(&a, 3, 5, HEARTBEAT_YIELDS);
	ck_assert_uint_eq(counted_at(&a, 2, 3), 0);
	says_stopped(&b, 3, 5);
	ck_assert_uint_eq(heartbeat_leader_names(b.h, (node_id){ 1 }, (partition_id){ 4 }), 5);
	ck_assert_uint_eq(heartbeat_leader_names(b.h, (node_id){ 1 }, (partition_id){ 5 }), 0);
	ck_assert(!heartbeat_leader_stopped(b.h, (node_id){ 1 }, (partition_id){ 3 }, 6));
	ck_assert(!heartbeat_leader_stopped(b.h, (node_id){ 1 }, (partition_id){ 4 }, 5));
	ck_assert(!heartbeat_leader_is_stuck(b.h, (node_id){ 1 }, (partition_id){ 3 }, 5));
	name(&a, 3, 5, HEARTBEAT_GONE);
	await(heartbeat_leader_is_stuck(b.h, (node_id){ 1 }, (partition_id){ 3 }, 5));
	says_stopped(&b, 3, 5);
	counts_anew(&a, 2, 4);
	name(&a, 3, 5, HEARTBEAT_LEADS);
	counts_anew(&a, 2, 3);
	ck_assert(!heartbeat_leader_stopped(b.h, (node_id){ 1 }, (partition_id){ 3 }, 5));
	beating_end(&a);
	beating_end(&b);
}
END_TEST

/* Its partitions would never be taken over. */
START_TEST(who_is_removed_is_missed)
{
	struct beating a, b;
	uint64_t begun;

	two_start(&a, &b);
	name(&a, 3, 5, HEARTBEAT_LEADS);
	heartbeat_mark(b.h, (partition_id){ 3 }, 5, false);
	counts_anew(&a, 2, 3);
	begun = clock_boot_ms();
	heartbeat_remove_peer(b.h, (node_id){ 1 });
	await(heartbeat_silent_since_ms(b.h, (node_id){ 1 }) >= begun);
	await(heartbeat_silent_since_ms(b.h, (node_id){ 1 }) + 200 <= clock_boot_ms());
	beating_end(&a);
	beating_end(&b);
}
END_TEST

START_TEST(nodes_with_one_partition_meet)
{
	struct beating a, b;

	partitions = 1;
	two_start(&a, &b);
	heartbeat_mark(b.h, (partition_id){ 0 }, 5, false);
	name(&a, 0, 5, HEARTBEAT_LEADS);
	counts_anew(&a, 2, 0);
	beating_end(&a);
	beating_end(&b);
	partitions = PARTITIONS;
}
END_TEST

START_TEST(who_leaves_says_so)
{
	struct beating a, b;

	two_start(&a, &b);
	name(&a, 3, 5, HEARTBEAT_LEADS);
	heartbeat_mark(b.h, (partition_id){ 3 }, 5, false);
	counts_anew(&a, 2, 3);
	ck_assert(!heartbeat_peer_leaves(b.h, (node_id){ 1 }));
	heartbeat_leave(a.h);
	await(heartbeat_peer_leaves(b.h, (node_id){ 1 }));
	ck_assert(!heartbeat_peer_leaves(a.h, (node_id){ 2 }));
	counts_anew(&a, 2, 3); /* and until it has gone, it leads */
	beating_end(&a);
	beating_end(&b);
}
END_TEST

START_TEST(stuck_disk_stops_all)
{
	struct beating a, b;

	two_start(&a, &b);
	heartbeat_mark(b.h, (partition_id){ 3 }, 5, false);
	name(&a, 3, 5, HEARTBEAT_LEADS);
	counts_anew(&a, 2, 3);
	uint64_t began = clock_boot_ms();
	atomic_store(&a.disk_ms, began);
	await(heartbeat_is_stopped(a.h));
	ck_assert_uint_ge(clock_boot_ms() - began, HEARTBEAT_STUCK_MILLISECONDS);
	ck_assert_uint_eq(counted_at(&a, 2, 3), 0);
	says_stopped(&b, 3, 5);
	says_stopped(&b, 4, 1);
	ck_assert(heartbeat_peer_is_stuck(b.h, (node_id){ 1 }));
	uint64_t stuck = clock_boot_ms();
	atomic_store(&a.disk_ms, 0);
	await(!heartbeat_is_stopped(a.h));
	/* What b answered while it was free to take over is no promise. */
	uint64_t counted = counted_at(&a, 2, 3);
	ck_assert(counted == 0 || counted > stuck);
	counts_anew(&a, 2, 3);
	ck_assert(!heartbeat_leader_stopped(b.h, (node_id){ 1 }, (partition_id){ 3 }, 5));
	ck_assert(!heartbeat_peer_is_stuck(b.h, (node_id){ 1 }));
	beating_end(&a);
	beating_end(&b);
}
END_TEST

static _Atomic bool loop_is_held;

static void hold_loop(struct message *m, void *receiver)
{
	(void)m;
	(void)receiver;
	while (atomic_load(&loop_is_held))
		(void)usleep(1000);
}

START_TEST(stuck_loop_stops_all)
{
	struct beating a;
	struct loop *l = NULL;
	struct message m = { .deliver = hold_loop };

	ck_assert_int_eq(loop_create(0, &l), OK);
	ck_assert_int_eq(loop_start(l), OK);
	uint64_t began = clock_boot_ms();
	beating_start(&a, 1, 0, &l);
	atomic_store(&loop_is_held, true);
	ck_assert_int_eq(loop_post_one(l, &m), OK);
	await(heartbeat_is_stopped(a.h));
	ck_assert_uint_ge(clock_boot_ms() - began, HEARTBEAT_STUCK_MILLISECONDS);
	atomic_store(&loop_is_held, false);
	await(!heartbeat_is_stopped(a.h));
	heartbeat_stop(a.h);
	loop_stop(l);
	loop_join(l);
	loop_destroy(&l);
	heartbeat_close(&a.h);
}
END_TEST

/* b ends, is missed, and begins anew: how long until a knows. */
static uint64_t return_ms(struct beating *a, struct beating *b)
{
	uint16_t port = heartbeat_port(b->h);

	beating_end(b);
	await(heartbeat_silent_since_ms(a->h, (node_id){ 2 }) + 1500 <= clock_boot_ms());
	ck_assert_uint_le(counted_at(a, 2, 3) + 1300, clock_boot_ms());
	unsigned back = atomic_load(&a->back);
	beating_start(b, 2, port, NULL);
	heartbeat_mark(b->h, (partition_id){ 4 }, 5, false);
	uint64_t began = clock_boot_ms();
	knows(b, a);
	await(atomic_load(&a->back) > back);
	ck_assert_uint_eq(atomic_load(&a->back), back + 1);
	return clock_boot_ms() - began;
}

START_TEST(silence_and_return)
{
	struct beating a, b;
	struct boot_id boot, before;
	unsigned late = 0;

	two_start(&a, &b);
	heartbeat_mark(b.h, (partition_id){ 3 }, 5, false);
	name(&a, 3, 5, HEARTBEAT_LEADS);
	name(&a, 4, 5, HEARTBEAT_LEADS);
	counts_anew(&a, 2, 3);
	ck_assert(heartbeat_peer_boot(a.h, (node_id){ 2 }, &before));
	ck_assert(boot_id_eq(before, b.o.link.boot));
	await(heartbeat_silent_since_ms(a.h, (node_id){ 2 }) + 300 >= clock_boot_ms());
	while (return_ms(&a, &b) >= 1000)
		ck_assert_uint_lt(++late, 10); /* a busy machine's are, but not all */
	ck_assert(heartbeat_peer_boot(a.h, (node_id){ 2 }, &boot));
	ck_assert(boot_id_eq(boot, b.o.link.boot) && !boot_id_eq(boot, before));
	counts_no_more(&a, 2, 3, 4);
	ck_assert_uint_eq(counted_at(&a, 2, 3), 0); /* its new incarnation has not adopted it yet */
	heartbeat_mark(b.h, (partition_id){ 3 }, 5, false);
	counts_anew(&a, 2, 3);
	heartbeat_remove_peer(a.h, (node_id){ 2 });
	await(counted_at(&a, 2, 3) == 0 && !heartbeat_peer_boot(a.h, (node_id){ 2 }, &boot));
	knows(&a, &b);
	counts_anew(&a, 2, 3);
	beating_end(&a);
	beating_end(&b);
}
END_TEST

/* Loops read while answers come and exceptions come and go: what is read for the partition that is
 * always excepted never counts. */
START_TEST(readers_never_see_what_is_excepted)
{
	struct beating a, b;

	two_start(&a, &b);
	name(&a, 3, 5, HEARTBEAT_LEADS);
	name(&a, 4, 5, HEARTBEAT_LEADS);
	heartbeat_mark(b.h, (partition_id){ 3 }, 4, false);
	uint64_t until = clock_boot_ms() + 1000, newest = 0, turns = 0;
	while (clock_boot_ms() < until || (newest == 0 && clock_boot_ms() < until + 30000)) {
		bool open = turns++ % 1000 < 500;
		heartbeat_mark(b.h, (partition_id){ 4 }, 5, open);
		ck_assert_uint_eq(counted_at(&a, 2, 3), 0);
		uint64_t c = counted_at(&a, 2, 4);
		ck_assert_uint_ge(c, newest);
		newest = c;
		(void)usleep(100);
	}
	ck_assert_uint_gt(newest, 0);
	beating_end(&a);
	beating_end(&b);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("heartbeat");
	TCase *c = tcase_create("state");
	TCase *n = tcase_create("nodes");
	SRunner *r = srunner_create(s);

	rnd = random_start("heartbeat");
	if (getenv("TEST_LOG") == NULL)
		log_set_fd(open("/dev/null", O_WRONLY | O_CLOEXEC));
	tcase_set_timeout(n, 120);
	tcase_add_test(c, frames_are_read_back);
	tcase_add_test(c, any_bytes_are_taken);
	tcase_add_test(c, answers_count_by_send_time);
	tcase_add_test(c, very_late_answers_do_not_count);
	tcase_add_test(c, own_lateness_clears_suspicion);
	tcase_add_test(n, answers_renew_a_lease);
	tcase_add_test(n, rounds_are_quick);
	tcase_add_test(n, open_takeover_is_excepted);
	tcase_add_test(n, leader_stops_one_partition);
	tcase_add_test(n, nodes_with_one_partition_meet);
	tcase_add_test(n, who_leaves_says_so);
	tcase_add_test(n, who_is_removed_is_missed);
	tcase_add_test(n, stuck_disk_stops_all);
	tcase_add_test(n, stuck_loop_stops_all);
	tcase_add_test(n, silence_and_return);
	tcase_add_test(n, readers_never_see_what_is_excepted);
	suite_add_tcase(s, c);
	suite_add_tcase(s, n);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
