/* parts.h: for a target that covers several parsers. The first byte of an input is the letter of a
 * part, which gets the other bytes. Any other first byte selects a part, too. */
#ifndef TESTS_FUZZ_PARTS_H
#define TESTS_FUZZ_PARTS_H

#include "storage/base/bytes.h"

struct fuzz_part {
	char letter;
	void (*check)(struct span input);
};

static inline void run_part(const struct fuzz_part *parts, size_t count, struct span input)
{
	if (input.bytes == 0)
		return;
	const struct fuzz_part *chosen = &parts[(uint8_t)input.at[0] % count];

	for (size_t i = 0; i < count; i++)
		if (parts[i].letter == input.at[0])
			chosen = &parts[i];
	chosen->check(span_of(input.at + 1, input.bytes - 1));
}

/* Removes the first line from *rest, and returns it without its LF. */
static inline struct span take_input_line(struct span *rest)
{
	const char *end = rest->bytes == 0 ? NULL : memchr(rest->at, '\n', rest->bytes);
	struct span line = span_of(rest->at, end == NULL ? rest->bytes : (size_t)(end - rest->at));
	size_t used = line.bytes + (end != NULL);

	*rest = span_of(rest->at + used, rest->bytes - used);
	return line;
}

#endif
