#include "storage/base/clock_history.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

/* Format 1, in big-endian words of 8 bytes: format | time | jump | its age | for each reading, its
 * distance from that time and its age | XXH64 of all that. */
enum { FORMAT = 1, WORD_BYTES = 8, HEAD_WORDS = 4, READING_WORDS = 2 };

static int64_t offset_at(struct clock_sample now)
{
	return now.time - now.uptime;
}

static int64_t beyond_tolerance(int64_t seconds)
{
	return llabs(seconds) > CLOCK_TOLERANCE_SECONDS ? seconds : 0;
}

static bool has_current_peer(const struct clock_history *h, struct clock_sample now)
{
	return h->has_peer && now.uptime - h->peer.seen <= CLOCK_PEER_SECONDS;
}

void clock_history_init(struct clock_history *h, struct clock_sample now)
{
	*h = (struct clock_history){ .offset = offset_at(now) };
}

/* ---- readings ---- */

/* Merging a reading with the next delays deletions by at most this time. */
static int64_t merge_cost(const struct clock_reading *r)
{
	return MIN(r[1].offset - r[0].offset, r[1].seen - r[0].seen);
}

/* CH2: the result has the earlier offset, and was seen at the later time. */
static void merge_closest(struct clock_history *h)
{
	struct clock_reading *r = h->readings;
	size_t best = 0;

	for (size_t i = 1; i + 1 < h->count; i++)
		if (merge_cost(&r[i]) < merge_cost(&r[best]))
			best = i;
	r[best + 1].offset = r[best].offset;
	memmove(&r[best], &r[best + 1], (--h->count - best) * sizeof(*r));
}

static void add_reading(struct clock_history *h, struct clock_sample now, int64_t offset)
{
	while (h->count > 0 && h->readings[h->count - 1].offset > offset)
		h->count--;
	struct clock_reading *last = h->count > 0 ? &h->readings[h->count - 1] : NULL;

	assert(last == NULL || last->seen <= now.uptime); /* CH1 */
	if (last != NULL && beyond_tolerance(offset - last->offset) == 0) {
		last->seen = now.uptime;
		return;
	}
	if (h->count == CLOCK_READINGS_MAX)
		merge_closest(h);
	h->readings[h->count++] = (struct clock_reading){ offset, now.uptime };
	h->changes++;
}

static int64_t recent_jump(const struct clock_history *h, struct clock_sample now)
{
	return now.uptime - h->jumped_at < CLOCK_JUMP_REPORT_SECONDS ? h->jump : 0;
}

/* Setting the clock back cancels a jump forward. The opposite order leaves timestamps that look too
 * old, so the return is reported as a jump of its own. */
static void record_jump(struct clock_history *h, struct clock_sample now, int64_t step)
{
	int64_t earlier = recent_jump(h, now);

	h->jump = beyond_tolerance(earlier < 0 && step > 0 ? step : earlier + step);
	h->jumped_at = now.uptime;
	h->changes++;
}

void clock_history_observe(struct clock_history *h, struct clock_sample now)
{
	int64_t step = beyond_tolerance(offset_at(now) - h->offset);

	if (step == 0)
		return;
	if (step > 0)
		add_reading(h, now, h->offset);
	record_jump(h, now, step);
	h->offset = offset_at(now);
}

/* Only the earliest peer is recorded, or two of them would keep displacing each other. */
void clock_history_note_peer(struct clock_history *h, struct clock_sample now, int64_t time)
{
	int64_t offset = time - now.uptime;

	if (beyond_tolerance(now.time - time) <= 0)
		return;
	if (has_current_peer(h, now) && beyond_tolerance(offset - h->peer.offset) > 0)
		return;
	h->has_peer = true;
	h->peer = (struct clock_reading){ offset, now.uptime };
	add_reading(h, now, offset);
}

/* ---- results ---- */

static int64_t lead_over(struct clock_reading r, struct clock_sample now)
{
	return MAX(beyond_tolerance(offset_at(now) - r.offset), 0);
}

int64_t clock_history_lag(const struct clock_history *h, struct clock_sample now, int64_t period)
{
	assert(period >= 0);
	for (size_t i = 0; i < h->count; i++)
		if (now.uptime - h->readings[i].seen <= period)
			return lead_over(h->readings[i], now); /* CH1: it is the earliest */
	return 0;
}

struct clock_figures clock_history_figures(const struct clock_history *h, struct clock_sample now)
{
	bool has_peer = has_current_peer(h, now);

	return (struct clock_figures){ recent_jump(h, now), has_peer ? lead_over(h->peer, now) : 0,
				       h->changes };
}

/* ---- across a restart ---- */

static void put_word(struct buf *out, int64_t value)
{
	uint8_t word[WORD_BYTES];

	be64_put(word, (uint64_t)value);
	buf_put(out, word, sizeof(word));
}

static int64_t word_at(struct span saved, size_t index)
{
	assert((index + 1) * WORD_BYTES <= saved.bytes);
	return (int64_t)be64_get((const uint8_t *)saved.at + index * WORD_BYTES);
}

void clock_history_put(const struct clock_history *h, struct clock_sample now, struct buf *out)
{
	assert(out->bytes == 0);
	put_word(out, FORMAT);
	put_word(out, now.time);
	put_word(out, recent_jump(h, now));
	put_word(out, now.uptime - h->jumped_at);
	for (size_t i = 0; i < h->count; i++) {
		put_word(out, offset_at(now) - h->readings[i].offset);
		put_word(out, now.uptime - h->readings[i].seen);
	}
	put_word(out, (int64_t)XXH64(out->at, out->bytes, 0));
}

bool clock_history_restore(struct clock_history *h, struct clock_sample now, struct span saved)
{
	size_t words = saved.bytes / WORD_BYTES;

	if (words <= HEAD_WORDS || words > HEAD_WORDS + CLOCK_READINGS_MAX * READING_WORDS + 1 ||
	    word_at(saved, 0) != FORMAT ||
	    word_at(saved, words - 1) != (int64_t)XXH64(saved.at, saved.bytes - WORD_BYTES, 0))
		return false;
	int64_t offset = word_at(saved, 1) - now.uptime;
	int64_t gap = beyond_tolerance(offset_at(now) - offset);

	clock_history_init(h, now);
	h->jump = word_at(saved, 2);
	h->jumped_at = now.uptime - word_at(saved, 3);
	for (size_t i = HEAD_WORDS; i + READING_WORDS < words; i += READING_WORDS)
		h->readings[h->count++] =
			(struct clock_reading){ offset - word_at(saved, i),
						now.uptime - word_at(saved, i + 1) };
	if (gap > 0)
		add_reading(h, now, offset);
	/* Any other gap is most likely the time for which the node was stopped. */
	if (gap < 0 || (h->jump < 0 && beyond_tolerance(gap + h->jump) >= 0))
		record_jump(h, now, gap);
	return true;
}
