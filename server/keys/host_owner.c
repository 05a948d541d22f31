#include "server/keys/host_owner.h"

#include "server/config/client_settings.h"
#include "server/directory/domain_find.h"
#include "server/front/front.h"
#include "storage/change/domain_rows.h"

/* `name` may be a wildcard. `host` may be in any spelling, and may end with a dot. */
static bool covers_host(const char *name, const char *host, struct arena *a)
{
	size_t bytes = strlen(host) - (g_str_has_suffix(host, ".") ? 1 : 0);
	const char *normal = domain_normalise(a, arena_strdup(a, span_of(host, bytes)));

	if (normal == NULL)
		return false;
	return name[0] == '*' ? g_strcmp0(name + 1, strchr(normal, '.')) == 0
			      : strcmp(name, normal) == 0;
}

static Tm__Outcome check_wildcard_in(struct domain_keys *k, unsigned partition,
				     const char *wildcard, struct arena *a)
{
	Tm__ReadDirectory query = TM__READ_DIRECTORY__INIT;
	Tm__DirectoryPage *page;
	Tm__Outcome outcome;

	query.prefix = (char[]){ DOMAIN_PREFIX };
	query.contains = arena_strdup(a, span_str(wildcard + 1));
	do {
		outcome = directory_client_page(k->client, NULL, partition, &query, a, &page);
		for (size_t i = 0; i < page->n_entries; i++) {
			const Tm__DomainRow *d = page->entries[i]->row->domain;

			if (domain_takes_keys(d) && covers_host(wildcard, d->name, a))
				return TM__OUTCOME__DOMAIN_REFUSES;
			query.after = page->entries[i]->key;
		}
	} while (page->more);
	return outcome;
}

static Tm__Outcome check_not_hosted(struct domain_keys *k, const char *name, struct arena *a)
{
	const struct config_strings *listed = &front_config(k->o.front)->delivery.domains;
	Tm__Outcome outcome = TM__OUTCOME__DONE;
	const Tm__DomainRow *unused;

	for (size_t i = 0; i < listed->count; i++)
		if (covers_host(name, listed->at[i], a))
			return TM__OUTCOME__DOMAIN_REFUSES;
	if (name[0] == '*') {
		for (unsigned i = 0; outcome == TM__OUTCOME__DONE && i < k->o.partitions; i++)
			outcome = check_wildcard_in(k, i, name, a);
		return outcome;
	}
	outcome = domain_keys_find(k, name, a, &unused);
	if (outcome == TM__OUTCOME__DONE)
		return TM__OUTCOME__DOMAIN_REFUSES;
	return outcome == TM__OUTCOME__NO_ACCOUNT ? TM__OUTCOME__DONE : outcome;
}

Tm__Outcome host_check_owner(struct domain_keys *k, const char *domain, const char *name,
			     struct arena *a)
{
	Tm__Outcome outcome = TM__OUTCOME__DONE;

	while (outcome == TM__OUTCOME__DONE && strcmp(name, domain) != 0) {
		const char *dot = strchr(name, '.');

		if (dot == NULL || !g_str_has_suffix(dot, domain))
			return TM__OUTCOME__DOMAIN_REFUSES;
		outcome = check_not_hosted(k, name, a);
		name = dot + 1;
	}
	return outcome;
}

static const char *mirrored_name(const Tm__DomainRow *d)
{
	return d->alias_of[0] != '\0' ? d->alias_of : d->name;
}

Tm__Outcome host_check_aliases(struct domain_keys *k, const char *domain, const char *name,
			       struct arena *a)
{
	const Tm__DomainRow *own, *closest = NULL;
	Tm__Outcome outcome = domain_keys_find(k, domain, a, &own);

	if (outcome != TM__OUTCOME__DONE)
		return outcome;
	const char *above = name[0] == '*' ? name + strlen("*.") : name;

	while ((outcome = domain_keys_find(k, above, a, &closest)) == TM__OUTCOME__NO_ACCOUNT) {
		above = strchr(above, '.');
		if (above == NULL)
			return TM__OUTCOME__DOMAIN_REFUSES;
		above++;
	}
	if (outcome != TM__OUTCOME__DONE)
		return outcome;
	return strcmp(mirrored_name(own), mirrored_name(closest)) == 0
		       ? host_check_owner(k, closest->name, name, a)
		       : TM__OUTCOME__DOMAIN_REFUSES;
}

Tm__Outcome host_check_reserved(struct domain_keys *k, const char *name, struct arena *a)
{
	const struct config *c = front_config(k->o.front);
	const char **hosts;

	if (covers_host(name, c->hostname, a) || covers_host(name, config_public_host(c), a))
		return TM__OUTCOME__DOMAIN_REFUSES;
	Tm__Outcome outcome = domain_keys_mx_hosts(k, a, &hosts);

	for (size_t i = 0; outcome == TM__OUTCOME__DONE && hosts[i] != NULL; i++)
		if (covers_host(name, hosts[i], a))
			outcome = TM__OUTCOME__DOMAIN_REFUSES;
	return outcome;
}
