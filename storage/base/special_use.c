#include "storage/base/special_use.h"

static const struct {
	unsigned bit;
	const char *name;
} uses[] = {
	{ USE_ALL, "\\All" },         { USE_ARCHIVE, "\\Archive" },     { USE_DRAFTS, "\\Drafts" },
	{ USE_FLAGGED, "\\Flagged" }, { USE_JUNK, "\\Junk" },           { USE_SENT, "\\Sent" },
	{ USE_TRASH, "\\Trash" },     { USE_IMPORTANT, "\\Important" },
};

enum { USES = sizeof(uses) / sizeof(uses[0]) };

unsigned special_use_bit(struct span name)
{
	for (size_t i = 0; i < USES; i++)
		if (span_is(name, uses[i].name))
			return uses[i].bit;
	return 0;
}

void special_use_put(struct buf *out, unsigned bits)
{
	bool started = false;

	for (size_t i = 0; i < USES; i++) {
		if ((bits & uses[i].bit) == 0)
			continue;
		if (started)
			buf_putc(out, ' ');
		buf_puts(out, uses[i].name);
		started = true;
	}
}

bool special_use_parse(struct span names, unsigned *ret)
{
	const char *end = span_end(names);
	unsigned bits = 0;

	for (const char *at = names.at; at < end;) {
		const char *blank = memchr(at, ' ', (size_t)(end - at));
		const char *stop = blank == NULL ? end : blank;
		unsigned bit = special_use_bit(span_of(at, (size_t)(stop - at)));

		if (stop > at && bit == 0)
			return false;
		bits |= bit;
		at = stop + 1;
	}
	*ret = bits;
	return true;
}
