#include "server/mta/mta_forwards.h"

#include "server/auth/resolver.h"
#include "server/config/config.h"
#include "server/directory/domain_find.h"
#include "server/front/front.h"
#include "server/mta/mta_parse.h"

#include <assert.h>
#include <glib.h>
#include <string.h>
#include <xxhash.h>

enum { MESSAGE_ALIASES_MAX = 1000 }; /* Postfix's default limit on recipients */

struct mta_forward {
	char *address;
	uint64_t domain, alias; /* hashes */
	uint32_t targets;
};

static void keep_forwards(struct mta_forwards *f, size_t count)
{
	while (f->count > count)
		g_free(f->at[--f->count].address);
}

void mta_forwards_prepare(struct mta_forwards *f, struct front *front,
			  const struct mta_policy_request *r)
{
	uint64_t instance = XXH64(r->instance.at, r->instance.bytes, 0);
	bool is_limited = !span_is(r->context, "queue") && front_config(front)->sending.limits_smtp;
	bool is_at_end = span_is(r->state, "END-OF-MESSAGE");

	if (r->instance.bytes == 0 || instance != f->instance ||
	    (is_at_end && r->recipient.bytes > 0))
		mta_forwards_drop(f);
	else
		keep_forwards(f, f->allowed);
	f->front = front;
	f->instance = instance;
	f->is_at_rcpt = is_limited && span_is(r->state, "RCPT");
	f->is_at_end = is_limited && is_at_end;
}

void mta_forwards_add(struct mta_forwards *f, const char *address, const struct resolution *r,
		      struct arena *scratch)
{
	const char *domain = r->outside_count == 0 ? NULL : domain_of_address(scratch, address);

	if (domain == NULL)
		return;
	assert(r->first_alias != NULL); /* Only targets can be outside addresses. */
	f->at = g_renew(struct mta_forward, f->at, f->count + 1);
	f->at[f->count++] = (struct mta_forward){
		.address = g_strdup(address),
		.domain = XXH64(domain, strlen(domain), 0),
		.alias = XXH64(r->first_alias, strlen(r->first_alias), 0),
		.targets = (uint32_t)r->outside_count,
	};
}

static struct send_request request_for_forward(const struct mta_forward *forward)
{
	return (struct send_request){ .action = SEND_TAKE_ALIASES,
				      .key = "",
				      .name = forward->address,
				      .alias = forward->alias,
				      .recipients = forward->targets };
}

/* ---- RCPT ---- */

static void on_forward_checked(void *data, enum send_verdict verdict)
{
	struct mta_forwards *f = data;
	bool is_refused = verdict == SEND_DOMAIN_LIMITED;

	f->limit = NULL;
	f->allowed += !is_refused;
	f->then(f->data, is_refused ? f->at[f->allowed].address : NULL);
}

/* The earlier recipients are charged as they will be at the end of the message (ALC1). */
static void check_last_forward(struct mta_forwards *f)
{
	const struct mta_forward *last = &f->at[f->allowed];
	struct send_request request = request_for_forward(last);

	request.action = SEND_CHECK_ALIASES;
	for (const struct mta_forward *earlier = f->at; earlier < last; earlier++)
		if (earlier->domain == last->domain)
			request.recipients +=
				earlier->targets * (earlier->alias == last->alias ? 2 : 1);
	if (f->allowed == MESSAGE_ALIASES_MAX)
		f->then(f->data, last->address);
	else
		f->limit = send_limit_start(f->front, &request, on_forward_checked, f);
}

/* ---- the end of the message ---- */

static void take_next_forward(struct mta_forwards *f);

/* After a counter has failed, the other recipients do not wait for theirs. */
static void on_forward_taken(void *data, enum send_verdict verdict)
{
	struct mta_forwards *f = data;
	const char *address = f->at[f->taken++].address;

	f->limit = NULL;
	if (verdict == SEND_ALLOWED && f->taken < f->count)
		take_next_forward(f);
	else
		f->then(f->data, verdict == SEND_DOMAIN_LIMITED ? address : NULL);
}

static void take_next_forward(struct mta_forwards *f)
{
	const struct send_request request = request_for_forward(&f->at[f->taken]);

	f->limit = send_limit_start(f->front, &request, on_forward_taken, f);
}

void mta_forwards_check(struct mta_forwards *f, mta_forwards_then *then, void *data)
{
	f->then = then;
	f->data = data;
	if (f->is_at_rcpt && f->allowed < f->count)
		check_last_forward(f);
	else if (f->is_at_end && f->taken < f->count)
		take_next_forward(f);
	else
		then(data, NULL);
}

void mta_forwards_drop(struct mta_forwards *f)
{
	send_limit_drop(&f->limit);
	keep_forwards(f, 0);
	g_free(f->at);
	*f = (struct mta_forwards){ 0 };
}
