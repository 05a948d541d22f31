#include "server/mta/mta_recipient.h"

#include "server/mta/mta_parse.h"

#include <assert.h>

static void report_resolution(void *data, const struct resolution *resolution)
{
	struct mta_recipient *r = data;
	const struct mta_recipient done = *r;

	r->resolver = NULL;
	mta_recipient_drop(r);
	r->is_hosted = done.is_hosted;
	done.then(done.data, resolution);
}

static void start_resolver(struct mta_recipient *r, enum resolver_purpose purpose,
			   resolver_then *then)
{
	const struct resolver_query q = { .purpose = purpose,
					  .local = buf_span(&r->local),
					  .domain = buf_span(&r->domain),
					  .room_for = r->room_for };

	r->is_hosted = purpose == RESOLVE_RECIPIENT;
	r->resolver = resolver_start(r->front, &q, then, r);
}

static void on_recipient_domain(void *data, const struct resolution *resolution)
{
	if (resolution->status == RESOLVED)
		start_resolver(data, RESOLVE_RECIPIENT, report_resolution);
	else
		report_resolution(data, resolution);
}

void mta_recipient_start(struct mta_recipient *r, struct front *f, struct span address,
			 uint64_t room_for, resolver_then *then, void *data)
{
	assert(r->resolver == NULL);
	*r = (struct mta_recipient){ .front = f, .room_for = room_for, .then = then, .data = data };
	buf_put_span(&r->domain, mta_split_address(address, &r->local));
	start_resolver(r, RESOLVE_DOMAIN, on_recipient_domain);
}

void mta_recipient_drop(struct mta_recipient *r)
{
	resolver_drop(&r->resolver);
	buf_free(&r->local);
	buf_free(&r->domain);
	*r = (struct mta_recipient){ 0 };
}
