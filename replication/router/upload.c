#include "replication/router/upload.h"

#include "replication/router/chunk_line.h"
#include "replication/router/label.h"
#include "replication/router/router_loop.h"
#include "storage/base/guid.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/mail/mime_scan.h"
#include "storage/mail/shape.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>

struct upload {
	struct router *router;
	struct upload_owner owner;
	char *account;
	guid guid;
	account_id uploader;     /* 0: it is a message */
	uint64_t expected_bytes; /* 0: not known */
	uint64_t size;           /* so far */
	char *payer;             /* owner.payer.account */
	struct memory_charge charge;
	bool chunked;
	bool all_in_chunks; /* the shape, too: many messages share one entry */
	bool finished;      /* all bytes came */
	bool told;          /* owner.stored was called, with `outcome` */
	bool was_full;
	Tm__Outcome outcome; /* DONE until something fails */

	struct buf body;         /* inline, or the chunk that is being filled */
	struct chunk_line *line; /* NULL: nothing went ahead, or all is durable */
	size_t counted;          /* of it, in owner.unstored_bytes */
	uint32_t chunks, shape_chunks;
	unsigned deferred; /* the last chunks, which have asked for no sync */

	struct arena arena; /* the shape while it is made */
	struct mime_scan *scan;
	struct buf shape; /* encoded */
	uint64_t *hashes;
	size_t hash_count;
	struct label label;
	bool nul;                   /* it holds one */
	bool mendable;              /* they are all in `binary` */
	struct binary_parts binary; /* in its arena */
	struct arena binary_arena;
};

/* ---- chunks ---- */

static unsigned outstanding(const struct upload *u)
{
	return u->line == NULL ? 0 : chunk_line_count(u->line);
}

/* More of them leave a disk no pause between two syncs. But all that is not durable takes memory,
 * and queues on the way to other nodes: so only while this loop has little else to wait for. */
static unsigned window_chunks(const struct upload *u)
{
	bool wide = router_outstanding(u->router) <= outstanding(u) + UPLOAD_WIDE_WINDOW_CHUNKS;

	return wide ? router_upload_window(u->router) : UPLOAD_WINDOW_CHUNKS;
}

/* ---- memory ---- */

/* Returns the memory without which it cannot continue: one chunk that is being filled, one in
 * flight, and the MIME structure. */
static size_t required_bytes(const struct upload *u)
{
	uint64_t size = MAX(u->size, u->expected_bytes);

	if (u->finished || u->outcome != TM__OUTCOME__DONE)
		return 0;
	return (size <= MESSAGE_INLINE_MAX_BYTES ? 0 : MIN(size, 2 * MESSAGE_CHUNK_BYTES)) +
	       u->arena.used_bytes;
}

static size_t held_bytes(const struct upload *u)
{
	enum { FIXED_BYTES = 768 }; /* this struct, the label and the names */

	return FIXED_BYTES + u->body.capacity + u->shape.capacity + u->arena.used_bytes +
	       u->binary_arena.used_bytes + u->hash_count * sizeof(*u->hashes) +
	       (u->line == NULL ? 0 : chunk_line_memory_bytes(u->line));
}

static void reserve_memory(struct upload *u)
{
	if (!memory_charge_raise(&u->charge, u->owner.payer, required_bytes(u)))
		u->outcome = TM__OUTCOME__UNAVAILABLE;
}

static bool is_memory_tight(const struct upload *u)
{
	return outstanding(u) > 0 && memory_pressure(u->owner.payer) != MEMORY_AMPLE;
}

static void count(struct upload *u)
{
	size_t now = u->line == NULL ? 0 : chunk_line_bytes(u->line);

	if (u->owner.unstored_bytes != NULL)
		*u->owner.unstored_bytes += now - u->counted;
	u->counted = now;
	memory_charge_force(&u->charge, u->owner.payer, MAX(required_bytes(u), held_bytes(u)));
}

/* ---- sending ---- */

static void send_body(struct upload *u);

static void tell_stored(struct upload *u)
{
	if (!u->finished || u->told || outstanding(u) > 0)
		return;
	if (u->uploader.v != 0 && u->body.bytes > 0 && u->outcome == TM__OUTCOME__DONE) {
		send_body(u); /* the last chunk */
		return;
	}
	u->told = true;
	chunk_line_drop(&u->line); /* with the buffers that it keeps for more */
	if (u->shape_chunks > 0)
		buf_free(&u->shape);
	count(u);
	u->owner.stored(u->owner.data, u->outcome);
}

static void chunk_answered(void *data)
{
	struct upload *u = data;

	if (u->outcome == TM__OUTCOME__DONE)
		u->outcome = chunk_line_outcome(u->line);
	count(u);
	if (u->was_full && outstanding(u) <= window_chunks(u) / 2 && !is_memory_tight(u)) {
		u->was_full = false;
		u->owner.ready(u->owner.data);
		return; /* it may have dropped us */
	}
	tell_stored(u);
}

static struct chunk_line *line_of(struct upload *u)
{
	if (u->line == NULL) {
		u->line = chunk_line_new(u->router, u->account, u->owner.command_ms, chunk_answered,
					 u);
		if (u->owner.counts)
			chunk_line_counts(u->line);
	}
	return u->line;
}

/* Returns true if the upload will send another chunk without waiting for the answer to the one that
 * it sends now. A JMAP upload waits before its last chunk. */
static bool continues(const struct upload *u)
{
	uint64_t next = (u->chunks + 1 + (u->uploader.v != 0)) * (uint64_t)MESSAGE_CHUNK_BYTES;
	bool ends = u->expected_bytes == 0 ? u->uploader.v != 0 : u->expected_bytes <= next;

	return !ends && !u->finished && u->body.bytes == MESSAGE_CHUNK_BYTES &&
	       outstanding(u) + 1 < window_chunks(u) &&
	       memory_pressure(u->owner.payer) == MEMORY_AMPLE;
}

static void send_body(struct upload *u)
{
	bool more = continues(u) && u->deferred + 1 < window_chunks(u) / 2;

	u->deferred = more ? u->deferred + 1 : 0;
	if (u->uploader.v != 0 && router_knows(u->router, FEATURE_UPLOADS))
		chunk_line_set_uploader(line_of(u), u->uploader, u->finished);
	chunk_line_give(line_of(u), u->guid, u->chunks++, &u->body, more);
	count(u);
}

/* ---- bytes ---- */

struct upload *upload_begin(struct router *r, const char *account, uint64_t bytes, bool in_chunks,
			    const struct upload_owner *owner)
{
	struct upload *u = mem_zalloc(1, sizeof(*u));

	u->router = r;
	u->owner = *owner;
	u->account = mem_strdup(account);
	u->payer = owner->payer.account == NULL ? NULL : mem_strdup(owner->payer.account);
	u->owner.payer.account = u->payer;
	u->expected_bytes = bytes;
	u->outcome = TM__OUTCOME__DONE;
	u->all_in_chunks = in_chunks;
	u->chunked = in_chunks || bytes > MESSAGE_INLINE_MAX_BYTES;
	u->guid = router_knows(r, FEATURE_ORDERED_IDS) ? guid_draw_ordered() : guid_draw_random();
	arena_init(&u->arena);
	arena_init(&u->binary_arena);
	u->scan = mime_scan_new(&u->arena);
	reserve_memory(u);
	return u;
}

/* A chunk is filled where it will be sent from. A JMAP upload holds a full chunk back until it
 * knows whether that chunk is the last one. */
static void fill_chunks(struct upload *u, struct span bytes)
{
	while (bytes.bytes > 0) {
		size_t room = MESSAGE_CHUNK_BYTES - u->body.bytes;
		size_t n = bytes.bytes < room ? bytes.bytes : room;

		if (u->size > MESSAGE_INLINE_MAX_BYTES) /* small ones may be many */
			buf_reserve(&u->body, room);
		buf_put(&u->body, bytes.at, n);
		bytes = span_of(bytes.at + n, bytes.bytes - n);
		if (n == room && (u->uploader.v == 0 || bytes.bytes > 0))
			send_body(u);
	}
}

void upload_set_blob(struct upload *u, guid g, account_id uploader)
{
	assert(u->size == 0 && u->chunked && uploader.v != 0);
	u->guid = g;
	u->uploader = uploader;
	mime_scan_free(&u->scan);
	arena_free(&u->arena);
}

bool upload_put(struct upload *u, struct span bytes)
{
	assert(!u->finished);
	u->size += bytes.bytes;
	reserve_memory(u);
	if (u->outcome != TM__OUTCOME__DONE) {
		u->was_full = false;
		return true;
	}
	if (u->scan != NULL)
		mime_scan_feed(u->scan, bytes);
	if (u->size > MESSAGE_INLINE_MAX_BYTES)
		u->chunked = true;
	if (u->chunked)
		fill_chunks(u, bytes);
	else
		buf_put_span(&u->body, bytes);
	reserve_memory(u); /* the structure may have grown */
	count(u);
	u->was_full = outstanding(u) >= window_chunks(u) || is_memory_tight(u);
	return !u->was_full;
}

bool upload_is_full(const struct upload *u)
{
	return u->was_full;
}

Tm__Outcome upload_outcome(const struct upload *u)
{
	return u->outcome;
}

static void keep_hashes(struct upload *u, const struct shape *s)
{
	u->hash_count = s->message_id.count + s->in_reply_to.count + s->references.count;
	u->hashes = mem_zalloc(u->hash_count + 1, sizeof(*u->hashes));
	uint64_t *at = u->hashes;
	const struct shape_hashes *parts[] = { &s->references, &s->in_reply_to, &s->message_id };
	for (int i = 0; i < 3; i++) {
		if (parts[i]->count > 0)
			memcpy(at, parts[i]->at, parts[i]->count * sizeof(*at));
		at += parts[i]->count;
	}
}

static void make_shape(struct upload *u)
{
	const struct shape *s = mime_scan_finish(u->scan);

	u->nul = mime_scan_has_nul(u->scan);
	if (u->nul)
		u->mendable = binary_parts_find(s, &u->binary_arena, &u->binary);
	shape_encode(s, &u->shape);
	keep_hashes(u, s);
	if (router_remembers(u->router))
		label_take(&u->label, s);
	if (u->shape.bytes <= SHAPE_INLINE_MAX_BYTES && !u->all_in_chunks)
		return;
	for (size_t at = 0; at < u->shape.bytes; at += MESSAGE_CHUNK_BYTES) {
		size_t n = u->shape.bytes - at;

		chunk_line_put(line_of(u), u->guid, true, u->shape_chunks++,
			       span_of(u->shape.at + at,
				       n < MESSAGE_CHUNK_BYTES ? n : MESSAGE_CHUNK_BYTES));
		count(u);
	}
}

void upload_finish(struct upload *u)
{
	assert(!u->finished);
	if (u->uploader.v == 0 && u->outcome == TM__OUTCOME__DONE) {
		if (u->chunked && u->body.bytes > 0)
			send_body(u);
		if (u->chunked)
			buf_free(&u->body);
		make_shape(u);
	}
	mime_scan_free(&u->scan);
	arena_free(&u->arena);
	u->finished = true;
	u->was_full = false;
	count(u);
	/* With chunks the last answer tells; without, there is nothing to wait for. */
	tell_stored(u);
}

bool upload_has_nul(const struct upload *u)
{
	return u->scan == NULL ? u->nul : mime_scan_has_nul(u->scan);
}

const struct binary_parts *upload_binary_parts(const struct upload *u)
{
	assert(u->finished);
	return u->mendable ? &u->binary : NULL;
}

struct uploaded upload_body(const struct upload *u)
{
	assert(u->told && u->outcome == TM__OUTCOME__DONE);
	return (struct uploaded){ u->guid, u->size, u->chunked ? NULL : u->body.at };
}

void upload_fill(struct upload *u, struct arena *a, Tm__AppendMessage *m)
{
	assert(u->told && u->outcome == TM__OUTCOME__DONE);
	m->guid = (ProtobufCBinaryData){ sizeof(u->guid.b), u->guid.b };
	m->size = u->size;
	m->chunks = u->chunks;
	m->shape_chunks = u->shape_chunks;
	if (u->chunks == 0)
		m->body = (ProtobufCBinaryData){ u->body.bytes, (uint8_t *)u->body.at };
	if (u->shape_chunks == 0)
		m->shape = (ProtobufCBinaryData){ u->shape.bytes, (uint8_t *)u->shape.at };
	if (u->label.subject != NULL) {
		m->arrival = arena_alloc(a, sizeof(*m->arrival));
		label_fill(&u->label, u->size, m->arrival);
	}
	m->n_thread_hashes = u->hash_count;
	m->thread_hashes = arena_alloc(a, (u->hash_count + 1) * sizeof(*m->thread_hashes));
	memcpy(m->thread_hashes, u->hashes, u->hash_count * sizeof(*u->hashes));
}

void upload_drop(struct upload **uu)
{
	struct upload *u = *uu;

	if (u == NULL)
		return;
	*uu = NULL;
	chunk_line_drop(&u->line);
	mime_scan_free(&u->scan);
	arena_free(&u->arena);
	arena_free(&u->binary_arena);
	buf_free(&u->body);
	buf_free(&u->shape);
	free(u->hashes);
	label_free(&u->label);
	memory_charge_lower(&u->charge, 0);
	free(u->payer);
	free(u->account);
	free(u);
}
