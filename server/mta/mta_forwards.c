#include "server/mta/mta_forwards.h"

#include "server/addresses/forward_address.h"
#include "server/addresses/resolver.h"
#include "server/config/config.h"
#include "server/directory/domain_find.h"
#include "server/front/front.h"
#include "server/mta/mta_parse.h"

#include <assert.h>
#include <string.h>
#include <xxhash.h>

enum {
	MESSAGE_ALIASES_MAX = 1000,  /* Postfix's default limit on recipients */
	MESSAGE_TARGETS_MAX = 10000, /* Further ones count each time that they occur. */
};

struct mta_forward {
	char *alias;
	const char *domain; /* in `alias` */
	uint32_t targets;   /* except those of earlier recipients */
};

const char *mta_forwards_alias(const char *address, const struct resolution *r, struct arena *a)
{
	const char *domain = r->outside_count == 0 ? NULL : domain_of_address(a, address);

	if (domain == NULL)
		return NULL;
	assert(r->first_alias != NULL); /* Only targets can be outside addresses. */
	char *name = g_strconcat(r->first_alias, "@", domain, NULL);
	const char *copy = arena_strdup(a, span_str(name));

	g_free(name);
	return copy;
}

/* ---- the recipients of the message ---- */

static gboolean is_of_refused_forward(void *target, void *index, void *data)
{
	const struct mta_forwards *f = data;

	(void)target;
	return GPOINTER_TO_SIZE(index) >= f->allowed;
}

static void forget_refused(struct mta_forwards *f)
{
	if (f->count == f->allowed)
		return;
	assert(f->count == f->allowed + 1);
	g_free(f->at[--f->count].alias);
	(void)g_hash_table_foreach_remove(f->targets, is_of_refused_forward, f);
}

void mta_forwards_prepare(struct mta_forwards *f, struct front *front,
			  const struct mta_policy_request *r)
{
	uint64_t instance = XXH64(r->instance.at, r->instance.bytes, 0);
	bool is_at_end = span_is(r->state, "END-OF-MESSAGE");

	if (r->instance.bytes == 0 || instance != f->instance ||
	    (is_at_end && r->recipient.bytes > 0))
		mta_forwards_drop(f);
	else
		forget_refused(f);
	f->front = front;
	f->instance = instance;
	f->may_wait = r->has_forward_addresses;
	f->step = FORWARDS_IGNORE;
	if (span_is(r->context, "queue") || !front_config(front)->sending.limits_smtp)
		return;
	if (span_is(r->state, "RCPT"))
		f->step = span_is(r->context, "forward") ? FORWARDS_TAKE_LAST : FORWARDS_CHECK;
	else if (is_at_end && !f->may_wait)
		f->step = FORWARDS_TAKE_ALL;
}

static void add_new_targets(struct mta_forwards *f, const char *alias, const char *const *targets,
			    size_t count)
{
	uint32_t fresh = 0;

	if (f->targets == NULL)
		f->targets = g_hash_table_new(NULL, NULL);
	for (size_t i = 0; i < count; i++) {
		void *hash = GSIZE_TO_POINTER(XXH64(targets[i], strlen(targets[i]), 0));

		if (g_hash_table_contains(f->targets, hash))
			continue;
		fresh++;
		if (g_hash_table_size(f->targets) < MESSAGE_TARGETS_MAX)
			(void)g_hash_table_insert(f->targets, hash, GSIZE_TO_POINTER(f->count));
	}
	if (fresh == 0)
		return;
	char *copy = g_strdup(alias);

	f->at = g_renew(struct mta_forward, f->at, f->count + 1);
	f->at[f->count++] = (struct mta_forward){ copy, strrchr(copy, '@'), fresh };
}

void mta_forwards_add(struct mta_forwards *f, const char *address, const struct resolution *r,
		      struct arena *scratch)
{
	const char *alias = mta_forwards_alias(address, r, scratch);

	if (alias != NULL && !(f->may_wait && r->account_count > 0))
		add_new_targets(f, alias, r->outside, r->outside_count);
}

const char *mta_forwards_add_leaving(struct mta_forwards *f, const char *address, struct arena *a)
{
	struct forward_address forward;

	if (!forward_address_parse(span_str(address), a, &forward))
		return NULL;
	add_new_targets(f, forward.alias, &forward.target, 1);
	return forward.alias;
}

static struct send_request request_for_forward(const struct mta_forward *forward)
{
	return (struct send_request){ .action = SEND_TAKE_ALIASES,
				      .key = "",
				      .name = forward->alias,
				      .recipients = forward->targets };
}

/* ---- RCPT ---- */

static void on_forward_checked(void *data, enum send_verdict verdict)
{
	struct mta_forwards *f = data;
	bool is_refused = verdict == SEND_DOMAIN_LIMITED;

	f->limit = NULL;
	f->allowed += !is_refused;
	f->then(f->data, is_refused ? f->at[f->allowed].alias : NULL);
}

/* Returns a request that counts nothing, but allows for the earlier recipients. */
static struct send_request check_for_last_forward(const struct mta_forwards *f)
{
	const struct mta_forward *last = &f->at[f->allowed];
	struct send_request request = request_for_forward(last);

	request.action = SEND_CHECK_ALIASES;
	for (const struct mta_forward *earlier = f->at; earlier < last; earlier++)
		if (strcmp(earlier->alias, last->alias) == 0)
			request.uncounted.own += earlier->targets;
		else if (strcmp(earlier->domain, last->domain) == 0)
			request.uncounted.others += earlier->targets;
	return request;
}

static void check_last_forward(struct mta_forwards *f)
{
	const struct mta_forward *last = &f->at[f->allowed];
	const struct send_request request =
		f->step == FORWARDS_CHECK ? check_for_last_forward(f) : request_for_forward(last);

	if (f->allowed == MESSAGE_ALIASES_MAX)
		f->then(f->data, last->alias);
	else
		f->limit = send_limit_start(f->front, &request, on_forward_checked, f);
}

/* ---- the end of the message ---- */

static void take_next_forward(struct mta_forwards *f);

/* After a counter has failed, the other recipients do not wait for theirs. */
static void on_forward_taken(void *data, enum send_verdict verdict)
{
	struct mta_forwards *f = data;
	const char *alias = f->at[f->taken++].alias;

	f->limit = NULL;
	if (verdict == SEND_ALLOWED && f->taken < f->count)
		take_next_forward(f);
	else
		f->then(f->data, verdict == SEND_DOMAIN_LIMITED ? alias : NULL);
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
	if ((f->step == FORWARDS_CHECK || f->step == FORWARDS_TAKE_LAST) && f->allowed < f->count)
		check_last_forward(f);
	else if (f->step == FORWARDS_TAKE_ALL && f->taken < f->count)
		take_next_forward(f);
	else
		then(data, NULL);
}

void mta_forwards_drop(struct mta_forwards *f)
{
	send_limit_drop(&f->limit);
	for (size_t i = 0; i < f->count; i++)
		g_free(f->at[i].alias);
	g_free(f->at);
	g_clear_pointer(&f->targets, g_hash_table_unref);
	*f = (struct mta_forwards){ 0 };
}
