#include "server/admin/routes/chunk_routes.h"

#include "server/admin/pending.h"
#include "storage/base/base64.h"
#include "storage/base/err.h"
#include "storage/base/hex.h"
#include "storage/base/limits.h"

#include <glib.h>
#include <string.h>
#include <xxhash.h>

/* In the arena of the pending request. */
struct chunk_request {
	struct pending *pending;
	guid body;
	uint32_t n;
	uint64_t size;       /* of the message, as a PUT specifies it */
	struct span content; /* of a PUT */
};

/* Parses "EMAILID-N". */
static bool parse_chunk_name(const char *text, struct chunk_request *q)
{
	guint64 n;

	if (*text != 'M' || !hex_read(text + 1, q->body.b, sizeof(q->body.b)))
		return false;
	text += 1 + 2 * sizeof(q->body.b);
	if (*text != '-' || !g_ascii_string_to_unsigned(text + 1, 10, 0, UINT32_MAX, &n, NULL))
		return false;
	q->n = (uint32_t)n;
	return true;
}

static bool parse_content(const struct request *r, uint64_t *ret_size, struct buf *ret)
{
	json_t *body = request_body(r);
	const char *text = NULL;
	json_int_t size = 0;
	bool is_valid = json_unpack(body, "{s:I, s:s !}", "size", &size, "content", &text) == 0 &&
			size >= 0 && base64_take(span_str(text), ret) == OK && ret->bytes > 0 &&
			ret->bytes <= MESSAGE_CHUNK_BYTES;

	*ret_size = (uint64_t)size;
	json_decref(body);
	return is_valid;
}

/* Returns false, and answers the request, if the frame does not describe the chunk. */
static bool is_found(struct pending *p, const Tm__ReadFrame *f)
{
	if (f->outcome == TM__OUTCOME__DONE && f->chunk != NULL)
		return true;
	if (f->outcome == TM__OUTCOME__GONE)
		pending_error(p, HTTP_NOT_FOUND, "no such message or chunk");
	else if (f->outcome == TM__OUTCOME__CHANGED)
		pending_error(p, HTTP_CONFLICT, "the content differs from the stored message");
	else
		pending_failed(p, f->outcome);
	return false;
}

static void on_read(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	const struct chunk_request *q = data;
	const Tm__ChunkAnswer *chunk = f->chunk;
	struct buf text = { 0 };

	(void)a;
	if (!is_found(q->pending, f))
		return;
	base64_put(&text, span_of(chunk->bytes.data, chunk->bytes.len));
	pending_json(q->pending, HTTP_OK,
		     json_pack("{s:I, s:I, s:o}", "size", (json_int_t)chunk->size, "chunks",
			       (json_int_t)chunk->body_chunks + chunk->shape_chunks, "content",
			       chunk->readable ? json_stringn(text.at, text.bytes) : json_null()));
	buf_free(&text);
}

static void on_healed(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct chunk_request *q = data;

	(void)a;
	if (r->outcome == TM__OUTCOME__DONE)
		pending_no_content(q->pending);
	else
		pending_failed(q->pending, r->outcome);
}

/* No row records the length of a MIME structure, so its last chunk may have any length. */
static bool has_right_length(const struct chunk_request *q, const Tm__ChunkAnswer *stored)
{
	if (q->size != stored->size)
		return false;
	if (q->n + 1 == stored->body_chunks)
		return q->content.bytes == stored->size - (uint64_t)q->n * MESSAGE_CHUNK_BYTES;
	return q->content.bytes == MESSAGE_CHUNK_BYTES ||
	       q->n + 1 == stored->body_chunks + stored->shape_chunks;
}

/* A chunk that the leader can read is stored too, because another replica may have lost it. */
static void on_compared(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct chunk_request *q = data;

	if (!is_found(q->pending, f))
		return;
	if (!has_right_length(q, f->chunk)) {
		pending_error(q->pending, HTTP_CONFLICT,
			      "the size differs from that of the stored message");
		return;
	}
	Tm__HealChunk *op = ask_op(a, q->pending->key, TM__OP__WHAT_HEAL_CHUNK)->heal_chunk;

	op->guid = (ProtobufCBinaryData){ sizeof(q->body.b), q->body.b };
	op->shape = q->n >= f->chunk->body_chunks;
	op->n = op->shape ? q->n - f->chunk->body_chunks : q->n;
	op->bytes = (ProtobufCBinaryData){ q->content.bytes, (uint8_t *)(uintptr_t)q->content.at };
	ask_needs(a, FEATURE_HEAL);
	ask_send_op(a, on_healed, q);
}

static void ask_for_chunk(struct pending *p, const struct chunk_request *parsed)
{
	struct chunk_request *q = arena_alloc(ask_arena(p->ask), sizeof(*q));
	Tm__ReadChunk *read = ask_read(p->ask, p->key, TM__READ__WHAT_CHUNK)->chunk;

	*q = *parsed;
	q->pending = p;
	read->guid = (ProtobufCBinaryData){ sizeof(q->body.b), q->body.b };
	read->n = q->n;
	read->compare = q->content.bytes > 0;
	if (read->compare) {
		q->content = arena_copy(ask_arena(p->ask), q->content);
		read->sum = XXH3_64bits(q->content.at, q->content.bytes);
	}
	ask_needs(p->ask, FEATURE_HEAL);
	ask_send_read(p->ask, read->compare ? on_compared : on_read, q);
}

void chunk_route(struct account_routes *a, struct request *r)
{
	struct chunk_request q = { 0 };
	struct buf content = { 0 };
	struct pending *p = NULL;

	if (!parse_chunk_name(r->item, &q))
		request_error(r, HTTP_NOT_FOUND, "no such message or chunk");
	else if (r->method[0] != '\0' && !parse_content(r, &q.size, &content))
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"size\":BYTES,\"content\":BASE64}");
	else if (pending_resolve(a, r, &r->name))
		p = pending_about(a, r, r->name);
	q.content = buf_span(&content);
	if (p != NULL)
		ask_for_chunk(p, &q);
	buf_free(&content);
}
