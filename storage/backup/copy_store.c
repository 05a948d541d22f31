#include "storage/backup/copy_store.h"

#include "storage/base/err.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/datadir/identity.h"
#include "storage/kv/kv_rocksdb.h"
#include "storage/state/body_inventory.h"
#include "storage/state/store_cold.h"

#include <stdio.h>
#include <string.h>

enum { CACHE_BYTES = 64 << 20 };

int copy_store_open(const char *dir, struct copy_store *ret)
{
	char state_dir[PATH_MAX_BYTES], bulk_dir[PATH_MAX_BYTES];
	const struct kv_rocksdb_options options = {
		.dir = state_dir, .access = ROCKS_READ, .cache_bytes = CACHE_BYTES, .threads = 1
	};
	struct copy_store c = { .dir = dir };
	struct db_identity identity;
	struct buf why = { 0 };

	(void)snprintf(state_dir, sizeof(state_dir), "%s/state", dir);
	(void)snprintf(bulk_dir, sizeof(bulk_dir), "%s/bulk", dir);
	int rc = identity_open(dir, 0, &identity, &why);

	if (rc == OK)
		rc = bulk_open_read_only(bulk_dir, &c.bulk, &why);
	if (rc == OK)
		rc = kv_rocksdb_open(&options, &c.state, &why);
	if (rc == OK) {
		c.state = kv_bulk_new_read_only(c.state, c.bulk);
		rc = store_open(c.state, NULL, identity.partitions, &c.store);
	}
	buf_free(&why);
	if (rc == OK)
		*ret = c;
	else
		copy_store_close(&c);
	return rc;
}

void copy_store_close(struct copy_store *c)
{
	store_close(&c->store);
	kv_close(&c->state);
	bulk_close(&c->bulk);
}

static int read_body_chunks(const struct copy_store *c, struct pgen p,
			    const struct named_body *body, struct kv_pacer pacer)
{
	struct buf chunk = { 0 };
	struct key k;
	int rc = OK;

	for (uint32_t n = 0; rc == OK && n < body->chunks + body->shape_chunks; n++) {
		bool is_shape = n >= body->chunks;

		rc = kv_get(c->state, NULL, KV_BODY,
			    key_body(&k, p, body->guid, is_shape, is_shape ? n - body->chunks : n),
			    &chunk);
		if (rc == OK && !pacer.step(pacer.data, chunk.bytes))
			rc = ERR_CLOSED;
	}
	buf_free(&chunk);
	return rc == ERR_NOT_FOUND || rc == ERR_CORRUPT ? ERR_MISSING : rc;
}

int copy_store_read_body(const struct copy_store *c, partition_id p, guid body,
			 struct kv_pacer pacer, guid *ret_pack)
{
	struct store_snapshot *s = NULL;
	struct message_info message;
	Tm__ColdRow *location = NULL;
	struct arena a;
	int rc = p.v < store_partitions(c->store) ? store_snapshot_open(c->store, &s)
						  : ERR_NOT_FOUND;

	arena_init(&a);
	if (rc == OK)
		rc = store_message_of_body(s, p, body, &message);
	if (rc == OK && (rc = store_cold(s, p, body, &a, &location)) == ERR_NOT_FOUND)
		rc = OK;
	if (rc == OK) {
		struct named_body chunks = body_of_message(&message);

		*ret_pack = (guid){ { 0 } };
		if (location != NULL && store_is_all_local(s, p, body, location) != 1) {
			memcpy(ret_pack->b, location->pack->id.data, sizeof(ret_pack->b));
			chunks.chunks = 0;
		}
		rc = read_body_chunks(c, store_pgen(c->store, p), &chunks, pacer);
	}
	arena_free(&a);
	store_snapshot_close(&s);
	return rc;
}
