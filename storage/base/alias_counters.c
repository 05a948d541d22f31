#include "storage/base/alias_counters.h"

#include <glib.h>
#include <inttypes.h>
#include <string.h>

void alias_counters_parse(struct span text, int64_t now, struct alias_counters *ret)
{
	char *copy = g_strndup(text.bytes == 0 ? "" : text.at, text.bytes), *rest = copy;

	send_counter_parse(span_str(strsep(&rest, "\n")), now, &ret->total);
	for (ret->count = 0; rest != NULL && ret->count < ALIAS_COUNTERS_MAX; ret->count++) {
		char *line = strsep(&rest, "\n");

		ret->at[ret->count].alias = g_ascii_strtoull(line, &line, 16);
		send_counter_parse(span_str(line), now, &ret->at[ret->count].counter);
	}
	g_free(copy);
}

void alias_counters_put(const struct alias_counters *c, struct buf *out)
{
	send_counter_put(&c->total, out);
	for (size_t i = 0; i < c->count; i++) {
		if (send_counter_used(&c->at[i].counter, SEND_DAY) == 0)
			continue;
		buf_printf(out, "\n%" PRIx64 " ", c->at[i].alias);
		send_counter_put(&c->at[i].counter, out);
	}
}

/* Returns c->count if the alias has no count. */
static size_t index_of_alias(const struct alias_counters *c, uint64_t alias)
{
	size_t i = 0;

	while (i < c->count && c->at[i].alias != alias)
		i++;
	return i;
}

static size_t index_of_lowest(const struct alias_counters *c)
{
	size_t lowest = 0;

	for (size_t i = 1; i < c->count; i++)
		if (send_counter_used(&c->at[i].counter, SEND_DAY) <
		    send_counter_used(&c->at[lowest].counter, SEND_DAY))
			lowest = i;
	return lowest;
}

/* ALC1 */
bool alias_counters_allow(const struct alias_counters *c, uint64_t alias, uint32_t more,
			  struct send_limits defaults)
{
	struct send_counter charged = c->total;
	size_t i = index_of_alias(c, alias);

	for (size_t hour = 0; i < c->count && hour < SEND_COUNTER_HOURS; hour++)
		charged.count[hour] += c->at[i].counter.count[hour];
	return send_counter_allows(&charged, more, defaults);
}

void alias_counters_add(struct alias_counters *c, uint64_t alias, uint32_t count)
{
	size_t i = index_of_alias(c, alias);

	if (count == 0)
		return;
	if (i == ALIAS_COUNTERS_MAX)
		i = index_of_lowest(c); /* ALC2 */
	else if (i == c->count)
		c->at[c->count++].counter = (struct send_counter){ .now = c->total.now };
	c->at[i].alias = alias;
	send_counter_add(&c->at[i].counter, count);
	send_counter_add(&c->total, count);
}

bool alias_counters_take(struct alias_counters *c, uint64_t alias, uint32_t count,
			 struct send_limits defaults)
{
	if (!alias_counters_allow(c, alias, count, defaults))
		return false;
	alias_counters_add(c, alias, count);
	return true;
}
