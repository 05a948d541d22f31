/* mta_lookup.c: Postfix's socketmap protocol, with the maps domains, mailboxes, aliases,
 * recipients, senders, hosted and authors.
 *
 * Postfix sends a socketmap only the whole address, so delimiters and catch-alls are resolved here.
 *
 * The MTA routes each target of an alias as a new recipient. An account is therefore returned only
 * by an address that leads back to it. If one account has no such address, the alias itself is
 * returned in place of all accounts, and LMTP expands it. The map recipients returns bound
 * addresses instead, which always lead to their accounts. */
#include "server/auth/account_address.h"
#include "server/auth/account_name.h"
#include "server/auth/bound_address.h"
#include "server/auth/mail_name.h"
#include "server/auth/sender_check.h"
#include "server/auth/sender_rule.h"
#include "server/directory/domain_find.h"
#include "server/mta/mta_private.h"
#include "server/mta/mta_recipient.h"
#include "storage/base/idna.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

enum { ANSWER_MAX_BYTES = 100000 }; /* Postfix's limit */

/* Postfix looks up each target of an alias again, and would defer the whole message if that failed
 * for a suspended one. */
static const struct resolver_query for_expansion = { .keeps_deferred = true };

struct lookup_session {
	struct dialog dialog; /* first */
	struct resolver *resolver;
	struct mta_recipient recipient;
	struct sender_check *author_check;
	const char *author_domain; /* in the dialog's arena */

	/* For the map aliases. The memory is the dialog's arena. */
	struct span key;
	struct alias_target {
		const char *address;
		const char *account_key; /* NULL for an outside address */
	} * targets;                     /* the accounts come first */
	size_t target_count, account_count;
	size_t verified; /* accounts whose address is known to lead to them */
};

static struct lookup_session *lookup_session_of(void *data)
{
	struct dialog *d = data;

	assert(d->service->protocol == &mta_lookup_protocol);
	return (struct lookup_session *)d;
}

/* ---- answers ---- */

/* The session may be gone afterwards. */
static void answer_lookup(struct lookup_session *s, enum mta_outcome outcome, struct span text)
{
	static const char *const words[MTA_OUTCOMES] = {
		[MTA_ACCEPTED] = "OK ",   [MTA_REFUSED] = "NOTFOUND ", [MTA_UNAVAILABLE] = "TEMP ",
		[MTA_DEFERRED] = "TEMP ", [MTA_INVALID] = "PERM ",
	};
	struct buf *out = dialog_out(&s->dialog);

	assert(words[outcome] != NULL);
	if (strlen(words[outcome]) + text.bytes > ANSWER_MAX_BYTES) {
		outcome = MTA_UNAVAILABLE;
		text = span_str("the result is too long");
	}
	mta_count(&s->dialog, outcome);
	buf_printf(out, "%zu:%s", strlen(words[outcome]) + text.bytes, words[outcome]);
	buf_put_span(out, text);
	buf_putc(out, ',');
	dialog_go_on(&s->dialog);
}

/* Answers for a resolution that has nothing for the map. */
static void answer_without_result(struct lookup_session *s, const struct resolution *r)
{
	if (r->status == RESOLVER_UNAVAILABLE)
		answer_lookup(s, MTA_UNAVAILABLE, span_str(r->why));
	else if (r->status == RESOLVER_REFUSED && r->code[0] == '4')
		answer_lookup(s, MTA_DEFERRED, span_str(r->why));
	else
		answer_lookup(s, MTA_REFUSED, span_str(""));
}

static void put_list_item(struct buf *list, struct span item)
{
	if (list->bytes > 0)
		buf_putc(list, ',');
	buf_put_span(list, item);
}

/* ---- domains, mailboxes and senders ---- */

static void on_domain_resolved(void *data, const struct resolution *r)
{
	struct lookup_session *s = lookup_session_of(data);

	s->resolver = NULL;
	if (r->status == RESOLVED)
		answer_lookup(s, MTA_ACCEPTED, s->key);
	else
		answer_without_result(s, r);
}

static void on_accounts_resolved(void *data, const struct resolution *r)
{
	struct lookup_session *s = lookup_session_of(data);
	struct buf names = { 0 };

	s->resolver = NULL;
	for (size_t i = 0; r->status == RESOLVED && i < r->account_count; i++)
		put_list_item(&names, span_str(r->accounts[i].name));
	if (names.bytes > 0)
		answer_lookup(s, MTA_ACCEPTED, buf_span(&names));
	else
		answer_without_result(s, r);
	buf_free(&names);
}

/* ---- authors ---- */

static void on_author_checked(void *data, enum sender_verdict verdict)
{
	struct lookup_session *s = lookup_session_of(data);

	s->author_check = NULL;
	if (verdict == SENDER_ALLOWED)
		answer_lookup(s, MTA_ACCEPTED, span_str(s->author_domain));
	else if (verdict == SENDER_DENIED)
		answer_lookup(s, MTA_REFUSED, span_str(""));
	else
		answer_lookup(s, MTA_UNAVAILABLE, span_str("the sender cannot be verified now"));
}

/* The key is a login, a slash, and the value of a From field. The result is the domain that may
 * sign. The login is empty for a message whose author this server has already checked. */
static void start_author_lookup(struct lookup_session *s)
{
	struct arena *arena = dialog_arena(&s->dialog);
	const char *slash = s->key.bytes == 0 ? NULL : memchr(s->key.at, '/', s->key.bytes);
	struct span login = span_of(s->key.at, slash == NULL ? 0 : (size_t)(slash - s->key.at));
	char *author =
		slash == NULL ? NULL
			      : sender_of_field(span_of(slash + 1, s->key.bytes - login.bytes - 1));
	struct buf name = { 0 };

	s->author_domain = author == NULL ? NULL : domain_of_address(arena, author);
	if (s->author_domain != NULL && login.bytes == 0)
		on_author_checked(s, SENDER_ALLOWED);
	else if (s->author_domain == NULL || account_name_normalise(login, &name) != 0)
		on_author_checked(s, SENDER_DENIED);
	else
		s->author_check = sender_check_start(s->dialog.client.front,
						     arena_strdup(arena, buf_span(&name)), author,
						     on_author_checked, s);
	buf_free(&name);
	g_free(author);
}

/* ---- aliases ---- */

static void answer_targets(struct lookup_session *s)
{
	bool is_verified = s->verified == s->account_count;
	struct buf list = { 0 };

	if (!is_verified)
		put_list_item(&list, s->key);
	for (size_t i = is_verified ? 0 : s->account_count; i < s->target_count; i++)
		put_list_item(&list, span_str(s->targets[i].address));
	answer_lookup(s, MTA_ACCEPTED, buf_span(&list));
	buf_free(&list);
}

static void verify_next_target(struct lookup_session *s);

static void on_target_resolved(void *data, const struct resolution *r)
{
	struct lookup_session *s = lookup_session_of(data);

	if (r->status == RESOLVER_UNAVAILABLE) {
		answer_without_result(s, r);
	} else if (r->status == RESOLVED && r->account_count == 1 && r->outside_count == 0 &&
		   strcmp(r->accounts[0].key, s->targets[s->verified].account_key) == 0) {
		s->verified++;
		verify_next_target(s);
	} else {
		answer_targets(s);
	}
}

static void verify_next_target(struct lookup_session *s)
{
	if (s->verified < s->account_count &&
	    mail_address_is_plain(s->targets[s->verified].address))
		mta_recipient_start(&s->recipient, s->dialog.client.front,
				    span_str(s->targets[s->verified].address), &for_expansion,
				    on_target_resolved, s);
	else
		answer_targets(s);
}

/* Returns the address in the arena. Exim cannot route a domain in UTF-8. */
static const char *routable_address(struct lookup_session *s, const char *address)
{
	char *ascii = idna_address_to_ascii(address);
	const char *copy = arena_strdup(dialog_arena(&s->dialog), span_str(ascii));

	g_free(ascii);
	return copy;
}

/* Returns the account's address in the arena. `detail` may be NULL. */
static const char *address_of_target(struct lookup_session *s, const char *name, const char *detail)
{
	char *address = account_address(front_config(s->dialog.client.front), name, detail);
	const char *copy = arena_strdup(dialog_arena(&s->dialog), span_str(address));

	g_free(address);
	return copy;
}

static void on_alias_resolved(void *data, const struct resolution *r)
{
	struct lookup_session *s = lookup_session_of(data);
	struct arena *arena = dialog_arena(&s->dialog);

	if (r->status != RESOLVED || !r->is_alias) {
		answer_without_result(s, r);
		return;
	}
	if (r->is_deferred) {
		answer_lookup(s, MTA_DEFERRED, span_str(r->why));
		return;
	}
	s->verified = 0;
	s->account_count = r->account_count;
	s->target_count = r->account_count + r->outside_count;
	s->targets = arena_alloc(arena, s->target_count * sizeof(*s->targets));
	for (size_t i = 0; i < r->account_count; i++)
		s->targets[i] =
			(struct alias_target){ address_of_target(s, r->accounts[i].name,
								 r->accounts[i].detail),
					       arena_strdup(arena, span_str(r->accounts[i].key)) };
	for (size_t i = 0; i < r->outside_count; i++)
		s->targets[r->account_count + i] =
			(struct alias_target){ routable_address(s, r->outside[i]), NULL };
	verify_next_target(s);
}

/* ---- recipients ---- */

/* Returns false if an address or the whole list is too long. */
static bool put_bound_targets(struct lookup_session *s, const struct resolution *r,
			      struct buf *list)
{
	const char *original = arena_strdup(dialog_arena(&s->dialog), s->key);

	for (size_t i = 0; i < r->account_count; i++) {
		const struct resolved_account *a = &r->accounts[i];
		const struct bound_address bound = { a->key, a->id, a->detail, original };

		if (i > 0)
			buf_putc(list, ',');
		if (!bound_address_put(list, &bound, address_of_target(s, a->name, NULL)))
			return false;
	}
	for (size_t i = 0; i < r->outside_count; i++)
		put_list_item(list, span_str(routable_address(s, r->outside[i])));
	return strlen("OK ") + list->bytes <= ANSWER_MAX_BYTES;
}

/* Before the cluster is finalized, an older release may have to deliver the message. */
static void on_recipient_resolved(void *data, const struct resolution *r)
{
	struct lookup_session *s = lookup_session_of(data);
	struct buf list = { 0 };

	if (r->status == RESOLVED &&
	    router_knows(front_router(s->dialog.client.front), FEATURE_BOUND_ADDRESS) &&
	    put_bound_targets(s, r, &list))
		answer_lookup(s, MTA_ACCEPTED, buf_span(&list));
	else
		on_alias_resolved(s, r);
	buf_free(&list);
}

/* ---- the dialog ---- */

static void start_lookup(struct lookup_session *s, struct span map)
{
	struct front *front = s->dialog.client.front;
	struct buf local = { 0 };
	struct span domain = mta_split_address(s->key, &local);
	const struct resolver_query of_domain = { .purpose = RESOLVE_DOMAIN,
						  .domain = span_is(map, "hosted") ? domain
										   : s->key };
	const struct resolver_query of_sender = { .purpose = RESOLVE_SENDER,
						  .local = buf_span(&local),
						  .domain = domain };
	bool is_address = local.bytes > 0 && domain.bytes > 0;

	dialog_wait(&s->dialog);
	if (span_is(map, "domains") || span_is(map, "hosted"))
		s->resolver = resolver_start(front, &of_domain, on_domain_resolved, s);
	else if (span_is(map, "authors"))
		start_author_lookup(s);
	else if (!span_is(map, "mailboxes") && !span_is(map, "aliases") &&
		 !span_is(map, "recipients") && !span_is(map, "senders"))
		answer_lookup(s, MTA_INVALID,
			      span_str("unknown map; use domains, mailboxes, aliases, recipients, "
				       "senders, hosted or authors"));
	else if (!is_address)
		answer_lookup(s, MTA_REFUSED, span_str(""));
	else if (span_is(map, "senders"))
		s->resolver = resolver_start(front, &of_sender, on_accounts_resolved, s);
	else if (span_is(map, "mailboxes"))
		mta_recipient_start(&s->recipient, front, s->key, &(struct resolver_query){ 0 },
				    on_accounts_resolved, s);
	else
		mta_recipient_start(
			&s->recipient, front, s->key, &for_expansion,
			span_is(map, "aliases") ? on_alias_resolved : on_recipient_resolved, s);
	buf_free(&local);
}

static bool take_lookup(struct dialog *d, struct span in)
{
	struct lookup_session *s = lookup_session_of(d);
	struct mta_lookup_request r;
	size_t used;
	enum mta_parsed parsed = mta_parse_lookup(in, &r, &used);

	if (parsed == MTA_INCOMPLETE)
		return false;
	if (parsed == MTA_MALFORMED) {
		mta_close_malformed(d);
		return true;
	}
	conn_consume(d->conn, used);
	s->key = arena_copy(dialog_arena(d), r.key);
	start_lookup(s, r.map);
	return true;
}

static void on_lookup_closed(struct dialog *d, enum conn_end why)
{
	struct lookup_session *s = lookup_session_of(d);

	(void)why;
	resolver_drop(&s->resolver);
	sender_check_drop(&s->author_check);
	mta_recipient_drop(&s->recipient);
	dialog_go_on(d);
}

const struct dialog_protocol mta_lookup_protocol = {
	.name = "lookup",
	.session_bytes = sizeof(struct lookup_session),
	.idle_seconds = MTA_IDLE_MAX_SECONDS,
	.is_impatient = true,
	.greet = mta_greet_silently,
	.take = take_lookup,
	.closed = on_lookup_closed,
};
