/* mta_lookup.c: Postfix's socketmap protocol, with the maps domains, mailboxes, aliases,
 * recipients, destinations, targets, senders, hosted, authors and forged.
 *
 * Postfix sends a socketmap only the whole address, so delimiters and catch-alls are resolved here.
 *
 * The MTA routes each target of an alias as a new recipient. An account is therefore returned only
 * by an address that leads back to it. If one account has no such address, the alias itself is
 * returned in place of all accounts, and LMTP expands it. The map recipients returns bound
 * addresses instead, which always lead to their accounts. The map destinations also returns forward
 * addresses for outside targets, and the map targets reverses those. */
#include "server/addresses/account_address.h"
#include "server/addresses/bound_address.h"
#include "server/addresses/forward_address.h"
#include "server/addresses/sender_check.h"
#include "server/addresses/sender_rule.h"
#include "server/auth/account_name.h"
#include "server/auth/mail_name.h"
#include "server/config/config.h"
#include "server/directory/domain_find.h"
#include "server/mta/mta_forwards.h"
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
	const char *author_domain; /* in the dialog's arena, as are the next three */
	const char *login, *author;
	const char *ancestor; /* of author_domain, or that domain itself */

	/* For the map aliases. The memory is the dialog's arena. */
	struct span key;
	bool wants_forward_addresses;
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

static bool is_one_line(struct span text)
{
	for (size_t i = 0; i < text.bytes; i++)
		if (text.at[i] == '\0' || text.at[i] == '\r' || text.at[i] == '\n')
			return false;
	return true;
}

/* The session may be gone afterwards. */
static void answer_lookup(struct lookup_session *s, enum mta_outcome outcome, struct span text)
{
	static const char *const words[MTA_OUTCOMES] = {
		[MTA_ACCEPTED] = "OK ",   [MTA_REFUSED] = "NOTFOUND ", [MTA_UNAVAILABLE] = "TEMP ",
		[MTA_DEFERRED] = "TEMP ", [MTA_INVALID] = "PERM ",
	};
	struct buf *out = dialog_out(&s->dialog);

	assert(words[outcome] != NULL);
	/* Some maps repeat their key, which is no address then. */
	if (outcome == MTA_ACCEPTED && !is_one_line(text)) {
		outcome = MTA_REFUSED;
		text = span_str("");
	}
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

/* The map has a result if the verdict is `wanted`. */
static void answer_author_check(struct lookup_session *s, enum sender_verdict verdict,
				enum sender_verdict wanted)
{
	s->author_check = NULL;
	if (verdict == SENDER_UNAVAILABLE)
		answer_lookup(s, MTA_UNAVAILABLE, span_str("the sender cannot be verified now"));
	else if (verdict == wanted)
		answer_lookup(s, MTA_ACCEPTED, span_str(s->author_domain));
	else
		answer_lookup(s, MTA_REFUSED, span_str(""));
}

static void on_author_checked(void *data, enum sender_verdict verdict)
{
	answer_author_check(lookup_session_of(data), verdict, SENDER_ALLOWED);
}

/* Splits the key at its first slash, and returns the rest. Sets s->login to the normalized name,
 * which may be empty, or to NULL if it is invalid. */
static struct span take_login(struct lookup_session *s)
{
	const char *slash = s->key.bytes == 0 ? NULL : memchr(s->key.at, '/', s->key.bytes);
	struct buf name = { 0 };

	s->login = NULL;
	if (slash == NULL)
		return span_str("");
	struct span login = span_of(s->key.at, (size_t)(slash - s->key.at));

	if (login.bytes == 0)
		s->login = "";
	else if (account_name_normalise(login, &name) == 0)
		s->login = arena_strdup(dialog_arena(&s->dialog), buf_span(&name));
	buf_free(&name);
	return span_of(slash + 1, s->key.bytes - login.bytes - 1);
}

/* The key is a login, a slash, and the value of a From field. The result is the domain that may
 * sign. The login is empty for a message whose author this server has already checked. */
static void start_author_lookup(struct lookup_session *s)
{
	char *author = sender_of_field(take_login(s));

	s->author_domain =
		author == NULL ? NULL : domain_of_address(dialog_arena(&s->dialog), author);
	if (s->author_domain == NULL || s->login == NULL)
		on_author_checked(s, SENDER_DENIED);
	else if (s->login[0] == '\0')
		on_author_checked(s, SENDER_ALLOWED);
	else
		s->author_check = sender_check_start(s->dialog.client.front, s->login, author,
						     on_author_checked, s);
	g_free(author);
}

/* ---- forged ---- */

static void on_foreign_author_checked(void *data, enum sender_verdict verdict)
{
	answer_author_check(lookup_session_of(data), verdict, SENDER_DENIED);
}

static bool is_own_domain(const struct lookup_session *s, const char *domain)
{
	const struct config *c = front_config(s->dialog.client.front);

	return strchr(s->login, '@') == NULL ? sender_domain_is_local(c, domain)
					     : idna_same(domain, sender_domain_of(c, s->login));
}

static void examine_ancestor(struct lookup_session *s);

static void on_ancestor_resolved(void *data, const struct resolution *r)
{
	struct lookup_session *s = lookup_session_of(data);
	const char *dot = strchr(s->ancestor, '.');

	s->resolver = NULL;
	if (r->status == RESOLVED) {
		s->author_check = sender_check_start(s->dialog.client.front, s->login, s->author,
						     on_foreign_author_checked, s);
	} else if (r->status == RESOLVER_UNKNOWN) {
		s->ancestor = dot == NULL ? NULL : dot + 1;
		examine_ancestor(s);
	} else {
		answer_without_result(s, r);
	}
}

static void examine_ancestor(struct lookup_session *s)
{
	if (s->ancestor == NULL || is_own_domain(s, s->ancestor)) {
		answer_lookup(s, MTA_REFUSED, span_str(""));
		return;
	}
	const struct resolver_query q = { .purpose = RESOLVE_DOMAIN,
					  .domain = span_str(s->ancestor) };

	s->resolver = resolver_start(s->dialog.client.front, &q, on_ancestor_resolved, s);
}

/* The key is a login, a slash and an address. The result is the domain of the address, if that is
 * in or below another hosted domain, and the account may not use the address. */
static void start_forgery_lookup(struct lookup_session *s)
{
	struct arena *arena = dialog_arena(&s->dialog);

	s->author = arena_strdup(arena, take_login(s));
	if (s->login == NULL || s->login[0] == '\0') {
		answer_lookup(s, MTA_INVALID, span_str("the key has no valid login"));
		return;
	}
	const char *rest = strrchr(s->author, '@');

	/* An invalid label, such as one with an underscore, does not hide the domain above it. */
	for (s->author_domain = NULL; rest != NULL && s->author_domain == NULL;
	     rest = strchr(rest + 1, '.'))
		s->author_domain = domain_normalise(arena, rest + 1);
	s->ancestor = s->author_domain;
	examine_ancestor(s);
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

/* Returns the address of an outside target in the arena. Exim cannot route a domain in UTF-8. */
static const char *routable_address(struct lookup_session *s, const struct resolution *r, size_t i)
{
	struct arena *arena = dialog_arena(&s->dialog);
	char *ascii = idna_address_to_ascii(r->outside[i]);
	struct forward_address forward = { .target = arena_strdup(arena, span_str(ascii)) };

	g_free(ascii);
	if (s->wants_forward_addresses)
		forward.alias = mta_forwards_alias(arena_strdup(arena, s->key), r, arena);
	return forward.alias != NULL ? forward_address_text(&forward, arena) : forward.target;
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
			(struct alias_target){ routable_address(s, r, i), NULL };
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
		put_list_item(list, span_str(routable_address(s, r, i)));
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

static void answer_target(struct lookup_session *s)
{
	struct forward_address forward;

	if (forward_address_parse(s->key, dialog_arena(&s->dialog), &forward))
		answer_lookup(s, MTA_ACCEPTED, span_str(forward.target));
	else
		answer_lookup(s, MTA_REFUSED, span_str(""));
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

	s->wants_forward_addresses =
		span_is(map, "destinations") && front_config(front)->sending.limits_smtp;
	dialog_wait(&s->dialog);
	if (span_is(map, "domains") || span_is(map, "hosted"))
		s->resolver = resolver_start(front, &of_domain, on_domain_resolved, s);
	else if (span_is(map, "authors"))
		start_author_lookup(s);
	else if (span_is(map, "forged"))
		start_forgery_lookup(s);
	else if (span_is(map, "targets"))
		answer_target(s);
	else if (!span_is(map, "mailboxes") && !span_is(map, "aliases") &&
		 !span_is(map, "recipients") && !span_is(map, "destinations") &&
		 !span_is(map, "senders"))
		answer_lookup(
			s, MTA_INVALID,
			span_str("unknown map; use domains, mailboxes, aliases, recipients, "
				 "destinations, targets, senders, hosted, authors or forged"));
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
