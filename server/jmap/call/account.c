#include "server/jmap/call/account.h"

#include "server/config/config.h"
#include "server/dialog/mailbox_ref.h"
#include "storage/base/names.h"

#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <xxhash.h>

const char *jmap_account_id(const struct front *f, const char *name, uint64_t number,
			    char text[static JMAP_ID_BYTES])
{
	partition_id p = router_partition(front_router(f), name);

	(void)snprintf(text, JMAP_ID_BYTES, "A%u-%" PRIu64, p.v, number);
	return text;
}

const char *jmap_own_id(const struct dialog *d, char text[static JMAP_ID_BYTES])
{
	return jmap_account_id(d->client.front, d->who.account, d->who.asker.account, text);
}

bool jmap_is_own_id(const struct dialog *d, const char *id)
{
	char own[JMAP_ID_BYTES];

	return strcmp(jmap_own_id(d, own), id) == 0;
}

/* ---- others' accounts ---- */

void jmap_ask_sharing(Tm__ReadOverview *what)
{
	static char *below[] = { (char *)(uintptr_t)(NAMESPACE_OTHERS "/"),
				 (char *)(uintptr_t)(NAMESPACE_SHARED "/") };

	what->below = below;
	what->n_below = G_N_ELEMENTS(below);
}

char **jmap_owners(const struct jmap_guest *g, struct arena *a, size_t *ret_count)
{
	const struct config *config = front_config(g->front);
	const Tm__MailboxList *noted = g->own->sharing;
	size_t public = config == NULL ? 0 : config->sharing.accounts.count, left = 0;
	size_t count = place_sharing_on(g->front) ? public + noted->n_owners : 0;
	char **all = arena_alloc(a, (count + 1) * sizeof(*all));

	for (size_t i = 0; i < count; i++)
		all[i] = i < public ? arena_strdup(a, span_str(config->sharing.accounts.at[i]))
				    : noted->owners[i - public];
	names_sort(all, count);
	for (size_t i = 0; i < count; i++)
		if (strcmp(all[i], g->name) != 0 &&
		    (left == 0 || strcmp(all[left - 1], all[i]) != 0))
			all[left++] = all[i];
	*ret_count = left;
	return all;
}

static void add_name(char ***names, size_t *count, const char *name, struct arena *a)
{
	*names = arena_more(a, *names, *count, sizeof(**names));
	(*names)[(*count)++] = arena_strdup(a, span_str(name));
}

/* Asker.subscribed is all of these by XOR. */
static uint32_t hash_of(const char *mailbox)
{
	return (uint32_t)XXH3_64bits(mailbox, strlen(mailbox));
}

static void add_subscription(struct jmap_shared *s, const char *mailbox, struct arena *a)
{
	add_name(&s->subscriptions, &s->subscription_count, mailbox, a);
	s->asker.subscribed ^= hash_of(mailbox);
}

struct jmap_shared *jmap_shared_make(const struct jmap_guest *g, const char *name, uint64_t number,
				     struct arena *a)
{
	const Tm__MailboxList *own = g->own->sharing;
	struct jmap_shared *s = arena_zalloc(a, sizeof(*s));
	char *prefix = g_strconcat(place_namespace_on(g->front, name), "/", name, "/", NULL);
	size_t bytes = strlen(prefix);

	s->name = arena_strdup(a, span_str(name));
	s->prefix = arena_strdup(a, span_str(prefix));
	tm__asker__init(&s->asker);
	s->asker.account = g->own->account;
	s->asker.name = arena_strdup(a, span_str(g->name));
	s->asker.owner = number;
	for (size_t i = 0; i < g->own->n_groups; i++)
		add_name(&s->asker.groups, &s->asker.n_groups, g->own->groups[i], a);
	for (size_t i = 0; i < own->n_declined; i++)
		if (strncmp(own->declined[i], prefix, bytes) == 0)
			add_name(&s->asker.declined, &s->asker.n_declined, own->declined[i] + bytes,
				 a);
	for (size_t i = 0; i < own->n_subscriptions; i++)
		if (strncmp(own->subscriptions[i], prefix, bytes) == 0)
			add_subscription(s, own->subscriptions[i] + bytes, a);
	g_free(prefix);
	return s;
}

void jmap_shared_subscribe(struct jmap_shared *s, const char *mailbox, bool on, struct arena *a)
{
	size_t at = 0;

	while (at < s->subscription_count && strcmp(s->subscriptions[at], mailbox) != 0)
		at++;
	if (on && at == s->subscription_count) {
		add_subscription(s, mailbox, a);
	} else if (!on && at < s->subscription_count) {
		s->subscriptions[at] = s->subscriptions[--s->subscription_count];
		s->asker.subscribed ^= hash_of(mailbox);
	}
}
