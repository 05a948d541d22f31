/* session.c: the session resource (RFC 8620 2): which accounts a client may use, what it can do
 * with them, and by which URLs. */
#include "server/config/config.h"
#include "server/dialog/message_limit.h"
#include "server/jmap/call/account_open.h"
#include "server/jmap/call/share_search.h"
#include "server/jmap/capability.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/routes.h"
#include "server/jmap/ticket.h"
#include "server/sieve/sieve.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

/* ---- URLs ---- */

/* "https://mail.example.org": as the operator says, else as the client has called us. */
static void put_base(const struct jmap_session *s, struct buf *out)
{
	const struct dialog *d = &s->http.dialog;
	const struct config *config = front_config(d->client.front);
	struct span host = http_head_of(&s->http)->host;

	if (config != NULL && config->jmap_url != NULL) {
		buf_puts(out, config->jmap_url);
		return;
	}
	bool secure = http_is_secure(&s->http);
	struct span port = span_str(secure ? ":443" : ":80");

	/* Some clients send credentials only to URLs that begin like the configured one. */
	if (host.bytes > port.bytes &&
	    memcmp(host.at + host.bytes - port.bytes, port.at, port.bytes) == 0)
		host.bytes -= port.bytes;
	buf_puts(out, secure ? "https://" : "http://");
	buf_put_span(out, host.bytes > 0 ? host : span_str("localhost"));
}

static void add_url(json_t *to, const char *name, struct span base, const char *path)
{
	struct buf url = { 0 };

	buf_put_span(&url, base);
	buf_puts(&url, path);
	(void)json_object_set_new(to, name, json_stringn(url.at, url.bytes));
	buf_free(&url);
}

static void add_urls(const struct jmap_session *s, json_t *to)
{
	struct buf base = { 0 };

	put_base(s, &base);
	add_url(to, "apiUrl", buf_span(&base), "/jmap/api");
	add_url(to, "downloadUrl", buf_span(&base),
		"/jmap/download/{accountId}/{blobId}/{name}?type={type}");
	add_url(to, "uploadUrl", buf_span(&base), "/jmap/upload/{accountId}");
	buf_puts(&base, "/jmap/events?types={types}&closeafter={closeafter}&ping={ping}");
	/* A ticket would outlive the master user's rights. */
	if (s->http.dialog.who.master == NULL) {
		buf_puts(&base, "&ticket=");
		jmap_ticket_put(&s->http, &base);
	}
	add_url(to, "eventSourceUrl", buf_span(&base), "");
	buf_free(&base);
}

/* ---- accounts ---- */

struct jmap_offer jmap_offer_of(const struct jmap_session *s)
{
	const struct front *front = s->http.dialog.client.front;
	const struct config *config = front_config(front);
	const struct jmap *j = jmap_of(s);
	struct jmap_offer o = { .capabilities = jmap_capabilities_with(j->sieve != NULL,
								       j->sending != NULL),
				.upload_max_bytes = message_limit(front) };

	if (j->sieve != NULL) {
		o.sieve_extensions = sieve_extensions(j->sieve);
		o.sieve_redirects_max = sieve_redirects_max(j->sieve);
	}
	if (config != NULL && config->push.enabled &&
	    router_knows(front_router(front), FEATURE_PUSH)) {
		o.capabilities |= JMAP_WEB_PUSH;
		o.auth = front_options(front)->auth;
		o.push_key_version = (uint32_t)config->push.key_version;
	}
	return o;
}

static json_t *own_account(const struct jmap_session *s, const struct jmap_offer *o)
{
	json_t *account = json_pack("{s:s,s:b,s:b}", "name", s->http.dialog.who.name, "isPersonal",
				    1, "isReadOnly", 0);

	(void)json_object_set_new(account, "accountCapabilities", jmap_account_capabilities(o));
	return account;
}

/* The account for each capability that it has. */
static json_t *primary_accounts(const json_t *account, const char *id)
{
	json_t *capabilities = json_object_get(account, "accountCapabilities");
	json_t *all = json_object(), *value;
	const char *name;

	json_object_foreach (capabilities, name, value)
		(void)json_object_set_new(all, name, json_string(id));
	return all;
}

/* Without others' accounts. */
static json_t *make(const struct jmap_session *s)
{
	char id[JMAP_ID_BYTES];
	const struct jmap_offer offer = jmap_offer_of(s);
	json_t *account = own_account(s, &offer);

	(void)jmap_own_id(&s->http.dialog, id);
	json_t *session =
		json_pack("{s:o,s:{s:O},s:o,s:s}", "capabilities", jmap_server_capabilities(&offer),
			  "accounts", id, account, "primaryAccounts", primary_accounts(account, id),
			  "username", s->http.dialog.who.name);
	add_urls(s, session);
	json_decref(account);
	return session;
}

static void add_shared(const struct jmap_session *s, const struct share_list *l, json_t *accounts)
{
	const struct jmap_offer offer = jmap_offer_of(s);
	json_t *capabilities = jmap_shared_capabilities(&offer);

	for (size_t i = 0; l != NULL && i < l->count; i++)
		(void)json_object_set_new(accounts, l->at[i].id,
					  json_pack("{s:s,s:b,s:b,s:O}", "name", l->at[i].name,
						    "isPersonal", 0, "isReadOnly",
						    l->at[i].is_read_only, "accountCapabilities",
						    capabilities));
	json_decref(capabilities);
}

/* ---- its state ---- */

/* Of all that make() depends on. A configuration is not freed while the server runs. */
static uint64_t hash_of_sources(const struct jmap_session *s)
{
	const struct dialog *d = &s->http.dialog;
	const struct jmap_offer offer = jmap_offer_of(s);
	const uint64_t numbers[] = { (uintptr_t)front_config(d->client.front), offer.capabilities,
				     offer.upload_max_bytes, http_is_secure(&s->http),
				     jmap_ticket_hash(&s->http) };
	struct span host = http_head_of(&s->http)->host;

	return XXH3_64bits_withSeed(host.at, host.bytes, XXH3_64bits(numbers, sizeof(numbers)));
}

/* A connection makes the resource for this once, not for each request. */
static json_t *state_of(struct jmap_session *s, const struct share_list *l)
{
	uint64_t from = hash_of_sources(s);
	char state[17];

	if (from != s->resource_from) {
		json_t *session = make(s);
		char *text = json_dumps(session, JSON_COMPACT | JSON_SORT_KEYS);

		s->resource = XXH3_64bits(text, strlen(text));
		s->resource_from = from;
		free(text);
		json_decref(session);
	}
	(void)snprintf(state, sizeof(state), "%016" PRIx64,
		       s->resource ^ (l == NULL ? 0 : l->hash));
	return json_string_nocheck(state);
}

json_t *jmap_session_state(struct jmap_session *s)
{
	struct share_list *l = share_lists_get(jmap_of(s)->shares, share_key_of(&s->http.dialog));
	json_t *state = state_of(s, l);

	share_list_drop(&l);
	return state;
}

/* ---- the resource ---- */

static void answer(struct jmap_session *s)
{
	struct share_list *l = share_lists_get(jmap_of(s)->shares, share_key_of(&s->http.dialog));
	json_t *session = make(s);

	add_shared(s, l, json_object_get(session, "accounts"));
	(void)json_object_set_new(session, "state", state_of(s, l));
	char *text = json_dumps(session, JSON_COMPACT);
	http_add_field(&s->http, "Cache-Control: no-cache, no-store, must-revalidate");
	http_answer(&s->http, 200, "application/json", span_str(text));
	free(text);
	json_decref(session);
	share_list_drop(&l);
}

/* Clients delete what a list leaves out (rule H7). */
static void on_listed(struct jmap_session *s, Tm__Outcome outcome, struct jmap_shared *none)
{
	(void)none;
	if (outcome == TM__OUTCOME__DONE)
		answer(s);
	else
		http_refuse(&s->http, 503,
			    "The list of accounts cannot be read right now; try again later");
	dialog_go_on(&s->http.dialog);
}

/* Programs begin here, and will ask what has changed since. */
static void on_followed(struct dialog *d, const Tm__OpResult *r)
{
	(void)r; /* the read tells whether it can be done at all */
	if (!dialog_is_heard(d))
		return;
	dialog_wait(d);
	account_list((struct jmap_session *)d, on_listed);
}

void jmap_session_get(struct http_session *s)
{
	if (!jmap_is_here(s))
		return;
	(void)dialog_op(&s->dialog, TM__OP__WHAT_FOLLOW_ACCOUNT);
	dialog_send_op(&s->dialog, on_followed);
}
