/* The requests of the lookup service: no input crashes the parser, an incomplete request is
 * bounded, and the way the bytes are cut changes nothing. */
#include "server/mta/mta_parse.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

struct play {
	struct buf in, told;
	bool is_closed;
};

static size_t take(struct play *p)
{
	struct mta_lookup_request r;
	size_t used = 0;

	if (p->is_closed)
		return p->in.bytes;
	enum mta_parsed parsed = mta_parse_lookup(buf_span(&p->in), &r, &used);

	if (parsed == MTA_MALFORMED) {
		p->is_closed = true;
		return p->in.bytes;
	}
	if (used > p->in.bytes ||
	    (parsed == MTA_INCOMPLETE && p->in.bytes > MTA_LOOKUP_MAX_BYTES + 7))
		abort();
	if (parsed == MTA_COMPLETE) {
		buf_put_span(&p->told, r.map);
		buf_put_span(&p->told, mta_split_address(r.key, &p->told));
	}
	return used;
}

#include "tests/fuzz/cut.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	play_whole_and_cut(data, bytes);
	return 0;
}
