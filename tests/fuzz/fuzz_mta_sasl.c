/* The lines of the SASL service: no input crashes the parser, no field contains a separator, and
 * the way the bytes are cut changes nothing. */
#include "server/mta/mta_parse.h"
#include "server/net/line.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

struct play {
	struct buf in, told;
	struct line_reader lines;
};

/* A field with a tab could smuggle a parameter. */
static void record_field(struct play *p, struct span field)
{
	if (field.bytes > 0 && memchr(field.at, '\t', field.bytes) != NULL)
		abort();
	buf_put_span(&p->told, field);
	buf_putc(&p->told, '\n');
}

static size_t take(struct play *p)
{
	struct mta_sasl_request r;
	struct span line = { 0 };
	size_t used = 0;
	enum line how =
		line_take(&p->lines, buf_span(&p->in), MTA_SASL_LINE_MAX_BYTES, &line, &used);

	if ((how == LINE_WHOLE || how == LINE_BARE_LF) && mta_parse_sasl(line, &r)) {
		buf_printf(&p->told, "%d %u ", (int)r.verb, r.id);
		record_field(p, r.mechanism);
		record_field(p, r.address);
		record_field(p, r.response);
	}
	return used;
}

#include "tests/fuzz/cut.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	play_whole_and_cut(data, bytes);
	return 0;
}
