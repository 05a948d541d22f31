/* domain_keys.h: reads and changes the DKIM keys and certificates of domains. They are rows of the
 * directory in the domain's partition, so they are replicated, backed up and deleted with it.
 *
 *	admin route -> job -> the domain's leader -> key_follower.h on each node -> TLS, files
 */
#ifndef SERVER_KEYS_DOMAIN_KEYS_H
#define SERVER_KEYS_DOMAIN_KEYS_H

#include "server/directory/directory_client.h"
#include "server/keys/key_follower.h"

#include <glib.h>

struct domain_keys {
	struct key_follower_options o;
	struct key_follower *follower;
	struct directory_client *client;
	struct workpool *requests;
	struct workpool *generator; /* for jobs that generate a key, so that they delay no others */
	/* Returns a new array of the cluster's node ids (uint32_t), or NULL if it is unknown. */
	GArray *(*list_nodes)(void *data);
	void *data;
};

/* ---- thread: main ---- */

/* Returns 0 or ERR_IO, and sets *ret in both cases. */
int domain_keys_open(const struct key_follower_options *o, GArray *(*list_nodes)(void *data),
		     void *data, struct domain_keys **ret);
/* Call it after the admin ports have closed, while the loops still run. Accepts NULL. */
void domain_keys_stop(struct domain_keys *k);
/* Call it after the loops have been destroyed. Accepts NULL, leaves NULL. */
void domain_keys_free(struct domain_keys **k);

/* ---- thread: one that may block; results are in `a` ---- */

/* Returns NO_ACCOUNT if the domain has not been added, or is being deleted. */
Tm__Outcome domain_keys_find(struct domain_keys *k, const char *name, struct arena *a,
			     const Tm__DomainRow **ret);
/* Applies a change to one of the domain's key rows, and announces it. */
Tm__Outcome domain_keys_change(struct domain_keys *k, const Tm__DomainRow *d,
			       Tm__ChangeDirectory *change, struct arena *a);
/* Lists the distinct host names of all nodes' MTAs, followed by NULL. There is at least one. */
Tm__Outcome domain_keys_mx_hosts(struct domain_keys *k, struct arena *a, const char ***ret);

#endif
