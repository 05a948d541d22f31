#include "storage/base/hash_key.h"

#include "storage/base/guid.h"

#include <assert.h>

/* Both kinds of id share one hash, because the compiler cannot tell which one a table holds. */
guint client_id_hash(gconstpointer client)
{
	static_assert(sizeof(client_id) == sizeof(guid), "the hash reads the whole id");
	return guid_hash(client);
}

gboolean client_id_equal(gconstpointer a, gconstpointer b)
{
	return memcmp(a, b, sizeof(client_id)) == 0;
}

guint guid_hash(gconstpointer g)
{
	const uint64_t bits = guid_fold(g);

	return (guint)(bits ^ bits >> 32);
}

gboolean guid_equal(gconstpointer a, gconstpointer b)
{
	return memcmp(a, b, sizeof(guid)) == 0;
}

guint mailbox_key_hash(gconstpointer key)
{
	const struct mailbox_key *k = key;

	return (guint)(k->mailbox.v * 2654435761u) ^ k->partition.v;
}

gboolean mailbox_key_equal(gconstpointer va, gconstpointer vb)
{
	const struct mailbox_key *a = va, *b = vb;

	return a->partition.v == b->partition.v && a->mailbox.v == b->mailbox.v;
}
