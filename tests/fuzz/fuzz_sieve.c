/* What an account keeps for its Sieve scripts is text that its owner can set to anything; a worker
 * may have been taken over by a script. */
#include "proto/sieve.pb-c.h"
#include "server/sieve/answer.h"
#include "server/sieve/forwarding.h"
#include "server/sieve/frame.h"
#include "server/sieve/marks.h"
#include "server/sieve/script_actions.h"
#include "server/sieve/script_list.h"
#include "storage/base/alias_counters.h"

#include <assert.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

/* What is written can be read, and is the same. */
static void check_marks(struct span text)
{
	static struct marks m, again;
	struct buf out = { 0 };

	marks_parse(text, 1, &m);
	marks_put(&m, &out);
	marks_parse(buf_span(&out), 1, &again);
	if (m.count != again.count)
		abort();
	for (size_t i = 0; i < m.count; i++)
		if (m.id[i] != again.id[i] || m.until[i] != again.until[i])
			abort();
	buf_free(&out);
}

static void check_sent(struct span text)
{
	struct send_counter s, again;
	struct buf out = { 0 };

	send_counter_parse(text, 1000000, &s);
	send_counter_put(&s, &out);
	send_counter_parse(buf_span(&out), 1000000, &again);
	if (send_counter_used(&s, SEND_DAY) != send_counter_used(&again, SEND_DAY))
		abort();
	buf_free(&out);
}

/* Counters stay the same when they are stored, and taking recipients never lowers the total. */
static void check_alias_counters(struct span text)
{
	const struct send_limits limits = { { 100, 1000 } };
	struct buf once = { 0 }, twice = { 0 };
	struct alias_counters c;

	alias_counters_parse(text, 1000000, &c);
	uint64_t used = send_counter_used(&c.total, SEND_DAY);

	(void)alias_counters_take(&c, text.bytes % 32, 2, limits);
	assert(c.count <= ALIAS_COUNTERS_MAX && send_counter_used(&c.total, SEND_DAY) >= used);
	alias_counters_put(&c, &once);
	alias_counters_parse(buf_span(&once), 1000000, &c);
	alias_counters_put(&c, &twice);
	assert(span_eq(buf_span(&once), buf_span(&twice)));
	buf_free(&once);
	buf_free(&twice);
}

static void check_forwarding(struct span text)
{
	struct mail_forwarding f, again;
	struct buf out = { 0 };

	forwarding_parse(text, &f);
	forwarding_put(&f, &out);
	forwarding_parse(buf_span(&out), &again);
	assert(f.count == again.count && (f.count == 0 || f.keeps_copy == again.keeps_copy));
	for (size_t i = 0; i < f.count; i++)
		assert(strcmp(f.to[i], again.to[i]) == 0);
	forwarding_clear(&f);
	forwarding_clear(&again);
	buf_free(&out);
}

/* Each action advances through the script, and its target lies in what it has consumed. */
static void check_actions(struct span script)
{
	struct script_action a;

	for (struct span rest = script; script_next_action(&rest, &a); script = rest) {
		assert(rest.bytes < script.bytes && span_end(rest) == span_end(script));
		assert(a.target.bytes == 0 ||
		       (a.target.at > script.at && span_end(a.target) <= rest.at));
	}
}

static void check_scripts(struct span text)
{
	static struct script_list l, again;
	struct buf out = { 0 };

	script_list_parse(text, &l);
	script_list_put(&l, &out);
	script_list_parse(buf_span(&out), &again);
	if (l.count != again.count)
		abort();
	buf_free(&out);
}

static void check_frames(struct span text)
{
	struct buf in = { 0 };
	struct span frame;

	buf_put_span(&in, text);
	while (frame_look(&in, &frame) == FRAME_WHOLE) {
		Tm__SieveAnswer *a =
			tm__sieve_answer__unpack(NULL, frame.bytes, (const uint8_t *)frame.at);
		if (a != NULL) {
			(void)answer_makes_sense(a, 2);
			tm__sieve_answer__free_unpacked(a, NULL);
		}
		frame_done(&in);
	}
	buf_free(&in);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	struct span text = span_of(data, bytes);

	check_marks(text);
	check_sent(text);
	check_alias_counters(text);
	check_forwarding(text);
	check_actions(text);
	check_scripts(text);
	check_frames(text);
	return 0;
}
