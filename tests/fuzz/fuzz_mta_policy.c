/* The requests of the policy service: no input crashes the parser, an incomplete request is
 * bounded, and the way the bytes are cut changes nothing. Addresses in them survive writing. */
#include "server/addresses/bound_address.h"
#include "server/mta/mta_parse.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

struct play {
	struct buf in, told;
	bool is_closed;
};

static void check_client_address(struct span given)
{
	char canonical[INET6_ADDRSTRLEN], again[INET6_ADDRSTRLEN];

	mta_parse_client_address(given, canonical);
	mta_parse_client_address(span_str(canonical), again);
	assert(strcmp(canonical, again) == 0);
}

static bool parse_bound(struct span address, struct arena *a, struct bound_address *ret)
{
	struct buf local = { 0 };
	struct span domain = mta_split_address(address, &local);
	bool is_bound = bound_address_parse(buf_span(&local), domain, a, ret);

	buf_free(&local);
	return is_bound;
}

/* Under any label, a bound address keeps its account and its detail. */
static void check_bound_address(struct span recipient, struct span label)
{
	struct bound_address b, again;
	struct buf out = { 0 };
	struct arena a;

	arena_init(&a);
	if (parse_bound(recipient, &a, &b) &&
	    bound_address_put(&out, &b, label.bytes == 0 ? "" : arena_strdup(&a, label))) {
		bool is_bound = parse_bound(buf_span(&out), &a, &again);

		assert(is_bound && out.bytes <= 254 && b.id.v == again.id.v);
		assert(strcmp(b.key, again.key) == 0 && g_strcmp0(b.detail, again.detail) == 0);
		assert(bound_address_occurs_in(arena_strdup(&a, buf_span(&out))));
	}
	buf_free(&out);
	arena_free(&a);
}

static size_t take(struct play *p)
{
	struct mta_policy_request r;
	size_t used = 0;

	if (p->is_closed)
		return p->in.bytes;
	enum mta_parsed parsed = mta_parse_policy(buf_span(&p->in), &r, &used);

	if (parsed == MTA_MALFORMED) {
		p->is_closed = true;
		return p->in.bytes;
	}
	if (used > p->in.bytes || (parsed == MTA_INCOMPLETE && p->in.bytes > MTA_POLICY_MAX_BYTES))
		abort();
	if (parsed == MTA_COMPLETE) {
		buf_printf(&p->told, "%llu %llu %u ", (unsigned long long)r.size,
			   (unsigned long long)r.recipient_count, r.process);
		buf_put_span(&p->told, r.state);
		buf_put_span(&p->told, r.instance);
		check_client_address(r.client_address);
		check_bound_address(r.recipient, r.login);
		buf_put_span(&p->told, r.context);
		buf_put_span(&p->told, r.login);
		buf_put_span(&p->told, r.sender);
		buf_put_span(&p->told, mta_split_address(r.recipient, &p->told));
	}
	return used;
}

#include "tests/fuzz/cut.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	play_whole_and_cut(data, bytes);
	return 0;
}
