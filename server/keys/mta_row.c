#include "server/keys/mta_row.h"

#include "server/config/client_settings.h"
#include "storage/base/hex.h"
#include "storage/change/domain_rows.h"

#include <openssl/rand.h>
#include <stdlib.h>

enum { SRS_SECRET_BYTES = 24 };

const char *mta_row_own_host(const struct config *c)
{
	bool has_mta = c->mta.lookup.count > 0 || c->mta.lookup_socket != NULL ||
		       c->mta.hostname != NULL || c->mta.keys != NULL;

	return has_mta ? config_mta_host(c) : NULL;
}

const char *mta_row_host_of(const Tm__DirectoryRow *row, uint32_t node)
{
	for (size_t i = 0; row->mta != NULL && i < row->mta->n_hosts; i++)
		if (row->mta->hosts[i]->node == node)
			return row->mta->hosts[i]->name;
	return NULL;
}

static char *new_srs_secret(struct arena *a)
{
	uint8_t *random = arena_alloc(a, SRS_SECRET_BYTES);
	char *secret = arena_zalloc(a, 2 * SRS_SECRET_BYTES + 1);

	if (RAND_bytes(random, SRS_SECRET_BYTES) != 1)
		abort();
	hex_write(secret, random, SRS_SECRET_BYTES);
	return secret;
}

Tm__Outcome mta_row_register(struct directory_client *c, const Tm__DirectoryRow *row, uint32_t node,
			     const char *host, struct arena *a)
{
	Tm__ChangeDirectory change = TM__CHANGE_DIRECTORY__INIT;
	Tm__DirectoryRow next = TM__DIRECTORY_ROW__INIT;
	Tm__MtaRow mta = TM__MTA_ROW__INIT;
	Tm__MxHost own = TM__MX_HOST__INIT;
	size_t count = row->mta == NULL ? 0 : row->mta->n_hosts;

	mta.srs_secret = row->mta == NULL ? new_srs_secret(a) : row->mta->srs_secret;
	mta.hosts = arena_alloc(a, (count + 1) * sizeof(Tm__MxHost *));
	for (size_t i = 0; i < count; i++)
		if (row->mta->hosts[i]->node != node)
			mta.hosts[mta.n_hosts++] = row->mta->hosts[i];
	if (host != NULL) {
		own.node = node;
		own.name = arena_strdup(a, span_str(host));
		mta.hosts[mta.n_hosts++] = &own;
	}
	next.mta = &mta;
	change.key = (char[]){ MTA_KEY };
	change.expected = row->version;
	change.row = &next;
	return directory_client_change(c, MTA_HOME, &change);
}
