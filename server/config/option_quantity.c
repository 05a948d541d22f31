/* option_quantity.c: parses and prints the numbers, sizes and durations of the configuration. */
#include "server/config/option.h"

#include <assert.h>
#include <glib.h>

enum { UNIT_NAMES_MAX = 6, FRACTION_MAX_DIGITS = 3 };

struct unit {
	uint64_t factor;
	const char *names[UNIT_NAMES_MAX]; /* the first one is printed */
};

/* Each table starts with its largest unit, and ends with a factor of 0. */
static const struct unit size_units[] = {
	{ UINT64_C(1) << 40, { "T", "TB", "TiB", "Ti" } },
	{ UINT64_C(1) << 30, { "G", "GB", "GiB", "Gi" } },
	{ UINT64_C(1) << 20, { "M", "MB", "MiB", "Mi" } },
	{ UINT64_C(1) << 10, { "K", "KB", "KiB", "Ki" } },
	{ 1, { "", "B", "byte", "bytes" } },
	{ 0, { NULL } },
};
static const struct unit duration_units[] = {
	{ 86400000, { "d", "day", "days" } },
	{ 3600000, { "h", "hour", "hours" } },
	{ 60000, { "m", "min", "mins", "minute", "minutes" } },
	{ 1000, { "s", "sec", "secs", "second", "seconds" } },
	{ 1, { "ms" } },
	{ 604800000, { "w", "week", "weeks" } }, /* last, so that it is never printed */
	{ 0, { NULL } },
};
static const struct unit no_units[] = { { 1, { "" } }, { 0, { NULL } } };

static const struct unit *units_of(const struct option *o)
{
	if (o->type == OPTION_SIZE)
		return size_units;
	return o->type == OPTION_DURATION ? duration_units : no_units;
}

/* Returns 0 if the option has no such unit. */
static uint64_t factor_of(const struct option *o, struct span name)
{
	for (const struct unit *u = units_of(o); u->factor != 0; u++)
		for (size_t i = 0; i < UNIT_NAMES_MAX && u->names[i] != NULL; i++)
			if (span_is(name, u->names[i]))
				return u->factor;
	return 0;
}

struct span option_unit_of(struct span text)
{
	size_t n = 0;

	while (n < text.bytes &&
	       (g_ascii_isdigit(text.at[n]) || text.at[n] == '.' || text.at[n] == ','))
		n++;
	while (n < text.bytes && text.at[n] == ' ')
		n++;
	return span_of(text.at + n, text.bytes - n);
}

/* A decimal number, as digits / scale. */
struct decimal {
	uint64_t digits, scale;
};

/* Rejects 1,024 and 1.024, in which the mark may separate thousands. */
static bool parse_decimal(struct span text, struct decimal *ret)
{
	struct decimal d = { 0, 1 };
	size_t mark = 0, n = 0;

	for (; n < text.bytes && text.at[n] != ' '; n++) {
		if (!g_ascii_isdigit(text.at[n])) {
			if (n == 0 || mark != 0)
				return false;
			mark = n;
			continue;
		}
		if (d.digits > (UINT64_MAX - 9) / 10 ||
		    (mark != 0 && n - mark >= FRACTION_MAX_DIGITS))
			return false;
		d.digits = d.digits * 10 + (uint64_t)(text.at[n] - '0');
		d.scale *= mark != 0 ? 10 : 1;
	}
	*ret = d;
	return n > 0 && (mark == 0 || d.scale > 1);
}

const char *option_parse_quantity(const struct option *o, struct span text, uint64_t *ret)
{
	struct span unit = option_unit_of(text);
	uint64_t factor = factor_of(o, unit);
	struct decimal d;
	bool is_decimal = parse_decimal(span_of(text.at, text.bytes - unit.bytes), &d);

	if (o->zero_word != NULL && span_is(text, o->zero_word)) {
		*ret = 0;
		return NULL;
	}
	if (o->type == OPTION_NUMBER && (!is_decimal || d.scale > 1 || factor == 0))
		return "is not a number";
	if (!is_decimal)
		return o->type == OPTION_SIZE ? "is not a size" : "is not a duration";
	if (d.digits == 0 && unit.bytes == 0)
		factor = 1;
	if (factor == 0 || (factor == 1 && d.scale > 1))
		return "has no valid unit";
	if (d.digits / d.scale > o->max / factor)
		return "is out of range";
	uint64_t value = d.digits / d.scale * factor + d.digits % d.scale * factor / d.scale;

	if (value > o->max || value < o->min)
		return "is out of range";
	*ret = value;
	return NULL;
}

void option_put_quantity(const struct option *o, uint64_t value, struct buf *out)
{
	const struct unit *u = units_of(o);

	if (value == 0) {
		buf_puts(out, o->zero_word != NULL ? o->zero_word : "0");
		return;
	}
	while (u->factor > 1 && value % u->factor != 0)
		u++;
	assert(u->factor != 0);
	buf_put_u64(out, value / u->factor);
	buf_puts(out, u->names[0]);
}
