/* lmtp_rcpt.c: RCPT. The resolver finds the accounts for the address. Those that an earlier command
 * of the transaction has not reached become recipients, and their Sieve scripts are read. */
#include "server/addresses/account_address.h"
#include "server/addresses/bound_address.h"
#include "server/auth/account_name.h"
#include "server/config/config.h"
#include "server/dialog/account_names.h"
#include "server/front/activity.h"
#include "server/lmtp/lmtp_names.h"
#include "server/lmtp/lmtp_private.h"
#include "server/lmtp/lmtp_sender.h"
#include "server/sieve/scripts.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <glib.h>

static_assert((int)RESOLVER_TARGETS_MAX <= (int)LMTP_RECIPIENTS_MAX,
	      "one alias fits a transaction");

void lmtp_lookup_free(struct rcpt_lookup *l)
{
	resolver_drop(&l->resolver);
	loop_timer_free(&l->retry);
	buf_free(&l->address);
	buf_free(&l->local);
	buf_free(&l->domain);
	buf_free(&l->original);
	g_free(l->name);
	g_clear_pointer(&l->reached, g_array_unref);
	g_clear_pointer(&l->with_scripts, g_array_unref);
	*l = (struct rcpt_lookup){ 0 };
}

static bool reads_scripts(struct lmtp_session *s)
{
	return s->lookup.lacks_sieve || lmtp_of(s)->filters.sieve != NULL;
}

static bool reads_replies(struct lmtp_session *s)
{
	return s->lookup.lacks_sieve || (reads_scripts(s) && lmtp_of(s)->filters.relay != NULL);
}

/* Returns the annotations with which an account sends mail without a script, or NULL. */
static const char *const *sending_entries(struct lmtp_session *s)
{
	/* Older leaders read only the last one, and know no forwarding. */
	static const char *const entries[] = { ENTRY_FORWARDING, ENTRY_AWAY, NULL };

	return reads_replies(s) ? entries : NULL;
}

/* ---- the reply ---- */

static void end_command(struct lmtp_session *s, const char *answer)
{
	lmtp_lookup_free(&s->lookup);
	lmtp_reply(s, answer);
	dialog_go_on(&s->dialog);
}

/* Counts, logs and remembers a recipient that is not accepted, and sends the reply. `what` is a
 * constant for `tidemark account show`; NULL if users need not know. */
static void refuse(struct lmtp_session *s, const char *code, const char *text, const char *what,
		   const char *why)
{
	const struct rcpt_lookup *l = &s->lookup;
	char *answer = g_strconcat(code, " ", text, NULL);

	while (s->recipient_count > l->first_new)
		lmtp_recipient_free(s->recipients[--s->recipient_count]);
	s->script_bytes = l->script_bytes;
	counter_add(code[0] == '4' ? lmtp_of(s)->deferred : lmtp_of(s)->unknown, 1);
	log_info("not delivered", LOG_SESSION(s->dialog.id),
		 LOG_SPAN("recipient", buf_span(&l->address)),
		 LOG_SPAN("sender", buf_span(&s->sender)), LOG_STR("reply", code),
		 LOG_STR("why", why));
	if (what != NULL && l->name != NULL)
		activity_note_stranger(
			front_options(s->dialog.client.front)->activity, span_str(l->name),
			&(struct activity_event){ .kind = ACTIVITY_FILTER, .what = what });
	end_command(s, answer);
	g_free(answer);
}

static void accept_command(struct lmtp_session *s)
{
	const struct rcpt_lookup *l = &s->lookup;

	lmtp_replies_add(&s->replies, buf_span(&l->address), &g_array_index(l->reached, size_t, 0),
			 l->reached->len);
	end_command(s, "250 2.1.5 ok");
}

/* ---- scripts ---- */

static struct lmtp_recipient *next_with_scripts(const struct lmtp_session *s)
{
	const GArray *waiting = s->lookup.with_scripts;

	return s->recipients[g_array_index(waiting, size_t, waiting->len - 1)];
}

/* Refuses the whole address, so that a retry gives no other target of an alias a second copy. */
static void defer_without_sieve(struct lmtp_session *s, const struct lmtp_recipient *r)
{
	static const char why[] = "the account needs Sieve, but a node lacks sieve.enabled";

	activity_note(front_options(s->dialog.client.front)->activity,
		      span_str(lmtp_recipient_account(r)),
		      &(struct activity_event){ .kind = ACTIVITY_FILTER,
						.what = "deferred",
						.detail = span_str(why) });
	refuse(s, "451 4.3.5", "Sieve is not enabled on this node, try again later", NULL, why);
}

/* Answers for an account that needs Sieve, as soon as it is known whether another node has it. */
static void answer_without_sieve(void *data)
{
	enum { RETRY_MILLISECONDS = 100 };
	struct lmtp_session *s = lmtp_session_of(data);
	const struct lmtp_filters *f = &lmtp_of(s)->filters;

	assert(s->lookup.lacks_sieve);
	if (f->peer_has_sieve(f->server, false)) {
		defer_without_sieve(s, next_with_scripts(s));
	} else if (!f->peer_has_sieve(f->server, true)) {
		s->script_bytes = s->lookup.script_bytes;
		accept_command(s);
	} else if (s->lookup.retry == NULL) {
		s->lookup.retry =
			loop_timer_new(front_loop(s->dialog.client.front), answer_without_sieve, s);
		loop_timer_start(s->lookup.retry, RETRY_MILLISECONDS, RETRY_MILLISECONDS);
	}
}

static void read_scripts(struct lmtp_session *s);

static void on_script(void *data, const struct scripts_result *r)
{
	struct lmtp_session *s = lmtp_session_of(data);
	struct lmtp_recipient *recipient = next_with_scripts(s);
	const struct memory_payer payer = { dialog_payer(&s->dialog).budget,
					    lmtp_recipient_account(recipient) };
	struct memory_charge charge = { 0 };
	size_t bytes = r->text.bytes + r->away.bytes + r->forwarding.bytes;

	s->scripts = NULL;
	s->script_bytes += bytes;
	if (r->outcome != TM__OUTCOME__DONE) {
		refuse(s, "451 4.3.0", "temporary lookup failure, try again later",
		       "recipient-deferred", "the account's partition is unavailable");
	} else if (s->lookup.lacks_sieve && bytes > 0) {
		answer_without_sieve(s);
	} else if (s->script_bytes > SCRIPTS_MAX_BYTES) {
		refuse(s, "452 4.5.3", "too many recipients", NULL,
		       "too many recipients with scripts");
	} else if (!memory_charge_raise(&charge, payer, bytes)) {
		refuse(s, "452 4.3.1", "insufficient memory, try again later", "recipient-deferred",
		       "the memory limit is reached");
	} else {
		lmtp_recipient_set_scripts(recipient, r, charge);
		(void)g_array_set_size(s->lookup.with_scripts, s->lookup.with_scripts->len - 1);
		read_scripts(s);
	}
}

static void read_scripts(struct lmtp_session *s)
{
	if (s->lookup.with_scripts->len == 0) {
		accept_command(s);
		return;
	}
	const struct scripts_wish wish = { .verb = SCRIPTS_GET_ACTIVE,
					   .account = lmtp_recipient_account(next_with_scripts(s)),
					   .with_away = reads_replies(s) };

	s->scripts = scripts_ask(s->dialog.client.front, &wish, on_script, s);
}

/* ---- recipients ---- */

/* Returns the stored name of the folder for an address's detail, for g_free(), or NULL for
 * INBOX. */
static char *folder_of(const struct lmtp_session *s, const char *detail, unsigned style)
{
	const struct config *c = front_config(s->dialog.client.front);

	if (detail == NULL || detail[0] == '\0' || (c != NULL && !c->delivery.detail_folders) ||
	    strlen(detail) > MAILBOX_NAME_MAX_BYTES || span_is(span_str(detail), "INBOX") ||
	    !g_utf8_validate(detail, -1, NULL))
		return NULL;
	char *written = g_utf8_normalize(detail, -1, G_NORMALIZE_NFC);
	char *stored = style == 0 ? NULL : lmtp_name_stored(written, style);

	if (stored == NULL)
		return written;
	g_free(written);
	return stored;
}

/* Returns the address for Delivered-To and Sieve, for g_free(). The original of a bound address may
 * be an alias, or may now belong to another account. */
static char *delivery_address(const struct lmtp_session *s, const struct resolved_account *a)
{
	const struct config *c = front_config(s->dialog.client.front);
	char *written = g_strndup(s->lookup.address.at, s->lookup.address.bytes);

	if (!s->lookup.is_bound || account_has_address(c, a->row, written))
		return written;
	char *own = account_address(c, a->name, a->detail), *quoted = lmtp_quote_address(own);

	g_free(own);
	g_free(written);
	return quoted;
}

static struct lmtp_recipient *new_recipient(const struct lmtp_session *s,
					    const struct resolved_account *a, bool is_alias)
{
	const struct rcpt_lookup *l = &s->lookup;
	unsigned style = account_names(s->dialog.client.front, a->row->names);
	char *folder = folder_of(s, a->detail, style);
	char *address = delivery_address(s, a);
	struct lmtp_recipient *r = lmtp_recipient_new(span_str(address), a, is_alias, folder);

	g_free(address);
	g_free(folder);
	lmtp_recipient_set_bound(r, l->is_bound);
	lmtp_recipient_set_names(r, style);
	lmtp_recipient_set_original(r, buf_span(&l->original));
	return r;
}

/* A full account is accepted all the same, since clients take a 552 here for too many recipients
 * (RFC 5321 4.5.3.1.10), and refused after the message. */
static void add_recipient(struct lmtp_session *s, const struct resolved_account *a,
			  struct lmtp_recipient *r)
{
	s->has_short_names = strchr(a->key, '@') == NULL;
	if (a->has_entry && !a->is_full && reads_scripts(s))
		g_array_append_val(s->lookup.with_scripts, s->recipient_count);
	if (s->recipient_count == s->recipient_capacity) {
		size_t capacity = s->recipient_capacity == 0 ? 4 : 2 * s->recipient_capacity;
		s->recipients =
			mem_resize(s->recipients, capacity, sizeof(struct lmtp_recipient *));
		s->recipient_capacity = capacity;
	}
	s->recipients[s->recipient_count++] = r;
}

static void take_accounts(struct lmtp_session *s, const struct resolution *r)
{
	struct rcpt_lookup *l = &s->lookup;

	l->reached = g_array_new(FALSE, FALSE, sizeof(size_t));
	l->with_scripts = g_array_new(FALSE, FALSE, sizeof(size_t));
	for (size_t i = 0; i < r->account_count; i++) {
		struct lmtp_recipient *reached = new_recipient(s, &r->accounts[i], r->is_alias);
		size_t at = 0;

		while (at < s->recipient_count &&
		       strcmp(lmtp_recipient_account(s->recipients[at]), r->accounts[i].key) != 0)
			at++;
		if (at == s->recipient_count)
			add_recipient(s, &r->accounts[i], reached);
		else
			lmtp_recipient_merge(s->recipients[at], reached);
		g_array_append_val(l->reached, at);
	}
	if (s->recipient_count > LMTP_RECIPIENTS_MAX) {
		refuse(s, "452 4.5.3", "too many recipients", NULL, "too many recipients");
		return;
	}
	if (r->outside_count > 0)
		log_warn("the MTA has not expanded an alias, so its outside targets get no copy",
			 LOG_SESSION(s->dialog.id), LOG_SPAN("recipient", buf_span(&l->address)));
	read_scripts(s);
}

static void on_resolved(void *data, const struct resolution *r)
{
	struct lmtp_session *s = lmtp_session_of(data);

	s->lookup.resolver = NULL;
	if (r->status == RESOLVER_UNKNOWN)
		refuse(s, r->code, r->text, "recipient-unknown", r->why);
	else if (r->status == RESOLVER_UNAVAILABLE)
		refuse(s, r->code, r->text, "recipient-deferred", r->why);
	else if (r->status == RESOLVER_REFUSED)
		refuse(s, r->code, r->text, NULL, r->why);
	else if (r->account_count == 0)
		refuse(s, "550 5.1.6", "the alias leads only to outside addresses", NULL,
		       "the MTA has not expanded an alias with outside targets");
	else
		take_accounts(s, r);
}

static char *name_of(struct span address)
{
	struct buf name = { 0 };
	char *copy = account_name_normalise(address, &name) == OK ? g_strndup(name.at, name.bytes)
								  : NULL;

	buf_free(&name);
	return copy;
}

/* Returns whether the MTA has accepted the message after asking the policy service. Postfix names
 * its client (XFORWARD) when it delivers from its queue, but not when it verifies an address. */
static bool is_queued(const struct lmtp_session *s)
{
	const struct config *c = front_config(s->dialog.client.front);

	return s->lookup.is_bound || (s->client_address.bytes > 0 && c != NULL &&
				      (c->mta.policy.count > 0 || c->mta.policy_socket != NULL));
}

/* Like the MTA's other lookups, RCPT does not wait for a long outage (O12). */
static void start_resolver(struct dialog *d)
{
	struct lmtp_session *s = lmtp_session_of(d);
	struct rcpt_lookup *l = &s->lookup;
	const struct resolver_query q = {
		.purpose = RESOLVE_RECIPIENT,
		.local = buf_span(&l->local),
		.domain = buf_span(&l->domain),
		.room_for = s->size,
		.is_queued = is_queued(s),
		.entry = reads_scripts(s) ? SCRIPT_LIST_ENTRY : NULL,
		.or_entries = sending_entries(s),
	};
	uint64_t outer = front_set_command(d->client.front, ROUTER_IMPATIENT_COMMAND);

	dialog_wait(d);
	l->resolver = resolver_start(d->client.front, &q, on_resolved, s);
	(void)front_set_command(d->client.front, outer);
}

/* Returns the loop on which the first recipient's lookup and delivery probably need no other, or
 * NULL to stay. A wrong guess, as for an alias, costs only the move. */
static struct loop *loop_for_recipient(const struct lmtp_session *s)
{
	const char *name = s->lookup.name;

	if (s->recipient_count > 0 || name == NULL)
		return NULL;
	char *key = g_strndup(name, strcspn(name, s->has_short_names ? "@" : ""));
	struct loop *to = dialog_better_loop(&s->dialog, key);

	g_free(key);
	return to;
}

static void look_up(struct lmtp_session *s, const struct lmtp_command *c)
{
	struct rcpt_lookup *l = &s->lookup;
	const struct lmtp_filters *f = &lmtp_of(s)->filters;
	struct bound_address bound;

	l->lacks_sieve =
		f->sieve == NULL && f->peer_has_sieve != NULL && f->peer_has_sieve(f->server, true);
	lmtp_put_local(&l->local, &c->address);
	buf_put_span(&l->domain, c->address.domain);
	l->is_bound = bound_address_parse(buf_span(&l->local), c->address.domain,
					  dialog_arena(&s->dialog), &bound);
	buf_put_span(&l->address, l->is_bound ? span_str(bound.original) : c->address.whole);
	if (l->is_bound)
		buf_puts(&l->original, bound.original);
	else
		lmtp_put_original(&l->original, c->original);
	l->name = name_of(buf_span(&l->address));
	l->first_new = s->recipient_count;
	l->script_bytes = s->script_bytes;
	struct loop *to = loop_for_recipient(s);

	if (to != NULL)
		dialog_move(&s->dialog, to, start_resolver);
	else
		start_resolver(&s->dialog);
}

void lmtp_run_rcpt(struct lmtp_session *s, const struct lmtp_command *c)
{
	if (!s->in_mail)
		lmtp_reply(s, "503 5.5.1 send MAIL first");
	else if (s->delivery != NULL)
		lmtp_reply(s, "503 5.5.1 message transfer already started");
	else if (lmtp_replies_count(s->replies) >= LMTP_RECIPIENTS_MAX)
		lmtp_reply(s, "452 4.5.3 too many recipients");
	else
		look_up(s, c);
}
