/* test_peer_pieces.c: frames between nodes, cut and put together: whole or not at all. */
#include "tests/unit/random.h"

#include "replication/partition/peer_pieces.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <check.h>

enum { MESSAGES_MAX = 128 };

static struct test_random rnd;

/* What was cut, as it would come. */
struct wire {
	struct transport_message *at[MESSAGES_MAX];
	size_t count;
	size_t refuse_at; /* the message that finds no room; 0: none */
};

static bool put(void *data, struct transport_message *m, bool first)
{
	struct wire *w = data;

	ck_assert(first == (w->count == 0));
	if (w->refuse_at == w->count + 1) {
		transport_message_free(m);
		return false;
	}
	ck_assert_uint_lt(w->count, MESSAGES_MAX);
	m->node = (node_id){ 7 };
	memset(m->boot.b, 9, sizeof(m->boot.b));
	w->at[w->count++] = m;
	return true;
}

static void wire_free(struct wire *w)
{
	for (size_t i = 0; i < w->count; i++)
		transport_message_free(w->at[i]);
	w->count = 0;
}

static struct peer_frame *frame_of(enum peer_frame_kind kind, size_t bytes)
{
	struct peer_frame *f = peer_frame_blank(NULL, kind, bytes);

	f->loop = 3;
	f->peer = (struct peer_address){ .node = { 2 }, .loop = 5 };
	f->partition = (partition_id){ 17 };
	f->request = random_u64(&rnd);
	f->number = random_u64(&rnd);
	f->modseq = random_u64(&rnd);
	for (size_t i = 0; i < bytes; i++)
		f->at[i] = (uint8_t)random_u64(&rnd);
	return f;
}

static void must_be(const struct peer_frame *got, const struct peer_frame *f)
{
	ck_assert_ptr_nonnull(got);
	ck_assert_uint_eq(got->loop, 1);
	ck_assert_uint_eq(got->peer.node.v, 7);
	ck_assert_uint_eq(got->peer.loop, 3);
	ck_assert_uint_eq(got->peer.boot, 0x0909090909090909);
	ck_assert_uint_eq(got->kind, f->kind);
	ck_assert_uint_eq(got->partition.v, f->partition.v);
	ck_assert_uint_eq(got->request, f->request);
	ck_assert_uint_eq(got->number, f->number);
	ck_assert_uint_eq(got->modseq, f->modseq);
	ck_assert_uint_eq(got->bytes, f->bytes);
	ck_assert_mem_eq(got->at, f->at, f->bytes);
}

/* Two desks: what is cut at loop 3 of one node comes to loop 1 of another. */
struct ends {
	struct peer_desk *from, *to;
};

static struct ends make_ends(void)
{
	return (struct ends){ peer_desk_new(NULL, 3), peer_desk_new(NULL, 1) };
}

static void free_ends(struct ends *e)
{
	ck_assert_uint_eq(peer_desk_waiting(e->from), 0);
	peer_desk_free(&e->from);
	peer_desk_free(&e->to);
}

START_TEST(every_size_comes_whole)
{
	static const size_t sizes[] = { 0,
					1,
					100,
					131000,
					144000,
					147000,
					200000,
					261000,
					262000,
					1000000,
					PEER_FRAME_MAX_BYTES };
	static const enum peer_frame_kind kinds[] = { PEER_OP, PEER_OP_RESULT, PEER_READ_FRAME };
	struct ends e = make_ends();

	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]) * 3; i++) {
		struct peer_frame *f = frame_of(kinds[i % 3], sizes[i / 3]);
		struct peer_frame *got = NULL;
		struct wire w = { .count = 0 };

		ck_assert(peer_pieces_cut(e.from, f, put, &w));
		for (size_t k = 0; k < w.count; k++) {
			ck_assert_uint_le(w.at[k]->bytes,
					  transport_message_max(peer_pieces_lane(f)));
			ck_assert_ptr_null(got);
			got = peer_pieces_take(e.to, w.at[k], 1000);
		}
		must_be(got, f);
		ck_assert_uint_eq(peer_desk_waiting(e.to), 0);
		peer_frame_free(got);
		peer_frame_free(f);
		wire_free(&w);
	}
	free_ends(&e);
}
END_TEST

START_TEST(compact_frame_comes_whole)
{
	struct ends e = make_ends();
	struct peer_frame *f = frame_of(_i == 0 ? PEER_OP : PEER_HINT, 100);
	struct transport_message *sent = peer_pieces_whole(f, LANE_CONTROL);
	struct transport_message *m = transport_message_new(sent->bytes + sent->tail.bytes);
	struct wire w = { .count = 0 };

	m->target = sent->target;
	m->to = sent->to;
	m->kind = sent->kind;
	memcpy(m->at, sent->at, sent->bytes);
	memcpy(m->at + sent->bytes, sent->tail.at, sent->tail.bytes);
	put(&w, m, true);
	struct peer_frame *got = peer_pieces_take(e.to, m, 1000);

	must_be(got, f);
	for (m->bytes = 0; m->bytes < sent->bytes; m->bytes++)
		ck_assert_ptr_null(peer_pieces_take(e.to, m, 1000));
	f->bytes = TRANSPORT_CONTROL_FRAME_MAX_BYTES;
	ck_assert_ptr_null(peer_pieces_whole(f, LANE_CONTROL));
	transport_message_free(sent);
	peer_frame_free(got);
	peer_frame_free(f);
	wire_free(&w);
	free_ends(&e);
}
END_TEST

START_TEST(too_large_or_no_room)
{
	struct ends e = make_ends();
	struct wire w = { .refuse_at = 1 };
	struct peer_frame *f = frame_of(PEER_OP, 400000);
	struct peer_frame *large = frame_of(PEER_OP, PEER_FRAME_MAX_BYTES + 1);

	ck_assert(!peer_pieces_cut(e.from, f, put, &w));
	ck_assert(!peer_pieces_cut(e.from, large, put, &w));
	ck_assert_uint_eq(w.count, 0);
	peer_frame_free(f);
	peer_frame_free(large);
	free_ends(&e);
}
END_TEST

/* Frames whose pieces are mixed with each other's, and lost: each comes whole once, or, if a
 * piece of it was lost, never; and nothing is kept for long. */
START_TEST(loss_and_mixing)
{
	struct ends e = make_ends();

	for (int round = 0; round < 40; round++) {
		struct peer_frame *f[4];
		struct wire w[4] = { { .count = 0 } };
		size_t next[4] = { 0 }, got_whole[4] = { 0 }, left = 0;
		bool broken[4] = { false };

		for (int i = 0; i < 4; i++) {
			f[i] = frame_of(PEER_READ_FRAME, random_u64(&rnd) % 700000);
			ck_assert(peer_pieces_cut(e.from, f[i], put, &w[i]));
			left += w[i].count;
		}
		while (left > 0) {
			size_t i = random_u64(&rnd) % 4, what = random_u64(&rnd) % 10;

			if (next[i] == w[i].count)
				continue;
			left--;
			struct transport_message *m = w[i].at[next[i]++];
			if (what == 0) {
				broken[i] = true;
				continue;
			}
			struct peer_frame *got = peer_pieces_take(e.to, m, 1000);
			if (got != NULL) {
				must_be(got, f[i]);
				got_whole[i]++;
				peer_frame_free(got);
			}
		}
		for (int i = 0; i < 4; i++) {
			ck_assert_uint_eq(got_whole[i], !broken[i]);
			peer_frame_free(f[i]);
			wire_free(&w[i]);
		}
	}
	ck_assert_uint_le(peer_desk_waiting(e.to), PEER_ASSEMBLIES_MAX_BYTES);
	free_ends(&e);
}
END_TEST

START_TEST(what_is_never_whole_goes)
{
	struct ends e = make_ends();

	for (int i = 0; i < 3 * PEER_ASSEMBLIES_MAX; i++) {
		struct peer_frame *f = frame_of(PEER_OP, 1000000);
		struct wire w = { .count = 0 };

		ck_assert(peer_pieces_cut(e.from, f, put, &w));
		ck_assert_ptr_null(peer_pieces_take(e.to, w.at[0], 1000));
		ck_assert_uint_le(peer_desk_waiting(e.to), PEER_ASSEMBLIES_MAX_BYTES);
		peer_frame_free(f);
		wire_free(&w);
	}
	struct peer_frame *f = frame_of(PEER_OP, 1000000);
	struct wire w = { .count = 0 };
	ck_assert(peer_pieces_cut(e.from, f, put, &w));
	ck_assert_ptr_null(peer_pieces_take(e.to, w.at[0], 1001 + PEER_ASSEMBLY_MILLISECONDS));
	ck_assert_uint_eq(peer_desk_waiting(e.to), 1000000);
	peer_frame_free(f);
	wire_free(&w);
	free_ends(&e);
}
END_TEST

/* The same serial of a new incarnation of the peer is another frame. */
START_TEST(incarnations_are_told_apart)
{
	struct ends e = make_ends();
	struct peer_frame *f = frame_of(PEER_READ_FRAME, 200000);
	struct wire w = { .count = 0 };

	ck_assert(peer_pieces_cut(e.from, f, put, &w));
	ck_assert_uint_eq(w.count, 2);
	ck_assert_ptr_null(peer_pieces_take(e.to, w.at[0], 1000));
	w.at[1]->boot.b[0] ^= 1;
	ck_assert_ptr_null(peer_pieces_take(e.to, w.at[1], 1000));
	w.at[1]->boot.b[0] ^= 1;
	struct peer_frame *got = peer_pieces_take(e.to, w.at[1], 1000);
	must_be(got, f);
	peer_frame_free(got);
	peer_frame_free(f);
	wire_free(&w);
	free_ends(&e);
}
END_TEST

/* A peer that is mad: whatever it says is none, or is a frame within its bounds. */
START_TEST(any_bytes_are_taken)
{
	struct ends e = make_ends();

	for (int i = 0; i < 100000; i++) {
		size_t bytes = random_u64(&rnd) % 80;
		struct transport_message *m = transport_message_new(bytes);

		m->node = (node_id){ 1 + (uint32_t)random_u64(&rnd) % 2 };
		memset(m->boot.b, 0, sizeof(m->boot.b));
		m->target = random_u64(&rnd) % 2 == 0 ? TO_LOOP : TO_PARTITION;
		m->to = (uint16_t)(random_u64(&rnd) % 2);
		m->kind = (uint8_t)(random_u64(&rnd) % 32);
		for (size_t k = 0; k < bytes; k++)
			m->at[k] = random_u64(&rnd) % 4 == 0 ? (uint8_t)random_u64(&rnd) : 0;
		struct peer_frame *f = peer_pieces_take(e.to, m, (uint64_t)i);
		if (f != NULL)
			ck_assert_uint_le(f->bytes, 80);
		peer_frame_free(f);
		transport_message_free(m);
		ck_assert_uint_le(peer_desk_waiting(e.to), PEER_ASSEMBLIES_MAX_BYTES);
	}
	free_ends(&e);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("peer_pieces");
	TCase *c = tcase_create("pieces");
	SRunner *r = srunner_create(s);

	rnd = random_start("peer_pieces");
	tcase_set_timeout(c, 60);
	tcase_add_test(c, every_size_comes_whole);
	tcase_add_loop_test(c, compact_frame_comes_whole, 0, 2);
	tcase_add_test(c, too_large_or_no_room);
	tcase_add_test(c, loss_and_mixing);
	tcase_add_test(c, what_is_never_whole_goes);
	tcase_add_test(c, incarnations_are_told_apart);
	tcase_add_test(c, any_bytes_are_taken);
	suite_add_tcase(s, c);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
