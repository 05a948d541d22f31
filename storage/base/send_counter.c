#include "storage/base/send_counter.h"

#include "storage/base/time_units.h"

#include <glib.h>
#include <inttypes.h>
#include <string.h>

enum {
	LINE_BYTES = 4 * 17 + SEND_COUNTER_HOURS * 9,
	REFUSAL_SECONDS = 60, /* A client that keeps trying causes one write in this time. */
};

static uint64_t next_number(char **at)
{
	return g_ascii_strtoull(*at, at, 16);
}

void send_counter_parse(struct span text, int64_t now, struct send_counter *ret)
{
	char line[LINE_BYTES];
	char *at = line;

	*ret = (struct send_counter){ .now = now };
	if (text.bytes == 0 || text.bytes >= sizeof(line))
		return;
	memcpy(line, text.at, text.bytes);
	line[text.bytes] = '\0';
	int64_t hour = (uint32_t)next_number(&at);

	if (hour == now / HOUR_SECONDS + 1) /* The clock of the last writer is ahead of ours. */
		ret->now = hour * HOUR_SECONDS;
	int64_t age = ret->now / HOUR_SECONDS - hour;

	for (int64_t i = age; i < age + SEND_COUNTER_HOURS; i++) {
		uint32_t count = (uint32_t)next_number(&at);

		if (age >= 0 && i < SEND_COUNTER_HOURS)
			ret->count[i] = count;
	}
	ret->refused = (int64_t)(next_number(&at) & INT64_MAX);
	ret->own[SEND_HOUR] = next_number(&at);
	ret->own[SEND_DAY] = next_number(&at);
}

void send_counter_put(const struct send_counter *c, struct buf *out)
{
	buf_printf(out, "%" PRIx64, (uint64_t)(c->now / HOUR_SECONDS));
	for (int i = 0; i < SEND_COUNTER_HOURS; i++)
		buf_printf(out, " %x", c->count[i]);
	buf_printf(out, " %" PRIx64 " %" PRIx64 " %" PRIx64, (uint64_t)c->refused,
		   c->own[SEND_HOUR], c->own[SEND_DAY]);
}

uint64_t send_counter_used(const struct send_counter *c, enum send_period p)
{
	unsigned hours = p == SEND_HOUR ? 1 : SEND_COUNTER_HOURS - 1;
	uint64_t overlap = (uint64_t)(HOUR_SECONDS - c->now % HOUR_SECONDS);
	uint64_t sum = 0;

	for (unsigned i = 0; i < hours; i++)
		sum += c->count[i];
	return sum + (c->count[hours] * overlap + HOUR_SECONDS - 1) / HOUR_SECONDS;
}

uint64_t send_counter_limit(const struct send_counter *c, enum send_period p,
			    struct send_limits defaults)
{
	if (c->own[p] == SEND_LIMIT_DEFAULT)
		return defaults.max[p];
	return c->own[p] == SEND_LIMIT_NONE ? 0 : c->own[p];
}

bool send_counter_allows(const struct send_counter *c, uint32_t more, struct send_limits defaults)
{
	for (enum send_period p = SEND_HOUR; p < SEND_PERIODS; p++) {
		uint64_t limit = send_counter_limit(c, p, defaults);

		if (limit > 0 && send_counter_used(c, p) + more > limit)
			return false;
	}
	return true;
}

void send_counter_add(struct send_counter *c, uint32_t count)
{
	c->count[0] += MIN(count, UINT32_MAX - c->count[0]);
}

bool send_counter_take(struct send_counter *c, uint32_t count, struct send_limits defaults)
{
	if (!send_counter_allows(c, count, defaults))
		return false;
	send_counter_add(c, count);
	return true;
}

void send_counter_refund(struct send_counter *c, uint32_t count)
{
	for (int i = 0; i < SEND_COUNTER_HOURS && count > 0; i++) {
		uint32_t n = MIN(c->count[i], count);

		c->count[i] -= n;
		count -= n;
	}
}

bool send_counter_refuse(struct send_counter *c)
{
	if (ABS(c->now - c->refused) < REFUSAL_SECONDS)
		return false;
	c->refused = c->now;
	return true;
}

void send_counter_reset(struct send_counter *c)
{
	memset(c->count, 0, sizeof(c->count));
	c->refused = 0;
}
