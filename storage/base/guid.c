#include "storage/base/guid.h"

#include "storage/base/bytes.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/random.h"

enum { TIME_SHIFT = 16, US_PER_MS = 1000 };

/* 2026-01-01, before which no release drew ordered ids. */
static const uint64_t first_ordered_ms = 1767225600000;

guid guid_draw_random(void)
{
	guid g;

	random_fill(g.b, sizeof(g.b));
	return g;
}

static guid with_time(guid g, uint64_t ms)
{
	be16_put(g.b, (uint16_t)(ms >> 32));
	be32_put(g.b + sizeof(uint16_t), (uint32_t)ms);
	return g;
}

static uint64_t time_of(guid g)
{
	return be64_get(g.b) >> TIME_SHIFT;
}

guid guid_draw_ordered(void)
{
	return with_time(guid_draw_random(), clock_real_us() / US_PER_MS);
}

uint64_t guid_time_ms(guid g, uint64_t now_ms)
{
	return time_of(g) >= first_ordered_ms && time_of(g) <= now_ms ? time_of(g) : 0;
}

/* Returns ERR_NOT_FOUND if the set has no id from that period. */
static int find_in_period(guid_successor *next, void *data, uint64_t from_ms, uint64_t to_ms,
			  guid *ret)
{
	int rc = next(data, with_time((guid){ { 0 } }, from_ms), ret);

	return rc == OK && time_of(*ret) > to_ms ? ERR_NOT_FOUND : rc;
}

/* The last id is unknown, so each draw after it shortens the period. */
static int draw_ordered_start(guid_successor *next, void *data, guid *ret)
{
	uint64_t end_ms = clock_real_us() / US_PER_MS;
	guid found;
	int rc = find_in_period(next, data, first_ordered_ms, end_ms, &found);

	if (rc < 0)
		return rc;
	const uint64_t start_ms = time_of(found);

	for (;;) {
		uint64_t ms = start_ms + be64_get(guid_draw_random().b) % (end_ms - start_ms + 1);

		rc = find_in_period(next, data, ms, end_ms, &found);
		if (rc != ERR_NOT_FOUND || ms == start_ms) {
			*ret = with_time((guid){ { 0 } }, ms);
			return rc;
		}
		end_ms = ms - 1;
	}
}

int guid_draw_sample_start(guid_successor *next, void *data, guid *ret)
{
	guid found;

	*ret = guid_draw_random();
	const bool wants_random = ret->b[sizeof(ret->b) - 1] % 2 == 0;
	int rc = wants_random ? next(data, *ret, &found) : ERR_NOT_FOUND;

	if (rc == ERR_NOT_FOUND)
		rc = draw_ordered_start(next, data, ret);
	return rc == ERR_NOT_FOUND ? OK : rc;
}

uint64_t guid_fold(const uint8_t id[static sizeof(guid)])
{
	return be64_get(id) ^ be64_get(id + sizeof(uint64_t));
}
