#include "server/keys/domain_keys.h"

#include "server/config/client_settings.h"
#include "server/directory/key_announce.h"
#include "server/front/front.h"
#include "server/keys/mta_row.h"
#include "storage/base/err.h"
#include "storage/base/workpool.h"
#include "storage/change/domain_rows.h"

enum { READ_MILLISECONDS = 20 * 1000, QUEUE_MAX_JOBS = 256, WAITING_MAX_JOBS = 16 };

int domain_keys_open(const struct key_follower_options *o, GArray *(*list_nodes)(void *data),
		     void *data, struct domain_keys **ret)
{
	struct domain_keys *k = *ret = g_new(struct domain_keys, 1);

	*k = (struct domain_keys){ .o = *o, .list_nodes = list_nodes, .data = data };
	k->follower = key_follower_new(o);
	k->client =
		directory_client_new(front_loop(o->front), FEATURE_DOMAIN_KEYS, READ_MILLISECONDS);
	if (workpool_open("keys", 1, QUEUE_MAX_JOBS, &k->requests) != OK ||
	    workpool_open("keygen", 1, QUEUE_MAX_JOBS, &k->generator) != OK)
		return ERR_IO;
	workpool_limit_substitutes(k->requests, WAITING_MAX_JOBS);
	workpool_limit_substitutes(k->generator, 0);
	return OK;
}

void domain_keys_stop(struct domain_keys *k)
{
	if (k == NULL)
		return;
	directory_client_stop(k->client);
	workpool_close(&k->requests);
	workpool_close(&k->generator);
	key_follower_stop(k->follower);
}

void domain_keys_free(struct domain_keys **k)
{
	if (*k == NULL)
		return;
	key_follower_free((*k)->follower);
	directory_client_free((*k)->client);
	g_clear_pointer(k, g_free);
}

Tm__Outcome domain_keys_find(struct domain_keys *k, const char *name, struct arena *a,
			     const Tm__DomainRow **ret)
{
	Tm__DirectoryRow *row;
	Tm__Outcome outcome =
		directory_client_row(k->client, domain_home(a, name), domain_key(a, name), a, &row);

	*ret = row->domain;
	if (outcome == TM__OUTCOME__DONE && !domain_takes_keys(row->domain))
		return TM__OUTCOME__NO_ACCOUNT;
	return outcome;
}

static Tm__Outcome ensure_mta_row(struct domain_keys *k, struct arena *a)
{
	Tm__DirectoryRow *row;
	Tm__Outcome outcome = directory_client_row(k->client, MTA_HOME, MTA_KEY, a, &row);

	if (outcome == TM__OUTCOME__DONE && row->mta == NULL)
		outcome = mta_row_register(k->client, row, k->o.node, NULL, a);
	return outcome == TM__OUTCOME__CHANGED ? TM__OUTCOME__DONE : outcome;
}

Tm__Outcome domain_keys_change(struct domain_keys *k, const Tm__DomainRow *d,
			       Tm__ChangeDirectory *change, struct arena *a)
{
	Tm__Outcome outcome = ensure_mta_row(k, a);

	change->domain = d->name;
	change->domain_number = d->number;
	if (outcome == TM__OUTCOME__DONE)
		outcome = directory_client_change(k->client, domain_home(a, d->name), change);
	if (outcome == TM__OUTCOME__DONE)
		key_announce(front_loop(k->o.front));
	key_follower_wake(k->follower);
	return outcome;
}

Tm__Outcome domain_keys_mx_hosts(struct domain_keys *k, struct arena *a, const char ***ret)
{
	Tm__DirectoryRow *row;
	Tm__Outcome outcome = directory_client_row(k->client, MTA_HOME, MTA_KEY, a, &row);

	if (outcome != TM__OUTCOME__DONE && outcome != TM__OUTCOME__CANNOT)
		return outcome;
	GArray *nodes = k->list_nodes(k->data);

	if (nodes == NULL)
		return TM__OUTCOME__UNAVAILABLE;
	const char **hosts = *ret = arena_zalloc(a, (nodes->len + 2) * sizeof(char *));
	size_t count = 0;

	for (guint i = 0; i < nodes->len; i++) {
		const char *host = mta_row_host_of(row, g_array_index(nodes, uint32_t, i));

		if (host != NULL && !g_strv_contains(hosts, host))
			hosts[count++] = host;
	}
	if (count == 0)
		hosts[0] = config_mta_host(front_config(k->o.front));
	g_array_unref(nodes);
	return TM__OUTCOME__DONE;
}
