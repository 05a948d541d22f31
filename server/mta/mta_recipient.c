#include "server/mta/mta_recipient.h"

#include "server/config/client_settings.h"
#include "server/front/front.h"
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
	struct resolver_query q = r->options;

	q.purpose = purpose;
	q.local = buf_span(&r->local);
	q.domain = buf_span(&r->domain);
	r->is_hosted = purpose == RESOLVE_RECIPIENT;
	r->resolver = resolver_start(r->front, &q, then, r);
}

/* An MTA appends its own name to <postmaster>. */
static bool is_bare_postmaster(const struct mta_recipient *r)
{
	const struct config *c = front_config(r->front);

	return c->delivery.postmaster != NULL && span_is(buf_span(&r->local), "postmaster") &&
	       (span_is(buf_span(&r->domain), config_mta_host(c)) ||
		span_is(buf_span(&r->domain), c->hostname));
}

static void on_recipient_domain(void *data, const struct resolution *resolution)
{
	struct mta_recipient *r = data;
	bool is_bare = resolution->status == RESOLVER_UNKNOWN && is_bare_postmaster(r);

	if (is_bare)
		buf_reset(&r->domain);
	if (resolution->status == RESOLVED || is_bare)
		start_resolver(data, RESOLVE_RECIPIENT, report_resolution);
	else
		report_resolution(data, resolution);
}

void mta_recipient_start(struct mta_recipient *r, struct front *f, struct span address,
			 const struct resolver_query *options, resolver_then *then, void *data)
{
	assert(r->resolver == NULL);
	*r = (struct mta_recipient){ .front = f, .options = *options, .then = then, .data = data };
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
