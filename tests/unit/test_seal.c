/* test_seal.c: sealed frames and the handshake, without sockets: what opens, what does not and why,
 * and that nothing opens twice or in another incarnation. */
#include "tests/unit/random.h"

#include "replication/transport/handshake.h"
#include "replication/transport/seal.h"
#include "storage/base/err.h"

#include <check.h>

static struct test_random rnd;

#define CLUSTER "5f0c9fd0-3e6f-4c38-bb0e-2f8f4e7d0b01"

static void fill_random(void *at, size_t bytes)
{
	for (size_t i = 0; i < bytes; i++)
		((uint8_t *)at)[i] = (uint8_t)random_u64(&rnd);
}

static struct seal_end make_end(uint32_t node, uint8_t fill_key)
{
	struct seal_end e = { .cluster = seal_cluster(CLUSTER),
			      .self = { node },
			      .lane = 1,
			      .version = PEER_FRAMES };
	uint8_t key[SEAL_KEY_BYTES];

	memset(key, fill_key, sizeof(key));
	seal_keys_set(&e.keys, key, NULL);
	fill_random(e.boot.b, sizeof(e.boot.b));
	return e;
}

struct pair {
	struct seal_end a, b;
	struct seal_session *at_a, *at_b;
	bool is_compact;
};

static void make_sessions(struct pair *p)
{
	struct seal_session_facts f = { .peer = p->b.self, .peer_boot = p->b.boot, .version = 1 };

	fill_random(f.nonces, sizeof(f.nonces));
	p->at_a = seal_session_new(&f);
	f.peer = p->a.self;
	f.peer_boot = p->a.boot;
	p->at_b = seal_session_new(&f);
}

static void pair_free(struct pair *p)
{
	seal_session_free(&p->at_a);
	seal_session_free(&p->at_b);
}

static void seal_text(struct pair *p, const char *text, struct buf *frame)
{
	size_t half = strlen(text) / 2;
	struct frame_contents c = { p->is_compact, span_of(text, half), span_str(text + half) };

	buf_reset(frame);
	buf_reserve(frame, seal_frame_bytes(&c));
	frame->bytes = seal_frame_bytes(&c);
	ck_assert_int_eq(seal_frame(&p->a, p->at_a, &c, (uint8_t *)frame->at), OK);
}

/* Opens a copy, so that the frame can be used again. */
static enum peer_drop open_copy(const struct seal_end *e, struct seal_session *s,
				const struct buf *frame, char *text)
{
	struct buf copy = { 0 };
	struct frame_header h;
	struct span plain = { 0 };

	buf_put(&copy, frame->at, frame->bytes);
	enum peer_drop drop = frame_header_get(e, buf_span(&copy), &h);
	if (drop == DROP_NONE)
		drop = seal_open(e, s, &h, (uint8_t *)copy.at, copy.bytes, &plain);
	if (drop == DROP_NONE && text != NULL)
		(void)snprintf(text, 64, "%.*s", (int)plain.bytes, plain.at);
	buf_free(&copy);
	return drop;
}

START_TEST(frame_opens_once)
{
	struct pair p = { .a = make_end(1, 7), .b = make_end(2, 7), .is_compact = _i };
	struct buf frame = { 0 };
	char text[64] = "";

	make_sessions(&p);
	seal_text(&p, "hello", &frame);
	ck_assert_uint_eq(frame.bytes, 5 + (p.is_compact ? 36 : 60));
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &frame, text), DROP_NONE);
	ck_assert_str_eq(text, "hello");
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &frame, NULL), DROP_REPLAY);
	seal_text(&p, "", &frame);
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &frame, text), DROP_NONE);
	ck_assert_str_eq(text, "");
	buf_free(&frame);
	pair_free(&p);
}
END_TEST

/* Two libraries seal frames, depending on their length and on whether they have a tail. */
START_TEST(frames_of_all_shapes_are_sealed_alike)
{
	static const size_t lengths[] = { 1, 15, 16, 17, 16383, 16384, 16385, 32768 };
	static char text[32768];
	struct pair p = { .a = make_end(1, 7), .b = make_end(2, 7) };
	struct buf frames[2] = { { 0 }, { 0 } };

	fill_random(text, sizeof(text));
	make_sessions(&p);
	for (size_t tail = 0; tail < 2; tail++) {
		size_t head = lengths[_i] - tail;
		struct frame_contents c = { true, span_of(text, head), span_of(text + head, tail) };
		struct seal_session *s = seal_session_new(seal_session_facts(p.at_a));

		buf_reserve(&frames[tail], seal_frame_bytes(&c));
		frames[tail].bytes = seal_frame_bytes(&c);
		ck_assert_int_eq(seal_frame(&p.a, s, &c, (uint8_t *)frames[tail].at), OK);
		seal_session_free(&s);
	}
	ck_assert(span_eq(buf_span(&frames[0]), buf_span(&frames[1])));
	frames[1].at[frames[1].bytes - 1] ^= 1;
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &frames[1], NULL), DROP_DAMAGED);
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &frames[0], NULL), DROP_NONE);
	buf_free(&frames[0]);
	buf_free(&frames[1]);
	pair_free(&p);
}
END_TEST

/* Any change of any bit is noticed, and a frame that was tried in vain opens afterwards. */
START_TEST(tampering_of_every_byte)
{
	struct pair p = { .a = make_end(1, 7), .b = make_end(2, 7), .is_compact = _i };
	struct buf frame = { 0 };

	make_sessions(&p);
	seal_text(&p, "tamper with me", &frame);
	for (size_t i = 0; i < frame.bytes; i++)
		for (unsigned bit = 0; bit < 8; bit++) {
			frame.at[i] = (char)(frame.at[i] ^ 1 << bit);
			ck_assert_int_ne(open_copy(&p.b, p.at_b, &frame, NULL), DROP_NONE);
			frame.at[i] = (char)(frame.at[i] ^ 1 << bit);
		}
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &frame, NULL), DROP_NONE);
	buf_free(&frame);
	pair_free(&p);
}
END_TEST

START_TEST(any_length_is_taken)
{
	struct pair p = { .a = make_end(1, 7), .b = make_end(2, 7), .is_compact = _i };
	struct buf frame = { 0 };

	make_sessions(&p);
	seal_text(&p, "cut me", &frame);
	size_t whole = frame.bytes;
	for (frame.bytes = 0; frame.bytes < whole; frame.bytes++)
		ck_assert_int_ne(open_copy(&p.b, p.at_b, &frame, NULL), DROP_NONE);
	buf_putc(&frame, 'x');
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &frame, NULL), DROP_DAMAGED);
	buf_free(&frame);
	pair_free(&p);
}
END_TEST

static enum peer_drop drop_at(struct seal_end reader, struct pair *p, const struct buf *frame)
{
	return open_copy(&reader, p->at_b, frame, NULL);
}

START_TEST(reasons_are_told_apart)
{
	struct pair p = { .a = make_end(1, 7), .b = make_end(2, 7) };
	struct buf frame = { 0 };
	struct seal_end odd;

	make_sessions(&p);
	seal_text(&p, "why", &frame);
	odd = p.b;
	odd.cluster = seal_cluster("another");
	ck_assert_int_eq(drop_at(odd, &p, &frame), DROP_OTHER_CLUSTER);
	odd = p.b;
	odd.self.v = 3;
	ck_assert_int_eq(drop_at(odd, &p, &frame), DROP_MISDIRECTED);
	odd.self.v = 1; /* back to where it came from */
	ck_assert_int_eq(drop_at(odd, &p, &frame), DROP_MISDIRECTED);
	odd = p.b;
	odd.lane = 2;
	ck_assert_int_eq(drop_at(odd, &p, &frame), DROP_MISDIRECTED);
	odd = p.b;
	odd.version = 3;
	ck_assert_int_eq(drop_at(odd, &p, &frame), DROP_VERSION);
	odd.version = 2; /* N talks to N - 1 */
	ck_assert_int_eq(drop_at(odd, &p, &frame), DROP_NONE);
	odd = p.b;
	odd.keys = make_end(2, 8).keys;
	ck_assert_int_eq(drop_at(odd, &p, &frame), DROP_UNKNOWN_KEY);
	odd.keys.at[0].id = p.b.keys.at[0].id; /* the fingerprint is forged */
	pair_free(&p);
	make_sessions(&p);
	seal_text(&p, "why", &frame);
	ck_assert_int_eq(drop_at(odd, &p, &frame), DROP_DAMAGED);
	pair_free(&p);
	make_sessions(&p);
	ck_assert_int_eq(drop_at(p.b, &p, &frame), DROP_OLD_SESSION);
	memset(frame.at, 'x', frame.bytes);
	ck_assert_int_eq(drop_at(p.b, &p, &frame), DROP_STRANGER);
	buf_free(&frame);
	pair_free(&p);
}
END_TEST

/* Both boot ids, both nodes and the lane are in the key: a frame opens in no other setting, even
 * where the header agrees. */
START_TEST(key_names_both_incarnations)
{
	struct pair p = { .a = make_end(1, 7), .b = make_end(2, 7) };
	struct buf frame = { 0 };
	struct seal_session_facts f;

	make_sessions(&p);
	seal_text(&p, "once", &frame);
	f = *seal_session_facts(p.at_b);
	f.peer_boot.b[15] ^= 1;
	struct seal_session *other = seal_session_new(&f);
	ck_assert_int_eq(open_copy(&p.b, other, &frame, NULL), DROP_DAMAGED);
	seal_session_free(&other);
	struct seal_end restarted = p.b;
	restarted.boot.b[0] ^= 1;
	f = *seal_session_facts(p.at_b);
	other = seal_session_new(&f);
	ck_assert_int_eq(open_copy(&restarted, other, &frame, NULL), DROP_DAMAGED);
	seal_session_free(&other);
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &frame, NULL), DROP_NONE);
	buf_free(&frame);
	pair_free(&p);
}
END_TEST

/* While a key is exchanged, what is sealed with either opens, in the same session. */
START_TEST(key_is_exchanged)
{
	struct pair p = { .a = make_end(1, 7), .b = make_end(2, 7) };
	struct buf frame = { 0 }, old = { 0 };
	uint8_t before[SEAL_KEY_BYTES], after[SEAL_KEY_BYTES], third[SEAL_KEY_BYTES];

	memset(before, 7, sizeof(before));
	memset(after, 8, sizeof(after));
	memset(third, 9, sizeof(third));
	make_sessions(&p);
	seal_text(&p, "old", &old);
	seal_keys_set(&p.b.keys, before, after);
	seal_text(&p, "1", &frame);
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &frame, NULL), DROP_NONE);
	seal_keys_set(&p.a.keys, after, before);
	seal_text(&p, "2", &frame);
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &frame, NULL), DROP_NONE);
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &old, NULL), DROP_NONE);
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &frame, NULL), DROP_REPLAY);
	seal_keys_set(&p.b.keys, after, NULL);
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &old, NULL), DROP_UNKNOWN_KEY);
	seal_keys_set(&p.b.keys, after, third); /* its keys take the place of the old ones */
	seal_keys_set(&p.a.keys, third, after);
	seal_text(&p, "3", &frame);
	ck_assert_int_eq(open_copy(&p.b, p.at_b, &frame, NULL), DROP_NONE);
	buf_free(&frame);
	buf_free(&old);
	pair_free(&p);
}
END_TEST

/* Against a plain set: seen or not, and 1,024 back. */
START_TEST(window_is_exact)
{
	struct replay_window w = { 0 };
	static bool seen[20000];
	uint64_t newest = 0;

	memset(seen, 0, sizeof(seen));
	for (int i = 0; i < 200000; i++) {
		uint64_t c = newest + random_below(&rnd, 40);
		c = random_below(&rnd, 2) == 0 && c > 1100 ? c - random_below(&rnd, 1100) : c;
		if (random_below(&rnd, 500) == 0)
			c += random_below(&rnd, 3000);
		if (c >= 20000)
			break;
		bool may = c > 0 && !seen[c] && (c > newest || newest - c < SEAL_WINDOW_FRAMES);
		ck_assert_int_eq(replay_window_may(&w, c), may);
		if (!may)
			continue;
		replay_window_note(&w, c);
		seen[c] = true;
		newest = c > newest ? c : newest;
	}
	ck_assert_uint_gt(newest, 10000);
}
END_TEST

/* ---- the handshake ---- */

static struct handshake_now at_ms(uint64_t ms)
{
	struct handshake_now now = { .ms = ms };

	fill_random(now.random, sizeof(now.random));
	return now;
}

static struct handshake_step take(struct handshake *h, const struct seal_end *e, uint32_t peer,
				  const struct hello *in, uint64_t ms)
{
	struct handshake_step step;
	struct handshake_now now = at_ms(ms);

	handshake_take(h, e, (node_id){ peer }, in, &now, &step);
	return step;
}

static struct hello challenge(struct handshake *h, const struct seal_end *e, uint64_t ms)
{
	struct handshake_now now = at_ms(ms);

	return handshake_challenge(h, e, &now);
}

/* What was said, for replays. */
struct said {
	struct hello challenge, answer, confirm;
};

/* a challenges b; both get the same session. */
static struct said meet(struct handshake *ha, struct handshake *hb, const struct seal_end *a,
			const struct seal_end *b, uint64_t ms)
{
	struct said said = { .challenge = challenge(ha, a, ms) };
	struct handshake_step at_b = take(hb, b, a->self.v, &said.challenge, ms);

	ck_assert(at_b.drop == DROP_NONE && at_b.reply && !at_b.session);
	said.answer = at_b.hello;
	struct handshake_step at_a = take(ha, a, b->self.v, &said.answer, ms);
	ck_assert(at_a.drop == DROP_NONE && at_a.reply && at_a.session);
	ck_assert(boot_id_eq(at_a.facts.peer_boot, b->boot));
	said.confirm = at_a.hello;
	at_b = take(hb, b, a->self.v, &said.confirm, ms);
	ck_assert(at_b.drop == DROP_NONE && !at_b.reply && at_b.session);
	ck_assert(boot_id_eq(at_b.facts.peer_boot, a->boot));
	ck_assert_mem_eq(at_a.facts.nonces, at_b.facts.nonces, sizeof(at_a.facts.nonces));
	return said;
}

START_TEST(nodes_meet)
{
	struct seal_end a = make_end(1, 7), b = make_end(2, 7);
	struct handshake ha = { 0 }, hb = { 0 };

	meet(&ha, &hb, &a, &b, 1000);
	ck_assert(ha.met && boot_id_eq(ha.peer_boot, b.boot));
	meet(&hb, &ha, &b, &a, 1001); /* and again, the other way round */
}
END_TEST

START_TEST(nothing_recorded_works_again)
{
	struct seal_end a = make_end(1, 7), b = make_end(2, 7), old = a;
	struct handshake ha = { 0 }, hb = { 0 }, h_old = { 0 };
	struct said first = meet(&h_old, &hb, &old, &b, 1000);

	fill_random(a.boot.b, sizeof(a.boot.b)); /* a restarts */
	meet(&ha, &hb, &a, &b, 2000);
	ck_assert(boot_id_eq(hb.peer_boot, a.boot));
	struct handshake_step step = take(&hb, &b, 1, &first.challenge, 3000);
	ck_assert(step.reply && !step.session); /* an answer that leads nowhere */
	ck_assert_int_eq(take(&ha, &a, 2, &step.hello, 3000).drop, DROP_TAKEN);
	ck_assert_int_eq(take(&hb, &b, 1, &first.confirm, 3000).drop, DROP_UNASKED);
	ck_assert_int_eq(take(&ha, &a, 2, &first.answer, 3000).drop, DROP_TAKEN);
	ck_assert(boot_id_eq(hb.peer_boot, a.boot));
	meet(&ha, &hb, &a, &b, 3001); /* and nothing is in the way of the true ones */
}
END_TEST

/* Both challenge at once. Whatever the order of the rest, each session of one side is known to the
 * other. */
START_TEST(handshakes_cross)
{
	struct seal_end a = make_end(1, 7), b = make_end(2, 7);
	struct handshake ha = { 0 }, hb = { 0 };
	struct hello ca = challenge(&ha, &a, 1), cb = challenge(&hb, &b, 1);
	struct handshake_step from_b = take(&hb, &b, 1, &ca, 2), from_a = take(&ha, &a, 2, &cb, 2);
	struct handshake_step a1 = take(&ha, &a, 2, &from_b.hello, 3);
	struct handshake_step b1 = take(&hb, &b, 1, &from_a.hello, 3);

	ck_assert(a1.session && b1.session && a1.reply && b1.reply);
	struct handshake_step b2 = take(&hb, &b, 1, &a1.hello, 4);
	struct handshake_step a2 = take(&ha, &a, 2, &b1.hello, 4);
	ck_assert(a2.session && b2.session);
	ck_assert_mem_eq(a1.facts.nonces, b2.facts.nonces, sizeof(a1.facts.nonces));
	ck_assert_mem_eq(b1.facts.nonces, a2.facts.nonces, sizeof(a1.facts.nonces));
}
END_TEST

/* HS2: b answers, and dies; the answer comes after b's next incarnation was met. */
START_TEST(late_answer_revives_nobody)
{
	struct seal_end a = make_end(1, 7), b = make_end(2, 7), b2 = b;
	struct handshake ha = { 0 }, hb = { 0 }, hb2 = { 0 };
	struct hello asked = challenge(&ha, &a, 1);
	struct handshake_step answer = take(&hb, &b, 1, &asked, 2);

	fill_random(b2.boot.b, sizeof(b2.boot.b));
	meet(&hb2, &ha, &b2, &a, 3);
	struct handshake_step step = take(&ha, &a, 2, &answer.hello, 4);
	ck_assert_int_eq(step.drop, DROP_UNASKED);
	ck_assert(!step.session && boot_id_eq(ha.peer_boot, b2.boot));
	meet(&ha, &hb2, &a, &b2, 5);
}
END_TEST

/* HS3: one of two processes with one node id comes back. */
START_TEST(node_id_that_is_taken)
{
	struct seal_end a = make_end(1, 7), b = make_end(2, 7), twin = b;
	struct handshake ha = { 0 }, hb = { 0 }, h_twin = { 0 };

	fill_random(twin.boot.b, sizeof(twin.boot.b));
	meet(&ha, &hb, &a, &b, 1);
	meet(&ha, &h_twin, &a, &twin, 2);
	struct hello asked = challenge(&ha, &a, 3);
	struct handshake_step answer = take(&hb, &b, 1, &asked, 3);
	ck_assert_int_eq(take(&ha, &a, 2, &answer.hello, 3).drop, DROP_TAKEN);
	ck_assert(boot_id_eq(ha.peer_boot, twin.boot));
}
END_TEST

START_TEST(versions_agree_on_the_lower)
{
	struct seal_end a = make_end(1, 7), b = make_end(2, 7);
	struct handshake ha = { 0 }, hb = { 0 };

	a.version = 1;
	b.version = 2;
	struct hello c = challenge(&ha, &a, 1);
	struct handshake_step answer = take(&hb, &b, 1, &c, 1);
	struct handshake_step at_a = take(&ha, &a, 2, &answer.hello, 1);
	struct handshake_step at_b = take(&hb, &b, 1, &at_a.hello, 1);
	ck_assert_uint_eq(at_a.facts.version, 1);
	ck_assert_uint_eq(at_b.facts.version, 1);
}
END_TEST

START_TEST(hello_travels)
{
	struct seal_end a = make_end(1, 7), b = make_end(2, 7);
	struct handshake ha = { 0 };
	struct hello out = challenge(&ha, &a, 1), in;
	uint8_t plain[HELLO_BYTES], salt[SEAL_NONCE_BYTES];
	struct buf frame = { 0 };
	struct frame_header h;
	struct span got;

	hello_put(plain, &out);
	fill_random(salt, sizeof(salt));
	ck_assert_int_eq(seal_hello(&a, b.self, FRAME_CHALLENGE, salt,
				    span_of(plain, sizeof(plain)), &frame),
			 OK);
	for (size_t i = 0; i < frame.bytes; i++) {
		struct buf copy = { 0 };
		buf_put(&copy, frame.at, frame.bytes);
		copy.at[i] ^= 1;
		enum peer_drop drop = frame_header_get(&b, buf_span(&copy), &h);
		if (drop == DROP_NONE)
			drop = seal_open_hello(&b, &h, (uint8_t *)copy.at, copy.bytes, &got);
		ck_assert_int_ne(drop, DROP_NONE);
		buf_free(&copy);
	}
	ck_assert_int_eq(frame_header_get(&b, buf_span(&frame), &h), DROP_NONE);
	ck_assert_int_eq(seal_open_hello(&b, &h, (uint8_t *)frame.at, frame.bytes, &got),
			 DROP_NONE);
	ck_assert(hello_get(got, &in));
	ck_assert_mem_eq(in.challenger, out.challenger, SEAL_NONCE_BYTES);
	ck_assert(boot_id_eq(in.from, a.boot));
	buf_free(&frame);
}
END_TEST

START_TEST(boot_ids_are_read)
{
	struct boot_id id;

	ck_assert(boot_id_parse("00112233445566778899aabbccddeeff", &id));
	ck_assert_uint_eq(id.b[1], 0x11);
	ck_assert_uint_eq(id.b[15], 0xff);
	ck_assert(!boot_id_parse("00112233445566778899aabbccddeef", &id));
	ck_assert(!boot_id_parse("00112233445566778899aabbccddeefg", &id));
	ck_assert(!boot_id_parse("", &id));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("seal");
	TCase *c = tcase_create("frames");
	TCase *h = tcase_create("handshake");
	SRunner *r = srunner_create(s);

	rnd = random_start("seal");
	tcase_add_loop_test(c, frame_opens_once, 0, 2);
	tcase_add_loop_test(c, frames_of_all_shapes_are_sealed_alike, 0, 8);
	tcase_add_loop_test(c, tampering_of_every_byte, 0, 2);
	tcase_add_loop_test(c, any_length_is_taken, 0, 2);
	tcase_add_test(c, reasons_are_told_apart);
	tcase_add_test(c, key_names_both_incarnations);
	tcase_add_test(c, key_is_exchanged);
	tcase_add_test(c, window_is_exact);
	tcase_add_test(c, boot_ids_are_read);
	tcase_add_test(h, nodes_meet);
	tcase_add_test(h, nothing_recorded_works_again);
	tcase_add_test(h, handshakes_cross);
	tcase_add_test(h, late_answer_revives_nobody);
	tcase_add_test(h, node_id_that_is_taken);
	tcase_add_test(h, versions_agree_on_the_lower);
	tcase_add_test(h, hello_travels);
	suite_add_tcase(s, c);
	suite_add_tcase(s, h);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
