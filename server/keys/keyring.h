/* keyring.h: a node's copy of the keys that are in use, from all partitions.
 * Thread: the follower's. */
#ifndef SERVER_KEYS_KEYRING_H
#define SERVER_KEYS_KEYRING_H

#include "server/directory/directory_client.h"

#include <glib.h>

struct keyring_entry {
	char *domain;
	uint64_t version;
	/* For DKIM, a line with the selector, and the active key. Otherwise CertificateRow.pem. */
	GBytes *text;
	char **names; /* of a certificate; NULL for DKIM */
	int64_t expires, uploaded;
	bool is_written;    /* to its file */
	uint64_t listed_in; /* the last scan that has found it */
};

struct keyring {
	unsigned partition_count;
	struct keyring_partition {
		GHashTable *entries; /* by the key of the row */
		uint64_t stamp;      /* 0: the partition has not been read yet */
	} * partitions;
	uint64_t scans;
	bool dkim_changed, certificates_changed; /* The user clears them. */
};

void keyring_init(struct keyring *k, unsigned partitions);
void keyring_free(struct keyring *k);

/* Fetches the changes of a partition. Returns false, and removes nothing, if it is unavailable. */
bool keyring_scan(struct keyring *k, struct directory_client *c, unsigned partition);
/* Returns whether each partition has been read at least once. */
bool keyring_is_complete(const struct keyring *k);

enum keyring_kind { KEYRING_DKIM, KEYRING_CERTIFICATES };

/* Returns a new array of the entries, which are valid until the next scan. */
GPtrArray *keyring_list(const struct keyring *k, enum keyring_kind kind);
/* Returns a new table for tls_hosts_replace(). If certificates compete for a name, that of the
 * closest domain wins, and then the latest upload. */
GHashTable *keyring_hosts(const struct keyring *k);

#endif
