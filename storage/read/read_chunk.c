/* read_chunk.c: the reader behind ReadChunk, which a healing restore sends to the backup for the
 * bytes, and to the running server to compare them. An unreadable chunk is an answer, not an error,
 * so it never stops the replica. */
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/read/reader_kinds.h"
#include "storage/state/store_body.h"

#include <glib.h>
#include <string.h>
#include <xxhash.h>

struct chunk_reader {
	struct reader r; /* first */
	const Tm__ReadChunk *request;
	Tm__ChunkAnswer answer;
	struct buf chunk;
};

static int find_message(const struct reader *r, guid body, struct message_info *ret)
{
	struct store_snapshot *snapshot = NULL;
	int rc = store_snapshot_open(r->store, &snapshot);

	if (rc == OK)
		rc = store_message_of_body(snapshot, r->partition, body, ret);
	store_snapshot_close(&snapshot);
	return rc;
}

static int read_stored_chunk(struct chunk_reader *c, guid body, uint32_t n)
{
	const Tm__ChunkAnswer *a = &c->answer;
	uint64_t at = (uint64_t)n * MESSAGE_CHUNK_BYTES;

	if (n >= a->body_chunks)
		return store_shape_chunk(c->r.store, c->r.partition, body, n - a->body_chunks,
					 &c->chunk);
	return store_body(c->r.store, c->r.partition, body, at,
			  (size_t)MIN(a->size - at, MESSAGE_CHUNK_BYTES), &c->chunk);
}

static bool contradicts_request(const struct chunk_reader *c, guid body)
{
	uint32_t n = c->request->n;
	bool is_shape = n >= c->answer.body_chunks;
	uint64_t sum;

	if (c->answer.readable)
		return XXH3_64bits(c->chunk.at, c->chunk.bytes) != c->request->sum;
	return store_chunk_sum(c->r.store, c->r.partition, body, is_shape,
			       is_shape ? n - c->answer.body_chunks : n, &sum) &&
	       sum != c->request->sum;
}

static int chunk_next(struct reader *reader, Tm__ReadFrame *frame)
{
	struct chunk_reader *c = (struct chunk_reader *)reader;
	const Tm__ReadChunk *request = c->request;
	Tm__ChunkAnswer *a = &c->answer;
	struct message_info message;
	guid body;

	if (request->guid.len != sizeof(body.b))
		return ERR_BAD_INPUT;
	memcpy(body.b, request->guid.data, sizeof(body.b));
	int rc = find_message(reader, body, &message);

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	frame->end = true;
	if (rc == OK) {
		a->size = message.size;
		a->body_chunks =
			(uint32_t)((message.size + MESSAGE_CHUNK_BYTES - 1) / MESSAGE_CHUNK_BYTES);
		a->shape_chunks = MAX(message.shape_chunks, 1);
	}
	if (request->n >= a->body_chunks + a->shape_chunks) {
		frame->outcome = TM__OUTCOME__GONE;
		return 0;
	}
	rc = read_stored_chunk(c, body, request->n);
	if (rc == ERR_NO_MEMORY || rc == ERR_CLOSED)
		return rc;
	a->readable = rc == OK;
	frame->chunk = a;
	if (a->readable && !request->compare)
		a->bytes = (ProtobufCBinaryData){ c->chunk.bytes, (uint8_t *)c->chunk.at };
	else if (request->compare && contradicts_request(c, body))
		frame->outcome = TM__OUTCOME__CHANGED;
	return 0;
}

static void chunk_free(struct reader *reader)
{
	struct chunk_reader *c = (struct chunk_reader *)reader;

	buf_free(&c->chunk);
	g_free(c);
}

struct reader *chunk_reader_new(const Tm__ReadChunk *request, struct store *store, partition_id p)
{
	struct chunk_reader *c = g_new0(struct chunk_reader, 1);

	c->r = (struct reader){
		.next = chunk_next, .free = chunk_free, .store = store, .partition = p
	};
	c->request = request;
	tm__chunk_answer__init(&c->answer);
	return &c->r;
}
