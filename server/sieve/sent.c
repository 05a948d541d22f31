#include "server/sieve/sent.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

enum { HOUR = 3600, LINE_BYTES = 16 + SENT_HOURS * 9 + 1 };

void sent_parse(struct span text, int64_t now, struct sent *ret)
{
	char line[LINE_BYTES];
	char *at = line;

	*ret = (struct sent){ .now = now };
	if (text.bytes == 0 || text.bytes >= sizeof(line))
		return;
	memcpy(line, text.at, text.bytes);
	line[text.bytes] = '\0';
	int64_t age = now / HOUR - (int64_t)g_ascii_strtoull(at, &at, 16);
	for (int64_t i = age; i >= 0 && i < SENT_HOURS && *at == ' '; i++)
		ret->count[i] = (uint32_t)g_ascii_strtoull(at, &at, 16);
}

void sent_put(const struct sent *s, struct buf *out)
{
	buf_printf(out, "%llx", (unsigned long long)(s->now / HOUR));
	for (int i = 0; i < SENT_HOURS; i++)
		buf_printf(out, " %x", s->count[i]);
}

uint64_t sent_within(const struct sent *s, unsigned hours)
{
	uint64_t left = (uint64_t)(HOUR - s->now % HOUR);
	uint64_t sum = 0;

	assert(hours < SENT_HOURS);
	for (unsigned i = 0; i < hours; i++)
		sum += s->count[i];
	return sum + s->count[hours] * left / HOUR;
}

bool sent_is_too_much(const struct sent *s, size_t more, uint64_t hour_max, uint64_t day_max)
{
	return (hour_max > 0 && sent_within(s, 1) + more > hour_max) ||
	       (day_max > 0 && sent_within(s, SENT_HOURS - 1) + more > day_max);
}

void sent_add(struct sent *s, uint32_t count)
{
	s->count[0] = s->count[0] > UINT32_MAX - count ? UINT32_MAX : s->count[0] + count;
}

void sent_take_back(struct sent *s, uint32_t count)
{
	for (int i = 0; i < SENT_HOURS && count > 0; i++) {
		uint32_t n = s->count[i] < count ? s->count[i] : count;

		s->count[i] -= n;
		count -= n;
	}
}
