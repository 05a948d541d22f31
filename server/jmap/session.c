/* session.c: the session resource (RFC 8620 2): which accounts a client may use, what it can do
 * with them, and by which URLs. */
#include "server/config/config.h"
#include "server/jmap/account.h"
#include "server/jmap/capability.h"
#include "server/jmap/jmap_limits.h"
#include "server/jmap/jmap_private.h"
#include "server/jmap/ticket.h"
#include "server/session/message_limit.h"
#include "server/sieve/sieve.h"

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
	buf_puts(out, http_is_secure(&s->http) ? "https://" : "http://");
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
	buf_puts(&base, "/jmap/events?types={types}&closeafter={closeafter}&ping={ping}&ticket=");
	jmap_ticket_put(&s->http, &base);
	add_url(to, "eventSourceUrl", buf_span(&base), "");
	buf_free(&base);
}

/* ---- accounts ---- */

struct jmap_offer jmap_offer_of(const struct jmap_session *s)
{
	struct jmap_offer o = { .capabilities = JMAP_CORE | JMAP_MAIL | JMAP_QUOTA,
				.upload_max_bytes = message_limit(s->http.dialog.client.front) };

	if (jmap_of(s)->sending != NULL)
		o.capabilities |= JMAP_SUBMISSION | (jmap_of(s)->sieve != NULL ? JMAP_VACATION : 0);
	if (jmap_of(s)->sieve != NULL) {
		o.capabilities |= JMAP_SIEVE;
		o.sieve_extensions = sieve_extensions(jmap_of(s)->sieve);
	}
	return o;
}

static json_t *own_account(const struct jmap_session *s, const struct jmap_offer *o)
{
	json_t *account = json_pack("{s:s,s:b,s:b}", "name", s->http.dialog.who.account,
				    "isPersonal", 1, "isReadOnly", 0);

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

static json_t *make(const struct jmap_session *s)
{
	struct buf id = { 0 };
	const struct jmap_offer offer = jmap_offer_of(s);
	json_t *account = own_account(s, &offer);

	jmap_put_account_id(&s->http.dialog, &id);
	buf_putc(&id, '\0');
	json_t *session =
		json_pack("{s:o,s:{s:O},s:o,s:s}", "capabilities", jmap_server_capabilities(&offer),
			  "accounts", id.at, account, "primaryAccounts",
			  primary_accounts(account, id.at), "username", s->http.dialog.who.account);
	add_urls(s, session);
	json_decref(account);
	buf_free(&id);
	return session;
}

/* ---- the resource ---- */

static json_t *state_of(const json_t *session)
{
	char *text = json_dumps(session, JSON_COMPACT | JSON_SORT_KEYS);
	json_t *state =
		json_sprintf("%016llx", (unsigned long long)XXH3_64bits(text, strlen(text)));

	free(text);
	return state;
}

json_t *jmap_session_state(const struct jmap_session *s)
{
	json_t *session = make(s), *state = state_of(session);

	json_decref(session);
	return state;
}

static void answer(struct jmap_session *s)
{
	json_t *session = make(s);

	(void)json_object_set_new(session, "state", state_of(session));
	char *text = json_dumps(session, JSON_COMPACT);
	http_add_field(&s->http, "Cache-Control: no-cache, no-store, must-revalidate");
	http_answer(&s->http, 200, "application/json", span_str(text));
	free(text);
	json_decref(session);
}

/* The leader knows whether the client's login still counts (DI4). */
static void on_row(struct dialog *d, const Tm__ReadFrame *f)
{
	struct jmap_session *s = (struct jmap_session *)d;

	if (f->end && f->outcome == TM__OUTCOME__DONE)
		answer(s);
	else if (f->end)
		http_refuse(&s->http, 503, "The account cannot be read now, try again later");
}

/* Programs begin here, and will ask what has changed since. */
static void on_followed(struct dialog *d, const Tm__OpResult *r)
{
	(void)r; /* the row tells whether it can be done at all */
	(void)dialog_read(d, TM__READ__WHAT_ACCOUNT_ROW);
	dialog_send_read(d, on_row);
}

void jmap_session_get(struct http_session *s)
{
	if (!jmap_is_here(s))
		return;
	(void)dialog_op(&s->dialog, TM__OP__WHAT_FOLLOW_ACCOUNT);
	dialog_send_op(&s->dialog, on_followed);
}
