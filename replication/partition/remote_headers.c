/* remote_headers.c: the headers of ops that a leader remembers for front ends (op_header.h). */
#include "replication/partition/op_header.h"
#include "replication/partition/remote_private.h"
#include "replication/partition/shared.h"
#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/mem.h"

#include <stdlib.h>
#include <string.h>

enum { HEADERS_MAX = 32768, HEADER_MAX_BYTES = 1024, LOSSY_FORGETS_ONE_IN = 8 };

struct kept_header {
	struct remote_key key; /* first; `request` is the header's id */
	uint64_t used_ms;
	size_t bytes;
	uint8_t at[]; /* an encoded Tm__Op */
};

GHashTable *remote_headers_new(void)
{
	return g_hash_table_new_full(remote_key_hash, remote_key_equal, free, NULL);
}

static bool keep_header(GHashTable *headers, struct remote_key key, const Tm__Op *op,
			uint64_t now_ms)
{
	Tm__Op header = TM__OP__INIT;
	uint8_t room[ENCODE_ROOM_BYTES];
	struct span bytes;

	op_header_copy(&header, op);
	if (g_hash_table_size(headers) >= HEADERS_MAX || !encode_into(&header.base, room, &bytes) ||
	    bytes.bytes > HEADER_MAX_BYTES)
		return false;
	struct kept_header *h = mem_alloc(sizeof(*h) + bytes.bytes);

	*h = (struct kept_header){ key, now_ms, bytes.bytes };
	memcpy(h->at, bytes.at, bytes.bytes);
	g_hash_table_add(headers, h);
	return true;
}

enum op_header_state remote_header_resolve(GHashTable *headers, const struct peer_frame *f,
					   Tm__Op *op, struct arena *a, uint64_t now_ms)
{
	struct remote_key key = { f->number, f->peer };
	bool omitted = f->modseq != 0;

	if (f->node->options.lossy && random() % LOSSY_FORGETS_ONE_IN == 0)
		g_hash_table_remove(headers, &key); /* as after a restart */
	struct kept_header *h = f->number == 0 ? NULL : g_hash_table_lookup(headers, &key);

	if (h == NULL && omitted)
		return OP_HEADER_MISSING;
	if (h == NULL)
		return f->number != 0 && keep_header(headers, key, op, now_ms) ? OP_HEADER_KEPT
									       : OP_HEADER_NOT_KEPT;
	h->used_ms = now_ms;
	if (omitted)
		op_header_copy(op, decode_arena(&tm__op__descriptor, a, span_of(h->at, h->bytes)));
	return OP_HEADER_KEPT;
}

static gboolean header_is_old(gpointer key, gpointer value, gpointer now_ms)
{
	const struct kept_header *h = key;

	(void)value;
	return h->used_ms + OP_HEADER_KEEP_MILLISECONDS < *(const uint64_t *)now_ms;
}

void remote_headers_tick(GHashTable *headers, uint64_t now_ms)
{
	g_hash_table_foreach_remove(headers, header_is_old, &now_ms);
}
