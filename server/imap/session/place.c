#include "server/imap/session/place.h"

#include "server/config/config.h"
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
	buf_puts(out, account);
	buf_putc(out, '/');
	buf_puts(out, name);
	return buf_span(out);
}

/* ---- subscriptions, which are kept by their plain names ---- */

const char *place_subscription(const struct session *s, struct span full, struct arena *a)
{
	struct place p;
	struct span stored;

	if ((names_of(s) & NAMES_BELOW_INBOX) == 0)
		return arena_strdup(a, full);
	return find_stored(s, full, a, &p, &stored) ? arena_strdup(a, stored) : NULL;
}

static char *subscribed(const struct session *s, const char *name, struct arena *a)
{
	struct place p = place_plain(s, span_str(name), a);

	if (!means_itself(s, &p, span_str(name)))
		return (char *)(uintptr_t)name;
	return name_full(names_of(s), name, a);
}

const Tm__MailboxList *place_told(const struct session *s, const Tm__MailboxList *own,
				  struct arena *a)
{
	if ((names_of(s) & NAMES_BELOW_INBOX) == 0 || own->n_subscriptions == 0)
		return own;
	Tm__MailboxList *told = arena_alloc(a, sizeof(*told));

	*told = *own;
	told->subscriptions = arena_alloc(a, own->n_subscriptions * sizeof(char *));
	for (size_t i = 0; i < own->n_subscriptions; i++)
		told->subscriptions[i] = subscribed(s, own->subscriptions[i], a);
	names_sort(told->subscriptions, own->n_subscriptions);
	return told;
}
