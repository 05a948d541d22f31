#include "server/imap/session/place.h"

#include "server/config/config.h"
#include "server/imap/session/owners.h"
#include "storage/base/account_key.h"
#include "storage/base/bisect.h"
#include "storage/base/name_style.h"
#include "storage/base/names.h"

#include <glib.h>

static unsigned names_of(const struct session *s)
{
	return s->parser.dialect.names;
}

bool place_sharing(const struct session *s)
{
	return place_sharing_on(s->dialog.client.front);
}

const struct config_strings *place_shared_accounts(const struct session *s)
{
	return place_shared_accounts_on(s->dialog.client.front);
}

bool place_is_public(const struct session *s, const char *account)
{
	return config_strings_has(place_shared_accounts(s), account);
}

const char *place_namespace(const struct session *s, const char *account)
{
	return place_namespace_on(s->dialog.client.front, account);
}

static bool is_own(const struct session *s, struct span utf8)
{
	for (char *const *own = s->own_names; own != NULL && *own != NULL; own++)
		if (span_eq(span_str(*own), utf8))
			return true;
	return false;
}

static struct place place_plain(const struct session *s, struct span utf8, struct arena *a)
{
	if (is_own(s, utf8))
		return (struct place){ s->dialog.who.account, arena_strdup(a, utf8) };
	const char *owner = place_owner_named(s->dialog.client.front, utf8, a);

	if (owner != NULL)
		return place_for_owner(s->dialog.who.account, owners_key(s, owner), utf8, a);
	return place_for(s->dialog.client.front, s->dialog.who.account, utf8, a);
}

static bool means_itself(const struct session *s, const struct place *p, struct span name)
{
	return p->account == s->dialog.who.account && p->name != NULL &&
	       span_eq(span_str(p->name), name);
}

/* Where one's own stand below INBOX, those of others stand beside it, and nothing else does. False:
 * it is a name of nothing. `ret_stored`: the name without INBOX. */
static bool find_stored(const struct session *s, struct span full, struct arena *a,
			struct place *ret, struct span *ret_stored)
{
	*ret_stored = full;
	bool own = name_find_own(names_of(s), full, ret_stored);

	*ret = place_plain(s, *ret_stored, a);
	return means_itself(s, ret, *ret_stored) == own;
}

struct place place_of(const struct session *s, struct span full, struct arena *a)
{
	struct place p;
	struct span stored;

	if ((names_of(s) & NAMES_BELOW_INBOX) == 0)
		return place_plain(s, full, a);
	return find_stored(s, full, a, &p, &stored) ? p : (struct place){ 0 };
}

/* ---- and back ---- */

const char *place_account_name(const struct session *s, const char *account)
{
	return place_is_public(s, account) ? account : owners_name(s, account);
}

struct span place_full_name(const struct session *s, const char *account, const char *name,
			    struct buf *out)
{
	bool own = account == s->dialog.who.account;

	if (own && (names_of(s) & NAMES_BELOW_INBOX) == 0)
		return span_str(name);
	buf_reset(out);
	if (own) {
		name_put_full(names_of(s), span_str(name), out);
		return buf_span(out);
	}
	buf_puts(out, place_namespace(s, account));
	buf_putc(out, '/');
	buf_puts(out, place_account_name(s, account));
	buf_putc(out, '/');
	buf_puts(out, name);
	return buf_span(out);
}

/* ---- subscriptions, which are stored with plain names and with the keys of owners ---- */

const char *place_with_key(const struct session *s, struct span full, struct arena *a)
{
	const char *name =
		is_own(s, full) ? NULL : place_owner_named(s->dialog.client.front, full, a);
	const char *key = name == NULL ? NULL : owners_key(s, name);

	if (key == NULL || strcmp(key, name) == 0 || account_key_is_unused(key))
		return arena_strdup(a, full);
	return place_with_owner(full, key, a);
}

const char *place_subscription(const struct session *s, struct span full, struct arena *a)
{
	struct place p;
	struct span stored = full;

	if ((names_of(s) & NAMES_BELOW_INBOX) != 0 && !find_stored(s, full, a, &p, &stored))
		return NULL;
	return place_with_key(s, stored, a);
}

static char *with_current_name(const struct session *s, char *stored, struct arena *a)
{
	struct span part = place_owner_part(span_str(stored));

	if (part.at == NULL || is_own(s, span_str(stored)))
		return stored;
	const char *key = arena_strdup(a, part), *name = owners_name(s, key);

	return strcmp(name, key) == 0 ? stored : place_with_owner(span_str(stored), name, a);
}

static char *subscribed(const struct session *s, char *name, struct arena *a)
{
	if ((names_of(s) & NAMES_BELOW_INBOX) != 0) {
		struct place p = place_plain(s, span_str(name), a);

		if (means_itself(s, &p, span_str(name)))
			return name_full(names_of(s), name, a);
	}
	return with_current_name(s, name, a);
}

const Tm__MailboxList *place_told(const struct session *s, const Tm__MailboxList *own,
				  struct arena *a)
{
	if ((names_of(s) & NAMES_BELOW_INBOX) == 0 && s->renamed == NULL)
		return own;
	Tm__MailboxList *told = arena_alloc(a, sizeof(*told));

	*told = *own;
	told->subscriptions = arena_alloc(a, (own->n_subscriptions + 1) * sizeof(char *));
	for (size_t i = 0; i < own->n_subscriptions; i++)
		told->subscriptions[i] = subscribed(s, own->subscriptions[i], a);
	names_sort(told->subscriptions, own->n_subscriptions);
	told->declined = arena_alloc(a, (own->n_declined + 1) * sizeof(char *));
	for (size_t i = 0; i < own->n_declined; i++)
		told->declined[i] = with_current_name(s, own->declined[i], a);
	names_sort(told->declined, own->n_declined);
	return told;
}

static bool has_subscription_at(const Tm__MailboxList *own, const char *owner)
{
	char *prefix = g_strconcat(NAMESPACE_OTHERS "/", owner, "/", NULL);
	struct bisect b = bisect_all(own->n_subscriptions);

	while (bisect_next(&b))
		bisect_go(&b, strcmp(own->subscriptions[b.at], prefix) < 0);
	bool has =
		b.lo < own->n_subscriptions && g_str_has_prefix(own->subscriptions[b.lo], prefix);

	g_free(prefix);
	return has;
}

bool place_want_subscribed_owners(struct session *s, const Tm__MailboxList *own)
{
	bool wants = false;

	for (size_t i = 0; i < own->n_owners; i++) {
		if (!has_subscription_at(own, own->owners[i]))
			continue;
		owners_want_name(s, own->owners[i]);
		wants = true;
	}
	return wants;
}
