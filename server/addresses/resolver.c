/* resolver.c: works through a queue of addresses, one read at a time. The queue begins with the
 * queried address, and each alias appends its targets.
 *
 * An account that is found under its whole address needs no domain row, so its mail does not depend
 * on the partition of its domain. */
#include "server/addresses/resolver.h"

#include "server/addresses/address_owner.h"
#include "server/addresses/bound_address.h"
#include "server/addresses/forward_address.h"
#include "server/addresses/recipient_names.h"
#include "server/addresses/sender_rule.h"
#include "server/auth/account_name.h"
#include "server/auth/auth.h"
#include "server/auth/mail_name.h"
#include "server/auth/newcomer.h"
#include "server/auth/userdb_follow.h"
#include "server/config/config.h"
#include "server/directory/domain_find.h"
#include "server/front/name_read.h"
#include "storage/base/account_row.h"
#include "storage/base/err.h"

#include <assert.h>
#include <glib.h>

/* One address in the queue. The strings are in the resolver's arena. */
struct hop {
	const char *address, *local, *domain;
	const char *key; /* of the account that an alias names; NULL: the address decides */
	uint64_t account;
	const char *detail; /* applies unless the address has its own; or NULL */
	unsigned depth;     /* 0: the queried address */
	bool is_target;     /* of an alias or a catch-all, as opposed to a domain alias */
	bool is_suspended;  /* a suspended domain has forwarded it */
	bool is_deferred;   /* likewise, one that defers mail */
	const Tm__DomainRow *mirrored; /* the alias domain whose catch-all is the last resort */
	const char *alias_domain;      /* that has led here; NULL once the directory is asked */
};

struct refusal {
	enum resolver_status status;
	const char *code, *text, *why;
};

static const struct refusal
	unknown = { RESOLVER_UNKNOWN, "550 5.1.1", "no such account", "no such account" },
	unknown_domain = { RESOLVER_UNKNOWN, "550 5.1.1", "no such account",
			   "no such account, and the domain is not in lmtp.domains" },
	dead_alias = { RESOLVER_UNKNOWN, "550 5.1.1", "no such account",
		       "no target of the alias exists" },
	no_partition = { RESOLVER_UNAVAILABLE, "451 4.3.0",
			 "temporary lookup failure, try again later",
			 "the account's partition is unavailable" },
	no_server = { RESOLVER_UNAVAILABLE, "451 4.3.0",
		      "temporary lookup failure, try again later",
		      "the external authentication server gave no reliable answer" },
	replaced = { RESOLVER_REFUSED, "450 4.2.1", "the account is not ready, try again later",
		     "the address is that of a new user, and a former user's account has it" },
	disabled = { RESOLVER_REFUSED, "550 5.2.1", "account disabled", "the account is disabled" },
	deferred = { RESOLVER_REFUSED, "450 4.2.1", "the domain is suspended, try again later",
		     "the domain is suspended" },
	restoring = { RESOLVER_REFUSED, "450 4.2.1",
		      "the account is being restored, try again later",
		      "the account is being restored" },
	restoring_domain = { RESOLVER_REFUSED, "450 4.2.1",
			     "the domain is being restored, try again later",
			     "the domain is being restored" },
	misrouted = { RESOLVER_REFUSED, "450 4.3.5",
		      "Postfix's transport_maps lacks Tidemark's table",
		      "a forward was passed to LMTP; print main.cf again" },
	rejected = { RESOLVER_REFUSED, "550 5.2.1", "the domain is suspended",
		     "the domain is suspended" },
	loop = { RESOLVER_REFUSED, "550 5.4.6", "alias loop", "the aliases form a loop" },
	too_deep = { RESOLVER_REFUSED, "550 5.4.6", "too many nested aliases",
		     "the aliases are nested too deeply" },
	too_wide = { RESOLVER_REFUSED, "550 5.5.3", "the alias has too many targets",
		     "the alias has too many targets" };

typedef void resolver_step(struct resolver *r);

struct resolver {
	struct front *front;
	struct arena arena;
	struct resolver_query query; /* without the address */
	resolver_then *then;         /* NULL: it was dropped while an external server was asked */
	void *data;
	uint64_t command_ms; /* front_command() */
	struct loop_deferred start;
	struct ask *ask;     /* with a read in flight or a callback running; or NULL */
	bool is_callers_ask; /* resolver_ask() */
	bool asks_server;

	struct hop *queue;
	size_t queued, taken;
	GHashTable *seen; /* "KIND NAME" for aliases, catch-alls, accounts and outside addresses */

	/* The address that is being resolved. */
	struct hop hop;
	struct recipient_names names;
	size_t name_at;
	const Tm__ReadFrame *match; /* the account or alias with this name */
	const char *match_detail;   /* while the userdb is asked about that account */
	bool asks_directory;        /* the names are tried as users' further addresses */
	bool has_asked_server;      /* about this name */
	bool has_asked_userdb;
	bool has_heir; /* another user has taken over the address of a removed one */
	bool has_domain;
	const Tm__DomainRow *domain; /* NULL: it is not added */
	resolver_step *after_domain;

	struct resolution result;
	struct resolved_account *accounts;
	const char **outside, **dead_ends;
	bool has_active_account;       /* one whose mail is not deferred */
	const struct refusal *refusal; /* applies if nothing is found */
};

/* ---- the end ---- */

static void resolver_free(struct resolver *r)
{
	recipient_names_free(&r->names);
	g_hash_table_destroy(r->seen);
	arena_free(&r->arena);
	g_free(r);
}

/* `refusal` is NULL for success. */
static void finish(struct resolver *r, const struct refusal *refusal)
{
	r->result.accounts = r->accounts;
	r->result.outside = r->outside;
	r->result.dead_ends = r->dead_ends;
	if (refusal == &rejected && r->query.is_queued)
		refusal = &deferred;
	if (refusal != NULL) {
		r->result.status = refusal->status;
		r->result.code = refusal->code;
		r->result.text = refusal->text;
		r->result.why = refusal->why;
		r->result.account_count = r->result.outside_count = 0;
	}
	uint64_t outer = front_set_command(r->front, r->command_ms);

	r->then(r->data, &r->result);
	(void)front_set_command(r->front, outer);
	resolver_free(r);
}

/* ---- helpers ---- */

static char *copy_text(struct resolver *r, struct span text)
{
	return arena_strdup(&r->arena, text.bytes == 0 ? span_str("") : text);
}

static char *join(struct resolver *r, const char *first, const char *between, const char *last)
{
	char *joined = g_strconcat(first, between, last, NULL);
	char *copy = copy_text(r, span_str(joined));

	g_free(joined);
	return copy;
}

/* Returns true the first time that it is called for a kind and a name. */
static bool is_new(struct resolver *r, const char *kind, const char *name)
{
	return g_hash_table_add(r->seen, join(r, kind, " ", name));
}

static struct ask *ask_of(struct resolver *r)
{
	if (r->ask == NULL) {
		r->ask = ask_new(front_loop(r->front));
		ask_for_command(r->ask, r->command_ms);
	}
	return r->ask;
}

static bool is_for_sender(const struct resolver *r)
{
	return r->query.purpose == RESOLVE_SENDER;
}

static bool is_listed(const struct resolver *r)
{
	const struct config *c = front_config(r->front);

	return c != NULL && c->delivery.domains.count > 0 &&
	       mail_domains_has(&(struct mail_domains){ .at = c->delivery.domains.at,
							.count = c->delivery.domains.count },
				span_str(r->hop.domain));
}

static bool needs_whole_address(const struct resolver *r)
{
	const struct config *c = front_config(r->front);

	return c != NULL && c->delivery.recipients == CONFIG_RECIPIENTS_WHOLE_ADDRESS;
}

/* An empty lmtp.domains stands for every domain that the MTA delivers, but not for the targets of
 * aliases: joe@gmail.example must not reach the account joe. */
static bool allows_short_names(const struct resolver *r)
{
	const struct config *c = front_config(r->front);

	if (is_for_sender(r))
		return sender_domain_is_local(c, r->hop.domain);
	if (needs_whole_address(r))
		return false;
	return r->hop.domain[0] == '\0' || is_listed(r) ||
	       (r->hop.depth == 0 && r->query.purpose == RESOLVE_RECIPIENT &&
		(c == NULL || c->delivery.domains.count == 0));
}

static bool is_served(const struct resolver *r)
{
	assert(r->has_domain);
	return r->domain != NULL || r->hop.domain[0] == '\0' || is_listed(r);
}

static bool is_domain_suspended(const struct resolver *r)
{
	return r->domain != NULL && r->domain->suspension != TM__SUSPENSION__NOT_SUSPENDED;
}

static struct name_query row_query(const struct resolver *r, const char *name)
{
	return (struct name_query){ .name = name,
				    .room_for = r->query.room_for,
				    .entry = r->query.entry,
				    .or_entries = r->query.or_entries };
}

/* ---- the domain ---- */

static void take_domain(struct resolver *r, const Tm__DomainRow *row)
{
	r->has_domain = true;
	r->domain = domain_is_added(row) ? arena_copy_message(&r->arena, &row->base) : NULL;
	r->after_domain(r);
}

static void on_domain(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row)
{
	(void)a;
	if (outcome == TM__OUTCOME__DONE)
		take_domain(data, row);
	else
		finish(data, &no_partition);
}

/* Continues with `next` when r->domain is known. */
static void with_domain(struct resolver *r, resolver_step *next)
{
	const Tm__DomainRow *row = NULL;

	r->after_domain = next;
	if (r->has_domain)
		next(r);
	else if (r->hop.domain[0] == '\0' || domain_cached(r->front, r->hop.domain, &row))
		take_domain(r, row);
	else
		domain_find(ask_of(r), r->hop.domain, on_domain, r);
}

/* ---- results ---- */

static void next_hop(struct resolver *r);

/* Keeps the most specific reason. A deferral always wins, so that no copy is lost. */
static void note_refusal(struct resolver *r, const struct refusal *why)
{
	if (r->refusal == NULL || r->refusal->status == RESOLVER_UNKNOWN || why == &deferred ||
	    why == &restoring_domain)
		r->refusal = why;
}

static void dead_end(struct resolver *r, const struct refusal *why)
{
	note_refusal(r, why);
	if (r->hop.is_target) {
		r->dead_ends = arena_more(&r->arena, r->dead_ends, r->result.dead_end_count,
					  sizeof(*r->dead_ends));
		r->dead_ends[r->result.dead_end_count++] = r->hop.address;
	}
	next_hop(r);
}

/* Returns true if the suspension has ended this hop. A deferred target remains in the result, so
 * that its copy is not lost. */
static bool is_stopped_by(struct resolver *r, Tm__Suspension suspension)
{
	if (suspension == TM__SUSPENSION__NOT_SUSPENDED ||
	    (suspension == TM__SUSPENSION__MAIL_ACCEPTED && !is_for_sender(r)))
		return false;
	if (suspension == TM__SUSPENSION__MAIL_DEFERRED && !is_for_sender(r)) {
		r->hop.is_deferred = true;
		return false;
	}
	dead_end(r, &rejected);
	return true;
}

static void add_outside(struct resolver *r, const char *address)
{
	if (!is_for_sender(r) && is_new(r, "outside", address)) {
		r->outside = arena_more(&r->arena, r->outside, r->result.outside_count,
					sizeof(*r->outside));
		r->outside[r->result.outside_count++] = address;
	}
	next_hop(r);
}

/* Returns true if this hop has ended because the viewer must not learn about `name`, which is its
 * address or its account. */
static bool is_hidden(struct resolver *r, const char *name)
{
	if (r->query.may_examine == NULL || r->query.may_examine(r->query.viewer, name))
		return false;
	add_outside(r, join(r, r->hop.local, "@", r->hop.domain));
	return true;
}

static bool ask_userdb_first(struct resolver *r, const Tm__ReadFrame *f, const char *detail);

static void take_account(struct resolver *r, const Tm__ReadFrame *f, const char *detail)
{
	if (is_hidden(r, account_current_name(f->account)))
		return;
	if (f->account->disabled) {
		dead_end(r, &disabled);
		return;
	}
	if (is_stopped_by(r, f->account->suspended) || ask_userdb_first(r, f, detail))
		return;
	if (f->account->restoring && r->query.purpose != RESOLVE_TARGET && !is_for_sender(r))
		r->hop.is_deferred = true; /* Its filters may still be missing. */
	r->has_active_account = r->has_active_account || !r->hop.is_deferred;
	if (is_new(r, "account", f->account->name)) {
		const Tm__AccountRow *row = arena_copy_message(&r->arena, &f->account->base);

		r->accounts = arena_more(&r->arena, r->accounts, r->result.account_count,
					 sizeof(*r->accounts));
		r->accounts[r->result.account_count++] =
			(struct resolved_account){ .key = row->name,
						   .name = account_current_name(row),
						   .id = { row->id },
						   .detail = detail,
						   .row = row,
						   .is_full = f->outcome == TM__OUTCOME__OVER_QUOTA,
						   .has_entry = f->has_entry };
	}
	next_hop(r);
}

static void take_outside(struct resolver *r)
{
	if (bound_address_occurs_in(r->hop.address))
		dead_end(r, &dead_alias);
	else if (r->hop.is_suspended)
		dead_end(r, &deferred);
	else
		add_outside(r, r->hop.address);
}

/* ---- aliases ---- */

/* Appends an address that the current one leads to. */
static struct hop *enqueue(struct resolver *r, const char *address, const char *detail)
{
	struct resolver_query parts = resolver_query_of(r->query.purpose, address);
	bool is_suspended = is_domain_suspended(r);

	r->result.is_alias = true;
	r->queue = arena_more(&r->arena, r->queue, r->queued, sizeof(*r->queue));
	r->queue[r->queued] = (struct hop){ .address = address,
					    .local = copy_text(r, parts.local),
					    .domain = copy_text(r, parts.domain),
					    .detail = detail,
					    .depth = r->hop.depth + 1,
					    .is_target = true,
					    .is_deferred = r->hop.is_deferred,
					    .is_suspended = r->hop.is_suspended || is_suspended };
	return &r->queue[r->queued++];
}

static const char *local_part_of_alias(struct resolver *r, const char *kind, const char *name)
{
	if (strcmp(kind, "catch-all") == 0)
		return "*";
	return copy_text(r, resolver_query_of(r->query.purpose, name).local);
}

/* Returns true if an alias with `count` targets may be expanded. Otherwise this hop has ended. An
 * alias that is met again adds nothing, so a loop ends there. */
static bool may_expand(struct resolver *r, const char *kind, const char *name, size_t count)
{
	if (r->domain != NULL && is_stopped_by(r, r->domain->suspension))
		return false;
	if (r->hop.is_deferred && !r->hop.is_target) {
		finish(r, &deferred);
	} else if (!is_new(r, kind, name)) {
		/* A catch-all catches its own target if that does not exist. */
		note_refusal(r, strcmp(kind, "catch-all") == 0 ? &dead_alias : &loop);
		next_hop(r);
	} else if (r->hop.depth >= RESOLVER_DEPTH_MAX) {
		finish(r, &too_deep);
	} else if (r->queued - 1 + count > RESOLVER_TARGETS_MAX) {
		finish(r, &too_wide);
	} else {
		if (!r->hop.is_target)
			r->result.first_alias = local_part_of_alias(r, kind, name);
		return true;
	}
	return false;
}

static const char *matched_detail(const struct resolver *r)
{
	size_t base =
		mail_local_base(mail_delimiters(front_config(r->front)), span_str(r->hop.local));
	bool has_own = r->name_at >= r->names.with_detail && r->hop.local[base] != '\0';

	return has_own ? r->hop.local + base + 1 : r->hop.detail;
}

static void expand_alias(struct resolver *r)
{
	const Tm__NameRow *alias = r->match->name_row;

	if (is_for_sender(r) && r->hop.is_target) {
		next_hop(r);
		return;
	}
	if (!may_expand(r, "alias", r->names.at[r->name_at], alias->n_targets))
		return;
	for (size_t i = 0; i < alias->n_targets; i++) {
		const Tm__AliasTarget *t = alias->targets[i];
		struct hop *hop = enqueue(r, t->address,
					  t->detail[0] != '\0' ? t->detail : matched_detail(r));

		hop->key = t->key[0] != '\0' ? t->key : NULL;
		hop->account = t->account;
	}
	next_hop(r);
}

static void expand_domain_alias(struct resolver *r)
{
	const char *address = join(r, r->hop.local, "@", r->domain->alias_of);

	if (!may_expand(r, "mirror", address, 1))
		return;
	struct hop *hop = enqueue(r, address, r->hop.detail);

	hop->is_target = r->hop.is_target;
	hop->alias_domain = r->hop.domain;
	hop->mirrored = r->domain->n_catch_all > 0 ? r->domain : r->hop.mirrored;
	next_hop(r);
}

static void expand_catch_all(struct resolver *r, const Tm__DomainRow *domain)
{
	if (!may_expand(r, "catch-all", domain->name, domain->n_catch_all))
		return;
	for (size_t i = 0; i < domain->n_catch_all; i++)
		(void)enqueue(r, domain->catch_all[i], NULL);
	next_hop(r);
}

/* RFC 5321 4.5.1. An MTA delivers the default target according to /etc/aliases. */
static void expand_postmaster(struct resolver *r)
{
	const struct config *c = front_config(r->front);
	const char *target = c == NULL || c->delivery.postmaster == NULL ? "postmaster@localhost"
									 : c->delivery.postmaster;

	if (!may_expand(r, "postmaster", "postmaster", 1))
		return;
	(void)enqueue(r, copy_text(r, span_str(target)), NULL);
	next_hop(r);
}

static bool ask_directory_first(struct resolver *r, const char *domain);

/* No account and no alias has one of the address's names. */
static void fall_back_on_domain(struct resolver *r)
{
	const Tm__DomainRow *catching =
		r->domain != NULL && r->domain->n_catch_all > 0 ? r->domain : r->hop.mirrored;

	if (r->domain != NULL && r->domain->restoring && r->query.purpose == RESOLVE_RECIPIENT)
		dead_end(r, &restoring_domain); /* The name may not have returned yet. */
	else if (r->domain != NULL && r->domain->alias_of[0] != '\0')
		expand_domain_alias(r);
	else if (ask_directory_first(r, r->asks_directory ? g_steal_pointer(&r->hop.alias_domain)
							  : r->hop.domain))
		return;
	else if (catching != NULL && !is_for_sender(r))
		expand_catch_all(r, catching);
	else if (span_is(span_str(r->hop.local), "postmaster") && is_served(r) && !is_for_sender(r))
		expand_postmaster(r);
	else if (r->hop.is_target && !is_served(r))
		take_outside(r);
	else if (r->hop.is_target)
		dead_end(r, &dead_alias);
	else
		dead_end(r, r->domain != NULL || needs_whole_address(r) || allows_short_names(r)
				    ? &unknown
				    : &unknown_domain);
}

/* ---- the names of one address ---- */

static void read_name(struct resolver *r);
static void ask_directory(struct resolver *r);

static void next_name(struct resolver *r)
{
	r->name_at++;
	r->has_asked_server = r->has_asked_userdb = false;
	if (r->asks_directory && r->name_at < r->names.count)
		ask_directory(r);
	else
		read_name(r);
}

/* Returns true for a name without a domain that only an empty lmtp.domains allows. */
static bool is_unlisted_short_name(const struct resolver *r)
{
	return r->hop.domain[0] != '\0' && !r->has_asked_server &&
	       strchr(r->names.at[r->name_at], '@') == NULL && !is_listed(r);
}

static void on_newcomer(void *data, enum newcomer how, const char *account)
{
	struct resolver *r = data;

	r->asks_server = false;
	if (r->then == NULL) {
		resolver_free(r);
	} else if (how == NEWCOMER_HERE) {
		g_free(r->names.at[r->name_at]);
		r->names.at[r->name_at] = g_strdup(account);
		read_name(r);
	} else if (how == NEWCOMER_UNKNOWN) {
		next_name(r);
	} else {
		finish(r, &no_server);
	}
}

static void on_loop_gone(void *data)
{
	resolver_free(data);
}

/* Returns the external server that may know further accounts, or the new name of one; or NULL. */
static struct users *server_to_ask(const struct resolver *r)
{
	const struct auth *auth = front_options(r->front)->auth;
	struct users *users = auth == NULL ? NULL : newcomer_server(r->front);
	bool may_ask = !r->is_callers_ask && !is_for_sender(r) && !r->has_asked_server;

	return may_ask && users != NULL && users_know(users, USERS_NAME) ? users : NULL;
}

static void ask_about_name(struct resolver *r)
{
	const struct newcomer_asker asker = { on_newcomer, on_loop_gone, r };
	struct users *users = server_to_ask(r);

	r->ask = NULL; /* it ends when its callback returns */
	r->asks_server = r->has_asked_server = true;
	newcomer_find(users, r->front, r->names.at[r->name_at], &asker);
}

static void ask_server(struct resolver *r)
{
	if ((is_unlisted_short_name(r) && r->domain != NULL) || (r->hop.depth > 0 && !is_served(r)))
		next_name(r);
	else
		ask_about_name(r);
}

/* An added domain that lmtp.domains does not list never falls back to names without a domain. */
static void take_match(struct resolver *r)
{
	if (is_unlisted_short_name(r) && r->domain != NULL)
		next_name(r);
	else if (r->match->account != NULL)
		take_account(r, r->match, matched_detail(r));
	else
		expand_alias(r);
}

static void on_name(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct resolver *r = data;
	bool needs_domain = is_unlisted_short_name(r);

	(void)a;
	if (f->account != NULL && !needs_domain) {
		take_account(r, f, matched_detail(r));
	} else if (f->account != NULL || name_row_is_alias(f->name_row)) {
		r->match = arena_copy_message(&r->arena, &f->base);
		with_domain(r, take_match);
	} else if (f->outcome != TM__OUTCOME__NO_ACCOUNT) {
		finish(r, &no_partition);
	} else if (server_to_ask(r) == NULL) {
		next_name(r);
	} else if (needs_domain || r->hop.depth > 0) {
		with_domain(r, ask_server);
	} else {
		ask_server(r);
	}
}

static void read_name(struct resolver *r)
{
	if (r->name_at == r->names.count) {
		with_domain(r, fall_back_on_domain);
		return;
	}
	const struct name_query q = row_query(r, r->names.at[r->name_at]);

	name_read(ask_of(r), &q, on_name, r);
}

static void on_named_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct resolver *r = data;

	(void)a;
	if (f->account != NULL && f->account->id == r->hop.account)
		take_account(r, f, r->hop.detail);
	else if (f->account != NULL || f->outcome == TM__OUTCOME__NO_ACCOUNT)
		dead_end(r, r->hop.is_target ? &dead_alias : &unknown);
	else
		finish(r, &no_partition);
}

/* ---- users' further addresses in the directory ---- */

static void on_owner(void *data, const Tm__ReadFrame *f, const char *name, bool is_of_other_entry)
{
	struct resolver *r = data;

	g_free(r->names.at[r->name_at]);
	r->names.at[r->name_at] = g_strdup(name);
	if (is_of_other_entry && !is_for_sender(r))
		finish(r, &replaced);
	else if (f->account != NULL && !is_of_other_entry)
		take_account(r, f, matched_detail(r));
	else if (f->account == NULL && f->outcome != TM__OUTCOME__NO_ACCOUNT)
		finish(r, &no_partition);
	else if (is_of_other_entry || name_row_is_alias(f->name_row) || server_to_ask(r) == NULL)
		next_name(r);
	else
		ask_about_name(r); /* which creates the account */
}

static void on_address_owner(void *data, const struct users_answer *a)
{
	struct resolver *r = data;
	struct buf name = { 0 };

	r->asks_server = false;
	if (r->then == NULL) {
		resolver_free(r);
	} else if (a->said == USERS_UNAVAILABLE) {
		finish(r, &no_server);
	} else if (a->said != USERS_YES ||
		   account_name_normalise(span_str(a->account), &name) != OK) {
		next_name(r);
	} else if (r->domain == NULL || !is_stopped_by(r, r->domain->suspension)) {
		const struct name_query q = row_query(r, copy_text(r, buf_span(&name)));

		address_owner_read(ask_of(r), &q, a->entry, on_owner, r);
	}
	buf_free(&name);
}

static void ask_directory(struct resolver *r)
{
	const struct users_question q = { .about = USERS_ADDRESS,
					  .account = r->names.at[r->name_at] };
	const struct users_asker asker = { .loop = front_loop(r->front),
					   .done = on_address_owner,
					   .gone = on_loop_gone,
					   .data = r };

	r->ask = NULL; /* it ends when its callback returns */
	r->asks_server = true;
	users_ask(auth_address_directory(front_options(r->front)->auth), &q, &asker);
}

/* Goes through the names of the hop's local part in `domain`, and then falls back on the hop's
 * domain again. Returns false if there is nothing to ask, as for a `domain` that is NULL. */
static bool ask_directory_first(struct resolver *r, const char *domain)
{
	const struct auth *auth = front_options(r->front)->auth;

	if (auth == NULL || auth_address_directory(auth) == NULL || r->is_callers_ask ||
	    domain == NULL || domain[0] == '\0' || !is_served(r) ||
	    (is_for_sender(r) && r->hop.is_target))
		return false;
	recipient_names_free(&r->names);
	r->names = recipient_names_of(span_str(r->hop.local), span_str(domain), false,
				      mail_delimiters(front_config(r->front)));
	r->name_at = 0;
	r->asks_directory = true;
	if (r->names.count == 0)
		return false;
	ask_directory(r);
	return true;
}

/* ---- accounts that follow the userdb ---- */

static void on_account_reread(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct resolver *r = data;

	(void)a;
	if (f->account != NULL && f->account->id == r->match->account->id)
		take_account(r, f, r->match_detail);
	else
		finish(r, &no_partition);
}

static void pass_to_heir(struct resolver *r, const char *heir)
{
	g_free(r->names.at[r->name_at]);
	r->names.at[r->name_at] = g_strdup(heir);
	r->has_heir = true;
	r->has_asked_userdb = r->has_asked_server = false;
	read_name(r);
}

/* A removed account is treated like one that does not exist, so a catch-all gets its mail. */
static void on_userdb_verdict(void *data, enum userdb_verdict verdict, const char *heir)
{
	struct resolver *r = data;
	const struct name_query q = row_query(r, NULL);

	r->asks_server = false;
	if (r->then == NULL)
		resolver_free(r);
	else if (verdict == USERDB_KNOWN)
		take_account(r, r->match, r->match_detail);
	else if (verdict == USERDB_CHANGED)
		name_read_key(ask_of(r), r->match->account->name, &q, on_account_reread, r);
	else if (verdict == USERDB_UNAVAILABLE)
		finish(r, &no_server);
	else if (r->hop.key != NULL)
		dead_end(r, &dead_alias);
	else if (verdict == USERDB_REPLACED)
		finish(r, &replaced);
	else if (verdict == USERDB_INHERITED && !r->has_heir)
		pass_to_heir(r, heir);
	else
		next_name(r);
}

/* Returns false if the account can be taken without asking. */
static bool ask_userdb_first(struct resolver *r, const Tm__ReadFrame *f, const char *detail)
{
	if (r->has_asked_userdb || r->is_callers_ask || is_for_sender(r) ||
	    !userdb_is_followed(r->front, f->account))
		return false;
	const struct userdb_account account = { f->account->name,
						account_current_name(f->account),
						{ f->account->id },
						f->account->userdb_limits,
						f->account->groups,
						f->account->n_groups,
						binding_state_of(f->account),
						r->hop.key == NULL ? r->names.at[r->name_at]
								   : NULL };

	r->match = arena_copy_message(&r->arena, &f->base);
	r->match_detail = detail;
	r->ask = NULL; /* it ends when its callback returns */
	r->asks_server = r->has_asked_userdb = true;
	userdb_follow(r->front, &account,
		      &(struct userdb_requester){ on_userdb_verdict, on_loop_gone, r });
	return true;
}

/* ---- the queue ---- */

static void finish_queue(struct resolver *r)
{
	if (r->has_active_account || r->result.outside_count > 0) {
		finish(r, NULL);
	} else if (r->result.account_count > 0) {
		const struct refusal *why = r->accounts[0].row->restoring ? &restoring : &deferred;

		r->result.is_deferred = true;
		r->result.why = why->why;
		finish(r, r->query.keeps_deferred ? NULL : why);
	} else {
		finish(r, r->refusal != NULL ? r->refusal : &unknown);
	}
}

static void next_hop(struct resolver *r)
{
	if (r->taken == r->queued) {
		finish_queue(r);
		return;
	}
	r->hop = r->queue[r->taken++];
	r->has_domain = r->has_asked_server = r->has_asked_userdb = r->asks_directory = false;
	r->has_heir = false;
	r->domain = NULL;
	if (r->query.may_examine != NULL && is_hidden(r, join(r, r->hop.local, "@", r->hop.domain)))
		return;
	if (r->hop.key != NULL) {
		const struct name_query q = row_query(r, NULL);

		name_read_key(ask_of(r), r->hop.key, &q, on_named_account, r);
		return;
	}
	recipient_names_free(&r->names);
	r->names =
		recipient_names_of(span_str(r->hop.local), span_str(r->hop.domain),
				   allows_short_names(r), mail_delimiters(front_config(r->front)));
	r->name_at = 0;
	read_name(r);
}

static void answer_forwarder(struct resolver *r)
{
	if (is_domain_suspended(r)) {
		finish(r, &deferred);
	} else if (r->domain == NULL || r->domain->alias_of[0] == '\0' || r->hop.depth > 0) {
		finish(r, NULL);
	} else {
		r->hop = (struct hop){ .domain = r->domain->alias_of, .depth = 1 };
		r->has_domain = false;
		with_domain(r, answer_forwarder);
	}
}

static void answer_domain(struct resolver *r)
{
	finish(r, r->domain != NULL ? NULL : &unknown_domain);
}

static void begin_bound(struct resolver *r)
{
	struct hop *hop = &r->queue[0];
	struct bound_address bound;

	if (r->query.purpose == RESOLVE_DOMAIN) {
		finish(r, NULL);
	} else if (r->query.is_queued &&
		   bound_address_parse(span_str(hop->local), span_str(hop->domain), &r->arena,
				       &bound)) {
		hop->key = bound.key;
		hop->account = bound.id.v;
		hop->detail = bound.detail;
		next_hop(r);
	} else if (r->query.is_queued && span_is(span_str(hop->domain), FORWARD_ADDRESS_DOMAIN)) {
		finish(r, &misrouted);
	} else {
		finish(r, &unknown);
	}
}

static void begin(struct resolver *r)
{
	r->hop = r->queue[0];
	if (bound_address_has_domain(span_str(r->hop.domain)))
		begin_bound(r);
	else if (r->query.purpose == RESOLVE_FORWARDER)
		with_domain(r, answer_forwarder);
	else if (r->query.purpose != RESOLVE_DOMAIN)
		next_hop(r);
	else if (is_listed(r))
		finish(r, NULL);
	else
		with_domain(r, answer_domain);
}

static void on_start(struct loop_deferred *d)
{
	begin((struct resolver *)((char *)d - offsetof(struct resolver, start)));
}

static struct resolver *resolver_new(struct front *f, const struct resolver_query *q,
				     resolver_then *then, void *data)
{
	struct resolver *r = g_new0(struct resolver, 1);

	r->front = f;
	r->command_ms = front_command(f);
	r->query = *q;
	r->query.local = r->query.domain = (struct span){ 0 };
	r->then = then;
	r->data = data;
	r->seen = g_hash_table_new(g_str_hash, g_str_equal);
	arena_init(&r->arena);
	r->queue = arena_more(&r->arena, NULL, r->queued++, sizeof(*r->queue));
	r->queue[0] =
		(struct hop){ .local = copy_text(r, q->local), .domain = copy_text(r, q->domain) };
	if (strlen(r->queue[0].local) != q->local.bytes ||
	    strlen(r->queue[0].domain) != q->domain.bytes)
		r->queue[0] =
			(struct hop){ .local = "", .domain = "" }; /* no name contains a NUL */
	return r;
}

struct resolver *resolver_start(struct front *f, const struct resolver_query *q,
				resolver_then *then, void *data)
{
	struct resolver *r = resolver_new(f, q, then, data);

	loop_defer(front_loop(f), &r->start, on_start);
	return r;
}

void resolver_ask(struct ask *a, const struct resolver_query *q, resolver_then *then, void *data)
{
	struct resolver *r = resolver_new(front_of(ask_loop(a)), q, then, data);

	r->ask = a;
	r->is_callers_ask = true;
	begin(r);
}

void resolver_drop(struct resolver **r)
{
	struct resolver *gone = g_steal_pointer(r);

	if (gone == NULL)
		return;
	gone->then = NULL;
	loop_undefer(front_loop(gone->front), &gone->start);
	ask_drop(&gone->ask);
	if (!gone->asks_server)
		resolver_free(gone);
}

struct resolver_query resolver_query_of(enum resolver_purpose purpose, const char *address)
{
	const char *at = strrchr(address, '@');

	return (struct resolver_query){
		.purpose = purpose,
		.local = at == NULL ? span_str(address) : span_of(address, (size_t)(at - address)),
		.domain = span_str(at == NULL ? "" : at + 1),
	};
}
