#include "server/jmap/send/senders.h"

#include "server/auth/account_name.h"
#include "server/auth/mail_name.h"
#include "server/config/config.h"
#include "server/dialog/dialog.h"
#include "server/front/account_entry.h"
#include "server/jmap/call/account.h"
#include "storage/base/entry_name.h"

#include <glib.h>

/* ---- what the configuration and the operator say ---- */

/* Of accounts without one in their names. That LMTP takes mail for any domain allows none. */
static bool is_our_domain(const struct config *c, const char *domain)
{
	const struct mail_domains ours = { .at = c->delivery.domains.at,
					   .count = c->delivery.domains.count };

	return jmap_has_domains(c) ? mail_domains_has(&ours, span_str(domain))
				   : span_is(span_str(domain), jmap_domain_of(c, ""));
}

json_t *senders_listed(const struct config *c, const char *account, const Tm__MetadataList *read)
{
	char **given = mail_addresses_parse(account_entry(read, ENTRY_ADDRESSES));
	char *domain = g_utf8_strdown(jmap_domain_of(c, account), -1);
	char *own = strchr(account, '@') != NULL ? g_strdup(account)
						 : g_strconcat(account, "@", domain, NULL);
	json_t *all = json_pack("[s]", own);

	for (char **one = given; *one != NULL; one++)
		(void)json_array_append_new(all, json_string(*one));
	g_free(own);
	g_free(domain);
	g_strfreev(given);
	return all;
}

/* ---- addresses ---- */

/* As names of accounts are spelled. NULL: no account sends from it. */
static char *spelled(const char *address)
{
	struct buf name = { 0 };
	bool is_good = address != NULL && mail_address_is_plain(address) &&
		       account_name_normalise(span_str(address), &name) == 0;
	char *text = is_good ? g_strndup(name.at, name.bytes) : NULL;

	buf_free(&name);
	return text;
}

/* joe@example.org, of joe+lists@example.org. */
static char *without_detail(const char *address)
{
	return g_strdup_printf("%.*s%s", (int)strcspn(address, "+@"), address,
			       strchr(address, '@'));
}

static bool covers(const char *pattern, const char *address)
{
	bool is_any = g_str_has_prefix(pattern, "*@");

	return strcmp(pattern + is_any, is_any ? strchr(address, '@') : address) == 0;
}

bool senders_match(const char *email, const char *address)
{
	char *pattern = spelled(email), *whole = spelled(address);
	char *plain = whole == NULL ? NULL : without_detail(whole);
	bool matches = pattern != NULL && whole != NULL &&
		       (covers(pattern, whole) || covers(pattern, plain));

	g_free(plain);
	g_free(whole);
	g_free(pattern);
	return matches;
}

/* The names that LMTP tries for it, in that order (lmtp_rcpt.c). */
static json_t *owners_of(const struct config *c, const char *address)
{
	char *plain = without_detail(address);
	const char *forms[] = { address, plain };
	json_t *names = json_array();

	for (size_t i = 0; i < G_N_ELEMENTS(forms); i++) {
		const char *at = strchr(forms[i], '@');

		(void)json_array_append_new(names, json_string(forms[i]));
		if (is_our_domain(c, at + 1))
			(void)json_array_append_new(
				names, json_stringn(forms[i], (size_t)(at - forms[i])));
	}
	g_free(plain);
	return names;
}

/* The accounts that must not exist if this one is to send from it. NULL: it may not in any case. */
static json_t *rivals_of(const struct jmap_call *c, const char *said)
{
	const struct senders *s = c->state;
	char *address = spelled(said);
	json_t *rivals = json_array(), *one;
	bool is_own = false;
	size_t i;

	for (i = 1; address != NULL && i < json_array_size(s->listed); i++)
		is_own = is_own || covers(json_string_value(json_array_get(s->listed, i)), address);
	json_t *owners = address == NULL || address[0] == '*'
				 ? NULL
				 : owners_of(front_config(c->dialog->client.front), address);

	json_array_foreach (owners, i, one) {
		is_own = is_own || strcmp(json_string_value(one), c->account) == 0;
		if (!is_own)
			(void)json_array_append(rivals, one);
	}
	json_decref(owners);
	g_free(address);
	if (is_own)
		return rivals;
	json_decref(rivals);
	return NULL;
}

enum sender_right senders_allow(const struct jmap_call *c, const char *address)
{
	const struct senders *s = c->state;
	json_t *rivals = rivals_of(c, address), *one;
	enum sender_right right = rivals == NULL ? SENDER_FORBIDDEN : SENDER_ALLOWED;
	size_t i;

	json_array_foreach (rivals, i, one) {
		const json_t *exists = json_object_get(s->exists, json_string_value(one));

		if (right != SENDER_FORBIDDEN && !json_is_false(exists))
			right = json_is_true(exists) ? SENDER_FORBIDDEN : SENDER_UNKNOWN;
	}
	json_decref(rivals);
	return right;
}

/* ---- other accounts ---- */

static void look_up(struct jmap_call *c);

static void on_row(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct senders *s = c->state;
	bool is_known = f->outcome == TM__OUTCOME__DONE || f->outcome == TM__OUTCOME__NO_ACCOUNT;

	if (!f->end)
		return;
	if (is_known)
		(void)json_object_iter_set_new(s->exists, s->next,
					       json_boolean(f->outcome == TM__OUTCOME__DONE));
	s->next = is_known ? json_object_iter_next(s->exists, s->next) : NULL;
	jmap_go_on(c, look_up);
}

static void look_up(struct jmap_call *c)
{
	struct senders *s = c->state;

	if (s->next == NULL) {
		s->then(c);
		return;
	}
	Tm__Read *read = jmap_read(c, TM__READ__WHAT_ACCOUNT_ROW);

	read->account = arena_strdup(jmap_arena(c), span_str(json_object_iter_key(s->next)));
	read->asker = NULL;
	jmap_send_read(c, on_row);
}

void senders_check(struct jmap_call *c, json_t *addresses, jmap_step *then)
{
	struct senders *s = c->state;
	json_t *address, *name;
	size_t i, k;

	json_decref(s->exists);
	s->exists = json_object();
	json_array_foreach (addresses, i, address) {
		json_t *rivals = rivals_of(c, json_string_value(address));

		json_array_foreach (rivals, k, name)
			(void)json_object_set_new(s->exists, json_string_value(name), json_null());
		json_decref(rivals);
	}
	json_decref(addresses);
	s->next = json_object_iter(s->exists);
	s->then = then;
	jmap_go_on(c, look_up);
}

void senders_free(struct senders *s)
{
	json_decref(s->listed);
	json_decref(s->exists);
}
